//! `mainstay signer -- COMMAND`: a launcher, for signers that read their key themselves. The rules for when the command may
//! run are in `mainstay_signing::signing::Launcher`, pure and model-checked; this module has the processes, the key and the
//! API server.
//!
//! Three processes:
//! - The [`supervisor`] reads the signing record and extends the time until which the command may run.
//! - The [`watchdog`] starts the command and ends it at that time, also if the supervisor is stopped, hangs or is dead.
//! - A stage (`mainstay keep --below`) asks the kernel to kill it when the watchdog dies, and then becomes the command.
//!   Without this stage, the request would need unsafe code between fork and exec.
//!
//! [`orphans`] finds and ends the command's descendants, [`key_file`] places and wipes its key.

mod kernel;
pub mod key_file;
pub mod orphans;
pub mod supervisor;
pub mod watchdog;

pub use mainstay_signing::{PAUSE, STOP};

pub use super::boot_clock::boot_time;
