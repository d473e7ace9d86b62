//! Looks on the chain for evidence against watched keys: in the blocks of `CometBFT`, and in the validators of Ethereum.
//! Only the leader does, once for each namespace and network with a key. A finding is reported, and causes no step.

mod blocks;
mod owners;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use mainstay_core::policy::NetworkPlan;
use mainstay_resources::Family;
use mainstay_telemetry::{Endpoint, cometbft::evidence::read_own_address, find_slashed};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{chain_nodes, context::Context, running::Running};
use blocks::BlockScan;
use owners::{Owners, Scope};

const EVERY: Duration = Duration::from_secs(5);
const WITHIN: Duration = Duration::from_secs(3);
/// Reading the state is costly for a beacon node: the least pause, and that for each key.
const STATE_EVERY: (Duration, Duration) = (Duration::from_secs(60), Duration::from_millis(400));
/// How many pods are asked for their keys at once.
const AT_ONCE: usize = 32;

pub(super) async fn follow(ctx: Arc<Context>, stop: CancellationToken) {
    let mut running = Running::default();
    loop {
        sleep(EVERY).await;
        let scopes = if ctx.leads() { Scope::list(&ctx) } else { BTreeSet::new() };
        running.follow(scopes, &stop, |scope, running| {
            tokio::spawn(running.run_until_cancelled_owned(watch(Arc::clone(&ctx), scope)));
        });
    }
}

async fn watch(ctx: Arc<Context>, scope: Scope) {
    let (mut owners, mut scan, mut slashed) = (Owners::default(), BlockScan::default(), BTreeSet::new());
    loop {
        let chain = ctx.fleet().network_plan(&scope.network);
        let pause = match chain.as_deref() {
            Some(chain) if chain.family == Family::CometBFT => {
                check_blocks(&ctx, &scope, chain, &mut owners, &mut scan).await
            }
            Some(chain) if chain.family == Family::EthereumConsensus => {
                check_validators(&ctx, &scope, chain, &mut slashed).await
            }
            _ => STATE_EVERY.0,
        };
        sleep(pause).await;
    }
}

/// Returns the pause until the next call.
async fn check_blocks(
    ctx: &Context,
    scope: &Scope,
    chain: &NetworkPlan,
    owners: &mut Owners,
    scan: &mut BlockScan,
) -> Duration {
    owners.learn(ctx, scope, chain);
    let found = scan.advance(&ctx.probes, &scope.list_nodes(ctx, chain)).await;
    let accused: Vec<_> = found.iter().filter_map(|(_, offenders)| offenders.clone()).flatten().collect();
    if !accused.is_empty() {
        ask_pods(ctx, scope, chain, &accused, owners).await;
    }
    for (height, offenders) in found {
        match offenders {
            Some(offenders) => owners.accuse(offenders, &format!("block {height} has evidence of a double signature by")),
            None => owners.accuse(owners.list_keys(), &format!(
                "block {height} has evidence of a double signature, and no node returns that block. Read it: it may name"
            )),
        }
    }
    owners.report(ctx, scope);
    let pause = super::back_off::choose_pause(EVERY, scan.failures);
    if scan.failures == blocks::ATTEMPTS {
        let Scope { namespace, network } = scope;
        tracing::warn!(
            namespace,
            network,
            "no node answers /blockchain: evidence of double signatures is not seen"
        );
    }
    pause
}

/// Polls show a key only under the role `Validator`, and only while it has voting power, which evidence takes away.
async fn ask_pods(ctx: &Context, scope: &Scope, chain: &NetworkPlan, accused: &[String], owners: &mut Owners) {
    let mut questions = Vec::new();
    for watched in scope.list_pods(&ctx.fleet(), chain) {
        let Some(base) = chain_nodes::watched_url(ctx, &watched) else { continue };
        let (policy, pod) = (watched.policy.id.uid.clone(), watched.pod.name.clone());
        let node = Endpoint::new(ctx.probes.clone(), Ok(base), WITHIN);
        questions.push(async move { Some((read_own_address(&node).await?, policy, pod)) });
    }
    let answers: Vec<_> = stream::iter(questions).buffered(AT_ONCE).collect().await;
    for (address, policy, pod) in answers.into_iter().flatten().filter(|(address, ..)| accused.contains(address)) {
        owners.add_pod(&address, &policy, &pod);
    }
}

/// Returns the pause until the next call. `known`: the keys that were reported.
async fn check_validators(
    ctx: &Context,
    scope: &Scope,
    chain: &NetworkPlan,
    known: &mut BTreeSet<String>,
) -> Duration {
    let mut owners = Owners::default();
    owners.learn(ctx, scope, chain);
    let keys = owners.list_keys();
    let pause = STATE_EVERY.0.max(STATE_EVERY.1 * u32::try_from(keys.len()).unwrap_or(u32::MAX));
    for node in scope.list_nodes(ctx, chain) {
        let node = Endpoint::new(ctx.probes.clone(), Ok(node.base), pause / 6);
        let Some(mut slashed) = find_slashed(&node, &keys).await else { continue };
        slashed.retain(|key| known.insert(key.clone()));
        owners.accuse(slashed, "the chain has slashed");
        owners.report(ctx, scope);
        break;
    }
    pause
}
