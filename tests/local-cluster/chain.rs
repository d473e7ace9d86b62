//! Chains with `CometBFT`: validators and full nodes in `StatefulSets`.
use crate::client::{get, kubectl, provide};
use crate::genesis;
use crate::joining::{self, RunningChain};
use crate::manifest::{RPC, governing, service, stateful_set};
use crate::run::{Context, Failure, Result, feed, output, wait_for};
use crate::state_dir::{State, StateDir};
use mainstay_local_cluster::kind::Kind;
use serde_json::{Value, json};
use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::time::{Duration, Instant};

/// How long a node may take to connect, and to answer.
const LIMIT: Duration = Duration::from_secs(2);
/// The role of the members of a validator that fails over.
pub const GATED: &str = "gated";
/// The label of a namespace that was created for its chain, and is deleted with it.
const OURS: &str = "mainstay.test/made-for-chain";

/// The chain to start.
#[derive(clap::Args, Debug)]
pub struct Spec {
    /// Namespace; created if it does not exist.
    #[arg(long)]
    pub namespace: String,
    /// What its nodes run. wasmd is built at its first use, which takes minutes.
    #[arg(long, value_enum, default_value_t)]
    pub kind: Kind,
    /// Number of validators, in the `StatefulSet` `val`.
    #[arg(long, default_value_t = 4)]
    pub validators: u32,
    /// Number of full nodes, in the `StatefulSet` `full`.
    #[arg(long, default_value_t = 3)]
    pub full_nodes: u32,
    /// Adds a validator for failover tests. Its key is in `signer/` of the homes. Its members `a` and `b` have homes,
    /// Services and other keys, but no pods: the test creates them.
    #[arg(long)]
    pub gated: bool,
    /// Adds these nodes to the chain in another namespace. Each validator gets a thousandth of the power of one there.
    #[arg(long, value_name = "NAMESPACE", conflicts_with_all = ["gated", "chain_id"])]
    pub join: Option<String>,
    /// Chain id; the namespace when not given.
    #[arg(long)]
    chain_id: Option<String>,
    /// Milliseconds between blocks.
    #[arg(long, overrides_with = "block_time", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..))]
    pub block_time: u32,
}

impl Spec {
    /// The chain's id.
    pub fn chain_id(&self) -> &str {
        self.chain_id.as_deref().or(self.join.as_deref()).unwrap_or(&self.namespace)
    }

    fn members(&self) -> Vec<Member> {
        let role = |set, role, count| (0..count).map(move |ordinal| Member { set, role, ordinal });
        let others = role("val", "validator", self.validators);
        let gated = u32::from(self.gated);
        // The homes of validators are created first, and `a` has the key of one.
        others
            .chain(role("a", GATED, gated))
            .chain(role("full", "full", self.full_nodes))
            .chain(role("b", GATED, gated))
            .collect()
    }
}

/// One node of a chain.
#[derive(Clone, Debug)]
pub struct Member {
    set: &'static str,
    /// `validator` or `full`.
    pub role: &'static str,
    ordinal: u32,
}

impl Member {
    /// Its pod, its Service and its home folder.
    pub fn pod(&self) -> String {
        format!("{}-{}", self.set, self.ordinal)
    }
}

/// Starts a chain and waits for its first blocks.
pub fn up(folder: &StateDir, state: &State, spec: &Spec) -> Result<()> {
    let started = Instant::now();
    if state.nodes == 0 {
        return Err(Failure::refused("this cluster has no nodes to run a chain on"));
    }
    if spec.join.is_none() && spec.validators == 0 {
        return Err(Failure::refused("a new chain needs a validator"));
    }
    if spec.join.is_some() && spec.validators > 0 && spec.kind != Kind::Cometbft {
        return Err(Failure::refused("only full nodes can join this kind of chain: set --validators 0"));
    }
    let joined = spec.join.as_ref().map(|namespace| RunningChain::find(folder, state, namespace)).transpose()?;
    let homes = folder.at("chains").join(&spec.namespace);
    if homes.is_dir() {
        say!("a chain is already there in {}", spec.namespace);
        return status(state, &spec.namespace);
    }
    provide(folder, state, spec.kind)?;
    let members = spec.members();
    create_namespace(state, &spec.namespace)?;
    // Services first: their addresses go into the nodes' configuration.
    let mut services: Vec<Value> = members.iter().map(|member| service(spec.kind, member)).collect();
    services.extend(["val", "full"].map(governing));
    apply(state, &spec.namespace, &services)?;
    let created = get(state, &["services", "-n", &spec.namespace])?;
    let created = created["items"].as_array().map_or_default(Vec::as_slice);
    let mut addressed = Vec::new();
    for member in members {
        let service = created.iter().find(|service| service["metadata"]["name"] == member.pod());
        let address = service.and_then(|service| service["spec"]["clusterIP"].as_str());
        let address = address.ok_or_else(|| format!("Service {} has no address", member.pod()))?.to_owned();
        addressed.push((member, address));
    }
    genesis::create(&homes, spec, &addressed, joined.as_ref())?;
    let sets = [("val", "validator", spec.validators), ("full", "full", spec.full_nodes)]
        .into_iter()
        .filter(|&(_, _, count)| count > 0)
        .map(|(set, role, count)| stateful_set(spec.kind, (set, role), count, &homes.display().to_string()))
        .collect::<Result<Vec<Value>>>()?;
    apply(state, &spec.namespace, &sets)?;
    // Through the Services: listing the pods at each attempt would keep a core busy while they start.
    wait_for("every node at the head of the chain", || {
        let head = joined.as_ref().map_or(Ok(2), |chain| rpc_status(chain.address).map(|(height, _)| height))?;
        for (member, address) in addressed.iter().filter(|(member, _)| member.role != GATED) {
            let (height, _) = address.parse().context(address).and_then(rpc_status).context(member.pod())?;
            if height < head {
                return Err(format!("{} is at height {height}", member.pod()).into());
            }
        }
        Ok(())
    })?;
    if let Some(chain) = &joined {
        chain.add_validators(&homes)?;
    }
    say!("chain {} makes blocks after {} s", spec.chain_id(), started.elapsed().as_secs());
    status(state, &spec.namespace)
}

/// Prints the height of each node.
pub fn status(state: &State, namespace: &str) -> Result<()> {
    let pods = get(state, &["pods", "-n", namespace, "-l", "app=cometbft"])?;
    for pod in pods["items"].as_array().into_iter().flatten() {
        let address = pod["status"]["podIP"].as_str().unwrap_or_default();
        let height = match address.parse().context("no address yet").and_then(rpc_status) {
            Ok((height, catching_up)) => format!("{height}{}", if catching_up { " (catching up)" } else { "" }),
            Err(error) => error.to_string(),
        };
        say!("{:<10} {address:<15} {height}", pod["metadata"]["name"].as_str().unwrap_or_default());
    }
    Ok(())
}

/// Ends a chain and removes its data.
pub fn down(folder: &StateDir, state: &State, namespace: &str) -> Result<()> {
    joining::remove_validators(&folder.at("chains").join(namespace))?;
    let kinds = "statefulset,service,pod";
    output(
        kubectl(state)?
            .args(["delete", kinds, "-n", namespace, "-l", "app in (cometbft, rollup)"])
            .args(["--request-timeout=0", "--timeout=90s"]),
    )?;
    let found = get(state, &["namespace", "--field-selector", &format!("metadata.name={namespace}"), "-l", OURS])?;
    if found["items"].as_array().is_some_and(|items| !items.is_empty()) {
        output(kubectl(state)?.args(["delete", "namespace", namespace, "--request-timeout=0", "--timeout=90s"]))?;
    }
    let homes = folder.at("chains").join(namespace);
    if homes.is_dir() {
        fs::remove_dir_all(&homes).context(format_args!("removing {}", homes.display()))?;
    }
    say!("chain in {namespace} removed");
    Ok(())
}

/// Creates a namespace that is deleted with its chain, unless it exists.
pub fn create_namespace(state: &State, name: &str) -> Result<()> {
    if output(kubectl(state)?.args(["get", "namespace", name])).is_err() {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace",
            "metadata": {"name": name, "labels": {OURS: "true"}}});
        apply(state, name, &[namespace])?;
    }
    Ok(())
}

/// Applies objects in a namespace.
pub fn apply(state: &State, namespace: &str, items: &[Value]) -> Result<()> {
    let list = json!({"apiVersion": "v1", "kind": "List", "items": items});
    let args = ["apply", "-n", namespace, "--server-side", "-f", "-"];
    feed(kubectl(state)?.args(args), list.to_string().as_bytes()).map(drop)
}

/// Asks a node's RPC.
pub fn call_rpc(address: IpAddr, path: &str) -> Result<Value> {
    let target = SocketAddr::new(address, RPC);
    request(target, &format!("GET {path} HTTP/1.0\r\nHost: {target}\r\nConnection: close\r\n\r\n"))
}

/// Sends an HTTP request, and reads the JSON of its answer.
pub fn request(target: SocketAddr, request: &str) -> Result<Value> {
    let mut stream = TcpStream::connect_timeout(&target, LIMIT).context("cannot connect")?;
    stream.set_read_timeout(Some(LIMIT)).context("setting a time limit")?;
    stream.write_all(request.as_bytes()).context("cannot ask")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).map_err(|error| match error.kind() {
        ErrorKind::WouldBlock | ErrorKind::TimedOut => "connects but does not answer".to_owned(),
        _ => error.to_string(),
    })?;
    let body = answer.split_once("\r\n\r\n").map_or("", |(_, body)| body);
    serde_json::from_str(body).context("answers garbage")
}

/// A node's height, and whether it is catching up.
fn rpc_status(address: IpAddr) -> Result<(u64, bool)> {
    let body = call_rpc(address, "/status")?;
    let sync = &body["result"]["sync_info"];
    let height = sync["latest_block_height"].as_str().and_then(|height| height.parse().ok());
    let height = height.ok_or_else(|| Failure::from("answers without a height"))?;
    Ok((height, sync["catching_up"] == true))
}
