//! The key that a node signs with, from its `/status`. With a remote signer it is the key that the signer reported to the
//! node.

use mainstay_core::encoding::to_hex;
use mainstay_net::Client;
use ring::digest::{SHA256, digest};
use serde_json::Value;

use super::{decode::base64, status::status_at};

/// The longest public key (bytes).
const LONGEST: usize = 256;

/// A public key and its chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SigningKey {
    pub chain: String,
    pub public: Vec<u8>,
}

/// Reads the key that a node signs with.
pub async fn signing_key(client: &Client, base: &str) -> Option<SigningKey> {
    let status: Value = status_at(client, base).await?;
    let written = status["validator_info"]["pub_key"]["value"].as_str()?;
    let public = base64(written, LONGEST).filter(|public| !public.is_empty())?;
    Some(SigningKey { chain: status["node_info"]["network"].as_str()?.to_owned(), public })
}

/// The address of an Ed25519 key: the beginning of its SHA-256, in capital hexadecimal digits.
pub fn key_address(public: &[u8]) -> String {
    to_hex(&digest(&SHA256, public).as_ref()[..20])
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn ask(answer: &'static str) -> Option<SigningKey> {
        let canned = move |_: &str, _: &[u8]| (200, answer.as_bytes().to_vec());
        let client = Client::canned(Arc::new(canned)).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(signing_key(&client, "http://10.0.0.1:26657"))
    }

    #[test]
    fn key_and_chain_are_read_or_refused() {
        const STATUS: &str = r#"{"result":{"node_info":{"network":"hub-4"},"validator_info":{"address":"AA",
            "pub_key":{"type":"tendermint/PubKeyEd25519","value":"AAEC/w=="},"voting_power":"0"}}}"#;
        assert_eq!(ask(STATUS), Some(SigningKey { chain: "hub-4".into(), public: vec![0, 1, 2, 255] }));
        for odd in [
            r#"{"result":{"node_info":{"network":"hub-4"},"validator_info":{"pub_key":null}}}"#,
            r#"{"result":{"node_info":{"network":"hub-4"},"validator_info":{"pub_key":{"value":""}}}}"#,
            r#"{"result":{"node_info":{"network":"hub-4"},"validator_info":{"pub_key":{"value":"*"}}}}"#,
            r#"{"error":{}}"#,
        ] {
            assert_eq!(ask(odd), None, "{odd}");
        }
    }
}
