//! Open proposals, our votes and the slashing parameters, from the REST API of the references. Written after cosmos-sdk
//! v0.54 (`x/gov`), v0.46 and v0.45.

use std::time::Duration;

use futures::future::join_all;
use mainstay_core::{
    governance::{ChainGovernance, Proposal, Slashing},
    policy::NetworkPlan,
    signal::{
        Unknown, Wall,
        text::{excerpt, identifier},
    },
};
use mainstay_net::Client;
use mainstay_resources::Family;
use serde::Deserialize;
use serde_json::Value;

use super::rest::{self, SlashingParams};
use crate::{
    Expected,
    ask::{AskError, Endpoint, Session, document, encoded},
    block_age::{OLD_AFTER, read_block_time},
    number::{Decimal, decimal},
};

/// Since SDK 0.46, in the fork of `AtomOne`, and before SDK 0.46.
const MODULES: [&str; 3] = ["/cosmos/gov/v1", "/atomone/gov/v1", "/cosmos/gov/v1beta1"];
const MOST: usize = 20;
const WITHIN: Duration = Duration::from_secs(20);

#[derive(Deserialize)]
struct Page {
    proposals: Vec<Open>,
}

#[derive(Deserialize)]
struct Open {
    #[serde(alias = "proposal_id")]
    id: Decimal,
    #[serde(default)]
    title: String,
    voting_end_time: jiff::Timestamp,
    #[serde(default)]
    messages: Vec<Value>,
    #[serde(default)]
    content: Value,
}

impl Open {
    /// Before SDK 0.47, the title and changes of parameters are in its content, or in that of a message.
    fn contents(&self) -> impl Iterator<Item = &Value> {
        self.messages.iter().map(|message| &message["content"]).chain([&self.content])
    }

    fn find_title(&self) -> &str {
        let own = Some(self.title.as_str()).filter(|title| !title.is_empty());
        own.or_else(|| self.contents().find_map(|content| content["title"].as_str())).unwrap_or_default()
    }

    /// The parameters that it would set. An old proposal names only those that change.
    fn find_slashing(&self, current: Option<Slashing>) -> Option<Slashing> {
        let is_update = |message: &&Value| message["@type"] == "/cosmos.slashing.v1beta1.MsgUpdateParams";
        if let Some(update) = self.messages.iter().find(is_update) {
            return SlashingParams::deserialize(update).ok()?.read();
        }
        let find_change = |key: &str| {
            let mut changes = self.contents().filter_map(|content| content["changes"].as_array()).flatten();
            let change = changes.find(|of| of["subspace"] == "slashing" && of["key"] == key)?;
            Some(change["value"].as_str()?.trim_matches('"'))
        };
        let window = find_change("SignedBlocksWindow").and_then(decimal);
        let min_signed = find_change("MinSignedPerWindow").and_then(rest::fraction);
        if window.is_none() && min_signed.is_none() {
            return None;
        }
        Some(Slashing {
            window: window.or(current.map(|of| of.window))?,
            min_signed: min_signed.or(current.map(|of| of.min_signed))?,
        })
    }
}

/// Proposals come from the first current reference that has them with all votes. Parameters need most of the references, because
/// policies may adapt to them.
pub async fn governance(client: &Client, network: &NetworkPlan, voters: &[String], now: Wall) -> ChainGovernance {
    let urls = network.references.iter().filter_map(|reference| reference.rest.clone());
    let endpoints: Vec<_> = urls.map(|url| Endpoint::new(client.clone(), Ok(url), WITHIN)).collect();
    let params =
        join_all(endpoints.iter().map(async |endpoint| rest::slashing(&verified(endpoint, network).await?).await))
            .await;
    let agreeing = |with| params.iter().flatten().filter(|other| **other == with).count();
    let slashing = params.iter().flatten().copied().find(|one| 2 * agreeing(*one) > endpoints.len());
    let mut open = Err(AskError::unsupported());
    let (current, newest) = choose_current(&endpoints, network).await;
    for endpoint in current {
        let read = async { proposals(&verified(endpoint, network).await?, voters, slashing).await }.await;
        if read.is_ok() || open.is_err() {
            open = read;
        }
        if open.as_ref().is_ok_and(|(_, gaps)| gaps.is_empty()) {
            break;
        }
    }
    let (proposals, mut errors) = match open {
        Ok((proposals, gaps)) => (Some(proposals), gaps),
        Err(error) => (None, vec![format!("failed to read proposals and votes: {}", error.unknown())]),
    };
    if slashing.is_none() {
        errors.insert(0, "no majority of the references reports the same slashing parameters".to_owned());
    }
    if let Some(newest) = newest.filter(|at| now.0 / 1000 - at > OLD_AFTER) {
        let newest = jiff::Timestamp::from_second(newest).unwrap_or_default();
        errors.push(format!("no reference has a block after {newest}: later proposals and votes are unknown"));
    }
    ChainGovernance { proposals, slashing, errors }
}

/// Without those that are known to be stale, and with those last whose newest block is unknown. Also the time of the
/// newest block of any.
async fn choose_current<'a>(endpoints: &'a [Endpoint], network: &NetworkPlan) -> (Vec<&'a Endpoint>, Option<i64>) {
    let read = async |endpoint| read_block_time(&verified(endpoint, network).await.ok()?, Family::CometBFT).await;
    let times = join_all(endpoints.iter().map(read)).await;
    let newest = times.iter().flatten().max().copied();
    let mut current: Vec<_> = endpoints
        .iter()
        .zip(times)
        .filter(|(_, at)| at.is_none() || *at >= newest.map(|at| at - OLD_AFTER))
        .collect();
    current.sort_by_key(|(_, at)| at.is_none());
    (current.into_iter().map(|(endpoint, _)| endpoint).collect(), newest)
}

/// The open proposals, and the path of the module that has them.
async fn read_page(session: &Session<'_>) -> Result<(Page, &'static str), AskError> {
    for module in MODULES {
        // Status 2 is the voting period.
        let path = format!("{module}/proposals?proposal_status=2&pagination.limit={}", MOST + 1);
        match session.get_list(&path).await {
            Err(AskError::Unusable(Unknown::Unsupported)) => {}
            page => return Ok((page?, module)),
        }
    }
    Err(AskError::unsupported())
}

async fn verified<'a>(endpoint: &'a Endpoint, network: &NetworkPlan) -> Result<Session<'a>, AskError> {
    let session = endpoint.session()?;
    let expected = Expected::exactly(&network.chain_id);
    expected.check(&[&expected.show(&rest::chain(&session).await?)])?;
    Ok(session)
}

/// The open proposals, and what is missing in them.
async fn proposals(
    session: &Session<'_>,
    voters: &[String],
    slashing: Option<Slashing>,
) -> Result<(Vec<Proposal>, Vec<String>), AskError> {
    let (page, module) = read_page(session).await?;
    let (mut proposals, mut gaps) = (Vec::new(), Vec::new());
    if page.proposals.len() > MOST {
        gaps.push(format!("more than {MOST} proposals are open, and only the first {MOST} are read"));
    }
    for open in page.proposals.into_iter().take(MOST) {
        let (id, mut cast, mut unread_voters) = (open.id.0, Vec::new(), Vec::new());
        for voter in voters {
            let name = identifier(voter);
            match vote(session, module, id, voter).await {
                Ok(vote) => cast.push((name, vote)),
                Err(error) => {
                    gaps.push(format!("failed to read the vote of {name} on proposal {id}: {}", error.unknown()));
                    unread_voters.push(name);
                }
            }
        }
        proposals.push(Proposal {
            id,
            title: excerpt(open.find_title().as_bytes()),
            ends: open.voting_end_time,
            votes: cast,
            unread_voters,
            slashing: open.find_slashing(slashing),
        });
    }
    proposals.sort_by_key(|proposal| proposal.ends);
    Ok((proposals, gaps))
}

async fn vote(session: &Session<'_>, module: &str, id: u64, voter: &str) -> Result<Option<String>, AskError> {
    let response = session.fetch(&format!("{module}/proposals/{id}/votes/{}", encoded(voter))).await?;
    let answer: Value = document(&response.body).unwrap_or_default();
    let Some(options) = answer["vote"]["options"].as_array() else {
        // A missing vote is an error too; only the text distinguishes it.
        let why = answer["message"].as_str().unwrap_or("no vote in the response");
        return if why.contains("not found for proposal") {
            Ok(None)
        } else {
            Err(AskError::invalid(&format!("HTTP {}: {why}", response.status)))
        };
    };
    let options: Vec<_> =
        options.iter().filter_map(|of| of["option"].as_str()?.strip_prefix("VOTE_OPTION_")).collect();
    Ok(Some(excerpt(options.join(" and ").as_bytes()).to_lowercase().replace('_', " ")))
}
