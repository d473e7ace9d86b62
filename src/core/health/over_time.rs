//! What a signal shows over time: derived signals, confirmation of missing answers, and ageing.

use super::stalled::AHEAD;
use crate::chain::{Comparison, NetworkView};
use crate::signal::{
    Arrival, Fault, HeadHistory, Latest, LatestValues, Mono, Reading, Sample, Signal, Unknown, Value,
};

/// A sample and how time alone changes it: it goes stale, and an age grows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AgingSample {
    pub asked_at: Mono,
    pub observed_at: Mono,
    /// For how long the sample is valid (milliseconds).
    pub stale_after: u64,
    pub shows: Result<AgingValue, Unknown>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AgingValue {
    Value(Value),
    /// An answer that counts as none, and why it is unusable.
    Unusable(String),
    /// The lag of a node that says that it syncs.
    LagOfSync(Value),
    /// The time since then.
    AgeOf(Mono),
    /// The node's head and the network's.
    Heads {
        own: u64,
        network: u64,
    },
    /// How the node's block compares with the network's.
    Compared(Comparison),
    /// When the signal reaches the limit of a rule, if there is a forecast.
    Forecast(Option<Arrival>),
}

impl AgingSample {
    pub fn not_yet(now: Mono) -> Self {
        Self { asked_at: now, observed_at: now, stale_after: 0, shows: Err(Unknown::NotYet) }
    }

    /// What the newest sample of a signal shows; `None` before the first.
    pub fn of(signal: Signal, seen: &LatestValues, view: &NetworkView) -> Option<Self> {
        let latest = seen.latest(signal.input())?;
        let Latest { value, asked_at, observed_at, stale_after, .. } = latest;
        let (asked_at, shows) = match value {
            // A missing answer counts against the node only if the fault cannot be Mainstay's: the port accepted the
            // connection, or another probe on the network succeeded.
            Ok(Value::Whole(0))
                if signal == Signal::Reachable && seen.fault.is_none() && !view.witnessed(asked_at) =>
            {
                (asked_at, Err(Unknown::NoWitness))
            }
            Ok(value) => (asked_at, derive(signal, value, &latest, &seen.heads, view)),
            Err(Unknown::Invalid(why)) if signal == Signal::Reachable && seen.fault == Some(Fault::Errors) => {
                (asked_at, Ok(AgingValue::Unusable(why.clone())))
            }
            Err(why) => (observed_at, Err(why.clone())),
        };
        Some(Self { asked_at, observed_at, stale_after, shows })
    }

    /// How the node's blocks compare with the network's; `None` before the first head. Final blocks do not change, so the
    /// comparison is as fresh as the node's last answer.
    pub fn of_blocks(signal: Signal, seen: &LatestValues, view: &NetworkView) -> Option<Self> {
        let course = Self::of(Signal::Head, seen, view)?;
        let compared = if signal == Signal::AppHash { view.state } else { view.block };
        let shows = match course.shows {
            Ok(_) if view.may_be_forked && !compared.is_some_and(|of| of.differs()) => Err(Unknown::Split),
            Ok(_) => compared.map(AgingValue::Compared).ok_or(Unknown::NoReference),
            Err(why) => Err(why),
        };
        Some(Self { shows, ..course })
    }

    /// The node's newest head and the network's; `None` before the first sample.
    pub fn of_heads(seen: &LatestValues, view: &NetworkView) -> Option<Self> {
        let course = Self::of(Signal::Head, seen, view)?;
        // Nodes that all stand at one height do not vouch for each other.
        let stands_with = |own: u64, others| {
            view.stands_unconfirmed && !view.has_fresh_head && own.saturating_add(AHEAD) > others
        };
        let shows = match (course.shows, view.reference) {
            (Ok(AgingValue::Value(Value::Whole(own))), Some(reference)) if !stands_with(own, reference.height) => {
                Ok(AgingValue::Heads { own, network: reference.height })
            }
            (Ok(_), _) => Err(Unknown::NoReference),
            (Err(why), _) => Err(why),
        };
        Some(Self { shows, ..course })
    }

    /// What it shows at an instant; `None` if it is unknown.
    pub fn at(&self, now: Mono) -> Option<&AgingValue> {
        self.shows.as_ref().ok().filter(|_| now < self.stale_at())
    }

    pub fn stale_at(&self) -> Mono {
        self.observed_at.plus(self.stale_after).plus(1)
    }

    /// Why it is unknown, or that the sample went stale.
    pub fn unknown(&self) -> Unknown {
        self.shows.as_ref().err().cloned().unwrap_or(Unknown::Stale(self.stale_after))
    }

    pub fn reading(&self, now: Mono) -> Reading {
        let age = now.since(self.observed_at);
        match &self.shows {
            _ if age > self.stale_after => Reading::Unknown(Unknown::Stale(age)),
            Err(why) => Reading::Unknown(why.clone()),
            Ok(shows) => Reading::Known(Sample {
                value: shows.value(now),
                asked_at: self.asked_at,
                observed_at: self.observed_at,
            }),
        }
    }
}

impl AgingValue {
    pub fn value(&self, now: Mono) -> Value {
        match self {
            Self::Value(value) | Self::LagOfSync(value) => value.clone(),
            Self::Unusable(_) => Value::Whole(0),
            Self::AgeOf(since) => Value::of_millis(now.since(*since)),
            Self::Forecast(arrival) => Value::of_millis(arrival.map_or(u64::MAX, |arrival| arrival.expected)),
            Self::Heads { own, .. } => Value::Whole(*own),
            Self::Compared(comparison) => Value::Whole(u64::from(comparison.differs())),
        }
    }
}

fn derive(
    signal: Signal,
    value: &Value,
    latest: &Latest<'_>,
    trend: &HeadHistory,
    view: &NetworkView,
) -> Result<AgingValue, Unknown> {
    match signal {
        Signal::HeadAge => latest.peak.map(|(_, at)| AgingValue::AgeOf(at)).ok_or(Unknown::NotYet),
        Signal::SyncRate => {
            let own = value.whole().ok_or(Unknown::Unsupported)?;
            let (before, at) = latest.before.ok_or(Unknown::NotYet)?;
            let millis = i128::from(latest.observed_at.since(at)).max(1);
            let rate = (i128::from(own) - i128::from(before)) * 1_000_000_000 / millis;
            i64::try_from(rate).map(|rate| AgingValue::Value(Value::Micros(rate))).map_err(|_| Unknown::NotYet)
        }
        Signal::HeadLag => {
            let reference = view.reference.ok_or(Unknown::NoReference)?;
            let own = value.whole().ok_or(Unknown::Unsupported)?;
            let lag = (i128::from(reference.height) - i128::from(own)) * 1_000_000;
            let most = if lag < 0 { i64::MIN } else { i64::MAX };
            Ok(AgingValue::Value(Value::Micros(i64::try_from(lag).unwrap_or(most))))
        }
        Signal::SyncRemaining => {
            let reference = view.reference.ok_or(Unknown::NoReference)?;
            let lag = reference.height.saturating_sub(value.whole().ok_or(Unknown::Unsupported)?);
            let remaining = trend.remaining(lag, latest.observed_at).ok_or(Unknown::NotYet)?;
            Ok(AgingValue::Value(Value::of_millis(remaining)))
        }
        Signal::Outdated => Ok(AgingValue::Value(Value::Whole(u64::from(value.whole() < Some(view.fork))))),
        _ => Ok(AgingValue::Value(value.clone())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        chain::{Chain, Seen, Voter},
        policy::validate_network,
        signal::{Poll, Reported},
    };

    #[test]
    fn client_is_outdated_if_another_knows_a_later_fork() {
        let network = serde_json::json!({"metadata": {}, "spec": {"family": "EthereumExecution", "chainId": "1"}});
        let mut chain = Chain::new(&validate_network(&serde_json::from_value(network).unwrap()).unwrap());
        let (voter, now) = (|target: &str| Voter::new("p", target), Mono(0));
        let reported = &Reported { fork: 1_900, ..Reported::default() };
        let seen = Seen {
            head: Ok(7),
            answered: true,
            finalized: None,
            skew: None,
            reported,
            observed_at: now,
            stale_after: 9,
        };
        chain.own(&voter("upgraded"), &seen);
        chain.refresh(now);
        let outdated = |fork: Result<u64, Unknown>| {
            let mut values = LatestValues::default();
            values.file(
                &Poll { values: vec![(Signal::ScheduledFork, fork.map(Value::Whole))], ..Poll::default() },
                1,
                9,
            );
            AgingSample::of(Signal::Outdated, &values, &chain.view(&voter("a"), now))?.reading(now).whole()
        };
        assert_eq!([Ok(0), Ok(1_900), Err(Unknown::Unsupported)].map(outdated), [Some(1), Some(0), None]);
    }
}
