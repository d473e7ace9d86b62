//! Reads what other nodes know of the validators of a policy: their signatures, and their next proposals.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use mainstay_core::{
    facts::GroupView,
    fleet::{CommitRequest, KeyRequest, Observer},
    keys::{Beat, LIVENESS_EVERY, Votes},
    plan::guards::duty::request_schedule,
    policy::{Key, Policy},
};
use mainstay_net::{BODY_CAP, Deadline, Failure};
use mainstay_resources::{Family, MemberStatus, reported::GroupPhase};
use mainstay_telemetry::{BeaconReader, Endpoint, VoteReader, cometbft, leader_slots};

use super::{context::Context, observation::wake, recent_commits::CommitQuery};

/// How often the fleet state is asked whether a commit or a schedule is due.
const EVERY: Duration = Duration::from_secs(1);
/// The pause after a question about vote accounts or a schedule.
const PAUSE: Duration = Duration::from_secs(5);
const POWERS_EVERY: Duration = Duration::from_secs(600);
/// For all requests of one question to one node.
const WITHIN: Duration = Duration::from_secs(8);

/// Members of a failover group are left out, unless a `CometBFT` policy fails over first: then it follows which of them signs.
pub(super) fn is_wanted(ctx: &Context, policy: &Policy, members: &BTreeSet<Key>) -> bool {
    let has_member = || {
        let pods = ctx.fleet().pods_of(&Key::of(policy));
        pods.into_iter().any(|(name, _)| members.contains(&Key { namespace: policy.id.namespace.clone(), name }))
    };
    let escalation = &policy.escalation;
    let is_observed = policy.reads_commits() || policy.reads_vote_accounts() || policy.reads_liveness();
    (policy.reads_commits() && escalation.fails_over_first())
        || (is_observed && escalation.failover.is_none() && (members.is_empty() || !has_member()))
}

/// The status of a group may be late. It only suggests a step, whose guards read the signing record.
pub(super) fn note_group(ctx: &Context, policy: &Policy) {
    let view = policy.escalation.failover.as_ref().filter(|step| step.first).map(|step| {
        let group = ctx.stores.failover.as_ref().and_then(|of| of.groups.get(&policy.id.namespace, &step.group));
        let at_arbiter = group.as_ref().and_then(|group| group.find_identity_at_arbiter()).map(Arc::new);
        // Without the arbiter, no step brings signatures back.
        let group = group.filter(|group| at_arbiter.is_some() || !group.has_sites());
        let Some(status) = group.as_ref().and_then(|group| group.status.as_ref()) else {
            return GroupView::default();
        };
        let holds = |member: &&MemberStatus| status.holder.as_ref() == Some(&member.name);
        let signer = status
            .members
            .iter()
            .find(holds)
            .filter(|_| status.phase.as_deref() == Some(GroupPhase::Active.name()));
        let identity =
            status.identity.as_ref().and_then(|name| ctx.stores.failover.as_ref()?.identities.get("", name));
        let key = Key::new(&policy.id.namespace, &step.group);
        let seen = ctx.known.signing_floors.lock().get(&key).copied();
        let seen = seen.filter(|(epoch, _)| status.epoch == i64::try_from(*epoch).ok()).map(|(_, floor)| floor);
        let record = at_arbiter.or(identity);
        let record = record.as_ref().and_then(|identity| identity.status.as_ref());
        GroupView {
            signer: signer.and_then(|member| member.pod.clone()),
            epoch: status.epoch.unwrap_or(0),
            floor: record.and_then(|record| u64::try_from(record.floor).ok()).max(seen).unwrap_or(0),
            last_reserved: record
                .filter(|_| ctx.known.alerting.was_leaderless_lately(ctx.clock.mono()))
                .and_then(|record| u64::try_from(record.ceiling).ok()),
            follows_planned_switch: policy.escalation.rollout.is_some()
                && ctx.stores.remediations.list().iter().any(|entry| {
                    entry.serves(&policy.id)
                        && entry
                            .spec
                            .action
                            .find_planned_switch()
                            .is_some_and(|ended| Some(ended + 1) == status.epoch)
                }),
            is_signer_silent: false,
            has_ready_standby: status.members.iter().any(|member| member.fit && !holds(&member)),
        }
    });
    ctx.fleet().note_group(&Key::of(policy), view, ctx.clock.mono());
}

/// Runs until it is cancelled.
pub(super) async fn watch(ctx: Arc<Context>, policy: Key) {
    tokio::join!(
        watch_commits(&ctx, &policy),
        watch_pulse(&ctx, &policy),
        watch_vote_accounts(&ctx, &policy),
        watch_liveness(&ctx, &policy),
        watch_proposals(&ctx, &policy),
        watch_voting_powers(&ctx, &policy),
    );
}

async fn watch_commits(ctx: &Context, policy: &Key) {
    loop {
        let pause = if ctx.fleet().awaits_first_miss(policy) { EVERY / 4 } else { EVERY };
        tokio::time::sleep(pause).await;
        for query in commit_queries(ctx, policy) {
            let Some(commit) = ctx.known.commits.read(&ctx.probes, &query, ctx.clock.mono()).await else {
                continue;
            };
            if commit.is_canonical {
                let time = commit.time.as_millisecond();
                let votes = Votes { height: query.height, time, voted: commit.voted, absent: commit.absent };
                let touched = ctx.fleet().file_commit(policy, &votes, ctx.clock.mono());
                wake(ctx, touched);
            }
            break;
        }
    }
}

/// `/health` takes no lock, so a node that is only busy answers it (`CometBFT` 0.38, `rpc/core/health.go`).
async fn watch_pulse(ctx: &Context, policy: &Key) {
    loop {
        let request = ctx.fleet().pulse_request(policy).and_then(|(uid, node, pause)| {
            Some((uid.to_owned(), base_url(ctx, &node)?, Duration::from_millis(pause)))
        });
        let Some((uid, base, pause)) = request.filter(|_| ctx.alerts()) else {
            tokio::time::sleep(EVERY).await;
            continue;
        };
        let next = tokio::time::Instant::now() + pause;
        let answer = ctx.probes.get(&format!("{base}/health"), Deadline::within(EVERY), BODY_CAP).await;
        let beat = match answer {
            Err(Failure::Refused) => Beat::Closed,
            Err(Failure::Silent { .. }) => Beat::Unanswered,
            _ => Beat::Answered,
        };
        let touched = ctx.fleet().file_pulse(policy, &uid, beat);
        wake(ctx, touched);
        tokio::time::sleep_until(next).await;
    }
}

/// Ahead of time: during a halt, no node may be left to ask.
async fn watch_voting_powers(ctx: &Context, policy: &Key) {
    loop {
        tokio::time::sleep(6 * PAUSE).await;
        let request = ctx
            .fleet()
            .voting_power_request(policy, ctx.clock.mono())
            .map(|(keys, height)| (resolve(ctx, keys), height));
        let Some(((_, bases), height)) = request else { continue };
        for base in bases {
            let Some(powers) = cometbft::validators(&ctx.probes, &base, Some(height)).await else { continue };
            ctx.fleet().file_voting_powers(policy, powers);
            tokio::time::sleep(POWERS_EVERY).await;
            break;
        }
    }
}

async fn watch_vote_accounts(ctx: &Context, policy: &Key) {
    let mut reader = VoteReader::default();
    loop {
        tokio::time::sleep(PAUSE).await;
        let request = ctx.fleet().vote_request(policy, ctx.clock.mono()).map(|of| resolve(ctx, of));
        let Some((identities, bases)) = request else { continue };
        for base in bases {
            let Some(votes) = reader.read(&endpoint(ctx, base), &identities, ctx.clock.mono()).await else {
                continue;
            };
            let Some(touched) = ctx.fleet().file_votes(policy, &votes, ctx.clock.mono()) else { continue };
            wake(ctx, touched);
            break;
        }
    }
}

async fn watch_liveness(ctx: &Context, policy: &Key) {
    let mut reader = BeaconReader::default();
    loop {
        tokio::time::sleep(Duration::from_millis(LIVENESS_EVERY)).await;
        let request = ctx.fleet().liveness_request(policy, ctx.clock.mono()).map(|of| resolve(ctx, of));
        let Some((keys, bases)) = request else { continue };
        let mut answers = Vec::new();
        // A node that has just started has seen no key, so the others are asked too.
        for base in bases {
            let Some(read) = reader.liveness(&endpoint(ctx, base.clone()), &keys).await else { continue };
            answers.push((base, read));
            if read.newest.is_some() {
                break;
            }
        }
        let touched = ctx.fleet().file_liveness(policy, &answers, ctx.clock.mono());
        wake(ctx, touched);
    }
}

async fn watch_proposals(ctx: &Context, policy: &Key) {
    let mut reader = BeaconReader::default();
    loop {
        tokio::time::sleep(EVERY).await;
        let request = ctx
            .fleet()
            .scope(policy, ctx.now())
            .and_then(request_schedule)
            .map(|(of, schedule)| (resolve(ctx, of), schedule));
        let Some(((keys, bases), schedule)) = request else { continue };
        for base in bases {
            let proposals = match schedule.family {
                Family::Solana => {
                    leader_slots(&endpoint(ctx, base), &keys, schedule.horizon, schedule.block_time).await
                }
                Family::EthereumConsensus => reader.proposals(&endpoint(ctx, base), &keys).await,
                _ => cometbft::proposals(&ctx.probes, &base, &keys, schedule).await,
            };
            let Some(proposals) = proposals else { continue };
            let touched = ctx.fleet().file_proposals(policy, proposals, ctx.clock.mono());
            wake(ctx, touched);
            break;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn commit_queries(ctx: &Context, policy: &Key) -> Vec<CommitQuery> {
    let fleet = ctx.fleet();
    let requests = fleet.commit_requests(policy, ctx.clock.mono());
    let with_url = |CommitRequest { height, node, has_block }| {
        Some(CommitQuery { base: base_url(ctx, &node)?, height, has_block })
    };
    requests.into_iter().filter_map(with_url).collect()
}

/// The keys, and the base URLs of the nodes.
fn resolve(ctx: &Context, request: KeyRequest<'_>) -> (Vec<String>, Vec<String>) {
    (request.keys, request.nodes.iter().filter_map(|node| base_url(ctx, node)).collect())
}

pub(super) fn base_url(ctx: &Context, node: &Observer<'_>) -> Option<String> {
    match *node {
        Observer::Reference(url) => Some(url.trim_end_matches('/').to_owned()),
        Observer::Own(pod, port, path) => ctx.pod_url(pod, port).ok().map(|base| base + path),
    }
}

fn endpoint(ctx: &Context, base: String) -> Endpoint {
    Endpoint::new(ctx.probes.clone(), Ok(base), WITHIN)
}
