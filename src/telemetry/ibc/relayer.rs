//! PURE. What is known of the chains of one relayer, and which question is due next.

use std::collections::BTreeMap;

use mainstay_core::{
    policy::PACKET_IS_LATE_AFTER,
    signal::{Mono, Unknown, Value, Wall},
};
use mainstay_resources::policy::{IbcChain, LatePacket};

use super::{
    messages::ClientState,
    packets::Packets,
    question::{Answer, Question},
    reader::Network,
};
use crate::runway::Runway;

/// Idle channels take turns at this interval (milliseconds), which leaves requests for those on which packets wait.
const IDLE_CHANNEL_TAKES: u64 = 1_250;
/// A channel may close, or be opened later (milliseconds).
const CHANNEL_EVERY: u64 = 3_600_000;
const AFTER_REFUSAL: u64 = 60_000;
/// In polls of the source.
const BALANCE_EVERY: u64 = 3;

#[derive(Debug)]
pub struct Relayer {
    pub(super) chains: Vec<Chain>,
    pub(super) ends: Vec<End>,
    pub(super) clients: Vec<LightClient>,
    /// The places of the ends, by chain id and channel.
    places: BTreeMap<(String, String), usize>,
    /// The interval of the source (milliseconds).
    every: u64,
    pub(super) began: Mono,
}

#[derive(Debug, Default)]
pub(super) struct Chain {
    pub network: String,
    pub id: String,
    /// A longer time without a block (milliseconds) is a halt, or a stalled node.
    pub patience: u64,
    pub rose_at: Option<Mono>,
    /// For how long it was seen to make blocks (milliseconds).
    moved: u64,
    pub failure: Option<String>,
    pub account: Option<Account>,
    channels: u64,
}

#[derive(Debug)]
pub(super) struct Account {
    pub address: String,
    pub denom: String,
    pub least: u128,
    /// With how long it lasts.
    pub balance: Option<(u128, Result<Value, Unknown>)>,
    pub refusal: Option<String>,
    runway: Runway,
    due: Mono,
}

/// One end of a channel.
#[derive(Debug, Default)]
pub(super) struct End {
    pub chain: usize,
    pub channel: String,
    pub counterparty: Option<String>,
    /// By its place.
    pub client: Option<usize>,
    pub packets: Packets,
    pub refusal: Option<String>,
    checked_at: Option<Mono>,
    due: Mono,
}

#[derive(Debug)]
pub(super) struct LightClient {
    pub chain: usize,
    pub id: String,
    /// One that uses it.
    channel: String,
    pub state: ClientState,
    /// The Unix time of its newest block, and of the answer that has confirmed that.
    pub times: Option<(i64, i64)>,
    lacks_time: bool,
    due: Mono,
}

/// What a question is about, by its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    Account(usize),
    Client(usize),
    End(usize),
}

impl Chain {
    pub fn moves(&self, now: Mono) -> bool {
        self.rose_at.is_some_and(|at| now.since(at) <= self.patience)
    }
}

impl LightClient {
    /// The share of its trusting period without an update, in millionths.
    pub fn used(&self) -> Option<i64> {
        let (updated_at, read_at) = self.times?;
        let used = read_at.saturating_sub(updated_at).max(0).saturating_mul(1_000_000)
            / self.state.trusting_period.seconds.max(1);
        Some(if self.is_frozen() { used.max(1_000_000) } else { used })
    }

    pub const fn is_frozen(&self) -> bool {
        self.state.frozen_height.height > 0
    }
}

impl Relayer {
    pub fn new(written: &[IbcChain], every: u64, now: Mono) -> Self {
        let (mut chains, mut ends) = (Vec::new(), Vec::new());
        for (place, chain) in written.iter().enumerate() {
            let account = chain.account.clone().zip(chain.denom.clone()).map(|(address, denom)| Account {
                address,
                denom,
                least: chain.min_balance.unwrap_or(1).unsigned_abs().into(),
                balance: None,
                refusal: None,
                runway: Runway::default(),
                due: Mono(0),
            });
            let (network, channels) = (chain.network.clone(), chain.channels.len() as u64);
            chains.push(Chain { network, account, channels, ..Chain::default() });
            let end = |channel: &String| End { chain: place, channel: channel.clone(), ..End::default() };
            ends.extend(chain.channels.iter().map(end));
        }
        Self { chains, ends, clients: Vec::new(), places: BTreeMap::new(), every, began: now }
    }

    /// Takes over the packet that an earlier process has stored, and from then on replaces it by the present one.
    pub fn exchange_late_packet(&mut self, stored: &mut Option<LatePacket>) {
        let chains = &self.chains;
        if let Some(LatePacket { network, channel, sequence }) = stored
            && let Some(end) =
                self.ends.iter_mut().find(|end| (&chains[end.chain].network, &end.channel) == (network, channel))
            && end.packets.read_at().is_none()
        {
            return end.packets.resume(sequence.unsigned_abs());
        }
        let waiting = self.ends.iter().filter_map(|end| Some((end.packets.find_longest()?, end)));
        let longest = waiting.max_by_key(|(longest, _)| *longest);
        *stored = longest.filter(|(longest, _)| longest.waited > PACKET_IS_LATE_AFTER).map(|(longest, end)| {
            LatePacket {
                network: chains[end.chain].network.clone(),
                channel: end.channel.clone(),
                sequence: longest.sequence.0.cast_signed(),
            }
        });
    }

    /// The other end, if the source lists it.
    pub(super) fn find_counterparty(&self, end: &End) -> Option<&End> {
        let key = (self.clients[end.client?].state.chain_id.clone(), end.counterparty.clone()?);
        self.places.get(&key).map(|place| &self.ends[*place])
    }

    /// The question to a chain that has been due for longest.
    pub(super) fn find_next(&self, chain: usize, now: Mono) -> Option<(Subject, Question)> {
        let account = self.chains[chain].account.iter().map(|account| (account.due, Subject::Account(chain)));
        let clients = self.clients.iter().enumerate().filter(|(_, client)| client.chain == chain);
        let ends = self.ends.iter().enumerate().map(|(place, end)| (end.due, Subject::End(place)));
        let all = account.chain(clients.map(|(place, client)| (client.due, Subject::Client(place)))).chain(ends);
        let mut due: Vec<_> = all.filter(|(due, _)| *due <= now).collect();
        due.sort_by_key(|(due, _)| *due);
        due.into_iter().find_map(|(_, subject)| {
            self.find_question(subject, now)
                .filter(|(to, _)| *to == chain)
                .map(|(_, question)| (subject, question))
        })
    }

    /// With the chain that it goes to.
    fn find_question(&self, subject: Subject, now: Mono) -> Option<(usize, Question)> {
        match subject {
            Subject::Account(chain) => {
                let Account { address, denom, .. } = self.chains[chain].account.as_ref()?;
                Some((chain, Question::Balance { account: address.clone(), denom: denom.clone() }))
            }
            Subject::Client(place) => {
                let LightClient { chain, channel, state, lacks_time, .. } = &self.clients[place];
                let time = lacks_time.then(|| Question::ClientTime(channel.clone(), state.latest_height));
                Some((*chain, time.unwrap_or_else(|| Question::Client(channel.clone()))))
            }
            Subject::End(place) => {
                let end = &self.ends[place];
                if end.counterparty.is_none() || end.checked_at.is_none_or(|at| now.since(at) >= CHANNEL_EVERY) {
                    return Some((end.chain, Question::Channel(end.channel.clone())));
                }
                if end.client.is_none() {
                    return Some((end.chain, Question::Client(end.channel.clone())));
                }
                let other = self.find_counterparty(end)?;
                let (is_for_other, question) = end.packets.find_question(&end.channel, &other.channel);
                Some((if is_for_other { other.chain } else { end.chain }, question))
            }
        }
    }

    /// Returns the patience for its blocks.
    pub(super) fn note_network(&mut self, place: usize, network: &Network) -> u64 {
        let chain = &mut self.chains[place];
        chain.patience = (5 * network.block_time).max(3 * self.every).max(30_000);
        if chain.id != network.chain_id {
            chain.id.clone_from(&network.chain_id);
            let name =
                |(place, end): (usize, &End)| ((self.chains[end.chain].id.clone(), end.channel.clone()), place);
            self.places = self.ends.iter().enumerate().map(name).collect();
        }
        self.chains[place].patience
    }

    pub(super) fn note_failure(&mut self, chain: usize, why: String) {
        self.chains[chain].failure = Some(why);
    }

    pub(super) fn note_answer(&mut self, chain: usize, has_risen: bool, now: Mono) {
        let chain = &mut self.chains[chain];
        if has_risen {
            let gap = chain.rose_at.replace(now).map_or(0, |at| now.since(at));
            chain.moved += if gap <= chain.patience { gap } else { 0 };
            chain.failure = None;
        }
    }

    pub(super) fn note(&mut self, subject: Subject, question: &Question, answer: Answer, now: Mono, wall: Wall) {
        match subject {
            Subject::Account(chain) => self.note_balance(chain, answer, now),
            Subject::Client(place) => self.note_client(place, answer, now, wall),
            Subject::End(place) => {
                let noted = self.note_end(place, question, answer, now);
                let end = &mut self.ends[place];
                end.refusal = noted.err();
                if end.refusal.is_some() {
                    end.due =
                        now.plus(AFTER_REFUSAL.max(5 * self.chains[end.chain].channels * IDLE_CHANNEL_TAKES));
                }
            }
        }
    }

    fn note_balance(&mut self, chain: usize, answer: Answer, now: Mono) {
        // Where no channel is asked about, these answers show the blocks.
        let every = if self.chains[chain].moves(now) { BALANCE_EVERY * self.every } else { self.every };
        let Some(account) = &mut self.chains[chain].account else { return };
        account.due = now.plus(every);
        (account.balance, account.refusal) = match answer {
            Answer::Balance(balance) => {
                let lasts = account.runway.measure(balance.saturating_sub(account.least), now);
                (Some((balance, if balance < account.least { Ok(Value::Micros(0)) } else { lasts })), None)
            }
            Answer::Refused(why) => (None, Some(why)),
            _ => (None, Some("the chain does not have it".into())),
        };
    }

    fn note_client(&mut self, place: usize, answer: Answer, now: Mono, wall: Wall) {
        let clients = self.clients.iter().filter(|other| other.chain == self.clients[place].chain).count() as u64;
        let (client, second) = (&mut self.clients[place], wall.0 / 1_000);
        let updated_at = match answer {
            Answer::Client(_, Some(state)) => {
                client.lacks_time = client.times.is_none() || state.latest_height != client.state.latest_height;
                client.state = state;
                if client.lacks_time {
                    return;
                }
                client.times.map(|(updated_at, _)| updated_at)
            }
            Answer::Time(updated_at) => Some(updated_at),
            _ => None,
        };
        // A node that has stalled shows an old client.
        let is_current = self.chains[client.chain].moves(now);
        client.times = updated_at.map(|at| (at, second)).filter(|_| is_current).or(client.times);
        client.lacks_time &= updated_at.is_none() || !is_current;
        let usual = client.state.trusting_period.seconds.unsigned_abs().saturating_mul(1_000 / 50).min(3_600_000);
        let soon = (2 * self.every).max(10 * clients * IDLE_CHANNEL_TAKES);
        let is_in_danger = client.used().is_none_or(|used| used > 700_000);
        client.due = now.plus(match (is_current, is_in_danger) {
            (false, _) => self.every,
            (true, true) => soon,
            (true, false) => usual.max(soon),
        });
    }

    fn note_end(&mut self, place: usize, question: &Question, answer: Answer, now: Mono) -> Result<(), String> {
        let other = self.find_counterparty(&self.ends[place]).map(|other| other.chain);
        let end = &mut self.ends[place];
        match (question, answer) {
            (Question::Channel(_), Answer::Counterparty(counterparty)) => {
                (end.counterparty, end.checked_at) = (counterparty, Some(now));
                end.counterparty.as_ref().ok_or("it is not open")?;
            }
            (Question::Client(_), Answer::Client(id, state)) => {
                let state = state.ok_or("its light client follows no CometBFT chain")?;
                let (chain, channel) = (end.chain, end.channel.clone());
                let known = self.clients.iter().position(|client| (client.chain, &client.id) == (chain, &id));
                end.client = Some(known.unwrap_or(self.clients.len()));
                if known.is_none() {
                    self.clients.push(LightClient {
                        chain,
                        id,
                        channel,
                        state,
                        times: None,
                        lacks_time: true,
                        due: Mono(0),
                    });
                }
            }
            (Question::Channel(_) | Question::Client(_), Answer::Refused(why)) => return Err(why),
            (Question::Channel(_) | Question::Client(_), _) => return Err("the chain does not have it".into()),
            (_, answer) => {
                let moved = [end.chain, other.unwrap_or(end.chain)].map(|chain| self.chains[chain].moved);
                if end.packets.note(question, answer, moved, now)? {
                    let turn = if end.packets.is_empty() { self.chains[end.chain].channels } else { 0 };
                    end.due = now.plus(self.every.max(turn * IDLE_CHANNEL_TAKES));
                }
            }
        }
        Ok(())
    }
}
