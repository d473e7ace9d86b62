//! `clearPackets` asks Hermes to relay the packets whose events it has missed.

use mainstay_resources::Action;

use super::{Situation, StepSpec, Timing, Words, request, write_step};
use crate::{policy::reads_ibc, signal::Signal, snapshot::Target};

/// A packet and its acknowledgement take a few blocks of each chain (milliseconds).
const WITHIN: u64 = 60_000;
/// For this long (milliseconds) a rule on the backlog has to breach, unless the chains show it: the relayer's
/// metrics also count packets that have arrived.
const BREACHED_FOR: u64 = 15_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "clearPackets",
    words: Words {
        noun: "clearing of packets",
        doing: "Clearing packets",
        to_do: "Clear its packets",
        done: "packets cleared",
        letter: "C",
        accepted: "the relayer clears its packets; waiting for its backlog to fall",
    },
    limits: |escalation| escalation.clear_packets.as_ref().map(|_| request::limits(WITHIN)),
    trigger: Some(|situation| situation.find_due(|target| find_missed_packets(situation, target))),
    action: |policy, _, _| {
        let action = policy.escalation.clear_packets.as_ref().map(|_| request::action(WITHIN))?;
        Some(Action { clear_packets: Some(action), ..Action::default() })
    },
    timing: |action| action.clear_packets.as_ref().map(|of| Timing::within(of.within)),
    write_settings: |steps, remediation| write_step(remediation, "clearPackets", steps.clear_packets.as_ref()),
    explain: |escalation| {
        let line = "clearPackets: when a rule on the backlog breaches, ask Hermes to relay what it has missed";
        escalation.clear_packets.iter().map(|_| line.into()).collect()
    },
    ..request::BASE
};

fn find_missed_packets(situation: &Situation<'_>, target: &Target) -> Option<String> {
    // The relayer clears its packets when it starts, so a request does not help against a backlog that outlasts a restart.
    // One that still gets no events then knows of no backlog, and relays only on request.
    let signals: &[Signal] = if situation.follows_failed_restart(target) {
        &[Signal::RelayEventsAge]
    } else {
        &[Signal::RelayBacklog, Signal::RelayBacklogAge]
    };
    let wait = if reads_ibc(&situation.snapshot.policy.sources) { 0 } else { BREACHED_FOR };
    let found = request::find_breaches(target).find(|finding| {
        finding.signal.is_some_and(|signal| signals.contains(&signal))
            && situation.now.mono.since(finding.breach_since) >= wait
    });
    found.map(|finding| finding.evidence.clone())
}
