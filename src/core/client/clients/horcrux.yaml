name: Horcrux
readFrom: strangelove-ventures/horcrux 3.3.2
kind: CometBftSigner
programs: [horcrux]
port: 6001
signs: Always
remark: write its threshold into guard.quorum, since it reports none
work:
  # Only the fastest members sign, and the leader asks all for nonces about every 15 s.
  within: 30s
  counters: [{age: signer_seconds_since_last_local_ephemeral_share_time}]
  # It also asks for nonces while no node asks for a signature.
  quorum: {signatureAge: signer_seconds_since_last_precommit}
recordHomeSettings: [home]
recordInHome: state
