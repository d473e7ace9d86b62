//! An API server with the chart, in a network namespace of its own.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use k8s_openapi::ByteString;
use kube::Client;
use mainstay_test_support::{
    chart, repository,
    requests::{JSON, create, get, patch, path_of, send},
};
use serde_json::{Value, json};

use super::network::{Host, run};
use crate::api_server::fixtures::{
    control_plane::{ADMIN_TOKEN, ControlPlane, RESTRICTED_TOKEN, connect},
    installation::{create_namespace, wait_until_established},
};

pub const MAINSTAY: &str = env!("CARGO_BIN_EXE_mainstay");

pub struct Cluster {
    pub name: &'static str,
    pub client: Client,
    pub folder: PathBuf,
    pub control_plane: ControlPlane,
    pub host: Host,
}

impl Cluster {
    pub async fn install(name: &'static str, root: &Path, values: Value) -> Self {
        let (folder, assets) = (root.join(name), PathBuf::from(env::var("KUBEBUILDER_ASSETS").unwrap()));
        fs::create_dir_all(&folder).unwrap();
        let host = Host::create(&folder).await;
        let control_plane =
            ControlPlane::start_at(&host.address, &|program| host.enter(program), &assets, &folder).await;
        let client = connect(&control_plane.url, ADMIN_TOKEN);
        for (file, token) in [("admin", ADMIN_TOKEN), ("operator", RESTRICTED_TOKEN)] {
            let config = json!({"apiVersion": "v1", "kind": "Config", "current-context": name,
                "clusters": [{"name": name, "cluster": {"server": control_plane.url, "insecure-skip-tls-verify": true}}],
                "users": [{"name": name, "user": {"token": token}}], "contexts": [{"name": name, "context": {"cluster": name, "user": name}}]});
            fs::write(folder.join(file), config.to_string()).unwrap();
        }
        create_namespace(&client, chart::NAMESPACE).await;
        for object in chart::manifests(&values)
            .iter()
            .filter(|object| object["metadata"]["annotations"]["helm.sh/hook"].is_null())
        {
            create(&client, object).await;
            if object["kind"] == "CustomResourceDefinition" {
                wait_until_established(&client, &path_of(object)).await;
            }
        }
        Self { name, client, folder, control_plane, host }
    }

    /// Runs `mainstay` as an administrator, and returns whether it has succeeded, and all that it has printed.
    pub async fn command(&self, line: &str) -> (bool, String) {
        let mut command = Command::new(MAINSTAY);
        command.args(line.split(' ')).args(["-n", "validator"]).env("KUBECONFIG", self.folder.join("admin"));
        let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
        (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    /// In place of the controller that fills in the Secret of an account. The token ends with that Secret.
    pub async fn issue_token(&self, namespace: &str, account: &str) {
        let request = json!({"spec": {"expirationSeconds": 7200, "boundObjectRef": {"apiVersion": "v1", "kind": "Secret", "name": account}}});
        let issued = send(
            &self.client,
            "POST",
            &format!("/api/v1/namespaces/{namespace}/serviceaccounts/{account}/token"),
            JSON,
            &request,
        )
        .await
        .unwrap();
        let authority = fs::read_to_string(self.folder.join("certs/apiserver.crt")).unwrap();
        let data = json!({"stringData": {"token": issued["status"]["token"], "ca.crt": authority}});
        patch(&self.client, &format!("/api/v1/namespaces/{namespace}/secrets/{account}"), &data).await;
    }

    /// Copies the token of an account with the script of the manual, and mounts the new Secret as the folder of its name.
    pub async fn copy_token(&self, arbiter: &Self, server: &str, namespace: &str, account: &str, secret: &str) {
        arbiter.issue_token(namespace, account).await;
        let mut copy = Command::new(repository("examples/validator-failover/copy-token"));
        copy.args([arbiter.name, self.name, namespace, account, secret])
            .env("SERVER", format!("https://{server}"));
        run(copy.env(
            "KUBECONFIG",
            env::join_paths([arbiter, self].map(|cluster| cluster.folder.join("admin"))).unwrap(),
        ));
        let copied = get(&self.client, &format!("/api/v1/namespaces/{namespace}/secrets/{secret}")).await.unwrap();
        fs::create_dir_all(self.folder.join(secret)).unwrap();
        for (file, content) in copied["data"].as_object().unwrap() {
            fs::write(
                self.folder.join(secret).join(file),
                serde_json::from_value::<ByteString>(content.clone()).unwrap().0,
            )
            .unwrap();
        }
    }
}
