//! `mainstay simulate --slashing`: who would have been jailed under other parameters.

use std::{collections::BTreeSet, fmt::Write as _};

use jiff::Timestamp;
use serde_json::json;

use crate::{
    cli::{
        recording::{Repeats, SIGNED, recording},
        terminal::CliError,
    },
    core::{
        governance::{Jailing, Signatures, Slashing},
        health::span,
        signal::Value,
    },
};

pub fn replay(slashing: Slashing, files: &[String], as_json: bool) -> Result<String, CliError> {
    let signatures = read(files)?;
    let blocks: BTreeSet<_> = signatures.values().flatten().map(|(at, _)| *at).collect();
    let (Some(from), Some(to)) = (blocks.first(), blocks.last()) else {
        return Err(format!("the recording has no signal {SIGNED}: make one with `mainstay signatures`").into());
    };
    let time = |at: i64| format!("{:.0}", Timestamp::from_millisecond(at).unwrap_or_default());
    let (jailings, from, to) = (slashing.replay(&signatures), time(*from), time(*to));
    let (blocks, validators, allowed) = (blocks.len(), signatures.len(), slashing.allowed());
    if as_json {
        let jailed = jailings.iter().map(|of| {
            json!({"validator": of.validator, "at": time(of.at), "firstMiss": time(of.since),
            "missed": of.missed, "missedWithMany": of.shared, "ownFault": of.own_fault})
        });
        let page = json!({"slashing": slashing.to_string(), "allowedMisses": allowed, "from": from, "to": to,
            "blocks": blocks, "validators": validators, "jailed": jailed.collect::<Vec<_>>()});
        return Ok(format!("{page:#}\n"));
    }
    let mut page = format!(
        "{slashing} allows {allowed} misses. In {blocks} blocks from {from} to {to},\n{} of {validators} validators would have been jailed.\n",
        jailings.len()
    );
    for Jailing { validator, at, since, missed, shared, own_fault } in &jailings {
        let cause = if *own_fault { "its own fault" } else { "only because of a common outage" };
        let _ = writeln!(
            page,
            "  {}  {validator}: {missed} misses in {}, {shared} of them with many others: {cause}",
            time(*at),
            span(at.abs_diff(*since))
        );
    }
    if (blocks as u64) < slashing.window {
        page +=
            "The recording is shorter than the window, and earlier blocks count as signed: more may be jailed.\n";
    }
    Ok(page)
}

fn read(files: &[String]) -> Result<Signatures, CliError> {
    if files.is_empty() {
        return Err("--slashing needs a recording: make one with `mainstay signatures`".into());
    }
    let files: Vec<_> =
        files.iter().map(|file| format!("{SIGNED}={}", crate::cli::recording::with_signal(file).1)).collect();
    let mut signatures = Signatures::new();
    for (validator, _, points) in
        recording(&files, None, Repeats::Refuse)?.series().filter(|(_, signal, _)| signal.name() == SIGNED)
    {
        let duty = |(at, value): &(i64, Value)| match value.micros() {
            Some(micros @ (0 | 1_000_000)) => Ok((*at, micros > 0)),
            _ => Err(format!(
                "{validator} has the value {value}: write 1 for a signed block, and 0 for a missed one"
            )),
        };
        let mut duties = points.iter().map(duty).collect::<Result<Vec<_>, _>>()?;
        // Files may overlap.
        duties.dedup_by_key(|(at, _)| *at);
        signatures.insert(validator.to_owned(), duties);
    }
    Ok(signatures)
}
