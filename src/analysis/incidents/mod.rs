//! Incidents, and the one [`Account`] of each that alerts, commands, the demo, the dashboard and reports show.
//!
//! The leader describes those that last ([`PolicyOutages`], [`describe_chain`]), and writes them into the status. Readers add
//! the steps of the journal. Those that are over come from the journal and the recorded pages ([`History`]).

mod account;
mod chain;
pub mod conditions;
mod current;
mod history;
mod incident;
mod next;
mod paged;
pub mod signer;
mod steps;
mod switches;
#[cfg(test)]
mod tests;
mod worth;

pub use account::Account;
pub use chain::{UpgradeCare, describe_chain, describe_rest_of_halt};
pub use current::{PolicyOutages, Progress};
pub use history::History;
pub(crate) use history::replicas;
pub use incident::{Incident, JOURNAL, Outcome};
pub use paged::note_pages;
pub(crate) use steps::created;
pub use steps::{StepState, TakenStep};
pub use switches::find_upstream_policy;
pub use worth::{Recurrence, Worth};

/// Replicas with one cause that stop working within this time (seconds) are one incident.
const TOGETHER: i64 = (mainstay_core::incident::TOGETHER / 1000).cast_signed();

/// `a`, `a and b`, `a, b and c`; more are counted.
fn name_pods(pods: &[String], count: usize, policy: &str) -> String {
    match pods {
        [one] if count == 1 => one.clone(),
        [first @ .., last] if count <= 3 && !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => format!("{} of policy {policy}", crate::format::count(count, "pod", "pods")),
    }
}

fn rank<T: PartialEq>(all: &[T], one: &T) -> usize {
    all.iter().position(|of| of == one).unwrap_or(0)
}
