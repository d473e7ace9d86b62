//! The latest height of one node.

use std::net::IpAddr;

use mainstay_net::Client;
use serde::Deserialize;

use super::status::status;
use crate::number::Decimal;

#[derive(Deserialize)]
struct Status {
    sync_info: SyncInfo,
}

#[derive(Deserialize)]
struct SyncInfo {
    latest_block_height: Decimal,
}

/// Reads the latest height from a node.
pub async fn height(client: &Client, ip: IpAddr, port: u16) -> Option<u64> {
    let Status { sync_info } = status(client, ip, port).await?;
    Some(sync_info.latest_block_height.0)
}
