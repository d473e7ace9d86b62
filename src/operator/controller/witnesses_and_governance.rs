//! Reads the witnesses and the governance of the networks that name them.

use std::{sync::Arc, time::Duration};

use mainstay_core::{
    governance::{ChainGovernance, Slashing},
    policy::{NetworkPlan, Policy, validate, validate_network},
};
use mainstay_resources::{Governance, NodeHealthPolicy, Witnesses};
use mainstay_telemetry::{
    cometbft::governance,
    witness::{self, Board, CHAIN, Claim, Tally},
};
use tokio_util::sync::CancellationToken;

use super::{context::Context, running::Running};

const GOVERNANCE_EVERY: Duration = Duration::from_secs(60);

/// Each part is `None` until it was read.
#[derive(Clone, Debug, Default)]
pub struct External {
    pub witnessed: Option<Witnessed>,
    pub governance: Option<ChainGovernance>,
}

#[derive(Clone, Debug)]
pub struct Witnessed {
    pub tallies: Vec<Tally>,
    pub absent: String,
    pub contradictions: Vec<String>,
}

impl External {
    pub fn witnessed_halt(&self) -> Option<String> {
        let chain = self.witnessed.as_ref()?.tallies.iter().find(|tally| tally.subject == CHAIN)?;
        (chain.majority() == Some(Claim::Down)).then(|| chain.to_string())
    }
}

/// A valid policy as it applies under these parameters.
pub fn adapted(object: &NodeHealthPolicy, network: &NetworkPlan, slashing: Option<Slashing>) -> Option<Policy> {
    let mut policy = validate(object, network).ok()?;
    if let (Some(slashing), Some(true)) = (slashing, object.spec.adapt_to_slashing) {
        slashing.adapt(&mut policy, network.block_time);
    }
    Some(policy)
}

pub(super) async fn follow(ctx: Arc<Context>, stop: CancellationToken) {
    let (mut running, mut changes) = (Running::default(), ctx.stores.networks.subscribe());
    loop {
        changes.changed().await;
        let networks = ctx.stores.networks.list();
        let wanted = networks.iter().filter(|of| of.spec.witnesses.is_some() || of.spec.governance.is_some());
        let wanted = wanted.filter_map(|of| {
            Some((validate_network(of).ok()?, of.spec.witnesses.clone(), of.spec.governance.clone()))
        });
        let wanted: Vec<_> = wanted.collect();
        ctx.known.external.lock().retain(|name, _| wanted.iter().any(|(network, ..)| network.name == *name));
        running.follow(wanted, &stop, |(network, witnesses, governance), running| {
            let ctx = Arc::clone(&ctx);
            ctx.known.external.lock().insert(network.name.clone(), External::default());
            tokio::spawn(running.run_until_cancelled_owned(async move {
                tokio::join!(
                    read_witnesses(&ctx, &network, witnesses),
                    read_governance(&ctx, &network, governance)
                )
            }));
        });
    }
}

async fn read_witnesses(ctx: &Context, network: &NetworkPlan, listed: Option<Witnesses>) {
    let Some(mut board) = listed.map(|listed| Board::new(&network.chain_id, &listed)) else { return };
    loop {
        let now = ctx.clock.wall().0 / 1000;
        witness::collect(&mut board, &ctx.probes, now).await;
        let witnessed = Witnessed {
            tallies: board.tallies(now),
            absent: board.absent(now).join(", "),
            contradictions: board.contradictions(),
        };
        update(ctx, network, |known| known.witnessed = Some(witnessed));
        tokio::time::sleep(witness::EVERY).await;
    }
}

async fn read_governance(ctx: &Context, network: &NetworkPlan, wanted: Option<Governance>) {
    let Some(wanted) = wanted else { return };
    loop {
        let read = governance(&ctx.probes, network, &wanted.voters, ctx.clock.wall()).await;
        update(ctx, network, |known| known.governance = Some(read.or(known.governance.take())));
        tokio::time::sleep(GOVERNANCE_EVERY).await;
    }
}

fn update(ctx: &Context, network: &NetworkPlan, change: impl FnOnce(&mut External)) {
    if let Some(known) = ctx.known.external.lock().get_mut(&network.name) {
        change(known);
    }
    ctx.queues.networks.push(network.name.clone(), ctx.clock.mono());
}
