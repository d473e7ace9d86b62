//! The log: one record per request, in the order of their numbers.

use std::time::Duration;

use hyper::body::Bytes;
use sha2::{Digest, Sha256};

use super::call::Call;

/// One numbered request and its result.
#[derive(Clone, Debug)]
pub struct Record {
    /// Its number, from 1.
    pub k: usize,
    pub call: Call,
    /// Its body.
    pub body: Bytes,
    /// The name of its fault.
    pub fault: Option<&'static str>,
    /// The status from the API server; `None` if it has not answered or was not reached.
    pub upstream: Option<u16>,
    /// What the client received.
    pub outcome: Outcome,
    /// Why the API server could not be reached.
    pub error: Option<String>,
    pub times: Times,
}

/// When a request reached each phase, relative to the start of the proxy.
#[derive(Clone, Copy, Debug, Default)]
pub struct Times {
    /// The whole request was received.
    pub received: Duration,
    /// It was forwarded to the API server.
    pub forwarded: Option<Duration>,
    /// The API server had answered: completely, or with the head of a stream.
    pub answered: Option<Duration>,
    /// The client's outcome was known.
    pub settled: Option<Duration>,
}

/// What the client received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing yet; the request is in progress.
    Pending,
    /// An answer with this status, from the API server or from a fault.
    Answered(u16),
    /// A connection reset.
    Reset,
    /// Nothing, for as long as it waits.
    Held,
}

impl Record {
    /// The SHA-256 of the body in hexadecimal, to compare requests of different runs.
    pub fn body_hash(&self) -> String {
        let digest = Sha256::digest(&self.body);
        digest.iter().fold(String::new(), |hex, byte| hex + &format!("{byte:02x}"))
    }

    /// The status that the client received.
    pub fn status(&self) -> Option<u16> {
        match self.outcome {
            Outcome::Answered(status) => Some(status),
            _ => None,
        }
    }

    /// Whether the client's outcome is known.
    pub fn is_settled(&self) -> bool {
        self.outcome != Outcome::Pending
    }
}
