//! Asks an execution client to drop the blocks above its head.
//!
//! After a kill, op-geth 1.101701.0 sets its head to the last block whose state it has, and may keep the later blocks. It
//! then calls each of them valid without executing it, and refuses the next one for ever (`eth/catalyst/api.go`).

use std::time::Duration;

use mainstay_net::{Client, Deadline};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use crate::{
    ask::{outcome, rpc_call},
    number::Hex,
};

const WITHIN: Duration = Duration::from_secs(2);
/// Bytes.
const LONGEST_ANSWER: usize = 4_096;

/// Returns the head, which stays: below it, the client might find no state for hours of blocks. A client without blocks
/// above it refuses.
pub async fn drop_blocks_above_head(client: &Client, url: &str) -> Result<u64, String> {
    let Hex(head) = call(client, url, "eth_blockNumber", json!([])).await?;
    call::<IgnoredAny>(client, url, "debug_setHead", json!([format!("{head:#x}")])).await?;
    Ok(head)
}

async fn call<T: DeserializeOwned>(client: &Client, url: &str, method: &str, params: Value) -> Result<T, String> {
    let answer = client.post(url, &rpc_call(method, &params), Deadline::within(WITHIN), LONGEST_ANSWER).await;
    let answer = answer.map_err(|why| format!("{method}: {why}"))?;
    outcome(&answer.body).map_err(|error| format!("{method}: {}", error.unknown()))
}
