//! From the workloads of a cluster or of manifests to Networks and policies. It does no I/O itself:
//!
//! 1. [`Inventory::of`] reads Kubernetes objects.
//! 2. [`examine`] guesses what each workload runs, and lets its [`Ports`] confirm or correct that.
//! 3. [`propose`] finds chains and pairs, and returns the resources with what Mainstay could do for each workload.

mod advice;
mod answers;
mod chains;
mod clients;
mod container;
mod described;
mod ephemeral_data;
mod examine;
mod inventory;
mod labels;
mod left_out;
mod membership;
mod objects;
mod pairs;
mod policy;
mod ports;
mod proposal;
pub mod protect;
mod proxy;
mod references;
mod rehearsal;
mod relayer;
mod rest;
mod roles;
mod selector;
mod services;
mod subjects;
mod table;
mod yaml;

pub use answers::{Ports, Question, Reply, Silence};
pub use examine::{Examined, examine, examine_without_ports};
pub use inventory::{Inventory, Pod, Workload};
use mainstay_core::client::{has_words, items, slug, text};
pub use proposal::{Options, Proposal, propose};
pub use proxy::Proxies;
pub use references::Reference;
pub use services::ServiceChanges;

/// Something about a workload, and how sure it is.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Fact<T> {
    value: T,
    /// What it was guessed from; `None` if a port has answered it.
    guess: Option<String>,
}

impl<T> Fact<T> {
    const fn answered(value: T) -> Self {
        Self { value, guess: None }
    }

    fn guessed(value: T, from: impl Into<String>) -> Self {
        Self { value, guess: Some(from.into()) }
    }
}
