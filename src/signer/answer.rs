//! PURE. Answers one message of the node, with a key and a [`DoubleSignGuard`].
//!
//! The public key and pings are always answered, on a standby too: a node does not start without them. A request that
//! may not be signed gets a refusal, because a signer that does not answer would freeze its node.

use super::{
    double_sign_guard::{DoubleSignGuard, ProposalRequest, SigningDecision, VoteRequest},
    key::{Key, Signature},
    privval::{
        Malformed, Proposal, Reply, Request, Timestamp, Vote, canonical, canonical::Signed, request::Unfit,
    },
};

/// Signs with one key for one chain.
#[derive(Debug)]
pub struct Signer {
    chain: String,
    key: Key,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    PubKey,
    Ping,
    /// A vote or a proposal was signed as requested.
    Signed,
    /// A vote or a proposal got the time and the signature of an earlier one with the same content.
    SignedAgain,
    /// Refused by the guard.
    Refused,
    /// Not a valid vote or proposal: refused without asking the guard.
    Unfit,
    /// For another chain: refused without asking the guard.
    OtherChain,
}

struct Refusal {
    outcome: Outcome,
    why: String,
}

impl Signer {
    pub fn new(chain: impl Into<String>, key: Key) -> Self {
        Self { chain: chain.into(), key }
    }

    /// Appends the answer to `message`, with its length in front, to `out`.
    ///
    /// A standby, too, answers with the public key and to pings: a node without these answers does not start.
    pub fn answer<A: DoubleSignGuard>(
        &self,
        message: &[u8],
        double_sign_guard: &mut A,
        out: &mut Vec<u8>,
    ) -> Result<Outcome, Malformed> {
        match Request::read(message)? {
            Request::Ping => {
                Reply::Pong.write(out);
                Ok(Outcome::Ping)
            }
            // The bytes could be those of a vote, which would bypass the guard.
            Request::Bytes => {
                Reply::NoBytes("this signer signs only votes and proposals").write(out);
                Ok(Outcome::Unfit)
            }
            Request::PubKey { chain } => match self.of_chain(chain) {
                Ok(()) => {
                    Reply::PubKey(self.key.public()).write(out);
                    Ok(Outcome::PubKey)
                }
                Err(Refusal { outcome, why }) => {
                    Reply::NoPubKey(&why).write(out);
                    Ok(outcome)
                }
            },
            Request::Vote { chain, vote } => match self.vote(chain, &vote, double_sign_guard) {
                Ok((outcome, time)) => {
                    let vote = Vote { time, ..vote };
                    let signature = self.key.sign(&canonical::vote(&self.chain, &vote));
                    let extension = self.extension(&vote);
                    let extension = extension.as_ref().map_or(&[][..], |signature| signature);
                    Reply::Vote(Vote { signature: &signature, extension_signature: extension, ..vote }).write(out);
                    Ok(outcome)
                }
                Err(Refusal { outcome, why }) => {
                    Reply::NoVote(&why).write(out);
                    Ok(outcome)
                }
            },
            Request::Proposal { chain, proposal } => match self.proposal(chain, &proposal, double_sign_guard) {
                Ok((outcome, time)) => {
                    let proposal = Proposal { time, ..proposal };
                    let signature = self.key.sign(&canonical::proposal(&self.chain, &proposal));
                    Reply::Proposal(Proposal { signature: &signature, ..proposal }).write(out);
                    Ok(outcome)
                }
                Err(Refusal { outcome, why }) => {
                    Reply::NoProposal(&why).write(out);
                    Ok(outcome)
                }
            },
        }
    }

    /// Whether a vote is signed, and with which time.
    fn vote<A: DoubleSignGuard>(
        &self,
        chain: &str,
        vote: &Vote<'_>,
        double_sign_guard: &mut A,
    ) -> Result<(Outcome, Timestamp), Refusal> {
        self.of_chain(chain)?;
        let place = vote.place()?;
        let sign_bytes = canonical::vote(&self.chain, vote);
        match double_sign_guard.vote(&VoteRequest { place, vote, sign_bytes: &sign_bytes }) {
            SigningDecision::Sign => Ok((Outcome::Signed, vote.time)),
            SigningDecision::SignAgain(earlier) => {
                again(&earlier, |time| canonical::vote(&self.chain, &Vote { time, ..vote.clone() }))
            }
            SigningDecision::Refuse(why) => Err(Refusal { outcome: Outcome::Refused, why }),
        }
    }

    /// Whether a proposal is signed, and with which time.
    fn proposal<A: DoubleSignGuard>(
        &self,
        chain: &str,
        proposal: &Proposal<'_>,
        double_sign_guard: &mut A,
    ) -> Result<(Outcome, Timestamp), Refusal> {
        self.of_chain(chain)?;
        let place = proposal.place()?;
        let sign_bytes = canonical::proposal(&self.chain, proposal);
        match double_sign_guard.proposal(&ProposalRequest { place, proposal, sign_bytes: &sign_bytes }) {
            SigningDecision::Sign => Ok((Outcome::Signed, proposal.time)),
            SigningDecision::SignAgain(earlier) => {
                again(&earlier, |time| canonical::proposal(&self.chain, &Proposal { time, ..proposal.clone() }))
            }
            SigningDecision::Refuse(why) => Err(Refusal { outcome: Outcome::Refused, why }),
        }
    }

    /// The signature of a vote's extension, if the vote has one. Signed again for each request: the application may have
    /// changed the extension, and two signed extensions are not a double signature.
    fn extension(&self, vote: &Vote<'_>) -> Option<Signature> {
        vote.is_extended().then(|| self.key.sign(&canonical::extension(&self.chain, vote)))
    }

    fn of_chain(&self, chain: &str) -> Result<(), Refusal> {
        if chain == self.chain {
            return Ok(());
        }
        Err(Refusal { outcome: Outcome::OtherChain, why: format!("this signer is for the chain {}", self.chain) })
    }
}

/// The time of the `earlier` sign-bytes, if the current request has the same sign-bytes at that time. The guard has already
/// checked this; the second check turns a bug there into a missed signature instead of a double signature.
fn again(earlier: &[u8], at: impl FnOnce(Timestamp) -> Vec<u8>) -> Result<(Outcome, Timestamp), Refusal> {
    match Signed::read(earlier) {
        Ok(Signed { time, .. }) if at(time) == earlier => Ok((Outcome::SignedAgain, time)),
        _ => Err(Refusal { outcome: Outcome::Refused, why: "a different message was signed here before".into() }),
    }
}

impl From<Unfit> for Refusal {
    fn from(unfit: Unfit) -> Self {
        Self { outcome: Outcome::Unfit, why: unfit.to_string() }
    }
}

impl Outcome {
    /// Its name in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::PubKey => "pub_key",
            Self::Ping => "ping",
            Self::Signed => "signed",
            Self::SignedAgain => "signed_again",
            Self::Refused => "refused",
            Self::Unfit => "unfit",
            Self::OtherChain => "other_chain",
        }
    }
}
