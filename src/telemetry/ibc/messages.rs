//! The fields of ibc-go's and the Cosmos SDK's protobuf messages that are read. Messages with the same fields share a type.

use prost::Message;

pub const TENDERMINT_CLIENT: &str = "/ibc.lightclients.tendermint.v1.ClientState";
/// `STATE_OPEN` of a channel.
pub const OPEN: i32 = 3;

/// `Counterparty`, and the request of `Channel`, `ChannelClientState`, `NextSequenceSend`, `UnreceivedPackets` and
/// `UnreceivedAcks`.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct ChannelRequest {
    #[prost(string, tag = "1")]
    pub port: String,
    #[prost(string, tag = "2")]
    pub channel: String,
    #[prost(uint64, repeated, tag = "3")]
    pub sequences: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct AcknowledgementsRequest {
    #[prost(string, tag = "1")]
    pub port: String,
    #[prost(string, tag = "2")]
    pub channel: String,
    #[prost(uint64, repeated, tag = "4")]
    pub sequences: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ConsensusStateRequest {
    #[prost(string, tag = "1")]
    pub port: String,
    #[prost(string, tag = "2")]
    pub channel: String,
    #[prost(uint64, tag = "3")]
    pub revision: u64,
    #[prost(uint64, tag = "4")]
    pub height: u64,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct BalanceRequest {
    #[prost(string, tag = "1")]
    pub address: String,
    #[prost(string, tag = "2")]
    pub denom: String,
}

/// A response whose first field is the message that was asked for.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Response {
    #[prost(bytes = "vec", tag = "1")]
    pub message: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct NextSequence {
    #[prost(uint64, tag = "1")]
    pub sequence: u64,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct Sequences {
    #[prost(uint64, repeated, tag = "1")]
    pub sequences: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct Acknowledgements {
    #[prost(message, repeated, tag = "1")]
    pub packets: Vec<PacketState>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct PacketState {
    #[prost(uint64, tag = "3")]
    pub sequence: u64,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct Channel {
    #[prost(int32, tag = "1")]
    pub state: i32,
    #[prost(message, required, tag = "3")]
    pub counterparty: ChannelRequest,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct IdentifiedClientState {
    #[prost(string, tag = "1")]
    pub id: String,
    #[prost(message, required, tag = "2")]
    pub state: Any,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct Any {
    #[prost(string, tag = "1")]
    pub type_url: String,
    #[prost(bytes = "vec", tag = "2")]
    pub value: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ClientState {
    #[prost(string, tag = "1")]
    pub chain_id: String,
    #[prost(message, required, tag = "3")]
    pub trusting_period: Seconds,
    #[prost(message, required, tag = "6")]
    pub frozen_height: Height,
    #[prost(message, required, tag = "7")]
    pub latest_height: Height,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct ConsensusState {
    #[prost(message, required, tag = "1")]
    pub timestamp: Seconds,
}

/// A `Duration` or a `Timestamp`.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Seconds {
    #[prost(int64, tag = "1")]
    pub seconds: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Height {
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    #[prost(uint64, tag = "2")]
    pub height: u64,
}

#[derive(Clone, PartialEq, Eq, Message)]
pub struct Coin {
    #[prost(string, tag = "2")]
    pub amount: String,
}
