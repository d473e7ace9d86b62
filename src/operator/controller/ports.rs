//! Finds the port of a source that does not answer. It is used if the policy names none, and else only reported.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use mainstay_core::{
    fleet::{PortSearch, SearchedPod},
    policy::{Policy, Source},
    signal::Signal,
};
use mainstay_resources::{
    NodeHealthPolicy,
    policy::{LearnedPort, PortName},
};
use mainstay_telemetry::{AnySource, Source as _, Target};

use super::context::Context;

/// Pauses between two searches. They grow, since most pods without an answer are still starting.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const LONGEST_PAUSE: Duration = Duration::from_secs(120);

/// By the uid of the policy and the name of the source.
pub type FoundPorts = BTreeMap<(String, String), FoundPort>;

#[derive(Clone, Debug)]
pub struct FoundPort {
    /// The port that did not answer.
    instead_of: PortName,
    port: PortName,
}

/// Ends when a port is found.
pub(super) async fn search(ctx: Arc<Context>, search: PortSearch) {
    let Some(instead_of) = search.source.kind.port().cloned() else { return };
    let mut pause = FIRST_PAUSE;
    loop {
        for pod in &search.pods {
            for port in &pod.to_try {
                if answers(&ctx, &search, pod, port).await {
                    let key = (search.policy, search.source.name);
                    ctx.known.found_ports.lock().insert(key, FoundPort { instead_of, port: port.clone() });
                    return;
                }
            }
        }
        tokio::time::sleep(pause).await;
        pause = LONGEST_PAUSE.min(2 * pause);
    }
}

/// Any page of metrics is reachable, so a value of the expected software has to be among the answers.
async fn answers(ctx: &Context, search: &PortSearch, pod: &SearchedPod, port: &PortName) -> bool {
    let (network, kind) = (&search.network, search.source.kind.clone().at_port(port.clone()));
    let target = Target {
        ip: pod.ip,
        ports: &pod.declared,
        chain_id: &network.chain_id,
        family: network.family,
        references: &[],
    };
    let source = AnySource::at(target, &Source { kind, ..search.source.clone() }, &ctx.probes);
    let Some(mut source) = source else { return false };
    let poll = source.poll(ctx.clock.as_ref(), &[]).await;
    let mut values = poll.values.iter().filter(|(_, value)| value.is_ok());
    poll.whole(Signal::Reachable) == Some(1)
        && values.any(|(signal, _)| !matches!(signal, Signal::Reachable | Signal::RpcLatency))
}

/// Forgets the ports of deleted policies, and each finding about a written port once nothing is searched for it.
pub(super) fn forget_outdated(ctx: &Context, policies: &[Arc<NodeHealthPolicy>], searches: &[PortSearch]) {
    ctx.known.found_ports.lock().retain(|(uid, source), found| {
        let is_searched = |of: &PortSearch| {
            (&of.policy, &of.source.name, of.source.kind.port()) == (uid, source, Some(&found.instead_of))
        };
        let policy = policies.iter().find(|policy| policy.metadata.uid.as_ref() == Some(uid));
        policy.is_some_and(|policy| !has_written_port(policy, source) || searches.iter().any(is_searched))
    });
}

fn has_written_port(object: &NodeHealthPolicy, source: &str) -> bool {
    object.spec.telemetry.iter().any(|written| written.name == source && written.port().is_some())
}

/// The stored ports count, so that all replicas poll the same, and because none can be found while the pods hang. Those of
/// this process count where none is stored, or where the stored one has failed.
pub(super) fn list_learned(ctx: &Context, object: &NodeHealthPolicy, policy: &Policy) -> Vec<LearnedPort> {
    let (found, stored) =
        (ctx.known.found_ports.lock(), object.status.as_ref().map(|status| &status.learned_ports));
    let left_out = policy
        .sources
        .iter()
        .filter(|source| !has_written_port(object, &source.name) && policy.may_learn_port(&source.kind));
    let learned = left_out.filter_map(|source| {
        let stored = stored.into_iter().flatten().find(|of| of.source == source.name).map(|of| &of.port);
        let own = found.get(&(policy.id.uid.clone(), source.name.clone()));
        let own = own.filter(|own| stored.is_none_or(|stored| *stored == own.instead_of));
        let port = own.map(|own| &own.port).or(stored)?;
        Some(LearnedPort { source: source.name.clone(), port: port.clone() })
    });
    learned.collect()
}

pub(super) fn with_learned(ctx: &Context, object: &NodeHealthPolicy, mut policy: Policy) -> Policy {
    for learned in list_learned(ctx, object, &policy) {
        if let Some(source) = policy.sources.iter_mut().find(|source| source.name == learned.source) {
            source.kind = source.kind.clone().at_port(learned.port);
        }
    }
    policy
}

/// One sentence for each written port that has never answered, while another does.
pub(super) fn describe_mismatches(ctx: &Context, object: &NodeHealthPolicy, policy: &Policy) -> Vec<String> {
    let found = ctx.known.found_ports.lock();
    let written = policy.sources.iter().filter(|source| has_written_port(object, &source.name));
    let sentences = written.filter_map(|Source { name, .. }| {
        let FoundPort { instead_of, port } = found.get(&(policy.id.uid.clone(), name.clone()))?;
        Some(format!(
            "spec.telemetry[{name}]: port {instead_of} has never answered, and port {port} does: write `port: {port}`, or \
             leave it out"
        ))
    });
    sentences.collect()
}
