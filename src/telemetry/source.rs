//! The interface of all sources.

use std::{future::Future, net::IpAddr};

use mainstay_core::{
    policy::Reference,
    signal::{
        Mono, Poll, Signal, Unknown,
        text::{excerpt, identifier},
    },
};
use mainstay_net::Clock;
use mainstay_resources::Family;

use super::{
    ask::{AskError, Endpoint, Session},
    report::Report,
    schedule::Schedule,
    time_limit::TimeoutOf,
};

/// One data source of one target.
pub trait Source: Send {
    /// The signals of this source: every poll has a value or a reason for each.
    fn signals(&self) -> &[Signal];

    /// The poll that begins now has waited this long for its turn (milliseconds). It may then ask less.
    fn note_delay(&mut self, _delay: u64, _now: Mono) {}

    /// Polls once. Never fails, and no request outlasts the source's timeout. `asks` are heights at which the nodes of a
    /// network are compared; a source that follows a chain reports its block at each of them once.
    fn poll(&mut self, clock: &dyn Clock, asks: &[u64]) -> impl Future<Output = Poll> + Send;
}

pub(super) type Asked = Result<(), AskError>;

/// A source that is polled with several requests in one session.
pub(super) trait Node: Send {
    /// Its signals, see [`Source::signals`], and its address.
    fn about(&self) -> (&'static [Signal], &Endpoint);

    /// Fills the report. Only an error of the first requests is returned: it ends the poll.
    fn ask(
        &mut self,
        session: &Session<'_>,
        report: &mut Report<'_>,
        asks: &[u64],
    ) -> impl Future<Output = Asked> + Send;

    /// The poll failed: another node may answer the next one.
    fn forget(&mut self) {}
}

impl<T: Node> Source for T {
    fn signals(&self) -> &[Signal] {
        self.about().0
    }

    async fn poll(&mut self, clock: &dyn Clock, asks: &[u64]) -> Poll {
        poll_node(self, None, clock, asks).await
    }
}

/// Without a schedule, every question is asked.
pub(super) async fn poll_node(
    node: &mut impl Node,
    mut schedule: Option<&mut Schedule>,
    clock: &dyn Clock,
    asks: &[u64],
) -> Poll {
    let (signals, endpoint) = node.about();
    let endpoint = endpoint.clone();
    loop {
        let session = match endpoint.session_with(TimeoutOf::EachRequest) {
            Ok(session) => session,
            Err(why) => return Report::begin(signals, clock).unasked(&why),
        };
        let mut report = Report::begin(signals, clock).following(schedule.as_deref_mut(), &session.limit);
        let poll = match node.ask(&session, &mut report, asks).await {
            Ok(()) => report.end(),
            Err(error) => {
                node.forget();
                report.failed(&error)
            }
        };
        if !schedule.as_deref_mut().is_some_and(Schedule::take_jump) {
            return poll;
        }
        // A proxy may have turned to another chain. That head counts only after a poll that has verified the chain anew.
        node.forget();
    }
}

/// The chain that a node must belong to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Expected(Option<String>);

/// What telemetry needs of a pod.
#[derive(Clone, Copy, Debug)]
pub struct Target<'a> {
    /// The pod's own address.
    pub ip: IpAddr,
    /// Its declared container ports: name and number.
    pub ports: &'a [(Option<String>, u16)],
    /// The chain ID of its network.
    pub chain_id: &'a str,
    /// The family of its network.
    pub family: Family,
    /// The reference nodes of its network.
    pub references: &'a [Reference],
}

impl Expected {
    /// Any chain.
    pub const fn any() -> Self {
        Self(None)
    }

    pub fn exactly(chain: &str) -> Self {
        Self(Some(chain.to_owned()))
    }

    /// Whether a label names this chain. Substrate writes `polkadot` in labels and `Polkadot` elsewhere.
    pub(super) fn is_named(&self, label: &str) -> bool {
        self.0.as_ref().is_some_and(|chain| chain.eq_ignore_ascii_case(label))
    }

    /// The name that a node reports for its chain, as it may be shown. The expected one is no secret, however it looks.
    pub(super) fn show(&self, name: &str) -> String {
        if self.is_named(name) { name.to_owned() } else { excerpt(name.as_bytes()) }
    }

    /// The same for a chain that may be known by a hash.
    pub(super) fn show_hash(&self, name: &str) -> String {
        if self.is_named(name) { name.to_owned() } else { identifier(name) }
    }

    /// Checks the names that a node reports for its chain. The first is shown in the error.
    pub(super) fn check(&self, names: &[&str]) -> Result<(), AskError> {
        let hexadecimal = |name: &&str| name.starts_with("0x") && self.is_named(name);
        let fits =
            self.0.as_ref().is_none_or(|chain| names.contains(&chain.as_str()) || names.iter().any(hexadecimal));
        if fits {
            return Ok(());
        }
        Err(AskError::Unusable(Unknown::WrongChain(names.first().copied().unwrap_or_default().to_owned())))
    }
}
