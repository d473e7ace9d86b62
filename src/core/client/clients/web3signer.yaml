name: Web3Signer
readFrom: Consensys/web3signer 26.4.2
kind: Web3Signer
programs: [web3signer]
port: 9000
chain: mainnet
portSettings: [http-listen-port]
signs: Always
hasNoData: true
killIsSafe: "DbSlashingProtection.java: the record is committed before the signature is returned"
triedOn: Simulation
