//! The flags of the operator process.

use std::path::PathBuf;

use mainstay_core::plan::steps::Right;

/// How Mainstay was started.
#[derive(Clone, Debug)]
pub struct Options {
    /// The configuration file; the default one may be missing.
    pub config: Option<PathBuf>,
    /// The namespaces to watch; empty means all.
    pub namespaces: Vec<String>,
    /// The address for health and metrics, such as `:8080`.
    pub listen: String,
    /// The name of this installation, `namespace/name`: two must not share a network.
    pub installation: String,
    /// This replica, unique per process.
    pub identity: String,
    /// The pod that it runs in, if any.
    pub pod: String,
    /// Whether failover is enabled.
    pub failover: bool,
    /// Whether a taint on a launcher's Kubernetes node counts as proof that the machine is off.
    pub node_off: bool,
    /// The name of this cluster among the sites of failover groups, and how it reaches their arbiter.
    pub site: Option<(String, kube::Config)>,
    /// The permissions that it has beyond the usual ones.
    pub granted: Vec<Right>,
    /// The chart's warning about permissions without bounds.
    pub unbounded: Option<String>,
    /// The memory that the process may use (bytes).
    pub memory: Option<u64>,
    pub shards: super::Shards,
    pub learned_config_maps: u8,
    /// The address for the dashboard, if it is served.
    pub dashboard: Option<String>,
    /// Whether probes may reach loopback addresses, as only the demo needs.
    pub probe_loopback: bool,
}
