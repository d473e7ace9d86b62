//! Tests of the remote signer: against vectors made by `CometBFT`, and against faulty and hostile nodes.

#![allow(clippy::unwrap_used, missing_docs)]

mod agave;
mod attacks;
mod cometbft_parity;
mod commits;
mod connection;
mod durability;
mod faulty_node;
mod first_signature;
mod key_files;
mod key_wiping;
mod keymanager;
mod keymanager_key_sets;
mod keymanager_tls;
mod keymanager_watermarks;
mod kms;
mod launcher;
mod light_client;
mod measurements;
mod metrics;
mod operator_wait;
mod process;
mod protocol;
mod random_faults;
mod renewal;
mod reserved_heights;
mod solana;
mod state_files;
mod support;
mod vectors;
mod vote_history;

use std::sync::LazyLock;

use futures::FutureExt;
use mainstay_signer::{
    Counts, DoubleSignGuard, Key, Outcome, Signer, converse, dial, frame::Broken, privval::Malformed,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::UnixListener,
};
use tokio_util::sync::CancellationToken;

const CHAIN: &str = "mainstay-1";

/// The key of the vectors.
fn key() -> Key {
    Key::parse(vectors::files()["key"].as_str().unwrap().as_bytes()).unwrap()
}

fn privval_signer() -> &'static Signer {
    static SIGNER: LazyLock<Signer> = LazyLock::new(|| Signer::new(CHAIN, key()));
    &SIGNER
}

/// A key in memory never waits.
fn answer(message: &[u8], guard: &mut impl DoubleSignGuard, out: &mut Vec<u8>) -> Result<Outcome, Malformed> {
    privval_signer().answer(message, guard, out).now_or_never().unwrap()
}

/// Runs a whole connection with the node's input `requests`. Returns the answers, the result and the metrics.
fn exchange_messages(
    requests: &[u8],
    double_sign_guard: &mut impl DoubleSignGuard,
) -> (Vec<u8>, Result<(), Broken>, Counts) {
    let (mut answers, counts) = (Vec::new(), Counts::default());
    let stream = tokio::io::join(requests, &mut answers);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let stop = CancellationToken::new();
    let ended = runtime.block_on(converse(stream, privval_signer(), double_sign_guard, &counts, &stop));
    (answers, ended, counts)
}

/// As a node, sends one request over the socket of a signer with these metrics, and waits for what that does with it.
pub async fn send_over_socket(request: &[u8], counts: &Counts) {
    let (folder, stop) = (tempfile::tempdir().unwrap(), CancellationToken::new());
    let socket = folder.path().join("privval.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    let node = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(request).await.unwrap();
        stream.shutdown().await.unwrap();
        stream.read_to_end(&mut Vec::new()).await.unwrap();
        stop.cancel();
    };
    let mut guard = support::guards::AlwaysSign;
    tokio::join!(dial(&socket, privval_signer(), &mut guard, counts, &stop), node);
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
