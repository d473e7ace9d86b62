//! What a remote signer signs, and what it writes into the record. Pure: `src/signer` has the socket, the key, the disk and
//! the client.
//!
//! A signer needs no clock, no lease and no view of the chain. It signs only above `start` and up to `ceiling`: `start` is
//! the ceiling in the record that its own claim wrote, so no earlier process of the signing term can have signed above it;
//! `ceiling` was confirmed by the API server, so the floor of the next term is no lower.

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
