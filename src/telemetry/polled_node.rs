//! What the source of every chain family keeps about its node between polls.

use super::{ask::Endpoint, heights::Heights, peer_heads::PeerHeads, source::Expected, support::Support};

#[derive(Clone, Debug)]
pub(super) struct PolledNode {
    pub endpoint: Endpoint,
    pub chain: Expected,
    /// The name or id that the node reports for its chain, once it was verified.
    pub verified: Option<String>,
    pub support: Support,
    pub heights: Heights,
    pub peer_heads: PeerHeads,
}

impl PolledNode {
    pub fn new(endpoint: Endpoint, chain: Expected) -> Self {
        let (support, heights, peer_heads) = Default::default();
        Self { endpoint, chain, verified: None, support, heights, peer_heads }
    }

    /// After a failed poll, because another node may have replaced this one.
    pub fn forget(&mut self) {
        self.verified = None;
        self.support.lost();
        self.heights = Heights::default();
    }
}
