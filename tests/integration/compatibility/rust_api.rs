//! A program that uses all of `mainstay::api` as 042b77b has it. Most of this test is that it compiles: do not edit the lists.

use std::{collections::BTreeMap, fs, path::Path};

use k8s_openapi::{
    ByteString,
    apimachinery::pkg::apis::meta::v1::{Condition, LabelSelector, ObjectMeta, Time},
};
use mainstay::api::{policy::*, *};
use mainstay_test_support::repository;
use serde_json::{Value, json};

use super::{
    accepted::manifests,
    stored::{assert_nothing_lost, assert_valid_and_read_completely, custom_resources, rewritten_by},
};

/// A literal of each struct, from values of these types.
macro_rules! struct_literals {
    ($($name:ident { $($field:ident: $type:ty),* $(,)? })+) => {
        $(const _: fn($($type),*) -> $name = |$($field),*| $name { $($field),* };)+
    };
}

/// A match of each enum without a wildcard arm, and a value of each variant.
macro_rules! exhaustive_matches {
    ($($name:ident $(<$lifetime:lifetime>)? { $($variant:ident $(($type:ty))?),+ $(,)? })+) => {$(
        const _: fn($name $(<$lifetime>)?) = |value| match value {
            $($name::$variant { .. })|+ => {}
        };
        $($(const _: () = { let _ = |inner: $type| $name::$variant(inner); };)?)+
    )+};
}

struct_literals! {
    RemediationApprovalSpec { remediation: ApprovedRemediation, approver: String, reject: bool, comment: String }
    ApprovedRemediation { name: String, uid: String }
    FailoverGroupSpec {
        network: String, identity: String, members: Vec<FailoverMember>, handover: Handover, standby: Standby,
        automatic: bool, notify: Vec<String>,
    }
    FailoverMember { name: String, stateful_set: String }
    Standby { max_lag: i32, min_peers: i32 }
    FailoverGroupStatus {
        observed_generation: Option<i64>, conditions: Vec<Condition>, holder: Option<String>,
        identity: Option<String>, phase: Option<String>, epoch: Option<i64>, members: Vec<MemberStatus>,
    }
    MemberStatus { name: String, pod: Option<String>, fit: bool, message: String }
    SigningOrderSpec {
        identity: String, epoch: i64, by: String, init: Option<InitOrder>, adopt: Option<AdoptOrder>,
        failover: Option<SwitchOrder>, release: Option<ReleaseOrder>,
    }
    InitOrder { assertion: String }
    AdoptOrder { floor: i64, pod_uid: Option<String>, assertion: String }
    SwitchOrder { to: Option<String>, reason: String, ignored_pods: Vec<String> }
    ReleaseOrder { pod_uid: String, assertion: String }
    SigningOrderStatus { outcome: Option<OrderOutcome>, reason: String, member: Option<String> }
    Governance { voters: Vec<String>, images: Vec<UpgradeImage> }
    UpgradeImage { upgrade: String, image: String }
    Handover {
        gate: Option<GateHandover>, launcher: Option<LauncherHandover>, label: Option<LabelHandover>,
        keymanager: Option<KeymanagerHandover>, solana_identity: Option<SolanaHandover>, job: Option<JobHandover>,
    }
    GateHandover {}
    LauncherHandover { hold: Duration }
    LabelHandover { service: String }
    KeymanagerHandover { hold: Duration }
    SolanaHandover { hold: Duration }
    JobHandover { cron_job: String, within: Duration }
    NetworkLedgerSpec {
        installation: String, retired_at: i64, seats: Vec<LedgerSeat>, actions: Vec<ActionRecord>,
        slots: Vec<SlotRecord>, other: OtherFields,
    }
    LedgerSeat {
        slot: String, remediation: RemediationRef, policy: PolicyRef, since: i64, deadline: i64, previous_at: i64,
        step: SeatStep, services: Vec<String>, other: OtherFields,
    }
    RemediationRef { namespace: String, name: String, uid: String }
    PolicyRef { namespace: String, name: String, uid: String }
    ActionRecord { policy: String, remediation: String, slot: String, at: i64, simulated: bool, other: OtherFields }
    SlotRecord {
        policy: String, slot: String, simulated: bool, attempt: i32, restarts: i32, reroutes: i32, jobs: i32,
        failovers: i32, paged: bool, exhausted: bool, last_at: i64, other: OtherFields,
    }
    NetworkSpec {
        family: Family, chain_id: String, block_time: Duration, allowed_namespaces: Vec<String>,
        references: Vec<NetworkReference>, stalled_after: Duration, upgrades: Upgrades, max_concurrent: i32,
        budget: Vec<Budget>, witnesses: Option<Witnesses>, governance: Option<Governance>,
    }
    NetworkReference { name: String, url: String, rest: Option<String> }
    NetworkStatus {
        observed_generation: Option<i64>, reference_head: Option<ReferenceHeadStatus>,
        upgrade: Option<UpgradeStatus>, references: Vec<ReferenceStatus>, conditions: Vec<Condition>,
    }
    ReferenceHeadStatus { height: i64, risen_at: Option<Time>, agree: i32, of: i32 }
    UpgradeStatus { name: String, height: i64 }
    ReferenceStatus { name: String, height: Option<i64>, problem: Option<String> }
    Forecast { reaches: Level, within: Duration, falling: Option<bool> }
    Guard {
        min_healthy: Option<HealthyShare>, max_concurrent: Option<i32>, new_incident_after: Option<Duration>,
        progress: Option<ProgressGuard>, budget: Option<Vec<Budget>>, budget_per_target: Option<Vec<Budget>>,
        storm: Option<Storm>, windows: Vec<Window>, warm_up: Option<Duration>, evidence_max_age: Option<Duration>,
        pause: Vec<String>, approvals: Option<Approvals>,
    }
    Approvals { required: i32 }
    ProgressGuard { within: Duration }
    Storm { targets: i32, per: Duration, cooldown: Duration }
    Window { deny: Option<Schedule>, allow: Option<Schedule>, reason: String }
    Schedule { cron: String, duration: Duration, time_zone: String }
    Budget { actions: i32, per: Duration }
    NodeHealthPolicySpec {
        network: String, joins: Vec<String>, role: Role, selector: LabelSelector, mode: Mode, priority: i32,
        telemetry: Vec<TelemetrySource>, rules: Vec<HealthRule>, anomalies: Option<Anomalies>,
        adapt_to_slashing: Option<bool>, remediation: Option<Remediation>, guard: Guard, notify: Vec<String>,
    }
    Remediation {
        reroute: Option<Reroute>, restart: Option<Restart>, job: Option<Job>, failover: Option<Failover>,
        page: Option<Page>,
    }
    Reroute { within: Option<Duration>, attempts: Option<i32>, stay: Option<Duration>, quarantine_the_last: bool }
    Restart {
        within: Option<Duration>, attempts: Option<i32>, cooldown: Option<Duration>, backoff: Option<Backoff>,
    }
    Job {
        cron_job: String, within: Option<Duration>, attempts: Option<i32>, cooldown: Option<Duration>,
        backoff: Option<Backoff>,
    }
    Failover { group: String, within: Option<Duration>, attempts: Option<i32>, cooldown: Option<Duration> }
    Backoff { factor: i32, max: Duration }
    Page {}
    HealthRule {
        name: String, disabled: bool, signal: Option<SignalName>, above: Option<Threshold>,
        below: Option<Threshold>, stalled: Option<Stalled>, diverged: Option<Diverged>, absent: Option<Absent>,
        forecast: Option<Forecast>, hold: Option<Duration>, breaching: Option<Breaching>, clear: Option<Clear>,
        severity: Severity,
    }
    Stalled {}
    Diverged {}
    Absent {}
    Breaching { samples: i32, of: i32 }
    Clear { above: Option<Threshold>, below: Option<Threshold>, hold: Option<Duration> }
    SignalSource {
        signal: SignalName, metric: Option<String>, labels: BTreeMap<String, String>, combine: Option<Combine>,
        pointer: Option<String>, unit: Option<ValueUnit>, decimals: Option<i32>, equals: Option<String>,
        not_equals: Option<String>,
    }
    NodeHealthPolicyStatus {
        observed_generation: Option<i64>, counts: Counts, targets: Vec<TargetStatus>, conditions: Vec<Condition>,
    }
    Counts { targets: i32, healthy: i32, suspect: i32, unhealthy: i32, unknown: i32, acting: i32 }
    TargetStatus {
        pod: String, verdict: String, since: Option<Time>, evidence: String, next: String, guard: String,
        guard_message: String, until: Option<Time>, holding: Vec<HeldGuard>,
    }
    HeldGuard { guard: String, message: String, until: Option<Time> }
    TelemetrySource {
        name: String, cometbft: Option<CometBftSource>, execution: Option<PortSource>,
        consensus: Option<PortSource>, substrate: Option<PortSource>, solana: Option<SolanaSource>,
        web3signer: Option<PortSource>, hermes: Option<PortSource>, chainlink: Option<PortSource>,
        feed: Option<FeedSource>, wallet: Option<WalletSource>, scrape: Option<ScrapeSource>,
        http_json: Option<HttpJsonSource>, prometheus: Option<PrometheusSource>, signals: Vec<SignalSource>,
        validators: Vec<String>, every: Option<Duration>, timeout: Option<Duration>,
    }
    PortSource { port: PortName, path: Option<String> }
    CometBftSource { port: PortName, path: Option<String>, rest: Option<PortName> }
    SolanaSource { port: PortName, path: Option<String>, vote_account: Option<String> }
    FeedSource { contract: String, heartbeat: Duration }
    WalletSource { address: String, denom: Option<String>, decimals: Option<i32> }
    ScrapeSource { port: PortName, path: Option<String>, reads: Option<Exporter> }
    HttpJsonSource {
        port: PortName, path: String, method: Option<String>, params: Option<String>, chain_id: Option<String>,
    }
    PrometheusSource { query: String, target_label: Option<String>, max_age: Option<Duration> }
    NodeRemediationSpec {
        network: String, policy: PolicyIdentity, target: TargetIdentity, action: Action, attempt: i32,
        breach_at: i64, detected_at: i64, rules: Vec<String>, decision: String, requested_by: String,
    }
    PolicyIdentity { name: String, uid: String, generation: i64 }
    TargetIdentity { slot: String, pod: String, uid: String }
    Action {
        reroute: Option<RotationAction>, rejoin: Option<RotationAction>, restart: Option<RestartAction>,
        job: Option<JobAction>, failover: Option<FailoverAction>, page: Option<PageAction>,
    }
    RotationAction { within: Duration }
    RestartAction { method: RestartMethod, within: Duration, clear: Duration }
    JobAction { cron_job: String, revision: String, within: Duration, clear: Duration }
    FailoverAction { group: String, identity: String, epoch: i64, within: Duration }
    PageAction { sinks: Vec<String>, text: String }
    NodeRemediationStatus {
        phase: Phase, reason: String, message: String, deadline: Option<i64>, acted_at: Option<i64>,
        replacement: String, timeline: Vec<Transition>, other: OtherFields,
    }
    Transition { phase: Phase, at: Time, reason: String, other: OtherFields }
    SigningIdentitySpec { network: String, namespace: String, group: String, window: i64 }
    SigningIdentityStatus {
        epoch: i64, activation: String, adopted: i64, handover: SigningHandover, timing: Option<SigningTiming>,
        phase: SigningPhase, holder: Option<SigningHolder>, blocked: Option<SigningBlock>,
        proof: Option<SigningProof>, floor: i64, ceiling: i64, claims: i64, lowered: bool, sealed: Option<i64>,
        shut: Option<SigningShut>, carried: Option<SigningCarried>,
    }
    SigningCarried { epoch: i64, member: String, files: Vec<CarriedFile> }
    CarriedFile { name: String, data: ByteString }
    SigningTiming { hold: i64, drift: i32, margin: i64 }
    SigningHolder { member: String, pod_uid: String, node: String, boot_id: Option<String> }
    SigningProof { kind: ProofKind, pod: Option<SigningHolder> }
    Witnesses { parties: Vec<WitnessParty>, endpoints: Vec<String>, heartbeats: Vec<String> }
    WitnessParty { name: String, url: String, keys: Vec<String> }
    FailoverGroup { metadata: ObjectMeta, spec: FailoverGroupSpec, status: Option<FailoverGroupStatus> }
    Network { metadata: ObjectMeta, spec: NetworkSpec, status: Option<NetworkStatus> }
    NetworkLedger { metadata: ObjectMeta, spec: NetworkLedgerSpec }
    NodeHealthPolicy { metadata: ObjectMeta, spec: NodeHealthPolicySpec, status: Option<NodeHealthPolicyStatus> }
    NodeRemediation { metadata: ObjectMeta, spec: NodeRemediationSpec, status: Option<NodeRemediationStatus> }
    RemediationApproval { metadata: ObjectMeta, spec: RemediationApprovalSpec }
    SigningIdentity { metadata: ObjectMeta, spec: SigningIdentitySpec, status: Option<SigningIdentityStatus> }
    SigningOrder { metadata: ObjectMeta, spec: SigningOrderSpec, status: Option<SigningOrderStatus> }
}

const _: fn(Threshold) -> Level = Level;
const _: fn(String) -> SignalName = SignalName;

exhaustive_matches! {
    OrderOutcome { Accepted, Done, Refused }
    Way<'static> {
        Gate, Launcher(&'static LauncherHandover), Label(&'static LabelHandover),
        Keymanager(&'static KeymanagerHandover), SolanaIdentity(&'static SolanaHandover),
        Job(&'static JobHandover),
    }
    SeatStep { Restart, Reroute, Rejoin, Job, Failover }
    Upgrades { FromChain, Ignore }
    Family { CometBFT, EthereumExecution, EthereumConsensus, Substrate, Solana, Other }
    Anomalies { Notify, Report, Disabled }
    Role { FullNode, Sentry, Validator, Signer, Relayer, Oracle }
    Mode { Observe, DryRun, Approve, Enforce }
    Severity { Warning, Critical, Quarantine }
    ValueUnit { Milliseconds, Percent, Timestamp, Length }
    Combine { Sum, Min, Max }
    Exporter {
        CometBFT, EthereumExecution, EthereumConsensus, EthereumValidator, Substrate, Solana, Hermes, Rly,
        Hyperlane, Chainlink, Pyth, Machine,
    }
    PortName { Number(u16), Name(String) }
    RestartMethod { Eviction, Delete }
    Phase { Pending, AwaitingApproval, Acting, Verifying, Succeeded, Failed, Superseded, Withdrawn, DryRun }
    SigningHandover { Gate, Launcher, Keymanager, SolanaIdentity, Label, Job }
    SigningPhase { Active, Revoking, Fenced }
    SigningBlock { Proof, ChainNeedsUs }
    SigningShut { Foreign, Punished }
    ProofKind { SignerRefuses, WindowFrozen, KubeletConfirmed, NodeOff, JobSucceeded, Asserted }
    Threshold { Whole(i64), Micros(i64), Time(Duration) }
    HealthyShare { Count(u32), Percent(u8) }
}

const _: fn(Phase) -> bool = Phase::is_final;
const _: fn(&NodeRemediation) -> Phase = NodeRemediation::phase;
const _: fn(&NodeRemediation, &PolicyRef) -> bool = NodeRemediation::serves;
const _: fn(&NodeRemediationSpec) -> bool = NodeRemediationSpec::by_hand;
const _: fn(&NetworkLedgerSpec) -> Option<&str> = NetworkLedgerSpec::later_field;
const _: fn(&OtherFields) -> Option<&str> = OtherFields::first;
const _: fn(SeatStep) -> bool = SeatStep::disrupts;
const _: fn(&str, &[u8]) -> CarriedFile = CarriedFile::of;
const _: fn(&CarriedFile) -> &[u8] = CarriedFile::bytes;
const _: fn(&Handover) -> Option<Way<'_>> = Handover::way;
const _: fn(&Handover) -> bool = Handover::needs_latch;
const _: fn(Mode) -> bool = Mode::acts;
const _: [fn(u64) -> Duration; 2] = [Duration::from_millis, Duration::from_secs];
const _: fn(Duration) -> u64 = Duration::as_millis;
const _: fn(Duration) -> std::time::Duration = Duration::as_std;
const _: fn(&Threshold) -> i64 = Threshold::micros;
const _: fn(&Threshold) -> bool = Threshold::is_time;
const _: fn(&str) -> Result<Duration, DurationError> = str::parse;
const _: fn(&str) -> Result<Threshold, ThresholdError> = str::parse;
const _: fn(&str) -> Result<HealthyShare, ThresholdError> = str::parse;
const _: [&[&str]; 3] = [SIGNAL_NAMES, TIME_SIGNALS, PRESET_RULES];
const _: u32 = SCHEMA;

#[test]
fn constants_are_those_of_the_operator() {
    macro_rules! same {
        ($($name:ident)+) => { $(assert_eq!($name, mainstay_resources::$name);)+ };
    }
    same!(GROUP VERSION MAINSTAY FINALIZER IGNORE IN_ROTATION SIGNING ROTATED_BY ROTATED_AT ALERT_ENDED SHARD SCHEMA_ANNOTATION);
}

#[test]
fn object_from_struct_literals_is_accepted() {
    let spec = NetworkSpec {
        family: Family::CometBFT,
        chain_id: "hub-4".into(),
        block_time: Duration::from_secs(6),
        allowed_namespaces: vec!["cosmos".into()],
        references: vec![NetworkReference { name: "a".into(), url: "https://rpc.example".into(), rest: None }],
        stalled_after: Duration::from_secs(120),
        upgrades: Upgrades::FromChain,
        max_concurrent: 1,
        budget: vec![Budget { actions: 3, per: Duration::from_secs(3_600) }],
        witnesses: None,
        governance: Some(Governance { voters: Vec::new(), images: Vec::new() }),
    };
    assert_valid_and_read_completely(&[json!(Network::new("hub", spec))]);
}

/// Objects of every kind, with every field that a manifest or a stored object of 042b77b has.
#[test]
fn objects_that_the_frozen_types_write_are_accepted() {
    let objects =
        [manifests(&["439a1b0", "042b77b"]), custom_resources("042b77b"), custom_resources("unreleased")].concat();
    let written: Vec<Value> = objects.iter().map(|object| rewritten_by!(mainstay::api, object)).collect();
    for (object, written) in objects.iter().zip(&written) {
        assert_nothing_lost(object, written);
    }
    assert_valid_and_read_completely(&written);
}

/// What used the frozen types would lose the fields of later schemas.
#[test]
fn only_the_re_export_uses_the_frozen_types() {
    let lock = fs::read_to_string(repository("Cargo.lock")).expect("the lock file");
    let users = lock.split("[[package]]\n").filter(|package| package.contains("\n \"mainstay-api\","));
    assert_eq!(users.filter_map(|package| package.lines().next()).collect::<Vec<_>>(), [r#"name = "mainstay""#]);
    assert_unused_in(&repository("src/main.rs"));
    assert_unused_in(&repository("src/cli"));
}

fn assert_unused_in(path: &Path) {
    if path.is_dir() {
        fs::read_dir(path).expect("a folder").for_each(|entry| assert_unused_in(&entry.expect("a file").path()));
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let source: String = fs::read_to_string(path).expect("a source file").split_whitespace().collect();
        for name in ["mainstay_api::", "mainstay::api::", "crate::api::", "crate::{api::"] {
            assert!(!source.contains(name), "{} uses {name}: use mainstay_resources", path.display());
        }
    }
}
