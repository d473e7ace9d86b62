//! A key store that dials the signer as tmkms does, signs whatever it is asked for, and fails on request.

use std::{
    io::Write,
    os::unix::net::UnixStream,
    path::PathBuf,
    sync::{Arc, Mutex, Weak},
    thread,
    time::{Duration, Instant},
};

use mainstay_signer::{
    kms::ANSWER_WITHIN,
    privval::{Decoded, Reply, Request, Vote, as_node::Question},
};

use super::{guards::AlwaysSign, signer_process::Node};
use crate::signer::{CHAIN, answer, messages};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fault {
    #[default]
    None,
    OtherBlock,
    OtherRound,
    OtherExtension,
    Late,
    Refusal,
    WrongKind,
    Closing,
    OtherKey,
    /// Also for pings.
    Hang,
}

#[derive(Default)]
pub struct State {
    pub fault: Fault,
    /// The height and the hash of each vote that it was asked for.
    pub asked: Vec<(i64, Vec<u8>)>,
    /// From its last request to its answer.
    pub took: Duration,
}

/// It ends when the result is dropped.
pub fn start(socket: PathBuf, fault: Fault) -> Arc<Mutex<State>> {
    let state = Arc::new(Mutex::new(State { fault, ..State::default() }));
    let shared = Arc::downgrade(&state);
    thread::spawn(move || {
        while shared.strong_count() > 0 {
            if let Ok(stream) = UnixStream::connect(&socket) {
                serve(&mut Node(stream), &shared);
            }
            thread::sleep(Duration::from_millis(20));
        }
    });
    state
}

fn serve(signer: &mut Node, shared: &Weak<Mutex<State>>) -> Option<()> {
    loop {
        let (message, state, mut out) = (signer.answer()?, shared.upgrade()?, Vec::new());
        let decoded = Decoded::read(&message).unwrap();
        let (begun, fault, request) = (Instant::now(), state.lock().unwrap().fault, decoded.to_request().unwrap());
        if let Request::Vote { vote, .. } = &request {
            state.lock().unwrap().asked.push((vote.height, vote.block.hash.to_vec()));
        }
        let mut sign = |vote: Vote<'_>| {
            answer(messages(&Question::vote(CHAIN, &vote).frame)[0], &mut AlwaysSign, &mut out).unwrap();
        };
        match (fault, request) {
            (Fault::OtherBlock, Request::Vote { mut vote, .. }) => {
                vote.block.hash = &[9; 32];
                sign(vote);
            }
            (Fault::OtherRound, Request::Vote { vote, .. }) => sign(Vote { round: 7, ..vote }),
            (Fault::OtherExtension, Request::Vote { vote, .. }) => sign(Vote { extension: b"other", ..vote }),
            (Fault::Late, Request::Vote { vote, .. }) => {
                thread::sleep(ANSWER_WITHIN + Duration::from_millis(500));
                sign(vote);
            }
            (Fault::Refusal, Request::Vote { .. }) => Reply::NoVote("the HSM is away").write(&mut out),
            (Fault::WrongKind, Request::Vote { .. }) => Reply::Pong.write(&mut out),
            (Fault::Closing, Request::Vote { .. }) => return None,
            (Fault::OtherKey, Request::PubKey { .. }) => Reply::PubKey(&[1; 32]).write(&mut out),
            (Fault::Hang, _) => {}
            _ => drop(answer(&message, &mut AlwaysSign, &mut out)),
        }
        state.lock().unwrap().took = begun.elapsed();
        signer.0.write_all(&out).ok()?;
    }
}
