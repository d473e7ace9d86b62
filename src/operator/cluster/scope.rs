//! Lists objects in the namespaces of an installation.

use std::fmt::Debug;

use k8s_openapi::NamespaceResourceScope;
use kube::{
    Api, Client, Resource,
    api::{ListParams, PartialObjectMeta},
};
use serde::de::DeserializeOwned;

/// The API of a kind in each of these namespaces, or in all of them if the list is empty.
pub fn scopes<K>(client: &Client, namespaces: &[String]) -> Vec<Api<K>>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
{
    if namespaces.is_empty() {
        return vec![Api::all(client.clone())];
    }
    namespaces.iter().map(|namespace| Api::namespaced(client.clone(), namespace)).collect()
}

/// Lists the metadata of all objects. In a deleted namespace the role is gone too: a 403 there counts as an empty list, so
/// that the other namespaces are still processed.
pub async fn listed<K>(scope: &Api<K>, params: &ListParams) -> Result<Vec<PartialObjectMeta<K>>, kube::Error>
where
    K: Clone + DeserializeOwned + Debug + Resource,
{
    match scope.list_metadata(params).await {
        Err(kube::Error::Api(status)) if status.code == 403 && scope.namespace().is_some() => {
            tracing::warn!(why = status.message, "no access to the namespace any more: skipped");
            Ok(Vec::new())
        }
        found => found.map(|found| found.items),
    }
}
