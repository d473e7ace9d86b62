//! Drills: the operator against simulated incidents, in virtual time. `docs/drills.md` describes their format.

mod clients;
mod connections;
mod container_restarts;
mod control_plane;
mod default_probes;
mod fault;
mod feed;
mod fleet;
mod format;
mod keys;
mod manifests;
mod node;
mod own_policies;
mod pairs;
mod player;
mod process;
mod quorums;
mod referee;
mod repairs;
mod report;
mod resources;
mod run;
mod scenarios;
mod synthetic_telemetry;
mod upgrade;
mod validate;
mod with_repairs;
mod with_spare;

pub(crate) use fault::Fault;
pub use format::Drill;
pub(crate) use format::Repair;
pub use own_policies::OwnPolicies;
pub use player::Player;
pub use report::{BrokenPromise, Diagnosis, Entry, Outcome, PageFault, Promise, Report, Times};
pub use run::{run, run_all};
pub use scenarios::{REPAIRS, SCENARIOS, repair, resized_scenario, scenario};
use serde::Deserialize;
pub use synthetic_telemetry::SyntheticTelemetry;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
/// High enough for a sync of days.
const FIRST_HEIGHT: u64 = 10_000_000;

/// The files of `drills/`, each with its name.
const CATALOGUE: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/catalogue.rs"));

/// A file that is no drill.
#[derive(Debug, thiserror::Error)]
#[error("{file}: {problem}")]
pub struct FormatError {
    file: String,
    problem: String,
}

fn text(value: &serde_json::Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The drills that are built in.
pub fn catalogue() -> Result<Vec<Drill>, FormatError> {
    let files: Result<Vec<_>, _> = CATALOGUE.iter().map(|(file, text)| parse(file, text)).collect();
    Ok(files?.concat())
}

/// The drills in a YAML text. `file` is its name, for errors.
pub fn parse(file: &str, text: &str) -> Result<Vec<Drill>, FormatError> {
    let wrong = |problem: String| FormatError { file: file.to_owned(), problem };
    let mut drills: Vec<Drill> = Vec::new();
    for document in mainstay_core::yaml::read_documents(text).map_err(wrong)? {
        let drill = Option::<Drill>::deserialize(document).map_err(|error| wrong(error.to_string()))?;
        let Some(drill) = drill else { continue };
        validate::check(&drill).map_err(|problem| wrong(format!("drill {}: {problem}", drill.name)))?;
        if drills.iter().any(|other| other.name == drill.name) {
            return Err(wrong(format!("two drills have the name {}: rename one", drill.name)));
        }
        drills.push(drill);
    }
    if drills.is_empty() {
        return Err(wrong("the file has no drill: docs/drills.md shows how to write one".into()));
    }
    Ok(drills)
}
