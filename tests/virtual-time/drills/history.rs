//! A node that may keep history is not reset.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, times_of};

/// The family, the command, and what the page names. Model-labelled, from the options of the release in each comment.
const KEEPING: [(&str, &str, &str); 16] = [
    // reth 2.4
    ("EthereumExecution", "reth, node, --prune.sender-recovery.full", "the default of reth"),
    ("EthereumExecution", "reth, node, --full, --prune.account-history.before=20000000", "account-history-before"),
    // Prysm 7.1.6
    ("EthereumConsensus", "beacon-chain, --blob-retention-epochs=4294967295", "blob-retention-epochs"),
    // Jito's Agave 4.3 alpha
    ("Solana", "agave-validator, --no-voting, --enable-rpc-transaction-history", "transaction-history"),
    ("Solana", "agave-validator, --no-voting, --limit-ledger-size=2000000000", "limit-ledger-size"),
    ("Solana", "agave-validator, --no-voting, --limit-blockstore-size=4000000000", "limit-blockstore-size"),
    // Erigon 2, and a client without a file
    ("EthereumExecution", "erigon, --http", "the default of Erigon"),
    ("EthereumExecution", "own-client, --http", "not known to prune"),
    // Lighthouse 5.3.0
    ("EthereumConsensus", "lighthouse, bn, --slots-per-restore-point=32", "slots-per-restore-point"),
    // geth 1.17.5
    ("EthereumExecution", "geth, --cache.preimages", "cache-preimages"),
    // Besu 26.3
    ("EthereumExecution", "besu, --bonsai-limit-trie-logs-enabled=false", "trie-logs"),
    // Teku 26.8.0
    ("EthereumConsensus", "teku, --data-storage-non-canonical-blocks-enabled", "non-canonical-blocks"),
    // Nimbus 24.9.0
    ("EthereumConsensus", "nimbus_beacon_node, --light-client-data-import-mode=full", "light-client-data"),
    // polkadot-sdk 34758a3
    ("Substrate", "polkadot, --enable-offchain-indexing=true", "offchain-indexing"),
    // op-node and Sei, whose releases are not known
    ("EthereumExecution", "op-node, --safedb.path=/data/safedb", "safedb-path"),
    ("CometBFT", "seid, start, --state-store.ss-keep-recent=0", "ss-keep-recent"),
];

fn damage(family: &str, command: &str, consent: bool, seconds: u8) -> Report {
    run(&format!(
        "network: {{family: {family}, references: 2}}, expect: alert, causes: [DataCorrupt], for: {seconds}s,
         workloads: [{{name: node, pods: 2, args: [{command}], policy: {{remediation: {{restart: {{}}, page: {{}},
             resync: {{from: [{{prepare: reset}}], discardHistory: {consent}}}}}}}}}],
         events: [{{fault: {{crashLoop: {{message: 'Corruption: block checksum mismatch'}}}}, endedBy: [restore]}}]"
    ))
}

#[test]
fn page_names_the_setting_that_may_keep_history_and_the_way_to_consent() {
    for (family, command, setting) in KEEPING {
        let report = damage(family, command, false, 60);
        let explains = |text: &str| text.contains(setting) && text.contains("discardHistory: true");
        assert!(times_of(&report, "removes the pod").is_empty(), "{command}: {report:#?}");
        assert!(report.pages.iter().any(|page| explains(&page.text)), "{command}: {report:#?}");
    }
}

#[test]
fn pruned_node_is_reset_and_a_doubtful_one_with_consent() {
    for (command, consent) in [("reth, node, --full", false), ("geth, --cache.preimages", true)] {
        let report = damage("EthereumExecution", command, consent, 180);
        assert_eq!(report.outcome, Outcome::Repaired, "{command}: {report:#?}");
    }
}
