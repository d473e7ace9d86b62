//! PURE. One line of a witness's file.

use mainstay_core::encoding::{hex, to_hex};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};

/// The subject of statements about the chain itself; others have an address as their subject.
pub const CHAIN: &str = "chain";
/// Precedes the signed text, so that no signature is valid for another purpose or version.
const CONTEXT: &str = "mainstay.dev/witness/v1\n";

/// Times are Unix seconds. A key signs at most one statement for a subject and time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Statement {
    pub chain_id: String,
    pub subject: String,
    pub claim: Claim,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub height: Option<u64>,
    pub time: i64,
    pub valid_until: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Claim {
    /// The address answers, or the chain makes blocks.
    Up,
    Down,
}

/// The statement is kept as the text that was signed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signed {
    pub statement: String,
    pub key: String,
    signature: String,
}

impl Statement {
    pub fn sign(&self, key: &Ed25519KeyPair) -> Signed {
        let statement = serde_json::json!(self).to_string();
        let signature = to_hex(key.sign(format!("{CONTEXT}{statement}").as_bytes()).as_ref());
        Signed { statement, key: to_hex(key.public_key().as_ref()), signature }
    }
}

impl Signed {
    pub fn line(&self) -> String {
        serde_json::json!(self).to_string() + "\n"
    }

    pub(super) fn is_authentic(&self) -> bool {
        hex(&self.key).zip(hex(&self.signature)).is_some_and(|(key, signature)| {
            UnparsedPublicKey::new(&ED25519, key)
                .verify(format!("{CONTEXT}{}", self.statement).as_bytes(), &signature)
                .is_ok()
        })
    }
}
