//! The Cosmos REST API (gRPC gateway): the slashing state of a node's key and the planned upgrade. Written after cosmos-sdk
//! v0.50 (`x/slashing`, `x/auth`).

use std::{collections::VecDeque, sync::Arc};

use bech32::{Bech32, Hrp};
use mainstay_core::{
    encoding::hex,
    governance::Slashing,
    signal::{Mono, Signal, Unknown, Value, text::excerpt},
};
use mainstay_net::Failure;
use mainstay_resources::Family;
use parking_lot::Mutex;
use serde::Deserialize;

use super::{plan::PlanReader, staking::Staking};
use crate::{
    ask::{AskError, Endpoint, Session},
    block_age::{OLD_AFTER, read_block_time},
    execution::ratio,
    number::{Decimal, decimal},
    report::{Report, flag},
    schedule::Question,
    shared::SharedAnswers,
    source::Expected,
};

/// The interval for reading the chain's parameters (milliseconds): governance may change them.
const PARAMS_EVERY: u64 = 600_000;
/// The interval for asking whether the state of an endpoint is old (milliseconds).
const AGE_EVERY: u64 = 120_000;
/// The interval for looking up a key without voting power, if the chain does not know it and if the look-up has failed
/// (milliseconds). It can become known only by getting voting power.
const STRANGER_EVERY: u64 = 3_600_000;
const FAILED_EVERY: u64 = 300_000;
/// The interval for asking an API that has never answered and lets requests time out, as behind a `NetworkPolicy`
/// (milliseconds). Each such request delays a poll.
const SILENT_EVERY: u64 = 120_000;

const SLASHING: Question =
    Question::evidence(&[Signal::MissedBlocks, Signal::MissedRatio, Signal::Jailed, Signal::Tombstoned])
        .every(30_000);

/// The REST API of one node and those of the network's references, which know the state of a key while its node is down.
#[derive(Clone, Debug)]
pub struct Rest {
    endpoints: Vec<Endpoint>,
    chain: Expected,
    /// For each endpoint.
    facts: Vec<Arc<Mutex<EndpointFacts>>>,
    /// Whether the first endpoint is the node's own. Each reference has one vote on the plan, and no second through a node.
    has_own: bool,
    plan: PlanReader,
    /// The next look-up of a key that the chain does not know.
    stranger_until: Mono,
    staking: Staking,
}

/// What is known of one REST API, whichever key it is asked about.
#[derive(Debug, Default)]
pub(crate) struct EndpointFacts {
    /// The chain's parameters, and when they were read.
    params: Option<(Params, Mono)>,
    verified_at: Option<Mono>,
    /// When it last let the request for its chain time out.
    timed_out_at: Option<Mono>,
    /// When its newest block was asked for, and the Unix time of that block if it was old.
    dated_at: Option<Mono>,
    old_since: Option<i64>,
}

/// The key of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Key {
    /// Its address: 20 bytes in hexadecimal digits.
    pub address: String,
    /// The public key in base 64.
    pub public: String,
    /// Whether it is in the active set; `None` while the node catches up, because it cannot know.
    pub signs: Option<bool>,
}

#[derive(Clone, Debug)]
struct Params {
    prefix: String,
    /// The number of blocks in the window that may be missed.
    allowed: u64,
}

#[derive(Deserialize)]
struct NodeInfo {
    default_node_info: DefaultNodeInfo,
}

#[derive(Deserialize)]
struct DefaultNodeInfo {
    network: String,
}

#[derive(Deserialize)]
struct Prefix {
    bech32_prefix: String,
}

#[derive(Deserialize)]
pub(super) struct SlashingParams {
    params: Downtime,
}

#[derive(Deserialize)]
struct Downtime {
    signed_blocks_window: Decimal,
    min_signed_per_window: String,
}

#[derive(Deserialize)]
struct SigningInfo {
    val_signing_info: Info,
}

#[derive(Deserialize)]
struct Info {
    jailed_until: String,
    tombstoned: bool,
    missed_blocks_counter: Decimal,
}

impl Rest {
    /// The first endpoint that answers from current state is used.
    pub fn new(endpoints: Vec<Endpoint>, has_own: bool, chain: Expected) -> Self {
        let (staking, plan) = (Staking::default(), PlanReader::default());
        let facts = endpoints.iter().map(|_| Arc::default()).collect();
        Self { endpoints, chain, facts, has_own, plan, stranger_until: Mono(0), staking }
    }

    /// What one probe learns of a reference serves the others of its network.
    pub(super) fn share(&mut self, shared: &SharedAnswers) {
        for (facts, endpoint) in self.facts.iter_mut().zip(&self.endpoints).skip(self.has_own.into()) {
            *facts = shared.facts_of(endpoint.base().unwrap_or_default());
        }
    }

    /// Reads the planned upgrade, and the slashing state of a key if that is due or `is_needed`.
    pub(super) async fn poll(&mut self, key: &Key, is_needed: bool, report: &mut Report<'_>) {
        let now = report.clock.mono();
        if report.asks_or(is_needed, &SLASHING) {
            self.read_slashing(key, now, report.clock.wall().0, report).await;
        } else if let Some(own) = self.endpoints.first().filter(|_| self.has_own).cloned()
            && let Ok(session) = own.session()
        {
            // After a failure, the last plan is reported for a while.
            drop(self.verify_and_read_plan(&session, 0, now).await);
        }
        report.reported.upgrade = self.plan.latest(now);
    }

    async fn read_slashing(&mut self, key: &Key, now: Mono, wall: i64, report: &mut Report<'_>) {
        let mut asked = Err(AskError::unsupported());
        let mut order: VecDeque<_> = (0..self.endpoints.len()).map(|position| (position, false)).collect();
        if key.signs.is_none() && !order.is_empty() {
            // The node's own API is first in the list. While the node catches up it has the state of an old height, so it
            // goes last.
            order.rotate_left(1);
        }
        while let Some((position, is_last_resort)) = order.pop_front() {
            let endpoint = self.endpoints[position].clone();
            asked = match endpoint.session() {
                Ok(session) => match self.check(&session, position, key, now, wall).await {
                    // On a chain that has halted all are old, and the newest is right.
                    Ok(Some(made_at)) if !is_last_resort => {
                        let is_before = |(of, last): &(usize, bool)| {
                            !last || self.facts[*of].lock().old_since >= Some(made_at)
                        };
                        order.insert(order.iter().take_while(|of| is_before(of)).count(), (position, true));
                        continue;
                    }
                    Ok(_) => self.ask(&session, position, key, now, report).await,
                    Err(error) => Err(error),
                },
                Err(why) => Err(AskError::Unusable(why)),
            };
            // That the chain lacks the module or the key is an answer. A rate limit is none.
            if matches!(asked, Ok(()) | Err(AskError::Unusable(Unknown::Unsupported))) {
                break;
            }
        }
        if let Err(error) = asked {
            report.lack(SLASHING.signals, &error.unknown());
        }
    }

    /// Verifies the chain of an endpoint, and reads the plan from the node's own.
    async fn verify_and_read_plan(
        &mut self,
        session: &Session<'_>,
        position: usize,
        now: Mono,
    ) -> Result<(), AskError> {
        let EndpointFacts { verified_at, timed_out_at, .. } = *self.facts[position].lock();
        if verified_at.is_none() && !is_due(timed_out_at, SILENT_EVERY, now) {
            return Err(AskError::Unusable(Unknown::NoAnswer));
        }
        if is_due(verified_at, PARAMS_EVERY, now) {
            let answer = chain(session).await;
            if matches!(answer, Err(AskError::Failed(Failure::Silent { .. }))) {
                self.facts[position].lock().timed_out_at = Some(now);
            }
            self.chain.check(&[&self.chain.show(&answer?)])?;
            self.facts[position].lock().verified_at = Some(now);
        }
        // `x/upgrade` and `x/slashing` are optional modules: a chain may have either without the other.
        if self.has_own
            && position == 0
            && let Err(error) = self.plan.read(session, now).await
            && error.is_silence()
        {
            return Err(error);
        }
        Ok(())
    }

    /// The same; returns the time of the endpoint's newest block if that is old.
    async fn check(
        &mut self,
        session: &Session<'_>,
        position: usize,
        key: &Key,
        now: Mono,
        wall: i64,
    ) -> Result<Option<i64>, AskError> {
        self.verify_and_read_plan(session, position, now).await?;
        let facts = &self.facts[position];
        // A block is large, and most nodes have no key that the chain knows.
        if self.facts.len() > 1
            && (key.signs == Some(true) || now >= self.stranger_until)
            && is_due(facts.lock().dated_at, AGE_EVERY, now)
        {
            let made_at = read_block_time(session, Family::CometBFT).await;
            let mut facts = facts.lock();
            (facts.dated_at, facts.old_since) = (Some(now), made_at.filter(|at| wall / 1000 - at > OLD_AFTER));
        }
        Ok(facts.lock().old_since)
    }

    async fn ask(
        &mut self,
        session: &Session<'_>,
        position: usize,
        key: &Key,
        now: Mono,
        report: &mut Report<'_>,
    ) -> Result<(), AskError> {
        let signs = key.signs == Some(true);
        if !signs && now < self.stranger_until {
            return Err(AskError::unsupported());
        }
        let params = self.params(session, position, now).await?;
        let address = consensus_address(&params.prefix, &key.address)?;
        let path = format!("/cosmos/slashing/v1beta1/signing_infos/{address}");
        let reported = session.get::<SigningInfo>(&path).await;
        if let Err(error) = &reported {
            // For a key that was never in the active set the gateway answers 404, older versions 500. A node that catches
            // up may only not have reached its entry yet.
            let is_stranger = key.signs == Some(false) && error.unknown() == Unknown::Unsupported;
            self.stranger_until = now.plus(if is_stranger { STRANGER_EVERY } else { FAILED_EVERY });
        } else {
            self.stranger_until = Mono(0);
        }
        let Info { jailed_until, tombstoned, missed_blocks_counter } = reported?.val_signing_info;
        let missed = missed_blocks_counter.0;
        report.set(Signal::MissedBlocks, Value::Whole(missed));
        report.put(
            Signal::MissedRatio,
            if params.allowed > 0 {
                Ok(ratio(missed, params.allowed))
            } else {
                Err(Unknown::Invalid("the chain allows no missed blocks".into()))
            },
        );
        report.set(Signal::Tombstoned, flag(tombstoned));
        // A validator cannot leave jail before this time, and a jailed validator is not in the active set. Otherwise only
        // its own record shows it: it leaves jail by a transaction, and the time stays.
        let jailed = if is_after(&jailed_until, report.clock.wall().0)? {
            Ok(true)
        } else if signs {
            Ok(false)
        } else {
            self.staking.jailed(session, &key.public, now).await
        };
        report.report(Signal::Jailed, jailed, flag);
        Ok(())
    }

    async fn params(&self, session: &Session<'_>, position: usize, now: Mono) -> Result<Params, AskError> {
        let known = self.facts[position].lock().params.clone();
        if let Some((params, _)) = known.filter(|(_, at)| now.since(*at) < PARAMS_EVERY) {
            return Ok(params);
        }
        let allowed = slashing(session).await?.allowed();
        let params = Params { prefix: consensus_prefix(session).await?, allowed };
        self.facts[position].lock().params = Some((params.clone(), now));
        Ok(params)
    }
}

fn is_due(last: Option<Mono>, every: u64, now: Mono) -> bool {
    last.is_none_or(|at| now.since(at) >= every)
}

impl SlashingParams {
    pub fn read(&self) -> Option<Slashing> {
        Some(Slashing {
            window: self.params.signed_blocks_window.0,
            min_signed: fraction(&self.params.min_signed_per_window)?,
        })
    }
}

pub(super) async fn slashing(session: &Session<'_>) -> Result<Slashing, AskError> {
    let params: SlashingParams = session.get("/cosmos/slashing/v1beta1/params").await?;
    params.read().ok_or_else(|| AskError::invalid("min_signed_per_window is not a ratio"))
}

/// The chain ID of the node behind a REST API.
pub(crate) async fn chain(session: &Session<'_>) -> Result<String, AskError> {
    let info = session.get::<NodeInfo>("/cosmos/base/tendermint/v1beta1/node_info").await?;
    Ok(info.default_node_info.network)
}

/// The prefix of consensus addresses, such as `cosmosvalcons`, from those of other validators. The query of `x/auth` is only
/// the fallback: it exists since SDK 0.46, and many chains leave its answer at `cosmos` (cosmos-sdk issue 14584).
async fn consensus_prefix(session: &Session<'_>) -> Result<String, AskError> {
    let listed =
        session.get::<serde_json::Value>("/cosmos/slashing/v1beta1/signing_infos?pagination.limit=20").await;
    let listed = listed.unwrap_or_default();
    let decoded = |info: &serde_json::Value| bech32::decode(info["address"].as_str()?).ok();
    if let Some((prefix, _)) = listed["info"].as_array().and_then(|infos| infos.iter().find_map(decoded)) {
        return Ok(prefix.to_string());
    }
    let Prefix { bech32_prefix } = session.get("/cosmos/auth/v1beta1/bech32").await?;
    Ok(format!("{}valcons", excerpt(bech32_prefix.as_bytes())))
}

/// The address of a consensus key in the chain's format.
fn consensus_address(prefix: &str, hexadecimal: &str) -> Result<String, AskError> {
    let bytes = hex(hexadecimal).filter(|bytes| bytes.len() == 20);
    let bytes = bytes.ok_or_else(|| AskError::invalid("the address of the node's key is not 20 bytes long"))?;
    let readable = Hrp::parse(prefix);
    let readable = readable.map_err(|error| AskError::invalid(&format!("invalid address prefix: {error}")))?;
    bech32::encode::<Bech32>(readable, &bytes).map_err(|error| AskError::invalid(&error.to_string()))
}

/// Whether a time in the chain's format is after `wall` (milliseconds since the Unix epoch).
fn is_after(text: &str, wall: i64) -> Result<bool, AskError> {
    if let Ok(time) = text.parse::<jiff::Timestamp>() {
        return Ok(time.as_millisecond() > wall);
    }
    // A key that signed twice is jailed until the last second of the year 9999 (`x/evidence/types/params.go`), which is out
    // of range for `Timestamp`.
    let last = text.strip_suffix('Z').and_then(|text| text.parse::<jiff::civil::DateTime>().ok());
    last.filter(|time| time.year() == 9999)
        .map(|_| true)
        .ok_or_else(|| AskError::invalid(&format!("jailed_until is not a time: {text}")))
}

/// A ratio such as `0.500000000000000000`, in millionths.
pub(super) fn fraction(text: &str) -> Option<u32> {
    let (whole, rest) = text.split_once('.').unwrap_or((text, ""));
    let micros: String = rest.chars().chain(std::iter::repeat('0')).take(6).collect();
    let value = decimal(whole)?.checked_mul(1_000_000)?.checked_add(decimal(&micros)?)?;
    u32::try_from(value).ok().filter(|value| *value <= 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consensus_address_matches_the_format_of_the_chain() {
        // The validator of the recorded /status, as the Cosmos Hub writes it.
        let address = consensus_address("cosmosvalcons", "5D6A51A8E9899C44079C6AF90618BA0369070E6E").unwrap();
        assert!(address.starts_with("cosmosvalcons1") && address.len() == 52, "{address}");
        let (prefix, bytes) = bech32::decode(&address).unwrap();
        assert_eq!((prefix.as_str(), bytes[0], bytes[19]), ("cosmosvalcons", 0x5d, 0x6e));
        for refused in ["", "5D", "zz6A51A8E9899C44079C6AF90618BA0369070E6E", "éé"] {
            assert!(consensus_address("cosmos", refused).is_err(), "{refused}");
        }
    }

    #[test]
    fn tombstoned_key_is_jailed_for_ever() {
        let after = |text| is_after(text, 1_766_000_000_000).ok();
        assert_eq!(after("9999-12-31T23:59:59Z"), Some(true));
        assert_eq!(after("2030-01-01T00:00:00.123456789Z"), Some(true));
        assert_eq!(after("2023-05-06T07:08:09.123456789Z"), Some(false));
        assert_eq!(after("1970-01-01T00:00:00Z"), Some(false), "never in jail");
        assert_eq!(after("soon"), None);
    }

    #[test]
    fn ratios_are_exact() {
        assert_eq!(fraction("0.500000000000000000"), Some(500_000));
        assert_eq!(fraction("1"), Some(1_000_000));
        assert_eq!(fraction("0.05"), Some(50_000));
        for refused in ["", "-0.5", "1.5", "0.x", "a"] {
            assert_eq!(fraction(refused), None, "{refused}");
        }
    }
}
