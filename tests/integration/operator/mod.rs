//! The operator that ships, in virtual time, with the shipped presets.

mod approvals;
mod catching_up;
mod edits;
mod escalation;
mod fleet_hour;
mod interrupted_failover;
mod interrupted_restart;
mod invalid_answers;
mod jobs;
mod leaders;
mod outages;
mod peer_observations;
mod rerouting;
mod restarts;
mod scenario;
mod selectors;
mod workloads;
