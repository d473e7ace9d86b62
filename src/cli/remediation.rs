//! A `NodeRemediation` for the commands that name one: reads it, describes it, and follows it to its end.

use std::{fmt::Write as _, process::ExitCode, time::Duration};

use kube::{Api, Client, ResourceExt};
use mainstay_analysis::incidents::History;
use mainstay_core::{
    plan::{RecordedEvidence, Step},
    signal::text::line,
};
use mainstay_resources::{NodeRemediation, Phase};

use super::{
    api_server::ClusterChoice,
    colour::{Page, Tone},
    namespaces::connect_in,
    output::Output,
    program,
    terminal::{CliError, in_lines},
    wait::{self, End, Limits, Stage, Waiting},
};

/// Longer than the presets give a restart.
const TO_END: Duration = Duration::from_mins(15);
/// The operator looks for approvals every five seconds.
const TO_BEGIN: Duration = Duration::from_secs(15);

/// Connects, and reads it. The namespace defaults to that of the context.
pub async fn read(name: &str, namespace: Option<&str>) -> Result<(Client, NodeRemediation), CliError> {
    let (client, namespace) = connect_in(namespace).await?;
    let object = Api::namespaced(client.clone(), &namespace).get_opt(name).await?;
    let absent =
        format!("there is no remediation {name} in namespace {namespace}: `kubectl get nrem -A` lists them");
    Ok((client, object.ok_or(absent)?))
}

/// The step, its target and the reason.
pub fn describe(object: &NodeRemediation) -> String {
    let object = in_lines(object.clone());
    let spec = &object.spec;
    let status = object.status.clone().unwrap_or_default();
    let mut text = format!(
        "{} of pod {} (attempt {}), for policy {}, requested by {}\n  {:?}: {}\n",
        Step::of(&spec.action).name(),
        spec.target.pod,
        spec.attempt,
        spec.policy.name,
        spec.requested_by,
        status.phase,
        status.message
    );
    if let Some(details) = (Step::of(&spec.action).spec().describe)(&spec.action) {
        let _ = writeln!(text, "  {details}; network {}", spec.network);
    }
    let account = History::describe_step(&object, []).account;
    for (heading, part) in [("Effect", account.effect.clone()), ("Cause", account.describe_cause())] {
        if !part.is_empty() {
            let _ = writeln!(text, "  {heading}: {}", line(&part));
        }
    }
    text
}

/// What the recorded decision was based on.
pub fn list_evidence(object: &NodeRemediation) -> Vec<String> {
    in_lines(RecordedEvidence::of(&object.spec.decision).list_details())
}

/// A command line about it, for the same cluster.
pub fn format_command(command: &str, object: &NodeRemediation) -> String {
    let (name, namespace) = (object.name_any(), object.namespace().unwrap_or_default());
    let flags = ClusterChoice::current().format_flags();
    format!("{} {command} nrem/{name} -n {namespace}{flags}", program::name())
}

/// What the user has just done with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deed {
    Requested,
    /// With the number of approvals that are known to be missing.
    Approved(usize),
    Rejected,
}

/// Reports how it ends. Unless the user demands a result, it is no failure that others have yet to approve it, that no
/// operator runs, or that it takes long: the command has recorded what it was asked to.
pub async fn follow(
    client: Client,
    mut object: NodeRemediation,
    deed: Deed,
    waiting: &Waiting,
    output: Output,
) -> Result<ExitCode, CliError> {
    let mut is_success = true;
    if !waiting.is_declined() {
        let api = Api::namespaced(client, &object.namespace().unwrap_or_default());
        let (name, is_demanded) = (object.name_any(), waiting.is_demanded());
        let limits = Limits { to_end: waiting.timeout_or(TO_END), to_begin: (!is_demanded).then_some(TO_BEGIN) };
        let assess = |read| {
            object = read;
            (find_stage(&object, deed, is_demanded), describe_phase(&object, deed))
        };
        let say = |line: &str| output.tell(Page::by_line(line, tone_of));
        is_success = match wait::follow((&api, &name), limits, assess, say).await {
            End::Succeeded => true,
            End::Failed => false,
            End::Open(why) => {
                output.tell(format!("{why}: {}\n", advise(&object, deed)));
                !is_demanded
            }
        };
    }
    output.print(&object, String::new)?;
    Ok(ExitCode::from(u8::from(!is_success)))
}

fn find_stage(object: &NodeRemediation, deed: Deed, is_demanded: bool) -> Stage {
    match (object.phase(), deed) {
        (Phase::AwaitingApproval, Deed::Requested) if !is_demanded => {
            Stage::Ended(End::Open("it is not approved yet".into()))
        }
        (Phase::AwaitingApproval, Deed::Approved(missing @ 1..)) if !is_demanded => {
            Stage::Ended(End::Open(format!("approvals still missing: {missing}")))
        }
        (Phase::Pending | Phase::AwaitingApproval, _) => Stage::NotBegun,
        (Phase::Acting | Phase::Verifying, _) => Stage::Running,
        (Phase::DryRun, _)
        | (Phase::Withdrawn | Phase::Superseded, Deed::Rejected)
        | (Phase::Succeeded, Deed::Requested | Deed::Approved(_)) => Stage::Ended(End::Succeeded),
        (Phase::Succeeded | Phase::Failed | Phase::Withdrawn | Phase::Superseded, _) => Stage::Ended(End::Failed),
    }
}

fn describe_phase(object: &NodeRemediation, deed: Deed) -> Option<String> {
    let status = object.status.as_ref()?;
    // The message counts the approvals only once, before the user's own.
    let is_known =
        status.phase == Phase::Pending || (status.phase == Phase::AwaitingApproval && deed != Deed::Requested);
    (!is_known).then(|| format!("{:?} ({}): {}", status.phase, status.reason, status.message))
}

fn tone_of(line: &str) -> Tone {
    match line.split(' ').next() {
        Some("Succeeded") => Tone::Good,
        Some("Failed" | "Withdrawn" | "Superseded") => Tone::Bad,
        _ => Tone::Plain,
    }
}

fn advise(object: &NodeRemediation, deed: Deed) -> String {
    let see = format!("see `{}`", format_command("explain", object));
    let is_running = format!("`{} status` shows whether the operator runs", program::name());
    match (object.phase(), deed) {
        (Phase::AwaitingApproval, Deed::Requested | Deed::Approved(1..)) => {
            format!("another user has to run `{}`", format_command("approve", object))
        }
        (Phase::AwaitingApproval, Deed::Approved(_)) => format!("it may need more approvals; {is_running}; {see}"),
        (Phase::Pending | Phase::AwaitingApproval, _) => format!("it stays recorded; {is_running}; {see}"),
        _ => format!("it goes on; {see}"),
    }
}
