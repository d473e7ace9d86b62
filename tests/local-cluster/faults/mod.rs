//! Damages real programs, and records what they do as fixtures.
mod programs;
mod shell;
mod table;
mod trial;

use crate::run::{Context, Failure, Result, make_dir, write};
use crate::{host, state_dir};
use serde::Serialize;
use std::path::Path;
use table::Program;
use trial::{Bench, RecordedFault};

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Recording {
    program: &'static str,
    version: String,
    healthy_log: Vec<String>,
    faults: Vec<RecordedFault>,
}

/// Records the programs with these names, or all.
pub fn record(names: &[String]) -> Result<()> {
    let known = programs::ALL.map(|program| program.name);
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(Failure::refused(format!("no program {name}: there are {}", known.join(", "))));
    }
    if !host::is_root() || ["curl", "jq", "ip", "iptables"].iter().any(|tool| host::find(tool).is_none()) {
        return Err(Failure::refused("recording needs root, curl, jq, iproute2 and iptables"));
    }
    let is_wanted = |program: &&Program| names.is_empty() || names.iter().any(|name| name == program.name);
    programs::ALL.iter().filter(is_wanted).try_for_each(|program| save(&record_program(program)?))
}

fn record_program(program: &Program) -> Result<Recording> {
    let mut recording = Recording { program: program.name, ..Recording::default() };
    say!("{}: preparing healthy data", program.name);
    let mut bench = Bench::new(program)?;
    recording.version = bench.read_version()?;
    for role in program.roles {
        let healthy = bench.run_healthy(role, 60 / program.roles.len())?;
        recording.healthy_log.extend(healthy.log);
        let faults = role.faults.concat();
        for (index, fault) in faults.iter().enumerate() {
            let recorded = bench.run_damaged(role, fault, healthy.head).context(fault.name)?;
            say!(
                "{} {} {}/{}: {}: {:?}",
                program.name,
                role.name,
                index + 1,
                faults.len(),
                fault.name,
                recorded.outcome
            );
            recording.faults.push(recorded);
        }
    }
    Ok(recording)
}

/// A recording that lacks a telling line does not replace the fixture, but is kept to correct the table with.
fn save(recording: &Recording) -> Result<()> {
    let untold: Vec<_> =
        recording.faults.iter().filter(|fault| !fault.is_told()).map(|fault| fault.name).collect();
    let folder = if untold.is_empty() {
        Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("faults/recorded")
    } else {
        state_dir::cache()?.join("rejected-recordings")
    };
    make_dir(&folder)?;
    let path = folder.join(format!("{}.json", recording.program));
    write(&path, serde_json::to_string_pretty(recording).context("writing JSON")? + "\n")?;
    if !untold.is_empty() {
        return Err(format!("{} lacks telling lines of: {}", path.display(), untold.join(", ")).into());
    }
    say!("{}", path.display());
    Ok(())
}
