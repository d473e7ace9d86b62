//! Leader election on one `coordination.k8s.io/v1` Lease.
//!
//! [`step`](step()) decides and never reads a clock; [`campaign`] sends its requests to the API server.
//! Leadership only avoids duplicate work, and no safety property relies on it: a process that is suspended between check
//! and action acts too late, and only the compare-and-swap on the changed object prevents harm. So [`Leadership::leads`]
//! is checked right before each action.
//!
//! kube-lease-manager 0.13.3 cannot replace this: it compares the holder's clock with its own, writes without a
//! `resourceVersion`, leads on while the API server is away, and takes a released lease only when it would have expired.
//!
//! The role needs `get`, `create` and `update` on leases in its own namespace. A preinstalled Lease with an empty `spec`
//! spares the first start the probation (see [`Candidate`]).

mod shell;
mod step;

pub use shell::{LeadError, Leadership, campaign, client};
pub use step::{Answer, Candidate, Effect, Event, Input, Lease, Term, Timing, step};

pub use mainstay_core::signal::Mono;

#[cfg(test)]
mod tests;
