//! `mainstay run`: the operator process.

use std::{path::PathBuf, process::ExitCode};

use mainstay_core::plan::steps::Right;
use mainstay_operator::controller::{Options, Shards, run as operate};
use mainstay_signer::arbiter::read_kubeconfig;

use super::terminal::{CliError, block_on, log};

/// The chart sets all of these.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct Args {
    /// The configuration file; defaults to the standard path, if that file exists
    #[arg(long, env = "MAINSTAY_CONFIG")]
    config: Option<PathBuf>,
    /// The namespaces to manage, separated by commas; defaults to all of them
    #[arg(long, value_delimiter = ',', env = "MAINSTAY_NAMESPACES")]
    namespaces: Vec<String>,
    /// Address for health and metrics; a port alone means all IPv6 and IPv4 addresses
    #[arg(long, default_value = ":8080", env = "MAINSTAY_LISTEN")]
    listen: String,
    /// This installation, as namespace/name; the names of its lease and emergency stop follow from it, and it owns ledgers
    /// under this name
    #[arg(long, default_value = "mainstay-system/mainstay", env = "MAINSTAY_INSTALLATION")]
    installation: String,
    /// The shards of this installation besides the default one, separated by commas
    #[arg(long, value_delimiter = ',', value_name = "NAMES")]
    shards: Vec<String>,
    /// Manage only the networks with this value of the label mainstay.dev/shard
    #[arg(long, value_name = "NAME")]
    shard: Option<String>,
    /// Name of this replica
    #[arg(long, env = "POD_NAME", default_value = "mainstay")]
    identity: String,
    /// Manage failover groups; the chart grants the permissions for it with failover.enabled
    #[arg(long, env = "MAINSTAY_FAILOVER")]
    failover: bool,
    /// Accept the taint node.kubernetes.io/out-of-service as proof that a signer's machine is off: failover.nodeOff
    #[arg(long, env = "MAINSTAY_NODE_OFF", requires = "failover")]
    node_off: bool,
    /// The name of this cluster in failover groups with members at several sites: failover.site
    #[arg(long, value_name = "NAME", requires_all = ["failover", "arbiter"])]
    site: Option<String>,
    /// The kubeconfig of the arbiter, which has the signing records of those groups: failover.arbiter
    #[arg(long, value_name = "FILE", requires = "site")]
    arbiter: Option<PathBuf>,
    /// The permissions beyond the usual ones that the chart has granted, separated by commas: logs, grow, memory, move,
    /// resync, snapshots, upgrade, `containerRestart`
    #[arg(long, value_delimiter = ',', value_name = "RIGHTS", value_parser = right, env = "MAINSTAY_GRANTED")]
    granted: Vec<Right>,
    /// A warning about permissions without bounds, which every Network shows as its condition Unbounded
    #[arg(long, value_name = "TEXT", env = "MAINSTAY_UNBOUNDED")]
    unbounded: Option<String>,
    /// The memory that this process may use, in bytes; the chart sets it to the limit of the container. It is divided between
    /// namespaces: one that needs more than its share does not end the monitoring of the others
    #[arg(long, value_name = "BYTES", env = "MAINSTAY_MEMORY_LIMIT")]
    memory_limit: Option<u64>,
    /// Keep what forecasts and anomaly detection have learned in this many `ConfigMap`s, `NAME-learned-0` and following
    #[arg(long, value_name = "COUNT", default_value_t = 0, env = "MAINSTAY_LEARNED_CONFIG_MAPS")]
    learned_config_maps: u8,
    /// Serve the dashboard at this address, such as :8081. It has no login: put one in front of it
    #[arg(long, value_name = "ADDRESS", env = "MAINSTAY_DASHBOARD")]
    dashboard: Option<String>,
    /// Allow probes of loopback addresses, where the nodes of `mainstay demo` listen
    #[arg(long, hide = true)]
    probe_loopback: bool,
    /// Log in JSON, one object per line
    #[arg(long, env = "MAINSTAY_LOG_JSON")]
    log_json: bool,
}

fn right(name: &str) -> Result<Right, String> {
    let known = Right::ALL.into_iter().find(|right| right.name() == name);
    known.ok_or_else(|| format!("write some of {}", Right::ALL.map(Right::name).join(", ")))
}

/// Runs until it receives a termination signal.
pub fn run(args: Args) -> Result<ExitCode, CliError> {
    if let Some(shard) = args.shard.as_ref().filter(|shard| !args.shards.contains(shard)) {
        return Err(format!("--shard {shard} is not among --shards: add it there, for all replicas").into());
    }
    log(args.log_json);
    let unbounded = args.unbounded.filter(|warning| !warning.is_empty());
    if let Some(warning) = &unbounded {
        tracing::warn!("{warning}");
    }
    // Unique per process, not only per pod: a restarted container must not take over the lease of its predecessor.
    let identity = format!("{}_{}", args.identity, std::process::id());
    let arbiter = match &args.arbiter {
        Some(path) => Some(block_on(read_kubeconfig(path))?.map_err(|error| error.to_string())?),
        None => None,
    };
    let options = Options {
        site: args.site.zip(arbiter),
        config: args.config,
        namespaces: args.namespaces.into_iter().filter(|namespace| !namespace.is_empty()).collect(),
        listen: args.listen,
        installation: args.installation,
        identity,
        shards: Shards { own: args.shard, all: args.shards },
        pod: args.identity,
        failover: args.failover,
        node_off: args.node_off,
        granted: args.granted,
        unbounded,
        learned_config_maps: args.learned_config_maps,
        memory: args.memory_limit,
        dashboard: args.dashboard.filter(|address| !address.is_empty()),
        probe_loopback: args.probe_loopback,
    };
    block_on(operate(options))??;
    Ok(ExitCode::SUCCESS)
}
