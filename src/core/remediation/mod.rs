//! PURE. The life cycle of one remediation: a state machine, and the [`Executor`] that drives it.
//!
//! Reads, locks, journal writes and actions are values of [`Effect`], returned one at a time; the result comes back as an
//! [`Event`]. The performer (the operator process or a simulator) decides nothing, so that the order of steps is defined
//! once: journal, lock, journal `Acting`, live read and guards, action, journal `Verifying`, watch, journal the end, release
//! the lock, remove the finalizer.
//!
//! Only the phase and the stage are persisted, and a new process resumes from them. Whether the action was done is answered by the cluster:
//! the pod of the target still exists, or it does not.
//!
//! None of this requires a single process. Every journal write is a compare-and-swap against the version that its writer
//! read, and a process that takes over an announced action announces it again before it acts. So the last process to
//! announce an action knows whether another may have acted. If the outcome is unknown (a lost answer, a crash) and the action
//! cannot be repeated, it counts as done: the target is watched, the lock stays taken and the budget spent. Only then may
//! an attempt be spent although nothing was removed.

pub mod entry;
mod executor;
mod order;
mod state;
mod transitions;

pub use executor::{Executor, LOOK_MAX_AGE};
pub use order::Order;
pub use state::{Doubt, Effect, End, Entry, Event, LockOutcome, Observation, Outcome, Progress, State};
pub use transitions::LANDS_WITHIN;
