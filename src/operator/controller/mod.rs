//! The controllers: caches, observation and reconcilers, which perform what `core` decides. [`Operator`] starts and stops
//! them.

mod alert_handover;
mod back_off;
mod caches;
mod clocks;
mod commits;
pub mod context;
mod dashboard;
mod disks;
mod failover;
mod fleet_metrics;
mod gauges;
mod incident_metrics;
mod inspection;
mod installation;
mod labelling;
mod learning;
mod network;
mod observation;
mod old_volumes;
mod operator;
mod options;
mod own_health;
mod peers;
mod policy;
mod poll_threads;
mod ports;
mod process;
mod queries;
mod queue;
mod readiness;
mod recent_commits;
mod references;
mod remediation;
pub mod report;
mod rotation;
mod running;
mod schema;
mod templates;
mod witnesses_and_governance;

pub use fleet_metrics::FLEET_GAUGES;
pub use installation::Shards;
pub use operator::{Operator, RunError};
pub use options::Options;
pub use process::run;
