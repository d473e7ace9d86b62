//! Tests of the decisions about a target.

mod approval;
mod causes;
mod claims;
mod escalation;
mod failover;
mod guards;
mod job;
mod kept;
mod limits;
mod locks;
mod overload;
mod peers;
mod progress;
mod record;
mod rotation;
mod start;

use mainstay_resources::policy::Severity;

use crate::{
    plan::{
        Decision, Step,
        ledger::Ask,
        testing::{Given, HOUR, SERVER, SLOT, US, remediation},
    },
    signal::{Server, Signal},
};

/// The proposed step, if there is one.
fn step_of(given: &Given) -> Option<Step> {
    match given.decide() {
        Decision::Proposed(proposal) => Some(proposal.step),
        Decision::Refused(_) | Decision::Nothing => None,
    }
}

/// Adds a firing warning about this signal.
fn and(given: Given, signal: Signal) -> Given {
    given.with(|given| {
        let mut finding = given.target.health.findings[0].clone();
        (finding.rule, finding.signal, finding.severity) = ("also".into(), Some(signal), Severity::Warning);
        given.target.health.findings.push(finding);
    })
}

/// A request for a concurrency lock of one hour.
fn ask<'a>(given: &'a Given, step: Step, uid: &str, attempt: i32) -> Ask<'a> {
    Ask {
        installation: US,
        policy: &given.policy,
        network_max: 1,
        allowance: crate::plan::ledger::Allowance::default(),
        network_budget: &[],
        remediation: remediation(uid),
        slot: SLOT,
        attempt,
        step,
        services: Vec::new(),
        simulated: false,
        long_health: None,
        deadline: Server(SERVER).plus(HOUR),
        now: Server(SERVER),
    }
}
