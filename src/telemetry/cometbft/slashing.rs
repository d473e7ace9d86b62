//! How many blocks a validator may miss before the chain jails it. Read through the RPC, because few nodes offer the REST
//! API. Written after cosmos-sdk v0.50 (`x/slashing`).

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use mainstay_core::governance::Slashing;
use mainstay_net::{Client, Deadline};
use prost::Message;

use super::{AbciQuery, decode::base64};
use crate::{ask::uri_outcome, number::decimal};

pub const SLASHING_QUERY: &str = "/abci_query?path=%22/cosmos.slashing.v1beta1.Query/Params%22";
const CAP: usize = 16 * 1024;
const WITHIN: Duration = Duration::from_secs(3);
/// The chain writes ratios with 18 decimal places; a millionth has 6.
const MICRO: u64 = 10_u64.pow(18 - 6);

#[derive(Message)]
struct ParamsResponse {
    #[prost(message, optional, tag = "1")]
    params: Option<Params>,
}

#[derive(Message)]
struct Params {
    #[prost(uint64, optional, tag = "1")]
    signed_blocks_window: Option<u64>,
    #[prost(string, tag = "2")]
    min_signed_per_window: String,
}

/// Reads from a node how many blocks of the window may be missed; `None` if it does not answer, or the chain has no such
/// rule.
pub async fn allowed_misses(client: &Client, ip: IpAddr, port: u16) -> Option<u64> {
    let url = format!("http://{}{SLASHING_QUERY}", SocketAddr::new(ip, port));
    let answer = client.get(&url, Deadline::within(WITHIN), CAP).await.ok()?;
    read_allowed_misses(&answer.body)
}

/// From the answer to [`SLASHING_QUERY`].
pub fn read_allowed_misses(body: &[u8]) -> Option<u64> {
    let AbciQuery { response } = uri_outcome(body).ok()?;
    let value = response.value.filter(|_| response.code == 0)?;
    let params = ParamsResponse::decode(&*base64(&value, CAP)?).ok()?.params?;
    let (window, least) = (params.signed_blocks_window?, decimal(&params.min_signed_per_window)? / MICRO);
    Some(Slashing { window, min_signed: u32::try_from(least).ok().filter(|least| *least <= 1_000_000)? }.allowed())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn ask(answer: &'static str) -> Option<u64> {
        let canned = move |url: &str, _: &[u8]| {
            assert!(url.ends_with(SLASHING_QUERY), "{url}");
            (200, answer.as_bytes().to_vec())
        };
        let client = Client::canned(Arc::new(canned)).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(allowed_misses(&client, IpAddr::from([10, 0, 0, 1]), 26657))
    }

    #[test]
    fn allowed_misses_follow_the_parameters_of_the_chain() {
        // 10,000 blocks, of which 5% must be signed, as on the Cosmos Hub.
        const HUB: &str = r#"{"jsonrpc":"2.0","id":-1,"result":{"response":{"code":0,"log":"","index":"0","key":null,
            "value":"Cj8IkE4SETUwMDAwMDAwMDAwMDAwMDAwGgMI2AQiETUwMDAwMDAwMDAwMDAwMDAwKg8xMDAwMDAwMDAwMDAwMDA=",
            "proofOps":null,"height":"7","codespace":""}}}"#;
        // The answer of wasmd 0.70 with the default parameters: half of 100.
        const DEFAULTS: &str = r#"{"jsonrpc":"2.0","id":-1,"result":{"response":{"code":0,"log":"","info":"","index":"0",
            "key":null,"value":"CkEIZBISNTAwMDAwMDAwMDAwMDAwMDAwGgMI2AQiETUwMDAwMDAwMDAwMDAwMDAwKhExMDAwMDAwMDAwMDAwMDAwMA==",
            "proofOps":null,"height":"2","codespace":""}}}"#;
        assert_eq!(ask(HUB), Some(9_500));
        assert_eq!(ask(DEFAULTS), Some(50));
    }

    #[test]
    fn invalid_answers_are_refused() {
        for answer in [
            "{}",
            r#"{"error":{"code":-32603}}"#,
            // From CometBFT's own store, from a chain without this module, and without a value.
            r#"{"result":{"response":{"code":0,"log":"does not exist","key":null,"value":null}}}"#,
            r#"{"result":{"response":{"code":6,"log":"unknown query path","value":null}}}"#,
            r#"{"result":{"response":{"code":6,"value":"CkAIkE4SETUwMDAwMDAwMDAwMDAwMDAw"}}}"#,
            r#"{"result":{"response":{"code":0,"value":""}}}"#,
            // Truncated, not base 64, and a varint without an end.
            r#"{"result":{"response":{"value":"CkAIkE4SETUwMDAwMDAw"}}}"#,
            r#"{"result":{"response":{"value":"***"}}}"#,
            r#"{"result":{"response":{"value":"/////////////////////w=="}}}"#,
        ] {
            assert_eq!(ask(answer), None, "{answer}");
        }
    }
}
