//! The status of Ethereum validators in the head state of a beacon node.

use mainstay_core::signal::{Mono, Signal};
use serde::Deserialize;

use super::{
    ask::{AskError, Session},
    report::{Report, flag},
};

/// Reading the state is costly for the node, and a status changes rarely (milliseconds).
const EVERY: u64 = 60_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Validators {
    /// Indices or public keys.
    ids: Vec<String>,
    last: Option<(Status, Mono)>,
}

#[derive(Clone, Copy, Debug)]
struct Status {
    all_active: bool,
    any_slashed: bool,
}

#[derive(Deserialize)]
struct List {
    data: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    index: String,
    status: String,
    validator: Record,
}

#[derive(Deserialize)]
struct Record {
    pubkey: String,
    slashed: bool,
}

impl Validators {
    pub const fn new(ids: Vec<String>) -> Self {
        Self { ids, last: None }
    }

    pub async fn poll(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        if self.ids.is_empty() {
            return;
        }
        let status = self.status(session, report.clock.mono()).await;
        report.report(Signal::Signing, status.clone(), |status| flag(status.all_active));
        report.report(Signal::Tombstoned, status, |status| flag(status.any_slashed));
    }

    async fn status(&mut self, session: &Session<'_>, now: Mono) -> Result<Status, AskError> {
        if let Some((status, _)) = self.last.filter(|(_, at)| now.since(*at) < EVERY) {
            return Ok(status);
        }
        let path = format!("/eth/v1/beacon/states/head/validators?id={}", self.ids.join("&id="));
        let List { data } = session.get(&path).await?;
        // The node leaves out validators that it does not know.
        let find =
            |id: &String| data.iter().find(|of| of.index == *id || of.validator.pubkey.eq_ignore_ascii_case(id));
        let status = Status {
            all_active: self.ids.iter().all(|id| find(id).is_some_and(|of| of.status.starts_with("active"))),
            any_slashed: self.ids.iter().filter_map(find).any(|of| of.validator.slashed),
        };
        self.last = Some((status, now));
        Ok(status)
    }
}
