//! PURE. The signals of a relayer, from what is known of its chains. What they cannot show is unsupported, so that the
//! relayer's own metrics count.

use mainstay_core::{
    policy::PACKET_IS_LATE_AFTER,
    signal::{
        Mono, Poll, Signal, Unknown, Value, Wall,
        metrics::{decimals, name_wallet},
        words::span,
    },
};

use super::relayer::{Account, End, LightClient, Relayer};
use crate::number::coins;

/// The first values of a few channels are known within this time (milliseconds).
const STARTS_WITHIN: u64 = 60_000;
/// A chain that has shown no block for longer (milliseconds) counts as unreadable. Until then, what it showed last is kept, so
/// that a short outage of its node ends no incident.
const KEPT_FOR: u64 = 300_000;
/// Of the reasons in the status.
const MOST_REASONS: usize = 3;

/// With what it is about.
type Reading = (Result<Value, Unknown>, Option<String>);

impl Relayer {
    pub fn report(&self, now: Mono, wall: Wall) -> Poll {
        let mut poll = Poll { asked_at: now, observed_at: now, ..Poll::default() };
        let [backlog, age] = self.read_packets(now);
        let [expiry, used] = self.read_clients(now, wall);
        let [balance, runway] = self.read_accounts(now);
        for (signal, (value, subject)) in [
            (Signal::RelayBacklog, backlog),
            (Signal::RelayBacklogAge, age),
            (Signal::ClientExpiry, expiry),
            (Signal::TrustingPeriodUsed, used),
            (Signal::WalletBalance, balance),
            (Signal::WalletRunway, runway),
        ] {
            poll.values.push((signal, value));
            poll.reported.subjects.extend(subject.map(|subject| (signal, subject)));
        }
        let balances: Vec<_> = self.list_accounts(now).filter_map(name_balance).collect();
        poll.reported.balances = if balances.len() > 1 { balances } else { Vec::new() };
        poll.reported.unread = self.describe_unread(now).filter(|_| !self.starts(now));
        poll
    }

    fn starts(&self, now: Mono) -> bool {
        now.since(self.began) < STARTS_WITHIN
    }

    fn is_readable(&self, chain: usize, now: Mono) -> bool {
        self.chains[chain].rose_at.is_some_and(|at| now.since(at) <= KEPT_FOR)
    }

    fn explain_absence(&self, is_expected: bool, now: Mono) -> [Reading; 2] {
        let why = if is_expected && self.starts(now) { Unknown::NotYet } else { Unknown::Unsupported };
        [(Err(why.clone()), None), (Err(why), None)]
    }

    /// The ends of the channels that can be judged, each with the other end.
    fn list_pairs(&self, now: Mono) -> impl Iterator<Item = [&End; 2]> {
        let pairs = self.ends.iter().filter_map(|end| Some([end, self.find_counterparty(end)?]));
        pairs.filter(move |pair| {
            pair[0].refusal.is_none() && pair.iter().all(|end| self.is_readable(end.chain, now))
        })
    }

    fn read_packets(&self, now: Mono) -> [Reading; 2] {
        let is_read = |end: &End| end.packets.read_at().is_some();
        let pairs: Vec<_> = self.list_pairs(now).filter(|[end, _]| is_read(end)).collect();
        let waits_for_others =
            self.starts(now) && self.ends.iter().any(|end| !is_read(end) && end.refusal.is_none());
        if pairs.is_empty() || waits_for_others {
            return self.explain_absence(!self.ends.is_empty(), now);
        }
        // No relayer can deliver through an expired client, which has its own signal.
        let is_expired =
            |end: &&End| end.client.is_some_and(|client| self.clients[client].used() >= Some(1_000_000));
        let waiting = pairs.iter().filter(|pair| !pair.iter().any(is_expired)).filter_map(|pair @ [end, _]| {
            let is_confirmed = pair.iter().all(|end| self.chains[end.chain].moves(now))
                && end.packets.read_at().is_some_and(|at| now.since(at) <= self.chains[end.chain].patience);
            let longest = end.packets.find_longest()?;
            let is_late = longest.waited > PACKET_IS_LATE_AFTER;
            Some(((is_late, is_confirmed, longest), *end))
        });
        let age = match waiting.max_by_key(|(order, _)| *order) {
            None => (Ok(Value::of_millis(0)), None),
            Some(((true, false, _), end)) => {
                let why = format!("a packet was late on {}, whose chains show no new blocks", end.channel);
                (Err(Unknown::OurSide(why)), None)
            }
            Some(((.., longest), end)) => {
                let what = if longest.is_acknowledged { "the acknowledgement of packet" } else { "packet" };
                let (channel, chain) = (&end.channel, &self.chains[end.chain].id);
                let subject = format!("{channel} of chain {chain} ({what} {})", longest.sequence.0);
                (Ok(Value::of_millis(longest.waited)), Some(subject))
            }
        };
        let backlog: usize = pairs.iter().map(|[end, _]| end.packets.count_waiting()).sum();
        [(Ok(Value::Whole(backlog as u64)), None), age]
    }

    fn read_clients(&self, now: Mono, wall: Wall) -> [Reading; 2] {
        let is_served = |end: &&End| self.find_counterparty(end).is_some() && self.is_readable(end.chain, now);
        let clients = self.ends.iter().filter(is_served);
        let clients = clients.filter_map(|end| {
            let client = &self.clients[end.client?];
            let expires_at = client.times?.0.saturating_add(client.state.trusting_period.seconds);
            let left = if client.is_frozen() { 0 } else { expires_at.saturating_sub(wall.0 / 1_000).max(0) };
            Some((client.used()?, left, client))
        });
        let (Some(first), Some(oldest)) =
            (clients.clone().min_by_key(|(_, left, _)| *left), clients.max_by_key(|(used, ..)| *used))
        else {
            return self.explain_absence(!self.ends.is_empty(), now);
        };
        let name = |client: &LightClient| format!("chain {} (client {}", self.chains[client.chain].id, client.id);
        let state = match oldest {
            (.., client) if client.is_frozen() => "is frozen".into(),
            (1_000_000.., ..) => "has expired".into(),
            (_, left, _) => format!("expires in {}", span(left.unsigned_abs().saturating_mul(1_000))),
        };
        [
            (Ok(Value::Micros(first.1.saturating_mul(1_000_000))), Some(format!("{})", name(first.2)))),
            (Ok(Value::Micros(oldest.0)), Some(format!("{}, which {state})", name(oldest.2)))),
        ]
    }

    /// Each with the id of its chain.
    fn list_accounts(&self, now: Mono) -> impl Iterator<Item = (&str, &Account)> + Clone {
        let readable = self.chains.iter().enumerate().filter(move |(place, _)| self.is_readable(*place, now));
        readable.filter_map(|(_, chain)| Some((chain.id.as_str(), chain.account.as_ref()?)))
    }

    fn read_accounts(&self, now: Mono) -> [Reading; 2] {
        let known = self.list_accounts(now).filter(|(_, account)| account.balance.is_some());
        let expected = self.chains.iter().filter_map(|chain| chain.account.as_ref()).count();
        if known.clone().count() < if self.starts(now) { expected.max(1) } else { 1 } {
            return self.explain_absence(expected > 0, now);
        }
        let describe = |(chain, Account { address, denom, balance, least, .. }): (&str, &Account)| {
            let balance = balance.as_ref().map_or(0, |(balance, _)| *balance);
            let needs = if balance < *least { format!(", and needs {least}") } else { String::new() };
            format!("chain {chain} (account {address} has {balance} {denom}{needs})")
        };
        let lowest = |read: fn((&str, &Account)) -> Option<i64>, absent: Unknown| {
            let lowest = known.clone().filter_map(|of| Some((read(of)?, of))).min_by_key(|(micros, _)| *micros);
            lowest.map_or((Err(absent), None), |(micros, of)| (Ok(Value::Micros(micros)), Some(describe(of))))
        };
        [
            lowest(|of| Some(name_balance(of)?.1), Unknown::Unsupported),
            lowest(|(_, of)| of.balance.as_ref()?.1.as_ref().ok()?.micros()?.try_into().ok(), Unknown::NotYet),
        ]
    }

    fn describe_unread(&self, now: Mono) -> Option<String> {
        let mut reasons = Vec::new();
        for (place, chain) in self.chains.iter().enumerate() {
            let (name, ends) = (&chain.network, || self.ends.iter().filter(|end| end.chain == place));
            if ends().next().is_none() && chain.account.is_none() {
                continue;
            }
            if !self.is_readable(place, now) {
                let why = chain.failure.as_deref().unwrap_or("it shows no new blocks");
                reasons.push(format!("Network/{name} cannot be read: {why}"));
                continue;
            }
            let refusal = chain.account.as_ref().and_then(|account| account.refusal.as_ref());
            reasons.extend(refusal.map(|why| format!("the account on {name} is not read: {why}")));
            reasons.extend(ends().filter_map(|end| {
                let why = end.refusal.clone().or_else(|| self.describe_missing_end(end))?;
                Some(format!("{} of {name} is not read: {why}", end.channel))
            }));
        }
        let more = reasons.len().saturating_sub(MOST_REASONS);
        reasons.truncate(MOST_REASONS);
        reasons.extend((more > 0).then(|| format!("{more} more")));
        let is_blind = self.list_pairs(now).next().is_none();
        reasons.first()?;
        reasons.extend(is_blind.then(|| "so it is judged only by its own metrics".into()));
        Some(reasons.join("; "))
    }

    fn describe_missing_end(&self, end: &End) -> Option<String> {
        let (chain, channel) = (&self.clients[end.client?].state.chain_id, end.counterparty.as_ref()?);
        let chain = mainstay_core::signal::text::excerpt(chain.as_bytes());
        let are_all_known = self.chains.iter().all(|chain| !chain.id.is_empty() || chain.failure.is_none());
        (are_all_known && self.find_counterparty(end).is_none())
            .then(|| format!("its other end, {channel} of chain {chain}, is not listed"))
    }
}

/// In millionths of a coin, if the denomination shows its decimal places.
fn name_balance((chain, account): (&str, &Account)) -> Option<(String, i64)> {
    let micros = coins(account.balance.as_ref()?.0, decimals(&account.denom)?)?.micros()?;
    let labels = [("account", &*account.address), ("chain", chain), ("denom", &*account.denom)];
    let name = name_wallet(|wanted| Some(labels.iter().find(|(label, _)| *label == wanted)?.1));
    Some((name, micros.try_into().ok()?))
}
