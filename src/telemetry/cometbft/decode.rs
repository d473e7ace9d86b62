//! PURE. Decodes the RPC's answers. Written after `CometBFT` v0.38.25.
//!
//! Every 64-bit integer is a JSON string of decimal digits and is never converted through a float. Unknown fields are
//! ignored. A known field that is missing, of another type or out of range makes the whole answer invalid.

use mainstay_core::{
    chain::lower_median,
    signal::{
        AppState, Block, Hash, Unknown, Wall,
        text::{excerpt, identifier},
    },
};
use serde::Deserialize;

use crate::{
    ask::{AskError, outcome, uri_outcome},
    number::{self, Decimal},
    source::Expected,
};

/// SHA-256 of nothing: the app hash in the first block of a chain, at whatever height that begins (Cosmos SDK 0.54,
/// `rootmulti.Store.LastCommitID`).
const EMPTY_STATE: &str = "E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855";

/// The answer of `/status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The chain ID.
    pub chain: String,
    /// The version of its software.
    pub version: String,
    pub head: u64,
    /// Whether its earliest block is the first of the chain; `None` if it reports none.
    pub has_first_block: Option<bool>,
    /// Hash of the latest block.
    pub hash: String,
    /// Wall time minus the time of the latest block, in microseconds; negative if the block is from the future.
    pub block_time_skew: Result<i64, Unknown>,
    /// In block sync or state sync. `false` does not mean that consensus makes progress.
    pub syncing: bool,
    /// Whether the node's key is in the active set, whichever machine signs with it.
    pub signing: bool,
    /// The address of that key, in hexadecimal digits.
    pub address: String,
    /// The public key in base 64; empty if unknown.
    pub key: String,
}

/// Consecutive blocks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metas {
    /// The blocks, newest first.
    pub blocks: Vec<Block>,
    /// Time between the oldest and the newest (microseconds).
    pub span: u64,
    /// Transactions in all but the oldest.
    pub transactions: u64,
}

/// Decodes `/status` of a node of `chain_id`.
pub fn status(body: &[u8], chain_id: &str, wall_now: Wall) -> Result<Status, Unknown> {
    read_status(body, &Expected::exactly(chain_id), wall_now).map_err(Unknown::from)
}

pub(crate) fn read_status(body: &[u8], expected: &Expected, wall_now: Wall) -> Result<Status, AskError> {
    let verify = |node_info: &NodeInfo| {
        let chain = expected.show(&node_info.network);
        expected.check(&[&chain]).map(|()| chain)
    };
    let StatusResult { node_info, sync_info, validator_info } = uri_outcome(body).or_else(|error| {
        // The other fields of a node of another chain do not matter, even if they are invalid.
        verify(&uri_outcome::<Identity>(body)?.node_info).and(Err(error))
    })?;
    let (chain, version) = (verify(&node_info)?, node_info.version);
    let skew = number::time(&sync_info.latest_block_time).map_err(Unknown::from).and_then(|time| {
        let now = wall_now.0.checked_mul(1000);
        now.and_then(|now| now.checked_sub(time)).ok_or_else(|| Unknown::Invalid("time out of range".into()))
    });
    let is_before_any_state = matches!(sync_info.earliest_app_hash.as_deref(), Some("" | EMPTY_STATE));
    let earliest = sync_info.earliest_block_height.filter(|height| height.0 > 0);
    Ok(Status {
        has_first_block: earliest.map(|height| height.0 == 1 || is_before_any_state),
        chain,
        version: excerpt(version.as_bytes()),
        head: sync_info.latest_block_height.0,
        hash: identifier(&sync_info.latest_block_hash),
        block_time_skew: skew,
        syncing: sync_info.catching_up,
        signing: validator_info.voting_power.0 > 0,
        address: identifier(&validator_info.address),
        key: validator_info.pub_key["value"].as_str().unwrap_or_default().to_owned(),
    })
}

/// Decodes the number of peers from `/net_info`.
pub fn peers(body: &[u8]) -> Result<u64, Unknown> {
    Ok(uri_outcome::<NetInfo>(body)?.n_peers.0)
}

/// Decodes the number of pending transactions from `/num_unconfirmed_txs`.
pub fn mempool(body: &[u8]) -> Result<u64, Unknown> {
    Ok(uri_outcome::<Unconfirmed>(body)?.total.0)
}

/// Decodes `/consensus_state`: the original height/round/step, and the round.
pub fn round(body: &[u8]) -> Result<(String, u64), Unknown> {
    let at = uri_outcome::<ConsensusState>(body)?.round_state.at;
    let round = at.split('/').nth(1).and_then(number::decimal);
    match round.filter(|_| at.len() <= 64) {
        Some(round) => Ok((at, round)),
        None => Err(Unknown::Invalid(excerpt(format!("not height/round/step: {at}").as_bytes()))),
    }
}

/// Decodes the head that more than half of the peers have from `/dump_consensus_state`. A peer reports the height that it
/// is deciding, and 0 until it has sent any.
pub fn peers_head(body: &[u8]) -> Result<Option<u64>, Unknown> {
    let ConsensusDump { peers } = uri_outcome(body)?;
    let states = peers.into_iter().filter_map(|peer| peer.peer_state);
    let mut heads: Vec<_> = states.filter_map(|state| state.round_state.height.0.checked_sub(1)).collect();
    Ok(lower_median(&mut heads))
}

/// Decodes the application's state from `/abci_info`; `None` before the first block.
pub fn state(body: &[u8]) -> Result<Option<AppState>, Unknown> {
    let AbciInfo { response } = uri_outcome(body)?;
    let height = match response.last_block_height.as_deref() {
        None | Some("" | "0") => return Ok(None),
        Some(text) => number::decimal(text).ok_or_else(|| Unknown::Invalid("invalid last_block_height".into()))?,
    };
    let hash = response.last_block_app_hash.unwrap_or_default();
    Ok(base64(&hash, 32).and_then(|bytes| Hash::of_bytes(&bytes)).map(|hash| AppState { height, hash }))
}

/// Decodes blocks from `/blockchain`.
pub fn metas(body: &[u8]) -> Result<Metas, Unknown> {
    let Blockchain { block_metas } = uri_outcome(body)?;
    let time = |meta: &Meta| number::time(&meta.header.time);
    let blocks = block_metas
        .iter()
        .filter_map(|meta| {
            Some(Block {
                height: meta.header.height.0,
                hash: Hash::of_hex(&meta.block_id.hash)?,
                app_hash: Hash::of_hex(&meta.header.app_hash),
            })
        })
        .collect();
    let span = match (block_metas.first(), block_metas.last()) {
        (Some(newest), Some(oldest)) => u64::try_from(time(newest)? - time(oldest)?).unwrap_or(0),
        _ => 0,
    };
    let but_oldest = block_metas.len().saturating_sub(1);
    let transactions = block_metas.iter().take(but_oldest).map(|meta| meta.num_txs.0).sum();
    Ok(Metas { blocks, span, transactions })
}

/// The error in an answer with an HTTP status other than 200: its RPC error, or its beginning.
pub fn complaint(status: u16, body: &[u8]) -> Unknown {
    match outcome::<serde::de::IgnoredAny>(body).map_err(Unknown::from) {
        Err(Unknown::Unsupported) => Unknown::Unsupported,
        Err(Unknown::Invalid(said)) => Unknown::Invalid(format!("HTTP {status}: {said}")),
        _ => Unknown::Invalid(format!("HTTP {status}")),
    }
}

#[derive(Deserialize)]
struct Identity {
    node_info: NodeInfo,
}

#[derive(Deserialize)]
struct NodeInfo {
    network: String,
    #[serde(default)]
    version: String,
}

#[derive(Deserialize)]
#[expect(clippy::struct_field_names, reason = "the names of the RPC")]
struct StatusResult {
    node_info: NodeInfo,
    sync_info: SyncInfo,
    validator_info: ValidatorInfo,
}

#[derive(Deserialize)]
struct SyncInfo {
    latest_block_height: Decimal,
    #[serde(default)]
    latest_block_hash: String,
    latest_block_time: String,
    earliest_block_height: Option<Decimal>,
    earliest_app_hash: Option<String>,
    catching_up: bool,
}

#[derive(Deserialize)]
struct ValidatorInfo {
    voting_power: Decimal,
    #[serde(default)]
    address: String,
    /// The format depends on the type of key.
    #[serde(default)]
    pub_key: serde_json::Value,
}

#[derive(Deserialize)]
struct NetInfo {
    n_peers: Decimal,
}

#[derive(Deserialize)]
struct ConsensusDump {
    peers: Vec<Peer>,
}

#[derive(Deserialize)]
struct Peer {
    peer_state: Option<PeerState>,
}

#[derive(Deserialize)]
struct PeerState {
    round_state: PeerRound,
}

#[derive(Deserialize)]
struct PeerRound {
    height: Decimal,
}

#[derive(Deserialize)]
struct Unconfirmed {
    total: Decimal,
}

#[derive(Deserialize)]
struct ConsensusState {
    round_state: RoundState,
}

#[derive(Deserialize)]
struct RoundState {
    #[serde(rename = "height/round/step")]
    at: String,
}

#[derive(Deserialize)]
struct AbciInfo {
    response: AbciResponse,
}

#[derive(Deserialize)]
struct AbciResponse {
    last_block_height: Option<String>,
    last_block_app_hash: Option<String>,
}

#[derive(Deserialize)]
struct Blockchain {
    block_metas: Vec<Meta>,
}

#[derive(Deserialize)]
struct Meta {
    block_id: BlockId,
    header: Header,
    #[serde(default)]
    num_txs: Decimal,
}

#[derive(Deserialize)]
struct BlockId {
    hash: String,
}

#[derive(Deserialize)]
struct Header {
    height: Decimal,
    time: String,
    app_hash: String,
}

/// Decodes standard base 64 of at most `most` bytes.
pub(super) fn base64(text: &str, most: usize) -> Option<Vec<u8>> {
    use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
    let digits = Some(text.trim_end_matches('=')).filter(|digits| digits.len() <= (most * 4).div_ceil(3))?;
    STANDARD_NO_PAD.decode(digits).ok()
}
