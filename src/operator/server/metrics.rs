//! The metrics of Mainstay itself. Their label values come from closed sets, never from names, addresses or messages. The
//! metrics of networks and targets are written at each scrape, by [`Families`].

use std::{
    fmt,
    sync::{Arc, OnceLock, atomic::AtomicU64},
};

use parking_lot::Mutex;
use prometheus_client::{
    encoding::{EncodeLabelSet, text},
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Metric, Registry},
};

use super::Families;

/// A gauge of a quantity that is not a whole number.
pub type Real = Gauge<f64, AtomicU64>;

/// From half a second, a slow answer, to an hour, a resync.
const HEAL_BUCKETS: [f64; 14] =
    [0.5, 1.0, 2.0, 5.0, 10.0, 20.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1200.0, 1800.0, 3600.0];

macro_rules! labels {
    ($($(#[$doc:meta])* $name:ident { $($field:ident),+ })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
        pub struct $name { $(
            #[doc = concat!("The label `", stringify!($field), "`: one of a closed set.")]
            pub $field: &'static str,
        )+ }
    )*};
}

labels! {
    /// A health state.
    HealthLabel { verdict }
    /// The guard that blocked a step.
    Guard { guard }
    /// The action of a remediation and its result.
    ActionResult { action, result }
    /// The cause of an incident, and what ended it.
    IncidentEnd { cause, outcome }
    /// A write request to the API server and its outcome.
    Effect { effect, outcome }
    /// A kind of telemetry source and the result of a poll.
    Poll { source, result }
    /// A kind of sink and the result of a notice.
    NoticeResult { sink_kind, result }
    /// A controller and the kind of its error.
    Controller { controller, kind }
    WatchKind { kind }
    CacheKind { kind }
    /// The clock that differs from the API servers' time.
    Clock { clock }
    StageLabel { stage }
}

/// The stage of a recovery; each is measured from the breach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stage {
    Detected,
    /// The API server accepted the action.
    Acted,
    /// The target is healthy again.
    Healthy,
}

type Heal = Family<StageLabel, Histogram, fn() -> Histogram>;
type Refresh = Box<dyn Fn(&Metrics) + Send + Sync>;
type Fleet = Box<dyn Fn(&mut Families<'_>) + Send + Sync>;

/// The metric families. Cheap to clone; all clones share their values.
#[derive(Clone)]
pub struct Metrics {
    pub health_transitions: Family<HealthLabel, Counter>,
    pub refusals: Family<Guard, Counter>,
    pub remediations: Family<ActionResult, Counter>,
    pub incidents: Family<IncidentEnd, Counter>,
    pub pages_avoided: Counter,
    pub incident_repair: Histogram,
    pub effects: Family<Effect, Counter>,
    pub polls: Family<Poll, Counter>,
    pub notices: Family<NoticeResult, Counter>,
    pub reconcile_errors: Family<Controller, Counter>,
    pub watch_restarts: Family<WatchKind, Counter>,
    pub targets: Family<HealthLabel, Gauge>,
    pub leader: Gauge,
    pub cache_age: Family<CacheKind, Real>,
    pub clock_difference: Family<Clock, Real>,
    pub heartbeat: Real,
    pub heartbeat_period: Real,
    pub oldest_reconcile: Real,
    pub signal_history: Real,
    heal: Heal,
    inner: Arc<Inner>,
}

struct Inner {
    registry: Registry,
    /// A registry does not show a family before its first sample.
    names: Vec<String>,
    refresh: Mutex<Vec<Refresh>>,
    fleet: OnceLock<Fleet>,
}

impl Inner {
    fn add<M: Metric + Clone + Default>(&mut self, name: &str, help: &str) -> M {
        self.register(name, help, M::default())
    }

    fn register<M: Metric + Clone>(&mut self, name: &str, help: &str, metric: M) -> M {
        self.registry.register(name, help, metric.clone());
        self.names.push(format!("mainstay_{name}"));
        metric
    }
}

impl Default for Metrics {
    fn default() -> Self {
        let registry = Registry::with_prefix("mainstay");
        let mut all = Inner { registry, names: Vec::new(), refresh: Mutex::default(), fleet: OnceLock::new() };
        Self {
            health_transitions: all.add("verdict_transitions", "Health state changes, by new state"),
            refusals: all.add("refusals", "Remediation steps that a guard blocked"),
            remediations: all.add("remediations", "Finished remediations, by action and result"),
            incidents: all
                .add("incidents", "Incidents by cause and outcome, counted three minutes after their end"),
            pages_avoided: all.add("pages_avoided", "Incidents that needed a repair, and got it without a page"),
            incident_repair: all.register(
                "incident_repair_seconds",
                "Seconds from the first symptom to the end of an incident that Mainstay repaired",
                Histogram::new(HEAL_BUCKETS),
            ),
            effects: all.add("effects", "Write requests to the API server, by outcome"),
            polls: all.add("polls", "Polls of telemetry sources, by result"),
            notices: all.add("notices", "Notices to sinks, by result"),
            reconcile_errors: all.add("reconcile_errors", "Failed reconciles, by controller"),
            watch_restarts: all.add("watch_restarts", "Restarted watches, by resource kind"),
            targets: all.add("targets", "Targets by current health state"),
            leader: all.add("leader", "1 while this replica is the leader, else 0"),
            cache_age: all.add("cache_age_seconds", "Seconds since a watch last received data"),
            clock_difference: all.add("clock_difference_seconds", "Difference from the API servers' time"),
            heartbeat: all.add("heartbeat_timestamp_seconds", "Unix time of the last accepted heartbeat"),
            heartbeat_period: all.add("heartbeat_period_seconds", "Interval between heartbeats"),
            oldest_reconcile: all.add("oldest_reconcile_seconds", "Age of the oldest running reconcile"),
            signal_history: all.add("signal_history_bytes", "Memory of the last hour of the signals, for charts"),
            heal: all.register(
                "heal_seconds",
                "Seconds from the breach of a rule to each stage of the recovery",
                Family::new_with_constructor(|| Histogram::new(HEAL_BUCKETS)),
            ),
            inner: Arc::new(all),
        }
    }
}

impl Metrics {
    /// Runs `refresh` before each scrape, for gauges that change with the time. It must be quick and must not add another.
    pub fn before_scrape(&self, refresh: impl Fn(&Self) + Send + Sync + 'static) {
        self.inner.refresh.lock().push(Box::new(refresh));
    }

    /// Sets the function that writes the metrics of networks and targets. Only the first one counts.
    pub fn fleet(&self, write: impl Fn(&mut Families<'_>) + Send + Sync + 'static) {
        drop(self.inner.fleet.set(Box::new(write)));
    }

    /// Records that a recovery reached `stage`, so many seconds after the breach.
    pub fn healed(&self, stage: Stage, seconds: f64) {
        let stage = match stage {
            Stage::Detected => "detected",
            Stage::Acted => "acted",
            Stage::Healthy => "healthy",
        };
        self.heal.get_or_create(&StageLabel { stage }).observe(seconds);
    }

    /// The names of the process's own metrics, with or without samples.
    pub fn names(&self) -> &[String] {
        &self.inner.names
    }

    /// All metrics as OpenMetrics text.
    pub fn encode(&self) -> Result<String, fmt::Error> {
        for refresh in self.inner.refresh.lock().iter() {
            refresh(self);
        }
        let mut body = String::new();
        text::encode_registry(&mut body, &self.inner.registry)?;
        if let Some(write) = self.inner.fleet.get() {
            let mut families = Families::new(&mut body);
            write(&mut families);
            families.end();
        }
        text::encode_eof(&mut body)?;
        Ok(body)
    }
}
