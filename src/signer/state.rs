//! The last signature of a plain `CometBFT` validator: its `priv_validator_state.json` (`FilePVLastSignState` of
//! `privval/file.go`), or the state file of tmkms (`src/privval.rs`) or horcrux (`SignState`).
//!
//! Read when a key that signed elsewhere is adopted, so it is read strictly: a missing height is not zero, and a file that
//! contradicts itself is an error.

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use mainstay_core::encoding::{base64, hex};
use serde::{Deserialize, Deserializer, de::IgnoredAny};

use super::{
    key::Signature,
    privval::{Place, Step, canonical::Signed},
};

/// Largest accepted file; a usual one has about 500 bytes.
const MOST: u64 = 64 * 1024;

/// The last height, round and step that were signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    /// Zero if it never signed.
    pub height: u64,
    pub round: u32,
    /// None if nothing was signed in this round, as in a file whose height was raised by hand.
    pub step: Option<Step>,
    pub content: Option<Content>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    pub sign_bytes: Vec<u8>,
    pub signature: Signature,
}

#[derive(Debug, thiserror::Error)]
pub enum StateError {
    #[error("failed to read the signing state {}: {error}", path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error("failed to use the signing state {}: {why}", path.display())]
    Invalid { path: PathBuf, why: NotAState },
}

/// Why a text is not a signing state.
#[derive(Debug, thiserror::Error)]
pub enum NotAState {
    /// Too large, or a folder or a device.
    #[error("it is not a regular file of at most {MOST} bytes")]
    File,
    #[error("not the JSON of a priv_validator_state.json, or of a state of tmkms or horcrux: {0}")]
    Json(#[from] serde_json::Error),
    #[error("{0} is out of range")]
    Range(&'static str),
    #[error("{0} is malformed")]
    Encoding(&'static str),
    #[error("it has only one of signature and signbytes")]
    Half,
    #[error("signbytes do not match height, round and step")]
    Contradiction,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    /// `CometBFT` writes 64-bit numbers as JSON strings, and smaller ones as numbers.
    height: String,
    round: Round,
    step: i8,
    signature: Option<String>,
    signbytes: Option<String>,
    /// Only tmkms writes this field, as null after a vote for nil.
    #[serde(default, rename = "block_id", deserialize_with = "present")]
    is_tmkms: bool,
    // Fields of horcrux that say nothing about the height.
    #[serde(rename = "nonce_public", alias = "ephemeral_public")]
    _nonce: Option<IgnoredAny>,
    #[serde(rename = "vote_ext_signature")]
    _extension: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "round is not a 32-bit number or a string")]
enum Round {
    Number(i32),
    /// As tmkms and horcrux write it.
    Text(String),
}

fn present<'de, D: Deserializer<'de>>(value: D) -> Result<bool, D::Error> {
    IgnoredAny::deserialize(value).map(|_| true)
}

/// A number of decimal digits only, in the range of Go's `int64`.
fn decimal<T: TryFrom<i64>>(text: &str) -> Option<T> {
    let digits = Some(text).filter(|text| text.bytes().all(|byte| byte.is_ascii_digit()))?;
    digits.parse::<i64>().ok()?.try_into().ok()
}

impl State {
    /// Reads the state file at `path`.
    pub fn read(path: &Path) -> Result<Self, StateError> {
        let failed = |error| StateError::Read { path: path.to_owned(), error };
        let invalid = |why| StateError::Invalid { path: path.to_owned(), why };
        let file = File::open(path).map_err(failed)?;
        if !file.metadata().map_err(failed)?.is_file() {
            return Err(invalid(NotAState::File));
        }
        let mut text = Vec::new();
        file.take(MOST + 1).read_to_end(&mut text).map_err(failed)?;
        if text.len() as u64 > MOST {
            return Err(invalid(NotAState::File));
        }
        Self::parse(&text).map_err(invalid)
    }

    /// Reads the text of a state file.
    pub fn parse(text: &[u8]) -> Result<Self, NotAState> {
        let Stored { height, round, step, signature, signbytes, is_tmkms, .. } = serde_json::from_slice(text)?;
        let height = decimal(&height).ok_or(NotAState::Range("height"))?;
        let round = match round {
            Round::Number(round) => round.try_into().ok(),
            Round::Text(round) => decimal(&round),
        };
        let round = round.ok_or(NotAState::Range("round"))?;
        // tmkms counts steps from 0. Its file has a 3 only if that was copied from a node's.
        let from_zero = is_tmkms && height > 0 && (0..3).contains(&step);
        let step = match step + i8::from(from_zero) {
            0 => None,
            1 => Some(Step::Propose),
            2 => Some(Step::Prevote),
            3 => Some(Step::Precommit),
            _ => return Err(NotAState::Range("step")),
        };
        let content = match (signature, signbytes) {
            (None, None) => None,
            (Some(signature), Some(sign_bytes)) => Some(Content::parse(&signature, &sign_bytes)?),
            _ => return Err(NotAState::Half),
        };
        if let Some(Content { sign_bytes, .. }) = &content {
            let signed = Signed::read(sign_bytes).map_err(|_| NotAState::Encoding("signbytes"))?;
            if step.map(|step| Place { height, round, step }) != Some(signed.place) {
                return Err(NotAState::Contradiction);
            }
        }
        Ok(Self { height, round, step, content })
    }
}

impl Content {
    fn parse(signature: &str, sign_bytes: &str) -> Result<Self, NotAState> {
        let mut content =
            Self { sign_bytes: hex(sign_bytes).ok_or(NotAState::Encoding("signbytes"))?, signature: [0; 64] };
        if !base64(signature, &mut content.signature) {
            return Err(NotAState::Encoding("signature"));
        }
        Ok(content)
    }
}
