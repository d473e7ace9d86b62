name: op-reth
readFrom: paradigmxyz/reth 0273d9a
kind: Execution
programs: [op-reth]
refines: [reth]
port: 8545
chain: "10"
apiAddress: http-addr
signs: OnlyByFlag
archiveUnless: [full, minimal, prune-account-history-full, prune-account-history-distance, prune-storage-history-full, prune-storage-history-distance, prune-accounthistory-full, prune-accounthistory-distance, prune-storagehistory-full, prune-storagehistory-distance]
