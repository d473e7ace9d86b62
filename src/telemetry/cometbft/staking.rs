//! Whether a validator is jailed, from `x/staking`. Written after cosmos-sdk v0.50 (`x/staking/types/query.proto`).
//!
//! `x/slashing` keeps `jailed_until` after a validator leaves jail, and never sets it if the validator's own stake fell too
//! low. Only the validator's record has the current state. It is stored under the operator address, which a node does not
//! know, so the list of validators is searched once for the node's key.

use mainstay_core::signal::{Mono, Unknown};
use serde::Deserialize;

use crate::ask::{AskError, Session, encoded};

const PATH: &str = "/cosmos/staking/v1beta1/validators";
/// Validators per page.
const PAGE: u32 = 100;
/// The interval for repeating a search without a result (milliseconds).
const AGAIN: u64 = 300_000;

/// The search for the validator with a key, and its result.
#[derive(Clone, Debug, Default)]
pub(super) struct Staking {
    /// The public key, in base 64.
    key: String,
    /// The operator address, once it is found.
    operator: Option<String>,
    /// The key of the next page; empty at the beginning.
    next: String,
    rests_until: Mono,
}

#[derive(Deserialize)]
struct One {
    validator: Validator,
}

#[derive(Deserialize)]
struct Page {
    validators: Vec<Validator>,
    pagination: Option<Pagination>,
}

#[derive(Deserialize)]
struct Pagination {
    next_key: Option<String>,
}

#[derive(Deserialize)]
struct Validator {
    operator_address: String,
    /// The format depends on the type of key.
    #[serde(default)]
    consensus_pubkey: serde_json::Value,
    jailed: bool,
}

impl Staking {
    /// Whether the validator with this public key (base 64) is jailed.
    pub async fn jailed(&mut self, session: &Session<'_>, key: &str, now: Mono) -> Result<bool, AskError> {
        if self.key != key {
            *self = Self { key: key.to_owned(), ..Self::default() };
        }
        if let Some(operator) = &self.operator {
            let reported = session.get::<One>(&format!("{PATH}/{}", encoded(operator))).await;
            let silent = reported.as_ref().is_err_and(AskError::is_silence);
            if let Some(validator) = reported.ok().map(|one| one.validator).filter(|validator| validator.has(key))
            {
                return Ok(validator.jailed);
            }
            if silent {
                return Err(AskError::Unusable(Unknown::NoAnswer));
            }
            // The validator is gone or has another key.
            self.operator = None;
        }
        self.search(session, now).await
    }

    /// Continues the search while this poll has time.
    async fn search(&mut self, session: &Session<'_>, now: Mono) -> Result<bool, AskError> {
        if now < self.rests_until || self.key.is_empty() {
            return Err(AskError::unsupported());
        }
        loop {
            let mut path = format!("{PATH}?pagination.limit={PAGE}");
            if !self.next.is_empty() {
                path = format!("{path}&pagination.key={}", encoded(&self.next));
            }
            let next = std::mem::take(&mut self.next);
            let Page { validators, pagination } = session.get(&path).await?;
            if let Some(validator) = validators.into_iter().find(|validator| validator.has(&self.key)) {
                self.operator = Some(validator.operator_address);
                return Ok(validator.jailed);
            }
            let following =
                pagination.and_then(|page| page.next_key).filter(|key| !key.is_empty() && *key != next);
            let Some(following) = following else {
                self.rests_until = now.plus(AGAIN);
                return Err(AskError::unsupported());
            };
            self.next = following;
            if !session.limit.has_half() {
                return Err(AskError::Unusable(Unknown::NotYet));
            }
        }
    }
}

impl Validator {
    fn has(&self, key: &str) -> bool {
        self.consensus_pubkey["key"].as_str() == Some(key)
    }
}
