//! `mainstay version`: of this program, and of the operators in the cluster.

use std::{collections::BTreeMap, process::ExitCode};

use k8s_openapi::api::{
    apps::v1::Deployment,
    core::v1::{Pod, PodSpec},
};
use kube::{Client, api::ListParams, core::ObjectMeta};
use mainstay_core::signal::text::line;
use mainstay_operator::cluster::clients::DEADLINE;
use serde::Serialize;
use serde_json::json;

use super::{
    api_server,
    failure::has_code,
    namespaces::{NamespaceFilter, scope_api},
    output::{self, Output},
    stop::OPERATOR_SELECTOR,
    terminal::{CliError, block_on, print, warn},
};

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// Where the manual installs it.
const USUAL_NAMESPACE: &str = "mainstay-system";

#[derive(Debug, clap::Args)]
pub struct Args {
    /// Only the version of this program; needs no cluster
    #[arg(long)]
    client: bool,
    #[command(flatten)]
    filter: NamespaceFilter,
    /// What to print
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

/// The pods of one installation that have the same image. During an upgrade there are two of these.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
struct Operator {
    namespace: String,
    release: String,
    version: Option<String>,
    image: String,
    running_pods: usize,
}

/// Exit code 0 also without an operator: the command is the first test of a download.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let mut data = json!({"client": {"version": VERSION}});
    if !args.output.is_data() {
        print(&format!("client:   {VERSION}\n"))?;
    }
    let mut operators = Vec::new();
    if !args.client {
        match block_on(find_operators(args.filter.namespace()))? {
            Ok(found) => operators = found,
            Err(why) => {
                warn(&line(&format!("the operator's version is unknown: {why}")));
                data["error"] = why.into();
            }
        }
        data["operators"] = json!(operators);
    }
    args.output.print(&data, || operators.iter().map(describe).collect::<String>())?;
    for Operator { namespace, version, .. } in &operators {
        if let Some(version) = version.as_ref().filter(|version| *version != VERSION) {
            warn(&line(&format!(
                "the operator in {namespace} is {version}, and this client {VERSION}: install the same version, or \
                 `check`, `explain` and `request` may use other fields and defaults than the operator"
            )));
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn describe(operator: &Operator) -> String {
    let Operator { namespace, release, version, image, running_pods } = operator;
    let version = version.as_deref().unwrap_or("unknown");
    line(&format!("operator: {version} ({namespace}/{release}, image {image}, running pods: {running_pods})"))
        + "\n"
}

async fn find_operators(namespace: Option<&str>) -> Result<Vec<Operator>, String> {
    let cluster = api_server::connect(Some(DEADLINE)).await.map_err(|error| api_server::reason(&error))?;
    let mut listed = list_operators(&cluster.client, namespace).await;
    if namespace.is_none() && listed.as_ref().is_err_and(|error| has_code(error, 403)) {
        for nearby in [cluster.namespace.as_str(), USUAL_NAMESPACE] {
            if let Ok(found) = list_operators(&cluster.client, Some(nearby)).await
                && !found.is_empty()
            {
                listed = Ok(found);
                break;
            }
        }
    }
    match listed {
        Ok(found) if found.is_empty() => {
            let place = namespace.map_or(cluster.url, |name| format!("namespace {name}"));
            Err(format!("{place} has no pod or Deployment with the labels {OPERATOR_SELECTOR}"))
        }
        Ok(found) => Ok(found),
        Err(error) if has_code(&error, 403) => {
            Err(format!("{}; name its namespace with --namespace", api_server::reason(&error)))
        }
        Err(error) => Err(api_server::reason(&error)),
    }
}

/// The pods say what runs. Without any, or without the permission, the Deployments say what is to run.
async fn list_operators(client: &Client, namespace: Option<&str>) -> kube::Result<Vec<Operator>> {
    let labelled = ListParams::default().labels(OPERATOR_SELECTOR);
    let pods = match scope_api::<Pod>(client, namespace).list(&labelled).await {
        Err(error) if has_code(&error, 403) => Vec::new(),
        listed => listed?.items,
    };
    let mut counts = BTreeMap::<Operator, usize>::new();
    for pod in &pods {
        let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
        // Evicted pods of earlier versions stay for a long time.
        if !matches!(phase, Some("Failed" | "Succeeded")) {
            *counts.entry(identify(&pod.metadata, pod.spec.as_ref())).or_default() +=
                usize::from(phase == Some("Running"));
        }
    }
    if counts.is_empty() {
        for deployment in scope_api::<Deployment>(client, namespace).list(&labelled).await? {
            let template = deployment.spec.template.spec.as_ref();
            let ready = deployment.status.as_ref().and_then(|status| status.ready_replicas).unwrap_or(0);
            *counts.entry(identify(&deployment.metadata, template)).or_default() +=
                usize::try_from(ready).unwrap_or(0);
        }
    }
    Ok(counts.into_iter().map(|(operator, running_pods)| Operator { running_pods, ..operator }).collect())
}

fn identify(metadata: &ObjectMeta, spec: Option<&PodSpec>) -> Operator {
    let label = |name: &str| metadata.labels.as_ref()?.get(name).cloned();
    let containers = spec.map_or(&[][..], |spec| &spec.containers);
    // A service mesh may put its own container first.
    let container = containers.iter().find(|container| container.name == "mainstay").or(containers.first());
    let image = container.and_then(|container| container.image.clone()).unwrap_or_default();
    Operator {
        namespace: metadata.namespace.clone().unwrap_or_default(),
        release: label("app.kubernetes.io/instance").unwrap_or_else(|| "mainstay".into()),
        // The label has the chart's version, which `image.tag` does not change.
        version: parse_tag(&image).or_else(|| label("app.kubernetes.io/version")),
        image,
        running_pods: 0,
    }
}

/// The tag of an image, if it is a version.
fn parse_tag(image: &str) -> Option<String> {
    let (_, tag) = image.split('@').next()?.rsplit('/').next()?.split_once(':')?;
    let version = tag.strip_prefix('v').unwrap_or(tag);
    let numbers: Vec<_> = version.split('-').next()?.split('.').map(str::parse::<u32>).collect();
    (numbers.len() == 3 && numbers.iter().all(Result::is_ok)).then(|| version.to_owned())
}
