//! `mainstay discover`: finds blockchain software in a cluster or in manifests, and prints Networks and policies for it.

pub(super) mod connections;
pub(super) mod manifests;
pub(super) mod objects;
mod services;

use std::process::ExitCode;

use connections::Connections;
use futures::{StreamExt as _, stream};
use mainstay_core::signal::text::line;
use mainstay_discovery::{
    Inventory, Options, Proposal, Proxies, Reference, Workload, examine, examine_without_ports, propose,
};

use super::{
    api_server,
    failure::reading,
    output::{self, Output, to_list},
    progress::Progress,
    terminal::{CliError, block_on, print, print_to_stderr, warn},
};

/// Each has at most four connections.
const WORKLOADS_AT_ONCE: usize = 8;

#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools)]
pub struct Args {
    /// Read rendered manifests instead of a cluster: files, folders, or - for stdin
    #[arg(value_name = "FILE", conflicts_with = "direct")]
    files: Vec<String>,
    /// The same, as kubectl takes it
    #[arg(long, short, value_name = "FILE", conflicts_with = "direct")]
    filename: Vec<String>,
    /// Look only at these namespaces; for manifests, the namespace of those that have none
    #[arg(long, short, value_delimiter = ',', value_parser = parse_namespace)]
    namespace: Vec<String>,
    /// Look at all namespaces, or fail. Without it, a user who may not list them gets that of the context
    #[arg(long, short = 'A', conflicts_with = "namespace")]
    all_namespaces: bool,
    /// Look only at workloads whose pods have these labels
    #[arg(long, short = 'l', value_name = "KEY=VALUE", value_delimiter = ',', value_parser = parse_label)]
    selector: Vec<(String, String)>,
    /// Connect to the addresses of the pods, where this machine reaches them, instead of through the API server
    #[arg(long)]
    direct: bool,
    /// Connect to no pod, and only guess
    #[arg(long, conflicts_with = "direct")]
    no_connect: bool,
    /// Also print the Networks and policies that exist already. Applying them would reset those to mode Observe
    #[arg(long)]
    include_existing: bool,
    /// A node outside the cluster whose head is compared with yours; may be repeated. NETWORK= can be left out if there is one chain
    #[arg(long, value_name = "NETWORK=URL")]
    reference: Vec<String>,
    /// Print your Services instead, changed so that failing pods leave them, for `kubectl replace`. It waits up to a minute until Mainstay has labelled their pods
    #[arg(long, conflicts_with_all = ["files", "filename", "reference", "include_existing", "direct"])]
    services: bool,
    /// Print that change as a Kustomize component to commit, which no later apply undoes. It reads the cluster. Without an admission policy it also labels the pod templates, which restarts their pods
    #[arg(long, conflicts_with_all = ["files", "filename", "reference", "include_existing", "direct", "services", "proxy"])]
    patches: bool,
    /// Print a proxy for each workload that is re-routed instead. It repeats failed reads, and closes connections to a pod that has left
    #[arg(long, conflicts_with_all = ["services", "reference", "include_existing"])]
    proxy: bool,
    /// What to print: manifests with a comment on each guess, or a List of the same
    #[arg(long, short, value_parser = output::accept(&[Output::Yaml, Output::Json]), default_value = "yaml")]
    output: Output,
}

pub(super) fn parse_namespace(text: &str) -> Result<String, &'static str> {
    let is_name = (1..=63).contains(&text.len())
        && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        && text.trim_matches('-') == text;
    is_name.then(|| text.to_owned()).ok_or("write at most 63 lower-case letters, digits and dashes")
}

fn parse_label(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').filter(|(key, _)| !key.ends_with('!')).ok_or("write KEY=VALUE")?;
    Ok((key.trim().to_owned(), value.trim_start_matches('=').trim().to_owned()))
}

/// Exit code 0: something was found; 1: nothing.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if args.services || args.patches {
        return block_on(services::print_services(args))?;
    }
    let references =
        args.reference.iter().map(|text| Reference::parse(text).map_err(|why| format!("--reference: {why}")));
    let options =
        &Options { includes_existing: args.include_existing, references: references.collect::<Result<_, _>>()? };
    let paths = [&args.files[..], &args.filename].concat();
    let proposal = if paths.is_empty() {
        block_on(discover_in_cluster(args, options))??
    } else {
        discover_in_files(args, options, &paths)?
    };
    if args.proxy {
        return print_proxies(&proposal.proxies, args.output);
    }
    args.output.print_manifests(&proposal.to_list(), || proposal.format_yaml())?;
    print_to_stderr(&proposal.format_table());
    if !proposal.has_findings() {
        warn(
            "found no blockchain node, signer, relayer or oracle: check the namespace, and that the pods declare their ports",
        );
    }
    Ok(ExitCode::from(u8::from(!proposal.has_findings())))
}

fn print_proxies(proxies: &Proxies, output: Output) -> Result<ExitCode, CliError> {
    output
        .print_manifests(&to_list(proxies.objects.iter().map(|(_, object)| object)), || proxies.format_yaml())?;
    for note in &proxies.notes {
        warn(&line(note));
    }
    if proxies.objects.is_empty() && proxies.notes.is_empty() {
        warn("found no workload with two or more full nodes: `mainstay discover` shows the roles that it finds");
    }
    Ok(ExitCode::from(u8::from(proxies.objects.is_empty())))
}

fn select<'a>(inventory: &'a Inventory, args: &Args) -> Vec<&'a Workload> {
    let is_wanted = |workload: &&Workload| {
        let namespace = &workload.namespace;
        workload.has_labels(&args.selector)
            && (args.namespace.contains(namespace)
                || (args.namespace.is_empty() && !namespace.starts_with("kube-")))
    };
    inventory.workloads.iter().filter(is_wanted).collect()
}

fn discover_in_files(args: &Args, options: &Options, paths: &[String]) -> Result<Proposal, CliError> {
    let objects = manifests::read_objects(paths)?;
    let inventory = Inventory::of(objects, args.namespace.first().map_or("default", String::as_str));
    // Here `-n` names the namespace of manifests without one, and hides no others.
    let workloads = inventory.workloads.iter().filter(|workload| workload.has_labels(&args.selector));
    Ok(propose(&inventory, workloads.map(examine_without_ports).collect(), options)?)
}

async fn discover_in_cluster(args: &Args, options: &Options) -> Result<Proposal, CliError> {
    let progress = Progress::show("reading the workloads".into());
    let failed = &reading("the cluster");
    let cluster = api_server::connect(None).await.map_err(failed)?;
    // Without them, a proxy would open nodes that they close.
    let required: &[_] = if args.proxy { &["NetworkPolicy"] } else { &[] };
    let inventory =
        objects::read_inventory(&cluster, &args.namespace, args.all_namespaces, required).await.map_err(failed)?;
    let workloads = select(&inventory, args);
    if args.no_connect {
        return Ok(propose(&inventory, workloads.into_iter().map(examine_without_ports).collect(), options)?);
    }
    let connections = Connections::new((!args.direct).then_some(cluster.client));
    let asked = stream::iter(&workloads)
        .map(|workload| examine(workload, &connections))
        .buffer_unordered(WORKLOADS_AT_ONCE);
    let asked = asked.enumerate().map(|(done, examined)| {
        progress.update(format!("asking the pods: {} of {} workloads", done + 1, workloads.len()));
        examined
    });
    let examined = asked.collect().await;
    drop(progress);
    if let Some(failure) = connections.into_failure() {
        warn(&failure);
    }
    Ok(propose(&inventory, examined, options)?)
}
