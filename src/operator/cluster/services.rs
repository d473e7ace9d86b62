//! The Services that a pod belongs to, and the other ready pods of each.

use std::collections::BTreeSet;

use k8s_openapi::api::{
    core::v1::Service,
    discovery::v1::{Endpoint, EndpointSlice},
};
use kube::{Api, Client, ResourceExt, api::ListParams};
use mainstay_core::{
    limitations::{ServiceObstacle, has_client_port, names_single_pods},
    pod::{PodView, ServiceFacts, Switch},
};
use mainstay_resources::{IN_ROTATION, SERVING};

use super::{Failed, call::list};

/// The most objects of a kind in a namespace, or of slices of a Service. With more, nothing is known.
const MOST: u32 = 500;
/// The label by which slices name their Service.
const SERVICE: &str = "kubernetes.io/service-name";

/// To list slices by their label, an API server may have to decode all of the namespace: 50 ms for 200 Services, in Kubernetes
/// 1.33.4 with etcd 3.4.16. With so many Services, it is asked for their names from its cache, and then for each by name.
const MANY_SERVICES: usize = 20;

/// How current endpoints have to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Freshness {
    Live,
    /// From the cache of the API server, which may lag behind.
    Cached,
}

/// The Services of a namespace.
#[derive(Clone, Debug, Default)]
pub struct ServiceList(std::sync::Arc<[Service]>);

/// The Services that send requests to this pod while it is the upstream, by name.
pub async fn read_upstream_services(actuator: &Client, pod: &PodView) -> Result<Vec<ServiceFacts>, Failed> {
    ServiceList::read(actuator, &pod.namespace)
        .await?
        .read_chosen(actuator, pod, |service, pod| selects_by(service, pod, SERVING), Freshness::Live)
        .await
}

impl ServiceList {
    pub fn all(&self) -> &[Service] {
        &self.0
    }

    /// Those that send requests to this pod while it is in rotation, by name.
    pub(super) async fn read_endpoints(
        &self,
        actuator: &Client,
        pod: &PodView,
    ) -> Result<Vec<ServiceFacts>, Failed> {
        self.read_chosen(actuator, pod, chooses, Freshness::Live).await
    }

    /// The same at less cost, for a proposal. They may be outdated.
    pub async fn read_cached_endpoints(
        &self,
        actuator: &Client,
        pod: &PodView,
    ) -> Result<Vec<ServiceFacts>, Failed> {
        self.read_chosen(actuator, pod, chooses, Freshness::Cached).await
    }

    /// Whether no other Service than these follows the rotation of a pod, and each of these does.
    pub fn has_exactly(&self, pod: &PodView, names: &[String]) -> bool {
        self.0.iter().all(|service| {
            chooses(service, pod) == service.metadata.name.as_ref().is_some_and(|name| names.contains(name))
        })
    }

    pub fn find_obstacle(&self, pod: &PodView) -> Option<ServiceObstacle> {
        let services = &self.0;
        if !services.iter().any(|service| chooses(service, pod)) {
            return Some(ServiceObstacle::NoneFollows);
        }
        let keeps_pod = |service: &Service| {
            let stays = selects(service, pod)
                && !service.spec.as_ref()?.selector.as_ref()?.contains_key(SERVING)
                && !chooses(service, pod);
            let object = stays.then(|| serde_json::to_value(service).ok())??;
            service.metadata.name.clone().filter(|_| has_client_port(&object) && !names_single_pods(&object))
        };
        services.iter().find_map(keeps_pod).map(ServiceObstacle::KeepsThePod)
    }

    pub async fn read(actuator: &Client, namespace: &str) -> Result<Self, Failed> {
        let api: Api<Service> = Api::namespaced(actuator.clone(), namespace);
        Ok(Self(list("read the Services", MOST, api.list(&ListParams::default().limit(MOST))).await?.into()))
    }

    async fn read_chosen(
        &self,
        actuator: &Client,
        pod: &PodView,
        chooses: fn(&Service, &PodView) -> bool,
        freshness: Freshness,
    ) -> Result<Vec<ServiceFacts>, Failed> {
        let slices: Api<EndpointSlice> = Api::namespaced(actuator.clone(), &pod.namespace);
        let mut found = Vec::new();
        for service in self.0.iter().filter(|service| chooses(service, pod)) {
            let name = service.metadata.name.clone().unwrap_or_default();
            let slices = self.read_slices(&slices, &name, freshness).await?;
            let ready = ready(&slices);
            let others = ready.iter().filter(|uid| **uid != pod.uid).count();
            found.push(ServiceFacts {
                name,
                serves: ready.contains(pod.uid.as_str()),
                others: u32::try_from(others).unwrap_or(u32::MAX),
            });
        }
        found.sort();
        Ok(found)
    }

    async fn read_slices(
        &self,
        api: &Api<EndpointSlice>,
        service: &str,
        freshness: Freshness,
    ) -> Result<Vec<EndpointSlice>, Failed> {
        let its = ListParams::default().limit(MOST).labels(&format!("{SERVICE}={service}"));
        let read = async |params: ListParams| list("read the endpoints", MOST, api.list(&params)).await;
        if freshness == Freshness::Live && self.0.len() < MANY_SERVICES {
            return read(its).await;
        }
        // With a limit, kube 5.3.0 would not ask for the cache.
        let cached = read(ListParams { limit: None, ..its.clone() }.match_any()).await?;
        if freshness == Freshness::Cached {
            return Ok(cached);
        }
        // A slice that the cache lacks can only lower the number of ready pods, so no Service is emptied because of it.
        let mut live = Vec::new();
        for slice in &cached {
            live.extend(read(its.clone().fields(&format!("metadata.name={}", slice.name_any()))).await?);
        }
        if live.is_empty() || live.len() < cached.len() { read(its).await } else { Ok(live) }
    }
}

/// Whether a Service selects the pod in rotation, and does not select it out of rotation.
fn chooses(service: &Service, pod: &PodView) -> bool {
    let Some(spec) = &service.spec else { return false };
    match pod.switch() {
        // A Service without the label in its selector does not follow the rotation.
        Switch::Label => selects_by(service, pod, IN_ROTATION),
        // The readiness gate has no effect on a Service that publishes unready addresses, and an `ExternalName` has no
        // endpoints.
        Switch::Gate => {
            let asks =
                spec.publish_not_ready_addresses != Some(true) && spec.type_.as_deref() != Some("ExternalName");
            asks && selects(service, pod)
        }
    }
}

/// Whether a Service selects the pod with the labels that it has now. An empty selector selects nothing.
fn selects(service: &Service, pod: &PodView) -> bool {
    let selector = service.spec.as_ref().and_then(|spec| spec.selector.as_ref());
    selector
        .is_some_and(|all| !all.is_empty() && all.iter().all(|(key, value)| pod.labels.get(key) == Some(value)))
}

/// Whether a Service selects the pod if, and only if, this label is true.
pub(super) fn selects_by(service: &Service, pod: &PodView, label: &str) -> bool {
    service.spec.as_ref().and_then(|spec| spec.selector.as_ref()).is_some_and(|selector| {
        selector.get(label).is_some_and(|value| value == "true")
            && selector.iter().all(|(key, value)| key == label || pod.labels.get(key) == Some(value))
    })
}

/// The uids of the pods that receive new connections. Terminating pods do not, whatever their other conditions are.
fn ready(slices: &[EndpointSlice]) -> BTreeSet<&str> {
    let serves = |endpoint: &&Endpoint| {
        let conditions = endpoint.conditions.clone().unwrap_or_default();
        conditions.ready.unwrap_or(true) && conditions.terminating != Some(true) && !endpoint.addresses.is_empty()
    };
    slices
        .iter()
        .flat_map(|slice| slice.endpoints.iter().flatten())
        .filter(serves)
        .filter_map(|endpoint| endpoint.target_ref.as_ref()?.uid.as_deref())
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::fake::{Answer, Fake};
    use mainstay_core::pod::Gate;

    async fn read(client: &Client, pod: &PodView) -> Result<Vec<ServiceFacts>, Failed> {
        ServiceList::read(client, &pod.namespace).await?.read_endpoints(client, pod).await
    }

    fn pod() -> PodView {
        let labels = [("app", "full"), ("mainstay.dev/in-rotation", "false")];
        PodView {
            namespace: "cosmos".into(),
            name: "full-1".into(),
            uid: "u1".into(),
            labels: labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
            ..PodView::default()
        }
    }

    fn service(name: &str, selector: &Value) -> Value {
        json!({"metadata": {"name": name}, "spec": {"selector": selector}})
    }

    fn endpoint(uid: &str, conditions: &Value) -> Value {
        json!({"addresses": ["10.0.0.1"], "conditions": conditions, "targetRef": {"kind": "Pod", "uid": uid}})
    }

    #[tokio::test]
    async fn only_services_that_select_the_label_count() {
        let services = [
            service("rpc", &json!({"app": "full", "mainstay.dev/in-rotation": "true"})),
            service("p2p", &json!({"app": "full"})),
            service("other", &json!({"app": "validator", "mainstay.dev/in-rotation": "true"})),
        ];
        let slice = json!({"metadata": {}, "addressType": "IPv4", "endpoints": [
            endpoint("u1", &json!({"ready": true})),
            endpoint("u2", &json!({})),
            endpoint("u3", &json!({"ready": false})),
            endpoint("u4", &json!({"ready": true, "terminating": true})),
        ]});
        let (client, fake) = Fake::answering([Answer::list(&services, ""), Answer::list(&[slice], "")]);
        let found = read(&client, &pod()).await.unwrap();
        assert_eq!(found, [ServiceFacts { name: "rpc".into(), serves: true, others: 1 }]);
        let requests = fake.requests();
        assert_eq!(requests.len(), 2, "no requests for the other Services");
        assert!(requests[1].query().contains("kubernetes.io%2Fservice-name%3Drpc"), "{}", requests[1].query());
    }

    #[tokio::test]
    async fn among_many_services_the_cache_only_names_the_slices() {
        let mut services = vec![service("other", &json!({"app": "other"})); MANY_SERVICES];
        services.push(service("rpc", &json!({"app": "full", "mainstay.dev/in-rotation": "true"})));
        let list_slice = |uids: &[&str]| {
            let endpoints: Vec<_> = uids.iter().map(|uid| endpoint(uid, &json!({}))).collect();
            Answer::list(
                &[json!({"metadata": {"name": "rpc-a"}, "addressType": "IPv4", "endpoints": endpoints})],
                "",
            )
        };
        let (outdated, current, none) =
            (|| list_slice(&["u1", "u2"]), || list_slice(&["u1"]), || Answer::list(&[], ""));
        // The slice has changed, has been replaced, or is new.
        for (answers, is_read_by_name) in [
            (vec![outdated(), current()], true),
            (vec![outdated(), none(), current()], false),
            (vec![none(), current()], false),
        ] {
            let (client, fake) = Fake::answering([Answer::list(&services, "")].into_iter().chain(answers));
            let found = read(&client, &pod()).await.unwrap();
            assert_eq!(found, [ServiceFacts { name: "rpc".into(), serves: true, others: 0 }]);
            let requests = fake.requests();
            let (first, last) = (requests[1].query(), requests.last().unwrap().query());
            assert!(first.contains("resourceVersion=0") && !last.contains("resourceVersion"), "{first} {last}");
            assert_eq!(last.contains("metadata.name%3Drpc-a"), is_read_by_name, "{last}");
        }
    }

    #[tokio::test]
    async fn gated_pod_belongs_to_services_that_require_readiness() {
        let gated = PodView { labels: [("app".into(), "full".into())].into(), gate: Some(Gate::Open), ..pod() };
        let mut peers = service("p2p", &json!({"app": "full"}));
        peers["spec"]["publishNotReadyAddresses"] = json!(true);
        let mut alias = service("alias", &json!({"app": "full"}));
        alias["spec"]["type"] = json!("ExternalName");
        let services = [
            service("rpc", &json!({"app": "full"})),
            peers,
            alias,
            service("labelled", &json!({"app": "full", "mainstay.dev/in-rotation": "true"})),
            service("other", &json!({"app": "validator"})),
            json!({"metadata": {"name": "by-hand"}, "spec": {}}),
        ];
        let slice = json!({"metadata": {}, "addressType": "IPv4", "endpoints": [
            endpoint("u1", &json!({"ready": true})),
            endpoint("u2", &json!({"ready": true})),
        ]});
        let (client, fake) = Fake::answering([Answer::list(&services, ""), Answer::list(&[slice], "")]);
        let found = read(&client, &gated).await.unwrap();
        assert_eq!(found, [ServiceFacts { name: "rpc".into(), serves: true, others: 1 }]);
        assert_eq!(fake.requests().len(), 2);
    }

    #[tokio::test]
    async fn incomplete_list_is_an_error() {
        for answer in [Answer::list(&[], "x"), Answer::status(403, "Forbidden")] {
            let (client, _) = Fake::answering([answer]);
            assert!(read(&client, &pod()).await.is_err());
        }
    }
}
