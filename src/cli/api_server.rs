//! Connects commands to the API server, with the caller's own credentials and a deadline for every request.

use std::{
    io::{self, Write as _},
    pin::pin,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use http::StatusCode;
use kube::{Client, Config, client::ClientBuilder};
use mainstay_operator::notify::describe_with_causes;
use tower::layer::layer_fn;

mod kubeconfig;
mod proxy;
mod requests;

pub use kubeconfig::ClusterChoice;
use requests::Requests;

/// How long a wait may take before a message is printed.
const QUIET: Duration = Duration::from_secs(1);

pub struct Cluster {
    /// Every request has a deadline. Responses are read completely, so this client cannot watch.
    pub client: Client,
    /// The namespace of the current context.
    pub namespace: String,
    /// The address of the API server.
    pub url: String,
}

/// Connects to the cluster of the chosen context. Each request has the same deadline as one of the operator process;
/// `total` limits all of them together.
pub async fn connect(total: Option<Duration>) -> Result<Cluster, kube::Error> {
    let choice = ClusterChoice::current();
    let (mut config, own_proxy) = match choice.read_kubeconfig().await {
        Ok(read) => read,
        // Only without a flag does the service account of a pod take the place of a kubeconfig.
        Err(_) if choice.is_default() => (Config::infer().await.map_err(kube::Error::InferConfig)?, None),
        Err(error) => return Err(kube::Error::Service(format!("check{}: {error}", choice.format_flags()).into())),
    };
    let proxy = proxy::choose_proxy(&config.cluster_url, own_proxy.as_deref(), |name| std::env::var(name).ok())?;
    config.proxy_url = None;
    // kube 5.3.0 would repeat a refused request 15 times, for minutes; `Requests` repeats it within the deadline.
    config.default_retry = false;
    let namespace = config.default_namespace.clone();
    let url = config.cluster_url.to_string().trim_end_matches('/').to_owned();
    let route =
        proxy.as_ref().map_or_else(|| url.clone(), |proxy| format!("{url} through the proxy {}", proxy.uri()));
    // Without a plugin, only a busy machine makes this slow, and there is nothing to announce.
    let has_no_plugin =
        AtomicBool::new(config.auth_info.exec.is_none() && config.auth_info.auth_provider.is_none());
    // Runs the credential plugin of the kubeconfig, which blocks. It has no deadline: it may ask for a password.
    let builder = tokio::task::spawn_blocking(move || match proxy {
        Some(proxy) => Ok(ClientBuilder::new(proxy::connect_through(&proxy, &config)?, config.default_namespace)),
        None => ClientBuilder::try_from(config),
    });
    let builder = announced("the credential plugin of the kubeconfig", &has_no_plugin, builder).await;
    let builder = builder.map_err(|error| kube::Error::Service(error.into()))??;
    let requests = layer_fn(|service| Requests::new(service, route.clone(), total).into_service());
    Ok(Cluster { client: builder.with_layer(&requests).build(), namespace, url })
}

/// Waits, and prints what it waits for after `QUIET`, unless `is_silent` is set. Sets it then.
async fn announced<T>(what: &str, is_silent: &AtomicBool, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    if let Ok(done) = tokio::time::timeout(QUIET, &mut work).await {
        return done;
    }
    if !is_silent.swap(true, Ordering::Relaxed) {
        complain(&format!("waiting for {what}"));
    }
    work.await
}

/// Writes a line to stderr; unlike `eprintln!` it does not panic when nothing reads it.
pub fn complain(text: &str) {
    drop(writeln!(io::stderr(), "mainstay: {text}"));
}

/// Why a request failed, in one line. kube's own text contains the whole response as Rust debug output.
pub fn reason(error: &kube::Error) -> String {
    match error {
        kube::Error::InferConfig(error) => {
            format!("no cluster is configured: {error}; set KUBECONFIG or choose a context")
        }
        // The answer for a kind that the API server does not know.
        kube::Error::Api(status) if status.code == 404 && status.message.contains("page not found") => {
            "404 Not Found: check that Mainstay is installed in the cluster of this context".into()
        }
        kube::Error::Api(status) => {
            let code = StatusCode::from_u16(status.code).map_or(status.code.to_string(), |code| code.to_string());
            let text = status.message.trim();
            if text.is_empty() { code } else { format!("{code}: {text}") }
        }
        kube::Error::Service(error) => describe_with_causes(error.as_ref()),
        error => error.to_string(),
    }
}
