//! Reads what `discover` needs of a cluster. It only lists and gets, and never reads Secrets.

use futures::{StreamExt as _, stream};
use http::Request;
use kube::Client;
use mainstay_discovery::Inventory;
use mainstay_operator::cluster::list_label_bindings;
use serde_json::Value;

use crate::cli::{
    api_server::{Cluster, reason},
    failure::has_code,
    terminal::warn,
};

const PAGE: usize = 500;
const REQUESTS_AT_ONCE: usize = 8;
pub const OWN: &str = "/apis/mainstay.dev/v1alpha1";

/// The kinds besides pods, each with its path, its plural, and what follows if it cannot be read.
const KINDS: [(&str, &str, &str, &str); 8] = [
    ("StatefulSet", "/apis/apps/v1", "statefulsets", "selectors come from the labels of the pods"),
    ("Deployment", "/apis/apps/v1", "deployments", "selectors come from the labels of the pods"),
    ("DaemonSet", "/apis/apps/v1", "daemonsets", "selectors come from the labels of the pods"),
    ("Service", "/api/v1", "services", "pairs may be missing"),
    ("NetworkPolicy", "/apis/networking.k8s.io/v1", "networkpolicies", "one of them may keep Mainstay out"),
    ("PodDisruptionBudget", "/apis/policy/v1", "poddisruptionbudgets", "one of them may forbid restarts"),
    (
        "NodeHealthPolicy",
        OWN,
        "nodehealthpolicies",
        "applying the output may replace one: try `kubectl diff` first",
    ),
    ("Network", OWN, "networks", "applying the output may replace one: try `kubectl diff` first"),
];

pub async fn get(client: &Client, path: &str) -> Result<Value, kube::Error> {
    client.request(Request::get(path).body(Vec::new()).map_err(kube::Error::HttpError)?).await
}

/// In these namespaces, or without any in all.
pub async fn list(
    client: &Client,
    (kind, group, plural): (&str, &str, &str),
    namespaces: &[String],
) -> Result<Vec<Value>, kube::Error> {
    let mut paths: Vec<_> = namespaces.iter().map(|name| format!("{group}/namespaces/{name}/{plural}")).collect();
    paths.sort();
    paths.dedup();
    if paths.is_empty() || matches!(kind, "Network" | "SigningIdentity") {
        paths = vec![format!("{group}/{plural}")];
    }
    let mut objects = Vec::new();
    for path in paths {
        let mut next = String::new();
        loop {
            let mut page = get(client, &format!("{path}?limit={PAGE}{next}")).await?;
            for mut object in
                serde_json::from_value::<Vec<serde_json::Map<_, _>>>(page["items"].take()).unwrap_or_default()
            {
                object.insert("kind".into(), kind.into());
                // Most of the size of an object.
                object.get_mut("metadata").and_then(Value::as_object_mut).map(|of| of.remove("managedFields"));
                objects.push(object.into());
            }
            match page["metadata"]["continue"].as_str() {
                Some(token) if !token.is_empty() => next = format!("&continue={token}"),
                _ => break,
            }
        }
    }
    Ok(objects)
}

/// Only pods and the kinds in `required` have to be readable. `needs_all`: whether it is an error that the pods of all
/// namespaces cannot be listed.
pub async fn read_inventory(
    cluster: &Cluster,
    namespaces: &[String],
    needs_all: bool,
    required: &[&str],
) -> Result<Inventory, kube::Error> {
    let (client, pods, mut namespaces) = (&cluster.client, ("Pod", "/api/v1", "pods"), namespaces.to_vec());
    let mut objects = match list(client, pods, &namespaces).await {
        Err(error) if has_code(&error, 403) && namespaces.is_empty() && !needs_all => {
            warn(&format!(
                "you may not list the pods of all namespaces: looking at {}; name others with -n",
                cluster.namespace
            ));
            namespaces.push(cluster.namespace.clone());
            list(client, pods, &namespaces).await?
        }
        listed => listed?,
    };
    for (kind, group, plural, consequence) in KINDS {
        match list(client, (kind, group, plural), &namespaces).await {
            Ok(listed) => objects.extend(listed),
            // Mainstay need not be installed yet.
            Err(error) if has_code(&error, 404) => {}
            Err(error) if required.contains(&kind) => return Err(error),
            Err(error) => warn(&format!("{plural} were not read, so {consequence}: {}", reason(&error))),
        }
    }
    let (version, bindings) =
        list_label_bindings(client).await?.map_or_default(|(version, all)| (Some(version), all));
    objects.extend(bindings);
    let mut inventory = Inventory::of(objects, &cluster.namespace);
    inventory.admission_version = version;
    let wanted = stream::iter(inventory.list_wanted_config_maps());
    let read = wanted.map(async |(namespace, name)| {
        get(client, &format!("/api/v1/namespaces/{namespace}/configmaps/{name}")).await
    });
    let read: Vec<_> = read.buffered(REQUESTS_AT_ONCE).collect().await;
    if let Some(error) = read.iter().filter_map(|read| read.as_ref().err()).find(|error| !has_code(error, 404)) {
        warn(&format!("ConfigMaps were not read, so their nodes may count as validators: {}", reason(error)));
    }
    inventory.add_config_maps(read.into_iter().flatten().collect());
    Ok(inventory)
}
