//! What a Hermes serves, from its configuration, its API and its metrics, and what protects it.

mod api;
mod chain;
mod source;
mod standby;
mod upstream;

use mainstay_core::client::{Software, list_config_maps, list_containers};
use mainstay_resources::policy::PortName;
use serde_json::{Map, Value, json};

use super::{
    Fact, Inventory, Workload,
    examine::Component,
    objects::{name_of, read_image_tag},
    text,
};
use chain::RelayedChain;
pub(crate) use source::write_source;
pub(crate) use standby::{select_with_standby, write_standby_commands};
pub(crate) use upstream::{choose_upstreams, describe_upstreams, write_upstream_service};

#[derive(Clone, Debug, Default)]
pub(crate) struct Relayer {
    pub chains: Vec<RelayedChain>,
    /// The port of its REST API, if Mainstay can reach that.
    api: Option<PortName>,
    /// The minor and the patch number of its release 1.x, if that is known.
    release: Option<[u64; 2]>,
}

impl Relayer {
    /// Whether it shows a gauge to one scrape only.
    fn drains_gauges(&self) -> bool {
        self.release >= Some([13, 2])
    }

    /// The port at which it can be asked to clear its packets.
    fn find_clearing_port(&self) -> Option<&PortName> {
        self.api.as_ref().filter(|_| self.release.is_none_or(|release| release >= [7, 0]))
    }

    fn has_channels(&self) -> bool {
        self.chains.iter().filter(|chain| !chain.channels.is_empty()).count() > 1
    }
}

/// Completes what the relayers have answered. Takes their standbys out of the list, and returns those.
pub(crate) fn prepare<'a>(inventory: &Inventory, components: &mut Vec<Component<'a>>) -> Vec<&'a Workload> {
    let standbys = standby::take_standbys(components);
    for component in components.iter_mut().filter(|component| component.guess.software == Software::Hermes) {
        let mut relayer = component.relayer.take().unwrap_or_default();
        let is_answered = !relayer.chains.is_empty();
        if !is_answered {
            relayer.chains = read_config_file(inventory, component);
            relayer.release = read_release(component);
            let is_enabled = component.container.settings.find_enabled(&["rest-enabled"]).is_some();
            relayer.api =
                component.find_hermes_api().filter(|_| is_enabled).map(|port| component.workload.name_port(&port));
        }
        if let Some(answer) = &component.answer {
            let unlisted = answer.chains.iter().filter(|_| relayer.chains.is_empty());
            let unlisted: Vec<_> = unlisted.filter_map(|id| RelayedChain::read(&json!({"id": id}))).collect();
            relayer.chains.extend(unlisted);
            relayer.chains.iter_mut().for_each(|chain| chain.note_metrics(answer));
        }
        for chain in &mut relayer.chains {
            chain.resolve_endpoint(inventory, &component.workload.namespace);
        }
        if is_answered || (component.chains.is_none() && !relayer.chains.is_empty()) {
            let ids = relayer.chains.iter().map(|chain| chain.id.clone()).collect();
            component.chains =
                Some(if is_answered { Fact::answered(ids) } else { Fact::guessed(ids, "its configuration") });
        }
        component.relayer = Some(relayer);
    }
    standbys
}

fn read_release(component: &Component<'_>) -> Option<[u64; 2]> {
    let mut containers = list_containers(&component.workload.pod_spec);
    let tag = read_image_tag(containers.find(|container| container["name"] == *component.container.name)?)?;
    read_version(tag.trim_start_matches('v').strip_prefix("1.")?)
}

/// From `13.2` or `13.2-rc1`.
fn read_version(text: &str) -> Option<[u64; 2]> {
    let mut numbers = text.split(['.', '-', '+']).map(str::parse);
    Some([numbers.next()?.ok()?, numbers.next()?.ok()?])
}

/// The chains in a `ConfigMap` that its container mounts.
fn read_config_file(inventory: &Inventory, component: &Component<'_>) -> Vec<RelayedChain> {
    let spec = &component.workload.pod_spec;
    let own = list_containers(spec).filter(|container| container["name"] == *component.container.name);
    let mounted: Vec<_> = own.flat_map(|container| list_config_maps(container, spec).0).collect();
    let maps = inventory.list("ConfigMap", &component.workload.namespace).iter();
    let maps = maps.filter(|map| mounted.contains(&name_of(map)));
    let files = maps.filter_map(|map| map["data"].as_object()).flat_map(Map::values);
    files.map(|file| RelayedChain::read_file(text(file))).find(|chains| !chains.is_empty()).unwrap_or_default()
}

/// The steps of a component that serve a relayer. `is_upstream`: whether one gets a single pod of it.
pub(crate) fn list_steps(
    component: &Component<'_>,
    standbys: &[&Workload],
    is_upstream: bool,
) -> Map<String, Value> {
    let api = component.relayer.as_ref().and_then(Relayer::find_clearing_port);
    let steps = [
        ("switchUpstream", is_upstream.then(|| json!({}))),
        ("clearPackets", api.map(|port| json!({"port": port}))),
        ("standby", standby::describe_step(component, standbys)),
    ];
    steps.into_iter().filter_map(|(name, step)| Some((name.to_owned(), step?))).collect()
}

impl Component<'_> {
    /// The port of its API, if that is asked in place of its metrics: they are off, or each scrape takes gauges away from the
    /// user's Prometheus. The chains have to show its work then.
    pub fn find_api_without_metrics(&self) -> Option<&PortName> {
        let relayer = self.relayer.as_ref()?;
        let lacks_metrics = self.answer.is_none() && self.silence.is_some();
        relayer.api.as_ref().filter(|_| relayer.has_channels() && (relayer.drains_gauges() || lacks_metrics))
    }
}
