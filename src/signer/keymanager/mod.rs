//! `mainstay signer --keymanager URL`: for Ethereum validator clients. The client always runs, and has its key only while
//! this member is the active signer. The rules are those of a launcher (`mainstay_signing::signing::Launcher`).
//!
//! [`api`] is the client of the Eth2 Keymanager API, [`export`] stores the slashing protection history, [`leave`] removes
//! the key, and [`supervisor`] decides.
//!
//! A deleted key can come back: at its next start the client may find it in its own folders, which has already led to a
//! slashing. So the client is restarted after the deletion, and only a new process that does not list the key is proof.
//! Without that, the pod has to end.

pub mod api;
pub mod export;
mod leave;
mod options;
pub mod supervisor;
