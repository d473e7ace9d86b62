name: Horcrux
readFrom: strangelove-ventures/horcrux 0a46ea4
kind: CometBftSigner
programs: [horcrux]
port: 6001
signs: Always
