//! `mainstay retire`: ends all remediations and all alerts, so that an uninstall leaves nothing behind.
//!
//! The chart runs it before its objects are removed. It deletes no pods: those already evicted are recreated by their
//! controllers.

mod groups;

use std::{collections::BTreeSet, process::ExitCode, time::Duration};

use kube::{Api, Client, ResourceExt, api::ListParams};
use mainstay_core::{
    plan::{Step, ledger, ownership},
    remediation::{End, Entry},
    signal::Server,
};
use mainstay_operator::{
    cluster::{self, active_alerts::AlertList, journal, ledger as ledgers},
    controller::Shards,
};
use mainstay_resources::reported::RemediationReason;
use mainstay_resources::{Network, NodeRemediation, Phase};

use super::{
    api_server,
    terminal::{CliError, block_on, print},
};

/// How long the leaders have to end their alerts. It is enough for a change of leader.
const ALERTS_END_WITHIN: Duration = Duration::from_secs(40);

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The namespaces that the installation manages, separated by commas; defaults to all of them
    #[arg(long, value_delimiter = ',', env = "MAINSTAY_NAMESPACES")]
    namespaces: Vec<String>,
    /// This installation, as namespace/name
    #[arg(long, default_value = "mainstay-system/mainstay", env = "MAINSTAY_INSTALLATION")]
    installation: String,
    /// The shards of this installation besides the default one, separated by commas
    #[arg(long, value_delimiter = ',')]
    shards: Vec<String>,
    /// Change nothing, and fail, while a failover group may sign. The chart sets it unless failover.allowUninstall is set
    #[arg(long, env = "MAINSTAY_REFUSE_UNINSTALL")]
    refuse_while_signing: bool,
    /// Go on although a failover group signs, or although new pods need Mainstay to get traffic
    #[arg(long)]
    force: bool,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let ended = block_on(async {
        let client = api_server::connect(None).await.map_err(RetireError::Cluster)?.client;
        let now = mainstay_net::Clock::wall(&mainstay_net::SystemClock::start());
        prepare_uninstall(&client, args, Server(now.0)).await
    })??;
    print(&format!("ended {ended} remediations in progress\n"))?;
    Ok(ExitCode::SUCCESS)
}

/// All that the command does. Returns the number of remediations that it has ended.
pub async fn prepare_uninstall(client: &Client, args: &Args, now: Server) -> Result<usize, RetireError> {
    let namespaces: Vec<_> = args.namespaces.iter().filter(|name| !name.is_empty()).cloned().collect();
    let refuses = args.refuse_while_signing && !args.force;
    let signing = groups::find_signing(client, &args.installation, &namespaces, refuses).await?;
    if refuses && !signing.is_empty() {
        return Err(RetireError::GroupsSign(signing.iter().map(groups::full_name).collect::<Vec<_>>().join(", ")));
    }
    let dependents =
        if args.force { BTreeSet::new() } else { cluster::list_dependents(client, &namespaces).await? };
    if !dependents.is_empty() {
        return Err(RetireError::Dependents(Vec::from_iter(dependents).join("\n- ")));
    }
    let ended = Box::pin(retire(client, &args.installation, &namespaces, now)).await?;
    end_alerts(client, &args.installation, &args.shards, now).await;
    // Last: the leader pages only for an uninstall that was announced to it.
    let reports = signing.iter().map(|group| groups::report_uninstall(client, &args.installation, group, now));
    futures::future::join_all(reports).await.into_iter().collect::<Result<(), _>>()?;
    Ok(ended)
}

/// Why the uninstall has to stop.
#[derive(Debug, thiserror::Error)]
pub enum RetireError {
    #[error("failed to find the API server: {}", api_server::reason(.0))]
    Cluster(kube::Error),
    #[error("failed to list networks, remediations and pods: {}", api_server::reason(.0))]
    List(#[from] kube::Error),
    #[error("failed to give up network {0}: {1}")]
    Leave(String, String),
    #[error("failed to end remediation {0}: {1}")]
    End(String, String),
    #[error("cannot check or warn the failover groups, which stop signing without Mainstay: {0}")]
    Groups(#[from] cluster::Failed),
    #[error(
        "the uninstall is refused, and nothing was changed: without Mainstay, signing ends at the next restart in the failover \
         groups {0}. Move them back to plain validators and delete them (docs/failover/migrating.md#move-back). To uninstall \
         anyway, or to keep the Helm release, see docs/install.md#a-refused-uninstall"
    )]
    GroupsSign(String),
    #[error(
        "the uninstall is refused, and nothing was changed, because the next rollout would leave clients without pods:\n- {0}\n\
         To uninstall anyway, or to keep the Helm release, see docs/install.md#a-refused-uninstall"
    )]
    Dependents(String),
}

/// Gives up the networks of this installation, so that it starts no further remediation. Then ends every remediation in
/// these namespaces (all, if none is named), releases its concurrency lock, removes its finalizer, and brings every pod back
/// into rotation. Returns the number of remediations.
pub async fn retire(
    client: &Client,
    installation: &str,
    namespaces: &[String],
    now: Server,
) -> Result<usize, RetireError> {
    for network in Api::<Network>::all(client.clone()).list_metadata(&ListParams::default()).await? {
        let name = network.metadata.name.unwrap_or_default();
        let leave = |record: &_| Ok::<_, std::convert::Infallible>(ownership::leave(record, installation, now));
        let left = ledgers::swap(client, &name, leave).await;
        left.map_err(|error| RetireError::Leave(name, error.to_string()))?;
    }
    let mut ended = 0;
    for scope in cluster::scopes::<NodeRemediation>(client, namespaces) {
        // Listed by metadata and read one by one: an object that this build cannot read must not block the uninstall.
        for listed in cluster::listed(&scope, &ListParams::default()).await? {
            if !journal::holds(&listed.metadata) {
                continue;
            }
            let name = listed.metadata.name.clone().unwrap_or_default();
            let namespace = listed.metadata.namespace.clone().unwrap_or_default();
            let done = match Api::<NodeRemediation>::namespaced(client.clone(), &namespace).get_opt(&name).await {
                Ok(Some(object)) => Box::pin(end(client, object, now)).await,
                Ok(None) => Ok(()),
                Err(kube::Error::SerdeError(error)) => {
                    tracing::warn!(namespace, name, %error, "cannot read a remediation: removing its finalizer");
                    journal::let_go(client, &listed.metadata).await
                }
                Err(error) => return Err(error.into()),
            };
            done.map_err(|error| RetireError::End(name, error.to_string()))?;
            ended += 1;
        }
    }
    cluster::bring_all_back(client, namespaces, now).await?;
    cluster::let_all_serve(client, namespaces, now).await?;
    Ok(ended)
}

/// Asks the leader of each shard to end its alerts, and waits for that: only the operator process can reach the sinks. A
/// failure does not stop the uninstall.
pub async fn end_alerts(client: &Client, installation: &str, shards: &[String], now: Server) {
    let Some((namespace, name)) = installation.split_once('/') else { return };
    let of_shard = async |own: Option<String>| {
        let lease = Shards { own, all: Vec::new() }.qualified(name);
        let list = AlertList::new(client, namespace, &lease);
        let ending = async {
            list.announce_uninstall(now).await?;
            while !list.read().await?.lines.is_empty() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            Ok::<_, cluster::Failed>(())
        };
        match tokio::time::timeout(ALERTS_END_WITHIN, ending).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(lease, %error, "alerts may stay active: resolve them at their sinks"),
            Err(_) => tracing::warn!(lease, "no leader has ended the active alerts: resolve them at their sinks"),
        }
    };
    futures::future::join_all(shards.iter().cloned().map(Some).chain([None]).map(of_shard)).await;
}

async fn end(client: &Client, mut object: NodeRemediation, now: Server) -> Result<(), cluster::Failed> {
    // The operator process may still write; after a conflict the object is read again.
    for _ in 0..5 {
        let phase = object.phase();
        if !phase.is_final() {
            let entry = Entry {
                stage: None,
                phase: match phase {
                    Phase::Pending | Phase::AwaitingApproval => Phase::Withdrawn,
                    _ => Phase::Failed,
                },
                reason: RemediationReason::Uninstalled.name().into(),
                message: "Mainstay was uninstalled; the cluster completes requests that were already sent".into(),
                deadline: None,
                acted_at: None,
                replacement: String::new(),
            };
            let status = mainstay_operator::controller::report::journal_status(&object, &entry, now);
            match journal::write_status(client, &object, status).await {
                Ok(written) => object = written,
                Err(cluster::Failed { outcome: cluster::Outcome::Moved(_), .. }) => {
                    let namespace = object.namespace().unwrap_or_default();
                    match journal::get(client, &namespace, &object.name_any()).await? {
                        Some(live) => object = live,
                        None => return Ok(()),
                    }
                    continue;
                }
                Err(error) => return Err(error),
            }
        }
        let uid = object.metadata.uid.clone().unwrap_or_default();
        let status = object.status.clone().unwrap_or_default();
        let ended = End::of(status.phase, &status.reason, status.acted_at);
        let spec = &object.spec;
        let claim = ledger::Claim {
            remediation: &uid,
            policy: &spec.policy.uid,
            slot: &spec.target.slot,
            attempt: spec.attempt,
            step: Step::of(&spec.action),
            acted_at: status.acted_at.map(Server),
        };
        let free = |record: &_| {
            Ok::<_, std::convert::Infallible>(ledger::release(record, &claim, ended.acted, ended.exhausted))
        };
        if let Err(error) = ledgers::swap(client, &object.spec.network, free).await {
            tracing::warn!(%error, "failed to release a concurrency lock; it expires at its deadline");
        }
        undo_half_failover(client, &object).await?;
        return journal::let_go(client, &object.metadata).await;
    }
    Ok(())
}

/// Halfway through a failover to a standby, neither workload has a pod.
async fn undo_half_failover(client: &Client, object: &NodeRemediation) -> Result<(), cluster::Failed> {
    let Some(action) = &object.spec.action.standby else { return Ok(()) };
    let namespace = object.metadata.namespace.as_deref().unwrap_or_default();
    let read = async |name| match cluster::read_replicas(client, namespace, action.kind, name).await {
        Err(cluster::Failed { outcome: cluster::Outcome::Gone | cluster::Outcome::Refused(_), .. }) => Ok(None),
        read => read.map(Some),
    };
    let both = read(&action.from).await?.zip(read(&action.to).await?);
    let Some((from, _)) = both.filter(|(from, to)| from.wanted == 0 && to.wanted == 0) else { return Ok(()) };
    match cluster::scale(client, from, 1).await {
        cluster::Outcome::Done => Ok(()),
        outcome => Err(cluster::Failed { doing: "start the workload of a failover again", outcome }),
    }
}
