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
archiveValues: {gcmode: [archive], history-state: ["0"]}
archiveSwitches: [eth-nopruning]
homeSettings: [datadir, geth-datadir]
partSettings: [datadir-ancient]
identityFiles: [nodekey, jwtsecret]
triedOn: RealProgram
