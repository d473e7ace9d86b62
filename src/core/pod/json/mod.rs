//! Reads pods from the API's JSON into the small [`PodView`], without the tens of kilobytes that Mainstay does not need.

use std::{cmp::Reverse, collections::BTreeMap};

use mainstay_resources::{
    IGNORE, IN_ROTATION, PINNED_IMAGES, ROTATED_AT, ROTATED_BY, SERVING_SINCE, SERVING_UNTIL,
};
use serde::{Deserialize, Deserializer};

use crate::{
    pod::{Gate, PinnedImages, PodView, readiness},
    signal::{
        Server,
        kubernetes::{Ending, KnownExit, recognise},
        text::first_chars,
    },
};

mod details;
mod raw;

/// The default grace period of Kubernetes (seconds).
pub const DEFAULT_GRACE: u64 = 30;
/// The kubelet may note that a container is not ready only after it has started it again (seconds).
const UNREADY_WITHIN: i64 = 60;
/// Limits on the memory per pod.
const MOST_PORTS: usize = 64;
const LONGEST_REASON: usize = 64;

impl<'de> Deserialize<'de> for PodView {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        raw::Pod::deserialize(deserializer).map(Self::from)
    }
}

impl From<raw::Pod> for PodView {
    fn from(mut pod: raw::Pod) -> Self {
        note_pinned_images(&mut pod);
        let details = details::read(&pod);
        let raw::Pod { metadata, spec, status } = pod;
        let says_ignore = |map: &BTreeMap<String, String>| map.get(IGNORE).is_some_and(|value| value == "true");
        let ports = ports(&spec);
        let grace = metadata.deletion_grace_period_seconds.or(spec.termination_grace_period_seconds);
        let gate = declared_gate(&spec, &status);
        let (rotated_by, rotated_at) = last_turned(&metadata, gate, &status).unzip();
        let ready = ready(&spec, gate, &status);
        let (last_exit, exited_at, known_exit) = last_exit(&status);
        let time = |annotation| metadata.annotations.get(annotation)?.parse().ok().map(Server);
        Self {
            serving_since: time(SERVING_SINCE),
            serving_until: time(SERVING_UNTIL),
            ignored: says_ignore(&metadata.labels) || says_ignore(&metadata.annotations),
            gate,
            rotated_by: rotated_by.unwrap_or_default(),
            rotated_at: rotated_at.flatten(),
            owner: metadata.owner_references.into_iter().find_map(raw::OwnerReference::workload),
            replica: None,
            created: metadata.creation_timestamp.map(|time| Server(time.as_millisecond())),
            namespace: metadata.namespace,
            name: metadata.name,
            uid: metadata.uid,
            resource_version: metadata.resource_version,
            labels: metadata.labels,
            ip: status.pod_ip.clone(),
            node: spec.node_name,
            host_network: spec.host_network,
            ports,
            images: spec
                .containers
                .iter()
                .chain(&spec.init_containers)
                .map(|container| container.image.clone())
                .collect(),
            terminating: metadata.deletion_timestamp.is_some(),
            deleted_by: metadata.deletion_timestamp.map(|time| Server(time.as_millisecond())),
            grace: grace.map_or(DEFAULT_GRACE, |seconds| u64::try_from(seconds).unwrap_or(0)),
            started: status.start_time.map(|time| Server(time.as_millisecond())),
            running_since: running_since(&status),
            ready,
            was_ready: was_ready(&status),
            restarts: status.containers().map(|container| container.restart_count).sum(),
            waiting_reason: waiting_reason(&status),
            last_exit,
            fatal_exit: known_exit.is_some_and(KnownExit::is_fatal) && !ready,
            exited_at,
            known_exit,
            finished: matches!(status.phase.as_str(), "Succeeded" | "Failed"),
            phase: status.phase,
            details,
        }
    }
}

fn note_pinned_images(pod: &mut raw::Pod) {
    let Some(annotation) = pod.metadata.annotations.get(PINNED_IMAGES) else { return };
    let pins = PinnedImages::parse(Some(annotation));
    for container in &mut pod.spec.containers {
        container.image = pins.unpin(&container.name, &container.image).into();
    }
    for status in &mut pod.status.container_statuses {
        status.restarted_by = pins.find_restart(&status.name, status.restart_count).map(Into::into);
    }
}

/// The state of our readiness gate, if the pod declares it. Otherwise the condition has no effect.
fn declared_gate(spec: &raw::Spec, status: &raw::Status) -> Option<Gate> {
    let declares = spec.readiness_gates.iter().any(|gate| gate.condition_type == IN_ROTATION);
    declares.then(|| Gate::of(status.condition(IN_ROTATION).map(|condition| condition.status.as_str())))
}

/// Who last changed the pod's rotation, and when. With a label this is in annotations, with a readiness gate in the
/// condition itself.
fn last_turned(
    metadata: &raw::Metadata,
    gate: Option<Gate>,
    status: &raw::Status,
) -> Option<(String, Option<Server>)> {
    if gate.is_some() && !metadata.labels.contains_key(IN_ROTATION) {
        let condition = status.condition(IN_ROTATION)?;
        let (by, at) = readiness::teller(&condition.reason, &condition.message)?;
        return Some((first_chars(&by, LONGEST_REASON).to_owned(), Some(at)));
    }
    let at = metadata.annotations.get(ROTATED_AT).and_then(|at| at.parse().ok()).map(Server);
    Some((
        metadata.annotations.get(ROTATED_BY).map_or_default(|by| first_chars(by, LONGEST_REASON).to_owned()),
        at,
    ))
}

/// Whether the pod is ready. While our own readiness gate is closed the kubelet never reports that, so the containers and
/// the other gates decide.
fn ready(spec: &raw::Spec, gate: Option<Gate>, status: &raw::Status) -> bool {
    if gate.is_none_or(|gate| gate == Gate::Open) {
        return status.says("Ready");
    }
    let mut others = spec.readiness_gates.iter().map(|gate| &gate.condition_type).filter(|of| *of != IN_ROTATION);
    status.says("ContainersReady") && others.all(|of| status.says(of))
}

fn was_ready(status: &raw::Status) -> bool {
    let unready = status.condition("ContainersReady").filter(|condition| condition.status == "False");
    let Some(until) = unready.and_then(|condition| condition.last_transition_time) else { return false };
    let ran_before = |container: &raw::ContainerStatus| {
        let started = container.state.running.as_ref().and_then(|running| running.started_at);
        started.is_some_and(|at| until.as_second() - at.as_second() > UNREADY_WITHIN)
    };
    // Init containers that have not ended are sidecars.
    let mut sidecars = status.init_container_statuses.iter().filter(|of| of.state.terminated.is_none());
    !status.container_statuses.is_empty()
        && status.container_statuses.iter().all(ran_before)
        && sidecars.all(ran_before)
}

fn ports(spec: &raw::Spec) -> Vec<(Option<String>, u16)> {
    let sidecars = spec.init_containers.iter().filter(|container| container.restart_policy == "Always");
    let declared = spec.containers.iter().chain(sidecars).flat_map(|container| &container.ports);
    declared
        .filter(|port| matches!(port.protocol.as_str(), "" | "TCP"))
        .map(|port| (port.name.clone(), port.number))
        .take(MOST_PORTS)
        .collect()
}

fn running_since(status: &raw::Status) -> Option<Server> {
    let start = |container: &raw::ContainerStatus| container.state.running.as_ref()?.started_at;
    let restarted = status.container_statuses.iter().filter(|container| container.restarted_by.is_some());
    let since =
        restarted.filter_map(start).max().or_else(|| status.container_statuses.iter().filter_map(start).min());
    since.map(|time| Server(time.as_millisecond()))
}

/// The most informative waiting reason: almost every container waits briefly before it starts.
fn waiting_reason(status: &raw::Status) -> String {
    let waiting = status.containers().filter_map(|container| container.state.waiting.as_ref());
    let rank = |reason: &str| match reason {
        "CrashLoopBackOff" => 0,
        "ContainerCreating" | "PodInitializing" => 2,
        _ => 1,
    };
    let worst = waiting.map(|waiting| waiting.reason.as_str()).min_by_key(|reason| rank(reason));
    first_chars(worst.unwrap_or_default(), LONGEST_REASON).to_owned()
}

/// The last exit of a container. Successful init containers are ignored, because they always end.
fn last_exit(status: &raw::Status) -> (String, Option<Server>, Option<&'static KnownExit>) {
    let ends = |container: &raw::ContainerStatus| {
        let ends = [container.state.terminated.clone(), container.last_state.terminated.clone()];
        let image = container.image.clone();
        ends.into_iter().flatten().map(move |end| (end, image.clone()))
    };
    let main = status.container_statuses.iter().flat_map(ends);
    let init = status.init_container_statuses.iter().flat_map(ends).filter(|(end, _)| end.exit_code != 0);
    let Some((end, image)) = main.chain(init).min_by_key(|(end, _)| Reverse(end.finished_at)) else {
        return (String::new(), None, None);
    };
    let known =
        recognise(&Ending { code: end.exit_code, reason: &end.reason, message: &end.message, image: &image });
    let text = format!("{} (exit {})", first_chars(&end.reason, LONGEST_REASON), end.exit_code);
    let text =
        known.filter(|exit| exit.is_fatal()).map_or(text.clone(), |exit| format!("{text}: {}", exit.meaning));
    (text, end.finished_at.map(|at| Server(at.as_millisecond())), known)
}

#[cfg(test)]
mod tests;
