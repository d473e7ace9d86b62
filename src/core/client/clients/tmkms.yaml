name: tmkms
readFrom: iqlusioninc/tmkms 0.15.0
kind: CometBftSigner
programs: [tmkms]
signs: Always
triedOn: RealProgram
recordSettings: [chain-state-file]
