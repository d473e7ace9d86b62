//! PURE. The queries, as bytes and back.

use mainstay_core::signal::text::{excerpt, identifier};
use prost::{DecodeError, Message};

use super::messages::{
    Acknowledgements, AcknowledgementsRequest, Any, BalanceRequest, Channel, ChannelRequest, ClientState, Coin,
    ConsensusState, ConsensusStateRequest, Height, IdentifiedClientState, NextSequence, OPEN, Response, Sequences,
    TENDERMINT_CLIENT,
};

/// A channel is named with its port: `transfer/channel-0`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    Channel(String),
    Client(String),
    /// The time of the block that the client of a channel has at this height.
    ClientTime(String, Height),
    /// The sequence of the next packet, this many milliseconds ago.
    NextSequence(String, u64),
    /// Which of these packets still have a commitment: neither their acknowledgement nor their timeout has come back.
    Commitments(String, Vec<u64>),
    /// Asked of the receiving end, as is the next.
    Unreceived(String, Vec<u64>),
    Acknowledged(String, Vec<u64>),
    Balance {
        account: String,
        denom: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// The other end, if the channel is open.
    Counterparty(Option<String>),
    /// Its id, and its state if it follows a `CometBFT` chain.
    Client(String, Option<ClientState>),
    /// Unix seconds.
    Time(i64),
    Sequence(u64),
    Sequences(Vec<u64>),
    Balance(u128),
    /// The chain does not have it.
    NotFound,
    /// Any other error of the application, such as for a pruned height.
    Refused(String),
}

impl Question {
    /// The path and the data of its `abci_query`.
    pub fn encode(&self) -> (String, Vec<u8>) {
        let split = |channel: &str| {
            let (port, channel) = channel.split_once('/').unwrap_or_default();
            (port.to_owned(), channel.to_owned())
        };
        let about = |channel: &str, sequences: &[u64]| {
            let (port, channel) = split(channel);
            ChannelRequest { port, channel, sequences: sequences.into() }.encode_to_vec()
        };
        let (method, data) = match self {
            Self::Channel(channel) => ("Channel", about(channel, &[])),
            Self::Client(channel) => ("ChannelClientState", about(channel, &[])),
            Self::ClientTime(channel, Height { revision, height }) => {
                let (port, channel) = split(channel);
                let request = ConsensusStateRequest { port, channel, revision: *revision, height: *height };
                ("ChannelConsensusState", request.encode_to_vec())
            }
            Self::NextSequence(channel, _) => ("NextSequenceSend", about(channel, &[])),
            Self::Commitments(channel, sequences) => ("UnreceivedAcks", about(channel, sequences)),
            Self::Unreceived(channel, sequences) => ("UnreceivedPackets", about(channel, sequences)),
            Self::Acknowledged(channel, sequences) => {
                let (port, channel) = split(channel);
                let request = AcknowledgementsRequest { port, channel, sequences: sequences.clone() };
                ("PacketAcknowledgements", request.encode_to_vec())
            }
            Self::Balance { account, denom } => {
                let request = BalanceRequest { address: account.clone(), denom: denom.clone() };
                return ("/cosmos.bank.v1beta1.Query/Balance".into(), request.encode_to_vec());
            }
        };
        (format!("/ibc.core.channel.v1.Query/{method}"), data)
    }

    pub fn decode(&self, bytes: &[u8]) -> Result<Answer, DecodeError> {
        fn read_first<T: Message + Default>(bytes: &[u8]) -> Result<T, DecodeError> {
            T::decode(&*Response::decode(bytes)?.message)
        }
        Ok(match self {
            Self::Channel(_) => {
                let Channel { state, counterparty: ChannelRequest { port, channel, .. } } = read_first(bytes)?;
                Answer::Counterparty((state == OPEN).then(|| identifier(&format!("{port}/{channel}"))))
            }
            Self::Client(_) => {
                let IdentifiedClientState { id, state } = read_first(bytes)?;
                let state = (state.type_url == TENDERMINT_CLIENT).then(|| ClientState::decode(&*state.value));
                Answer::Client(excerpt(id.as_bytes()), state.transpose()?)
            }
            Self::ClientTime(..) => {
                Answer::Time(ConsensusState::decode(&*read_first::<Any>(bytes)?.value)?.timestamp.seconds)
            }
            Self::NextSequence(..) => match NextSequence::decode(bytes)?.sequence {
                0 => Answer::Refused("it reports no next sequence".into()),
                sequence => Answer::Sequence(sequence),
            },
            Self::Commitments(..) | Self::Unreceived(..) => Answer::Sequences(Sequences::decode(bytes)?.sequences),
            Self::Acknowledged(..) => {
                Answer::Sequences(Acknowledgements::decode(bytes)?.packets.iter().map(|of| of.sequence).collect())
            }
            Self::Balance { .. } => {
                let amount = read_first::<Coin>(bytes)?.amount;
                amount.parse().map_or_else(|_| Answer::Refused("it reports no balance".into()), Answer::Balance)
            }
        })
    }
}
