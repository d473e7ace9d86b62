//! Explains a policy as text. Each line ends with the origin of its value.

use std::fmt::Write as _;

use mainstay_core::policy::{
    ChainKind, Policy, Source, SourceKind, preset, required_healthy,
    words::{duration, sentence},
};
use mainstay_core::replica::{LONGEST_WAIT, RestartFacts};
use mainstay_resources::{
    HealthyShare, NodeHealthPolicy,
    policy::{Mode, Role, Severity},
};

pub fn explain(object: &NodeHealthPolicy, policy: &Policy, chain: ChainKind) -> String {
    let mut page = Page(String::new());
    page.head(policy);
    page.sources(object, policy);
    page.rules(object, policy, chain);
    page.waits(policy);
    page.escalation(object, policy);
    page.guards(object, policy);
    page.0
}

mod escalation;

struct Page(String);

impl Page {
    fn title(&mut self, text: &str) {
        let _ = writeln!(self.0, "\n{text}");
    }

    fn line(&mut self, text: &str, own: bool) {
        self.origin(text, if own { "policy" } else { "preset" });
    }

    /// A line whose preset value has a documented origin.
    fn from(&mut self, text: &str, own: bool, whence: &str) {
        if own { self.line(text, true) } else { self.origin(text, &format!("preset: {whence}")) }
    }

    fn origin(&mut self, text: &str, origin: &str) {
        let _ = writeln!(self.0, "  {text:<96}  {origin}");
    }

    fn head(&mut self, policy: &Policy) {
        let role = match policy.role {
            Role::FullNode => "full node",
            Role::Sentry => "sentry",
            Role::Validator => "validator",
            Role::Signer => "signer",
            Role::Relayer => "relayer",
            Role::Oracle => "oracle",
        };
        let mode = match policy.mode {
            Mode::Observe => "Mainstay reports health and takes no action (mode Observe).",
            Mode::DryRun => "Mainstay records each step that it would take, and takes none (mode DryRun).",
            Mode::Approve => "Mainstay takes a step only after users have approved it (mode Approve).",
            Mode::Enforce => "Mainstay takes steps automatically (mode Enforce).",
        };
        let (id, selector) = (&policy.id, policy.selector.notation());
        let place =
            if id.namespace.is_empty() { String::new() } else { format!(" in namespace {}", id.namespace) };
        let _ = writeln!(self.0, "NodeHealthPolicy {}{place}", id.name);
        let _ = writeln!(self.0, "  Every pod with {selector} is a {role} of network {}.", policy.network);
        let _ = writeln!(self.0, "  {mode}");
        let _ = writeln!(
            self.0,
            "  Of several policies in mode Approve or Enforce on one pod, only the highest priority acts; this one has {}.",
            policy.priority
        );
        let sinks = if policy.sinks.is_empty() {
            "the installation's defaultSinks".into()
        } else {
            policy.sinks.join(", ")
        };
        let _ = writeln!(self.0, "  Sinks for notices and alerts: {sinks}.");
        let _ = writeln!(
            self.0,
            "  Preset: {:?}, {role}. Each line below ends with the origin of its value.",
            policy.family
        );
    }

    fn sources(&mut self, object: &NodeHealthPolicy, policy: &Policy) {
        self.title("Telemetry");
        for source in &policy.sources {
            let Source { name, kind, options, every, timeout } = source;
            let method = options.call.as_ref().map_or_default(|call| format!(", method {},", call.method));
            let own = object.spec.telemetry.iter().any(|written| written.name == *name);
            let text = format!(
                "{name}: {}{} every {}, timeout {}; stale after {}",
                asked(kind),
                mainstay_core::signal::text::line(&format!("{}{method}", options.path)),
                duration(*every),
                duration(*timeout),
                duration(source.stale_after())
            );
            self.line(&text, own);
            if policy.dates_hangs_closely(source) {
                self.from(
                    "  its status also between these polls",
                    false,
                    "a hang counts from the first that fails",
                );
            }
        }
    }

    fn rules(&mut self, object: &NodeHealthPolicy, policy: &Policy, chain: ChainKind) {
        self.title("Health rules");
        let own = |name: &str| object.spec.rules.iter().any(|rule| rule.name == name);
        let preset = preset(chain, policy.role).with_sources(policy.role, policy.sources.clone()).rules;
        for severity in [Severity::Critical, Severity::Quarantine, Severity::Warning] {
            for rule in policy.rules.iter().filter(|rule| rule.severity == severity) {
                match preset.iter().find(|(of, _)| of.name == rule.name && !own(&rule.name)) {
                    Some((_, why)) => self.origin(&sentence(rule), &format!("preset: {why}")),
                    None => self.line(&sentence(rule), true),
                }
            }
        }
        for (rule, _) in preset.iter().filter(|(of, _)| policy.rules.iter().all(|kept| kept.name != of.name)) {
            if own(&rule.name) {
                self.line(&format!("{}: disabled", rule.name), true);
            } else {
                let why = format!("{}: not evaluated, no source reports {}", rule.name, rule.signal.name());
                self.line(&why, false);
            }
        }
    }

    /// What the pods themselves add to the cost of a restart is in the policy's status.
    fn waits(&mut self, policy: &Policy) {
        let has_rule =
            |name: &str, is_written: bool| !is_written && policy.rules.iter().any(|rule| rule.name == name);
        let (cost, written) = (policy.restart_cost(), policy.written);
        let is_validator = policy.role == Role::Validator;
        let hang = RestartFacts { is_validator, ..RestartFacts::of_cost(cost) }.find_wait();
        if hang.time >= LONGEST_WAIT || policy.has_quorum() || policy.escalation.fails_over_first() {
            return;
        }
        let who = if policy.serves_clients() { "a lone node" } else { "a pod" };
        let hang = (
            has_rule("preset/silent", written.silence_wait),
            format!(
                "{who} that has worked and hangs: after {} s, or as long as its start took",
                hang.time.as_secs()
            ),
            hang.reason,
        );
        let attestations = (
            has_rule("preset/unsigned", written.signature_wait) && policy.has_only_validator_clients(),
            "a client that stops attesting: after 156 s with 32 keys, 90 s with 100".into(),
            "some of its keys have a duty in that time",
        );
        let events = (
            has_rule("preset/deaf", written.event_wait),
            "a relayer that gets none of a chain's blocks: after 10 of them and 60 s (Hyperlane: 3 min)".into(),
            "its node may pause for a compaction",
        );
        let packets = (
            has_rule("preset/undelivered", written.packet_wait)
                && mainstay_core::policy::reads_ibc(&policy.sources),
            format!(
                "a packet that is late on its chains: after {} s",
                mainstay_core::replica::PACKET_WAIT.as_secs()
            ),
            "a clearing has had its time by then",
        );
        for (_, text, why) in [hang, attestations, events, packets].into_iter().filter(|(applies, ..)| *applies) {
            self.from(&format!("sooner for {text}"), false, why);
        }
    }

    fn guards(&mut self, object: &NodeHealthPolicy, policy: &Policy) {
        self.title("Guards");
        let (written, limits) = (&object.spec.guard, &policy.limits);
        if let Some(quorum) = limits.quorum {
            self.line(
                &format!(
                    "{} of the {} members of the quorum must take part besides the one that is acted on",
                    quorum.threshold, quorum.members
                ),
                true,
            );
        }
        let share = match limits.min_healthy {
            HealthyShare::Count(count) => format!("{count} of the other targets must be healthy"),
            HealthyShare::Percent(percent) => {
                format!(
                    "{percent}% of all targets, or all the others, must be healthy besides the one that is acted on"
                )
            }
        };
        self.from(&share, written.min_healthy.is_some(), "medik8s' node health check: 51%");
        let but = if policy.written.max_concurrent {
            " (0: no automatic action)"
        } else {
            "; pods that do no work follow a trial restart together"
        };
        let at_once = format!("at most {} at once{but}", actions(limits.max_concurrent));
        self.line(&at_once, written.max_concurrent.is_some());
        for limit in &limits.budget {
            let which = if policy.written.budget { "" } else { ", not counting those that have helped" };
            let budget = format!("at most {} in {}{which}", actions(limit.actions), duration(limit.per));
            self.from(
                &budget,
                written.budget.is_some(),
                "Mina's operators are alerted after three restarts in ten minutes",
            );
        }
        if limits.budget.is_empty() {
            self.line("no budget of actions", written.budget.is_some());
        }
        for limit in &limits.budget_per_target {
            let budget = format!("at most {} on one target in {}", actions(limit.actions), duration(limit.per));
            self.line(&budget, true);
        }
        if let Some(storm) = limits.storm {
            let storm = format!(
                "no action for {} after {} targets were acted on within {}",
                duration(storm.cooldown),
                storm.targets,
                duration(storm.per)
            );
            self.from(&storm, written.storm.is_some(), "many failures at once have a common cause");
        }
        for window in &limits.windows {
            let (when, lasts) = (&window.begins, duration(window.lasts));
            let side = if window.denies { "no action" } else { "actions only" };
            self.line(&format!("{side} for {lasts} from {when}: {}", window.reason), true);
        }
        let warm_up = format!("no action on a pod younger than {}", duration(limits.warm_up));
        self.from(&warm_up, written.warm_up.is_some(), "every node looks unhealthy right after its start");
        let progress = format!(
            "no action on a node that catches up and whose head rose within {}",
            duration(limits.progress_within)
        );
        self.from(
            &progress,
            written.progress.is_some(),
            "polkadot-k8s restarts after 20 min without progress; a restart loses progress",
        );
        if let Some(duties) = limits.duties {
            let (clear, wait) = (duration(duties.clear_for), duration(duties.wait_at_most));
            let text = format!("while it signs, a restart waits at most {wait} for {clear} without a proposal");
            self.line(&text, written.duties.is_some());
        }
        let age = format!("no action on evidence older than {}", duration(limits.evidence_max_age));
        self.line(&age, written.evidence_max_age.is_some());
        if policy.mode == Mode::Approve {
            let people = if limits.approvals == 1 { "approval" } else { "approvals" };
            let approvals = format!("each step that touches a pod needs {} {people} within 15m", limits.approvals);
            self.line(&approvals, written.approvals.is_some());
        }
        let incident = format!(
            "after {} of health, the next breach starts a new incident",
            duration(limits.new_incident_after)
        );
        self.line(&incident, written.new_incident_after.is_some());
        for reason in &limits.pause {
            self.line(&format!("PAUSED, no new action is started: {reason}"), true);
        }
        self.table(limits.min_healthy);
    }

    fn table(&mut self, share: HealthyShare) {
        let row = |cell: &dyn Fn(u32) -> String| (1..=7).map(cell).collect::<String>();
        let targets = row(&|n| format!("{n:>4}"));
        let healthy = row(&|n| format!("{:>4}", required_healthy(share, n)));
        let help = row(&|n| format!("{:>4}", if required_healthy(share, n) < n { "yes" } else { "no" }));
        self.title(&format!("Healthy targets required besides the one that is acted on (minHealthy: {share})"));
        let _ = writeln!(
            self.0,
            "  targets              {targets}\n  required healthy     {healthy}\n  action possible      {help}"
        );
    }
}

fn asked(kind: &SourceKind) -> String {
    match kind {
        SourceKind::CometBft { port, rest } => {
            let rest = rest.as_ref().map_or_default(|rest| format!(" and Cosmos REST on port {rest}"));
            format!("CometBFT RPC on port {port}{rest}")
        }
        SourceKind::Execution(port) => format!("Ethereum JSON-RPC on port {port}"),
        SourceKind::Consensus(port) => format!("Beacon API on port {port}"),
        SourceKind::OpNode(port) => format!("JSON-RPC of op-node on port {port}"),
        SourceKind::Substrate(port) => format!("Substrate JSON-RPC on port {port}"),
        SourceKind::Solana { port, .. } => format!("Solana JSON-RPC on port {port}"),
        SourceKind::Web3Signer(port) => format!("Web3Signer on port {port}"),
        SourceKind::Hermes(port) => format!("Hermes REST on port {port}"),
        SourceKind::Chainlink(port) => format!("Chainlink health on port {port}"),
        SourceKind::Feed { contract, heartbeat } => {
            format!("feed {contract}, heartbeat {}, through the references,", duration(*heartbeat))
        }
        SourceKind::Ibc(chains) => {
            let ends: usize = chains.iter().map(|chain| chain.channels.len()).sum();
            format!("IBC (chains: {}, channel ends: {ends}), once for all targets,", chains.len())
        }
        SourceKind::Wallet { address, .. } => format!("wallet {address}, through the references,"),
        SourceKind::Scrape { port, path, reads, picks } => {
            let known = reads.map_or_default(|reads| format!(" of {reads:?}"));
            let more = if picks.is_empty() { String::new() } else { format!(" and {} more", picks.len()) };
            format!("metrics{known}{more} on port {port}{path}")
        }
        SourceKind::HttpJson { port, path, .. } => format!("JSON on port {port}{path}"),
        SourceKind::Api { port, .. } => format!("the requests of its client on port {port}"),
        SourceKind::Work { port, .. } => format!("the counters of its client on port {port}"),
        SourceKind::Prometheus { query, .. } => format!("query {query}, once for all targets,"),
    }
}

fn times(count: u32) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}

fn actions(count: u32) -> String {
    if count == 1 { "1 action".into() } else { format!("{count} actions") }
}
