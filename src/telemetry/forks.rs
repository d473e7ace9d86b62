//! The last fork that an Ethereum client knows of. A client that lacks one which others have scheduled will leave the chain.

use mainstay_core::signal::{Signal, Value};
use serde_json::{Value as Json, json};

use super::{
    ask::{AskError, Session},
    number,
    report::Report,
};

/// Its Unix time in seconds, from `eth_config` (EIP-7910).
pub(super) async fn of_execution(session: &Session<'_>) -> Option<u64> {
    let config: Json = session.call("eth_config", json!([])).await.ok()?;
    ["current", "next", "last"].iter().filter_map(|fork| number::whole(&config[fork]["activationTime"])).max()
}

/// Its epoch. A fork without a date has the epoch 2^64 - 1, which is out of range and so left out.
pub(super) async fn of_consensus(session: &Session<'_>) -> Option<u64> {
    let schedule: Json = session.get("/eth/v1/config/fork_schedule").await.ok()?;
    schedule["data"].as_array()?.iter().filter_map(|fork| number::decimal(fork["epoch"].as_str()?)).max()
}

/// Past forks count as none, because clients differ in which of them they list.
pub(super) fn report(last: Option<u64>, report: &mut Report<'_>) {
    let now = u64::try_from(report.clock.wall().0 / 1000).unwrap_or(0);
    let scheduled = last.map(|at| if at > now { at } else { 0 });
    report.reported.fork = scheduled.unwrap_or(0);
    report.report(Signal::ScheduledFork, scheduled.ok_or_else(AskError::unsupported), Value::Whole);
}
