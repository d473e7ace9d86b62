//! The operator that ships, in virtual time, with the shipped presets.

mod accounts;
mod api_faults;
mod approvals;
mod catching_up;
mod credentials;
mod declared_heights;
mod edits;
mod ephemeral_data;
mod escalation;
mod fleet_hour;
mod former_signer;
mod governance;
mod grace_periods;
mod interrupted_failover;
mod interrupted_restart;
mod invalid_answers;
mod jobs;
mod late_lists;
mod leaders;
mod learned_settings;
mod learned_state;
mod long_waits;
mod never_silent;
mod outages;
mod peer_observations;
mod protection;
mod questions;
mod rerouting_times;
mod restarts;
mod selectors;
mod small_fleets;
mod stages;
mod starts;
mod upstream;
mod workloads;

use mainstay_test_support::operator::{network, scenario, service};
