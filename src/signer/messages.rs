//! The signer's log messages, its refusals to the node, and the names of steps.

use mainstay_signing::{
    Height,
    signing::{Lockout, Part, Refusal, Step},
};
use tracing::{error, info, warn};

/// Logs the role of this process.
pub(super) fn part(part: &Part) {
    match part {
        Part::Idle => info!("standby: another member is the active signer"),
        Part::Bidding { term, .. } => info!(epoch = term.epoch.0, "claiming the signing term"),
        Part::AwaitingAbsence(hold) => info!(
            epoch = hold.term.epoch.0,
            commits = hold.renewed_heights,
            "an earlier process has not recorded its last signature: signing begins after so many commits without the key"
        ),
        Part::Holding(hold) => {
            info!(
                epoch = hold.term.epoch.0,
                start = hold.start.0,
                "active signer: signing above the start height"
            );
        }
        Part::Done(term) => info!(epoch = term.epoch.0, "this process signs no more in this signing term"),
    }
}

/// Logs a lockout, which an operator has to resolve.
pub(super) fn locked_out(why: Lockout) {
    match why {
        Lockout::Restored => error!(
            "signing locked out: the signing record is older than what this signer has seen, so it was restored from a \
             backup; nothing is signed until `mainstay adopt` begins a new signing term with a verified floor"
        ),
        Lockout::Foreign => error!(
            "signing locked out: the chain has a signature of this key that this signer did not make; no member signs until \
             the identity is adopted: find and stop the other signer, then run `mainstay adopt`"
        ),
    }
}

/// The reason that is sent to the node, which logs it.
pub(super) const fn refusal(why: Refusal) -> &'static str {
    match why {
        Refusal::Latched => "signing locked out: an operator has to resolve it, see the signer's log",
        Refusal::NotHolder => "another member is the active signer",
        Refusal::Silent => "this signer has sealed the signing term",
        Refusal::Conflict => "a different message was signed at this height, round and step",
        Refusal::Behind => "a later height, round or step was signed before",
        Refusal::BelowWindow => "below the reserved heights: another process may have signed here",
        Refusal::AboveWindow => "above the reserved heights: the ceiling is not raised yet",
        Refusal::Jump => "far above the reserved heights: the chain cannot be there yet",
        Refusal::Unread => "the chain's recent commits are checked first",
    }
}

/// Logs that the node requests a height that its chain cannot have reached.
pub(super) fn far(height: Height, head: Option<Height>, reach: Height) {
    let (height, reach) = (height.0, reach.0);
    if let Some(Height(head)) = head {
        warn!(
            height,
            head,
            reach,
            "the node requests a height that its chain has not reached: refused, and the ceiling is not raised for it"
        );
    } else {
        warn!(
            height,
            reach,
            "the node requests a height far above the start of this process, and its RPC has not reported a head: refused, \
             and the ceiling is not raised for it; set the node's RPC with --rpc"
        );
    }
}

/// The name of a step in the signature log and in metrics.
pub(super) const fn kind(step: Step) -> &'static str {
    match step {
        Step::Propose => "proposal",
        Step::Prevote => "prevote",
        Step::Precommit => "precommit",
    }
}
