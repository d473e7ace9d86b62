//! I/O: reads and changes objects in the cluster. Every change is one attempt with a deadline, through the client that does
//! not retry, and its answer is classified as an [`Outcome`].

pub mod active_alerts;
pub mod ages;
pub mod approvals;
mod call;
mod claims;
pub mod clients;
pub mod event;
mod failover;
#[cfg(test)]
#[expect(clippy::needless_pass_by_value, reason = "scripted answers are passed by value")]
pub(crate) mod fake;
pub mod growth_trial;
mod images;
mod job;
pub mod journal;
pub mod learned;
pub mod ledger;
mod logs;
pub mod namespace;
mod objects;
pub mod observe;
mod outage;
mod outcome;
mod read;
mod readiness;
mod replicas;
mod resize;
mod restart;
pub mod resync_orders;
mod rotate;
mod scale;
pub mod schema;
mod scope;
mod services;
mod serving;
pub mod signer_node;
pub mod signer_pod;
pub mod signing;
pub mod signing_label;
mod snapshots;
pub mod status;
mod templates;
pub mod unreadable;
mod volumes;
pub mod watch;

pub use claims::{StagingClaim, delete_claim, grow_claim, read_claim, read_claim_template};
pub use failover::{Given, GroupRef, OrderState, order_failover, read_order};
pub use images::{pull_image, switch_image};
pub use job::{JobOrder, JobState, Purpose, read_cron_job, read_job, run_job};
pub use logs::{read_log, read_termination_message};
pub use outage::{read_machine, read_machine_loss, read_pod_is_wanted};
pub use outcome::{Failed, Outcome, Verb};
pub use read::{Also, STOP_ANNOTATION, StopRef, read_live, read_metadata, read_pod, read_rotation, read_stop};
pub use readiness::open_gate;
pub use replicas::other_replicas;
pub use resize::set_memory_limit;
pub use restart::{RestartOrder, delete_by_force, restart, try_eviction};
pub use rotate::{RotationOrder, add_label, bring_all_back, rotate};
pub use scale::{Replicas, read_replicas, scale};
pub use scope::{listed, scopes};
pub use services::read_upstream_services;
pub use serving::set_serving;
pub use snapshots::list_snapshots;
pub use templates::read_template;
pub use volumes::{Volume, read_volume};
