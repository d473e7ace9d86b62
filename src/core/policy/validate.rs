//! Compiles and validates policies. The API server rejects most errors, but a stored object may be older than a rule.

use std::collections::BTreeSet;

use mainstay_resources::{
    Duration, Family, NodeHealthPolicy, NodeHealthPolicySpec, PolicyRef, Threshold,
    policy::{Budget, Forecast, Guard, HealthRule, LogLine, Need, Role, Severity},
    reported::Cause,
};

use super::{
    BudgetLimit, ChainKind, Condition, Limit, Limits, OwnLine, Policy, Rule, Selector, Source, SourceKind,
    StormLimit, Trigger, Window, escalation::escalation, preset, selector::Term, validate_sources, written,
};
use crate::signal::{Signal, Unit, text::line};

/// Signals from the kubelet, available for every pod.
pub(super) const POD_SIGNALS: [Signal; 5] =
    [Signal::Ready, Signal::Restarts, Signal::WaitingReason, Signal::LastExit, Signal::FatalExit];

/// Where a policy is invalid, and what to write instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {help}")]
pub struct Problem {
    /// Path of the field, such as `spec.rules[slow].above`.
    pub place: String,
    /// What to write instead.
    pub help: String,
}

impl Problem {
    pub(crate) fn new(place: impl Into<String>, help: impl Into<String>) -> Self {
        Self { place: place.into(), help: help.into() }
    }
}

/// Validates a policy against its network and fills in every default.
pub fn validate(object: &NodeHealthPolicy, chain: impl Into<ChainKind>) -> Result<Policy, Problem> {
    let spec = &object.spec;
    let chain = chain.into().with_client_of(spec)?;
    let family = chain.family;
    let base = preset(&chain, spec.role);
    let sources = validate_sources::compile(&spec.telemetry, base.sources.clone(), &chain, spec.role)?;
    super::validate_ibc::check(spec, family)?;
    let base = base.with_sources(spec.role, sources);
    let sources = base.sources;
    let usual_rules: Vec<_> = base.rules.into_iter().map(|(rule, _)| rule).collect();
    let rules = rules(&spec.rules, usual_rules.clone(), &sources)?;
    let usual_restart = base.escalation.restart;
    let shared_slashing_protection = read_shared_slashing_protection(spec, family)?;
    let mut escalation =
        escalation(spec.remediation.as_ref(), base.escalation, (family, spec.role), shared_slashing_protection)?;
    if let Some(failover) = escalation.failover.as_mut().filter(|_| written::has_printed_cooldown(spec)) {
        failover.cooldown = 0;
    }
    let mut usual_limits = base.limits;
    if escalation.fails_over_first() {
        // The restart of the former signer follows each failover, and the other member may fail next.
        usual_limits.budget.iter_mut().for_each(|budget| budget.actions = 2 * budget.actions.max(2));
    }
    let limits = limits(&spec.guard, usual_limits.clone())?;
    let written = written::find(
        object,
        [&rules, &usual_rules],
        [escalation.restart, usual_restart],
        [&limits, &usual_limits],
    );
    for source in &sources {
        if source.every + source.timeout > limits.evidence_max_age {
            return Err(Problem::new(
                format!("spec.telemetry[{}].every", source.name),
                format!(
                    "every and timeout together must not exceed guard.evidenceMaxAge ({} s), or evidence is never fresh",
                    limits.evidence_max_age / 1000
                ),
            ));
        }
    }
    Ok(Policy {
        id: PolicyRef {
            namespace: object.metadata.namespace.clone().unwrap_or_default(),
            name: object.metadata.name.clone().unwrap_or_default(),
            uid: object.metadata.uid.clone().unwrap_or_default(),
        },
        generation: object.metadata.generation.unwrap_or_default(),
        network: spec.network.clone(),
        joins: spec.joins.clone(),
        needs: needs(object)?,
        family,
        client: chain.client,
        role: spec.role,
        mode: spec.mode,
        priority: spec.priority,
        selector: selector(object)?,
        sources,
        rules,
        volume: spec.volume.clone(),
        disposable_volumes: spec.disposable_volumes.clone(),
        only_sequencer: spec.only_sequencer.unwrap_or_default(),
        without_keys: spec.without_keys.unwrap_or_default(),
        shared_slashing_protection,
        log_lines: spec.log_lines.iter().enumerate().map(own_line).collect::<Result<_, _>>()?,
        written,
        anomalies: spec.anomalies.unwrap_or_default(),
        escalation,
        limits,
        sinks: spec.notify.iter().map(|name| line(name)).collect(),
    })
}

fn own_line((index, written): (usize, &LogLine)) -> Result<OwnLine, Problem> {
    use Cause::{
        Configuration, DataCorrupt, DiskFull, Key, OutOfMemory, Partner, UpgradeNeeded, Upstream, Wallet,
        WrongState,
    };
    let causes = [
        DiskFull,
        OutOfMemory,
        DataCorrupt,
        WrongState,
        UpgradeNeeded,
        Upstream,
        Partner,
        Key,
        Wallet,
        Configuration,
    ];
    let refuse = |field: &str, help: String| Problem::new(format!("spec.logLines[{index}].{field}"), help);
    let cause = causes.into_iter().find(|cause| cause.name() == written.cause);
    let cause =
        cause.ok_or_else(|| refuse("cause", format!("write one of {}", causes.map(Cause::name).join(", "))))?;
    let contains = written.contains.trim();
    if contains.chars().count() < 8 || line(contains) != contains {
        return Err(refuse("contains", "write at least 8 visible characters of one line".into()));
    }
    Ok(OwnLine { contains: contains.to_lowercase(), cause })
}

fn needs(object: &NodeHealthPolicy) -> Result<Vec<Need>, Problem> {
    let mut seen: BTreeSet<_> = object.metadata.name.iter().collect();
    match object.spec.needs.iter().find(|need| !seen.insert(&need.policy)) {
        Some(need) => {
            Err(Problem::new(format!("spec.needs[{}]", need.policy), "name each policy once, and not this one"))
        }
        None => Ok(object.spec.needs.clone()),
    }
}

fn selector(object: &NodeHealthPolicy) -> Result<Selector, Problem> {
    const PLACE: &str = "spec.selector";
    let written = &object.spec.selector;
    let mut terms = Vec::new();
    for (key, value) in written.match_labels.iter().flatten() {
        terms.push(Term::In(key.clone(), BTreeSet::from([value.clone()])));
    }
    for expression in written.match_expressions.iter().flatten() {
        let key = expression.key.clone();
        let values: BTreeSet<String> = expression.values.iter().flatten().cloned().collect();
        terms.push(match (expression.operator.as_str(), values.is_empty()) {
            ("In", false) => Term::In(key, values),
            ("NotIn", false) => Term::NotIn(key, values),
            ("Exists", true) => Term::Exists(key),
            ("DoesNotExist", true) => Term::DoesNotExist(key),
            _ => {
                let help = "write In or NotIn with values, or Exists or DoesNotExist without";
                return Err(Problem::new(format!("{PLACE}.matchExpressions[{key}]"), help));
            }
        });
    }
    if !terms.iter().any(|term| matches!(term, Term::In(..) | Term::Exists(_))) {
        let help = "name at least one label that a pod must carry: an empty selector would mean every pod";
        return Err(Problem::new(PLACE, help));
    }
    Ok(Selector { terms })
}

/// Omits preset rules on signals that no source of the policy provides: they could never be evaluated.
fn rules(written: &[HealthRule], mut rules: Vec<Rule>, sources: &[Source]) -> Result<Vec<Rule>, Problem> {
    let mut seen = BTreeSet::new();
    for rule in written {
        let place = format!("spec.rules[{}]", rule.name);
        if !seen.insert(&rule.name) {
            return Err(Problem::new(place, "two rules have this name: give each its own"));
        }
        let known = rules.iter().position(|known| known.name == rule.name);
        if rule.name.starts_with("preset/") && known.is_none() {
            return Err(Problem::new(place, "the preset of this family and role has no rule of this name"));
        }
        match (known, rule.disabled) {
            (Some(index), true) => drop(rules.remove(index)),
            (None, true) => {
                return Err(Problem::new(place, "disabled: true only removes rules named preset/NAME"));
            }
            (Some(index), false) => rules[index] = compile(rule, &place)?,
            (None, false) => rules.push(compile(rule, &place)?),
        }
    }
    rules.retain(|rule| seen.contains(&rule.name) || offered(rule.signal, sources));
    Ok(rules)
}

/// Whether a source of the policy, or the kubelet, provides the signal.
fn offered(signal: Signal, sources: &[Source]) -> bool {
    let of = if signal == Signal::DutiesLost { Signal::Signing } else { signal.input() };
    let is_derived = |source: &Source| {
        of == Signal::LastSignedAge && matches!(source.kind, SourceKind::CometBft { .. } | SourceKind::Work { .. })
    };
    POD_SIGNALS.contains(&of)
        || sources.iter().any(|source| source.kind.signals().contains(&of) || is_derived(source))
}

fn compile(rule: &HealthRule, place: &str) -> Result<Rule, Problem> {
    let refuse = |field: &str, help: &str| Err(Problem::new(format!("{place}{field}"), help));
    let Some(signal) = rule.signal.as_ref().and_then(|name| Signal::named(&name.0)) else {
        return refuse(".signal", "name the signal to evaluate, such as head_lag or custom/mine");
    };
    let hash = matches!(signal, Signal::BlockHash | Signal::AppHash);
    let conditions = (&rule.above, &rule.below, &rule.stalled, &rule.diverged, &rule.absent);
    let forecast = rule.forecast.as_ref().map(|forecast| limit(forecast, signal, place)).transpose()?;
    let condition = match (conditions, forecast) {
        ((None, None, None, None, None), Some(limit)) => Condition::Forecast(limit),
        ((Some(above), None, None, None, None), None) if !hash => {
            Condition::Above(threshold(above, signal, place)?)
        }
        ((None, Some(below), None, None, None), None) if !hash => {
            Condition::Below(threshold(below, signal, place)?)
        }
        ((None, None, Some(_), None, None), None) if signal == Signal::Head => Condition::Stalled,
        ((None, None, Some(_), None, None), None) => {
            return refuse(".stalled", "stalled applies only to the signal head");
        }
        ((None, None, None, Some(_), None), None) if !hash => {
            return refuse(".diverged", "diverged compares block_hash or app_hash with the network's");
        }
        ((None, None, None, Some(_), None), None) if rule.severity == Severity::Critical => {
            return refuse(".severity", "diverged needs Quarantine or Warning: a restart does not repair it");
        }
        ((None, None, None, Some(_), None), None) => Condition::Diverged,
        ((None, None, None, None, Some(_)), None) if rule.severity == Severity::Warning => Condition::Absent,
        ((None, None, None, None, Some(_)), None) => {
            return refuse(".severity", "absent needs Warning: a missing reading is never a reason to act");
        }
        _ if hash => return refuse("", "hashes are only compared: write diverged: {}"),
        _ => return refuse("", "exactly one of above, below, stalled, diverged, absent and forecast"),
    };
    let trigger = match (rule.hold, &rule.breaching) {
        (Some(_), Some(_)) => return refuse("", "for or breaching, not both"),
        (hold, None) => Trigger::For(hold.map_or(0, Duration::as_millis)),
        (None, Some(breaching)) => match (u32::try_from(breaching.samples), u32::try_from(breaching.of)) {
            (Ok(samples @ 1..), Ok(of @ 1..=64)) if samples <= of => Trigger::Samples { samples, of },
            _ => return refuse(".breaching", "1 <= samples <= of <= 64"),
        },
    };
    let clear = rule.clear.clone().unwrap_or_default();
    let clear_at = match (condition, &clear.below, &clear.above) {
        (_, None, None) => None,
        (Condition::Above(above), Some(below), None) => {
            Some(threshold(below, signal, place)?).filter(|below| *below <= above)
        }
        (Condition::Below(below), None, Some(above)) => {
            Some(threshold(above, signal, place)?).filter(|above| *above >= below)
        }
        _ => return refuse(".clear", "below goes with above, and above with below"),
    };
    if clear_at.is_none() && (clear.below.is_some() || clear.above.is_some()) {
        return refuse(".clear", "inverted hysteresis: it must be easier to stay than to become unhealthy");
    }
    Ok(Rule {
        name: rule.name.clone(),
        signal,
        condition,
        trigger,
        clear_at,
        clear_for: clear.hold.map_or(0, Duration::as_millis),
        severity: rule.severity,
    })
}

fn limit(forecast: &Forecast, signal: Signal, place: &str) -> Result<Limit, Problem> {
    let refuse = |help: String| Err(Problem::new(format!("{place}.forecast"), help));
    let (reaches, within) = (threshold(&forecast.reaches.0, signal, place)?, forecast.within.as_millis());
    match signal.unit() {
        Unit::Flag | Unit::Text => {
            refuse(format!("{} has no trend: forecast a quantity, such as disk_used_ratio", signal.name()))
        }
        Unit::Ratio if reaches > 1_000_000 && signal != Signal::FeedOverdue => {
            refuse(format!("{} is a share of at most 1: write a percentage, such as reaches: 95%", signal.name()))
        }
        _ if within > 720 * 3_600_000 => refuse("within is at most 720h".into()),
        _ => Ok(Limit {
            reaches,
            within,
            falling: forecast.falling.unwrap_or(reaches == 0 || signal.is_worse_when_low()),
        }),
    }
}

fn threshold(written: &Threshold, signal: Signal, place: &str) -> Result<i64, Problem> {
    if written.is_time() && !matches!(signal.unit(), Unit::Seconds | Unit::Number) {
        let help = format!("{} is not a time: write a plain number", signal.name());
        return Err(Problem::new(place, help));
    }
    Ok(written.micros())
}

fn limits(written: &Guard, base: Limits) -> Result<Limits, Problem> {
    let budget = budgets(written.budget.as_deref(), base.budget, "spec.guard.budget.actions")?;
    let windows = written.windows.iter().enumerate();
    let windows = windows.map(|(index, window)| Window::of(window, &format!("spec.guard.windows[{index}]")));
    let budget_per_target = budgets(
        written.budget_per_target.as_deref(),
        base.budget_per_target,
        "spec.guard.budgetPerTarget.actions",
    )?;
    let storm = match &written.storm {
        None => base.storm,
        Some(storm) => Some(StormLimit {
            targets: count(Some(storm.targets), 0, 2, "spec.guard.storm.targets")?,
            per: storm.per.as_millis(),
            cooldown: storm.cooldown.as_millis(),
        }),
    };
    if written.quorum.is_some_and(|quorum| !(1..=quorum.members).contains(&quorum.threshold)) {
        return Err(Problem::new("spec.guard.quorum", "write a threshold from 1 to the number of members"));
    }
    Ok(Limits {
        quorum: written.quorum,
        duties: super::duties::validate(written.duties.as_ref(), base.duties)?,
        budget_per_target,
        storm,
        windows: windows.collect::<Result<_, _>>()?,
        min_healthy: written.min_healthy.unwrap_or(base.min_healthy),
        max_concurrent: count(written.max_concurrent, base.max_concurrent, 0, "spec.guard.maxConcurrent")?,
        new_incident_after: written.new_incident_after.map_or(base.new_incident_after, Duration::as_millis),
        progress_within: written
            .progress
            .as_ref()
            .map_or(base.progress_within, |progress| progress.within.as_millis()),
        budget,
        warm_up: written.warm_up.map_or(base.warm_up, Duration::as_millis),
        evidence_max_age: written.evidence_max_age.map_or(base.evidence_max_age, Duration::as_millis),
        pause: written.pause.iter().map(|why| line(why)).collect(),
        approvals: count(
            written.approvals.as_ref().map(|approvals| approvals.required),
            base.approvals,
            1,
            "spec.guard.approvals.required",
        )?,
    })
}

/// The budgets as written, or the preset's.
fn budgets(written: Option<&[Budget]>, base: Vec<BudgetLimit>, place: &str) -> Result<Vec<BudgetLimit>, Problem> {
    let limit = |budget: &Budget| {
        Ok(BudgetLimit { actions: count(Some(budget.actions), 0, 0, place)?, per: budget.per.as_millis() })
    };
    written.map_or(Ok(base), |written| written.iter().map(limit).collect())
}

/// A count as written, or the preset's.
pub(super) fn count(written: Option<i32>, base: u32, least: u32, place: &str) -> Result<u32, Problem> {
    written.map_or(Ok(base), |number| {
        u32::try_from(number)
            .ok()
            .filter(|number| *number >= least)
            .ok_or_else(|| Problem::new(place, format!("write a whole number of at least {least}")))
    })
}

fn read_shared_slashing_protection(spec: &NodeHealthPolicySpec, family: Family) -> Result<bool, Problem> {
    let is_stated = spec.shared_slashing_protection.unwrap_or_default();
    if is_stated && (family, spec.role) != (Family::EthereumConsensus, Role::Validator) {
        let help = "it is for validator clients of Ethereum: leave it out";
        return Err(Problem::new("spec.sharedSlashingProtection", help));
    }
    Ok(is_stated)
}
