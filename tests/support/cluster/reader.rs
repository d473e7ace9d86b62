//! Reads objects from the API server of the local cluster. Scenarios poll, and a `kubectl` process for each poll would
//! take a fifth of the machine.

use std::{
    collections::BTreeMap,
    error::Error,
    path::Path,
    sync::{LazyLock, Mutex},
    thread,
    time::Duration,
};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{APIResource, APIResourceList};
use kube::{
    Client, Config,
    api::{GetParams, ListParams},
    config::{KubeConfigOptions, Kubeconfig},
    core::Request,
};
use serde_json::Value;
use tokio::{runtime::Runtime, sync::OnceCell};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// The API groups in which resources are looked up, in this order.
const GROUPS: [&str; 6] = [
    "/apis/mainstay.dev/v1alpha1",
    "/api/v1",
    "/apis/apps/v1",
    "/apis/batch/v1",
    "/apis/coordination.k8s.io/v1",
    "/apis/discovery.k8s.io/v1",
];

/// Takes the arguments of `kubectl get`: `[-n NAMESPACE] RESOURCE [NAME | -l SELECTOR]`.
pub fn get(kubeconfig: &Path, args: &[&str]) -> Result<Value> {
    static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime"));
    let request = || {
        RUNTIME.block_on(async { tokio::time::timeout(Duration::from_secs(20), read(kubeconfig, args)).await })?
    };
    // The caller's thread may be in a runtime, where a second one cannot start.
    thread::scope(|scope| scope.spawn(request).join()).expect("supported arguments")
}

async fn connect(kubeconfig: &Path) -> Result<Client> {
    let kubeconfig = Kubeconfig::read_from(kubeconfig)?;
    let mut config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
    // `HTTPS_PROXY` cannot reach the local cluster.
    config.proxy_url = None;
    Ok(Client::try_from(config)?)
}

async fn read(kubeconfig: &Path, args: &[&str]) -> Result<Value> {
    static CLIENT: OnceCell<Client> = OnceCell::const_new();
    let (namespace, args) = match args {
        ["-n", namespace, rest @ ..] => (Some(*namespace), rest),
        _ => (None, args),
    };
    let (resource, filter) = args.split_first().expect("a resource");
    let client = CLIENT.get_or_try_init(|| connect(kubeconfig)).await?;
    let objects = Request::new(path(client, namespace, resource).await?);
    let request = match filter {
        [] => objects.list(&ListParams::default()),
        ["-l", selector] => objects.list(&ListParams::default().labels(selector)),
        [name] => objects.get(name, &GetParams::default()),
        _ => panic!("unsupported arguments: {filter:?}"),
    };
    Ok(client.request(request?).await?)
}

/// Resolves the plural, singular or short name of a resource.
async fn path(client: &Client, namespace: Option<&str>, name: &str) -> Result<String> {
    static KNOWN: Mutex<BTreeMap<&str, APIResourceList>> = Mutex::new(BTreeMap::new());
    let has_name = |resource: &&APIResource| {
        let mut names = resource.short_names.iter().flatten().chain([&resource.name, &resource.singular_name]);
        names.any(|known| known == name)
    };
    for group in GROUPS {
        if !KNOWN.lock().unwrap().contains_key(group) {
            let listed = client.request(http::Request::get(group).body(Vec::new())?).await?;
            KNOWN.lock().unwrap().insert(group, listed);
        }
        let listed = &KNOWN.lock().unwrap()[group];
        if let Some(resource) = listed.resources.iter().find(has_name) {
            let scope = if resource.namespaced {
                format!("/namespaces/{}", namespace.expect("-n NAMESPACE"))
            } else {
                String::new()
            };
            return Ok(format!("{group}{scope}/{}", resource.name));
        }
    }
    panic!("no resource {name} in {GROUPS:?}")
}
