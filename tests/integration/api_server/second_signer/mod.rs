//! A key that something outside of its group signs with.

mod evidence;
mod first_term;
mod migration;
mod other_chains;

use std::net::SocketAddr;

use mainstay_test_support::{
    requests::{create, path_of},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, GROUP, NETWORK},
    installation::{create_namespace, free_lease},
    operator::{Flags, Operator},
    pods::{pod, run_pod},
    webhook::Webhook,
};

const OLD_POD: &str = "/api/v1/namespaces/old/pods/val-0";

/// An operator with the sink `oncall`.
struct Paging {
    operator: Option<Operator>,
    webhook: Webhook,
}

impl Paging {
    async fn start(example: &Example) -> Self {
        example.patch(GROUP, &json!({"spec": {"notify": ["oncall"]}})).await;
        let mut this = Self { operator: None, webhook: Webhook::start(&example.server).await };
        this.restart(example).await;
        this
    }

    async fn restart(&mut self, example: &Example) {
        if self.operator.take().is_some() {
            free_lease(&example.server.client).await;
        }
        let config = json!({"sinks": {"oncall": {"webhook": {"url": self.webhook.url}}}});
        let flags = Flags { failover: true, config: Some(&config), ..Flags::default() };
        self.operator = Some(example.server.start_operator_with(flags));
    }

    fn find_page(&self, state: &str, words: &str) -> Option<String> {
        let pages =
            self.webhook.bodies().into_iter().filter(|body| body["severity"] == "page" && body["state"] == state);
        pages.map(|page| page.to_string()).find(|page| page.contains(words))
    }

    async fn wait_for_page(&self, words: &str) -> String {
        eventually(words, async || self.find_page("firing", words).ok_or(format!("{:?}", self.webhook.bodies())))
            .await
    }
}

/// Runs [`OLD_POD`] under a policy with this source, in a second Network of the same chain. Returns the policy's path.
async fn watch_old_validator(example: &Example, role: &str, mut source: Value, node: SocketAddr) -> String {
    let (admin, api) = (&example.server.client, "mainstay.dev/v1alpha1");
    create_namespace(admin, "old").await;
    let mut spec = example.get(NETWORK).await["spec"].take();
    spec["allowedNamespaces"] = json!(["old"]);
    create(admin, &json!({"apiVersion": api, "kind": "Network", "metadata": {"name": "old"}, "spec": spec})).await;
    let mut pod = pod("old", "val-0", "val", node);
    pod["spec"]["containers"][0]["ports"][0]["name"] = json!("api");
    run_pod(admin, &pod, node).await;
    source["name"] = json!("rpc");
    let policy = json!({"apiVersion": api, "kind": "NodeHealthPolicy", "metadata": {"name": "val", "namespace": "old"},
        "spec": {"network": "old", "role": role, "selector": {"matchLabels": {"app": "val"}}, "mode": "Observe",
            "notify": ["oncall"], "telemetry": [source]}});
    path_of(&create(admin, &policy).await)
}

fn cometbft() -> Value {
    json!({"cometbft": {"port": "api"}})
}

async fn adopt(example: &Example, head: u64, flags: &[&str]) {
    example.order(&[&["adopt", "--assert", "it is off", "--head", &head.to_string()], flags].concat()).await;
}
