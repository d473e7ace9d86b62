//! Validates the source `ibc` against the rest of its policy.

use std::collections::BTreeSet;

use mainstay_resources::{
    Family,
    policy::{IbcChain, NodeHealthPolicySpec, Role},
};

use super::Problem;

const MOST_CHANNELS: usize = 256;

pub(super) fn check(spec: &NodeHealthPolicySpec, family: Family) -> Result<(), Problem> {
    let sources = spec.telemetry.iter().filter_map(|source| Some((&source.name, source.ibc.as_ref()?)));
    for (index, (name, source)) in sources.enumerate() {
        let place = format!("spec.telemetry[{name}].ibc");
        if (spec.role, family) != (Role::Relayer, Family::CometBFT) {
            return Err(Problem::new(place, "ibc is for the role Relayer, on networks of the family CometBFT"));
        }
        if index > 0 {
            return Err(Problem::new(place, "list all chains in one source"));
        }
        if source.chains.is_empty() {
            return Err(Problem::new(format!("{place}.chains"), "list at least one chain"));
        }
        let mut seen = BTreeSet::new();
        for chain in &source.chains {
            let help = if chain.network != spec.network && !spec.joins.contains(&chain.network) {
                Some("add this network to spec.joins".into())
            } else if seen.insert(&chain.network) {
                find_problem(chain)
            } else {
                Some("list this network once".into())
            };
            if let Some(help) = help {
                return Err(Problem::new(format!("{place}.chains[{}]", chain.network), help));
            }
        }
    }
    Ok(())
}

fn find_problem(chain: &IbcChain) -> Option<String> {
    if chain.account.is_some() != chain.denom.is_some() || (chain.min_balance.is_some() && chain.denom.is_none()) {
        return Some("write both account and denom, such as {account: cosmos1…, denom: uatom}".into());
    }
    if chain.channels.len() > MOST_CHANNELS {
        return Some(format!("list at most {MOST_CHANNELS} channels"));
    }
    let wrong = chain.channels.iter().find(|channel| !is_channel(channel))?;
    Some(format!("{wrong:?} is no channel: write its port and its id, such as transfer/channel-0"))
}

/// With its port, in the characters of ICS 24.
pub fn is_channel(text: &str) -> bool {
    text.split_once("/channel-").is_some_and(|(port, number)| {
        (2..=128).contains(&port.len())
            && port.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._+-#[]<>".contains(&byte))
            && number.parse::<u64>().is_ok_and(|parsed| parsed.to_string() == number)
    })
}
