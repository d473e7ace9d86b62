//! Warnings about valid objects with an effect that may be unintended.

use std::collections::BTreeMap;

use mainstay_core::{
    limitations::{Limitation, limitations},
    policy::{
        Condition, Policy, Rule,
        upgrade::image::{has_moving_tag, repository},
        validate_network,
    },
    signal::{Signal, Unit},
};
use mainstay_resources::{
    Duration, FailoverGroup, Network, NetworkSpec, NodeHealthPolicy, SigningIdentity, policy::Matching,
    reported::ConditionReason as Reason,
};
use mainstay_signing::split;

use super::{Finding, Weight, object::Object, slow_groups};

pub fn find(objects: &[Object]) -> Vec<Finding> {
    let networks: Vec<&Network> = objects.iter().filter_map(|object| object.network.as_ref()).collect();
    let mut findings = rivals(objects);
    for object in objects {
        if let Some((_, policy)) = &object.policy {
            // Its preset depends on its Network, so that error comes first.
            if objects.iter().any(|other| other.is_invalid_network(&policy.network)) {
                continue;
            }
            findings.extend(limited(object, policy, &networks));
        }
        let mut warn = |path: &str, message: String| findings.push(object.finding(Weight::Warning, path, message));
        if let Some((written, policy)) = &object.policy {
            thresholds(written, policy, &mut warn);
            missing_prefixes(written, policy, &mut warn);
            admission(&policy.network, &policy.id.namespace, &networks, &mut warn);
            escalation(policy, &mut warn);
            if let Some((path, message)) =
                slow_groups::find_delay(policy, objects.iter().filter_map(|other| other.group.as_ref()))
            {
                warn(path, message.into());
            }
        }
        if let Some(group) = &object.group {
            let namespace = group.metadata.namespace.as_deref().unwrap_or_default();
            admission(&group.spec.network, namespace, &networks, &mut warn);
            key(group, objects.iter().filter_map(|object| object.identity.as_ref()), &mut warn);
            if group.spec.notify.is_empty() {
                let message = "unless the installation has defaultSinks, no sink receives the alert when a failover is \
                               blocked: name a sink of the operator's configuration, such as [oncall]";
                warn("spec.notify", message.into());
            }
        }
        if let Some(identity) = &object.identity {
            chain(identity, &networks, &mut warn);
            let block_time = named(&networks, &identity.spec.network).map(|network| network.spec.block_time);
            if let Some(message) = slow_groups::find_long_window(identity.spec.window, block_time) {
                warn("spec.window", message);
            }
        }
        if let Some(network) = &object.network {
            let twin = |other: &&Network| {
                other.metadata.name != network.metadata.name
                    && (other.spec.family, &other.spec.chain_id) == (network.spec.family, &network.spec.chain_id)
                    && !are_apart(&other.spec.allowed_namespaces, &network.spec.allowed_namespaces)
            };

            if let Some(twin) = networks.iter().find(|other| twin(other)) {
                let name = twin.metadata.name.as_deref().unwrap_or_default();
                let message = format!(
                    "Network/{name} has the same chainId, so limits and votes are split between them: keep one"
                );
                warn("spec.chainId", message);
            }
            let spec = &network.spec;
            if let Some(name) =
                spec.host_network_namespaces.iter().find(|name| !spec.allowed_namespaces.contains(name))
            {
                let message =
                    format!("{name} is not among allowedNamespaces, so this has no effect: add it there");
                warn("spec.hostNetworkNamespaces", message);
            }
            declared_upgrades(spec, &mut warn);
            if network.spec.allowed_namespaces.is_empty() {
                warn("spec.allowedNamespaces", "it allows no namespace: no policy can use this network".into());
            }
        }
    }
    findings
}

/// With how many others a policy is compared.
const COMPARED: usize = 256;

/// Policies of one namespace that select the same pods.
fn rivals(objects: &[Object]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut by_namespace = BTreeMap::<&str, Vec<(&Object, &Policy)>>::new();
    for (object, policy) in objects.iter().filter_map(|object| Some((object, &object.policy.as_ref()?.1))) {
        let others = by_namespace.entry(policy.id.namespace.as_str()).or_default();
        let overlaps =
            |other: &Policy| policy.selector.covers(&other.selector) || other.selector.covers(&policy.selector);
        let share_pods =
            |other: &Policy| [policy.need_for(other), other.need_for(policy)].contains(&Some(Matching::SamePod));
        // With thousands of policies in a namespace, comparing all pairs would take minutes.
        if let Some((_, other)) =
            others.iter().rev().take(COMPARED).find(|(_, other)| overlaps(other) && !share_pods(other))
        {
            let (name, network) = (&other.id.name, &other.network);
            let message = if *network != policy.network {
                Some(format!(
                    "it and NodeHealthPolicy/{name} of network {network} select the same pods, which are nodes of one \
                     network only: add a label that distinguishes them, such as app.kubernetes.io/instance"
                ))
            } else if policy.mode.acts() && other.mode.acts() && policy.priority == other.priority {
                Some(format!(
                    "it and NodeHealthPolicy/{name} select the same pods with the same priority, so neither acts: give \
                     one a higher spec.priority, or let them select different pods"
                ))
            } else {
                None
            };
            findings.extend(message.map(|message| object.finding(Weight::Warning, "spec.selector", message)));
        }
        others.push((object, policy));
    }
    findings
}

fn named<'a>(networks: &[&'a Network], name: &str) -> Option<&'a Network> {
    networks.iter().find(|network| network.metadata.name.as_deref() == Some(name)).copied()
}

fn admission(name: &str, namespace: &str, networks: &[&Network], warn: &mut impl FnMut(&str, String)) {
    let Some(network) = named(networks, name) else {
        return warn("spec.network", format!("Network/{name} is not in these files: not checked against it"));
    };
    let admitted = &network.spec.allowed_namespaces;
    // Without a namespace in the file, kubectl chooses it.
    if !namespace.is_empty() && !admitted.iter().any(|one| one == namespace) {
        let message = format!(
            "Network/{name} does not allow namespace {namespace}: the policy has no effect; add it to its allowedNamespaces"
        );
        warn("spec.network", message);
    }
}

/// The name of an identity contains its chain, which must be that of its network.
fn chain(identity: &SigningIdentity, networks: &[&Network], warn: &mut impl FnMut(&str, String)) {
    let (name, of) = (identity.metadata.name.as_deref().unwrap_or_default(), &identity.spec.network);
    let (Some((chain, _)), Some(network)) = (split(name), named(networks, of)) else {
        return;
    };
    if chain != network.spec.chain_id {
        let message = format!(
            "Network/{of} is the chain {}, and this is a key of {chain}: no member would sign; \
             `mainstay identity FILE --chain {}` prints the right name",
            network.spec.chain_id, network.spec.chain_id
        );
        warn("spec.network", message);
    }
}

/// A group and its identity must refer to each other.
fn key<'a>(
    group: &FailoverGroup,
    mut identities: impl Iterator<Item = &'a SigningIdentity>,
    warn: &mut impl FnMut(&str, String),
) {
    let name = &group.spec.identity;
    let Some(identity) = identities.find(|identity| identity.metadata.name.as_ref() == Some(name)) else {
        // It belongs in the files of the arbiter.
        if group.has_sites() {
            return;
        }
        let message = format!("SigningIdentity/{name} is not in these files: not checked against it");
        return warn("spec.identity", message);
    };
    let spec = &identity.spec;
    // Without a namespace in the file, kubectl chooses it.
    let elsewhere = group.metadata.namespace.as_ref().is_some_and(|namespace| *namespace != spec.namespace);
    if elsewhere || group.metadata.name.as_ref() != Some(&spec.group) || group.spec.network != spec.network {
        let message = format!(
            "SigningIdentity/{name} belongs to the group {} of namespace {} on network {}: no member would sign; \
             write the same in both",
            spec.group, spec.namespace, spec.network
        );
        warn("spec.identity", message);
    }
}

/// Rules whose threshold is outside of the values that their signal can have.
fn thresholds(written: &NodeHealthPolicy, policy: &Policy, warn: &mut impl FnMut(&str, String)) {
    const ONE: i64 = 1_000_000;
    for (index, own) in written.spec.rules.iter().enumerate() {
        let Some(Rule { signal, condition, .. }) = policy.rules.iter().find(|of| of.name == own.name) else {
            continue;
        };
        let is_share = matches!(
            signal,
            Signal::DiskUsedRatio | Signal::MemoryUsedRatio | Signal::GasUtilisation | Signal::MissedRatio
        );
        let is_bounded = is_share || signal.unit() == Unit::Flag;
        let is_positive = is_bounded || matches!(signal.unit(), Unit::Count | Unit::Height | Unit::Coins);
        let effect = match *condition {
            // A validator may miss more blocks than allowed before it is jailed.
            Condition::Above(ONE) if *signal == Signal::MissedRatio => continue,
            Condition::Above(limit) if is_bounded && limit >= ONE => "never fires",
            Condition::Below(limit) if is_positive && limit <= 0 => "never fires",
            Condition::Below(limit) if is_bounded && limit > ONE => "always fires",
            _ => continue,
        };
        let range = match (is_share, is_bounded) {
            (true, _) => "is between 0 and 1: write a percentage, such as 90%",
            (_, true) => "is 0 or 1: write `above: 0` or `below: 1`",
            _ => "is never negative: write `below: 1` for none",
        };
        warn(&format!("spec.rules[{index}]"), format!("the rule {effect}, because its signal {range}"));
    }
}

/// Rules that look like the replacement of a preset's rule, and leave that rule in force.
fn missing_prefixes(written: &NodeHealthPolicy, policy: &Policy, warn: &mut impl FnMut(&str, String)) {
    let is_written = |name: &str| written.spec.rules.iter().any(|rule| rule.name == name);
    for (index, own) in written.spec.rules.iter().enumerate() {
        let name = format!("preset/{}", own.name);
        if !is_written(&name) && policy.rules.iter().any(|rule| rule.name == name) {
            let message = format!("the rule {name} applies as well: to replace it, write that name here");
            warn(&format!("spec.rules[{index}].name"), message);
        }
    }
}

fn declared_upgrades(spec: &NetworkSpec, warn: &mut impl FnMut(&str, String)) {
    for (index, own) in spec.declared_upgrades.iter().enumerate() {
        let (path, name) = (format!("spec.declaredUpgrades[{index}]"), &own.name);
        for earlier in spec.declared_upgrades[..index].iter().filter(|of| of.name.eq_ignore_ascii_case(name)) {
            if let Some((first, second)) = earlier.image.as_ref().zip(own.image.as_ref())
                && first != second
                && repository(first) == repository(second)
            {
                warn(&path, format!("an earlier entry has {first} for the same upgrade, and wins: keep one"));
            }
            let activations = [earlier, own].map(|of| (of.height, of.time.as_ref()));
            if activations[0] != activations[1] && !activations.contains(&(None, None)) {
                warn(&path, "an earlier entry has another height or time for the same upgrade: keep one".into());
            }
        }
        if own.image.as_ref().is_some_and(|image| has_moving_tag(image)) {
            warn(&path, "a pod may get any release by this image: write a version or a digest".into());
        }
    }
}

fn escalation(policy: &Policy, warn: &mut impl FnMut(&str, String)) {
    let Some(restart) = &policy.escalation.restart else { return };
    if restart.within < 60_000 {
        let message = "most nodes need more than 60 s to stop, start and follow the chain: write 5m or more";
        warn("spec.remediation.restart.within", message.into());
    }
    if policy.mode.acts()
        && policy.escalation.failover.is_some()
        && let Some(limit) =
            policy.limits.budget.iter().find(|limit| limit.actions == 1 && limit.per > restart.within)
    {
        let message = format!(
            "1 action in {}: a failover after a restart waits until that time has passed; write actions: 2 or more",
            Duration::from_millis(limit.per)
        );
        warn("spec.guard.budget", message);
    }
}

/// What the policy could not do if a pod failed. A note where that is often meant.
fn limited(object: &Object, policy: &Policy, networks: &[&Network]) -> Vec<Finding> {
    let network = named(networks, &policy.network).and_then(|network| validate_network(network).ok());
    let finding = |Limitation { reason, field, message }| {
        let is_usual = matches!(
            reason,
            Reason::Mode | Reason::NoRepair | Reason::NoPage | Reason::NoSource | Reason::NoReferences
        );
        object.finding(if is_usual { Weight::Note } else { Weight::Warning }, field, message)
    };
    limitations(policy, network.as_ref(), None).into_iter().map(finding).collect()
}

/// Each team may have a Network of its own for one chain.
fn are_apart(some: &[String], others: &[String]) -> bool {
    !some.is_empty() && !others.is_empty() && some.iter().all(|namespace| !others.contains(namespace))
}

#[cfg(test)]
mod tests {
    use crate::check::check;

    fn check_network(fields: &str, more_documents: &str) -> String {
        let text = format!(
            "apiVersion: mainstay.dev/v1alpha1\nkind: Network\nmetadata: {{name: hub}}\n\
             spec: {{family: CometBFT, chainId: hub-4, allowedNamespaces: [x], {fields}}}\n{more_documents}"
        );
        check(&[("hub.yaml".into(), text)], None).to_string()
    }

    fn check_rules(rules: &str) -> String {
        let policy = format!(
            "---\napiVersion: mainstay.dev/v1alpha1\nkind: NodeHealthPolicy\nmetadata: {{name: a, namespace: x}}\n\
             spec: {{network: hub, role: FullNode, selector: {{matchLabels: {{a: b}}}}, rules: [{rules}]}}\n"
        );
        check_network("references: []", &policy)
    }

    #[test]
    fn rule_beyond_the_values_of_its_signal_gets_a_warning() {
        for (rule, effect) in [
            ("signal: disk_used_ratio, above: 90", Some("never")),
            ("signal: peers, below: 0", Some("never")),
            ("signal: syncing, above: 1", Some("never")),
            ("signal: memory_used_ratio, below: 10", Some("always")),
            ("signal: disk_used_ratio, above: 90%", None),
            ("signal: feed_overdue, above: 2", None),
        ] {
            let report = check_rules(&format!("{{name: own, {rule}}}"));
            let found =
                ["never", "always"].into_iter().find(|of| report.contains(&format!("the rule {of} fires")));
            assert_eq!(found, effect, "{report}");
        }
    }

    #[test]
    fn declared_upgrades_that_contradict_each_other_or_name_no_release_get_a_warning() {
        for (entries, words) in [
            ("{name: v2, image: 'a:2.0'}, {name: V2, image: 'a:2.1'}", "[1]: an earlier entry has a:2.0"),
            ("{name: v2, height: 5}, {name: v2, height: 6}", "[1]: an earlier entry has another height"),
            ("{name: v2, image: 'host:5000/a'}", "[0]: a pod may get any release"),
            ("{name: v2, image: 'a:2.0', height: 5}, {name: v2, image: 'b:latest@sha256:0a'}", "0 warnings"),
        ] {
            let report = check_network(&format!("declaredUpgrades: [{entries}]"), "");
            assert!(report.contains(words), "{report}");
        }
    }

    #[test]
    fn rule_with_the_name_of_a_preset_rule_and_no_prefix_gets_a_warning() {
        for (rules, words) in [
            ("{name: stalled, signal: head, stalled: {}, for: 15m}", "the rule preset/stalled applies as well"),
            ("{name: preset/stalled, signal: head, stalled: {}, for: 15m}", "0 warnings"),
            ("{name: stalled, signal: head, stalled: {}}, {name: preset/stalled, disabled: true}", "0 warnings"),
            (
                "{name: lonely, signal: peers, below: 5}, {name: preset/lonely, signal: peers, below: 1}",
                "0 warnings",
            ),
        ] {
            let report = check_rules(rules);
            assert!(report.contains(words), "{rules}: {report}");
        }
    }

    #[test]
    fn key_in_the_address_of_a_reference_is_an_error_that_does_not_repeat_it() {
        const KEY: &str = "0123456789abcdef0123456789abcdef";
        for (addresses, words) in [
            (format!("url: 'https://rpc.example.org/v2/{KEY}'"), "[0].url: its path seems"),
            (
                format!("url: 'https://rpc.example.org', rest: 'https://a.example.org/{KEY}/'"),
                "[0].rest: its path",
            ),
        ] {
            let report = check_network(&format!("references: [{{name: a, {addresses}}}]"), "");
            assert!(report.contains(words) && report.contains("1 finding") && !report.contains(KEY), "{report}");
        }
    }
}
