//! Failover of a signing identity: who may sign which heights, and what a remote signer signs. Pure.
//!
//! For one consensus key, every height belongs to one signing term, and only the signer of that term signs there. The
//! [`Record`] says which term owns which heights, and every write of it carries the resourceVersion that its writer read.
//! [`step`] moves the record from one active signer to the next, and [`signing`] decides for the signer. So two processes
//! never own the same height, even if one was paused, cut off or restored from a backup. [`renewal`] has the rule by which a
//! signer goes on above the record's ceiling, and its proof.
//!
//! Where information is missing, the failover waits: a delay costs missed blocks, a second signature costs the key.
//!
//! `tests/simulation/failover` runs a model checker over these functions, and removes each rule in turn to show that it is needed.

pub mod candidates;
mod decide;
pub mod finalizer;
mod floor;
mod group;
pub mod handover;
pub mod key_check;
pub mod key_set;
pub mod key_use;
mod launcher_timing;
mod name;
pub mod node_off;
pub mod orders;
mod record;
pub mod renewal;
pub mod signing;
pub mod sites;
pub mod status;
mod transitions;
pub mod watermark;
pub mod who_signs;
mod wire;

pub use decide::{Decision, External, HolderPod, Next, Observed, Part, RecentCommits, Run, decide};
pub use floor::above_head;
pub use group::{invalid_member, mismatch};
pub use launcher_timing::{ANSWER, LONGEST, PAUSE, SHORTEST, STOP, Timing};
pub use name::{identity_name, plain_name, split};
pub use record::{
    Activation, Boot, Carried, Epoch, HandOver, Height, Holder, LaunchedSigner, Missing, Phase, Pod, Progress,
    Proof, Record, Shut, Term,
};
pub use transitions::{Event, SEAL_WITHIN, Share, step};
pub use wire::Unreadable;

#[cfg(test)]
mod tests;
