//! The generated page of the presets.

use std::fmt::Write;

use mainstay_core::{
    client::list_clients,
    policy::{
        ChainKind, Preset, RestartStep, Source, SourceKind, preset,
        words::{breach, duration},
    },
};
use mainstay_resources::{
    Duration, Family,
    policy::{PRESET_RULES, PortName, Role, Severity},
};
use serde_json::json;

const INTRODUCTION: &str = "# Presets

Generated from the code. A policy takes every value that it does not write from the preset of its `role` and of its Network's
`family`. `mainstay explain` shows the result for one policy. Thresholds in blocks grow on chains with a short `blockTime`.
Attempts, cooldowns and budgets that it does not write [count only what has not helped](guards.md#what-counts-against-a-limit).


To change a rule, write one with the same name into `spec.rules`; `disabled: true` switches it off. A rule counts only if a source
of the policy reports its [signal](signals/catalogue.md). Its severity says what follows when it fires:

| severity | what follows |
|---|---|
| `Critical` | the pod is unhealthy, and the steps of the policy begin |
| `Quarantine` | you get an alert, and the pod is not restarted |
| `Warning` | it is only reported |
";
const CLIENTS: &str = "
## Clients with values of their own

A Network or a policy that names one of these in `client` gets its values. Validators and signers that are [judged by
counters](signals/work.md) also get the rules `preset/unsigned` and `preset/inactive`.

| client | `guard.warmUp` | grace period that its pods need |
|---|---|---|
";
const ROLES: [(Role, &str); 5] = [
    (Role::FullNode, "Full nodes and sentries"),
    (Role::Validator, "Validators"),
    (Role::Signer, "Signers"),
    (Role::Relayer, "Relayers"),
    (Role::Oracle, "Oracles"),
];

/// A field of a policy, and its value in a preset.
type Setting = (&'static str, fn(&Preset, RestartStep) -> String);

const SETTINGS: [Setting; 13] = [
    ("steps, in this order", |preset, _| {
        preset.escalation.steps().map(|step| format!("`{}`", step.name())).collect::<Vec<_>>().join(", ")
    }),
    ("`remediation.reroute.after`", |preset, _| {
        preset.escalation.reroute.and_then(|reroute| reroute.after).map_or_default(duration)
    }),
    ("method of a restart, fixed by the role", |_, restart| format!("`{:?}`", restart.method)),
    ("`remediation.restart.attempts`", |_, restart| restart.attempts.to_string()),
    ("`remediation.restart.within`", |_, restart| duration(restart.within)),
    ("`remediation.restart.cooldown`", |_, restart| duration(restart.cooldown)),
    ("`guard.warmUp`", |preset, _| duration(preset.limits.warm_up)),
    ("`guard.minHealthy`", |preset, _| preset.limits.min_healthy.to_string()),
    ("`guard.maxConcurrent`", |preset, _| preset.limits.max_concurrent.to_string()),
    ("`guard.budget`", |preset, _| {
        let budgets = preset.limits.budget.iter();
        budgets.map(|limit| format!("{} in {}", limit.actions, duration(limit.per))).collect::<Vec<_>>().join(", ")
    }),
    ("`guard.storm`", |preset, _| {
        preset.limits.storm.map_or_else(String::new, |storm| {
            let (pause, span) = (duration(storm.cooldown), duration(storm.per));
            format!("a pause of {pause} after steps on {} pods in {span}", storm.targets)
        })
    }),
    ("`guard.newIncidentAfter`", |preset, _| duration(preset.limits.new_incident_after)),
    ("the pod's `terminationGracePeriodSeconds` should be", |preset, _| preset.least_grace.to_string()),
];

/// By the name of the family.
fn list_presets(role: Role) -> Vec<(String, Preset)> {
    let policy = json!({"network": "any", "role": role, "selector": {"matchLabels": {"app": "any"}}});
    let policy = serde_json::from_value(policy).expect("a policy");
    let of_family = |family| preset(ChainKind::from(family).with_client_of(&policy).expect("a client"), role);
    Family::ALL.map(|family| (format!("{family:?}"), of_family(family))).into()
}

/// Each text once, with the families that have it.
fn group_by_text<T: PartialEq>(texts: impl Iterator<Item = (T, String)>) -> Vec<(T, Vec<String>)> {
    let mut groups: Vec<(T, Vec<String>)> = Vec::new();
    for (text, family) in texts {
        match groups.iter_mut().find(|(known, _)| *known == text) {
            Some((_, families)) => families.push(family),
            None => groups.push((text, vec![family])),
        }
    }
    groups
}

fn name_families(families: &[String]) -> String {
    if families.len() == Family::ALL.len() { "all".into() } else { families.join(", ") }
}

fn describe_settings(presets: &[(String, Preset)]) -> String {
    let mut table = "| setting | value |\n|---|---|\n".to_owned();
    for (field, read) in SETTINGS {
        let read = |preset: &Preset| read(preset, preset.escalation.restart.expect("a restart"));
        let mut values = group_by_text(presets.iter().map(|(family, preset)| (read(preset), family.clone())));
        values.sort_by_key(|(_, families)| std::cmp::Reverse(families.len()));
        let (usual, _) = values.remove(0);
        let others: Vec<_> =
            values.iter().map(|(value, families)| format!("; {}: {value}", families.join(", "))).collect();
        if !usual.is_empty() {
            writeln!(table, "| {field} | {usual}{} |", others.concat()).expect("a row");
        }
    }
    table
}

fn describe_rules(presets: &[(String, Preset)]) -> String {
    let rules = presets.iter().flat_map(|(family, preset)| {
        let describe = |(rule, why): &(_, &'static str)| (describe_rule(rule), *why);
        preset.rules.iter().map(describe).map(|row| (row, family.clone())).collect::<Vec<_>>()
    });
    let mut rows = group_by_text(rules);
    rows.sort_by_key(|(((rank, name, _), _), _)| (*rank, name.clone()));
    let mut table = "| rule | fires when | severity | families | why |\n|---|---|---|---|---|\n".to_owned();
    for (((_, name, cells), why), families) in rows {
        writeln!(table, "| `{name}` | {cells} | {} | {why} |", name_families(&families)).expect("a row");
    }
    table
}

/// Its rank by severity, its name, and its next two cells.
fn describe_rule(rule: &mainstay_core::policy::Rule) -> (u8, String, String) {
    let rank = match rule.severity {
        Severity::Critical => 0,
        Severity::Quarantine => 1,
        Severity::Warning => 2,
    };
    (rank, rule.name.clone(), format!("{} | {:?}", breach(rule), rule.severity))
}

/// Only the rules that this source adds.
fn find_rules_of(family: Family, role: Role, source: Source) -> Preset {
    let usual = preset(family, role);
    let mut adapted = usual.clone().with_sources(role, vec![source]);
    adapted.rules.retain(|rule| !usual.rules.contains(rule));
    adapted
}

#[test]
fn page_of_presets_is_current() {
    let mut page = INTRODUCTION.to_owned();
    for (role, title) in ROLES {
        let mut presets = list_presets(role);
        let settings = describe_settings(&presets);
        if matches!(role, Role::FullNode | Role::Validator) {
            let source = Source::new("rpc", SourceKind::OpNode(PortName::Number(9545)), 5_000, 2_000);
            presets.push((
                "with a source `opNode`".into(),
                find_rules_of(Family::EthereumExecution, Role::FullNode, source),
            ));
        }
        if role == Role::Relayer {
            let source = Source::new("ibc", SourceKind::Ibc(Vec::new()), 5_000, 2_000);
            presets.push(("with a source `ibc`".into(), find_rules_of(Family::CometBFT, role, source)));
        }
        write!(page, "\n## {title}\n\n{settings}\n{}", describe_rules(&presets)).expect("a section");
    }
    page += CLIENTS;
    let show = |time: Option<Duration>| time.map_or_default(|time| duration(time.as_millis()));
    let is_described = |spec: &mainstay_resources::ClientSpec| spec.warm_up.is_some() || spec.grace.is_some();
    for client in list_clients().iter().filter(|client| is_described(&client.spec)) {
        writeln!(page, "| `{}` | {} | {} |", client.id, show(client.spec.warm_up), show(client.spec.grace))
            .expect("a row");
    }
    for name in PRESET_RULES {
        assert!(page.contains(&format!("`preset/{name}`")), "the page lacks the rule {name}");
    }
    super::assert_current("presets.md", &page);
}

#[test]
fn sentries_have_the_presets_of_full_nodes() {
    assert_eq!(list_presets(Role::Sentry), list_presets(Role::FullNode));
}

#[test]
fn every_setting_that_is_written_as_a_field_exists() {
    let reference = super::read("reference.md");
    for (field, _) in SETTINGS.iter().filter(|(name, _)| name.starts_with('`')) {
        assert!(reference.contains(&format!("| {field} |")), "a policy has no field {field}");
    }
}
