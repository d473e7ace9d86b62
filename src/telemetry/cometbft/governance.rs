//! Open proposals, our votes and the slashing parameters, from the REST API of the references. Written after cosmos-sdk
//! v0.54 (`x/gov`, API v1, which exists since v0.46).

use std::time::Duration;

use futures::future::join_all;
use mainstay_core::{
    governance::{ChainGovernance, Proposal},
    policy::NetworkPlan,
    signal::text::excerpt,
};
use mainstay_net::Client;
use serde::Deserialize;
use serde_json::Value;

use super::rest::{self, SlashingParams};
use crate::{
    Expected,
    ask::{AskError, Endpoint, Session, document, encoded},
    number::Decimal,
};

const PROPOSALS: &str = "/cosmos/gov/v1/proposals";
const MOST: usize = 20;
const WITHIN: Duration = Duration::from_secs(20);

#[derive(Deserialize)]
struct Page {
    proposals: Vec<Open>,
}

#[derive(Deserialize)]
struct Open {
    id: Decimal,
    #[serde(default)]
    title: String,
    voting_end_time: jiff::Timestamp,
    #[serde(default)]
    messages: Vec<Value>,
}

/// Proposals come from the first reference that has them with all votes. Parameters need most of the references, because
/// policies may adapt to them.
pub async fn governance(client: &Client, network: &NetworkPlan, voters: &[String]) -> ChainGovernance {
    let urls = network.references.iter().filter_map(|reference| reference.rest.clone());
    let endpoints: Vec<_> = urls.map(|url| Endpoint::new(client.clone(), Ok(url), WITHIN)).collect();
    let params =
        join_all(endpoints.iter().map(async |endpoint| rest::slashing(&verified(endpoint, network).await?).await))
            .await;
    let agreeing = |with| params.iter().flatten().filter(|other| **other == with).count();
    let slashing = params.iter().flatten().copied().find(|one| 2 * agreeing(*one) > endpoints.len());
    let mut open = Err(AskError::unsupported());
    for endpoint in &endpoints {
        let read = async { proposals(&verified(endpoint, network).await?, voters).await }.await;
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
    ChainGovernance { proposals, slashing, errors }
}

async fn verified<'a>(endpoint: &'a Endpoint, network: &NetworkPlan) -> Result<Session<'a>, AskError> {
    let session = endpoint.session()?;
    Expected::exactly(&network.chain_id).check(&[&excerpt(rest::chain(&session).await?.as_bytes())])?;
    Ok(session)
}

/// The open proposals, and what is missing in them.
async fn proposals(session: &Session<'_>, voters: &[String]) -> Result<(Vec<Proposal>, Vec<String>), AskError> {
    // Status 2 is the voting period.
    let page: Page = session.get(&format!("{PROPOSALS}?proposal_status=2&pagination.limit={}", MOST + 1)).await?;
    let (mut proposals, mut gaps) = (Vec::new(), Vec::new());
    if page.proposals.len() > MOST {
        gaps.push(format!("more than {MOST} proposals are open, and only the first {MOST} are read"));
    }
    for Open { id: Decimal(id), title, voting_end_time, messages } in page.proposals.into_iter().take(MOST) {
        let mut cast = Vec::new();
        for voter in voters {
            let name = excerpt(voter.as_bytes());
            match vote(session, id, voter).await {
                Ok(vote) => cast.push((name, vote)),
                Err(error) => {
                    gaps.push(format!("failed to read the vote of {name} on proposal {id}: {}", error.unknown()));
                }
            }
        }
        let update =
            messages.iter().find(|message| message["@type"] == "/cosmos.slashing.v1beta1.MsgUpdateParams");
        let slashing = update.and_then(|message| SlashingParams::deserialize(message).ok()?.read());
        proposals.push(Proposal {
            id,
            title: excerpt(title.as_bytes()),
            ends: voting_end_time,
            votes: cast,
            slashing,
        });
    }
    proposals.sort_by_key(|proposal| proposal.ends);
    Ok((proposals, gaps))
}

async fn vote(session: &Session<'_>, id: u64, voter: &str) -> Result<Option<String>, AskError> {
    let response = session.fetch(&format!("{PROPOSALS}/{id}/votes/{}", encoded(voter))).await?;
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
    Ok(Some(excerpt(options.join(" and ").to_lowercase().replace('_', " ").as_bytes())))
}
