//! The data of the pages, with the rights of the user: the objects, the pods, and from the operator their latest values.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::BoxFuture;
use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client, ResourceExt,
    api::ListParams,
    core::{PartialObjectMeta, SelectorExt as _},
};
use mainstay_operator::dashboard::{
    Filter, FoundTargets, Lookup, PolicyDetails, ShownHealth, Source, State, TargetRow, infer_health,
};
use mainstay_resources::NodeHealthPolicy;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;

use crate::cli::{
    api_server, cluster_reader::ClusterReader, discover::connections::get_through, selection::parse_selector, stop,
};

/// How often the objects and the values of a policy are read while a page is open; then the pods of a namespace, and those
/// of the operator.
const EVERY: Duration = Duration::from_secs(3);
const PODS_EVERY: Duration = Duration::from_secs(10);
const OPERATORS_EVERY: Duration = Duration::from_secs(60);
const ANSWERS_WITHIN: Duration = Duration::from_secs(5);
const PORT: u16 = 8080;
const MOST_ROWS: usize = 50;
const NO_VALUES: &str = "Values, charts and blocks are in Mainstay's memory, and none of its pods answers here: that needs `get` and \
                         `create` on pods/portforward in its namespace.";

type Pods = Arc<Result<Vec<PartialObjectMeta<Pod>>, String>>;

/// What was read a moment ago.
struct Cache<T>(Mutex<BTreeMap<String, (Instant, T)>>, Duration);

pub struct UserSource {
    client: Client,
    reader: ClusterReader,
    state: Cache<Arc<State>>,
    /// By namespace.
    pods: Cache<Pods>,
    operators: Cache<Pods>,
    /// By uid.
    policies: Cache<Option<PolicyDetails>>,
}

impl<T: Clone> Cache<T> {
    fn new(valid_for: Duration) -> Self {
        Self(Mutex::default(), valid_for)
    }

    async fn get(&self, key: &str, read: impl Future<Output = T>) -> T {
        let mut known = self.0.lock().await;
        known.retain(|_, (at, _)| at.elapsed() < self.1);
        if let Some((_, value)) = known.get(key) {
            return value.clone();
        }
        let value = read.await;
        known.insert(key.to_owned(), (Instant::now(), value.clone()));
        value
    }
}

impl UserSource {
    /// `namespace`: `None` for all.
    pub fn new(client: Client, namespace: Option<String>) -> Self {
        Self {
            reader: ClusterReader::new(client.clone(), namespace),
            client,
            state: Cache::new(EVERY),
            pods: Cache::new(PODS_EVERY),
            operators: Cache::new(OPERATORS_EVERY),
            policies: Cache::new(EVERY),
        }
    }

    /// Asks the operator, through the API server. Its proxy needs fewer rights than a port forward, but passes the chart's
    /// `NetworkPolicy` only if that admits it.
    async fn ask<T: DeserializeOwned>(&self, subject: &str) -> Option<T> {
        let selected = ListParams::default().labels(stop::OPERATOR_SELECTOR);
        let operators = self.operators.get("", list_pods(Api::all(self.client.clone()), selected)).await;
        for operator in operators.as_deref().unwrap_or_default() {
            let (namespace, name) = (operator.namespace()?, operator.name_any());
            let (pods, path) = (Api::namespaced(self.client.clone(), &namespace), format!("/details/{subject}"));
            if let Some(reply) = get_through(&pods, &name, PORT, path.clone()).await {
                match serde_json::from_str(&reply.body) {
                    Ok(details) if reply.status == 200 => return Some(details),
                    _ => continue,
                }
            }
            let path = format!("/api/v1/namespaces/{namespace}/pods/{name}:{PORT}/proxy{path}");
            let request = http::Request::get(path).body(Vec::new()).ok()?;
            if let Ok(Ok(details)) = tokio::time::timeout(ANSWERS_WITHIN, self.client.request(request)).await {
                return Some(details);
            }
        }
        None
    }

    /// The targets of a policy with their health, the worst first; and why those that are healthy are missing.
    async fn list_targets(&self, policy: &NodeHealthPolicy) -> (Vec<TargetRow>, Option<String>) {
        let namespace = policy.namespace().unwrap_or_default();
        let api = Api::namespaced(self.client.clone(), &namespace);
        let pods = self.pods.get(&namespace, list_pods(api, ListParams::default().match_any())).await;
        let selector = parse_selector(policy);
        let names: Vec<_> = match &*pods {
            Ok(pods) => pods
                .iter()
                .filter(|pod| selector.as_ref().is_some_and(|of| of.matches(pod.labels())))
                .map(ResourceExt::name_any)
                .collect(),
            Err(_) => policy.status.iter().flat_map(|status| &status.targets).map(|of| of.pod.clone()).collect(),
        };
        let row = |pod: String| TargetRow {
            namespace: namespace.clone(),
            policy: policy.name_any(),
            health: infer_health(policy, &pod).0.to_owned(),
            pod,
            ..TargetRow::default()
        };
        let mut rows: Vec<_> = names.into_iter().map(row).collect();
        rows.sort_by_key(|row| ShownHealth::of(&row.health));
        let note =
            pods.as_ref().as_ref().err().map(|why| {
                format!("Healthy targets are missing, as the pods of {namespace} cannot be listed: {why}")
            });
        (rows, note)
    }
}

async fn list_pods(api: Api<Pod>, selected: ListParams) -> Pods {
    Arc::new(api.list_metadata(&selected).await.map(|list| list.items).map_err(|error| api_server::reason(&error)))
}

impl Source for UserSource {
    fn state(&self) -> BoxFuture<'_, Arc<State>> {
        Box::pin(self.state.get("", async { Arc::new(self.reader.read().await.0) }))
    }

    fn find<'a>(&'a self, filter: &'a Filter, most: usize) -> BoxFuture<'a, FoundTargets> {
        Box::pin(async move {
            let (state, mut found) = (self.state().await, FoundTargets::default());
            for policy in state.policies.iter().filter(|policy| filter.accepts(policy)) {
                let (rows, note) = self.list_targets(policy).await;
                let matches = |row: &TargetRow| {
                    (filter.finds(&row.pod) || filter.finds(&row.policy)) && filter.wants(&row.health)
                };
                found.targets.extend(rows.into_iter().filter(matches));
                found.note = found.note.or(note);
            }
            found.count = found.targets.len();
            found.targets.sort_by_key(|row| ShownHealth::of(&row.health));
            found.targets.truncate(most);
            found
        })
    }

    fn policy<'a>(&'a self, namespace: &'a str, name: &'a str) -> BoxFuture<'a, PolicyDetails> {
        Box::pin(async move {
            let state = self.state().await;
            let Some(policy) = state.find_policy(namespace, name) else { return PolicyDetails::default() };
            let uid = policy.uid().unwrap_or_default();
            if let Some(details) = self.policies.get(&uid, self.ask(&uid)).await {
                return details;
            }
            let (mut targets, note) = self.list_targets(policy).await;
            let count = targets.len();
            targets.truncate(MOST_ROWS);
            PolicyDetails {
                targets,
                count,
                note: note.or_else(|| Some(NO_VALUES.into())),
                ..PolicyDetails::default()
            }
        })
    }

    fn target<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Lookup> {
        Box::pin(async move {
            let state = self.state().await;
            let Some(policy) = state.find_policy(namespace, policy) else { return Lookup::Absent };
            let found = match Api::<Pod>::namespaced(self.client.clone(), namespace).get_metadata_opt(pod).await {
                Ok(found) => found.filter(|pod| parse_selector(policy).is_some_and(|of| of.matches(pod.labels()))),
                Err(error) => {
                    return Lookup::Unreadable(format!(
                        "It is unknown whether this pod exists: {}",
                        api_server::reason(&error)
                    ));
                }
            };
            let Some(found) = found else { return Lookup::Absent };
            let subject = format!("{}/{}", policy.uid().unwrap_or_default(), found.uid().unwrap_or_default());
            self.ask(&subject).await.map_or_else(|| Lookup::WithoutValues(NO_VALUES.into()), Lookup::Found)
        })
    }
}
