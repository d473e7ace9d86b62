//! Writes the source `ibc`, and names what it lacks.

use serde_json::{Value, json};

use super::chain::RelayedChain;
use crate::{examine::Component, policy::MOST_PARTNERS, yaml::Resource};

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
    let mut lacks = Vec::new();
    for chain in &relayer.chains {
        let id = &chain.id;
        match networks.iter().find(|(known, _)| known == id) {
            Some((_, network)) => chains.push(describe(chain, network, &mut lacks)),
            None if networks.len() > MOST_PARTNERS => gaps.push(format!("chain {id} is not read: a policy has at most nine networks")),
            None => gaps.push(format!(
                "chain {id} is not read, because no node of it was found and its rpc_addr cannot be a reference: give it a \
                 Network with `references: [{{name: a, url: URL}}]`, and add that to `joins` and to the source `ibc`"
            )),
        }
    }
    let count = |field: &str| chains.iter().filter(|chain| !chain[field].is_null()).count();
    if count("channels") > 1 || count("account") > 0 {
        gaps.extend(
            (count("channels") == 1)
                .then(|| "no packet is watched: list the other end of each channel in the source `ibc`".into()),
        );
        gaps.extend(lacks);
        policy.push_block("telemetry", json!({"name": "ibc", "ibc": {"chains": chains}}));
    } else if relayer.chains.is_empty() || !relayer.chains.iter().all(RelayedChain::allows_nothing) {
        gaps.extend([
            "no API, metrics or valid config.toml showed both ends of a channel, so only its metrics judge it: add the source `{name: ibc, \
             ibc: {chains: [{network: NAME, channels: [PORT/CHANNEL], account: ADDRESS, denom: DENOM, minBalance: FEE}, …]}}`"
                .into(),
        ]);
    }
    gaps.extend(relayer.api.is_none().then(|| {
        "it cannot be asked to clear packets: set `[rest] enabled = true` and `host = '0.0.0.0'`, and declare that port".into()
    }));
    gaps
}

fn describe(chain: &RelayedChain, network: &str, gaps: &mut Vec<String>) -> Value {
    let mut described = json!({"network": network});
    let count = chain.channels.len();
    if count > 0 {
        described["channels"] = chain.channels.iter().take(MOST_CHANNELS).map(String::as_str).collect();
    }
    if count > MOST_CHANNELS {
        gaps.push(format!("only {MOST_CHANNELS} of its {count} channels on {network} are read"));
    } else if chain.may_have_other_channels() {
        gaps.push(format!("its filter does not name all channels on {network}: add each `PORT/CHANNEL` to `channels` of that chain"));
    } else if count == 0 && !chain.allows_nothing() {
        gaps.push(format!("no channel on {network} was found: add `channels: [PORT/CHANNEL]` to that chain"));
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
