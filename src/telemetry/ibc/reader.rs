//! Carries the questions about one chain to one of its nodes at a time.

use std::time::Duration;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mainstay_core::{
    encoding::to_lower_hex,
    signal::{Mono, text::excerpt},
};
use mainstay_net::{Client, Clock};
use parking_lot::Mutex;
use serde_json::json;

use super::{
    question::{Answer, Question},
    relayer::Relayer,
};
use crate::{
    ask::{AskError, Endpoint},
    cometbft::{AbciQuery, decode::read_status},
    source::Expected,
};

/// The pause after each request. With Mainstay's other polls, a node gets fewer than two a second.
pub const REQUEST_EVERY: Duration = Duration::from_millis(800);
/// The pause after every node has failed (milliseconds).
const AFTER_FAILURES: u64 = 10_000;
/// `ErrKeyNotFound` of the SDK, which its router makes of gRPC's `NotFound`.
const NOT_FOUND: u32 = 22;

/// A Network, with the RPCs at which it can be read now, the preferred first.
#[derive(Clone, Debug)]
pub struct Network {
    pub chain_id: String,
    /// Milliseconds.
    pub block_time: u64,
    pub urls: Vec<String>,
}

pub struct Reader {
    client: Client,
    /// The place of its chain in the source.
    chain: usize,
    timeout: Duration,
    node: Option<Node>,
    /// How many nodes have been given up.
    turn: usize,
    paused_until: Mono,
}

/// One that has shown its chain id.
struct Node {
    url: String,
    chain_id: String,
    height: u64,
    rose_at: Mono,
}

impl Reader {
    pub const fn new(client: Client, chain: usize, timeout: Duration) -> Self {
        Self { client, chain, timeout, node: None, turn: 0, paused_until: Mono(0) }
    }

    /// Sends one request, if any is due.
    pub async fn ask_next(
        &mut self,
        relayer: &Mutex<Relayer>,
        find: impl Fn() -> Option<Network>,
        clock: &dyn Clock,
    ) {
        let now = clock.mono();
        let next = relayer.lock().find_next(self.chain, now).filter(|_| now >= self.paused_until);
        let Some((subject, question)) = next else { return };
        let network = find();
        let Some(network) = network.as_ref().filter(|network| !network.urls.is_empty()) else {
            let why = match network {
                Some(_) => "it has no reference, and no healthy node in this namespace",
                None => "it is no CometBFT network that allows this namespace",
            };
            return relayer.lock().note_failure(self.chain, why.into());
        };
        let patience = relayer.lock().note_network(self.chain, network);
        // During a halt all nodes stand, and take turns.
        if self.node.take_if(|node| now.since(node.rose_at) > patience && network.urls.len() > 1).is_some() {
            self.turn += 1;
        }
        self.node.take_if(|node| !network.urls.contains(&node.url) || node.chain_id != network.chain_id);
        let before = self.node.as_ref().map(|node| node.height);
        let asked = match self.node.take() {
            Some(node) => self.ask(node, &question, network.block_time, clock).await,
            None => self.choose(network, clock).await.map(|node| (node, None)),
        };
        let (mut relayer, now, wall) = (relayer.lock(), clock.mono(), clock.wall());
        match asked {
            Ok((node, answer)) => {
                relayer.note_answer(self.chain, before.is_some_and(|before| node.height > before), now);
                if let Some(answer) = answer {
                    relayer.note(subject, &question, answer, now, wall);
                }
                self.node = Some(node);
            }
            Err(error) => {
                relayer.note_failure(self.chain, error.unknown().to_string());
                self.turn += 1;
                if self.turn.is_multiple_of(network.urls.len()) {
                    self.paused_until = now.plus(AFTER_FAILURES);
                }
            }
        }
    }

    async fn choose(&self, network: &Network, clock: &dyn Clock) -> Result<Node, AskError> {
        let url = network.urls[self.turn % network.urls.len()].clone();
        let endpoint = Endpoint::new(self.client.clone(), Ok(url.clone()), self.timeout);
        let answer = endpoint.session()?.fetch("/status").await?;
        let status = read_status(&answer.body, &Expected::exactly(&network.chain_id), clock.wall())?;
        if status.syncing {
            return Err(AskError::invalid("its node catches up"));
        }
        Ok(Node { url, chain_id: network.chain_id.clone(), height: status.head, rose_at: clock.mono() })
    }

    /// No answer if it is from a height that the node had passed: a load balancer has several.
    async fn ask(
        &self,
        mut node: Node,
        question: &Question,
        block_time: u64,
        clock: &dyn Clock,
    ) -> Result<(Node, Option<Answer>), AskError> {
        let height = match question {
            Question::NextSequence(_, ago @ 1..) => {
                match node.height.saturating_sub(ago.div_ceil(block_time.max(1))) {
                    0 | 1 => return Ok((node, Some(Answer::NotFound))),
                    height => height,
                }
            }
            _ => 0,
        };
        let (path, data) = question.encode();
        let data = to_lower_hex(&data);
        let endpoint = Endpoint::new(self.client.clone(), Ok(node.url.clone()), self.timeout);
        let params = json!({"path": path, "data": data, "height": height.to_string(), "prove": false});
        let AbciQuery { response } = endpoint.session()?.call("abci_query", params).await?;
        let answer = match response.code {
            0 => {
                let bytes = BASE64_STANDARD.decode(response.value.unwrap_or_default()).ok();
                let answer = bytes.and_then(|bytes| question.decode(&bytes).ok());
                answer.ok_or_else(|| AskError::invalid(&format!("the answer to {path} is no protobuf")))?
            }
            NOT_FOUND => Answer::NotFound,
            _ => Answer::Refused(excerpt(response.log.as_bytes())),
        };
        let answered_at =
            response.height.filter(|_| height == 0 && response.code == 0).map_or(node.height, |at| at.0);
        let is_current = answered_at >= node.height;
        if answered_at > node.height {
            (node.height, node.rose_at) = (answered_at, clock.mono());
        }
        Ok((node, is_current.then_some(answer)))
    }
}
