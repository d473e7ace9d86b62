//! Operator processes that the test starts behind the fault proxy, with the chart's permissions and configuration. They can
//! be killed at any request.

use std::{
    fs,
    net::TcpListener,
    path::PathBuf,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex, PoisonError},
};

use mainstay_test_support::cluster::{
    rig::{kubectl, signal, state},
    stage::{Stage, metrics},
};

use crate::cluster::proxy::{FaultProxy, Upstream};

/// Installs everything in the chart except a running operator process.
pub const NO_REPLICAS: [&str; 2] = ["--set", "replicas=0"];

/// A connection to the API server through the fault proxy, and a kubeconfig for it.
pub struct ProxiedApi {
    pub proxy: FaultProxy,
    kubeconfig: PathBuf,
    namespace: String,
    system: String,
}

impl ProxiedApi {
    /// Starts a proxy for operator processes of a scenario; `name` is unique in the test.
    pub async fn open(stage: &Stage, name: &str, upstream: Upstream) -> Self {
        let token =
            kubectl(&["-n", &stage.system, "create", "token", "mainstay", "--duration=2h"]).expect("a token");
        let proxy = FaultProxy::start(upstream).await.expect("a proxy");
        let kubeconfig =
            std::env::temp_dir().join(format!("mainstay-{}-{name}-{}", stage.system, std::process::id()));
        let text = format!(
            "{{apiVersion: v1, kind: Config, current-context: c, clusters: [{{name: c, cluster: {{server: \"{}\"}}}}], \
             users: [{{name: u, user: {{token: \"{}\"}}}}], contexts: [{{name: c, context: {{cluster: c, user: u}}}}]}}",
            proxy.url(),
            token.trim(),
        );
        fs::write(&kubeconfig, text).expect("a kubeconfig");
        Self { proxy, kubeconfig, namespace: stage.namespace.clone(), system: stage.system.clone() }
    }

    /// Starts an operator process that uses this connection.
    pub fn operator(&self, replica: &str) -> Operator {
        self.operator_in(replica, &[])
    }

    /// The same with additional environment variables.
    pub fn operator_in(&self, replica: &str, environment: &[(&str, &str)]) -> Operator {
        // The port stays free, because no other program requests one here.
        let port = TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port").port();
        let log = fs::File::create(self.kubeconfig.with_extension(format!("{replica}.log"))).expect("a log");
        let child = Command::new(env!("CARGO_BIN_EXE_mainstay"))
            .args(["run", "--namespaces", &self.namespace, "--identity", replica])
            .args(["--installation", &format!("{}/mainstay", self.system)])
            .args(["--listen", &format!("127.0.0.1:{port}")])
            .env("KUBECONFIG", &self.kubeconfig)
            .envs(environment.iter().copied())
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(Stdio::null())
            .spawn()
            .expect("an operator");
        Operator { child: Arc::new(Mutex::new(child)), port }
    }
}

impl Drop for ProxiedApi {
    fn drop(&mut self) {
        drop(fs::remove_file(&self.kubeconfig));
    }
}

/// The API server of the local cluster.
pub fn upstream() -> Upstream {
    let url = kubectl(&["config", "view", "--minify", "-o", "jsonpath={.clusters[0].cluster.server}"]);
    let config = fs::read_to_string(state().join("kubeconfig")).expect("a kubeconfig");
    let config: serde_json::Value = serde_yaml::from_str(&config).expect("a kubeconfig");
    let cluster = &config["clusters"][0]["cluster"];
    let url = url.expect("a cluster");
    match cluster["certificate-authority"].as_str() {
        Some(path) => Upstream::trusting(url.trim(), fs::read(path).expect("an authority")),
        None => Upstream::unverified(url.trim()),
    }
}

/// A running operator process.
#[derive(Clone)]
pub struct Operator {
    child: Arc<Mutex<Child>>,
    port: u16,
}

impl Operator {
    /// Kills it at once: it does not release its Lease.
    pub fn kill(&self) {
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        drop(child.kill());
        drop(child.wait());
    }

    /// Shuts it down as a kubelet does, and waits for its end: it releases its Lease.
    pub fn end(&self) {
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        // After its end, another process may have its ID.
        if matches!(child.try_wait(), Ok(None)) {
            drop(signal(child.id(), "TERM"));
        }
        drop(child.wait());
    }

    /// Whether it reports that it leads.
    pub fn leads(&self) -> bool {
        metrics(("127.0.0.1", self.port)).is_ok_and(|text| text.lines().any(|line| line == "mainstay_leader 1"))
    }
}
