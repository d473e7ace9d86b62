//! Replays recorded signatures: who would have been jailed under other slashing parameters.
//!
//! Rows count as consecutive blocks, and the blocks before the first row as signed. A jailing is the validator's own
//! fault if it would have happened without the blocks that a tenth of the validators missed together.

use std::{collections::BTreeSet, fmt::Write as _};

use jiff::Timestamp;
use mainstay_core::{
    governance::{Jailing, Signatures, Slashing},
    health::span,
    signal::Value,
};
use serde_json::json;

use crate::{
    recording::{SIGNED, pace::Pace},
    simulation::Recording,
};

/// The result as text or as JSON. The error says what is wrong with the recording.
pub fn replay(slashing: Slashing, recording: &Recording, as_json: bool) -> Result<String, String> {
    let signatures = signatures(recording)?;
    let blocks: BTreeSet<_> = signatures.values().flatten().map(|(at, _)| *at).collect();
    let blocks = Vec::from_iter(blocks);
    let (Some(from), Some(to)) = (blocks.first(), blocks.last()) else {
        return Err(format!("the recording has no signal {SIGNED}: make one with `mainstay signatures`"));
    };
    let time = |at: i64| format!("{:.0}", Timestamp::from_millisecond(at).unwrap_or_default());
    let (jailings, from, to) = (slashing.replay(&signatures), time(*from), time(*to));
    let gaps: Vec<_> = gaps(&blocks).map(|gap| gap.map(time)).collect();
    let (blocks, validators, allowed) = (blocks.len(), signatures.len(), slashing.allowed());
    let closest = closest(slashing, &signatures, &jailings);
    if as_json {
        let jailed = jailings.iter().map(|of| {
            json!({"validator": of.validator, "at": time(of.at), "firstMiss": time(of.since),
            "missed": of.missed, "missedWithMany": of.shared, "ownFault": of.own_fault})
        });
        let page = json!({"slashing": slashing.to_string(), "allowedMisses": allowed, "from": from, "to": to,
            "blocks": blocks, "validators": validators,
            "closest": closest.map(|(missed, validator)| json!({"validator": validator, "missed": missed})),
            "gaps": gaps.iter().map(|[from, to]| json!({"from": from, "to": to})).collect::<Vec<_>>(), "jailed": jailed.collect::<Vec<_>>()});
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
    if let Some((missed, validator)) = closest {
        let _ = writeln!(
            page,
            "Closest of those not jailed: {validator}, with {missed} of {allowed} misses in a window."
        );
    }
    if (blocks as u64) < slashing.window {
        page +=
            "The recording is shorter than the window, and earlier blocks count as signed: more may be jailed.\n";
    }
    if let Some([from, to]) = gaps.first() {
        let _ = writeln!(
            page,
            "Gaps in the recording: {}, the first from {from} to {to}. Unless the chain was halted, blocks are missing\n\
             and a jailing across a gap may be wrong: replay each part separately.",
            gaps.len()
        );
    }
    Ok(page)
}

/// The most misses in one window of a validator that is not jailed.
fn closest<'a>(
    slashing: Slashing,
    signatures: &'a Signatures,
    jailings: &[Jailing],
) -> Option<(usize, &'a String)> {
    let window = usize::try_from(slashing.window).unwrap_or(usize::MAX);
    let most = |duties: &[(i64, bool)]| {
        let misses: Vec<_> = (0..duties.len()).filter(|number| !duties[*number].1).collect();
        (0..misses.len())
            .map(|last| last + 1 - misses.partition_point(|first| first.saturating_add(window) <= misses[last]))
            .max()
    };
    let free = signatures.iter().filter(|(validator, _)| jailings.iter().all(|of| of.validator != **validator));
    free.filter_map(|(validator, duties)| Some((most(duties)?, validator))).max()
}

/// Pauses of more than twenty times the usual time between blocks. A recording has no heights that could show more.
fn gaps(blocks: &[i64]) -> impl Iterator<Item = [i64; 2]> {
    let usual = Pace::of(blocks.iter().copied()).spacing;
    blocks.windows(2).map(|pair| [pair[0], pair[1]]).filter(move |[from, to]| (to - from) / 20 > usual)
}

fn signatures(recording: &Recording) -> Result<Signatures, String> {
    let mut signatures = Signatures::new();
    for (validator, _, points) in recording.series().filter(|(_, signal, _)| signal.name() == SIGNED) {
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

#[cfg(test)]
mod tests {
    use mainstay_core::signal::Signal;

    use super::*;
    use crate::recording::{Repeats, finish, parse};

    #[test]
    fn margin_of_the_closest_validator_is_shown() {
        let text = "time,a,b\n1,0,0\n2,1,1\n3,0,1\n4,1,1\n5,0,1";
        let samples = parse("s.csv", text, Signal::named(SIGNED), None, Repeats::Refuse, |_| ()).unwrap();
        let page = replay(Slashing { window: 4, min_signed: 250_000 }, &finish(samples).unwrap(), false).unwrap();
        assert!(page.contains("Closest of those not jailed: a, with 2 of 3 misses"), "{page}");
    }

    #[test]
    fn gap_in_the_recording_is_named() {
        let page = |last: &str| {
            let rows = ["00:00", "00:06", "00:12", last].map(|time| format!("2026-01-01T00:{time}Z,0\n"));
            let text = format!("time,v\n{}", rows.concat());
            let points = parse("s.csv", &text, Signal::named(SIGNED), None, Repeats::Refuse, |_| ()).unwrap();
            replay(Slashing { window: 4, min_signed: 500_000 }, &finish(points).unwrap(), false).unwrap()
        };
        assert!(page("30:00").contains("the first from 2026-01-01T00:00:12Z to 2026-01-01T00:30:00Z"));
        assert!(!page("00:40").contains("Gaps"));
    }
}
