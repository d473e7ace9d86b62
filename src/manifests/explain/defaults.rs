//! The policy with every default written out; the result is a valid policy.

use mainstay_core::policy::{
    BudgetLimit, Condition, Conversion, Limits, Pick, Policy, Rule, Source, SourceKind, StormLimit, Trigger,
    preset,
    words::{duration, threshold},
};
use mainstay_resources::{FILLED_DEFAULTS, GROUP, NodeHealthPolicy, VERSION, policy::Guard};
use serde::Serialize;
use serde_json::{Value, json};

pub fn object(object: &NodeHealthPolicy, policy: &Policy) -> Value {
    let Policy {
        written: _,
        id,
        generation: _,
        network,
        joins,
        needs,
        family: _,
        client: _,
        role,
        mode,
        priority,
        selector: _,
        sources,
        rules,
        volume,
        disposable_volumes,
        without_keys,
        shared_slashing_protection,
        only_sequencer,
        log_lines: _,
        anomalies,
        escalation,
        limits,
        sinks,
    } = policy;
    let disabled = preset(policy, *role).rules.into_iter().map(|(rule, _)| rule).filter(|of| {
        let written = object.spec.rules.iter().any(|rule| rule.name == of.name && rule.disabled);
        written && rules.iter().all(|rule| rule.name != of.name)
    });
    let disabled = disabled.map(|of| json!({"name": of.name, "disabled": true}));
    let mut remediation = json!({});
    for step in escalation.steps() {
        (step.spec().write_settings)(escalation, &mut remediation);
    }
    let mut metadata =
        json!({"name": id.name, "annotations": {FILLED_DEFAULTS: policy.written.list_unwritten_limits()}});
    if !id.namespace.is_empty() {
        metadata["namespace"] = json!(id.namespace);
    }
    let mut spec = json!({
            "network": network,
            "role": role,
            "selector": object.spec.selector,
            "mode": mode,
            "anomalies": anomalies,
            "adaptToSlashing": object.spec.adapt_to_slashing.unwrap_or_default(),
            "priority": priority,
            "telemetry": sources.iter().map(source).collect::<Vec<_>>(),
            "rules": rules.iter().map(rule).chain(disabled).collect::<Vec<_>>(),
            "remediation": remediation,
            "guard": guard(limits, &object.spec.guard),
            "notify": sinks,
    });
    add_if_set(&mut spec, "needs", needs);
    add_if_set(&mut spec, "client", &object.spec.client);
    add_if_set(&mut spec, "volume", volume);
    add_if_set(&mut spec, "disposableVolumes", disposable_volumes);
    add_if_set(&mut spec, "onlySequencer", only_sequencer);
    add_if_set(&mut spec, "sharedSlashingProtection", shared_slashing_protection);
    add_if_set(&mut spec, "withoutKeys", without_keys);
    add_if_set(&mut spec, "logLines", &object.spec.log_lines);
    add_if_set(&mut spec, "joins", joins);
    json!({
        "apiVersion": format!("{GROUP}/{VERSION}"),
        "kind": "NodeHealthPolicy",
        "metadata": metadata,
        "spec": spec,
    })
}

/// Leaves out what is absent, false, or an empty list.
fn add_if_set(object: &mut Value, field: &str, value: &impl Serialize) {
    let value = json!(value);
    if ![Value::Null, json!(false), json!([])].contains(&value) {
        object[field] = value;
    }
}

pub fn source(source: &Source) -> Value {
    let Source { name, kind, options, every, timeout } = source;
    let mut signals = Vec::new();
    let mut body = match kind {
        SourceKind::CometBft { port, rest: None }
        | SourceKind::Execution(port)
        | SourceKind::Consensus(port)
        | SourceKind::OpNode(port)
        | SourceKind::Substrate(port)
        | SourceKind::Solana { port, vote_account: None }
        | SourceKind::Web3Signer(port)
        | SourceKind::Hermes(port)
        | SourceKind::Api { port, .. }
        | SourceKind::Work { port, .. }
        | SourceKind::Chainlink(port) => json!({"port": port}),
        SourceKind::CometBft { port, rest } => json!({"port": port, "rest": rest}),
        SourceKind::Solana { port, vote_account } => json!({"port": port, "voteAccount": vote_account}),
        SourceKind::Feed { contract, heartbeat } => {
            json!({"contract": contract, "heartbeat": duration(*heartbeat)})
        }
        SourceKind::Ibc(chains) => json!({"chains": chains}),
        SourceKind::Wallet { address, denom, decimals } => {
            let mut wallet = json!({"address": address, "decimals": decimals});
            if !denom.is_empty() {
                wallet["denom"] = json!(denom);
            }
            wallet
        }
        SourceKind::Scrape { port, path, reads, picks } => {
            signals = picks.iter().map(|of| pick(of, "metric")).collect();
            let mut scrape = json!({"port": port, "path": path});
            add_if_set(&mut scrape, "reads", reads);
            scrape
        }
        SourceKind::HttpJson { port, path, picks } => {
            signals = picks.iter().map(|of| pick(of, "pointer")).collect();
            json!({"port": port, "path": path})
        }
        SourceKind::Prometheus { query, target_label, signal, max_age } => {
            signals = vec![json!({"signal": signal})];
            json!({"query": query, "targetLabel": target_label, "maxAge": duration(*max_age)})
        }
    };
    let mut source = json!({"name": name, "every": duration(*every), "timeout": duration(*timeout)});
    if !options.path.is_empty() {
        body["path"] = json!(options.path);
    }
    if let Some(call) = &options.call {
        (body["method"], body["params"]) = (json!(call.method), json!(call.params));
    }
    add_if_set(&mut body, "chainId", &options.chain_id);
    add_if_set(&mut source, "validators", &options.validators);
    source[kind.name()] = body;
    add_if_set(&mut source, "signals", &signals);
    source
}

fn pick(pick: &Pick, place: &str) -> Value {
    let Pick { signal, at, labels, combine, conversion } = pick;
    let mut value = json!({"signal": signal, place: at});
    if !labels.is_empty() {
        value["labels"] = labels.iter().map(|(name, is)| (name.clone(), json!(is))).collect();
    }
    match conversion {
        Conversion::AsIs => {}
        Conversion::Decimals(places) => value["decimals"] = json!(places),
        Conversion::Timestamp => value["unit"] = json!("Timestamp"),
        Conversion::Length => value["unit"] = json!("Length"),
        Conversion::Equals(text) => value["equals"] = json!(text),
        Conversion::NotEquals(text) => value["notEquals"] = json!(text),
    }
    add_if_set(&mut value, "combine", combine);
    value
}

pub fn rule(rule: &Rule) -> Value {
    let Rule { name, signal, condition, trigger, clear_at, clear_for, severity } = rule;
    let mut value = json!({"name": name, "signal": signal.name(), "severity": severity});
    let mut clear = json!({});
    match condition {
        Condition::Above(at) => value["above"] = threshold(*at),
        Condition::Below(at) => value["below"] = threshold(*at),
        Condition::Stalled => value["stalled"] = json!({}),
        Condition::Diverged => value["diverged"] = json!({}),
        Condition::Forecast(limit) => {
            value["forecast"] = json!({"reaches": threshold(limit.reaches), "within": duration(limit.within), "falling": limit.falling});
        }
        Condition::Absent => value["absent"] = json!({}),
    }
    match (condition, clear_at) {
        (Condition::Above(_), Some(at)) => clear["below"] = threshold(*at),
        (Condition::Below(_), Some(at)) => clear["above"] = threshold(*at),
        _ => {}
    }
    match trigger {
        Trigger::For(0) => {}
        Trigger::For(hold) => value["for"] = json!(duration(*hold)),
        Trigger::Samples { samples, of } => value["breaching"] = json!({"samples": samples, "of": of}),
    }
    if *clear_for > 0 {
        clear["for"] = json!(duration(*clear_for));
    }
    if clear != json!({}) {
        value["clear"] = clear;
    }
    value
}

fn guard(limits: &Limits, written: &Guard) -> Value {
    let Limits {
        min_healthy,
        max_concurrent,
        new_incident_after,
        progress_within,
        duties,
        quorum,
        budget,
        budget_per_target,
        storm,
        windows: _,
        warm_up,
        evidence_max_age,
        pause,
        approvals,
    } = limits;
    let limits = |of: &[BudgetLimit]| -> Vec<Value> {
        of.iter().map(|limit| json!({"actions": limit.actions, "per": duration(limit.per)})).collect()
    };
    let mut value = json!({
        "minHealthy": min_healthy,
        "maxConcurrent": max_concurrent,
        "newIncidentAfter": duration(*new_incident_after),
        "progress": {"within": duration(*progress_within)},
        "budget": limits(budget),
        "warmUp": duration(*warm_up),
        "evidenceMaxAge": duration(*evidence_max_age),
        "pause": pause,
    });
    if let Some(duties) = duties {
        value["duties"] =
            json!({"clearFor": duration(duties.clear_for), "waitAtMost": duration(duties.wait_at_most)});
    }
    add_if_set(&mut value, "quorum", quorum);
    add_if_set(&mut value, "budgetPerTarget", &limits(budget_per_target));
    if let Some(StormLimit { targets, per, cooldown }) = storm {
        value["storm"] = json!({"targets": targets, "per": duration(*per), "cooldown": duration(*cooldown)});
    }
    if written.approvals.is_some() {
        value["approvals"] = json!({"required": approvals});
    }
    add_if_set(&mut value, "windows", &written.windows);
    value
}
