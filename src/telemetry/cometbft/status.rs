//! Single facts from a node's `/status`. The other fields do not matter to them, even if they are invalid.

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use mainstay_core::client::text;
use mainstay_net::{Client, Deadline};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use crate::{
    ask::uri_outcome,
    number::{Decimal, decimal},
};

pub(super) const CAP: usize = 64 * 1024;
pub(super) const WITHIN: Duration = Duration::from_secs(2);

/// The blocks that a node has.
#[derive(Deserialize)]
pub(crate) struct SyncInfo {
    pub latest_block_height: Decimal,
    pub earliest_block_height: Option<Decimal>,
    #[serde(default)]
    pub catching_up: bool,
}

/// `None` if the node does not answer, or the answer lacks that part.
pub(super) async fn status_at<T: DeserializeOwned>(client: &Client, base: &str) -> Option<T> {
    let url = format!("{base}/status");
    let answer = client.get(&url, Deadline::within(WITHIN), CAP).await.ok()?;
    uri_outcome(&answer.body).ok()
}

/// Reads the latest height from a node.
pub async fn height(client: &Client, ip: IpAddr, port: u16) -> Option<u64> {
    let status: Value = status_at(client, &format!("http://{}", SocketAddr::new(ip, port))).await?;
    decimal(text(&status["sync_info"]["latest_block_height"]))
}
