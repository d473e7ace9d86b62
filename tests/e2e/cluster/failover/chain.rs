//! Queries to the chain of a group.

use mainstay_core::encoding::to_hex;
use mainstay_test_support::cluster::{
    control::{get, wait_for},
    scenario::http_get,
};
use serde_json::Value;

use super::group::Group;

impl Group {
    /// The timestamp of a block (Unix milliseconds).
    pub fn time(&self, height: u64) -> Option<i64> {
        let text = http_get((&self.validator, 26657), &format!("/block?height={height}")).ok()?;
        let body: Value = serde_json::from_str(&text).ok()?;
        let time: jiff::Timestamp = body["result"]["block"]["header"]["time"].as_str()?.parse().ok()?;
        Some(time.as_millisecond())
    }

    /// The latest height of a member's node.
    pub fn height(&self, pod: &str) -> Option<u64> {
        let name = format!("{pod}-0");
        let address = get(&["-n", &self.scenario.namespace, "pod", &name])["status"]["podIP"].clone();
        head((address.as_str()?, 26657))
    }

    /// Waits for this number of new blocks, and returns the head.
    pub fn wait_for_blocks(&self, more: u64) -> u64 {
        let head = || head((self.validator.as_str(), 26657));
        let begun = wait_for("a head", head);
        wait_for(&format!("{more} blocks"), || head().filter(|head| *head >= begun + more))
    }

    /// Waits until a member's node has blocks that do not exist yet. It has asked its signer for their signatures by then.
    pub fn wait_until_caught_up(&self, member: &str) {
        let head = self.wait_for_blocks(4);
        wait_for(&format!("{member} to reach height {head}"), || {
            self.height(member).filter(|height| *height >= head)
        });
    }

    /// The pieces of evidence in the last hundred blocks, plus the tombstoned validators. The chain detects only few double
    /// signatures.
    pub fn evidence(&self) -> usize {
        let address = self.validator.clone();
        let Some(top) = head((address.as_str(), 26657)) else { return 0 };
        let reported: usize =
            (top.saturating_sub(100).max(1)..=top).filter_map(|height| evidence(&address, height)).sum();
        reported + self.tombstoned().len()
    }

    /// Waits for the first block with evidence from this height on, and returns its height.
    pub fn first_evidence(&self, since: u64) -> u64 {
        let address = self.validator.clone();
        let mut next = since;
        wait_for("evidence on the chain", || {
            while let Some(reported) = evidence(&address, next) {
                if reported > 0 {
                    return Some(next);
                }
                next += 1;
            }
            None
        })
    }

    /// The addresses (hexadecimal) of tombstoned validators. There are none on a kind of chain that does not punish.
    pub fn tombstoned(&self) -> Vec<String> {
        let Some(rest) = self.kind.rest() else { return Vec::new() };
        let text = http_get((&self.validator, rest), "/cosmos/slashing/v1beta1/signing_infos").expect("an answer");
        let body: Value = serde_json::from_str(&text).expect("signing infos");
        let infos = body["info"].as_array().expect("signing infos");
        assert!(infos.len() > 4, "all five validators: {text}");
        let of = |info: &Value| {
            let (_, address) = bech32::decode(info["address"].as_str().expect("an address")).expect("an address");
            to_hex(&address)
        };
        infos.iter().filter(|info| info["tombstoned"] == true).map(of).collect()
    }
}

/// The pieces of evidence in a block, if it exists already.
pub fn evidence(address: &str, height: u64) -> Option<usize> {
    let text = http_get((address, 26657), &format!("/block?height={height}")).ok()?;
    let body: Value = serde_json::from_str(&text).ok()?;
    let block = &body["result"]["block"];
    block.is_object().then(|| block["evidence"]["evidence"].as_array().map_or(0, Vec::len))
}

/// The address of the first validator of a namespace's chain.
pub fn validator(namespace: &str) -> String {
    let service = get(&["-n", namespace, "service", "val-0"]);
    service["spec"]["clusterIP"].as_str().unwrap_or_default().to_owned()
}

/// The latest height of a node.
pub fn head(address: (&str, u16)) -> Option<u64> {
    let status: Value = serde_json::from_str(&http_get(address, "/status").ok()?).ok()?;
    status["result"]["sync_info"]["latest_block_height"].as_str()?.parse().ok()
}
