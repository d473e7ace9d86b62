//! The objects of a cluster as a user may read them: the source of `mainstay status` and `mainstay dashboard`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::join;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api, Client, ResourceExt,
    api::{ListParams, ObjectList},
    core::PartialObjectMeta,
};
use mainstay_analysis::incidents::History;
use mainstay_core::signal::text;
use mainstay_operator::{cluster::STOP_ANNOTATION, dashboard::State};
use mainstay_resources::{FailoverGroup, Network, NetworkLedger, NodeHealthPolicy, NodeRemediation, SHARD};
use parking_lot::Mutex;

use super::{
    api_server,
    empty_services::explain_empty_services,
    leaders::{explain_missing_leader, read_stop},
    namespaces::scope_api,
    program, stop,
};

pub struct ClusterReader {
    client: Client,
    /// `None`: all namespaces.
    namespace: Option<String>,
    history: Arc<Mutex<History>>,
}

/// What a list of all kinds may lack.
struct Lists {
    notes: Vec<String>,
}

impl Lists {
    /// A kind that may not be listed is left out, and a note says so.
    fn take<K: Clone>(&mut self, kind: &str, listed: kube::Result<ObjectList<K>>) -> Vec<Arc<K>> {
        let listed = listed.inspect_err(|error| self.note(kind, error));
        listed.into_iter().flatten().map(Arc::new).collect()
    }

    fn note(&mut self, kind: &str, error: &kube::Error) {
        self.notes.push(format!("{kind} are not shown: {}", api_server::reason(error)));
    }
}

impl ClusterReader {
    pub fn new(client: Client, namespace: Option<String>) -> Self {
        Self { client, namespace, history: Arc::default() }
    }

    /// The warnings about missing leaders, and about emergency stops.
    async fn read_installations(
        &self,
        maps: &[Arc<PartialObjectMeta<ConfigMap>>],
        networks: &[Arc<Network>],
        lists: &mut Lists,
    ) -> (Vec<String>, Vec<String>) {
        let of_map = |map: &Arc<PartialObjectMeta<ConfigMap>>| {
            let installation = format!("{}/{}", map.namespace()?, stop::stopped_by(&map.name_any())?);
            Some((installation, map.annotations().get(STOP_ANNOTATION).cloned()))
        };
        let mut installations: BTreeMap<_, _> = maps.iter().filter_map(of_map).collect();
        if installations.is_empty() && !networks.is_empty() {
            // An uninstall leaves only the ledgers to name it.
            let ledgers = Api::<NetworkLedger>::all(self.client.clone()).list(&ListParams::default()).await;
            installations.extend(ledgers.into_iter().flatten().map(|ledger| (ledger.spec.installation, None)));
        }
        let shards: BTreeSet<_> =
            networks.iter().filter_map(|of| Some(of.labels().get(SHARD)?.as_str())).collect();
        let (shards, mut leaders, mut stops) = (Vec::from_iter(shards), Vec::new(), Vec::new());
        for (installation, why) in installations {
            let Some(of @ (namespace, _)) = installation.split_once('/') else { continue };
            let (on_lease, leader) =
                join!(read_stop(&self.client, of), explain_missing_leader(&self.client, of, &shards));
            stops.extend(why.or(on_lease).map(|why| {
                format!(
                    "Emergency stop of {installation}: {}. No pod is touched until `{} resume -n {namespace}`.",
                    text::line(&why),
                    program::name()
                )
            }));
            match leader {
                Ok(warning) => leaders.extend(warning),
                Err(error) => lists.note("Leaders", &error),
            }
        }
        (leaders, stops)
    }

    /// With the error of the policies, without which nothing is known.
    pub async fn read(&self) -> (State, Option<kube::Error>) {
        // From the cache of the API server, which is at most seconds old.
        let all = ListParams::default().match_any();
        let (networks, policies, remediations, groups, maps) = (
            Api::<Network>::all(self.client.clone()),
            scope_api::<NodeHealthPolicy>(&self.client, self.namespace.as_deref()),
            scope_api::<NodeRemediation>(&self.client, self.namespace.as_deref()),
            scope_api::<FailoverGroup>(&self.client, self.namespace.as_deref()),
            Api::<ConfigMap>::all(self.client.clone()),
        );
        let stops = ListParams::default().labels(stop::SELECTOR);
        let (networks, policies, remediations, groups, maps) = join!(
            networks.list(&all),
            policies.list(&all),
            remediations.list(&all),
            groups.list(&all),
            maps.list_metadata(&stops),
        );
        let mut lists = Lists { notes: Vec::new() };
        let mut networks = lists.take("Networks", networks);
        let maps = lists.take("Emergency stops and leaders", maps);
        let (mut alarms, stops) = self.read_installations(&maps, &networks, &mut lists).await;
        let (policies, failure): (Vec<_>, _) = match policies {
            Ok(list) => (list.items.into_iter().map(Arc::new).collect(), None),
            Err(error) => {
                lists.note("Policies", &error);
                (Vec::new(), Some(error))
            }
        };
        if let Some(namespace) = &self.namespace {
            let is_used = |name: String| policies.iter().any(|of: &Arc<NodeHealthPolicy>| of.spec.network == name);
            networks.retain(|of| of.spec.allowed_namespaces.contains(namespace) || is_used(of.name_any()));
        }
        // A user who may not list Services gets no note about that each time.
        let empty = explain_empty_services(&self.client, self.namespace.as_deref(), &policies).await;
        alarms.extend(empty.unwrap_or_default());
        let state = State {
            now: Timestamp::now(),
            networks,
            policies,
            remediations: lists.take("Remediations", remediations),
            groups: lists.take("Failover groups", groups),
            has_alarm: !alarms.is_empty(),
            banners: [alarms, stops].concat(),
            notes: lists.notes,
            history: Arc::clone(&self.history),
            ..State::default()
        };
        (state, failure)
    }
}
