//! The form of the tables in `programs/`. Their causes and telling lines are model-labelled.
use super::shell::Shell;
use crate::run::Result;
use serde::Serialize;

/// What one fixture is about.
pub struct Program {
    pub name: &'static str,
    /// Defines the functions that `sandbox.sh` lists.
    pub script: &'static str,
    pub install: fn(&mut Shell) -> Result<()>,
    pub roles: &'static [Role],
}

/// One way to run a program, with data of its own.
pub struct Role {
    /// Its script has the functions `prepare_NAME`, `run_NAME` and `progress_of_NAME`.
    pub name: &'static str,
    /// Whether its progress is a head. If not, it is a count of work since its start.
    pub has_head: bool,
    /// For how long it is watched after a damage. It stalls if the last third has no progress.
    pub seconds: u64,
    pub faults: &'static [&'static [Fault]],
}

/// Follows from the damage, whatever the program says.
#[derive(Clone, Copy, Serialize)]
pub enum Cause {
    DataCorrupt,
    WrongState,
    DiskFull,
    OutOfMemory,
    Configuration,
    Key,
    Upstream,
    Partner,
    Wallet,
    UpgradeNeeded,
}

#[derive(Clone, Copy)]
pub struct Fault {
    pub name: &'static str,
    pub cause: Cause,
    pub while_running: bool,
    /// Shell commands, which run in the data folder.
    pub damage: &'static str,
    /// Parts of the lines that tell an engineer what is wrong.
    pub telling: Lines,
}

type Lines = &'static [&'static str];

/// A damage that the program finds when it starts.
pub const fn at_start(name: &'static str, cause: Cause, damage: &'static str, telling: Lines) -> Fault {
    Fault { name, cause, while_running: false, damage, telling }
}

/// A damage to a program that makes progress.
pub const fn running(name: &'static str, cause: Cause, damage: &'static str, telling: Lines) -> Fault {
    Fault { name, cause, while_running: true, damage, telling }
}
