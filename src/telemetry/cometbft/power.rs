//! The voting power of a key, from one node.

use std::{net::IpAddr, time::Duration};

use mainstay_net::{Client, Deadline};
use serde::Deserialize;

use crate::{ask::uri_outcome, number::Decimal};

/// Validators per page: the most that a node returns (`maxPerPage` of `rpc/core/env.go`).
const PAGE: usize = 100;
/// The most pages that are read; no known chain has more.
const PAGES: usize = 20;
const CAP: usize = 256 * 1024;
/// The time limit for all pages.
const WITHIN: Duration = Duration::from_secs(5);

/// The voting power of a key, and the total.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Power {
    /// Zero if the key is not in the set.
    pub own: u128,
    pub total: u128,
}

#[derive(Deserialize)]
struct Page {
    validators: Vec<Validator>,
    total: Decimal,
}

#[derive(Deserialize)]
pub(super) struct Validator {
    pub address: String,
    pub voting_power: Decimal,
    #[serde(default)]
    pub proposer_priority: serde_json::Value,
}

/// Reads the validators of the latest height from a node; `None` if the list is incomplete.
pub async fn power(client: &Client, ip: IpAddr, port: u16, address: &str) -> Option<Power> {
    let all = validators(client, &format!("http://{}", std::net::SocketAddr::new(ip, port)), None).await?;
    let own = all.iter().filter(|(of, _)| of.eq_ignore_ascii_case(address)).map(|(_, power)| power).sum();
    Some(Power { own, total: all.iter().map(|(_, power)| power).sum() })
}

/// Addresses in capital digits with their voting power, at a height or the latest one.
pub async fn validators(client: &Client, base: &str, height: Option<u64>) -> Option<Vec<(String, u128)>> {
    let set = validator_set(client, base, height).await?;
    Some(set.iter().map(|of| (of.address.to_uppercase(), u128::from(of.voting_power.0))).collect())
}

pub(super) async fn validator_set(client: &Client, base: &str, height: Option<u64>) -> Option<Vec<Validator>> {
    let (mut all, height) = (Vec::new(), height.map_or_else(String::new, |height| format!("height={height}&")));
    let deadline = Deadline::within(WITHIN);
    for page in 1..=PAGES {
        let url = format!("{base}/validators?{height}per_page={PAGE}&page={page}");
        let answer = client.get(&url, deadline, CAP).await.ok()?;
        let Page { validators, total } = uri_outcome::<Page>(&answer.body).ok()?;
        if validators.is_empty() {
            return None;
        }
        all.extend(validators);
        if u64::try_from(all.len()).ok()? >= total.0 {
            return Some(all);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn ask(pages: &'static [&'static str]) -> Option<Power> {
        let canned = move |url: &str, _: &[u8]| {
            let page: usize = url.rsplit('=').next().unwrap().parse().unwrap();
            (200, pages.get(page - 1).unwrap_or(&"{}").as_bytes().to_vec())
        };
        let client = Client::canned(Arc::new(canned)).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(power(&client, IpAddr::from([10, 0, 0, 1]), 26657, "AA"))
    }

    #[test]
    fn power_is_unknown_unless_all_pages_are_read() {
        const FIRST: &str = r#"{"result":{"total":"3","validators":[
            {"address":"AA","voting_power":"10"},{"address":"BB","voting_power":"20"}]}}"#;
        const SECOND: &str = r#"{"result":{"total":"3","validators":[{"address":"CC","voting_power":"30"}]}}"#;
        assert_eq!(ask(&[FIRST, SECOND]), Some(Power { own: 10, total: 60 }));
        assert_eq!(ask(&[FIRST]), None);
        assert_eq!(ask(&[r#"{"error":{}}"#]), None);
    }
}
