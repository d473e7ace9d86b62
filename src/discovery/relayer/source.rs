//! Writes the source `ibc`, and names what it lacks.

use serde_json::{Value, json};

use super::chain::RelayedChain;
use crate::{examine::Component, yaml::Resource};

/// The limit of one chain.
const MOST_CHANNELS: usize = 256;

/// `networks`: those of the policy, by chain id and name. Returns what is missing, each with the line to add.
pub(crate) fn write_source<'a>(
    policy: &mut Resource,
    component: &Component<'_>,
    networks: impl Iterator<Item = (&'a str, &'a str)>,
) -> Vec<String> {
    let Some(relayer) = &component.relayer else { return Vec::new() };
    let (networks, mut chains, mut gaps): (Vec<_>, _, _) = (networks.collect(), Vec::new(), Vec::new());
    for chain in &relayer.chains {
        let id = &chain.id;
        match networks.iter().find(|(known, _)| known == id) {
            Some((_, network)) => chains.push(describe(chain, network, &mut gaps)),
            None => gaps.push(format!(
                "chain {id} is not read: a policy has nine networks, each with a node or `references: [{{name: a, url: URL}}]`"
            )),
        }
    }
    if chains.iter().any(|chain| !chain["channels"].is_null() || !chain["account"].is_null()) {
        policy.push_block("telemetry", json!({"name": "ibc", "ibc": {"chains": chains}}));
    } else {
        gaps = vec![
            "its channels were not found, so only its metrics judge it: add the source `{name: ibc, ibc: {chains: \
             [{network: NAME, channels: [transfer/channel-0], account: ADDRESS, denom: uatom}, …]}}`"
                .into(),
        ];
    }
    gaps.extend(relayer.api.is_none().then(|| {
        "it cannot be asked to clear packets: set `[rest] enabled = true` and `host = '0.0.0.0'`, and declare that port".into()
    }));
    gaps
}

fn describe(chain: &RelayedChain, network: &str, gaps: &mut Vec<String>) -> Value {
    let mut described = json!({"network": network});
    match chain.channels.len() {
        0 => gaps.push(format!(
            "no channel on {network} was found: add `channels: [transfer/channel-0]` to that chain"
        )),
        count => {
            described["channels"] = chain.channels.iter().take(MOST_CHANNELS).map(String::as_str).collect();
            gaps.extend(
                (count > MOST_CHANNELS)
                    .then(|| format!("only {MOST_CHANNELS} of its {count} channels on {network} are read")),
            );
        }
    }
    match (&chain.account, &chain.denom, chain.fee) {
        // It pays nothing there.
        (.., Some(0)) => {}
        (Some(account), Some(denom), Some(fee)) => {
            (described["account"], described["denom"], described["minBalance"]) =
                (json!(account), json!(denom), json!(fee));
        }
        (account, denom, fee) => gaps.push(format!(
            "its wallet on {network} is not read: add `account: {}, denom: {}, minBalance: {}` to that chain",
            account.as_deref().unwrap_or("ADDRESS"),
            denom.as_deref().unwrap_or("DENOM"),
            fee.map_or_else(|| "FEE".into(), |fee| fee.to_string()),
        )),
    }
    described
}
