//! The objects of a cluster as a user may read them: the source of `mainstay status` and `mainstay dashboard`.

use std::{
    collections::BTreeSet,
    fmt::Debug,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{future::BoxFuture, join};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::{Api, Client, ResourceExt, api::ListParams, core::NamespaceResourceScope};
use mainstay_core::signal::text;
use mainstay_operator::{
    cluster::STOP_ANNOTATION,
    dashboard::{Details, Filter, Source, State, TargetRow},
};
use mainstay_resources::{FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, SHARD};
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;

use super::{api_server, leaders::explain_missing_leader, namespaces::scope_api, program, stop};

/// How often the objects are read while a page is open.
const EVERY: Duration = Duration::from_secs(3);
/// How often the pods of the operator are looked up.
const PODS_EVERY: Duration = Duration::from_secs(60);
const PORT: u16 = 8080;

/// The namespace and the name of a pod.
type Operator = (String, String);

pub struct ClusterReader {
    client: Client,
    /// `None`: all namespaces.
    namespace: Option<String>,
    state: Mutex<Option<(Instant, Arc<State>)>>,
    /// The pods of the operator, each with its namespace.
    operators: Mutex<Option<(Instant, Vec<Operator>)>>,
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
        Self { client, namespace, state: Mutex::default(), operators: Mutex::default() }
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
            ..State::default()
        };
        (state, failure)
    }

    /// Asks the operator for the latest values of a target, through the API server.
    async fn ask(&self, namespace: &str, policy: &str, pod: &str) -> Option<Details> {
        let state = self.state().await;
        let policy = state.policies.iter().find(|of| {
            of.metadata.namespace.as_deref() == Some(namespace) && of.metadata.name.as_deref() == Some(policy)
        })?;
        let pods: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        let uid = pods.get_metadata(pod).await.ok()?.metadata.uid?;
        let policy = policy.metadata.uid.as_deref()?;
        for (namespace, operator) in self.operators().await {
            let path =
                format!("/api/v1/namespaces/{namespace}/pods/{operator}:{PORT}/proxy/details/{policy}/{uid}");
            let request = http::Request::get(path).body(Vec::new()).ok()?;
            if let Ok(details) = self.client.request::<Details>(request).await {
                return Some(details);
            }
        }
        None
    }

    async fn operators(&self) -> Vec<Operator> {
        let mut known = self.operators.lock().await;
        if let Some((at, pods)) = known.as_ref().filter(|(at, _)| at.elapsed() < PODS_EVERY) {
            let _ = at;
            return pods.clone();
        }
        let pods = Api::<Pod>::all(self.client.clone())
            .list_metadata(&ListParams::default().labels(stop::OPERATOR_SELECTOR))
            .await;
        let pods = pods.map(|list| list.items).unwrap_or_default();
        let pods: Vec<_> = pods.iter().filter_map(|pod| Some((pod.namespace()?, pod.name_any()))).collect();
        *known = Some((Instant::now(), pods.clone()));
        pods
    }
}

impl Source for ClusterReader {
    fn state(&self) -> BoxFuture<'_, Arc<State>> {
        Box::pin(async move {
            let mut known = self.state.lock().await;
            if let Some((_, state)) = known.as_ref().filter(|(at, _)| at.elapsed() < EVERY) {
                return Arc::clone(state);
            }
            let state = Arc::new(self.read().await.0);
            *known = Some((Instant::now(), Arc::clone(&state)));
            state
        })
    }

    fn targets(&self, _filter: &Filter, _most: usize) -> Option<(Vec<TargetRow>, usize)> {
        None
    }

    fn details<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Option<Details>> {
        Box::pin(self.ask(namespace, policy, pod))
    }
}
