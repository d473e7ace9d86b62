//! `mainstay signer --solana LEDGER`: for Solana validators (Agave). The validator always runs, with an unstaked identity;
//! it has the staked one only while this member is the active signer.
//!
//! [`admin`] is the client of the validator's admin RPC. [`memory`] reads and writes its vote state: the tower, and the vote
//! history if there is one. The seal of a signing term carries them to the next member. [`supervisor`] decides, [`removal`]
//! removes the identity.
//!
//! A validator never gets the identity without its vote state, nor with an older one than the newest known.

pub mod admin;
pub mod memory;
mod options;
mod removal;
pub mod supervisor;
