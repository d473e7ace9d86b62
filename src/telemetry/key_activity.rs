//! Whether keys have signed after a height, as one node shows it: by the commits of `CometBFT`, the liveness of Ethereum
//! validators, or the vote accounts of Solana.

use std::time::Duration;

use mainstay_core::encoding::to_lower_hex;
use mainstay_net::Client;
use mainstay_resources::Family;
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;

use crate::{
    BeaconReader,
    ask::{Endpoint, Session, uri_outcome},
    cometbft::{SigningKey, SyncInfo, commit_at, key_address, signing_key},
    consensus::BeaconSpec,
    solana::NodeKey,
    source::Expected,
    vote_accounts::VoteAccounts,
};

/// For one small answer; also the time after which no further commit is requested.
const SHORT: Duration = Duration::from_secs(2);
/// For the list of all vote accounts, or the states of a thousand Ethereum keys.
const LONG: Duration = Duration::from_secs(20);
/// How many commits are read for a key that is said to be new, and at most for another.
const RECENT: (u64, u64) = (100, 1_000);
/// A running validator may be absent from a commit or two.
const COMMIT_SPAN: u64 = 3;
/// The odds against a running validator being absent from all commits of a span, and the longest span.
const ODDS: (u64, u64) = (1_000_000, 30);
/// A minute of Solana's slots.
const VOTE_SPAN: u64 = 150;

#[derive(Clone, Copy, Debug)]
pub struct Query<'a> {
    pub family: Family,
    pub chain: &'a str,
    /// Public keys.
    pub keys: &'a [Vec<u8>],
    pub since: u64,
    /// Commits up to this height need not be read again.
    pub read_through: u64,
}

/// In heights or slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Activity {
    pub head: u64,
    pub read_through: u64,
    /// Whether all was read that the node has.
    pub is_complete: bool,
    pub signature: Option<u64>,
    /// A running signer signs within so many.
    pub span: u64,
}

#[derive(Deserialize)]
struct Status {
    node_info: NodeInfo,
    sync_info: SyncInfo,
}

#[derive(Deserialize)]
struct NodeInfo {
    network: String,
}

/// Whether the signatures of such a key can be read on such a chain.
pub const fn is_readable(family: Family, key: &[u8]) -> bool {
    matches!((family, key.len()), (Family::CometBFT | Family::Solana, 32) | (Family::EthereumConsensus, 48))
}

/// `None` if the node gives no usable answer, or is catching up.
pub async fn read(client: &Client, base: &str, query: Query<'_>) -> Option<Activity> {
    let node = Endpoint::new(client.clone(), Ok(base.into()), LONG);
    match query.family {
        Family::EthereumConsensus => {
            let keys: Vec<_> = query.keys.iter().map(|key| format!("0x{}", to_lower_hex(key))).collect();
            BeaconReader::default().activity(&node.session().ok()?, &keys, query.since).await
        }
        Family::Solana => read_votes(&node.session().ok()?, query).await,
        _ => read_commits(client, base, query).await,
    }
}

/// The constants of a beacon chain; `None` if the node does not answer, or is of another chain.
pub async fn read_beacon_spec(client: &Client, base: &str, chain: &str) -> Option<BeaconSpec> {
    let node = Endpoint::new(client.clone(), Ok(base.into()), 2 * SHORT);
    BeaconSpec::read(&node.session().ok()?, &Expected::exactly(chain)).await.ok()
}

/// The key that a node of `CometBFT` or Solana runs with.
pub async fn read_own_key(client: &Client, base: &str, family: Family) -> Option<SigningKey> {
    if family != Family::Solana {
        return signing_key(client, base).await;
    }
    let node = Endpoint::new(client.clone(), Ok(base.into()), 2 * SHORT);
    let session = node.session().ok()?;
    let chain = session.call("getGenesisHash", json!([])).await.ok()?;
    let NodeKey { identity } = session.call("getIdentity", json!([])).await.ok()?;
    let mut public = [0; 32];
    bs58::decode(identity).onto(&mut public).ok()?;
    Some(SigningKey { chain, public: public.into() })
}

async fn read_commits(client: &Client, base: &str, query: Query<'_>) -> Option<Activity> {
    let node = Endpoint::new(client.clone(), Ok(base.into()), SHORT);
    let Status { node_info, sync_info } =
        uri_outcome(&node.session().ok()?.fetch("/status").await.ok()?.body).ok()?;
    if node_info.network != query.chain || sync_info.catching_up {
        return None;
    }
    let (head, address) = (sync_info.latest_block_height.0, key_address(query.keys.first()?));
    let recent = head.saturating_sub(if query.since == 0 { RECENT.0 } else { RECENT.1 });
    let wanted = query.since.max(query.read_through).saturating_add(1).max(recent);
    let earliest = sync_info.earliest_block_height.map_or(0, |height| height.0);
    // A node that was just restored from a snapshot has too few blocks to show anything.
    if earliest > wanted && head < earliest.saturating_add(COMMIT_SPAN) {
        return None;
    }
    let mut activity = Activity { head, read_through: 0, is_complete: false, signature: None, span: COMMIT_SPAN };
    let began = Instant::now();
    // The votes for the head are complete only in the next block.
    for height in wanted.max(earliest)..head {
        let Some(commit) = commit_at(client, base, height).await else { return Some(activity) };
        activity.read_through = height;
        activity.span = activity.span.max(choose_span(commit.absent.saturating_sub(1), commit.voted.len()));
        activity.signature = commit.voted.contains(&address).then_some(height);
        if activity.signature.is_some() || (began.elapsed() > SHORT && height + 1 < head) {
            return Some(activity);
        }
    }
    Some(Activity { read_through: head.saturating_sub(1), is_complete: true, ..activity })
}

/// Within how many commits a running validator shows, if it is left out as often as the others of this commit. Some chains
/// close a commit at two thirds of the votes.
fn choose_span(absent: usize, voted: usize) -> u64 {
    let (absent, all) = (absent as u64, (absent + voted).max(1) as u64);
    let chances = std::iter::successors(Some(ODDS.0), |chance| Some(chance * absent / all));
    (0..ODDS.1).zip(chances).find(|(_, chance)| *chance == 0).map_or(ODDS.1, |(span, _)| span)
}

async fn read_votes(session: &Session<'_>, query: Query<'_>) -> Option<Activity> {
    session.call::<String>("getGenesisHash", json!([])).await.ok().filter(|chain| chain == query.chain)?;
    let head: u64 = session.call("getSlot", json!([{"commitment": "confirmed"}])).await.ok()?;
    let accounts: VoteAccounts =
        session.call_for_list("getVoteAccounts", json!([{"commitment": "confirmed"}])).await.ok()?;
    // Some account has voted for a confirmed slot, so an empty list shows nothing.
    accounts.current.first()?;
    let identity = bs58::encode(query.keys.first()?).into_string();
    let votes = accounts.all().filter(|account| account.identity == identity).map(|account| account.last_vote);
    let signature = votes.max().filter(|slot| *slot > query.since);
    Some(Activity { head, read_through: head, is_complete: true, signature, span: VOTE_SPAN })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn span_grows_with_the_share_of_absent_votes() {
        assert_eq!(
            [(0, 4), (1, 149), (8, 142), (49, 101), (9, 0)].map(|(absent, voted)| choose_span(absent, voted)),
            [1, 3, 5, 13, 30]
        );
    }
}
