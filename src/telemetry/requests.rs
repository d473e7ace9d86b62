//! Polls a node by the requests in the file of its client, or by the one of a source `httpJson`.

use std::{sync::Arc, time::Duration};

use mainstay_core::{
    policy::{self, Request, fill_in_height},
    signal::{Block, Hash, Identity, Mono, Poll, Signal, Unknown, Value, text::identifier},
};
use mainstay_net::Clock;
use serde_json::{Value as Json, json};

use super::{
    ask::{AskError, Endpoint, Session, document, outcome, rpc_call},
    extract::Values,
    heights::Heights,
    http_json::{converted, text},
    number,
    report::Report,
    source::{Expected, Source},
    time_limit::TimeoutOf,
};

/// The interval of the requests that read neither the head nor the state of a sync (milliseconds).
const DETAILS_EVERY: u64 = 30_000;

#[derive(Clone, Debug)]
pub struct Requests {
    endpoint: Endpoint,
    api_path: String,
    chain: Expected,
    all: Arc<[Request]>,
    signals: Arc<[Signal]>,
    /// What the rarer requests have last read, and when.
    details: Option<(Values, Mono)>,
    identity: Option<Identity>,
    heights: Heights,
    last_hash: Result<Value, Unknown>,
}

impl Requests {
    /// `endpoint`: the root of a port.
    pub fn new(endpoint: Endpoint, chain: Expected, source: &policy::Source) -> Self {
        let (api_path, all, signals) =
            (source.options.path.clone(), source.list_requests().into(), source.kind.signals().into());
        Self {
            endpoint,
            api_path,
            chain,
            all,
            signals,
            details: None,
            identity: None,
            heights: Heights::default(),
            last_hash: Err(Unknown::NotYet),
        }
    }

    /// It is asked only for its vote, and its address has the path of the API.
    pub fn for_reference(self) -> Self {
        let votes = |request: &&Request| {
            request.hash.is_some()
                || request.chain_id.is_some()
                || [Signal::Head, Signal::Syncing, Signal::BlockTimeSkew, Signal::Finalized]
                    .into_iter()
                    .any(|signal| request.reads(signal))
        };
        Self { api_path: String::new(), all: self.all.iter().filter(votes).cloned().collect(), ..self }
    }

    async fn fetch(
        &self,
        session: &Session<'_>,
        request: &Request,
        height: u64,
    ) -> Result<(Json, Duration), AskError> {
        let path = fill_in_height(request.path.as_ref().unwrap_or(&self.api_path), height);
        let parse = |text: &str| document::<Json>(fill_in_height(text, height).as_bytes());
        let answer = match (&request.call, &request.body) {
            (Some(call), _) => session.send(&path, &rpc_call(&call.method, &parse(&call.params)?)).await?,
            (_, Some(body)) => session.send(&path, &parse(body)?).await?,
            _ if request.is_in_headers => session.fetch_headers(&path).await?,
            _ => session.fetch(&path).await?,
        };
        let found = match &request.call {
            None => document(&answer.body),
            // Bitcoin Core and NEAR send these errors with an HTTP status, which says less.
            Some(call) => match outcome::<Json>(&answer.body) {
                Err(AskError::Unusable(Unknown::Invalid(why))) if why.starts_with("RPC error") => {
                    return Err(Unknown::Invalid(why).into());
                }
                // Rules of presets ignore unsupported signals, so a misspelled method would look healthy.
                Err(AskError::Unusable(Unknown::Unsupported)) => {
                    return Err(AskError::invalid(&format!("no method {} at this path", call.method)));
                }
                result => result.map(|result| json!({"result": result})),
            },
        };
        match (answer.status, found) {
            (200..=299, found) => Ok((found?, answer.latency)),
            // Health endpoints report bad health with this status; a proxy's error lacks the values.
            (503, Ok(found))
                if !request.picks.is_empty()
                    && request.picks.iter().all(|pick| found.pointer(&pick.at).is_some()) =>
            {
                Ok((found, answer.latency))
            }
            (401, _) => Err(AskError::invalid("HTTP 401: it needs a credential, or another one")),
            (status, _) => Err(AskError::of_status(status, &answer.body)),
        }
    }

    fn verify_chain(&mut self, request: &Request, answer: &Json) -> Result<(), AskError> {
        let Some(pointer) = &request.chain_id else { return Ok(()) };
        let chain = answer.pointer(pointer).and_then(text);
        let chain = chain.ok_or_else(|| AskError::invalid(&format!("{pointer}: no chain id in the document")))?;
        let chain = self.chain.show_hash(&chain);
        let decimal = number::hex(&chain).map_or_else(|| chain.clone(), |id| id.to_string());
        self.chain.check(&[&chain, &decimal])?;
        self.identity = Some(Identity { chain, version: String::new() });
        Ok(())
    }

    /// No value counts before the chain is verified.
    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, asks: &[u64]) -> Result<(), AskError> {
        let (all, clock) = (Arc::clone(&self.all), report.clock);
        let (first, others) = all.split_first().ok_or_else(AskError::unsupported)?;
        let (answer, latency) = self.fetch(session, first, 0).await?;
        session.limit.note_answer(latency);
        self.verify_chain(first, &answer)?;
        let mut values = read_values(first, &Ok(answer), clock);
        let head = values
            .iter()
            .find(|(signal, _)| *signal == Signal::Head)
            .and_then(|(_, head)| head.as_ref().ok()?.whole())
            .unwrap_or(0);
        let kept = self.details.take().filter(|(_, at)| clock.mono().since(*at) < DETAILS_EVERY);
        let are_due = kept.is_none();
        let mut details = kept.unwrap_or_else(|| (Values::new(), clock.mono()));
        let mut due: Vec<_> = others
            .iter()
            .filter(|request| request.hash.is_none() && (are_due || request.reads(Signal::Syncing)))
            .collect();
        // A slow node may leave time for only one.
        due.sort_by_key(|request| request.chain_id.is_none());
        for request in due {
            let answer = self.fetch(session, request, head).await.map(|(answer, _)| answer);
            match &answer {
                Ok(answer) => self.verify_chain(request, answer)?,
                Err(error) if request.chain_id.is_some() && self.identity.is_none() => return Err(error.clone()),
                Err(_) => {}
            }
            if request.reads(Signal::Syncing) { &mut values } else { &mut details.0 }
                .extend(read_values(request, &answer, clock));
        }
        report.answered(latency);
        report.reported.identity.clone_from(&self.identity);
        for (signal, value) in values.into_iter().chain(self.details.insert(details).0.clone()) {
            report.put(signal, value);
        }
        for (request, pointer) in others.iter().filter_map(|request| Some((request, request.hash.as_ref()?))) {
            report.reported.blocks = self.read_blocks(session, (request, pointer), asks, head).await;
            report.put(Signal::BlockHash, self.last_hash.clone());
        }
        Ok(())
    }

    async fn read_blocks(
        &mut self,
        session: &Session<'_>,
        (request, pointer): (&Request, &str),
        asks: &[u64],
        head: u64,
    ) -> Vec<Block> {
        let (mut blocks, mut heights) = (Vec::new(), self.heights.due(asks, head));
        // So that `probe` shows whether the request is right. The head is not compared: it may be replaced.
        heights.extend((heights.is_empty() && self.last_hash == Err(Unknown::NotYet)).then_some(head));
        for height in heights {
            let answer = self.fetch(session, request, height).await;
            if answer.as_ref().is_err_and(AskError::is_silence) {
                break;
            }
            // A height that was skipped or pruned is an error, and is not asked for again.
            self.heights.settle(height);
            let find = |(answer, _): (Json, _)| {
                answer
                    .pointer(pointer)
                    .and_then(text)
                    .filter(|hash| !hash.is_empty())
                    .ok_or_else(|| AskError::invalid(&format!("{pointer}: no hash in the document")))
            };
            let found = answer.and_then(find).map_err(Unknown::from);
            let hash = found.as_deref().ok().and_then(parse_hash).filter(|_| asks.contains(&height));
            blocks.extend(hash.map(|hash| Block { height, hash, app_hash: None }));
            self.last_hash = found.map(|hash| Value::Text(identifier(&hash)));
        }
        blocks
    }
}

fn read_values(request: &Request, answer: &Result<Json, AskError>, clock: &dyn Clock) -> Values {
    let read =
        |pick| answer.as_ref().map_err(AskError::unknown).and_then(|answer| converted(answer, pick, clock.wall()));
    request.picks.iter().map(|pick| (pick.signal, read(pick))).collect()
}

/// Starknet leaves out leading zeros. A hash in any other notation is compared as it is written.
fn parse_hash(text: &str) -> Option<Hash> {
    Hash::of_hex(&format!("{:0>64}", text.trim_start_matches("0x")))
        .or_else(|| Hash::of_bytes(&super::extract::hash(text).to_be_bytes()))
}

impl Source for Requests {
    fn signals(&self) -> &[Signal] {
        &self.signals
    }

    async fn poll(&mut self, clock: &dyn Clock, asks: &[u64]) -> Poll {
        let (signals, endpoint) = (Arc::clone(&self.signals), self.endpoint.clone());
        let mut report = Report::begin(&signals, clock);
        let session = match endpoint.session_with(TimeoutOf::EachRequest) {
            Ok(session) => session,
            Err(why) => return report.unasked(&why),
        };
        let Err(error) = self.ask(&session, &mut report, asks).await else { return report.end() };
        // Another node may answer the next poll.
        (self.details, self.identity, self.heights) = Default::default();
        report.failed(&error)
    }
}
