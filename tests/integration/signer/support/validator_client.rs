//! A fake validator client with a key manager, after the specification of the Eth2 Keymanager API. Its process is real, and
//! restarted by a fake kubelet.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard},
    thread,
    time::Duration,
};

use axum::{
    Json, Router,
    extract::State,
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
    routing::get,
};
use mainstay_signer::client::{Process, lives, processes};
use serde_json::{Value, json};

use crate::signer::support::container::Container;

pub const TOKEN: &str = "api-token-0x02c21feda59e";
pub const PASSWORD: &str = "correct horse";

/// The key in the name of the identity.
pub fn key() -> String {
    "ab".repeat(48)
}

/// The state of the client.
#[derive(Default)]
pub struct Client {
    /// The name of its process. While none runs, it carries out no request.
    program: String,
    process: Option<Process>,
    /// The keys in its memory.
    pub active: BTreeSet<String>,
    /// The keys that it loads when it starts.
    pub on_disk: BTreeSet<String>,
    /// The keys that it loads from a folder that the API does not touch.
    pub reloads: BTreeSet<String>,
    /// The keys whose deletion fails.
    pub undeletable: BTreeSet<String>,
    /// Signed slots of each key. Kept after its deletion, as specified.
    pub history: BTreeMap<String, Vec<u64>>,
    /// Source and target of each key's attestations, signed or imported.
    pub votes: BTreeMap<String, Vec<[u64; 2]>>,
    /// The slots that each key was imported with.
    pub imported_slots: BTreeMap<String, Vec<u64>>,
    /// The keys that were imported with a target that it had. Prysm 7.1.6 does not sign with them after its next start.
    pub blacklisted: BTreeSet<String>,
    /// Status and body to answer with instead, by request.
    pub instead: BTreeMap<&'static str, (u16, Value)>,
    /// How long a deletion takes.
    pub export_time: Duration,
    pub calls: Vec<&'static str>,
    /// It carries out this request for the so manyth time, and then hangs.
    pub hangs_at: Option<(&'static str, usize)>,
    /// While it hangs, requests wait. Their answers are lost.
    pub hangs: bool,
}

pub type Shared = Arc<Mutex<Client>>;

pub fn locked(client: &Shared) -> MutexGuard<'_, Client> {
    client.lock().unwrap()
}

impl Client {
    /// Whether it has the key of the identity.
    pub fn has_key(&self) -> bool {
        self.active.contains(&key())
    }

    /// Signs a slot with every key whose history allows it, and returns these keys.
    pub fn sign(&mut self, slot: u64) -> Vec<String> {
        let is_new = |key: &&String| self.history.get(*key).and_then(|slots| slots.iter().max()) < Some(&slot);
        let keys: Vec<_> = self.active.iter().filter(is_new).cloned().collect();
        for key in &keys {
            self.history.entry(key.clone()).or_default().push(slot);
        }
        keys
    }

    fn has_history(&self, key: &str) -> bool {
        self.history.contains_key(key) || self.votes.contains_key(key)
    }

    fn import_history(&mut self, key: &str, history: &str) {
        let entry = serde_json::from_str::<Value>(history).unwrap()["data"][0].take();
        let number = |of: &Value| of.as_str().unwrap().parse::<u64>().unwrap();
        let slots = entry["signed_blocks"].as_array().unwrap().iter().map(|block| number(&block["slot"]));
        self.imported_slots.entry(key.into()).or_default().extend(slots);
        for vote in entry["signed_attestations"].as_array().unwrap() {
            let [source, target] = ["source_epoch", "target_epoch"].map(|field| number(&vote[field]));
            let votes = self.votes.entry(key.into()).or_default();
            self.blacklisted.extend(votes.iter().any(|known| known[1] == target).then(|| key.to_owned()));
            votes.push([source, target]);
        }
    }

    /// It restarts without its keys and its slashing protection.
    pub fn lose_data(&mut self) {
        (self.active, self.on_disk, self.history, self.votes, self.imported_slots) = Default::default();
    }

    pub fn interchange(&self, key: &str) -> String {
        let slots = self.imported_slots.get(key).into_iter().chain(self.history.get(key)).flatten();
        let blocks: Vec<_> = slots.map(|slot| json!({"slot": slot.to_string()})).collect();
        let vote = |[source, target]: &[u64; 2]| json!({"source_epoch": source.to_string(), "target_epoch": target.to_string()});
        let votes: Vec<_> = self.votes.get(key).into_iter().flatten().map(vote).collect();
        let entry = json!({"pubkey": format!("0x{key}"), "signed_blocks": blocks, "signed_attestations": votes});
        let data = Vec::from_iter(self.has_history(key).then_some(entry));
        let root = format!("0x{}", "0".repeat(64));
        json!({"metadata": {"interchange_format_version": "5", "genesis_validators_root": root}, "data": data})
            .to_string()
    }

    /// The answer without a process, that to a request with a wrong token, or the answer in `instead`.
    fn refuses(&mut self, call: &'static str, headers: &HeaderMap) -> Option<Response> {
        self.process =
            self.process.filter(|known| lives(*known)).or_else(|| processes(&self.program).unwrap().pop());
        if self.process.is_none() {
            return Some(StatusCode::SERVICE_UNAVAILABLE.into_response());
        }
        self.calls.push(call);
        let bearer = headers.get("authorization").and_then(|value| value.to_str().ok());
        if bearer != Some(&format!("Bearer {TOKEN}")) {
            return Some((StatusCode::UNAUTHORIZED, Json(json!({"message": "no such token"}))).into_response());
        }
        let (code, body) = self.instead.get(call)?.clone();
        Some((StatusCode::from_u16(code).unwrap(), Json(body)).into_response())
    }
}

/// Answers a request with `carry_out`, unless the client refuses it or hangs.
async fn answer(
    client: &Shared,
    call: &'static str,
    headers: &HeaderMap,
    carry_out: impl FnOnce(&mut Client) -> Value,
) -> Response {
    {
        let mut client = locked(client);
        if !client.hangs {
            let answer =
                client.refuses(call, headers).unwrap_or_else(|| Json(carry_out(&mut client)).into_response());
            let count = client.calls.iter().filter(|made| **made == call).count();
            client.hangs = client.hangs_at == Some((call, count));
            if !client.hangs {
                return answer;
            }
        }
    }
    while locked(client).hangs {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    StatusCode::SERVICE_UNAVAILABLE.into_response()
}

async fn list(State(client): State<Shared>, headers: HeaderMap) -> Response {
    let entry =
        |key: &String| json!({"validating_pubkey": format!("0x{}", key.to_uppercase()), "readonly": false});
    answer(
        &client,
        "list",
        &headers,
        |client| json!({"data": client.active.iter().map(entry).collect::<Vec<_>>()}),
    )
    .await
}

async fn import(State(client): State<Shared>, headers: HeaderMap, Json(body): Json<Value>) -> Response {
    let store: Value = serde_json::from_str(body["keystores"][0].as_str().unwrap()).unwrap();
    let key = store["pubkey"].as_str().unwrap().to_owned();
    answer(&client, "import", &headers, |client| {
        body["slashing_protection"].as_str().into_iter().for_each(|history| client.import_history(&key, history));
        let status = if body["passwords"] != json!([PASSWORD]) {
            json!({"status": "error", "message": "it does not unlock"})
        } else if client.active.insert(key.clone()) {
            client.on_disk.insert(key);
            json!({"status": "imported"})
        } else {
            json!({"status": "duplicate"})
        };
        json!({"data": [status]})
    })
    .await
}

async fn delete(State(client): State<Shared>, headers: HeaderMap, Json(body): Json<Value>) -> Response {
    let export_time = locked(&client).export_time;
    tokio::time::sleep(export_time).await;
    let key = body["pubkeys"][0].as_str().unwrap().strip_prefix("0x").unwrap();
    assert_eq!(body, json!({"pubkeys": [format!("0x{key}")]}));
    answer(&client, "delete", &headers, |client| {
        let status = if client.undeletable.contains(key) {
            "error"
        } else {
            client.on_disk.remove(key);
            match (client.active.remove(key), client.has_history(key)) {
                (true, _) => "deleted",
                (false, true) => "not_active",
                (false, false) => "not_found",
            }
        };
        json!({"data": [{"status": status}], "slashing_protection": client.interchange(key)})
    })
    .await
}

/// Serves the API on loopback, and returns its URL.
pub fn serve(client: &Shared) -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let router = Router::new()
        .route("/eth/v1/keystores", get(list).post(import).delete(delete))
        .with_state(Arc::clone(client));
    thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            axum::serve(tokio::net::TcpListener::from_std(listener).unwrap(), router).await.unwrap();
        });
    });
    url
}

/// Runs the client: it loads its keys at the start, and loses its memory at the end.
pub fn start_client(client: &Shared) -> Container {
    let (started, ended) = (Arc::clone(client), Arc::clone(client));
    let start = move || {
        let mut client = locked(&started);
        client.active = &client.on_disk | &client.reloads;
    };
    let container = Container::start(start, move || locked(&ended).active.clear());
    locked(client).program.clone_from(&container.name);
    container
}
