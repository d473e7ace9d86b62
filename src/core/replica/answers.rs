//! Which targets have answered, and what that says about one that does not.

use crate::{
    facts::Start,
    health::PAUSE,
    health::TargetHealth,
    pod::PodView,
    policy::{Policy, Trigger},
    signal::{Fault, Mono, Poll, Signal, Timeout, Unknown},
};

/// A process that answers a fifth of its polls is silent for this long (milliseconds) once in a million times.
const LONGEST_SILENCE_BY_CHANCE: u64 = 300_000;

/// The answers of one target.
#[serde_with::skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Answers {
    /// Its last usable answer since one of its containers started.
    pub last: Option<Mono>,
    /// The first of these that this process got.
    #[serde(skip)]
    pub first: Option<Mono>,
    /// Whether it has answered an earlier process since its containers started.
    #[serde(skip)]
    pub is_resumed: bool,
    /// Whether a container of it was seen to start, or not ready yet, and no node in it has worked since. Otherwise it may have answered
    /// before Mainstay began to watch it.
    pub saw_start: bool,
    /// Before its first answer: the last poll that got no connection, or an error.
    pub closed_at: Option<Mono>,
    #[serde(skip)]
    silence: Option<Silence>,
    #[serde(skip)]
    pub timed_out_at: Option<Mono>,
    /// Since when every poll has got a connection, and not even an error for an answer.
    #[serde(skip)]
    pub hung_since: Option<Mono>,
    /// Its last answer that was an error.
    #[serde(skip)]
    erred_at: Option<Mono>,
    /// The longest silence that its present process has ended by itself (milliseconds).
    longest_silence: u64,
    /// Its silences since it last answered every poll for [`PAUSE`] (milliseconds), and the end of the last.
    recent_silences: (u64, Mono),
    /// Whether this process of Mainstay has seen it answer every poll for [`PAUSE`].
    #[serde(skip)]
    was_steady: bool,
}

/// The answers of all targets of a policy, since its ports last changed.
#[derive(Clone, Copy, Debug, Default)]
pub struct PolicyAnswers {
    /// The last usable one.
    pub last: Option<Mono>,
    /// Whether this or an earlier process got one.
    pub ever: bool,
    /// When a target that had dropped all connections last took one again, as at the end of a partition.
    pub reconnected_at: Option<Mono>,
}

impl PolicyAnswers {
    /// An earlier process's answers show that the port is the right one, and the kubelet that it has been open in this pod.
    pub const fn has_been_open(self, pod: &PodView) -> bool {
        self.last.is_some() || (self.ever && pod.was_ready)
    }
}

/// What the port of a target that does not answer has done with connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Silence {
    Accepted,
    /// Accepted, and then dropped: the kernel does that once the listen queue of a hung process is full.
    NoLongerAccepted,
    /// For the first time after dropped ones. At the end of a partition, a connection may come too late for its answer.
    AcceptedAgain,
    Refused,
    /// Neither, since the last answer.
    Dropped,
}

impl Answers {
    /// Whether it has answered steadily for a while, and now hangs or refuses connections for much longer than it ever did and came back.
    /// A process that answers only now and then has long silences by chance, so this one has to outlast them together.
    pub fn have_ended(&self, now: Mono) -> bool {
        let has_lasted = |last: Mono| {
            let (silences, ended_at) = self.recent_silences;
            let by_chance = if last.since(ended_at) < PAUSE { silences.min(LONGEST_SILENCE_BY_CHANCE) } else { 0 };
            now.since(last) >= PAUSE.max(2 * self.longest_silence).max(by_chance)
        };
        self.silence.is_some_and(|silence| silence != Silence::Dropped)
            && self.was_steady
            && self.last.is_some_and(has_lasted)
            && !self.sends_errors(now)
    }

    /// A process that answers with errors is alive, even if a request between them gets no answer.
    pub fn sends_errors(&self, now: Mono) -> bool {
        self.erred_at.is_some_and(|at| Some(at) > self.last && now.since(at) < PAUSE)
    }

    /// `is_new`: the pod was created while its policy was observed.
    pub const fn new(is_new: bool) -> Self {
        Self {
            last: None,
            first: None,
            is_resumed: false,
            saw_start: is_new,
            closed_at: None,
            silence: None,
            timed_out_at: None,
            hung_since: None,
            erred_at: None,
            longest_silence: 0,
            recent_silences: (0, Mono(0)),
            was_steady: false,
        }
    }

    /// Continues what an earlier process knew of the same run of its containers.
    pub fn resume(&mut self, stored: &Self, of_policy: &mut PolicyAnswers) {
        *self = Self { is_resumed: stored.last.is_some(), ..*stored };
        (of_policy.last, of_policy.ever) = (of_policy.last.max(self.last), of_policy.ever || self.is_resumed);
    }

    /// Notes a change of the pod's status.
    pub fn follow(&mut self, before: &PodView, pod: &PodView) {
        if pod.restarts > before.restarts || before.is_pending() {
            *self = Self::new(true);
        }
        // The kubelet may notice the end of a start before the next poll does.
        self.saw_start |= !before.ready && !before.was_ready && self.last.is_none();
    }

    /// Notes a poll of the source that provides `reachable`, and returns what shows that a failure is the target's fault.
    ///
    /// `errors_count_for`: for how long (milliseconds) a usable answer of another target speaks against one with an unusable
    /// answer; `None` for roles whose work is not to answer.
    pub fn note(
        &mut self,
        poll: &Poll,
        of_policy: &mut PolicyAnswers,
        errors_count_for: Option<u64>,
    ) -> Option<Fault> {
        let reachable = poll.value(Signal::Reachable)?;
        let (before, hung_since) = (self.silence.take(), self.hung_since.take());
        if before == Some(Silence::Dropped) && poll.timeout != Some(Timeout::Connection) {
            of_policy.reconnected_at = Some(poll.observed_at);
        }
        let has_answered = reachable.as_ref().is_ok_and(|value| value.whole() == Some(1));
        let is_open = poll.timeout.is_some_and(|timeout| timeout == Timeout::Answer || hung_since.is_some());
        if self.last.is_none() && !has_answered && !is_open {
            self.closed_at = Some(poll.observed_at);
        }
        match reachable {
            Ok(_) if has_answered => {
                let silence = self.last.filter(|_| before.is_some()).map_or(0, |at| poll.observed_at.since(at));
                if let Some(last) = self.last.filter(|_| silence > 0) {
                    let (earlier, ended_at) = self.recent_silences;
                    self.recent_silences =
                        (silence + if last.since(ended_at) < PAUSE { earlier } else { 0 }, poll.observed_at);
                }
                (self.last, self.longest_silence) = (Some(poll.observed_at), self.longest_silence.max(silence));
                self.first = self.first.or(self.last);
                self.was_steady |= self
                    .first
                    .is_some_and(|first| poll.observed_at.since(first.max(self.recent_silences.1)) >= PAUSE);
                *of_policy = PolicyAnswers { last: self.last.max(of_policy.last), ever: true, ..*of_policy };
                None
            }
            Ok(_) => {
                let silence = self.silence.insert(match (poll.timeout, before) {
                    (Some(Timeout::Answer), Some(Silence::NoLongerAccepted | Silence::Dropped)) => {
                        Silence::AcceptedAgain
                    }
                    (Some(Timeout::Answer), _) => Silence::Accepted,
                    (Some(Timeout::Connection), Some(Silence::Accepted | Silence::AcceptedAgain)) => {
                        Silence::NoLongerAccepted
                    }
                    (Some(Timeout::Connection), _) => before.unwrap_or(Silence::Dropped),
                    (None, _) => Silence::Refused,
                });
                let has_accepted = !matches!(silence, Silence::Refused | Silence::Dropped);
                self.timed_out_at = has_accepted.then_some(poll.observed_at).or(self.timed_out_at);
                self.hung_since = has_accepted.then(|| hung_since.unwrap_or(poll.asked_at));
                (has_accepted && of_policy.ever).then_some(Fault::Hung)
            }
            Err(Unknown::Invalid(_)) => {
                self.erred_at = Some(poll.observed_at);
                let by_another = of_policy.last.filter(|at| Some(*at) > self.last)?;
                (poll.asked_at.since(by_another) <= errors_count_for?).then_some(Fault::Errors)
            }
            Err(_) => None,
        }
    }

    /// Whether the node may work well, and only Mainstay's packets do not reach it. If that holds for a sibling, a port
    /// that has accepted connections may have had only a pause when the partition began.
    pub fn may_be_cut_off(&self, pod: &PodView, sibling_may_be: bool) -> bool {
        pod.ready
            && (self.silence == Some(Silence::Dropped)
                || (sibling_may_be
                    && matches!(self.silence, Some(Silence::NoLongerAccepted | Silence::AcceptedAgain))))
    }

    /// Whether the last poll got a connection and no answer.
    pub fn accepts_connections(&self) -> bool {
        matches!(self.silence, Some(Silence::Accepted | Silence::AcceptedAgain))
    }

    /// Whether not even its machine answers.
    pub fn is_dropped(&self) -> bool {
        self.silence == Some(Silence::Dropped)
    }

    /// Whether its port is closed, which has ended the connections of its clients.
    pub fn is_refused(&self) -> bool {
        self.silence == Some(Silence::Refused)
    }

    /// How far the node has come with its start. Clients open their API last, after a download, a migration or a replay
    /// that may take hours. One whose port is open and silent has started, and hangs.
    pub fn start(&self, pod: &PodView, fault: Option<Fault>) -> Start {
        if pod.is_pending() {
            Start::Pending
        } else if self.last.is_none() && fault != Some(Fault::Hung) && self.has_seen_start(pod) {
            Start::NoAnswerYet
        } else {
            Start::Done
        }
    }

    const fn has_seen_start(&self, pod: &PodView) -> bool {
        self.saw_start || !(pod.ready || pod.was_ready)
    }

    /// The silence of a start is no part of a hang. If a breach began in the start, this is when it has lasted long enough since.
    pub fn find_answer_deadline(&self, pod: &PodView, policy: &Policy, health: &TargetHealth) -> Option<Mono> {
        let closed_at = self.closed_at.filter(|_| self.has_seen_start(pod))?;
        let silences =
            health.critical().filter(|of| of.signal == Some(Signal::Reachable) && of.breach_since <= closed_at);
        let waits = silences.filter_map(|finding| {
            Some(match policy.rules.iter().find(|rule| rule.name == finding.rule)?.trigger {
                Trigger::For(hold) if finding.firing => hold,
                // Another rule asks for the step, such as that about missed blocks.
                Trigger::For(hold) => hold.min(PAUSE),
                Trigger::Samples { .. } => PAUSE,
            })
        });
        waits.min().map(|wait| closed_at.plus(wait))
    }
}
