//! `mainstay old-data`: what a resync in place has set aside. Only the init container can reach the volume of a pod that
//! crashes, so this writes to its `ConfigMap` and reads its report. It needs no operator.

use std::{process::ExitCode, time::Duration};

use clap::ValueEnum;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client};
use mainstay_core::{pod::PodView, signal::text::line};
use mainstay_operator::cluster::{self, Outcome, RestartOrder, resync_orders::Orders};
use mainstay_resources::{Confirmation, OldData, PREPARE_CONTAINER, RESYNC_ORDERS, RestartMethod, ResyncOrder};
use tokio::time::{sleep, timeout};

use super::{
    namespaces::connect_in,
    object_name::parse_name,
    output::{self, Output},
    progress::Progress,
    selection::to_view,
    terminal::{CliError, block_on, warn},
    wait::Waiting,
};

/// For so long (seconds) the order can be begun, and the operator does not replace it.
const VALID_FOR: i64 = 3_600;
const WAITS_FOR: Duration = Duration::from_mins(15);

/// Arguments of `mainstay old-data`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// What to do with them
    #[arg(value_enum)]
    what: What,
    /// The pod, as NAME or pod/NAME
    #[arg(value_name = "POD", required = true)]
    pod: Vec<String>,
    /// Which old data, if the pod has several: the uid of their remediation
    #[arg(long, value_name = "ID", value_parser = parse_id)]
    id: Option<String>,
    /// Namespace of the pod; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    #[command(flatten)]
    waiting: Waiting,
    /// How `list` prints them
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum What {
    /// Show those that the pod had at its start
    List,
    /// Restart the pod with them; its present data are set aside in turn
    Restore,
    /// Let them be deleted for good
    Delete,
}

fn parse_id(text: &str) -> Result<String, &'static str> {
    ResyncOrder::is_id(text).then(|| text.to_owned()).ok_or("write an id that `old-data list` shows")
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    block_on(async {
        let name = parse_name::<Pod>(&args.pod)?;
        let (client, namespace) = connect_in(args.namespace.as_deref()).await?;
        let pod = to_view(&Api::<Pod>::namespaced(client.clone(), &namespace).get(&name).await?)?;
        if !pod.details.prepares {
            return Err(format!("pod {name} has no init container {PREPARE_CONTAINER}").into());
        }
        let orders = Orders::read(&client, &namespace).await?;
        match args.what {
            What::List => {
                let kept = list(&pod, &orders)?;
                args.output.print(&kept, || describe(&pod, &kept))?;
            }
            What::Restore => return restore(args, &client, &pod, &orders).await,
            What::Delete => {
                let id = choose(args, &pod, &orders)?;
                let confirmation = Confirmation { delete_after: Timestamp::now().as_second(), by_user: true };
                written(orders.confirm(&id, confirmation).await)?;
                args.output
                    .tell(format!("{id} will be deleted by `prepare --sweep`, or at the next start of {name}\n"));
            }
        }
        Ok(ExitCode::SUCCESS)
    })?
}

fn written(outcome: Outcome) -> Result<(), String> {
    match outcome {
        Outcome::Done => Ok(()),
        failed => Err(format!("failed to write ConfigMap {RESYNC_ORDERS}: {failed}")),
    }
}

fn list(pod: &PodView, orders: &Orders<'_>) -> Result<Vec<OldData>, String> {
    let Some(report) = pod.details.resync_report.as_ref().filter(|report| report.methods.is_some()) else {
        let help = "wait until it has ended; if its image is 0.2.0, update that and delete the pod";
        return Err(format!("{PREPARE_CONTAINER} of {} has not listed its old data: {help}", pod.name));
    };
    let with_confirmation = |old: &OldData| {
        let confirmed = orders.find_confirmation(&old.id).map(|confirmation| confirmation.delete_after);
        OldData { delete_after: confirmed.or(old.delete_after), ..old.clone() }
    };
    Ok(report.old_data.iter().map(with_confirmation).collect())
}

fn describe(pod: &PodView, kept: &[OldData]) -> String {
    let time = |seconds: Option<i64>| Timestamp::from_second(seconds?).ok();
    let row = |old: &OldData| {
        let fate =
            time(old.delete_after).map_or("kept until you delete them".into(), |at| format!("deleted after {at}"));
        let origin = old.size.zip(time(old.since)).map(|(size, at)| format!("{size}, set aside at {at}, "));
        format!("{}: {}{fate}\n", line(&old.id), origin.unwrap_or_default())
    };
    if kept.is_empty() { format!("{} has no old data\n", pod.name) } else { kept.iter().map(row).collect() }
}

/// An id is taken on trust only from a pod without a list: a mistyped one would cost a restart.
fn choose(args: &Args, pod: &PodView, orders: &Orders<'_>) -> Result<String, String> {
    let kept = match (list(pod, orders), &args.id) {
        (Err(_), Some(id)) => return Ok(id.clone()),
        (kept, _) => kept?,
    };
    let fitting: Vec<_> = kept.iter().filter(|old| args.id.as_ref().is_none_or(|id| *id == old.id)).collect();
    match fitting[..] {
        [only] => Ok(only.id.clone()),
        _ if kept.is_empty() => Err(describe(pod, &kept).trim_end().into()),
        _ => Err(format!("choose with --id; {}", describe(pod, &kept).trim_end().replace('\n', "; "))),
    }
}

async fn restore(args: &Args, client: &Client, pod: &PodView, orders: &Orders<'_>) -> Result<ExitCode, CliError> {
    let (name, wanted, now) = (&pod.name, choose(args, pod, orders)?, Timestamp::now());
    if pod.owner.is_none() {
        return Err(format!("pod {name} has no controller that would recreate it").into());
    }
    let id = format!("restore-{}", now.as_millisecond());
    let order = ResyncOrder::to_put_back(id.clone(), wanted.clone(), now.as_second() + VALID_FOR);
    written(orders.give(name, &order).await)?;
    // A disruption budget would also hold a pod that serves nothing.
    let method = if pod.ready { RestartMethod::Eviction } else { RestartMethod::Delete };
    let mut removal = cluster::restart(client, &RestartOrder::of(pod, method)).await;
    // The status of a pod that crashes changes all the time.
    for _ in 0..3 {
        if matches!(removal, Outcome::Moved(_))
            && let Ok(Some(current)) = cluster::read_pod(client, &pod.namespace, name).await
            && current.uid == pod.uid
        {
            let method = if current.ready { RestartMethod::Eviction } else { method };
            removal = cluster::restart(client, &RestartOrder::of(&current, method)).await;
        }
    }
    if !matches!(removal, Outcome::Done | Outcome::Gone) {
        let help = "the old data return if you delete it within an hour";
        return Err(format!("failed to remove pod {name}: {removal}; {help}").into());
    }
    args.output.tell(format!("{name} restarts with the old data {wanted}\n"));
    if args.waiting.is_declined() {
        return Ok(ExitCode::SUCCESS);
    }
    let failure = timeout(args.waiting.timeout_or(WAITS_FOR), wait_for_report(client, pod, &id)).await;
    if let Some(why) = failure.unwrap_or_else(|_| Some("it has not reported in time: look at the pod".into())) {
        warn(&format!("{PREPARE_CONTAINER} of {name}: {}", line(&why)));
        return Ok(ExitCode::from(1));
    }
    args.output.tell(format!(
        "the old data are back, and what they replace is kept as {id}\n\
         Mainstay does not resync {name} in place for an hour; for longer, set spec.guard.pause in its policy\n"
    ));
    Ok(ExitCode::SUCCESS)
}

/// Returns why the order has failed.
async fn wait_for_report(client: &Client, former: &PodView, id: &str) -> Option<String> {
    let _progress = Progress::show(format!("waiting for {}", former.name));
    loop {
        let pod = cluster::read_pod(client, &former.namespace, &former.name).await.ok().flatten();
        match pod.filter(|pod| pod.uid != former.uid).and_then(|pod| pod.details.resync_report.clone()) {
            Some(report) if report.id == id => return report.failure,
            Some(_) => return Some("it has not seen the order: delete the pod once more".into()),
            None => sleep(Duration::from_millis(500)).await,
        }
    }
}
