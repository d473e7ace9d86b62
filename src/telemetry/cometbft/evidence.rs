//! Evidence of double signatures in blocks. Written after `CometBFT` v0.38.25 (`types/evidence.go`, `rpc/core/blocks.go`).
//!
//! A header shows whether its block has evidence, and one small answer has twenty headers. Only such a block is read.

use std::ops::RangeInclusive;

use mainstay_net::BODY_CAP;
use serde::{Deserialize, de::DeserializeOwned};

use crate::{
    ask::{Endpoint, uri_outcome},
    number::Decimal,
};

/// The most headers in one answer.
pub const PAGE: u64 = 20;
/// The hash of an empty list: the SHA-256 of nothing.
const NO_EVIDENCE: &str = "E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Headers {
    pub heights: RangeInclusive<u64>,
    pub with_evidence: Vec<u64>,
}

#[derive(Deserialize)]
struct Validator {
    #[serde(alias = "validator_address")]
    address: String,
}

#[derive(Deserialize)]
struct Metas {
    block_metas: Vec<Meta>,
}

#[derive(Deserialize)]
struct Meta {
    header: Header,
}

#[derive(Deserialize)]
struct Header {
    height: Decimal,
    #[serde(default)]
    evidence_hash: String,
}

#[derive(Deserialize)]
struct Outer {
    block: Nested<Nested<Vec<Typed>>>,
}

#[derive(Deserialize)]
struct Nested<T> {
    evidence: T,
}

#[derive(Deserialize)]
struct Typed {
    value: Evidence,
}

/// A `DuplicateVoteEvidence` or a `LightClientAttackEvidence`.
#[derive(Deserialize)]
struct Evidence {
    vote_a: Option<Validator>,
    #[serde(alias = "ByzantineValidators")]
    byzantine_validators: Option<Vec<Validator>>,
}

#[derive(Deserialize)]
struct Status {
    validator_info: Validator,
}

async fn read<T: DeserializeOwned>(node: &Endpoint, path: &str, cap: usize) -> Option<T> {
    uri_outcome(&node.session().ok()?.fetch_up_to(path, cap).await.ok()?.body).ok()
}

/// Those of these headers that the node has; without heights, its newest.
pub async fn read_headers(node: &Endpoint, wanted: Option<RangeInclusive<u64>>) -> Option<Headers> {
    let query = wanted.as_ref().map(|range| format!("?minHeight={}&maxHeight={}", range.start(), range.end()));
    let metas: Metas = read(node, &format!("/blockchain{}", query.unwrap_or_default()), BODY_CAP).await?;
    let headers = metas.block_metas.iter().map(|meta| &meta.header);
    let headers = headers.filter(|header| wanted.as_ref().is_none_or(|range| range.contains(&header.height.0)));
    let has_evidence = |header: &&Header| {
        !header.evidence_hash.is_empty() && !header.evidence_hash.eq_ignore_ascii_case(NO_EVIDENCE)
    };
    let heights = headers.clone().map(|header| header.height.0);
    Some(Headers {
        heights: heights.clone().min()?..=heights.max()?,
        with_evidence: headers.filter(has_evidence).map(|header| header.height.0).collect(),
    })
}

/// The addresses that the evidence in a block accuses, in capital digits.
pub async fn read_offenders(node: &Endpoint, height: u64) -> Option<Vec<String>> {
    let Outer { block } = read(node, &format!("/block?height={height}"), 16 * BODY_CAP).await?;
    let accused = |Typed { value }| value.vote_a.into_iter().chain(value.byzantine_validators.unwrap_or_default());
    Some(
        block
            .evidence
            .evidence
            .into_iter()
            .flat_map(accused)
            .map(|validator| validator.address.to_uppercase())
            .collect(),
    )
}

/// The address of the node's own key, of any type, and also after it has lost its voting power.
pub async fn read_own_address(node: &Endpoint) -> Option<String> {
    Some(read::<Status>(node, "/status", BODY_CAP).await?.validator_info.address.to_uppercase())
}
