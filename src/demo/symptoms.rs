//! PURE. What is wrong with the answers of a node, beside its head.

use std::time::Duration;

/// In the order in which a request meets them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RequestFault {
    /// Its packets are lost.
    Drop,
    Refuse,
    /// The connection is accepted. If every request meets this, it is answered once the fault ends.
    Hang,
    Delay(Duration),
    HttpError(u16, String),
    RpcError(i64, String),
}

// The flags are independent of each other.
#[expect(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Symptoms {
    /// Sorted, each with the percentage of requests that it hits.
    pub request_faults: Vec<(RequestFault, u8)>,
    /// `None`: as many as usual.
    pub peers: Option<u64>,
    /// The first height whose block is the node's own.
    pub forked_at: Option<u64>,
    /// Its state after its last block is not the chain's.
    pub has_wrong_state: bool,
    /// Its application has not executed its last block.
    pub has_halted: bool,
    /// It is an execution client without a state yet: its latest block is 0, whatever it has downloaded.
    pub is_in_first_sync: bool,
    /// It is a Hermes that scans its chains: it gets no events yet, and its REST API holds every request.
    pub scans: bool,
    /// It has every block of its chain.
    pub is_archive: bool,
    /// It is an op-node that makes blocks.
    pub is_sequencing: bool,
    /// Its own health check fails.
    pub is_unready: bool,
    /// It is a validator that runs without its key.
    pub lacks_key: bool,
    /// Those of a validator client beside its first.
    pub further_keys: u64,
    /// Its slashing protection refuses every duty after the last.
    pub refuses_to_sign: bool,
    /// It is a beacon node whose execution client has not verified its head.
    pub is_optimistic: bool,
    /// The height of the chain when its process started.
    pub started_at: u64,
    /// The height of its last vote or publication, if it makes no more.
    pub last_duty: Option<u64>,
    /// The height since which it has relayed no packet.
    pub backlog_since: Option<u64>,
    /// The height since which op-node has got no block of L1.
    pub lost_l1_at: Option<u64>,
    /// Its kubelet does not finish the deletion of its pod.
    pub cannot_be_removed: bool,
    /// It is a validator of `CometBFT` whose signer hangs.
    pub awaits_signer: bool,
    /// The threshold of its quorum, and whether each member takes part.
    pub quorum: Option<(usize, Vec<(String, bool)>)>,
    /// Those that the file of its client describes.
    pub sources: std::sync::Arc<Vec<mainstay_core::policy::Source>>,
}

impl Symptoms {
    /// Whether a fault hits every request.
    pub fn always(&self, fault: &RequestFault) -> bool {
        self.request_faults.iter().any(|(other, percent)| other == fault && *percent >= 100)
    }

    /// The faults that one request meets.
    pub fn draw_request_faults(&self, random: &mut fastrand::Rng) -> Vec<RequestFault> {
        let hits = self.request_faults.iter().filter(|(_, percent)| random.u8(..100) < *percent);
        hits.map(|(fault, _)| fault.clone()).collect()
    }
}
