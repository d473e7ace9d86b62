//! The operator that ships, with an API server and simulated nodes, on one thread and in virtual time.
//!
//! Nothing here has a socket or a thread. In a runtime whose clock is paused, such as `#[tokio::test(start_paused = true)]`,
//! time jumps to the next timer whenever every task waits. So a `sleep` of an hour takes as long as that hour's computing,
//! and the speed of the machine changes no result.
//!
//! The same seed gives the same run, with two exceptions: the jitter of kube's retries of a read after 429, 503 or 504, and
//! the random id of a signing term.

mod disk_usage;
mod hosts;
mod replica;

use std::{
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};

use axum::Router;
use jiff::Timestamp;
use mainstay_apiserver::{ApiServer, controllers};
use mainstay_core::{plan::steps::Right, signal::Wall};
use mainstay_net::{Environment, Transport, VirtualClock};
use mainstay_operator::{
    cluster::clients::client_builder,
    config::Config,
    controller::{Options, RunError, Shards},
};
use mainstay_resources::crds;
use serde_json::Value;

use crate::{
    DemoError, Machines,
    machine::Addressing,
    stage::{INSTALLATION, documents},
};
pub use disk_usage::DiskUsage;
pub(crate) use hosts::API_HOST;
pub use hosts::{ApiRequest, Interference, Notice};
use hosts::{Hosts, Link};
pub use replica::Replica;

/// The wall clock at the start: 2026-01-01T00:00:00Z.
const BEGIN: Wall = Wall(1_767_225_600_000);
/// The name of the sink of [`VirtualCluster::start_operator`], for `notify` of a policy.
pub const SINK: &str = "terminal";
/// A webhook whose requests are in [`VirtualCluster::notices`].
pub const SINK_URL: &str = "http://sink.test/";

/// Runs `scenario` to its end on this thread, with a paused clock.
pub fn run<T>(scenario: impl Future<Output = T>) -> std::io::Result<T> {
    /// Not generic, so that the scheduler is compiled with the optimisation of this crate.
    #[inline(never)]
    fn drive(scenario: Pin<&mut dyn Future<Output = ()>>) -> std::io::Result<()> {
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build()?.block_on(scenario);
        Ok(())
    }
    let mut result = None;
    drive(pin!(async { result = Some(scenario.await) }))?;
    result.ok_or_else(|| std::io::Error::other("the scenario did not end"))
}

/// A Kubernetes cluster in memory. Create it inside the runtime.
pub struct VirtualCluster {
    pub api: ApiServer,
    /// The simulated nodes, one in each running pod.
    pub machines: Machines,
    /// An operator that starts while it has any claim reads it as its Prometheus.
    pub disk_usage: DiskUsage,
    /// The optional rights of the operators that [`Self::start_operator`] starts; at first all.
    pub granted: Vec<Right>,
    hosts: Arc<Hosts>,
}

impl VirtualCluster {
    /// With controllers and kubelets, and with what the chart installs. No operator runs yet. Blocks take a second.
    pub fn new(seed: u64) -> Result<Self, DemoError> {
        let cluster = Self::bare(seed)?;
        for definition in crds::all() {
            cluster.create(definition)?;
        }
        cluster.create_all(INSTALLATION)?;
        tokio::spawn(controllers::run(cluster.api.clone(), Arc::new(cluster.machines.clone())));
        Ok(cluster)
    }

    /// Only an API server, without objects or controllers.
    pub fn bare(seed: u64) -> Result<Self, DemoError> {
        let environment = Environment::new(Arc::new(VirtualClock::start(BEGIN)), Transport::Sockets, seed);
        let clock = environment.clone();
        let api = ApiServer::new(move || clock.timestamp(), environment.random());
        let hosts = Arc::new(Hosts::new(api.clone(), environment));
        let machines = Machines::new(connect(&hosts)?, None, Addressing::InMemory, hosts.environment.timestamp());
        hosts.machines.get_or_init(|| machines.clone());
        let disk_usage = DiskUsage::default();
        hosts.others.lock().insert(disk_usage::HOST.into(), disk_usage.clone().routes(hosts.environment.clone()));
        Ok(Self { api, machines, disk_usage, granted: Right::ALL.into(), hosts })
    }

    /// Creates an object, as `kubectl create` would.
    pub fn create(&self, object: Value) -> Result<(), DemoError> {
        self.api.create(object).map(drop).map_err(|refusal| DemoError::Refused(Box::new(refusal)))
    }

    /// Creates the objects of a YAML stream.
    pub fn create_all(&self, manifests: &str) -> Result<(), DemoError> {
        documents(manifests).try_for_each(|object| self.create(object?))
    }

    /// A client of the API server. The server's faults apply to it too.
    pub fn client(&self) -> Result<kube::Client, DemoError> {
        connect(&self.hosts)
    }

    /// The clocks and the network for another process, such as a witness.
    pub fn environment(&self) -> Environment {
        let Environment { clock, .. } = &self.hosts.environment;
        let transport = Transport::InMemory(Arc::new(Link::new(&self.hosts)));
        Environment::new(Arc::clone(clock), transport, self.hosts.environment.random())
    }

    /// Lets `routes` answer the requests to a host, at every port: a reference, a witness, a sink. It hides a pod of that
    /// address.
    pub fn serve(&self, host: &str, routes: Router) {
        self.hosts.others.lock().insert(host.to_owned(), routes);
    }

    /// The wall clock.
    pub fn now(&self) -> Timestamp {
        self.hosts.environment.timestamp()
    }

    /// Virtual time since the cluster was created.
    pub fn elapsed(&self) -> Duration {
        self.hosts.elapsed()
    }

    /// All that was sent to [`SINK_URL`].
    pub fn notices(&self) -> Vec<Notice> {
        self.notices_from(0)
    }

    /// The same without the notices before this index.
    pub fn notices_from(&self, first: usize) -> Vec<Notice> {
        self.hosts.notices.lock().iter().skip(first).cloned().collect()
    }

    /// Starts a replica with the flags of [`options`] and the sink [`SINK`].
    pub fn start_operator(&self, name: &str) -> Result<Replica, RunError> {
        let mut config = format!("sinks: {{{SINK}: {{logs: true, webhook: {{url: '{SINK_URL}'}}}}}}");
        if !self.disk_usage.is_empty() {
            config = format!("{config}\nprometheus: {{url: 'http://{}'}}", disk_usage::HOST);
        }
        let options = Options { granted: self.granted.clone(), ..options(name) };
        self.start_operator_with(options, Config::parse("config.yaml".as_ref(), &config)?, 0)
    }

    /// Starts a replica whose machine's wall clock is ahead by `clock_ahead` (milliseconds; behind: negative).
    pub fn start_operator_with(
        &self,
        options: Options,
        config: Config,
        clock_ahead: i64,
    ) -> Result<Replica, RunError> {
        let clock = VirtualClock::start(Wall(self.hosts.environment.clock.wall().0 + clock_ahead));
        Replica::start(options, config, Link::new(&self.hosts), Arc::new(clock), self.hosts.environment.random())
    }
}

/// The flags of a replica in the pod `name`: all namespaces, with failover and every permission.
pub fn options(name: &str) -> Options {
    Options {
        config: None,
        namespaces: Vec::new(),
        listen: String::new(),
        installation: "mainstay-system/mainstay".into(),
        identity: name.into(),
        pod: name.into(),
        failover: true,
        node_off: false,
        site: None,
        granted: Right::ALL.into(),
        memory: None,
        shards: Shards { own: None, all: Vec::new() },
        unbounded: None,
        learned_config_maps: 0,
        dashboard: None,
        probe_loopback: false,
    }
}

fn connect(hosts: &Arc<Hosts>) -> Result<kube::Client, DemoError> {
    let transport = Transport::InMemory(Arc::new(Link::new(hosts)));
    Ok(client_builder(hosts::kubeconfig(), &transport).map_err(std::io::Error::other)?.build())
}
