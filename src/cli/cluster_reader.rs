//! The objects of a cluster as a user may read them: the source of `mainstay status` and `mainstay dashboard`.

use std::{
    collections::BTreeSet,
    fmt::Debug,
    sync::{Arc, Mutex},
};

use futures::join;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client, ResourceExt, api::ListParams, core::NamespaceResourceScope};
use mainstay_analysis::incidents::History;
use mainstay_core::signal::text;
use mainstay_operator::{cluster::STOP_ANNOTATION, dashboard::State};
use mainstay_resources::{FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, SHARD};
use serde::de::DeserializeOwned;

use super::{api_server, leaders::explain_missing_leader, namespaces::scope_api, program, stop};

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
    fn take<K: Clone + DeserializeOwned + Debug>(
        &mut self,
        kind: &str,
        listed: kube::Result<kube::api::ObjectList<K>>,
    ) -> Vec<Arc<K>> {
        match listed {
            Ok(list) => list.items.into_iter().map(Arc::new).collect(),
            Err(error) => {
                self.note(kind, &error);
                Vec::new()
            }
        }
    }

    fn note(&mut self, kind: &str, error: &kube::Error) {
        self.notes.push(format!("{kind} are not shown: {}", api_server::reason(error)));
    }
}

impl ClusterReader {
    pub fn new(client: Client, namespace: Option<String>) -> Self {
        Self { client, namespace, history: Arc::default() }
    }

    fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
    {
        scope_api(&self.client, self.namespace.as_deref())
    }

    /// With the error of the policies, without which nothing is known.
    pub async fn read(&self) -> (State, Option<kube::Error>) {
        // From the cache of the API server, which is at most seconds old.
        let all = ListParams::default().match_any();
        let (networks, policies, remediations, groups, maps) = (
            Api::<Network>::all(self.client.clone()),
            self.api::<NodeHealthPolicy>(),
            self.api::<NodeRemediation>(),
            self.api::<FailoverGroup>(),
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
        let mut banners = Vec::new();
        for map in &maps {
            let (namespace, name) = (map.namespace().unwrap_or_default(), map.name_any());
            let Some(installation) = stop::stopped_by(&name) else { continue };
            if let Some(why) = map.annotations().get(STOP_ANNOTATION) {
                banners.push(format!(
                    "Emergency stop of {namespace}/{installation}: {}. No pod is touched until `{} resume -n {namespace}`.",
                    text::line(why), program::name()
                ));
            }
            let shards: BTreeSet<_> =
                networks.iter().filter_map(|of| Some(of.labels().get(SHARD)?.as_str())).collect();
            match explain_missing_leader(&self.client, (&namespace, installation), &Vec::from_iter(shards)).await {
                Ok(banner) => banners.extend(banner),
                Err(error) => lists.note("Leaders", &error),
            }
        }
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
        let state = State {
            now: Timestamp::now(),
            networks,
            policies,
            remediations: lists.take("Remediations", remediations),
            groups: lists.take("Failover groups", groups),
            banners,
            notes: lists.notes,
            history: Arc::clone(&self.history),
            ..State::default()
        };
        (state, failure)
    }
}
