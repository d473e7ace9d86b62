//! PURE. Nodes of a chain that only a policy describes: they answer its requests with values at its pointers.

use std::fmt::Write as _;

use mainstay_core::{
    policy::{Conversion, Pick, SYNC_PROGRESS, Source, SourceKind},
    signal::Signal,
};
use serde_json::{Value, json};

use super::{DemoError, answers::Node};

/// The name of their image and of their network.
pub(super) const NAME: &str = "described";

#[derive(Clone, Debug)]
pub struct Described {
    chain_id: String,
    sources: Vec<Source>,
    /// The same sources as a manifest has them.
    telemetry: Vec<Value>,
}

impl Described {
    pub fn new(chain_id: String, sources: Vec<Source>, telemetry: Vec<Value>) -> Result<Self, DemoError> {
        if let Some(source) = sources.iter().find(|source| source.kind.picks().is_empty()) {
            let why = format!(
                "source {} is not httpJson or scrape with signals: use family Other and only these",
                source.name
            );
            return Err(DemoError::Described(why));
        }
        if !sources.iter().flat_map(|source| source.kind.picks()).any(|pick| pick.signal == Signal::Head) {
            return Err(DemoError::Described("no source reads the signal head: add it".into()));
        }
        Ok(Self { chain_id, sources, telemetry })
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
            }
        }
        objects.push(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": NAME},
            "spec": {"family": "Other", "chainId": self.chain_id, "blockTime": "1s", "stalledAfter": "10s",
                "allowedNamespaces": ["demo"]},
        }));
    }

    /// The body of the answer to a request; `None` if no source sends it.
    pub(super) fn answer(&self, node: &Node, asked: &str, body: &[u8]) -> Option<String> {
        let call: Value = serde_json::from_slice(body).unwrap_or_default();
        let (mut document, mut page) = (Value::Null, String::new());
        for Source { kind, options, .. } in &self.sources {
            let called = options.call.as_ref().map(|call| call.method.as_str()) == call["method"].as_str();
            let is_asked = |path: &str| called && path.split('?').next() == Some(asked);
            match kind {
                SourceKind::HttpJson { path, picks, .. } if is_asked(path) => {
                    for pick in picks.iter().filter(|pick| node.syncing || pick.signal != SYNC_PROGRESS) {
                        insert(&mut document, &pick.at, value(node, pick));
                    }
                    if let Some(pointer) = &options.chain_id {
                        insert(&mut document, pointer, json!(self.chain_id));
                    }
                }
                SourceKind::Scrape { path, picks, .. } if is_asked(path) => {
                    for pick in picks {
                        let labels: Vec<_> =
                            pick.labels.iter().map(|(name, is)| format!("{name}={}", json!(is))).collect();
                        let _ = writeln!(page, "{}{{{}}} {}", pick.at, labels.join(","), value(node, pick));
                    }
                }
                _ => {}
            }
        }
        if document.is_null() { Some(page).filter(|page| !page.is_empty()) } else { Some(document.to_string()) }
    }
}

/// What a node writes so that the policy reads its state.
fn value(node: &Node, pick: &Pick) -> Value {
    let number = match pick.signal {
        Signal::Head | Signal::Finalized => node.head,
        Signal::Syncing => node.syncing.into(),
        Signal::Peers | Signal::WalletBalance => 8,
        Signal::Signing | Signal::SignerAnswers | Signal::ClientReady | Signal::Ready => 1,
        _ => 0,
    };
    match &pick.conversion {
        Conversion::AsIs => json!(number),
        Conversion::Decimals(places) => format!("{number}e{places}").parse().unwrap_or_default(),
        Conversion::Timestamp => json!(node.time(node.head)),
        Conversion::Length => (0..number).collect(),
        Conversion::Equals(text) if number != 0 => json!(text),
        Conversion::NotEquals(text) if number == 0 => json!(text),
        Conversion::Equals(text) | Conversion::NotEquals(text) => json!(format!("not {text}")),
    }
}

/// An index becomes the key of an object, which a pointer reads in the same way.
fn insert(mut place: &mut Value, pointer: &str, value: Value) {
    for key in pointer.split('/').skip(1) {
        if !place.is_object() {
            *place = json!({});
        }
        place = &mut place[key.replace("~1", "/").replace("~0", "~")];
    }
    if !place.is_object() {
        *place = value;
    }
}
