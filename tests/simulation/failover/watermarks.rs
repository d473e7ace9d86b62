//! The handover of an Ethereum key, with the source and target epochs of its votes. The models of launchers show that two
//! terms never overlap; this one takes that for granted, and lets beacon nodes offer any source, as on another fork.

use std::{collections::BTreeSet, sync::Arc};

use mainstay_signing::{
    Activation, Epoch, Event, HandOver, Height, LaunchedSigner, Phase, Proof, Record, Share, Timing, step,
    watermark::{BeaconClock, TermWatermarks, Vote, Watermark},
};
use stateright::{Checker, HasDiscoveries, Model, Property};

use super::state::pod;

const NO_DOUBLE_VOTE: &str = "no two votes have the same target";
const NO_SURROUND_VOTE: &str = "no vote surrounds another";
const IMPORT_FITS: &str = "no import conflicts with the client's own history";
const ATTESTS_AFTER_A_SEAL: &str = "a member attests after a seal, although the chain has not justified since";
const ATTESTS_WITHOUT_A_SEAL: &str = "a member attests after a term without a seal";

const KEY: &str = "aa";
/// An epoch takes 1,000 ms, and so does the margin for the clocks.
const EPOCH: u64 = 1_000;
const PAUSE: u64 = 2;
const LAST_EPOCH: u64 = 9;
const MOST_VOTES: usize = 2;
const MOST_TERMS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mutation {
    None,
    /// A member imports only what its own client has exported.
    NoWatermark,
    /// An export counts although the client has lost its history.
    TrustsEveryExport,
    NoMarginForClocks,
    /// The watermark is imported whatever the client has.
    RepeatsEntries,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Key {
    /// The client has not had it since this epoch.
    AbsentSince(u64),
    InClient,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    epoch: u64,
    record: Record,
    /// The process of the active signer.
    watermarks: TermWatermarks,
    key: Key,
    /// The slashing protection of each member's client.
    histories: [BTreeSet<Vote>; 2],
    /// With the term of each, and whether the term before that had a seal.
    signed: Vec<(Vote, Epoch, bool)>,
    follows_a_seal: bool,
    has_lost_data: bool,
    has_conflicting_import: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Action {
    NextEpoch,
    Imports,
    Signs(Vote),
    /// The client restarts without its key and its slashing protection.
    LosesData,
    /// The term ends, and this member gets the next.
    Seals(usize),
    EndsWithoutASeal(usize),
}

fn surrounds(outer: Vote, inner: Vote) -> bool {
    outer.source < inner.source && inner.target < outer.target
}

/// The least that EIP-3076 demands of a client.
fn conflicts(history: &BTreeSet<Vote>, vote: Vote) -> bool {
    history.iter().any(|known| known.target == vote.target || surrounds(*known, vote) || surrounds(vote, *known))
}

fn highest(votes: impl IntoIterator<Item = Vote>) -> Watermark {
    let watermarks = votes.into_iter().map(|vote| Watermark { vote: Some(vote), slot: None });
    watermarks.fold(Watermark::default(), Watermark::merge)
}

impl State {
    fn member(&self) -> usize {
        usize::from(self.record.holder().is_some_and(|holder| *holder.pod != pod(0, 0)))
    }

    fn begin_term(&mut self, member: usize) {
        let hand_over = HandOver::Launcher(LaunchedSigner::Key, Timing { hold: 0, drift: 0, margin: 0 });
        let offer = Event::Offered { pod: Arc::new(pod(member, 0)), activation: Activation(0), hand_over };
        let offered = Record { claims: 1, ..step(&self.record, offer) };
        let genesis_validators_root = String::new();
        let clock =
            BeaconClock { genesis_validators_root, genesis_time: 0, slot_millis: EPOCH, slots_per_epoch: 1 };
        self.record = clock.add_to(&offered).unwrap_or(offered);
        self.watermarks.follow(&self.record);
        self.key = Key::AbsentSince(self.epoch);
    }

    fn end_term(&mut self) {
        let pod = self.record.holder().map(|holder| Arc::clone(&holder.pod));
        let revoked = step(&self.record, Event::Wanted { epoch: self.record.term.epoch });
        let found =
            Event::Found { proof: pod.map(Proof::KubeletConfirmed), share: Share::Small, waited: u64::MAX };
        (self.follows_a_seal, self.record) = (self.record.sealed.is_some(), step(&revoked, found));
        assert!(matches!(self.record.phase, Phase::Fenced(_)), "{:?}", self.record);
    }

    /// Deletes the key, as a signer does before an import and before a seal.
    fn export(&mut self, mutation: Mutation) -> Watermark {
        // Blocks are not modelled, so the client keeps the slot of its watermark.
        let exported = Watermark { slot: Some(LAST_EPOCH + 1), ..highest(self.histories[self.member()].clone()) };
        if mutation == Mutation::TrustsEveryExport && self.has_lost_data {
            self.watermarks = TermWatermarks::default();
            self.watermarks.follow(&Record { carried: None, ..first_term().record });
            self.watermarks.begin_import(KEY, Watermark::default(), 0);
        }
        self.watermarks.note_export(KEY, exported, "");
        exported
    }

    fn import(&mut self, absent_since: u64, mutation: Mutation) {
        let of_client = self.export(mutation);
        let margin = u64::from(mutation != Mutation::NoMarginForClocks);
        let watermark = self.watermarks.begin_import(KEY, Watermark::default(), (absent_since + margin) * EPOCH);
        let watermark = watermark.expect("the clock is known");
        let entry = match mutation {
            Mutation::NoWatermark => None,
            Mutation::RepeatsEntries => watermark.vote,
            _ => watermark.above(of_client).vote,
        };
        let member = self.member();
        self.has_conflicting_import |= entry.is_some_and(|entry| conflicts(&self.histories[member], entry));
        self.histories[member].extend(entry);
        self.key = Key::InClient;
    }

    fn any_pair(&self, is_slashable: fn(Vote, Vote) -> bool) -> bool {
        let votes = || self.signed.iter().map(|(vote, ..)| *vote).enumerate();
        votes().any(|(first, one)| votes().any(|(second, other)| first != second && is_slashable(one, other)))
    }
}

fn first_term() -> State {
    let mut state = State {
        epoch: 0,
        record: Record::adopted(Epoch(0), Activation(0), Height(0)),
        watermarks: TermWatermarks::default(),
        key: Key::InClient,
        histories: Default::default(),
        signed: Vec::new(),
        follows_a_seal: false,
        has_lost_data: false,
        has_conflicting_import: false,
    };
    state.begin_term(0);
    state
}

impl Model for Mutation {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![first_term()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend((state.epoch < LAST_EPOCH).then_some(Action::NextEpoch));
        if state.record.term.epoch.0 < MOST_TERMS {
            actions
                .extend([0, 1].into_iter().flat_map(|next| [Action::Seals(next), Action::EndsWithoutASeal(next)]));
        }
        match state.key {
            Key::AbsentSince(since) => actions.extend((state.epoch >= since + PAUSE).then_some(Action::Imports)),
            Key::InClient if state.signed.len() < MOST_VOTES => {
                // The clock of the first member may be an epoch ahead.
                for target in state.epoch..=state.epoch + u64::from(state.member() == 0) {
                    let votes = (0..target).map(|source| Vote { source, target });
                    let history = &state.histories[state.member()];
                    actions.extend(votes.filter(|vote| !conflicts(history, *vote)).map(Action::Signs));
                }
                actions.extend((!state.has_lost_data).then_some(Action::LosesData));
            }
            Key::InClient => {}
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let (mut state, member) = (last.clone(), last.member());
        match (action, state.key) {
            (Action::NextEpoch, _) => state.epoch += 1,
            (Action::Imports, Key::AbsentSince(since)) => state.import(since, *self),
            (Action::Imports, Key::InClient) => return None,
            (Action::Signs(vote), _) => {
                state.histories[member].insert(vote);
                state.signed.push((vote, state.record.term.epoch, state.follows_a_seal));
            }
            (Action::LosesData, _) => {
                state.histories[member].clear();
                (state.key, state.has_lost_data) = (Key::AbsentSince(state.epoch), true);
            }
            (Action::Seals(next), _) => {
                state.export(*self);
                let seal = Record { sealed: Some(Height(0)), ..state.record.clone() };
                state.record = state.watermarks.add_to_seal(seal, [&KEY.to_owned()]);
                state.end_term();
                state.begin_term(next);
            }
            (Action::EndsWithoutASeal(next), _) => {
                state.end_term();
                state.begin_term(next);
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(NO_DOUBLE_VOTE, |_, state: &State| {
                !state.any_pair(|one, other| one.target == other.target)
            }),
            Property::always(NO_SURROUND_VOTE, |_, state: &State| !state.any_pair(surrounds)),
            Property::always(IMPORT_FITS, |_, state: &State| !state.has_conflicting_import),
            Property::sometimes(ATTESTS_AFTER_A_SEAL, |_, state: &State| {
                matches!(state.signed[..], [(first, Epoch(1), _), (second, Epoch(2), true)]
                    if first.source == second.source && second.target > first.source + 5)
            }),
            Property::sometimes(ATTESTS_WITHOUT_A_SEAL, |_, state: &State| {
                matches!(state.signed[..], [(_, Epoch(1), _), (_, Epoch(2), false)])
            }),
        ]
    }
}

#[test]
fn no_vote_is_slashable_and_the_next_member_attests() {
    let checker = Mutation::None.checker().threads(2).spawn_bfs().join();
    println!("{}", super::count_states(&checker));
    checker.assert_properties();
}

fn assert_violates(mutation: Mutation, property: &'static str) {
    let checker = mutation.checker().finish_when(HasDiscoveries::AnyOf([property].into())).spawn_dfs().join();
    assert!(checker.discovery(property).is_some(), "{mutation:?} does not violate: {property}");
}

#[test]
fn mutation_pause_alone_lets_a_vote_surround_one_of_the_former_member() {
    assert_violates(Mutation::NoWatermark, NO_SURROUND_VOTE);
}

#[test]
fn mutation_export_counts_after_the_client_has_lost_its_history() {
    assert_violates(Mutation::TrustsEveryExport, NO_SURROUND_VOTE);
}

#[test]
fn mutation_watermark_has_no_margin_for_a_clock_that_is_ahead() {
    assert_violates(Mutation::NoMarginForClocks, NO_SURROUND_VOTE);
}

#[test]
fn mutation_import_repeats_an_entry_of_the_client() {
    assert_violates(Mutation::RepeatsEntries, IMPORT_FITS);
}
