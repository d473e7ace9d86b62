//! The status of Ethereum validators in the head state of a beacon node.

use std::collections::BTreeMap;

use mainstay_core::signal::{Mono, Signal};
use serde::Deserialize;

use super::{
    ask::{AskError, Endpoint, Session},
    report::{Report, flag},
};

/// Reading the state is costly for the node, and a status changes rarely (milliseconds).
const EVERY: u64 = 60_000;
/// Lodestar 1.44.0 refuses more.
const IDS_PER_REQUEST: usize = 20;

#[derive(Clone, Debug, Default)]
pub(super) struct Validators {
    /// Indices or public keys.
    ids: Vec<String>,
    last: Option<(Status, Mono)>,
}

#[derive(Clone, Copy, Debug)]
struct Status {
    /// The others may have exited, or wait for their activation: neither is a fault of the node.
    any_active: bool,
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

impl List {
    async fn read(session: &Session<'_>, ids: &[String]) -> Result<Self, AskError> {
        let mut data = Vec::new();
        for ids in ids.chunks(IDS_PER_REQUEST) {
            let path = format!("/eth/v1/beacon/states/head/validators?id={}", ids.join("&id="));
            data.extend(session.get::<Self>(&path).await?.data);
        }
        Ok(Self { data })
    }

    /// The node leaves out validators that it does not know.
    fn find(&self, id: &str) -> Option<&Entry> {
        self.data.iter().find(|of| of.index == id || of.validator.pubkey.eq_ignore_ascii_case(id))
    }

    fn find_active(&self, id: &str) -> Option<&Entry> {
        self.find(id).filter(|of| of.status.starts_with("active"))
    }
}

/// The index of each of these validators that has to attest.
pub(super) async fn active_indices(
    session: &Session<'_>,
    ids: &[String],
) -> Result<BTreeMap<String, u64>, AskError> {
    let list = List::read(session, ids).await?;
    let index = |id: &str| list.find_active(id).filter(|of| !of.validator.slashed)?.index.parse::<u64>().ok();
    Ok(ids.iter().filter_map(|id| Some((id.clone(), index(id)?))).collect())
}

/// Those of these validators that are slashed. One whose stake is free again was slashed weeks ago, and is left out.
pub async fn find_slashed(node: &Endpoint, ids: &[String]) -> Option<Vec<String>> {
    let list = List::read(&node.session().ok()?, ids).await.ok()?;
    let is_slashed = |entry: &Entry| entry.validator.slashed && !entry.status.starts_with("withdrawal");
    Some(ids.iter().filter(|id| list.find(id).is_some_and(is_slashed)).cloned().collect())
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
        report.report(Signal::Signing, status.clone(), |status| flag(status.any_active));
        report.report(Signal::Tombstoned, status, |status| flag(status.any_slashed));
    }

    async fn status(&mut self, session: &Session<'_>, now: Mono) -> Result<Status, AskError> {
        if let Some((status, _)) = self.last.filter(|(_, at)| now.since(*at) < EVERY) {
            return Ok(status);
        }
        let list = List::read(session, &self.ids).await?;
        let status = Status {
            any_active: self.ids.iter().any(|id| list.find_active(id).is_some()),
            any_slashed: self.ids.iter().filter_map(|id| list.find(id)).any(|of| of.validator.slashed),
        };
        self.last = Some((status, now));
        Ok(status)
    }
}
