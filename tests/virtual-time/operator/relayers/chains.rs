//! Two chains with channels between them, which answer the queries of ibc-go, and a relayer's effect on them.

#![allow(clippy::unwrap_used)]

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard},
};

use axum::{Router, body::Bytes, http::Uri};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use jiff::Timestamp;
use mainstay_demo::virtual_time::VirtualCluster;
use mainstay_telemetry::ibc::messages::{
    Acknowledgements, AcknowledgementsRequest, Any, Channel, ChannelRequest, ClientState, Coin, ConsensusState,
    Height, IdentifiedClientState, NextSequence, OPEN, PacketState, Response, Seconds, Sequences,
    TENDERMINT_CLIENT,
};
use prost::Message;
use serde_json::{Value, json};
use tokio::time::Instant;

pub const IDS: [&str; 2] = ["hub-1", "zone-1"];
const BLOCK_TIME: u64 = 6;
const FIRST_HEIGHT: u64 = 100_000;
pub const TRUSTING_PERIOD: i64 = 10 * 86_400;

/// Sent on the first chain. A channel has the same number on both.
#[derive(Clone, Copy, Default)]
pub struct Packet {
    /// 0 for one from long ago.
    sent_at: u64,
    pub is_received: bool,
    pub is_acknowledged: bool,
    pub is_completed: bool,
}

pub struct State {
    began: (Instant, Timestamp),
    pub packets: BTreeMap<String, Vec<Packet>>,
    pub balance: u64,
    /// Of the client on the second chain, in seconds. `None` while the relayer updates it.
    pub client_age: Option<i64>,
    pub halted_at: Option<u64>,
    pub kept_blocks: u64,
    /// Chains whose RPC gives no usable answer.
    pub down: BTreeSet<usize>,
    /// For each chain, the seconds of its requests.
    pub requests: [Vec<u64>; 2],
}

#[derive(Clone)]
pub struct Chains(Arc<Mutex<State>>);

fn wrap(message: &impl Message) -> Vec<u8> {
    Response { message: message.encode_to_vec() }.encode_to_vec()
}

impl Chains {
    pub fn serve(cluster: &VirtualCluster) -> Self {
        let chains = Self(Arc::new(Mutex::new(State {
            began: (Instant::now(), cluster.now()),
            packets: BTreeMap::new(),
            balance: 5_000_000,
            client_age: None,
            halted_at: None,
            kept_blocks: u64::MAX,
            down: BTreeSet::new(),
            requests: Default::default(),
        })));
        for (chain, id) in IDS.into_iter().enumerate() {
            let own = chains.clone();
            let answer =
                async move |uri: Uri, body: Bytes| own.state().answer(chain, uri.path(), &body).to_string();
            cluster.serve(&format!("{id}.test"), Router::new().fallback(answer));
        }
        chains
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}

impl State {
    fn second(&self) -> u64 {
        self.began.0.elapsed().as_secs()
    }

    /// Only the second chain halts.
    pub fn height(&self, chain: usize) -> u64 {
        self.halted_at.filter(|_| chain == 1).unwrap_or(FIRST_HEIGHT + self.second() / BLOCK_TIME)
    }

    /// Nobody relays it until [`Self::relay`] is called.
    pub fn send(&mut self, channel: usize) -> &mut Packet {
        let packet = Packet { sent_at: self.height(0), ..Packet::default() };
        let packets = self.packets.entry(format!("channel-{channel}")).or_default();
        packets.push(packet);
        packets.last_mut().unwrap()
    }

    pub fn add_old_packets(&mut self, channel: usize, count: usize) {
        self.packets.insert(format!("channel-{channel}"), vec![Packet::default(); count]);
    }

    /// Completes all but the old ones.
    pub fn relay(&mut self) {
        self.packets.values_mut().flatten().filter(|packet| packet.sent_at > 0).for_each(Packet::complete);
    }

    fn answer(&mut self, chain: usize, path: &str, body: &[u8]) -> Value {
        let (second, height) = (self.second(), self.height(chain));
        self.requests[chain].push(second);
        let call: Value = serde_json::from_slice(body).unwrap_or_default();
        let result = if self.down.contains(&chain) {
            return json!({"error": "upstream unavailable"});
        } else if path == "/status" {
            let time = self.began.1 + std::time::Duration::from_secs((height - FIRST_HEIGHT) * BLOCK_TIME);
            json!({"node_info": {"network": IDS[chain]}, "validator_info": {"voting_power": "0"},
                "sync_info": {"latest_block_height": height.to_string(), "latest_block_hash": format!("{height:064X}"),
                    "latest_block_time": time, "catching_up": false}})
        } else if call["method"] == "abci_query" {
            let read = |field: &str| call["params"][field].as_str().unwrap();
            let digits = read("data").as_bytes().chunks(2).map(|pair| std::str::from_utf8(pair).unwrap());
            let data: Vec<_> = digits.map(|pair| u8::from_str_radix(pair, 16).unwrap()).collect();
            let at = Some(read("height").parse().unwrap()).filter(|at| *at > 0).unwrap_or(height);
            if height - at > self.kept_blocks {
                json!({"response": {"code": 18, "log": "failed to load state at height"}})
            } else {
                let value =
                    BASE64_STANDARD.encode(self.query(chain, read("path").rsplit('/').next().unwrap(), &data, at));
                json!({"response": {"code": 0, "value": value, "height": at.to_string()}})
            }
        } else {
            return json!({"error": {"code": -32601, "message": "Method not found"}});
        };
        json!({"jsonrpc": "2.0", "id": 1, "result": result})
    }

    fn query(&self, chain: usize, method: &str, data: &[u8], at: u64) -> Vec<u8> {
        let now = self.began.1.as_second() + self.second().cast_signed();
        let updated_at = now - self.client_age.filter(|_| chain == 1).unwrap_or(0);
        let ChannelRequest { port, channel, sequences } = ChannelRequest::decode(data).unwrap_or_default();
        let packets = self.packets.get(&channel).map_or(&[][..], Vec::as_slice);
        let select = |mut sequences: Vec<u64>, fits: fn(&Packet) -> bool| {
            assert!(sequences.len() <= 256, "a request is not bounded");
            sequences.retain(|sequence| fits(&packets[usize::try_from(*sequence).unwrap() - 1]));
            sequences
        };
        match method {
            "Balance" => wrap(&Coin { amount: if chain == 1 { self.balance } else { 5_000_000 }.to_string() }),
            "Channel" => wrap(&Channel { state: OPEN, counterparty: ChannelRequest { port, channel, sequences } }),
            "ChannelClientState" => {
                let state = ClientState {
                    chain_id: IDS[1 - chain].into(),
                    trusting_period: Seconds { seconds: TRUSTING_PERIOD },
                    frozen_height: Height::default(),
                    latest_height: Height { revision: 1, height: updated_at.unsigned_abs() },
                };
                let state = Any { type_url: TENDERMINT_CLIENT.into(), value: state.encode_to_vec() };
                wrap(&IdentifiedClientState { id: channel.replace("channel", "07-tendermint"), state })
            }
            "ChannelConsensusState" => {
                let value = ConsensusState { timestamp: Seconds { seconds: updated_at } }.encode_to_vec();
                wrap(&Any { type_url: String::new(), value })
            }
            "NextSequenceSend" => {
                let sent = packets.iter().filter(|packet| chain == 0 && packet.sent_at <= at).count();
                NextSequence { sequence: sent as u64 + 1 }.encode_to_vec()
            }
            "UnreceivedAcks" => Sequences { sequences: select(sequences, |of| !of.is_completed) }.encode_to_vec(),
            "UnreceivedPackets" => {
                Sequences { sequences: select(sequences, |of| !of.is_received) }.encode_to_vec()
            }
            "PacketAcknowledgements" => {
                let sequences =
                    select(AcknowledgementsRequest::decode(data).unwrap().sequences, |of| of.is_acknowledged);
                Acknowledgements {
                    packets: sequences.into_iter().map(|sequence| PacketState { sequence }).collect(),
                }
                .encode_to_vec()
            }
            _ => panic!("unknown query {method}"),
        }
    }
}

impl Packet {
    pub const fn acknowledge(&mut self) {
        (self.is_received, self.is_acknowledged) = (true, true);
    }

    pub const fn complete(&mut self) {
        (self.is_received, self.is_acknowledged, self.is_completed) = (true, true, true);
    }
}
