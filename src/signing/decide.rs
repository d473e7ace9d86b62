//! What Mainstay does about one failover group, given everything that it has observed. One decision leads to one write or
//! one wait; then the group is observed again.

use std::collections::BTreeSet;

use super::{
    Activation, Event, HandOver, Height, Holder, LaunchedSigner, Missing, Phase, Proof, Record, SEAL_WITHIN,
    Share, Shut, Unreadable,
    candidates::{Candidate, Choice, require_signing_state},
    finalizer::{MemberPod, releasable},
    key_check::KeyCheck,
    key_set::pending_change,
    orders::queue::{self, Answer, Request},
    renewal::{Absence, RenewalOffer},
    sites::{self, OtherSites},
    status::{self, State, Status, Surroundings},
    step,
    watermark::{BeaconClock, needs_clock},
};

const NO_BEACON_CLOCK: &str = "no beacon node gives the chain's genesis time, or they disagree. Watch one in this \
                               namespace, or give the Network a reference";

/// Everything that a decision rests on. What the phase of the record makes irrelevant is left at its default.
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
#[derive(Clone, Debug)]
pub struct Observed {
    /// Whether the custom resource definitions are as new as this version of Mainstay.
    pub schema_current: bool,
    pub namespace: String,
    pub group: String,
    /// Why the group cannot be served at all.
    pub invalid: Option<Status>,
    pub record: Result<Option<Record>, Unreadable>,
    /// Who signed last, where this identity had a record that is gone.
    pub lost_record: Option<String>,
    /// Open orders, the oldest first.
    pub orders: Vec<Request>,
    /// The members that have a pod, in the order of preference.
    pub members: Vec<Candidate>,
    /// The pods of members whose finalizer matters.
    pub member_pods: Vec<MemberPod>,
    /// How the next signing term will end.
    pub next_hand_over: HandOver,
    /// Its keys beside that of the identity.
    pub next_keys: BTreeSet<String>,
    /// Whether what a signer knows is handed over with its key.
    pub hands_over_memory: bool,
    /// For the watermarks of Ethereum keys.
    pub beacon_clock: Option<BeaconClock>,
    /// Whether another member may take over without an operator.
    pub automatic: bool,
    /// Which pod outside of the group, or which other identity, has one of its keys.
    pub key_elsewhere: Option<String>,
    /// The same of pods alone.
    pub key_in_pod: Option<String>,
    /// Whether something else signs with a key that is new in the next term.
    pub key_check: KeyCheck,
    /// Whether the order that has begun the record says not to read the chain.
    pub skips_chain: bool,
    /// Whether the chain has punished the key.
    pub punished: bool,
    pub last_signer: Option<String>,
    pub holder: HolderPod,
    /// The height of the chain.
    pub head: Option<Height>,
    /// How many heights a remote signer reserves.
    pub window: u64,
    /// By which commits would renew a remote signer's heights.
    pub renewal: Option<RenewalOffer>,
    /// Whether nodes answer, none with commits that can be verified, and the chain does not need the key.
    pub is_renewal_unverifiable: bool,
    /// What verified commits show of a signer that has not sealed.
    pub commits: RecentCommits,
    /// What proves that the former signer has stopped.
    pub proof: Option<Proof>,
    /// What is missing for a proof, as the end of a sentence.
    pub no_proof: String,
    /// How much of the voting power the key has.
    pub share: Share,
    /// For how long the signing term has been revoked (milliseconds, by this process's clock).
    pub waited: u64,
    /// What moves signing where no process of Mainstay does.
    pub external: External,
    /// Whether the namespace is being deleted.
    pub namespace_ends: bool,
    /// Drawn for the next signing term.
    pub activation: Activation,
    /// For a group with members at several sites.
    pub sites: Option<OtherSites>,
}

/// What the newest commits show of the key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum RecentCommits {
    /// Nothing yet: the next blocks will.
    #[default]
    Awaited,
    /// New ones have it.
    Signed,
    Absent(Absence),
    /// They should have shown something by now, and have not, for this reason.
    Overdue(String),
}

/// The pod of the active signer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum HolderPod {
    Running {
        /// Why one of its containers does not run; empty if all do.
        waiting: String,
    },
    /// It has ended, or another pod of the same member has replaced it.
    #[default]
    Replaced,
    /// The member has no pod.
    Gone,
    /// The group has no such member any more.
    NoMember,
}

/// What moves signing where no process of Mainstay claims the signing term.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum External {
    #[default]
    None,
    /// The label `mainstay.dev/signing`, which leads a Service to one pod.
    Endpoint {
        /// Why the Service leads to no single pod.
        problem: Option<String>,
        /// The pods with the label: of members, and that of the active signer.
        leads_to: Vec<String>,
    },
    Job(Run),
}

/// How far a run of the owner's job has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Run {
    /// There is none yet: its name.
    Absent(String),
    /// It is not over, or cannot begin yet.
    Lasts(String),
    Succeeded,
    /// It will not succeed.
    Failed(String),
    /// It has taken longer than the group allows.
    Late(String),
}

/// What a run of the owner's job is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The former signer must never sign again.
    Revoke,
    /// The next one begins.
    Activate,
}

/// The pods to release and the answers to orders, and then one thing to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The pods that lose their finalizer, by the record as it was read.
    pub release: Vec<MemberPod>,
    /// Given before the next step.
    pub answers: Vec<Answer>,
    pub next: Next,
}

/// What is done next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// Write the signing record, and observe again.
    Write(Record),
    /// Lead the Service to this pod, or to none, and observe again.
    Lead(Option<String>),
    /// Run the owner's job, and observe again.
    Run(Part),
    /// Order a failover for this reason: the active signer is at another site, which does not replace it.
    TakeOver(String),
    Wait(Status),
}

impl Default for Observed {
    fn default() -> Self {
        Self {
            schema_current: true,
            namespace: String::new(),
            group: String::new(),
            invalid: None,
            record: Ok(None),
            lost_record: None,
            orders: Vec::new(),
            members: Vec::new(),
            member_pods: Vec::new(),
            next_hand_over: HandOver::Gate,
            next_keys: BTreeSet::new(),
            hands_over_memory: false,
            beacon_clock: None,
            automatic: false,
            key_elsewhere: None,
            key_in_pod: None,
            key_check: KeyCheck::Passed,
            skips_chain: false,
            punished: false,
            last_signer: None,
            holder: HolderPod::default(),
            head: None,
            window: 0,
            renewal: None,
            is_renewal_unverifiable: false,
            commits: RecentCommits::Awaited,
            proof: None,
            no_proof: String::new(),
            share: Share::Unknown,
            waited: 0,
            external: External::None,
            namespace_ends: false,
            activation: Activation::default(),
            sites: None,
        }
    }
}

impl Observed {
    /// Whether only the height of the chain is missing for a decision. Nodes may take their time to report it, and neither an
    /// order nor a punishment may wait for them.
    pub fn needs_head(&self) -> bool {
        let (Ok(Some(record)), HolderPod::Running { waiting }) = (&self.record, &self.holder) else {
            return false;
        };
        let Phase::Active(holder) = &record.phase else { return false };
        let around = Surroundings { head: self.head, window: self.window, waiting };
        let is_quiet = self.orders.is_empty() && !self.punished && record.shut.is_none();
        is_quiet && status::active(record, holder, around).state == State::HeadUnknown
    }
}

#[must_use]
pub fn decide(seen: &Observed) -> Decision {
    let mut answers = Vec::new();
    let next = next(seen, &mut answers);
    let release = match (&seen.invalid, &seen.record) {
        (None, Ok(record)) => releasable(record.as_ref(), &seen.member_pods),
        // A record that is not known may name any of them.
        _ => Vec::new(),
    };
    Decision { release, answers, next }
}

fn next(seen: &Observed, answers: &mut Vec<Answer>) -> Next {
    if let Some(why) = &seen.invalid {
        queue::refuse_all(seen, &why.message, answers);
        return Next::Wait(why.clone());
    }
    if !seen.schema_current {
        // The API server would drop fields that an older definition does not know.
        let why = "the CRDs could not be read, or are older than Mainstay: check the API server, or upgrade them";
        return wait(State::OldSchema, why);
    }
    if let Some(record) = queue::carry_out(seen, answers) {
        return Next::Write(record);
    }
    let record = match &seen.record {
        Ok(Some(record)) => record,
        Ok(None) if seen.sites.is_some() && seen.key_in_pod.is_some() && seen.lost_record.is_none() => {
            return wait(
                State::NotBegun,
                format!("no signing record yet, and {}", seen.key_in_pod.clone().unwrap_or_default()),
            );
        }
        Ok(None) => return Next::Wait(status::without_record(seen.lost_record.as_deref())),
        Err(why) => {
            let state = if why.later { State::LaterRecord } else { State::BrokenRecord };
            return wait(state, why.to_string());
        }
    };
    if seen.punished && record.shut < Some(Shut::Punished) {
        return Next::Write(step(record, Event::Shut(Shut::Punished)));
    }
    if let RecentCommits::Absent(absence) = seen.commits
        && let Some(next) = change(record, Event::Absent(absence))
    {
        return Next::Write(next);
    }
    match (&record.phase, record.shut) {
        (Phase::Revoking { holder, blocked }, _) => revoke(seen, record, holder, *blocked),
        (_, Some(why)) => wait(State::Disabled(why), status::disabled(&seen.namespace, &seen.group, record, why)),
        (Phase::Active(holder), None) => {
            let clock = seen.beacon_clock.as_ref().filter(|_| imports_keys(record.hand_over));
            // Every write has to advance the record, so an offer without newer validators waits for the next term.
            let offer =
                seen.renewal.clone().filter(|offer| Some(offer.renewal.trusted.height) > record.trusted_height());
            let next =
                clock.and_then(|clock| clock.add_to(record)).or_else(|| change(record, Event::Renewable(offer?)));
            next.map_or_else(|| follow(seen, record, holder), Next::Write)
        }
        (Phase::Fenced(_), None) => choose(seen, record),
    }
}

/// The record after an event, if that changes it.
fn change(record: &Record, event: Event) -> Option<Record> {
    Some(step(record, event)).filter(|next| next != record)
}

const fn imports_keys(hand_over: HandOver) -> bool {
    matches!(hand_over, HandOver::Launcher(LaunchedSigner::Key, _))
}

fn wait(state: State, why: impl Into<String>) -> Next {
    Next::Wait(Status::new(state, why))
}

/// Checks that the active signer works. One whose pod is gone is replaced.
fn follow(seen: &Observed, record: &Record, holder: &Holder) -> Next {
    let member = &holder.pod.member;
    if let Some(why) = sites::find_reason_to_take_over(seen, record.term.epoch, member) {
        return Next::TakeOver(why);
    }
    let is_remote = seen.sites.as_ref().is_some_and(|sites| sites.has_member(member));
    let how = match &seen.holder {
        // Only a seal can end this term, so it ends while its signer runs. The same member goes on, by its window.
        HolderPod::Running { .. } if seen.is_renewal_unverifiable && record.needs_absence() && !is_remote => {
            return Next::Write(step(record, Event::Wanted { epoch: record.term.epoch }));
        }
        HolderPod::Running { waiting } => {
            let around = Surroundings { head: seen.head, window: seen.window, waiting };
            return activate(seen, record, holder).unwrap_or_else(|| {
                match status::active(record, holder, around) {
                    Status { state: State::Held, .. } => {
                        let mut warning = pending_change(record, &seen.next_keys);
                        if warning.is_empty() && imports_keys(record.hand_over) && seen.beacon_clock.is_none() {
                            warning = format!("no member could take over without a seal: {NO_BEACON_CLOCK}");
                        }
                        wait(State::Held, warning)
                    }
                    status => Next::Wait(status),
                }
            });
        }
        // The same member continues, which takes nothing from another.
        HolderPod::Replaced => return Next::Write(step(record, Event::Wanted { epoch: record.term.epoch })),
        HolderPod::Gone | HolderPod::NoMember if seen.automatic && seen.key_elsewhere.is_none() => {
            return Next::Write(step(record, Event::Wanted { epoch: record.term.epoch }));
        }
        HolderPod::Gone => "has no pod any more",
        HolderPod::NoMember => "is no member of this group any more",
    };
    let why = match &seen.key_elsewhere {
        Some(elsewhere) => format!("{member} {how}, and no other member takes over: {elsewhere}"),
        None => {
            format!("{member} {how}, and takeover is not automatic: `mainstay failover` lets another member sign")
        }
    };
    wait(State::HolderGone, why)
}

/// Leads requests to the active signer, where no process of Mainstay claims its signing term.
fn activate(seen: &Observed, record: &Record, holder: &Holder) -> Option<Next> {
    let member = &holder.pod.member;
    match &seen.external {
        External::None => return None,
        External::Endpoint { problem: Some(why), .. } => return Some(wait(State::Invalid, why)),
        External::Endpoint { leads_to, .. } if *leads_to != [holder.pod.uid.as_str()] => {
            return Some(Next::Lead(Some(holder.pod.uid.clone())));
        }
        External::Endpoint { .. } | External::Job(Run::Succeeded) => {}
        External::Job(Run::Absent(_)) => return Some(Next::Run(Part::Activate)),
        External::Job(Run::Lasts(why) | Run::Late(why)) => {
            return Some(wait(State::Activating, format!("waiting for the job that activates {member}: {why}")));
        }
        External::Job(Run::Failed(why)) => {
            let why = format!("{member} was not activated: {why}; `mainstay failover` tries another member");
            return Some(wait(State::NotActivated, why));
        }
    }
    change(record, Event::Begun { epoch: record.term.epoch }).map(Next::Write)
}

/// Ends a signing term once it is certain that its signer signs nothing more in it.
fn revoke(seen: &Observed, record: &Record, holder: &Holder, blocked: Option<Missing>) -> Next {
    let (event, missing) = match &seen.external {
        External::None if record.needs_absence() => return await_absence(seen, record, holder, blocked),
        External::None => (found(seen, seen.proof.clone()), seen.no_proof.clone()),
        External::Endpoint { leads_to, .. } if !leads_to.is_empty() => return Next::Lead(None),
        // The signer refuses a second signature by itself.
        External::Endpoint { .. } => (found(seen, Some(Proof::SignerRefuses)), String::new()),
        External::Job(Run::Absent(_)) if blocked.is_none() => return Next::Run(Part::Revoke),
        External::Job(run) => job_result(seen, record, run),
    };
    if let Some(next) = change(record, event) {
        return Next::Write(next);
    }
    match blocked {
        Some(why) => {
            let needed = status::needed(&seen.namespace, &seen.group, record).unwrap_or_default();
            wait(State::Blocked(why), format!("{needed}{missing}"))
        }
        None => wait(
            State::Sealing,
            format!("waiting for {} to record its last signed height{missing}", holder.pod.member),
        ),
    }
}

/// While the former signer has not sealed, and commits have not ended its renewal.
fn await_absence(seen: &Observed, record: &Record, holder: &Holder, blocked: Option<Missing>) -> Next {
    let (member, commits) = (&holder.pod.member, record.renewed_heights());
    let end = format!("record its last signed height, or for {commits} commits without the key");
    match (&seen.commits, blocked) {
        (RecentCommits::Signed, _) => wait(
            State::SignsOn,
            format!(
                "{member} signs on and has not read the failover, so check its way to the API server; waiting for it to {end}"
            ),
        ),
        (RecentCommits::Overdue(why), Some(missing)) => {
            let needed = status::needed(&seen.namespace, &seen.group, record).unwrap_or_default();
            wait(State::Blocked(missing), format!("{needed} ({why})"))
        }
        (RecentCommits::Overdue(_), None) => {
            Next::Write(step(record, Event::Found { proof: None, share: Share::Unknown, waited: SEAL_WITHIN }))
        }
        (RecentCommits::Awaited | RecentCommits::Absent(_), _) => {
            wait(State::Sealing, format!("waiting for {member} to {end}"))
        }
    }
}

fn found(seen: &Observed, proof: Option<Proof>) -> Event {
    Event::Found { proof, share: seen.share, waited: seen.waited }
}

/// What the owner's job says about the former signer, and what is missing.
fn job_result(seen: &Observed, record: &Record, run: &Run) -> (Event, String) {
    let unproven = Event::Unproven { epoch: record.term.epoch };
    match run {
        Run::Succeeded => (found(seen, Some(Proof::JobSucceeded)), String::new()),
        Run::Lasts(why) => (found(seen, None), format!(" (by the owner's job: {why})")),
        Run::Late(why) => (unproven, format!(" (the owner's job is late: {why})")),
        Run::Failed(why) => (unproven, format!(" (the owner's job does not confirm it: {why})")),
        // A run that is over and cleared away is not repeated after an operator was alerted.
        Run::Absent(job) => {
            (unproven, format!(" (the owner's job does not confirm it: Job {job} was not created, or is gone)"))
        }
    }
}

/// Begins the next signing term.
fn choose(seen: &Observed, record: &Record) -> Next {
    if seen.namespace_ends {
        return wait(State::Leaving, "the namespace is being deleted: no member takes over there");
    }
    if matches!(seen.key_check, KeyCheck::Signed(_)) && record.awaits_first_term() {
        return Next::Write(step(record, Event::Shut(Shut::Foreign)));
    }
    if let Some(why) = &seen.key_elsewhere {
        return wait(State::DuplicateKey, why);
    }
    if let Some(status) = status::of_key_check(&seen.namespace, &seen.group, record, &seen.key_check) {
        return Next::Wait(status);
    }
    if record.needs_absence() && !seen.skips_chain {
        return Next::Wait(status::of_adoption(&seen.namespace, &seen.group, record, &seen.commits));
    }
    // A person has answered for the commits, and the chain's validators are learned anew.
    let record = &Record { renewal: record.renewal.clone().filter(|_| !record.needs_absence()), ..record.clone() };
    let mut members = seen.members.clone();
    if seen.hands_over_memory {
        require_signing_state(record, &mut members);
    }
    let wanted = seen
        .sites
        .as_ref()
        .map_or_else(|| queue::wanted(&seen.orders, record.term.epoch), |sites| sites.wanted.clone());
    let mut choice = match (wanted, seen.last_signer.clone()) {
        (Some(wanted), former) => {
            // An order that names no member asks for another one than the last, which is chosen only if there is no other.
            members.sort_by_key(|one| former.as_deref() == Some(one.member()));
            Choice { wanted: wanted.named, former: None, others: wanted.any }
        }
        (None, Some(former)) if !seen.automatic => Choice { wanted: vec![former], former: None, others: false },
        (None, former) => Choice { wanted: Vec::new(), former, others: true },
    };
    if let Some(sites) = seen.sites.as_ref().filter(|sites| sites.have_had_their_turn() && seen.automatic) {
        members.retain(|one| !sites.has_member(one.member()));
        choice.others = true;
    }
    let pod = match choice.among(&members) {
        Ok(chosen) if seen.sites.as_ref().is_some_and(|sites| sites.has_member(chosen.member())) => {
            return wait(
                State::NotClaimed,
                format!("waiting for the site of {} to begin its signing term", chosen.member()),
            );
        }
        Ok(chosen) => chosen.pod.clone(),
        Err(why) => return wait(State::NoneFit, why),
    };
    let hand_over = seen.next_hand_over;
    if !record.leads_to(hand_over) {
        let why = format!(
            "signing term {} ended another way than handover says, and what was signed is known there only: restore the \
             former handover, or begin a term with `mainstay adopt`",
            record.term.epoch.0
        );
        return wait(State::Invalid, why);
    }
    if imports_keys(hand_over) && seen.beacon_clock.is_none() && needs_clock(record) {
        let why = format!(
            "no seal says what the keys have signed, so only the current epoch limits that: {NO_BEACON_CLOCK}"
        );
        return wait(State::NoneFit, why);
    }
    let next = step(record, Event::Offered { pod, activation: seen.activation, hand_over });
    if next == *record {
        return wait(State::LastEpoch, "the counter of signing terms is at its maximum: no new term can begin");
    }
    let next = seen.renewal.as_ref().and_then(|offer| next.take_offer(offer)).unwrap_or(next);
    Next::Write(Record { additional_keys: seen.next_keys.clone().into(), ..next })
}
