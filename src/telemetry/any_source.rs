//! One type for the sources of all families.

use std::time::Duration;

use futures::future::BoxFuture;
use mainstay_core::{
    client::Software,
    policy::{self, Reference, SourceKind},
    signal::{Mono, Poll, Signal, Timeout, Unknown, Value},
};
use mainstay_net::{
    Client, Clock,
    address::{probe_url, resolve_port},
};
use mainstay_resources::{Family, policy::PortName};

use super::{
    ask::Endpoint,
    cometbft::{CometBft, Rest},
    consensus::Consensus,
    execution::Execution,
    onchain::{OnChain, OnChainQuery},
    op_node::OpNode,
    peer_heads::PeerHeads,
    requests::Requests,
    schedule::{Demand, Schedule},
    scrape::Scrape,
    simple::{Api, Simple},
    solana::Solana,
    source::{Expected, Source, Target, poll_node},
    substrate::Substrate,
    syncing_claim::SyncingClaim,
    work::Work,
};

/// Each poll asks every question.
#[derive(Clone, Debug)]
pub enum AnySource {
    /// The RPC of a `CometBFT` node.
    CometBft(Box<CometBft>),
    /// The JSON-RPC of an execution client.
    Execution(Box<Execution>),
    /// The Beacon API of a consensus client.
    Consensus(Box<Consensus>),
    /// The JSON-RPC of op-node.
    OpNode(Box<OpNode>),
    /// The JSON-RPC of a Substrate node.
    Substrate(Box<Substrate>),
    /// The JSON-RPC of a Solana validator.
    Solana(Box<Solana>),
    /// A service with one health endpoint.
    Simple(Box<Simple>),
    /// Data from the chain: a price feed or a wallet.
    OnChain(Box<OnChain>),
    /// Prometheus metrics.
    Scrape(Box<Scrape>),
    Requests(Box<Requests>),
    Work(Box<Work>),
}

/// A source whose polls ask only what is due.
#[derive(Clone, Debug)]
pub struct Scheduled {
    source: AnySource,
    schedule: Schedule,
    syncing: SyncingClaim,
    /// Its usual and its patient timeout, if it has one.
    timeouts: Option<(Duration, Duration)>,
    /// Whether a patient poll only shows that it is slow, and does not hang.
    fails_when_late: bool,
}

impl Scheduled {
    /// See [`policy::Source::patient_timeout`].
    #[must_use]
    pub fn with_timeouts_of(self, source: &policy::Source) -> Self {
        let timeouts =
            source.patient_timeout().map(|patient| [source.timeout, patient].map(Duration::from_millis).into());
        Self { timeouts, fails_when_late: source.kind.software() == Some(Software::Web3Signer), ..self }
    }

    fn adapt_timeout(&mut self, poll: &mut Poll) {
        let Some((usual, patient)) = self.timeouts else { return };
        let took = poll.observed_at.time_since(poll.asked_at);
        let is_slow = poll.timeout != Some(Timeout::Connection) && took >= usual / 2;
        if self.fails_when_late && took > usual {
            for (_, value) in poll.values.iter_mut().filter(|(signal, _)| *signal == Signal::Reachable) {
                *value = Ok(Value::Whole(0));
            }
        }
        let timeout = if is_slow { patient } else { usual };
        match &mut self.source {
            AnySource::Scrape(source) => source.timeout = timeout,
            AnySource::Simple(source) => source.set_timeout(timeout),
            _ => {}
        }
    }
}

impl AnySource {
    pub fn schedule(mut self, demand: Demand) -> Scheduled {
        if let Self::CometBft(source) = &mut self {
            source.share(&demand.shared);
        }
        if let Some(peer_heads) = self.peer_heads() {
            peer_heads.is_wanted &= !demand.is_reference;
        }
        Scheduled {
            source: self,
            schedule: Schedule::new(demand),
            syncing: SyncingClaim::default(),
            timeouts: None,
            fails_when_late: false,
        }
    }

    /// The source of a policy for this target; `None` for one that is not polled per target. If the address is not
    /// allowed (an undeclared port, an address on the deny list), every poll of the source reports the reason.
    pub fn at(target: Target<'_>, source: &policy::Source, client: &Client) -> Option<Self> {
        let base = |port: &PortName| {
            resolve_port(port, target.ports)
                .and_then(|port| probe_url(target.ip, port, client.reach(), client.denied()))
        };
        Self::with(source, client, target.family, target.references, Expected::exactly(target.chain_id), &base)
    }

    /// The source; `base` resolves a port to a base URL.
    pub fn with(
        source: &policy::Source,
        client: &Client,
        family: Family,
        references: &[Reference],
        chain: Expected,
        base: &dyn Fn(&PortName) -> Result<String, Unknown>,
    ) -> Option<Self> {
        let timeout = Duration::from_millis(source.timeout);
        let url = |port: &PortName, path: &str| base(port).map(|base| base + path);
        let at = |port: &PortName, path: &str| Endpoint::new(client.clone(), url(port, path), timeout);
        let stale_after = Duration::from_millis(source.stale_after());
        let endpoint = |port: &PortName| at(port, &source.options.path).with_stale_after(stale_after);
        let on_chain = |query| {
            Self::OnChain(Box::new(OnChain::new(client, family, references, chain.clone(), query, timeout)))
        };
        let simple = |port: &PortName, api| Self::Simple(Box::new(Simple::new(endpoint(port), api)));
        let mut source = match &source.kind {
            SourceKind::CometBft { port, rest } => {
                let others = references.iter().filter_map(|reference| reference.rest.clone());
                let others = others.map(|url| Endpoint::new(client.clone(), Ok(url), timeout));
                let asked: Vec<_> = rest.as_ref().map(|port| at(port, "")).into_iter().chain(others).collect();
                let rest = (!asked.is_empty()).then(|| Rest::new(asked, rest.is_some(), chain.clone()));
                Self::CometBft(Box::new(CometBft::new(endpoint(port), chain, rest)))
            }
            SourceKind::Execution(port) => Self::Execution(Box::new(Execution::new(endpoint(port), chain))),
            SourceKind::Consensus(port) => {
                Self::Consensus(Box::new(Consensus::new(endpoint(port), chain, source.options.validators.clone())))
            }
            SourceKind::Substrate(port) => Self::Substrate(Box::new(Substrate::new(endpoint(port), chain))),
            SourceKind::Solana { port, vote_account } => {
                Self::Solana(Box::new(Solana::new(endpoint(port), chain, vote_account.clone())))
            }
            SourceKind::OpNode(port) => Self::OpNode(Box::new(OpNode::new(endpoint(port), chain))),
            SourceKind::Web3Signer(port) => simple(port, Api::Web3Signer),
            SourceKind::Hermes(port) => simple(port, Api::Hermes),
            SourceKind::Chainlink(port) => simple(port, Api::Chainlink),
            SourceKind::Feed { contract, heartbeat } => {
                on_chain(OnChainQuery::Feed { contract: contract.clone(), heartbeat: *heartbeat })
            }
            SourceKind::Wallet { address, denom, decimals } => on_chain(OnChainQuery::Wallet {
                address: address.clone(),
                denom: denom.clone(),
                decimals: *decimals,
            }),
            SourceKind::Scrape { port, path, reads, picks } => {
                Self::Scrape(Box::new(Scrape::new(client, url(port, path), chain, source, *reads, picks)))
            }
            SourceKind::HttpJson { port, .. } | SourceKind::Api { port, .. } => {
                Self::Requests(Box::new(Requests::new(at(port, "").with_stale_after(stale_after), chain, source)))
            }
            SourceKind::Work { port, metrics } => {
                Self::Work(Box::new(Work::new(client, url(port, &source.options.path), source, metrics)))
            }
            SourceKind::Prometheus { .. } | SourceKind::Ibc(_) => return None,
        };
        if let Some(peer_heads) = source.peer_heads() {
            peer_heads.is_wanted = true;
        }
        Some(source)
    }

    /// A beacon node has none: its `sync_distance` follows the clock, and grows in a halt too.
    fn peer_heads(&mut self) -> Option<&mut PeerHeads> {
        match self {
            Self::CometBft(source) => Some(&mut source.node.peer_heads),
            Self::Execution(source) => Some(&mut source.node.peer_heads),
            Self::Substrate(source) => Some(&mut source.node.peer_heads),
            Self::Solana(source) => Some(&mut source.node.peer_heads),
            _ => None,
        }
    }

    /// The source that polls a reference node of a network; `None` for the family `Other` without a client.
    pub fn of_reference(
        kind: impl Into<policy::ChainKind>,
        chain_id: &str,
        reference: &Reference,
        client: &Client,
        timeout: Duration,
    ) -> Option<Self> {
        let chain = Expected::exactly(chain_id);
        let endpoint = |url: &String| Endpoint::new(client.clone(), Ok(url.clone()), timeout);
        let rpc = endpoint(&reference.url);
        let kind = kind.into();
        Some(match kind.family {
            Family::CometBFT => {
                let rest = reference.rest.as_ref().map(|url| Rest::new(vec![endpoint(url)], true, chain.clone()));
                Self::CometBft(Box::new(CometBft::new(rpc, chain, rest)))
            }
            Family::EthereumExecution => Self::Execution(Box::new(Execution::new(rpc, chain))),
            Family::EthereumConsensus => Self::Consensus(Box::new(Consensus::new(rpc, chain, Vec::new()))),
            Family::Substrate => Self::Substrate(Box::new(Substrate::new(rpc, chain))),
            Family::Solana => Self::Solana(Box::new(Solana::new(rpc, chain, None))),
            Family::Other => Self::Requests(Box::new(
                Requests::new(rpc, chain, &kind.client?.find_api_source()?).for_reference(),
            )),
        })
    }
}

impl Source for AnySource {
    fn signals(&self) -> &[Signal] {
        match self {
            Self::CometBft(source) => source.signals(),
            Self::Execution(source) => source.signals(),
            Self::Consensus(source) => source.signals(),
            Self::OpNode(source) => source.signals(),
            Self::Substrate(source) => source.signals(),
            Self::Solana(source) => source.signals(),
            Self::Simple(source) => source.signals(),
            Self::OnChain(source) => source.signals(),
            Self::Scrape(source) => source.signals(),
            Self::Requests(source) => source.signals(),
            Self::Work(source) => source.signals(),
        }
    }

    async fn poll(&mut self, clock: &dyn Clock, asks: &[u64]) -> Poll {
        self.poll_boxed(None, clock, asks).await
    }
}

impl Source for Scheduled {
    fn signals(&self) -> &[Signal] {
        self.source.signals()
    }

    fn note_delay(&mut self, delay: u64, now: Mono) {
        self.schedule.note_delay(delay, now);
    }

    async fn poll(&mut self, clock: &dyn Clock, asks: &[u64]) -> Poll {
        let mut poll = self.source.poll_boxed(Some(&mut self.schedule), clock, asks).await;
        // A beacon node that has not verified its fresh head refuses the duties of validators.
        if !matches!(self.source, AnySource::Consensus(_)) {
            self.syncing.correct(&mut poll);
        }
        self.adapt_timeout(&mut poll);
        poll
    }
}

impl AnySource {
    /// Behind a box, the code of all sources is compiled once, in this crate, and not again in every crate that polls.
    #[inline(never)]
    fn poll_boxed<'a>(
        &'a mut self,
        schedule: Option<&'a mut Schedule>,
        clock: &'a dyn Clock,
        asks: &'a [u64],
    ) -> BoxFuture<'a, Poll> {
        match self {
            Self::CometBft(source) => Box::pin(poll_node(&mut **source, schedule, clock, asks)),
            Self::Execution(source) => Box::pin(poll_node(&mut **source, schedule, clock, asks)),
            Self::Consensus(source) => Box::pin(poll_node(&mut **source, schedule, clock, asks)),
            Self::OpNode(source) => Box::pin(poll_node(&mut **source, schedule, clock, asks)),
            Self::Substrate(source) => Box::pin(poll_node(&mut **source, schedule, clock, asks)),
            Self::Solana(source) => Box::pin(poll_node(&mut **source, schedule, clock, asks)),
            Self::Simple(source) => Box::pin(source.poll(clock, asks)),
            Self::OnChain(source) => Box::pin(source.poll(clock, asks)),
            Self::Scrape(source) => Box::pin(source.poll(clock, asks)),
            Self::Requests(source) => Box::pin(source.poll(clock, asks)),
            Self::Work(source) => Box::pin(source.poll(clock, asks)),
        }
    }
}
