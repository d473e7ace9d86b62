//! `mainstay protect`: prints a failover group for a validator. It changes nothing, and reads no Secret.

use std::{collections::BTreeSet, process::ExitCode};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use kube::Client;
use mainstay_core::client::items;
use mainstay_discovery::protect::{Choices, Keys, Sites, Software, Statement, Validator, protect};
use serde_json::{Value, json};

use super::{
    discover::{
        connections::Connections,
        manifests,
        objects::{self, OWN},
        parse_namespace,
    },
    failure::{has_code, reading},
    namespaces::connect_in,
    output::{self, Output, to_list},
    terminal::{self, CliError, block_on, print_to_stderr, warn},
};

const KINDS: [(&str, &str, &str); 12] = [
    ("StatefulSet", "/apis/apps/v1", "statefulsets"),
    ("Deployment", "/apis/apps/v1", "deployments"),
    ("Pod", "/api/v1", "pods"),
    ("Service", "/api/v1", "services"),
    ("ConfigMap", "/api/v1", "configmaps"),
    ("PersistentVolumeClaim", "/api/v1", "persistentvolumeclaims"),
    ("NetworkPolicy", "/apis/networking.k8s.io/v1", "networkpolicies"),
    ("PodDisruptionBudget", "/apis/policy/v1", "poddisruptionbudgets"),
    ("Network", OWN, "networks"),
    ("NodeHealthPolicy", OWN, "nodehealthpolicies"),
    ("FailoverGroup", OWN, "failovergroups"),
    ("SigningIdentity", OWN, "signingidentities"),
];

const EDIT_A_COPY: &str = "Unless a reason says otherwise, the validator can stay as it is: make the changes in a copy of its manifests, and pass that and its Network with -f. \
    The members need any ConfigMap or Secret that you add.\n";

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The validator: statefulset/NAME or deployment/NAME; a name alone is that of a `StatefulSet`
    #[arg(value_parser = parse_workload)]
    workload: (&'static str, String),
    /// Its namespace; defaults to that of the current context, or of its manifest
    #[arg(long, short, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// Read manifests instead of a cluster: the workload, its `ConfigMap`s and its Network. They do not show what a webhook adds to the pod
    #[arg(long, short, value_name = "FILE", requires_all = ["image", "public_keys"])]
    filename: Vec<String>,
    /// For `CometBFT`: the Secret with `priv_validator_key.json`, unless the pod mounts or copies it as that file
    #[arg(long, value_name = "NAME")]
    key_secret: Option<String>,
    /// Your confirmation that a Secret of the pod has no validator key, and gives access to none; repeatable
    #[arg(long, value_name = "NAME")]
    other_secret: Vec<String>,
    /// Your confirmation of what no manifest shows; a refusal says which one it needs, and what that means; repeatable
    #[arg(long, value_name = "STATEMENT", value_delimiter = ',', value_parser = accept_statements())]
    confirm: Vec<Statement>,
    /// A file with all public keys, or - for stdin: for Ethereum, and for a node that cannot be asked
    #[arg(long, value_name = "FILE")]
    public_keys: Option<String>,
    /// The number of members
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(2..=8))]
    members: u8,
    /// For `CometBFT`: one member in each of these clusters, by their failover.site; the validator runs in the first
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_namespace, requires = "part", conflicts_with = "members")]
    sites: Vec<String>,
    /// Whose objects to print: those of one site, or of the `arbiter`
    #[arg(long = "for", value_name = "SITE", requires = "sites")]
    part: Option<String>,
    /// Its Network, if several could be
    #[arg(long, value_name = "NAME")]
    network: Option<String>,
    /// The image of the signer; defaults to that of the installed Mainstay
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    image: Option<String>,
    /// A further namespace whose pods may connect to the members, such as that of Prometheus, or with -f that of Mainstay unless it is `mainstay-system`; repeatable
    #[arg(long, value_name = "NAMESPACE", value_delimiter = ',', value_parser = parse_namespace)]
    allow_from: Vec<String>,
    /// Connect to the address of the pod instead of through the API server
    #[arg(long, conflicts_with = "filename")]
    direct: bool,
    /// What to print: manifests, or a List of the same
    #[arg(long, short, value_parser = output::accept(&[Output::Yaml, Output::Json]), default_value = "yaml")]
    output: Output,
}

fn parse_workload(text: &str) -> Result<(&'static str, String), &'static str> {
    let (kind, name) = text.split_once('/').unwrap_or(("sts", text));
    let kind = match kind.to_ascii_lowercase().trim_end_matches(".apps") {
        "sts" | "statefulset" | "statefulsets" => "StatefulSet",
        "deploy" | "deployment" | "deployments" => "Deployment",
        _ => return Err("write statefulset/NAME or deployment/NAME"),
    };
    Ok((kind, parse_namespace(name)?))
}

fn accept_statements() -> impl TypedValueParser<Value = Statement> {
    PossibleValuesParser::new(Statement::ALL.map(Statement::name))
        .try_map(|name| Statement::ALL.into_iter().find(|known| known.name() == name).ok_or("no such statement"))
}

/// Exit code 1: something is in the way.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    block_on(async {
        let (kind, name) = &args.workload;
        let (objects, namespace, client) = read_objects(args).await?;
        let validator = Validator::find(&objects, &namespace, kind, name)?;
        let keys = find_keys(args, &validator, client.clone()).await?;
        let installed = list_installed(client.as_ref()).await;
        let image = args.image.clone().map_or_else(|| find_image(&installed), Ok)?;
        let choices = Choices {
            image,
            own_namespaces: list_namespaces(&installed),
            allowed_namespaces: args.allow_from.clone(),
            members: args.members,
            sites: args.part.clone().map(|part| Sites { names: args.sites.clone(), part }),
            network: args.network.clone(),
            key_secret: args.key_secret.clone(),
            other_secrets: args.other_secret.clone(),
            confirmed: args.confirm.clone(),
        };
        let say = |title: &str, points: &[String]| {
            let lines: Vec<_> =
                points.iter().map(|point| format!("- {}\n", mainstay_core::signal::text::line(point))).collect();
            print_to_stderr(&format!("{title}\n{}", lines.concat()));
        };
        let protection = match protect(&validator, &keys, &choices) {
            Ok(protection) => protection,
            Err(obstacles) => {
                say(&format!("No group was printed for {name}. In the way:"), &obstacles);
                print_to_stderr(EDIT_A_COPY);
                return Ok(ExitCode::from(1));
            }
        };
        let list = to_list(protection.objects.iter().map(|(_, object)| object));
        args.output.print_manifests(&list, || protection.format_yaml())?;
        say(
            &format!(
                "Apply this while {name} goes on signing. `mainstay status -n {namespace}` then names each next step."
            ),
            &protection.notes,
        );
        Ok(ExitCode::SUCCESS)
    })?
}

/// With the namespace, and the cluster if they are from one.
async fn read_objects(args: &Args) -> Result<(Vec<Value>, String, Option<Client>), CliError> {
    if !args.filename.is_empty() {
        let all = manifests::read_objects(&args.filename)?;
        let own = all
            .iter()
            .find(|object| object["kind"] == args.workload.0 && object["metadata"]["name"] == args.workload.1);
        let namespace =
            args.namespace.as_deref().or_else(|| own?["metadata"]["namespace"].as_str()).unwrap_or("default");
        let namespace = parse_namespace(namespace).map_err(|why| format!("metadata.namespace: {why}"))?;
        return Ok((all, namespace, None));
    }
    let failed = &reading("the cluster");
    let (client, namespace) = connect_in(args.namespace.as_deref()).await.map_err(failed)?;
    let mut all = Vec::new();
    for kind in KINDS {
        match objects::list(&client, kind, std::slice::from_ref(&namespace)).await {
            Err(error) if has_code(&error, 404) => {}
            listed => all.extend(listed.map_err(failed)?),
        }
    }
    Ok((all, namespace, Some(client)))
}

async fn find_keys(args: &Args, validator: &Validator<'_>, client: Option<Client>) -> Result<Keys, CliError> {
    if let Some(file) = &args.public_keys {
        let keys = Keys::parse(&terminal::read(file)?, validator.software);
        return Ok(keys.map_err(|why| format!("--public-keys {file}: {why}"))?);
    }
    if validator.software == Software::Lodestar {
        return Err("name all its keys with --public-keys FILE: `jq -r .pubkey keystore*.json` prints them".into());
    }
    let connections = Connections::new(client.filter(|_| !args.direct));
    let keys = validator.ask_for_key(&connections).await;
    Ok(keys.map_err(|why| {
        format!("the key of {} is unknown: {why}; try --direct, or name it with --public-keys", validator.name)
    })?)
}

/// The Deployments of Mainstay, as far as the user may see them.
async fn list_installed(client: Option<&Client>) -> Vec<Value> {
    let Some(client) = client else { return Vec::new() };
    let listed = objects::get(client, "/apis/apps/v1/deployments?labelSelector=app.kubernetes.io/name%3Dmainstay");
    items(&listed.await.unwrap_or_default()["items"]).to_vec()
}

fn list_namespaces(installed: &[Value]) -> Vec<String> {
    let found: BTreeSet<_> = installed.iter().filter_map(|own| own["metadata"]["namespace"].as_str()).collect();
    if found.is_empty() { vec!["mainstay-system".into()] } else { found.into_iter().map(Into::into).collect() }
}

fn find_image(installed: &[Value]) -> Result<String, String> {
    let operators = installed.iter().map(|deployment| &deployment["spec"]["template"]["spec"]["containers"][0]);
    // Anyone can label a Deployment, and this image gets the key: so all have to agree.
    let images: BTreeSet<_> = operators.clone().filter_map(|container| container["image"].as_str()).collect();
    let image = images
        .first()
        .filter(|_| images.len() == 1)
        .ok_or("found no single image of an installed Mainstay: name that of the signer with --image")?;
    if !operators.into_iter().any(|container| items(&container["args"]).contains(&json!("--failover"))) {
        warn("Mainstay serves no failover groups: upgrade its chart with --set failover.enabled=true");
    }
    Ok((*image).to_owned())
}
