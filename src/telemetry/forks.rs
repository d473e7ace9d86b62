//! The forks that an Ethereum client knows of. A client that lacks one which others have scheduled will leave the chain.

use mainstay_core::signal::{Signal, Value};
use serde_json::{Value as Json, json};

use super::{
    ask::{AskError, Session},
    number,
    report::Report,
};

/// Their Unix times in seconds, from `eth_config` (EIP-7910).
pub(super) async fn of_execution(session: &Session<'_>) -> Option<Vec<u64>> {
    let config: Json = session.call("eth_config", json!([])).await.ok()?;
    let times =
        ["current", "next", "last"].iter().filter_map(|fork| number::whole(&config[fork]["activationTime"]));
    Some(times.collect::<Vec<_>>()).filter(|times| !times.is_empty())
}

/// Their epochs. Prysm 7.1 has the forks that change only the number of blobs in its configuration alone. A fork without a
/// date has the epoch 2^64 - 1, which is out of range and so left out.
pub(super) async fn of_consensus(session: &Session<'_>) -> Option<Vec<u64>> {
    let schedule: Json = session.get("/eth/v1/config/fork_schedule").await.ok()?;
    let config: Json = session.get("/eth/v1/config/spec").await.ok()?;
    let forks = schedule["data"].as_array()?.iter().map(|fork| &fork["epoch"]);
    let blobs = config["data"]["BLOB_SCHEDULE"].as_array().into_iter().flatten().map(|entry| &entry["EPOCH"]);
    let epochs = forks.chain(blobs).filter_map(number::whole);
    Some(epochs.collect::<Vec<_>>()).filter(|epochs| !epochs.is_empty())
}

/// Past forks count as none, because clients differ in which of them they list.
pub(super) fn report(times: Option<impl Iterator<Item = u64> + Clone>, report: &mut Report<'_>) {
    let now = u64::try_from(report.clock.wall().0 / 1000).unwrap_or(0);
    let ahead = times.map(|times| times.filter(move |at| *at > now));
    let last = ahead.clone().map(|ahead| ahead.max().unwrap_or(0));
    report.reported.fork = last.unwrap_or(0);
    report.reported.next_fork = ahead.and_then(Iterator::min).unwrap_or(0);
    report.report(Signal::ScheduledFork, last.ok_or_else(AskError::unsupported), Value::Whole);
}
