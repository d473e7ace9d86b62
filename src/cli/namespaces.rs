//! `--namespace` and `--all-namespaces`: where a command looks.

use kube::{Api, Client, Resource, core::NamespaceResourceScope};

use super::api_server;

// For the commands that look at the whole cluster by default.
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

/// Connects for a command that works in one namespace: the one that the user has named, or else that of the context.
pub async fn connect_in(namespace: Option<&str>) -> kube::Result<(Client, String)> {
    let cluster = api_server::connect(None).await?;
    Ok((cluster.client, namespace.map_or(cluster.namespace, str::to_owned)))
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

/// kubectl takes `-n` and `-A` also before the command. Here they belong to the commands that have them.
pub fn move_flags_behind_command(arguments: impl Iterator<Item = std::ffi::OsString>) -> Vec<std::ffi::OsString> {
    let mut arguments: Vec<_> = arguments.collect();
    let (mut moved, mut at) = (Vec::new(), 1);
    while let Some(word) = arguments.get(at).and_then(|word| word.to_str()).filter(|word| word.starts_with('-')) {
        let has_value = ["-n", "--namespace", "--context", "--kubeconfig", "--color"].contains(&word);
        let end = arguments.len().min(at + 1 + usize::from(has_value));
        if ["-n", "--namespace", "-A", "--all-namespaces"].iter().any(|flag| word.starts_with(flag)) {
            moved.extend(arguments.drain(at..end));
        } else {
            at = end;
        }
    }
    let behind = arguments.len().min(at + 1);
    arguments.splice(behind..behind, moved);
    arguments
}
