name: geth
readFrom: ethereum/go-ethereum 1.17.0
kind: Execution
programs: [geth, client-go, go-ethereum]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "1"
apiAddress: http-addr
portSettings: [http-port, node-httpport]
signs: OnlyByFlag
signingSettings: [mine, geth-mine]
prunesByDefault: true
archiveValues: {gcmode: [archive], history-state: ["0"]}
archiveSwitches: [eth-nopruning]
homeSettings: [datadir, geth-datadir]
partSettings: [datadir-ancient]
identityFiles: [nodekey, jwtsecret]
triedOn: RealProgram
prunedValues:
  gcmode: [full]
  history-state: [1..90000]
  history-transactions: [1..2350000]
  history-logs: [1..2350000]
  txlookuplimit: [1..2350000]
  history-chain: [postmerge, postprague]
writtenDefaults:
  statehistory: [1..90000]
  transactionhistory: [1..2350000]
  trienodehistory: ["-1"]
  trienodefullvaluecheckpoint: [any]
  loghistory: [1..2350000]
  lognohistory: [any]
  historymode: [all, postmerge, postprague]
  maxheaderhistory: [any]
  maxblockhistory: [any]
