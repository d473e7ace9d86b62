//! `--namespace` and `--all-namespaces` of the commands that look at the whole cluster unless told otherwise.

use kube::{Api, Client, Resource, core::NamespaceResourceScope};

#[derive(Debug, clap::Args)]
pub struct NamespaceFilter {
    /// Only this namespace, for which the permission to list suffices
    #[arg(long, short)]
    namespace: Option<String>,
    /// All namespaces, which is the default; overrides --namespace, as in kubectl
    #[arg(long, short = 'A')]
    all_namespaces: bool,
}

impl NamespaceFilter {
    /// `None`: all.
    pub fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref().filter(|_| !self.all_namespaces)
    }
}

/// The objects of one namespace, or of all.
pub fn scope_api<K>(client: &Client, namespace: Option<&str>) -> Api<K>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
{
    match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    }
}
