//! `mainstay signer --keymanager URL`: for Ethereum validator clients. The client always runs, and has its keys only while
//! this member is the active signer. The rules are those of a launcher (`mainstay_signing::signing::Launcher`).
//!
//! [`api`] is the client of the Eth2 Keymanager API, and [`certificate`] its TLS. [`keystores`] finds the keys, [`imports`]
//! says which one is imported when, [`export`] stores their slashing protection histories, [`interchange`] reads them,
//! [`removal`] removes the keys, and [`supervisor`] decides. What a key is imported with is decided in `mainstay_signing::watermark`.
//!
//! Every request is about one key: the history of each grows by 12 MB a year, and a request must end within seconds.
//!
//! A deleted key can come back: at its next start the client may find it in its own folders, which has already led to a
//! slashing. So the client is restarted after the deletion, and only a new process that does not list the key is proof.
//! Without that, the pod has to end.
//!
//! The end of the `hold` proves nothing either: deletions may take longer, and a signer that hangs does not end its
//! client. So a signing term without a seal always needs the proof that its pod has ended.

pub mod api;
mod certificate;
pub mod export;
mod imports;
pub mod interchange;
pub mod keystores;
mod options;
mod removal;
pub mod supervisor;
