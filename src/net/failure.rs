//! Why a request failed, and whether that counts against the target.

use std::{error::Error, io};

use mainstay_core::signal::Unknown;
use mainstay_core::signal::text::excerpt;

use super::{address::Forbidden, client::Deadline, transport::SendError};

/// Why a request failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Failure {
    /// The port refused the connection.
    #[error("connection refused")]
    Refused,
    /// Nothing came in time: no connection, or a connection and no answer.
    #[error("no answer in time")]
    Silent {
        /// Whether the port accepted a new connection.
        connected: bool,
    },
    /// The answer began, but was not complete in time.
    #[error("answer not complete within {0}")]
    Unfinished(Deadline),
    /// The answer is larger than so many bytes; the rest was not read.
    #[error("answer larger than {0} bytes")]
    TooLarge(usize),
    /// The answer broke off, or is not HTTP. The text is safe to show.
    #[error("invalid answer: {0}")]
    BrokenAnswer(String),
    /// The answer is a redirect, which is not followed.
    #[error("answered with a redirect, which is not followed")]
    Redirected,
    /// An error on our side: a forbidden address, no route, no file descriptor… The text is safe to show.
    #[error("{0}")]
    OurSide(String),
}

impl Failure {
    /// Whether this counts against the target: its port refused the connection, or it did not answer.
    pub const fn is_silence(&self) -> bool {
        matches!(self, Self::Refused | Self::Silent { .. })
    }

    /// The reason for the signals that the answer would have had.
    pub fn unknown(&self) -> Unknown {
        match self {
            Self::Refused | Self::Silent { .. } => Unknown::NoAnswer,
            Self::OurSide(why) => Unknown::OurSide(why.clone()),
            Self::Unfinished(_) | Self::TooLarge(_) | Self::BrokenAnswer(_) | Self::Redirected => {
                Unknown::Invalid(self.to_string())
            }
        }
    }
}

impl From<Forbidden> for Failure {
    fn from(why: Forbidden) -> Self {
        Self::OurSide(why.to_string())
    }
}

/// Classifies an error that came before the head of an answer was complete.
pub(super) fn no_answer(error: &SendError) -> Failure {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionRefused, ConnectionReset, TimedOut};
    let text = innermost(error);
    if error.is_dns() {
        return Failure::OurSide(text);
    }
    let io = causes(error).find_map(|cause| cause.downcast_ref::<io::Error>());
    match io.map(io::Error::kind) {
        // The node behind such a proxy may be well, also if other pods have none and answer.
        Some(ConnectionReset) if !error.is_connect() => Failure::OurSide(
            "the connection was accepted and reset, as a service mesh with strict mTLS does".into(),
        ),
        Some(ConnectionRefused | ConnectionReset | ConnectionAborted | BrokenPipe) => Failure::Refused,
        Some(TimedOut) => Failure::Silent { connected: false },
        // The kernel did not connect: no route, no file descriptor, no local port.
        _ if error.is_connect() && io.is_some_and(|io| io.raw_os_error().is_some()) => Failure::OurSide(text),
        // Something accepted the connection: the TLS handshake failed, it closed without a reset, or it does not speak HTTP.
        _ => Failure::BrokenAnswer(text),
    }
}

/// Classifies an error after the head of an answer, which always counts as a broken answer.
pub(super) fn no_end(error: &(dyn Error + 'static)) -> Failure {
    Failure::BrokenAnswer(innermost(error))
}

/// The chain of causes, outermost first.
fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

/// The innermost cause: the outer errors only repeat the address and "error sending request".
fn innermost(error: &(dyn Error + 'static)) -> String {
    causes(error).last().map_or_default(|cause| excerpt(cause.to_string().as_bytes()))
}
