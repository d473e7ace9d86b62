//! Builders for tests that read like the domain: `facts().unhealthy_for(90).of(3).healthy_others(2)`.

use mainstay_resources::{
    ActionRecord, Family, HealthyShare, LedgerSeat, NetworkLedgerSpec, OtherFields, PolicyRef, RemediationRef,
    SeatStep, SlotRecord,
    policy::{Mode, Role, Severity},
};

use super::{Decision, Facts, FleetFacts, Guard, Hours, OwnFacts, Refusal, Step, all, propose};
use crate::{
    facts::{
        Blocked, ChainFacts, CronJobFacts, GroupFacts, JoinedFacts, Live, NodeFacts, PeerView, PodFacts,
        PodPresent, Start, Stop, SyncFacts, TargetFacts, WorkloadFacts,
    },
    health::{Finding, HealthState, TargetHealth},
    pod::Rotation,
    policy::{BudgetLimit, FailoverStep, JobStep, NetworkPlan, Policy, Selector, preset},
    signal::{Mono, Now, Server, Signal, Wall},
};

pub const SECOND: u64 = 1000;
pub const MINUTE: u64 = 60 * SECOND;
pub const HOUR: u64 = 60 * MINUTE;
pub const WEEK: u64 = 168 * HOUR;

/// Now on the monotonic clock: late enough for any history.
pub const NOW: u64 = 1000 * HOUR;
/// Now on the API server's clock.
pub const SERVER: i64 = 1_800_000_000_000;

pub const SLOT: &str = "gaia-0";
pub const UID: &str = "pod-uid-1";
pub const US: &str = "mainstay/mainstay";

/// The data that `Facts` borrows.
#[derive(Clone, Debug)]
pub struct Given {
    pub policy: Policy,
    pub network: NetworkPlan,
    pub ledger: NetworkLedgerSpec,
    pub target: TargetFacts,
    pub fleet: FleetFacts,
    pub results: crate::facts::Results,
    pub chain: ChainFacts,
    pub joined: Vec<JoinedFacts>,
    pub live: Live,
    pub hours: Hours,
    pub own: OwnFacts,
    pub now: Now,
}

fn healthy_target() -> TargetFacts {
    TargetFacts {
        slot: SLOT.into(),
        pod: SLOT.into(),
        uid: UID.into(),
        health: TargetHealth {
            kind: HealthState::Healthy,
            since: ago(10 * MINUTE),
            findings: Vec::new(),
            unknown: String::new(),
        },
        syncing: false,
        head_risen_at: ago(11 * MINUTE),
        sync: SyncFacts::Head,
        pace: None,
        start: Start::Done,
        running_for: None,
        hung: false,
        down: false,
        cut_off: false,
        never_healthy: false,
        restart_has_failed: false,
        only_reconnects: false,
        has_short_wait: false,
        past: crate::facts::PastFacts::default(),
        outranks: Vec::new(),
        restart_obstacle: None,
        quorum: None,
        first_seen: ago(10 * HOUR),
        health_before: 0,
        healthy_since: Mono(0),
        has_signed: false,
        signing_state: None,
        rollout_switch: None,
        possible_key: None,
        overlap_risk: None,
        ephemeral_data: None,
        logged_fault: None,
        refusal_to_sign: None,
        bad_release: None,
        by_hand: false,
        stopped: None,
        follows_failed_standby: false,
        replicas_reset: None,
        duty: None,
        dependency: None,
        withdrawn: Vec::new(),
        triggers: Vec::new(),
        awaits_verification: false,
        outage: crate::facts::OutageFacts::default(),
        contested: false,
        rivals: Vec::new(),
    }
}

/// One of three full nodes, unhealthy for five minutes by fresh evidence; the others are healthy, and no guard blocks a
/// restart.
pub fn facts() -> Given {
    Given {
        policy: policy(),
        network: network(),
        ledger: NetworkLedgerSpec::default(),
        results: crate::facts::Results::new(),
        target: healthy_target(),
        fleet: FleetFacts {
            targets: 3,
            healthy_others: 2,
            unknown: 0,
            unhealthy: 1,
            suspect: 0,
            ..FleetFacts::default()
        },
        chain: ChainFacts {
            witnessed_halt: None,
            pause: None,
            is_in_slow_block: false,
            needs_target: false,
            known: true,
            risen_at: ago(2 * SECOND),
            patience: 30 * SECOND,
            upgrade: None,
            missed_upgrade: None,
            split: false,
            moved_at_last_answer: false,
        },
        joined: Vec::new(),
        live: Live {
            stop: Stop::Go,
            pod: PodFacts::Present(PodPresent {
                uid: UID.into(),
                resource_version: "7".into(),
                terminating: false,
                ignored: false,
                controlled: true,
                protected: false,
                host_network: false,
                crash_loop: false,
                grace: 30,
                age: 10 * HOUR,
                rotation: Rotation::default(),
            }),
            workload: WorkloadFacts::Settled,
            node: NodeFacts::Ready,
            cron_job: CronJobFacts::Unread,
            group: GroupFacts::Unread,
            peers: PeerView::Unread,
        },
        hours: Hours::default(),
        own: OwnFacts { cache_age: SECOND, schema_current: true, approvals_guarded: true },
        now: Now { mono: Mono(NOW), wall: Wall(SERVER), server: Server(SERVER) },
    }
    .unhealthy_for(300)
}

pub fn policy() -> Policy {
    let preset = preset(Family::CometBFT, Role::FullNode);
    Policy {
        volume: None,
        disposable_volumes: Vec::new(),
        without_keys: false,
        shared_slashing_protection: false,
        client: None,
        only_sequencer: false,
        log_lines: Vec::new(),
        written: crate::policy::Written::default(),
        anomalies: mainstay_resources::policy::Anomalies::Notify,
        id: PolicyRef { namespace: "cosmos".into(), name: "rpc".into(), uid: "policy-1".into() },
        generation: 1,
        network: "hub".into(),
        joins: Vec::new(),
        needs: Vec::new(),
        family: Family::CometBFT,
        role: Role::FullNode,
        mode: Mode::Enforce,
        priority: 0,
        selector: serde_json::from_str::<Selector>(r#"{"terms": []}"#).expect("a selector"),
        sources: preset.sources,
        rules: preset.rules.into_iter().map(|(rule, _)| rule).collect(),
        escalation: preset.escalation,
        limits: preset.limits,
        sinks: Vec::new(),
    }
}

pub fn network() -> NetworkPlan {
    NetworkPlan {
        name: "hub".into(),
        uid: "network-1".into(),
        family: Family::CometBFT,
        chain_id: "hub-1".into(),
        block_time: 6 * SECOND,
        allowed_namespaces: vec!["cosmos".into()],
        references: Vec::new(),
        is_irregular: false,
        client: None,
        stalled_after: 120 * SECOND,
        max_concurrent: 1,
        has_own_max_concurrent: false,
        budget: Vec::new(),
        upgrades: true,
        declared: Vec::new(),
        host_network_namespaces: Vec::new(),
    }
}

pub fn ago(millis: u64) -> Mono {
    Mono(NOW - millis)
}

pub fn server_ago(millis: u64) -> i64 {
    SERVER - i64::try_from(millis).expect("a time in range")
}

pub fn remediation(uid: &str) -> RemediationRef {
    RemediationRef { namespace: "cosmos".into(), name: uid.into(), uid: uid.into() }
}

impl Given {
    /// A critical rule has fired for so many seconds; its newest sample is one second old.
    pub fn unhealthy_for(mut self, seconds: u64) -> Self {
        self.target.health = TargetHealth {
            kind: HealthState::Unhealthy,
            since: ago(seconds * SECOND),
            findings: vec![Finding {
                rule: "preset/stalled".into(),
                signal: Some(Signal::Head),
                severity: Severity::Critical,
                firing: true,
                clearing: false,
                reroutes: false,
                intermittent: false,
                breach_since: ago(seconds * SECOND),
                observed_at: ago(SECOND),
                evidence: "head stuck at 81204 while the network advanced to 81310".into(),
            }],
            unknown: String::new(),
        };
        self
    }

    /// No critical rule fires, whatever the health state is.
    pub fn health(mut self, kind: HealthState) -> Self {
        self.target.health.kind = kind;
        self.target.health.findings.clear();
        self
    }

    pub fn of(mut self, targets: u32) -> Self {
        self.fleet.targets = targets;
        self
    }

    pub fn healthy_others(mut self, healthy: u32) -> Self {
        self.fleet.healthy_others = healthy;
        self
    }

    pub fn unhealthy(mut self, unhealthy: u32) -> Self {
        self.fleet.unhealthy = unhealthy;
        self
    }

    pub fn suspect(mut self, suspect: u32) -> Self {
        self.fleet.suspect = suspect;
        self
    }

    pub fn unknown(mut self, unknown: u32) -> Self {
        self.fleet.unknown = unknown;
        self
    }

    pub fn min_healthy(mut self, share: HealthyShare) -> Self {
        self.policy.limits.min_healthy = share;
        self
    }

    pub fn mode(mut self, mode: Mode) -> Self {
        self.policy.mode = mode;
        self
    }

    pub fn by_hand(mut self) -> Self {
        self.target.by_hand = true;
        self
    }

    pub fn budget(mut self, budget: &[(u32, u64)]) -> Self {
        self.policy.limits.budget =
            budget.iter().map(|(actions, per)| BudgetLimit { actions: *actions, per: *per }).collect();
        self.policy.written.budget = true;
        self
    }

    /// So many restarts of the slot in this incident, and the time since the last.
    pub fn restarted(self, times: i32, millis_ago: u64) -> Self {
        self.record(|record| {
            record.restarts = times;
            record.attempt = times;
            record.last_at = server_ago(millis_ago);
        })
    }

    pub fn record(mut self, change: impl FnOnce(&mut SlotRecord)) -> Self {
        let simulated = self.as_facts().simulated();
        let mut record = super::ledger::record(&self.ledger, &self.policy.id.uid, SLOT, simulated);
        change(&mut record);
        self.ledger.slots.retain(|known| known.simulated != simulated);
        self.ledger.slots.push(record);
        self
    }

    /// An action of this policy on the slot.
    pub fn acted(mut self, millis_ago: u64, simulated: bool) -> Self {
        self.ledger.actions.push(ActionRecord {
            policy: self.policy.id.uid.clone(),
            remediation: format!("before-{}", self.ledger.actions.len()),
            slot: super::ledger::budget::stands_for(SLOT),
            at: server_ago(millis_ago),
            simulated,
            other: OtherFields::default(),
        });
        self
    }

    /// A remediation holds a concurrency lock.
    pub fn lock(mut self, namespace: &str, policy: &str, slot: &str) -> Self {
        self.ledger.seats.push(LedgerSeat {
            slot: slot.into(),
            remediation: remediation("another"),
            policy: PolicyRef { namespace: namespace.into(), name: policy.into(), uid: policy.into() },
            since: server_ago(MINUTE),
            deadline: SERVER,
            previous_at: 0,
            step: SeatStep::Restart,
            step_name: String::new(),
            services: Vec::new(),
            other: OtherFields::default(),
        });
        self
    }

    /// How long the target had been healthy, and how long ago that health began.
    pub fn healthy_before(mut self, lasted: u64, began_ago: u64) -> Self {
        self.target.health_before = lasted;
        self.target.healthy_since = ago(began_ago);
        self
    }

    pub fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    pub fn pod(mut self, change: impl FnOnce(&mut PodPresent)) -> Self {
        if let PodFacts::Present(pod) = &mut self.live.pod {
            change(pod);
        }
        self
    }

    pub fn as_facts(&self) -> Facts<'_> {
        Facts {
            policy: &self.policy,
            network: &self.network,
            ledger: &self.ledger,
            installation: US,
            target: &self.target,
            fleet: self.fleet,
            results: &self.results,
            chain: &self.chain,
            joined: &self.joined,
            live: &self.live,
            hours: &self.hours,
            own: self.own,
            now: self.now,
        }
    }

    pub fn decide(&self) -> Decision {
        propose(&self.as_facts())
    }

    /// The policy has a job: the `CronJob` `resync`.
    pub fn job(mut self) -> Self {
        self.policy.escalation.job = Some(JobStep {
            cron_job: "resync".into(),
            within: HOUR,
            attempts: 1,
            cooldown: HOUR,
            backoff_factor: 2,
            backoff_max: 4 * HOUR,
        });
        self
    }

    /// The policy has a failover in the group `hub`.
    pub fn failover(mut self) -> Self {
        self.policy.escalation.failover = Some(FailoverStep {
            first: false,
            group: "hub".into(),
            within: 2 * MINUTE,
            attempts: 1,
            cooldown: HOUR,
        });
        self
    }

    /// Every guard that blocks the step.
    pub fn holding(&self, step: Step) -> Vec<Guard> {
        let results = all(&self.as_facts(), step);
        results.into_iter().filter(|result| result.held.is_some()).map(|result| result.guard).collect()
    }

    /// Every guard that blocks a restart.
    pub fn held_by(&self) -> Vec<Guard> {
        self.holding(Step::Restart)
    }

    pub fn refusal(&self) -> Refusal {
        match self.decide() {
            Decision::Refused(refusal) => refusal,
            other => panic!("expected a refusal, not {other:?}"),
        }
    }

    /// Only this guard blocks a restart, and the refusal names it.
    pub fn is_held_by(&self, guard: Guard) -> Blocked {
        assert_eq!(self.held_by(), [guard]);
        let refusal = self.refusal();
        assert_eq!(refusal.guard, guard);
        assert_ne!(refusal.held.why, "");
        assert_eq!(refusal.results, all(&self.as_facts(), Step::Restart));
        refusal.held
    }

    pub fn is_restarted(&self) {
        assert_eq!(self.held_by(), []);
        assert!(matches!(self.decide(), Decision::Proposed(proposal) if proposal.step == Step::Restart));
    }
}
