//! What a remote signer signs, and what it writes into the record. Pure: `src/signer` has the socket, the key, the disk and
//! the client.
//!
//! A signer needs no clock. It signs only above `start` and up to `ceiling`. `start` is the ceiling in the record that its own
//! claim wrote, or the end of an absence from commits above that, so no earlier process of the signing term can sign above it.
//! `ceiling` was confirmed by the API server or [renewed](crate::renewal) by a commit, so the floor of the next term is no lower.

mod decide;
mod launch;
mod reach;
mod state;
mod watch;

pub use decide::{Answer, Ask, Refusal, Request, decide};
pub use launch::{Launcher, lasts};
pub use reach::{ObservedHead, reach};
pub use state::{Content, Disk, Entry, Gate, Hold, Hrs, Key, Known, Limits, Lockout, Me, Part, Step};
pub use watch::{Act, Event, step};

#[cfg(test)]
mod tests;
