//! Tests of the remote signer: against vectors made by `CometBFT`, and against faulty and hostile nodes.

#![allow(clippy::unwrap_used, missing_docs)]

mod arbiters;
mod chain;
mod client;
mod container;
mod dialling;
mod durable;
mod enemy;
mod first;
mod guard;
mod hostile;
mod keymanager;
mod keys;
mod launcher;
mod memory;
mod metrics;
mod node;
mod peer;
mod pieces;
mod process;
mod rig;
mod server;
mod site;
mod solana;
mod states;
mod storm;
mod validator;
mod vectors;
mod volume;
mod vote_history;
mod whole;

use std::sync::LazyLock;

use mainstay_signer::{Counts, DoubleSignGuard, Key, Signer, converse, frame::Broken};
use tokio_util::sync::CancellationToken;

const CHAIN: &str = "mainstay-1";

/// The key of the vectors.
fn key() -> Key {
    Key::parse(vectors::files()["key"].as_str().unwrap().as_bytes()).unwrap()
}

fn signer() -> &'static Signer {
    static SIGNER: LazyLock<Signer> = LazyLock::new(|| Signer::new(CHAIN, key()));
    &SIGNER
}

/// Runs a whole connection with the node's input `said`. Returns the answers, the result and the metrics.
fn talk(said: &[u8], double_sign_guard: &mut impl DoubleSignGuard) -> (Vec<u8>, Result<(), Broken>, Counts) {
    let (mut answers, counts) = (Vec::new(), Counts::default());
    let stream = tokio::io::join(said, &mut answers);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let stop = CancellationToken::new();
    let ended = runtime.block_on(converse(stream, signer(), double_sign_guard, &counts, &stop));
    (answers, ended, counts)
}

/// The messages in `frames`, without their lengths.
fn messages(mut frames: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    while !frames.is_empty() {
        let mut length = 0;
        let mut shift = 0;
        loop {
            let (byte, rest) = frames.split_first().unwrap();
            frames = rest;
            length |= usize::from(byte & 0x7f) << shift;
            shift += 7;
            if *byte < 0x80 {
                break;
            }
        }
        let (message, rest) = frames.split_at(length);
        frames = rest;
        found.push(message);
    }
    found
}

fn unhex(text: &str) -> Vec<u8> {
    mainstay_core::encoding::hex(text).unwrap()
}
