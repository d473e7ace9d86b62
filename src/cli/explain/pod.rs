//! Explains why the policies that select a pod act on it, or do not.

use std::fmt::Write as _;

use k8s_openapi::api::core::v1::Pod;
use kube::{Client, ResourceExt};
use mainstay_analysis::format::count;
use mainstay_resources::IGNORE;
use serde_json::json;

use super::{Explanation, live};
use crate::cli::{
    failure::reading,
    program,
    selection::{self, Selection},
    terminal::CliError,
};

pub async fn explain(client: &Client, pod: &Pod, style: live::Style) -> Result<Explanation, CliError> {
    let (name, namespace) = (pod.name_any(), pod.namespace().unwrap_or_default());
    let selection = selection::find_policies(client, pod).await.map_err(reading("the policies"))?;
    let notes = list_notes(pod, &selection)?;
    let policies = live::gather(client, Some(&namespace), selection.selecting).await?;
    let mut text = format!("pod {name} is selected by {}\n", count(policies.len(), "policy", "policies"));
    for note in &notes {
        let _ = writeln!(text, "  {note}");
    }
    for found in &policies {
        let _ = write!(text, "\n{}", live::explain_for_pod(found, &name, style));
    }
    let data = json!({
        "kind": "Pod", "namespace": namespace, "name": name, "notes": notes,
        "policies": policies.iter().map(|found| live::to_data(found, Some(&name), style.now)).collect::<Vec<_>>(),
    });
    let mut explanation = Explanation { namespace, text, data, is_unwatched: policies.is_empty() };
    for found in &policies {
        super::logs::add_quotes(&mut explanation, client, &found.policy, Some(&name)).await;
    }
    Ok(explanation)
}

/// What no status says while the pod is healthy, or not watched at all.
fn list_notes(pod: &Pod, selection: &Selection) -> Result<Vec<String>, CliError> {
    let mut notes = Vec::new();
    if selection.selecting.is_empty() {
        let labels: Vec<_> = pod.labels().iter().map(|(key, value)| format!("{key}={value}")).collect();
        notes.push(format!("Mainstay does not watch it; its labels are [{}]", labels.join(",")));
        for policy in &selection.others {
            let selector = selection::parse_selector(policy).map_or_else(|| "nothing".into(), |of| of.to_string());
            notes.push(format!("policy {} selects {selector}", policy.name_any()));
        }
        let namespace = pod.namespace().unwrap_or_default();
        notes.push(format!("`{} discover -n {namespace}` proposes policies", program::name()));
        return Ok(notes);
    }
    let view = selection::to_view(pod)?;
    if view.ignored {
        notes.push(format!("it opted out with {IGNORE}: it is observed, and never touched"));
    }
    if view.owner.is_none() {
        notes.push("it has no controller that would recreate it: it is never restarted".into());
    }
    if selection.selecting.iter().filter(|policy| policy.spec.mode.acts()).count() > 1 {
        notes.push("several of them could act: only the one with the highest priority does".into());
    }
    Ok(notes)
}
