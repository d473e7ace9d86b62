//! Data that the chain has about a target: the price feed of an oracle, and the wallet that pays the fees.
//!
//! A relayer or an oracle has no chain node of its own, and policies may not name hosts. So the network's references are
//! tried in order until one on the right chain answers.

use std::time::Duration;

use mainstay_core::{
    policy::{FEED, Reference, WALLET},
    signal::{Mono, Poll, Signal, Unknown, Value, Wall},
};
use mainstay_net::{Client, Clock};
use mainstay_resources::Family;
use serde::Deserialize;
use serde_json::json;

use super::{
    ask::{AskError, Endpoint, Session, encoded},
    block_age::read_block_time,
    cometbft::rest_chain,
    execution::{Header, contract, ratio},
    number::{self, Hex},
    report::Report,
    runway::Runway,
    source::{Expected, Source},
};

/// A reference whose latest block is older (seconds) may have stalled, and would hide that a feed is late.
const RECENT_BLOCK: u64 = 30;
/// A feed that was in time counts as that for this long (milliseconds) while the references refuse requests.
const FRESH_FEED_LASTS: u64 = 180_000;

#[derive(Clone, Debug)]
pub enum OnChainQuery {
    /// `latestRoundData` of a price feed.
    Feed {
        contract: String,
        /// The longest time between two updates (milliseconds).
        heartbeat: u64,
    },
    /// The balance of a wallet.
    Wallet {
        address: String,
        /// Cosmos only: the denomination of the smallest unit.
        denom: String,
        /// Decimal places of the coin.
        decimals: u32,
    },
}

/// A feed or a wallet, read through the network's references.
#[derive(Clone, Debug)]
pub struct OnChain {
    family: Family,
    /// RPC and, if there is one, REST API of each reference.
    references: Vec<(Endpoint, Option<Endpoint>)>,
    chain: Expected,
    query: OnChainQuery,
    runway: Runway,
    /// The last values of a feed and their time, if it was not overdue.
    fresh_feed: Option<(Mono, Vec<(Signal, Value)>)>,
}

struct Answer {
    values: Vec<(Signal, Value)>,
    /// Of the block that they are about (Unix seconds).
    block_time: Option<u64>,
}

#[derive(Deserialize)]
struct ByDenom {
    balance: Balance,
}

#[derive(Deserialize)]
struct Balance {
    amount: String,
}

#[derive(Deserialize)]
struct Lamports {
    value: u64,
}

impl OnChainQuery {
    const fn signals(&self) -> &'static [Signal] {
        match self {
            Self::Feed { .. } => FEED,
            Self::Wallet { .. } => WALLET,
        }
    }
}

impl OnChain {
    pub fn new(
        client: &Client,
        family: Family,
        references: &[Reference],
        chain: Expected,
        query: OnChainQuery,
        timeout: Duration,
    ) -> Self {
        let endpoint = |url: &String| Endpoint::new(client.clone(), Ok(url.clone()), timeout);
        let references = references.iter().map(|of| (endpoint(&of.url), of.rest.as_ref().map(endpoint))).collect();
        Self { family, references, chain, query, runway: Runway::default(), fresh_feed: None }
    }

    /// The answer of the first reference that has a recent one, or else the newest.
    async fn ask(&self, now: Wall) -> Result<Answer, Unknown> {
        let recent_from = u64::try_from(now.0 / 1000).unwrap_or(0).saturating_sub(RECENT_BLOCK);
        let mut old = Vec::new();
        let mut why = Unknown::OurSide("the network has no reference: add one to its spec".into());
        for (rpc, rest) in &self.references {
            let endpoint = if self.family == Family::CometBFT { rest.as_ref() } else { Some(rpc) };
            let Some(endpoint) = endpoint else {
                why = Unknown::OurSide("the network's reference has no `rest` URL".into());
                continue;
            };
            match self.reported(endpoint).await {
                Ok(answer) if answer.block_time.is_some_and(|time| time < recent_from) => old.push(answer),
                Ok(answer) => return Ok(answer),
                Err(error) => why = error.unknown(),
            }
        }
        old.into_iter().max_by_key(|answer| answer.block_time).ok_or(why)
    }

    async fn reported(&self, endpoint: &Endpoint) -> Result<Answer, AskError> {
        let session = &endpoint.session()?;
        self.verify(session).await?;
        match &self.query {
            OnChainQuery::Feed { contract, heartbeat } => feed(session, contract, *heartbeat).await,
            OnChainQuery::Wallet { address, denom, decimals } => {
                let smallest = self.balance(session, address, denom).await?;
                let coins = number::coins(smallest, *decimals);
                let coins = coins.ok_or_else(|| AskError::invalid("the balance is out of range"))?;
                let made_at =
                    if self.references.len() > 1 { read_block_time(session, self.family).await } else { None };
                let block_time = made_at.and_then(|time| time.try_into().ok());
                Ok(Answer { values: vec![(Signal::WalletBalance, coins)], block_time })
            }
        }
    }

    async fn verify(&self, session: &Session<'_>) -> Result<(), AskError> {
        let chain = match self.family {
            Family::EthereumExecution => session.call::<Hex>("eth_chainId", json!([])).await?.0.to_string(),
            Family::Solana => session.call::<String>("getGenesisHash", json!([])).await?,
            Family::CometBFT => rest_chain(session).await?,
            Family::EthereumConsensus | Family::Substrate | Family::Other => return Err(AskError::unsupported()),
        };
        self.chain.check(&[&self.chain.show_hash(&chain)])
    }

    async fn balance(&self, session: &Session<'_>, address: &str, denom: &str) -> Result<u128, AskError> {
        let broken = || AskError::invalid("the balance is not a whole number");
        match self.family {
            Family::EthereumExecution => {
                let balance = session.call::<String>("eth_getBalance", json!([address, "latest"])).await?;
                number::wide_hex(&balance).ok_or_else(broken)
            }
            Family::Solana => Ok(session.call::<Lamports>("getBalance", json!([address])).await?.value.into()),
            Family::CometBFT => {
                let path = format!("/cosmos/bank/v1beta1/balances/{address}/by_denom?denom={}", encoded(denom));
                let ByDenom { balance } = session.get(&path).await?;
                let digits = balance.amount.bytes().all(|byte| byte.is_ascii_digit());
                balance.amount.parse().ok().filter(|_| digits).ok_or_else(broken)
            }
            Family::EthereumConsensus | Family::Substrate | Family::Other => Err(AskError::unsupported()),
        }
    }

    /// An overdue feed may have been updated since, so its values are never repeated.
    fn keep_fresh_feed(
        &mut self,
        answer: Result<Vec<(Signal, Value)>, Unknown>,
        now: Mono,
    ) -> Result<Vec<(Signal, Value)>, Unknown> {
        match answer {
            Ok(values) => {
                let is_fresh = values
                    .iter()
                    .any(|(signal, value)| *signal == Signal::FeedOverdue && value.micros() <= Some(1_000_000));
                self.fresh_feed = is_fresh.then(|| (now, values.clone()));
                Ok(values)
            }
            Err(why) => self
                .fresh_feed
                .clone()
                .filter(|(at, _)| now.since(*at) < FRESH_FEED_LASTS)
                .map(|(_, values)| values)
                .ok_or(why),
        }
    }
}

impl Source for OnChain {
    fn signals(&self) -> &[Signal] {
        self.query.signals()
    }

    async fn poll(&mut self, clock: &dyn Clock, _asks: &[u64]) -> Poll {
        let mut report = Report::begin(self.query.signals(), clock);
        let answer = self.ask(clock.wall()).await.map(|answer| answer.values);
        match self.keep_fresh_feed(answer, clock.mono()) {
            Ok(values) => {
                for (signal, value) in values {
                    if let (Signal::WalletBalance, Value::Micros(balance)) = (signal, &value) {
                        report.put(
                            Signal::WalletRunway,
                            self.runway.measure(balance.unsigned_abs().into(), clock.mono()),
                        );
                    }
                    report.set(signal, value);
                }
            }
            Err(why) => report.rest(&why),
        }
        report.seen();
        report.end()
    }
}

/// The age of a feed at the time of the latest block. By our own clock, a stalled reference node would make the oracle look
/// stale.
async fn feed(session: &Session<'_>, at: &str, heartbeat: u64) -> Result<Answer, AskError> {
    /// The first four bytes of the Keccak hash of `latestRoundData()`.
    const LATEST_ROUND_DATA: &str = "0xfeaf968c";
    let latest = session.call::<Option<Header>>("eth_getBlockByNumber", json!(["latest", false])).await?;
    let latest = latest.ok_or_else(|| AskError::invalid("there is no latest block"))?;
    let words = contract(session, at, LATEST_ROUND_DATA).await?;
    // roundId, answer, startedAt, updatedAt, answeredInRound
    let [_, _, _, updated_at, _] = words.as_slice() else {
        return Err(AskError::invalid("the contract is not a price feed"));
    };
    let (high, low) = updated_at.split_at(24);
    let updated_at = u64::from_be_bytes(low.try_into().unwrap_or_default());
    if high.iter().any(|byte| *byte != 0) || updated_at == 0 {
        return Err(AskError::invalid("the latest round is not complete"));
    }
    let age = latest.timestamp.0.saturating_sub(updated_at);
    let micros = i64::try_from(age).ok().and_then(|age| age.checked_mul(1_000_000)).unwrap_or(i64::MAX);
    let overdue = ratio(age.saturating_mul(1000), heartbeat);
    Ok(Answer {
        values: vec![(Signal::FeedAge, Value::Micros(micros)), (Signal::FeedOverdue, overdue)],
        block_time: Some(latest.timestamp.0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_net::address::Reach;

    const MINUTE: u64 = 60_000;

    #[test]
    fn only_a_feed_that_was_in_time_outlasts_refused_requests() {
        for (used, minutes, is_kept) in [(900_000, 2, true), (900_000, 3, false), (1_100_000, 1, false)] {
            let mut source = wallet();
            source.keep_fresh_feed(Ok(vec![(Signal::FeedOverdue, Value::Micros(used))]), Mono(0)).unwrap();
            let refused = Err(Unknown::Invalid("HTTP 429".into()));
            assert_eq!(source.keep_fresh_feed(refused, Mono(minutes * MINUTE)).is_ok(), is_kept);
        }
    }

    fn wallet() -> OnChain {
        let client = Client::new(Reach::Anywhere, &[]).expect("a client");
        let query = OnChainQuery::Wallet { address: "a".into(), denom: String::new(), decimals: 6 };
        let timeout = Duration::from_secs(1);
        OnChain::new(&client, Family::CometBFT, &[], Expected::any(), query, timeout)
    }
}
