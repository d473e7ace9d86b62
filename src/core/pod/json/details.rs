//! Reads [`PodDetails`].

use mainstay_resources::{EXPECT_DUTIES, PREPARE_CONTAINER, PULL_CONTAINER, ResyncReport, Size};
use serde_json::Value;

use super::raw;
use crate::{
    client::items,
    pod::{ContainerView, PodDetails, PullState, is_labelled_as_signer, is_pull_failure},
    signal::{Server, text},
};

/// Set by the admission controller of the `VerticalPodAutoscaler`.
const AUTOSCALED: &str = "vpaUpdates";
const HOSTNAME: &str = "kubernetes.io/hostname";

pub(super) fn read(pod: &raw::Pod) -> PodDetails {
    let raw::Pod { metadata, spec, status } = pod;
    let sidecars = spec.init_containers.iter().filter(|container| container.restart_policy == "Always");
    let running = || spec.containers.iter().chain(sidecars.clone());
    let mounts = || running().flat_map(|container| &container.volume_mounts);
    let writes_to = |volume: &raw::Volume| mounts().any(|mount| mount.name == volume.name && !mount.read_only);
    let tie_to_machine = if spec.node_selector.contains_key(HOSTNAME) {
        Some("its nodeSelector names the machine")
    } else if spec.volumes.iter().any(|volume| volume.shared.is_some() && writes_to(volume)) {
        Some("it writes to a volume that several machines can mount, and its former process may still run")
    } else {
        let is_local = spec.volumes.iter().any(|volume| volume.host_path.is_some() && writes_to(volume));
        is_local.then_some("it writes to a hostPath volume, which stays on the machine")
    };
    let claim = |volume: &raw::Volume| {
        Some((volume.name.clone(), volume.persistent_volume_claim.as_ref()?.claim_name.clone()))
    };
    let prepared = status.init_container_statuses.iter().find(|of| of.name == PREPARE_CONTAINER);
    let report: Option<Box<ResyncReport>> =
        prepared.and_then(|init| serde_json::from_str(&init.state.terminated.as_ref()?.message).ok());
    let refusal = status.condition("PodResizePending").filter(|of| of.status == "True");
    let pulls = spec.ephemeral_containers.iter().filter(|container| container.name.starts_with(PULL_CONTAINER));
    // A collected list has room for four, and most pods have one or two.
    let mut containers = Vec::with_capacity(running().count());
    containers.extend(running().map(|container| view(container, pod)));
    let inits = spec.init_containers.iter().filter(|_| status.phase == "Pending");
    PodDetails {
        containers,
        failing_init: inits.map(|init| view(init, pod)).find(|init| init.failed_at.is_some()).map(Box::new),
        claims: spec.volumes.iter().filter_map(claim).collect(),
        shows_keys: spec.setup.signing.is_some()
            || report.as_ref().is_some_and(|report| report.signs.is_some())
            || is_labelled_as_signer(&metadata.labels),
        expects_no_duties: metadata
            .annotations
            .get(EXPECT_DUTIES)
            .is_some_and(|value| value.eq_ignore_ascii_case("false")),
        setup: spec.setup.clone(),
        tie_to_machine,
        is_pinned: spec.node_selector.contains_key(HOSTNAME) || names_one_machine(&spec.affinity.of_node),
        is_autoscaled: metadata.annotations.contains_key(AUTOSCALED),
        resize_refusal: refusal.map(|of| text::line(text::first_chars(&of.message, 200))),
        prepares: spec.init_containers.iter().any(|container| container.name == PREPARE_CONTAINER),
        resync_report: report,
        pulls: pulls.map(|container| (container.image.clone(), pull_state(container, status))).collect(),
    }
}

/// Its terms are alternatives, so each has to name the same machine.
fn names_one_machine(affinity: &Value) -> bool {
    let terms = items(&affinity["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"]);
    let mut machines = terms.iter().map(|term| {
        let mut rules = items(&term["matchExpressions"]).iter().chain(items(&term["matchFields"]));
        let is_name = |rule: &&Value| {
            (rule["key"] == HOSTNAME || rule["key"] == "metadata.name") && rule["operator"] == "In"
        };
        rules.find(is_name).map(|rule| items(&rule["values"])).filter(|values| values.len() == 1)
    });
    machines.next().flatten().is_some_and(|first| machines.all(|other| other == Some(first)))
}

/// The container never runs. Any other failure than that of the pull comes after the pull.
fn pull_state(container: &raw::Container, status: &raw::Status) -> PullState {
    let Some(own) = status.ephemeral_container_statuses.iter().find(|of| of.name == container.name) else {
        return PullState::Pulling;
    };
    match own.state.waiting.as_ref().map(|waiting| waiting.reason.as_str()) {
        Some(reason) if is_pull_failure(reason) => PullState::Failed(text::excerpt(reason.as_bytes())),
        Some("" | "ContainerCreating" | "PodInitializing") => PullState::Pulling,
        _ => PullState::Pulled,
    }
}

fn view(container: &raw::Container, raw::Pod { spec, status, .. }: &raw::Pod) -> ContainerView {
    let is_lasting =
        |of: &&raw::Volume| of.persistent_volume_claim.is_some() || of.host_path.is_some() || of.shared.is_some();
    let writes_to = |volume: &raw::Volume| {
        container.volume_mounts.iter().any(|mount| mount.name == volume.name && !mount.read_only)
    };
    let own = status.containers().find(|of| of.name == container.name);
    let time = |at: jiff::Timestamp| Server(at.as_millisecond());
    let end = own.and_then(|of| of.state.terminated.as_ref().or(of.last_state.terminated.as_ref()));
    let failure = end.filter(|end| end.exit_code != 0);
    // containerd gives a container that it could not start the year 1970.
    let start_of = |end: &raw::Terminated| end.started_at.filter(|at| at.as_second() > 0).or(end.finished_at);
    let size = |quantity: &Value| quantity.as_u64().map(Size).or_else(|| quantity.as_str()?.parse().ok());
    ContainerView {
        name: container.name.clone(),
        image: container.image.clone(),
        running_image: own
            .map_or_default(|own| if own.image_id.is_empty() { own.image.clone() } else { own.image_id.clone() }),
        restarted_by: own.and_then(|own| own.restarted_by.clone()),
        is_sidecar: container.restart_policy == "Always",
        ports: container.ports.iter().map(|port| port.number).take(super::MOST_PORTS).collect(),
        memory_limit: size(&container.resources.limits.memory),
        memory_request: size(&container.resources.requests.memory),
        running_since: own.and_then(|of| of.state.running.as_ref()?.started_at).map(time),
        failed_at: failure.and_then(|end| end.finished_at).map(time),
        failed_start: failure.and_then(start_of).map(time),
        exits: own.map_or(0, |own| {
            own.restart_count.saturating_add((own.state.running.is_none() && end.is_some()).into())
        }),
        exit_code: failure.map(|end| end.exit_code),
        run_before_signal: end
            .filter(|end| matches!(end.exit_code, 0 | 137 | 143) && end.reason != "OOMKilled")
            .and_then(|end| end.finished_at?.duration_since(start_of(end)?).try_into().ok()),
        liveness_probe: container.liveness_probe.clone(),
        startup_probe: container.startup_probe.clone(),
        has_stop_hook: container.lifecycle.pre_stop.is_some(),
        written_claims: spec
            .volumes
            .iter()
            .filter(|volume| volume.persistent_volume_claim.is_some())
            .zip(0..u32::BITS)
            .filter(|(volume, _)| writes_to(volume))
            .map(|(_, place)| 1 << place)
            .sum(),
        stores_data: spec.volumes.iter().filter(is_lasting).any(writes_to),
        was_killed_for_memory: failure.is_some_and(|end| end.reason == "OOMKilled"),
    }
}
