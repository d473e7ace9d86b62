//! PURE. Reads `eth_syncing`: whether a node syncs, and its progress.
//!
//! Formats from the source of geth 1.17 (`interfaces.go`, `internal/ethapi/api.go`), reth 1.x
//! (`rpc-eth-api/src/helpers/spec.rs`) and Erigon (`rpc/jsonrpc/eth_system.go`).

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value as Json;

use super::number;

/// Parts of the names of numbers that change without any progress of the sync.
#[rustfmt::skip]
const NO_PROGRESS: &[&str] = &[
    // The extent of the work, which grows with the chain.
    "starting", "highest", "known", "total", "target", "max",
    // Queues, which may shrink by as much as another number grows, and indexes, which geth builds in the background.
    "healing", "pending", "index",
    // What Nitro hears of from its feed and from L1.
    "msgcount", "batch", "broadcaster", "l1block",
];

/// `eth_syncing` is `false`, or an object whose fields differ from client to client.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
pub(super) enum Syncing {
    Flag(bool),
    Object(BTreeMap<String, Json>),
    Other(serde::de::IgnoredAny),
}

impl Syncing {
    /// Whether the node syncs.
    ///
    /// Clients with sync stages send an object only while they sync; their block numbers are useless: reth's
    /// `highestBlock` always equals `currentBlock`, and Erigon's numbers are 0 while it downloads snapshots. geth also
    /// sends an object when it is at the head and indexes transactions, and on BSC when nothing is left to do.
    pub fn holds(&self) -> bool {
        let object = match self {
            Self::Flag(flag) => return *flag,
            Self::Other(_) => return true,
            Self::Object(object) => object,
        };
        let block = |name: &str| object.get(name).and_then(number::whole);
        match (block("currentBlock"), block("highestBlock")) {
            (Some(current), Some(highest)) if !object.contains_key("stages") => highest == 0 || current < highest,
            _ => true,
        }
    }

    /// The head that the node syncs towards, which it has from its peers or its consensus client.
    pub fn highest_block(&self) -> Option<u64> {
        let Self::Object(object) = self else { return None };
        object.get("highestBlock").and_then(number::whole).filter(|_| self.holds())
    }

    /// The sum of the numbers that count the node's own work; `None` without any. Releases add phases with numbers of their
    /// own, so every number counts that is not known to be another thing.
    pub fn progress(&self) -> Option<u64> {
        let Self::Object(object) = self else { return None };
        let own = |name: &str| {
            let name = name.to_lowercase();
            !NO_PROGRESS.iter().any(|word| name.contains(word))
        };
        let numbers = object.iter().filter(|(name, _)| own(name)).map(|(_, value)| value);
        // `block` in reth, `block_number` in Erigon, next to the stage's name.
        let stages = object.get("stages").and_then(Json::as_array).into_iter().flatten();
        let fields = stages.filter_map(Json::as_object).flat_map(serde_json::Map::values);
        numbers.chain(fields).filter_map(number::whole).reduce(u64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn syncing(text: &str) -> (bool, Option<u64>) {
        let reported: Syncing = serde_json::from_str(text).unwrap();
        (reported.holds(), reported.progress())
    }

    #[test]
    fn staged_client_syncs_regardless_of_its_block_numbers() {
        let reth = r#"{"startingBlock":"0x0","currentBlock":"0x10","highestBlock":"0x10",
            "stages":[{"name":"Headers","block":"0x100"},{"name":"Bodies","block":"0x20"}]}"#;
        assert_eq!(syncing(reth), (true, Some(0x130)));
        let erigon = r#"{"startingBlock":"0x0","currentBlock":"0x0","highestBlock":"0x0",
            "stages":[{"stage_name":"OtterSync","block_number":"0x0"},{"stage_name":"Finish","block_number":"0x0"}]}"#;
        assert_eq!(syncing(erigon), (true, Some(0)));
    }

    #[test]
    fn object_of_a_node_at_the_head_is_not_syncing() {
        let indexes = r#"{"startingBlock":"0x1","currentBlock":"0x20","highestBlock":"0x20","txIndexFinishedBlocks":"0x3",
            "txIndexRemainingBlocks":"0x1d"}"#;
        assert_eq!(syncing(indexes), (false, Some(0x20)));
        assert!(!syncing(&indexes.replace(r#""highestBlock":"0x20""#, r#""highestBlock":"0x1f""#)).0);
        assert!(syncing(&indexes.replace(r#""highestBlock":"0x20""#, r#""highestBlock":"0x21""#)).0);
        assert_eq!(syncing("false"), (false, None));
    }

    #[test]
    fn snap_sync_downloads_count_as_progress() {
        let geth = |storage: &str, highest: &str| {
            syncing(&format!(
                r#"{{"startingBlock":"0x0","currentBlock":"0x7","highestBlock":"{highest}","syncedAccounts":"0x2",
                "syncedStorage":"{storage}","healedTrienodes":"0x0","healingTrienodes":"0x9"}}"#
            ))
        };
        assert_eq!(geth("0x3", "0x64"), (true, Some(12)));
        assert_ne!(geth("0x4", "0x64").1, geth("0x3", "0x64").1);
        assert_eq!(geth("0x3", "0x65").1, geth("0x3", "0x64").1);
    }

    #[test]
    fn any_number_is_progress_unless_it_follows_the_network() {
        let progress = |name: &str, number: u8| {
            syncing(&format!(
                r#"{{"currentBlock":"0x7","highestBlock":"0x64","other":{{}},"{name}":"{number:#x}"}}"#
            ))
            .1
        };
        for name in ["trieGenProgress", "syncedAccessLists", "phaseOfALaterRelease"] {
            assert_ne!(progress(name, 1), progress(name, 2), "{name}");
        }
        for name in
            ["totalAccessLists", "knownStates", "batchSeen", "lastL1BlockNum", "msgCount", "stateIndexRemaining"]
        {
            assert_eq!(progress(name, 1), progress(name, 2), "{name}");
        }
    }

    #[test]
    fn unknown_object_means_syncing() {
        assert_eq!(syncing(r#"{"messageOfLastBlock":12,"syncTargetMsgCount":40}"#), (true, Some(12)));
        assert_eq!(syncing(r#"{"currentBlock":"0x0","highestBlock":"0x0"}"#), (true, Some(0)));
        assert_eq!(syncing("\"soon\""), (true, None));
    }
}
