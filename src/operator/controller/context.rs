//! The state that all reconcilers share.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use kube::api::ObjectMeta;
use mainstay_analysis::foresight::Foresight;
use mainstay_core::{
    facts::Live,
    fleet::Fleet,
    incident::Incidents,
    plan::{OwnFacts, Step},
    pod::PodView,
    policy::Policy,
    signal::{Mono, Now, Server, Unknown},
    snapshot::PolicySnapshot,
};
use mainstay_net::{
    Clock,
    address::{probe_url, resolve_port},
};
use mainstay_resources::{
    FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, Phase, SigningIdentity, SigningOrder,
    policy::PortName, policy::Role,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::SetOnce;

use super::{
    installation::Installation,
    poll_threads::PollThreads,
    ports::FoundPorts,
    queue::{LONGEST_DEFERRAL, Priority, Queue},
    witnesses_and_governance::External,
};
use crate::{
    cluster::{
        self, Also, Failed,
        clients::Clients,
        event::Events,
        ledger::Stored,
        watch::{Key, Store},
    },
    config::Config,
    leader::Leadership,
    notify::Notifier,
    server::Metrics,
};

pub struct Stores {
    pub networks: Store<Network>,
    pub policies: Store<NodeHealthPolicy>,
    pub remediations: Store<NodeRemediation>,
    pub pods: Store<PodView>,
    /// Set when failover is enabled.
    pub failover: Option<FailoverStores>,
}

/// The caches of failover. No decision relies on them: the signing record is read live.
pub struct FailoverStores {
    pub groups: Store<FailoverGroup>,
    /// Watched only to notice changes.
    pub identities: Store<SigningIdentity>,
    pub orders: Store<SigningOrder>,
}

/// The work queues of the controllers.
pub struct Queues {
    pub policies: Arc<Queue<Key>>,
    pub remediations: Arc<Queue<Key>>,
    pub networks: Arc<Queue<String>>,
    /// Pods whose readiness gate is not open yet.
    pub gates: Arc<Queue<Key>>,
    /// Pods that lack the label for re-routing.
    pub labels: Arc<Queue<Key>>,
    pub groups: Arc<Queue<Key>>,
    /// Policies with a target whose log, machine or volumes are to be read.
    pub inspections: Arc<Queue<Key>>,
}

impl Queues {
    pub fn new(stores: &Stores) -> Self {
        let (journal, of_policy) = (stores.remediations.clone(), stores.prioritize_policies());
        // A step that is not taken yet comes before the verification of another.
        let of_remediation = move |key: &Key| {
            let untaken = journal
                .get(&key.namespace, &key.name)
                .filter(|entry| matches!(entry.phase(), Phase::Pending | Phase::Acting));
            untaken.map_or(Priority::Low, |entry| of_policy(&Key::new(&key.namespace, &entry.spec.policy.name)))
        };
        Self {
            policies: Queue::with_priority(stores.prioritize_policies()),
            remediations: Queue::with_priority(of_remediation),
            networks: Queue::new(),
            gates: Queue::new(),
            labels: Queue::new(),
            groups: Queue::new(),
            inspections: Queue::new(),
        }
    }
}

pub struct Context {
    pub clients: Clients,
    pub stores: Stores,
    pub queues: Queues,
    /// The fleet state as this process observes it.
    pub fleet: Mutex<Fleet>,
    /// Where both locks are needed, this one is taken before that of the fleet state.
    pub foresight: Mutex<Foresight>,
    /// The HTTP client of the probes and of requests to the other replicas.
    pub probes: mainstay_net::Client,
    pub(super) poll_threads: PollThreads,
    pub lead: Leadership,
    pub notifier: Notifier,
    pub events: Events,
    pub reports: super::report::Writer,
    pub metrics: Metrics,
    /// The clocks of this machine: those of `environment`.
    pub clock: Arc<dyn Clock>,
    pub environment: mainstay_net::Environment,
    pub config: Config,
    pub installation: Installation,
    pub known: Known,
}

pub(super) fn key_of(object: &ObjectMeta) -> Key {
    Key::new(object.namespace.as_deref().unwrap_or_default(), object.name.as_deref().unwrap_or_default())
}

impl Stores {
    /// None while failover is disabled.
    pub fn list_groups(&self) -> Vec<Arc<FailoverGroup>> {
        self.failover.as_ref().map_or_default(|stores| stores.groups.list())
    }

    /// Validators and signers lose money by the minute.
    pub fn prioritize_policies(&self) -> impl Fn(&Key) -> Priority + use<> {
        let policies = self.policies.clone();
        move |key| match policies.get(&key.namespace, &key.name).map(|policy| policy.spec.role) {
            Some(Role::Validator | Role::Signer) => Priority::High,
            _ => Priority::Normal,
        }
    }

    /// Whether it is known that no `Network` has this name.
    pub fn lacks_network(&self, name: &str) -> bool {
        let networks = &self.networks;
        networks.is_ready() && networks.get("", name).is_none() && networks.unreadable("", name).is_none()
    }

    /// Whether it is known that no policy has this name, or that its `Network` is gone.
    pub fn lacks_policy(&self, key: &Key) -> bool {
        match self.policies.get(&key.namespace, &key.name) {
            Some(policy) => self.lacks_network(&policy.spec.network),
            None => self.policies.is_ready() && self.policies.unreadable(&key.namespace, &key.name).is_none(),
        }
    }

    /// Waits for the first list of every cache that the fleet state is made from.
    pub async fn wait_until_listed(&self) {
        tokio::join!(self.networks.ready(), self.policies.ready(), self.remediations.ready(), self.pods.ready());
        if let Some(failover) = &self.failover {
            tokio::join!(failover.groups.ready(), failover.identities.ready());
        }
    }

    /// The plural of a kind that every repair needs, and whose first list has not arrived.
    pub fn find_unlisted_kind(&self) -> Option<&str> {
        let caches = [
            (self.networks.kind(), self.networks.is_ready()),
            (self.policies.kind(), self.policies.is_ready()),
            (self.remediations.kind(), self.remediations.is_ready()),
            (self.pods.kind(), self.pods.is_ready()),
        ];
        caches.into_iter().find_map(|(kind, is_listed)| (!is_listed).then_some(kind))
    }

    /// What the first cache that is not live waits for; `None` when all are live.
    pub fn waiting(&self) -> Option<String> {
        let own =
            [self.networks.waiting(), self.policies.waiting(), self.remediations.waiting(), self.pods.waiting()];
        let more = self
            .failover
            .iter()
            .flat_map(|of| [of.groups.waiting(), of.identities.waiting(), of.orders.waiting()]);
        own.into_iter().chain(more).flatten().next()
    }
}

/// What this process has learned about the cluster since it started.
#[derive(Debug, Default)]
pub struct Known {
    /// Set after the first sync of the fleet state with the caches.
    pub(super) first_sync: SetOnce<()>,
    /// Whether the cluster's CRDs are at least as new as this build.
    pub schema_current: AtomicBool,
    /// Whether they are newer: a later version may have written objects that this build cannot read.
    pub schema_later: AtomicBool,
    /// Networks that belong to another installation.
    pub foreign: Mutex<BTreeSet<String>>,
    /// The ledger of each network as this process last read it.
    ledgers: Mutex<BTreeMap<String, Stored>>,
    /// By network.
    pub(super) external: Mutex<BTreeMap<String, External>>,
    /// By policy, with its uid.
    pub(super) incidents: Mutex<Incidents>,
    pub(super) found_ports: Mutex<FoundPorts>,
    /// By the uid of a policy or a failover group: the chain's evidence against its keys, and when that was found.
    pub(super) evidence: Mutex<BTreeMap<String, (String, Mono)>>,
    /// By policy: when the numbers in its status were last made current.
    pub(super) written_at: Mutex<BTreeMap<Key, Mono>>,
    /// By failover group: its signing term, and the height above which its active signer signs.
    pub(super) signing_floors: Mutex<BTreeMap<Key, (u64, u64)>>,
    pub(super) alerting: super::alerting::Alerting,
    pub(super) reads: super::shared_reads::SharedReads,
    pub(super) live_checks: super::live_checks::LiveChecks,
    pub(super) commits: super::recent_commits::RecentCommits,
    pub(super) service_obstacles: super::obstacles::Obstacles<mainstay_core::limitations::ServiceObstacle>,
    pub(super) dependent_services: super::obstacles::Obstacles<String>,
    pub(super) eviction_obstacles: super::obstacles::Obstacles<mainstay_core::limitations::EvictionObstacle>,
    pub(super) growth_trials: super::growth_trials::GrowthTrials,
    /// Pods for which the Event `GateNotOpened` was already sent.
    pub left_unready: Mutex<BTreeSet<Key>>,
    /// The ages of the objects that it works on.
    pub ages: crate::cluster::ages::Ages,
    /// Whether an admission policy makes approvers use their own name.
    pub approvals_guarded: AtomicBool,
}

impl Known {
    pub fn ledger(&self, network: &str) -> Stored {
        self.ledgers.lock().get(network).cloned().unwrap_or_default()
    }

    pub fn set_ledger(&self, network: &str, ledger: &Stored) {
        self.ledgers.lock().insert(network.to_owned(), ledger.clone());
    }
}

impl Context {
    /// Now, on all three clocks. Until the API server first responds, its clock is assumed to equal this machine's.
    pub fn now(&self) -> Now {
        let (mono, wall) = (self.clock.mono(), self.clock.wall());
        Now { mono, wall, server: self.clients.server.now(mono).unwrap_or(Server(wall.0)) }
    }

    /// Whether a network is known to belong to another installation or shard, so that this one must not act on it.
    pub fn is_foreign(&self, network: &str) -> bool {
        self.known.foreign.lock().contains(network) || self.is_of_another_shard(network)
    }

    pub fn is_of_another_shard(&self, network: &str) -> bool {
        let (shards, networks) = (&self.installation.shards, &self.stores.networks);
        let label =
            || networks.get("", network)?.metadata.labels.as_ref()?.get(mainstay_resources::SHARD).cloned();
        !shards.all.is_empty()
            && (!networks.is_ready() || label().filter(|label| shards.all.contains(label)) != shards.own)
    }

    pub fn set_foreign(&self, network: &str, foreign: bool) {
        let mut known = self.known.foreign.lock();
        if foreign {
            known.insert(network.to_owned());
        } else {
            known.remove(network);
        }
    }

    /// Whether steps wait for a worker, or for the decision about them while others are taken. All that can wait then does, but
    /// not for ever.
    pub fn are_steps_waiting(&self) -> bool {
        let Queues { remediations, policies, .. } = &self.queues;
        remediations.busy_since().is_some_and(|since| self.clock.mono().since(since) < LONGEST_DEFERRAL)
            && (remediations.has_backlog() || policies.has_backlog())
    }

    /// Whether this replica is the leader right now.
    pub fn leads(&self) -> bool {
        self.lead.leads(self.clock.mono())
    }

    /// Whether this replica sends the alerts: as the leader, or while there is none.
    pub fn alerts(&self) -> bool {
        self.leads() || self.known.alerting.is_on_duty(self.clock.mono())
    }

    /// A policy with its targets, and whether the other networks that it needs have a running remediation.
    pub fn snapshot(&self, key: &Key, now: Now) -> Option<PolicySnapshot> {
        let journal = self.stores.remediations.list();
        let mut snapshot = PolicySnapshot::take(&self.fleet(), key, &journal, now)?;
        if snapshot.policy.escalation.page && self.sinks_of(&snapshot.policy).is_empty() {
            // Without a configured sink, `page` is left out: it must neither count as taken nor displace another step.
            Arc::make_mut(&mut snapshot.policy).escalation.page = false;
        }
        let witnessed = |network| {
            let halt = self.known.external.lock().get(network)?.witnessed_halt()?;
            Some(format!("network {network}: {halt}"))
        };
        let halt = [&snapshot.policy.network].into_iter().chain(&snapshot.policy.joins).find_map(witnessed);
        for target in &mut snapshot.targets {
            target.chain.witnessed_halt.clone_from(&halt);
        }
        if !snapshot.policy.joins.is_empty() {
            let heals = |entry: &Arc<NodeRemediation>, network: &str| {
                let step = Step::of(&entry.spec.action);
                entry.spec.network == network
                    && step.disrupts()
                    && step != Step::Resync
                    && !step.spec().moves_the_work
                    && matches!(entry.phase(), Phase::Acting | Phase::Verifying)
            };
            for joined in snapshot.targets.iter_mut().flat_map(|target| &mut target.joined) {
                joined.healing = journal.iter().any(|entry| heals(entry, &joined.network));
            }
        }
        Some(snapshot)
    }

    /// The URL of a port of a pod, if Mainstay may connect to it.
    pub fn pod_url(&self, pod: &PodView, port: &PortName) -> Result<String, Unknown> {
        let ip = pod.ip.as_deref().and_then(|ip| ip.parse().ok());
        let ip = ip.ok_or_else(|| Unknown::OurSide("the pod has no address".into()))?;
        probe_url(ip, resolve_port(port, &pod.ports)?, self.probes.reach(), self.probes.denied())
    }

    /// See [`cluster::read_live`].
    pub(super) async fn read_live(
        &self,
        namespace: &str,
        pod: &str,
        now: Server,
        also: Also<'_>,
    ) -> Result<Live, Failed> {
        let is_protected = |pod: &PodView| self.installation.is_protected(pod);
        let (actuator, stop) = (&self.clients.actuator, &self.installation.stop);
        cluster::read_live(actuator, namespace, pod, stop, now, also, &is_protected).await
    }

    /// The configured sinks among those that a policy names, as far as its namespace may use them.
    pub fn sinks_of(&self, policy: &Policy) -> Vec<String> {
        let unknown = self.notifier.unknown(&policy.id.namespace, &policy.sinks);
        policy.sinks.iter().filter(|sink| !unknown.contains(&sink.as_str())).cloned().collect()
    }

    /// The sinks that an object names, or else those of the installation that serve its namespace.
    pub fn choose_sinks(&self, object: &ObjectMeta, written: &[String]) -> Vec<String> {
        if !written.is_empty() {
            return written.to_vec();
        }
        let defaults = &self.config.default_sinks;
        let foreign = self.notifier.unknown(object.namespace.as_deref().unwrap_or_default(), defaults);
        defaults.iter().filter(|sink| !foreign.contains(&sink.as_str())).cloned().collect()
    }

    /// Locks the fleet state.
    pub fn fleet(&self) -> MutexGuard<'_, Fleet> {
        self.fleet.lock()
    }

    /// The facts about Mainstay itself that guards check.
    pub fn own_facts(&self) -> OwnFacts {
        OwnFacts {
            cache_age: self.stores.pods.age(self.clock.mono()).unwrap_or(u64::MAX),
            schema_current: self.known.schema_current.load(Ordering::Relaxed),
            approvals_guarded: self.known.approvals_guarded.load(Ordering::Relaxed),
        }
    }
}
