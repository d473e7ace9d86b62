//! `mainstay explain`: the policies of files with every default filled in, or what happens to an object in the cluster.

mod experimental;
mod files;
pub mod live;
mod logs;
mod pod;
mod step;

use std::{fmt::Debug, process::ExitCode};

use k8s_openapi::api::core::v1::Pod;
use kube::{Client, Resource, api::ListParams, core::NamespaceResourceScope};
use mainstay_resources::{Family, NodeHealthPolicy, NodeRemediation};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{
    colour::{Page, Tone},
    failure::reading,
    files::Filenames,
    namespaces::{connect_in, scope_api},
    object_name::{ObjectName, parse_name},
    output::{self, Output},
    terminal::{CliError, block_on, in_lines},
};

/// Arguments of `mainstay explain`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Files or folders with policies and their networks, `-` for stdin; or in the cluster nhp/NAME, pod/NAME, nrem/NAME,
    /// or nhp for all policies
    #[arg(required_unless_present = "filenames", value_name = "PATH|KIND/NAME")]
    subject: Vec<String>,
    #[command(flatten)]
    filenames: Filenames,
    /// Namespace of an object in the cluster; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    /// Look for the object in all namespaces
    #[arg(long, short = 'A')]
    all_namespaces: bool,
    /// Show only this target of a policy in the cluster
    #[arg(long, value_name = "POD")]
    target: Option<String>,
    /// Family of the policy's network, if no file contains that network
    #[arg(long, value_parser = super::family::family)]
    family: Option<Family>,
    /// Of objects in the cluster, also print the rules, the attempts and every guard, by their names
    #[arg(long, short)]
    verbose: bool,
    /// What to print. Of files, YAML and JSON are the same policies with every value written out
    #[arg(long, short, default_value = "text", ignore_case = true)]
    #[arg(value_parser = output::accept(&[Output::Text, Output::Yaml, Output::Json]))]
    output: Output,
}

/// Of one object in the cluster.
struct Explanation {
    namespace: String,
    text: String,
    data: Value,
    /// Whether it is a pod that no policy selects.
    is_unwatched: bool,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let object = if args.filenames.is_empty() { ObjectName::recognise(&args.subject)? } else { None };
    let Some(object) = object else {
        return files::explain(&args.filenames.read_with(&args.subject)?, args.family, args.output);
    };
    let explanations = block_on(explain_in_cluster(args, object))??;
    let data = json!({"items": explanations.iter().map(|of| &of.data).collect::<Vec<_>>()});
    args.output.print(&data, || {
        let place = |of: &Explanation| {
            if args.all_namespaces { format!("namespace {}\n", of.namespace) } else { String::new() }
        };
        let texts: Vec<_> = explanations.iter().map(|of| place(of) + &of.text).collect();
        highlight(&texts.join("\n"))
    })?;
    Ok(ExitCode::from(u8::from(explanations.iter().all(|of| of.is_unwatched))))
}

async fn explain_in_cluster(args: &Args, object: ObjectName) -> Result<Vec<Explanation>, CliError> {
    let (is_pod, is_step) = (object.is::<Pod>(), object.is::<NodeRemediation>());
    let name = if is_pod {
        Some(object.into_name_of::<Pod>()?)
    } else if is_step {
        Some(object.into_name_of::<NodeRemediation>()?)
    } else if object.is::<NodeHealthPolicy>() {
        object.name
    } else {
        let advice = "name files, nhp/NAME, pod/NAME or nrem/NAME, or use `kubectl describe`";
        return Err(format!("a {} cannot be explained: {advice}", object.kind).into());
    };
    let target = args.target.clone().map(|pod| parse_name::<Pod>(&[pod])).transpose()?;
    let connected = connect_in(args.namespace.as_deref()).await;
    let (client, namespace) = &connected.map_err(reading("the configuration of the cluster"))?;
    let namespace = (!args.all_namespaces).then_some(namespace.as_str());
    let (mut explanations, style) =
        (Vec::new(), live::Style { now: jiff::Timestamp::now(), is_verbose: args.verbose });
    if is_pod {
        for pod in find_objects(client, namespace, name.as_deref()).await? {
            explanations.push(pod::explain(client, &pod, style).await?);
        }
    } else if is_step {
        let found = find_objects(client, namespace, name.as_deref()).await?;
        explanations.extend(found.iter().map(|object| step::explain(object, args.verbose)));
    } else {
        let policies = find_objects(client, namespace, name.as_deref()).await?;
        for found in live::gather(client, namespace, policies).await? {
            let mut explanation = Explanation {
                namespace: found.policy.metadata.namespace.clone().unwrap_or_default(),
                text: live::explain(&found, target.as_deref(), style)?,
                data: live::to_data(&found, target.as_deref(), style.now),
                is_unwatched: false,
            };
            logs::add_quotes(&mut explanation, client, &found.policy, target.as_deref()).await;
            explanations.push(explanation);
        }
    }
    Ok(explanations)
}

/// At least one: those of this name, or all; in one namespace, or in all.
async fn find_objects<K>(client: &Client, namespace: Option<&str>, name: Option<&str>) -> Result<Vec<K>, String>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + Debug + Serialize + DeserializeOwned,
{
    let (api, kind) = (scope_api::<K>(client, namespace), K::kind(&()));
    let found = if let (Some(_), Some(name)) = (namespace, name) {
        // This needs no permission to list.
        api.get_opt(name).await.map(Vec::from_iter)
    } else {
        let field_selector = name.map(|name| format!("metadata.name={name}"));
        api.list(&ListParams { field_selector, ..ListParams::default() }).await.map(|list| list.items)
    };
    let found = found.map_err(reading(&format!("the {kind}")))?;
    if found.is_empty() {
        let what = name.map_or_else(|| kind.to_string(), |name| format!("{kind} {name}"));
        let place = namespace.map_or_else(|| "any namespace".into(), |name| format!("namespace {name}"));
        return Err(format!("no {what} in {place}: kubectl get {} -A lists them", K::plural(&())));
    }
    Ok(found.into_iter().map(in_lines).collect())
}

/// Headings, and the guards that block a step.
pub fn highlight(text: &str) -> Page {
    Page::by_line(text, |line| {
        if line.contains(" BLOCKS: ") || line.contains("  act now: ") {
            Tone::Warning
        } else if line.starts_with(char::is_whitespace) {
            Tone::Plain
        } else {
            Tone::Heading
        }
    })
}
