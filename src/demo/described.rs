//! PURE. Puts the nodes of the user's own chain into the demonstration.

use mainstay_core::{
    policy::{Policy, Source},
    signal::Signal,
};
use serde_json::{Value, json};

use super::DemoError;

/// The name of their image and of their network.
pub(super) const NAME: &str = "described";

#[derive(Clone, Debug)]
pub struct Described {
    pub(super) chain_id: String,
    pub(super) sources: Vec<Source>,
    client: Value,
    /// The same sources as a manifest has them.
    telemetry: Vec<Value>,
}

impl Described {
    pub fn new(chain_id: String, policy: Policy, write: fn(&Source) -> Value) -> Result<Self, DemoError> {
        let (mut sources, client) = (policy.sources, json!(policy.client.as_ref().map(|client| &client.spec)));
        // The demonstration has them as full nodes.
        sources.retain(|source| source.kind.name() != "work");
        let telemetry = sources.iter().map(write).collect();
        if let Some(source) = sources.iter().find(|source| source.kind.picks().is_empty()) {
            let why = format!(
                "source {} is not api, httpJson or scrape with signals: use family Other and only these",
                source.name
            );
            return Err(DemoError::Described(why));
        }
        if !sources.iter().flat_map(|source| source.kind.picks()).any(|pick| pick.signal == Signal::Head) {
            return Err(DemoError::Described("no source reads the signal head: add it".into()));
        }
        Ok(Self { chain_id, sources, client, telemetry })
    }

    /// Moves the full nodes of the demonstration to this chain. Their rules stay, so that a scenario takes seconds.
    pub(super) fn adopt(&self, objects: &mut Vec<Value>) {
        let mut telemetry = self.telemetry.clone();
        for (written, source) in telemetry.iter_mut().zip(&self.sources) {
            written[source.kind.name()]["port"] = json!("rpc");
            (written["every"], written["timeout"]) = (json!("1s"), json!("900ms"));
        }
        for object in objects.iter_mut().filter(|object| object["metadata"]["name"] == "full-nodes") {
            if object["kind"] == "StatefulSet" {
                object["spec"]["template"]["spec"]["containers"][0]["image"] = json!(NAME);
            } else if object["kind"] == "NodeHealthPolicy" {
                (object["spec"]["network"], object["spec"]["telemetry"]) = (json!(NAME), json!(telemetry));
                if self.client.is_object() {
                    object["spec"]["client"] = self.client.clone();
                }
            }
        }
        objects.push(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": NAME},
            "spec": {"family": "Other", "chainId": self.chain_id, "blockTime": "1s", "stalledAfter": "10s",
                "allowedNamespaces": ["demo"]},
        }));
    }
}
