//! Passes the heights at which the nodes of a network are compared from the fleet state to the probes.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tokio::sync::watch;

use super::Asks;

/// One channel per network.
#[derive(Debug, Default)]
pub struct ComparedHeights(Mutex<BTreeMap<String, watch::Sender<Arc<[u64]>>>>);

impl ComparedHeights {
    /// Subscribes to the heights that the nodes of a network are asked for.
    pub fn of(&self, network: &str) -> Asks {
        let mut board = self.0.lock();
        let nothing = || watch::Sender::new(Arc::from([]));
        board.entry(network.to_owned()).or_insert_with(nothing).subscribe()
    }

    /// Publishes the heights of each network.
    pub fn publish(&self, asks: Vec<(String, Arc<[u64]>)>) {
        let mut board = self.0.lock();
        for (network, heights) in asks {
            if let Some(sender) = board.get(&network) {
                sender.send_if_modified(|known| {
                    let news = *known != heights;
                    *known = heights;
                    news
                });
            }
        }
        // The last probe of the network has stopped.
        board.retain(|_, sender| sender.receiver_count() > 0);
    }
}
