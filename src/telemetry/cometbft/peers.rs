//! Asks a node to dial others (`rpc/core/net.go`, 0.38).

use mainstay_core::signal::Unknown;
use mainstay_net::{Client, Deadline};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::status::{CAP, WITHIN, status_at};
use crate::ask::{AskError, outcome, rpc_call};

/// The id by which peers know the node with this RPC.
pub async fn node_id(client: &Client, base: &str) -> Option<String> {
    let status: Value = status_at(client, base).await?;
    let id = status["node_info"]["id"].as_str()?;
    (id.len() == 40 && id.bytes().all(|digit| digit.is_ascii_hexdigit())).then(|| id.to_owned())
}

/// `peers`: as `ID@ADDRESS:PORT`. They are not persistent, because those would replace the configured ones.
pub async fn dial_peers(client: &Client, base: &str, peers: &[String]) -> Result<(), String> {
    let params = json!({"peers": peers, "persistent": false, "unconditional": false, "private": false});
    let question = rpc_call("dial_peers", &params);
    let answer =
        client.post(base, &question, Deadline::within(WITHIN), CAP).await.map_err(|why| why.to_string())?;
    match outcome::<IgnoredAny>(&answer.body) {
        Ok(_) => Ok(()),
        Err(AskError::Unusable(Unknown::Unsupported)) => {
            Err("the node has no method dial_peers: set `unsafe = true` under [rpc], on a private port only"
                .into())
        }
        Err(error) => Err(error.unknown().to_string()),
    }
}
