//! Quotes the logs of the pods that do not work. It reads them with the user's own rights, because no object has a line.

use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client, ResourceExt as _};
use mainstay_core::{
    cause::{LogEnd, LoggedCause},
    signal::{
        Mono,
        log::{Log, Quote, UsualLines},
        text::line,
    },
};
use mainstay_operator::cluster::read_log;
use mainstay_resources::NodeHealthPolicy;
use serde_json::json;

use super::Explanation;
use crate::cli::{selection, terminal::CliError};

/// Of each policy.
const MOST_PODS: usize = 3;
const DAY_IN_SECONDS: u64 = 86_400;

/// `only`: the pod that the user has asked about.
pub(super) async fn add_quotes(
    explanation: &mut Explanation,
    client: &Client,
    policy: &NodeHealthPolicy,
    only: Option<&str>,
) {
    let pods = Api::<Pod>::namespaced(client.clone(), &policy.namespace().unwrap_or_default());
    let incidents =
        policy.status.iter().flat_map(|status| &status.incidents).filter(|incident| !incident.recovered);
    for name in incidents
        .flat_map(|incident| &incident.pods)
        .filter(|name| only.is_none_or(|only| only == *name))
        .take(MOST_PODS)
    {
        if !explanation.data["logs"][name].is_null() {
            continue;
        }
        let text = match read_quote(client, &pods, name).await {
            Ok(None) => continue,
            Ok(Some(quote)) => {
                explanation.data["logs"][name] = json!(quote.lines());
                quote.to_text(&line(name))
            }
            Err(error) => line(&format!("Log of {name}: {error}")),
        };
        explanation.text.extend(["\n", &text, "\n"]);
    }
}

async fn read_quote(client: &Client, pods: &Api<Pod>, name: &str) -> Result<Option<Quote>, CliError> {
    let Some(pod) = pods.get_opt(name).await.map_err(|error| error.to_string())? else { return Ok(None) };
    let pod = selection::to_view(&pod)?;
    let containers = &pod.details.containers;
    let crashed = pod.find_crashing_container().filter(|_| !pod.was_ready);
    let Some(container) = crashed.or(containers.first().filter(|_| !pod.is_pending())) else { return Ok(None) };
    let end = crashed.map_or(LogEnd::Running, |container| LogEnd::of_exit(container.exit_code));
    let is_previous = crashed.is_some() && container.running_since.is_some();
    let text = read_log(client, &pod, &container.name, is_previous, DAY_IN_SECONDS)
        .await
        .map_err(|error| error.to_string())?;
    let log = Log::read(&text, end == LogEnd::Failed, &UsualLines::default());
    Ok(log.quote(LoggedCause::find(&text, &log, end, &[], Mono(0)).and_then(|found| found.words).as_deref()))
}
