//! `dialPeers` gives a `CometBFT` node the addresses of healthy nodes. It resolves the name of a peer only once, and so loses
//! a sentry whose pod was replaced (`p2p/switch.go`, 0.38).

use mainstay_resources::Action;

use super::{Situation, StepSpec, Timing, Words, request, write_step};
use std::sync::Arc;

use crate::{
    cause::Cause, fleet::Scope, pod::PodView, policy::DialPeersStep, policy::Policy, signal::Signal,
    snapshot::Target,
};

/// A connection takes a second, and the blocks that the node has missed a few more (milliseconds).
const WITHIN: u64 = 30_000;
/// A node dials a lost peer again every 5 s by itself (milliseconds).
const WITHOUT_PEERS_FOR: u64 = 10_000;
/// A peer that hangs stays connected (milliseconds).
const STALLED_FOR: u64 = 15_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "dialPeers",
    words: Words {
        noun: "dialling of peers",
        doing: "Dialling peers",
        to_do: "Dial healthy peers",
        done: "peers dialled",
        letter: "D",
        accepted: "the node dials the healthy peers; waiting for its blocks",
    },
    limits: |escalation| escalation.dial_peers.as_ref().map(|_| request::limits(WITHIN)),
    trigger: Some(|situation| situation.find_due(|target| find_lack_of_peers(situation, target))),
    action: |policy, _, _| {
        let action = policy.escalation.dial_peers.as_ref().map(|_| request::action(WITHIN))?;
        Some(Action { dial_peers: Some(action), ..Action::default() })
    },
    timing: |action| action.dial_peers.as_ref().map(|of| Timing::within(of.within)),
    write_settings: |steps, remediation| write_step(remediation, "dialPeers", steps.dial_peers.as_ref()),
    explain: |escalation| {
        let line = |step: &DialPeersStep| {
            format!("dialPeers: without peers or blocks, dial the healthy pods of policy {}", step.from)
        };
        escalation.dial_peers.iter().map(line).collect()
    },
    ..request::BASE
};

fn find_lack_of_peers(situation: &Situation<'_>, target: &Target) -> Option<String> {
    let others = || {
        find_peers(situation.scope)
            .map_or(0, |(_, pods)| pods.iter().filter(|of| of.uid != target.uid).count() as u64)
    };
    request::find_breaches(target).next()?;
    let others = others();
    let found = request::find_breaches(target).filter(|_| others > 0).find(|finding| {
        let lasted = situation.now.mono.since(finding.breach_since);
        match (finding.signal, target.current(Signal::Peers, situation.now.mono)) {
            (Some(Signal::Peers), Some(0)) => lasted >= WITHOUT_PEERS_FOR,
            (Some(Signal::Peers), Some(peers)) => finding.firing && peers < others,
            (Some(Signal::Head), _) => {
                lasted >= STALLED_FOR && situation.diagnose(target).is_some_and(|of| may_lack_blocks(of.cause))
            }
            _ => false,
        }
    });
    found.map(|finding| finding.evidence.clone())
}

/// A node also stands with a full disk, without its signer and at an upgrade. A start that only the log suggests may be
/// none, and loses nothing by further peers.
const fn may_lack_blocks(cause: Cause) -> bool {
    matches!(cause, Cause::Stalled | Cause::Behind | Cause::Upstream | Cause::ChainHalted | Cause::Starting)
}

/// The policy whose addresses may be handed out, and its healthy pods. That of a validator never is.
pub(in crate::plan) fn find_peers(scope: Scope<'_>) -> Option<(Arc<Policy>, Vec<Arc<PodView>>)> {
    let peers = scope.named(&scope.policy.escalation.dial_peers.as_ref()?.from)?;
    let healthy =
        peers.members().filter(|of| of.is_healthy() && !of.pod.terminating).map(|of| Arc::clone(&of.pod));
    (peers.policy.serves_clients() && peers.policy.network == scope.policy.network)
        .then(|| (Arc::clone(&peers.entry.policy), healthy.collect()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::incident::testing::{Answer, Bench};

    #[test]
    fn node_that_stands_dials_peers_unless_its_disk_is_full() {
        for (answer, is_due) in [(Answer::Stuck(10_024), true), (Answer::DiskFull(10_024), false)] {
            let mut bench = Bench::of(2, &json!({"remediation": {"dialPeers": {"from": "p"}}}));
            bench.run(60, |_| answer);
            assert_eq!(bench.has_trigger(), is_due, "{answer:?}");
        }
    }
}
