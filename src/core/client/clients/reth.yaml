name: reth
readFrom: paradigmxyz/reth 00823ae
kind: Execution
programs: [reth]
port: 8545
chain: "1"
apiAddress: http-addr
signs: OnlyByFlag
archiveUnless: [full, minimal, prune-account-history-full, prune-account-history-distance, prune-storage-history-full, prune-storage-history-distance, prune-accounthistory-full, prune-accounthistory-distance, prune-storagehistory-full, prune-storagehistory-distance]
partSettings: [datadir-static-files, datadir-rocksdb]
identityFiles: [discovery-secret, jwt.hex]
prunedValues:
  account-history-full: ["true"]
  storage-history-full: ["true"]
  accounthistory-full: ["true"]
  storagehistory-full: ["true"]
  account-history-distance: [1..100000]
  storage-history-distance: [1..100000]
  accounthistory-distance: [1..100000]
  storagehistory-distance: [1..100000]
  prune-sender-recovery-full: ["true"]
  prune-transaction-lookup-full: ["true"]
  prune-receipts-full: ["true"]
  prune-receipts-pre-merge: ["true"]
  prune-receipts-distance: [1..100000]
  prune-bodies-pre-merge: ["true"]
  prune-bodies-distance: [1..100000]
  prune-block-interval: [any]
  storage-v2: [any]
writtenDefaults:
  prune-commit-threshold: [any]
  history-commit-threshold: [any]
  prune-segments-sender-recovery: [full]
  prune-segments-transaction-lookup: [full]
  prune-segments-receipts-before: [any]
  prune-segments-receipts-distance: [1..100000]
  prune-segments-bodies-history-before: [any]
