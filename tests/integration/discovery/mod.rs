//! `mainstay discover`. Each file of `fleets/` has the facts of one public chart. Its annotations `test/simulates` and
//! `test/port` say which software answers at which port; `discover` does not read them.

#![allow(clippy::unwrap_used)]

mod clients;
mod command;
mod completeness;
mod described;
mod guesses;
mod namespaces;
mod proxy;
mod relayers;
mod rest;
mod signers;

use mainstay_discovery::{Inventory, Proposal, examine_without_ports, propose};
use mainstay_test_support::discovery::{read_fleet, read_objects, summarise};

fn guess(manifests: &str) -> Proposal {
    let inventory = Inventory::of(read_objects(manifests), "chain");
    propose(
        &inventory,
        inventory.workloads.iter().map(examine_without_ports).collect(),
        &mainstay_discovery::Options::default(),
    )
    .unwrap()
}
