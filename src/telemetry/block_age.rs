//! When the newest block of a node was made. A node that has stopped goes on answering correctly from its old state, so
//! whatever reads state from one of several nodes asks this first.

use mainstay_resources::Family;
use serde_json::{Value, json};

use super::{
    ask::{Session, document},
    execution::Header,
};

/// A node whose newest block is older (seconds) has old state, unless the chain has halted.
pub(crate) const OLD_AFTER: i64 = 600;

/// In Unix seconds; `None` if the node does not say. For `CometBFT`, the session is with the REST API.
pub(crate) async fn read_block_time(session: &Session<'_>, family: Family) -> Option<i64> {
    match family {
        Family::CometBFT => {
            let answer =
                session.fetch_before("/cosmos/base/tendermint/v1beta1/blocks/latest", "time", "txs").await.ok()?;
            let latest: Value = document(&answer.body).ok()?;
            Some(latest["block"]["header"]["time"].as_str()?.parse::<jiff::Timestamp>().ok()?.as_second())
        }
        Family::EthereumExecution => {
            let latest = session.call::<Option<Header>>("eth_getBlockByNumber", json!(["latest", false])).await;
            latest.ok()??.timestamp.0.try_into().ok()
        }
        Family::Solana => {
            let slot: u64 = session.call("getSlot", json!([{"commitment": "confirmed"}])).await.ok()?;
            session.call::<Option<i64>>("getBlockTime", json!([slot])).await.ok()?
        }
        Family::EthereumConsensus | Family::Substrate | Family::Other => None,
    }
}
