use std::time::Instant;

use kube::{
    Client, Config,
    config::{KubeConfigOptions, Kubeconfig},
};
use mainstay_demo::Stage;
use mainstay_resources::crds;
use serde_json::{Value, json};
use tokio::{net::TcpListener, process::Command};

pub const PROGRAM: &str = env!("CARGO_BIN_EXE_mainstay");

pub struct Rig(pub Stage);

impl Rig {
    pub async fn start() -> Self {
        let mut stage = Stage::set(PROGRAM.into(), crds::all(), None).await.unwrap();
        stage.healthy().await.unwrap();
        Self(stage)
    }

    /// Merges into the spec of the object at a path below Mainstay's API.
    pub async fn edit(&self, path: &str, spec: Value) {
        let config = Config::from_custom_kubeconfig(
            Kubeconfig::read_from(self.0.kubeconfig()).unwrap(),
            &KubeConfigOptions::default(),
        )
        .await;
        let request = http::Request::patch(format!("/apis/mainstay.dev/v1alpha1/{path}"))
            .header("content-type", "application/merge-patch+json");
        Client::try_from(config.unwrap())
            .unwrap()
            .request_text(request.body(json!({"spec": spec}).to_string().into()).unwrap())
            .await
            .unwrap();
    }

    pub fn list(&self, plural: &str) -> Vec<Value> {
        self.0.server.list("mainstay.dev", "v1alpha1", plural).iter().map(|object| Value::clone(object)).collect()
    }

    /// The message of a condition of the network `cosmos`.
    pub fn condition(&self, kind: &str) -> String {
        let conditions = self.list("networks")[0]["status"]["conditions"].take();
        conditions
            .as_array()
            .into_iter()
            .flatten()
            .filter(|of| of["type"] == kind)
            .filter_map(|of| of["message"].as_str())
            .collect()
    }

    /// Waits for two minutes at most.
    pub async fn until(&mut self, wanted: &str, read: impl Fn(&Self) -> String) {
        let begun = Instant::now();
        while !read(self).contains(wanted) {
            assert!(begun.elapsed().as_secs() < 120, "no {wanted:?} in {:?}\n{}", read(self), self.0.log());
            self.0.turn().await.unwrap();
        }
    }

    pub async fn shows(&mut self, kind: &str, wanted: &str) {
        self.until(wanted, |rig| rig.condition(kind)).await;
    }

    /// The exit code and the output of a command.
    pub async fn mainstay(&self, arguments: &[&str]) -> (i32, String) {
        let output =
            Command::new(PROGRAM).args(arguments).env("KUBECONFIG", self.0.kubeconfig()).output().await.unwrap();
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    /// The RPC address of a pod.
    pub fn node(&self, name: &str) -> String {
        let pod =
            self.0.server.list("", "v1", "pods").into_iter().find(|pod| pod["metadata"]["name"] == name).unwrap();
        format!("http://127.0.0.1:{}", pod["spec"]["containers"][0]["ports"][0]["containerPort"])
    }
}

/// Returns its address.
pub async fn serve(router: axum::Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    url
}
