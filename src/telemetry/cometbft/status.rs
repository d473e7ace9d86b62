//! Reads a part of a node's `/status`.

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use mainstay_net::{Client, Deadline};
use serde::de::DeserializeOwned;

use crate::ask::uri_outcome;

pub(super) const CAP: usize = 64 * 1024;
pub(super) const WITHIN: Duration = Duration::from_secs(2);

/// `None` if the node does not answer, or the answer lacks that part.
pub(super) async fn status<T: DeserializeOwned>(client: &Client, ip: IpAddr, port: u16) -> Option<T> {
    status_at(client, &format!("http://{}", SocketAddr::new(ip, port))).await
}

pub(super) async fn status_at<T: DeserializeOwned>(client: &Client, base: &str) -> Option<T> {
    let url = format!("{base}/status");
    let answer = client.get(&url, Deadline::within(WITHIN), CAP).await.ok()?;
    uri_outcome(&answer.body).ok()
}
