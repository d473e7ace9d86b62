name: reth
readFrom: paradigmxyz/reth 00823ae
kind: Execution
programs: [reth]
port: 8545
chain: "1"
apiAddress: http-addr
signs: OnlyByFlag
isArchiveByDefault: true
partSettings: [datadir-static-files, datadir-rocksdb]
identityFiles: [discovery-secret, jwt.hex]
