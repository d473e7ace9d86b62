//! `mainstay probe`: queries one endpoint once or repeatedly, and prints its signals.

mod table;
#[cfg(test)]
mod tests;

use std::{net::Ipv6Addr, process::ExitCode, sync::Arc, time::Duration};

use mainstay_core::{
    policy::{ClientPlan, Reference, SYNC_PROGRESS, Source, SourceKind, preset},
    signal::{LatestValues, Signal, Unknown},
};
use mainstay_net::credential::{AllowedRequests, Credential, SecretHeader};
use mainstay_net::{Client, Clock, SystemClock, address::Reach};
use mainstay_resources::{
    Family,
    policy::{Exporter, PortName, Role},
};
use mainstay_telemetry::{AnySource, Expected, Source as _};
use reqwest::Url;

use super::{
    family::{family, find_variant, plain},
    output::{self, Output},
    terminal::{CliError, block_on, clear, print},
};

/// Arguments of `mainstay probe`.
#[derive(Debug, clap::Args)]
#[command(allow_missing_positional = true)]
pub struct Args {
    /// The kind of endpoint: FAMILY, FAMILY/ROLE, a client such as `bitcoin` or `horcrux`, or metrics/EXPORTER for a page of metrics. Families: `CometBFT`,
    /// `EthereumExecution`, `EthereumConsensus`, `Substrate`, `Solana`; roles: `FullNode`, `Sentry`, `Validator`,
    /// `Signer`, `Relayer`, `Oracle`; exporters: a family's name, `Hermes`, `Rly`, `Hyperlane`, `Chainlink`, `Pyth`,
    /// `Machine`, `EthereumValidator`
    #[arg(value_name = "FAMILY[/ROLE]", required_unless_present = "spec")]
    what: Option<String>,
    /// Its address, such as <http://10.0.0.7:26657>
    #[arg(value_name = "ADDRESS")]
    address: String,
    /// Query the sources of the policy in this file, which also has its Network, instead of those of a family
    #[arg(long, value_name = "FILE", conflicts_with_all = ["what", "vote_account"])]
    spec: Option<String>,
    /// The Cosmos REST API of the same node, such as <http://10.0.0.7:1317>
    #[arg(long, value_name = "ADDRESS")]
    rest: Option<String>,
    /// Refuse a node of any other chain id
    #[arg(long, value_name = "ID")]
    chain: Option<String>,
    /// A file with the value of the header Authorization, for a node that needs a password
    #[arg(long, value_name = "FILE")]
    authorization_file: Option<std::path::PathBuf>,
    /// Another header, with the file that has its value, such as x-api-key=key.txt; may be repeated
    #[arg(long, value_name = "NAME=FILE", value_parser = parse_header_file)]
    header_file: Vec<(http::HeaderName, std::path::PathBuf)>,
    /// The vote account of a Solana validator
    #[arg(long, value_name = "ADDRESS")]
    vote_account: Option<String>,
    /// Repeat the query, at this interval in seconds
    #[arg(long, short, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "2")]
    watch: Option<u64>,
    /// Timeout of a query in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 5)]
    timeout: u64,
    /// What to print; JSON and YAML have one document for each poll
    #[arg(long, short, default_value = "table", ignore_case = true)]
    #[arg(value_parser = output::accept(&[Output::Table, Output::Json, Output::Yaml]))]
    output: Output,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Subject {
    family: Family,
    source: Source,
    client: Option<Arc<ClientPlan>>,
    chain: Option<String>,
    /// Base address of the endpoint.
    base: String,
    /// Base address of the REST API.
    rest: Option<String>,
}

/// Exit code 0: the endpoint answered, for the right chain and with every value that `--spec` names; else 1.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let subjects = match &args.spec {
        Some(file) => specified(args, file)?,
        None => vec![subject(args)?],
    };
    // It runs as the caller, so it may connect wherever the caller may.
    let client = Client::new(Reach::Anywhere, &[])?;
    let authorization = args.authorization_file.clone().map(|file| (http::header::AUTHORIZATION, file));
    let files: Vec<_> = authorization.into_iter().chain(args.header_file.clone()).collect();
    let credentials = subjects.iter().filter(|_| !files.is_empty()).map(|subject| {
        Arc::new(Credential {
            name: "of the command line".into(),
            url: subject.base.parse().ok(),
            url_file: None,
            headers: files.iter().cloned().map(|(name, file)| SecretHeader { name, scheme: "", file }).collect(),
            allowed: AllowedRequests::for_clients(subject.client.iter().map(|client| &client.spec)),
        })
    });
    let client = client.with_credentials(credentials);
    block_on(watch(args, &subjects, &client))?
}

fn parse_header_file(text: &str) -> Result<(http::HeaderName, std::path::PathBuf), &'static str> {
    text.split_once('=')
        .filter(|(_, file)| !file.is_empty())
        .and_then(|(name, file)| Some((name.parse().ok()?, file.into())))
        .ok_or("write the name of a header and a file, such as x-api-key=key.txt")
}

async fn watch(args: &Args, subjects: &[Subject], client: &Client) -> Result<ExitCode, CliError> {
    let clock = SystemClock::start();
    // Values are kept between polls, for signals that are derived over time.
    let probe = |subject| Some((subject, source(subject, client)?, LatestValues::default()));
    let mut probes: Vec<_> = subjects.iter().filter_map(probe).collect();
    if probes.is_empty() {
        return Err("no source has a port to query: add one to spec.telemetry".into());
    }
    loop {
        let (mut answered, mut texts) = (true, Vec::new());
        for (subject, source, state) in &mut probes {
            let poll = source.poll(&clock, &[]).await;
            let silent = poll.whole(Signal::Reachable) == Some(0);
            answered &= poll.values.iter().any(|(_, value)| value.is_ok()) && !silent;
            // A node reports the progress of a sync only during one.
            let (kind, is_known) = (&subject.source.kind, |signal| poll.value(signal).is_some_and(Result::is_ok));
            answered &= kind.picks().iter().all(|pick| pick.signal == SYNC_PROGRESS || is_known(pick.signal));
            answered &= subject
                .source
                .list_requests()
                .iter()
                .all(|request| request.hash.is_none() || is_known(Signal::BlockHash));
            answered &= poll
                .reported
                .counters
                .iter()
                .all(|counter| counter.count.is_some() || counter.has_duties == Some(false));
            state.file(&poll, 0, u64::MAX);
            texts.push(if args.output.is_data() {
                args.output.format_in_stream(&table::json(subject, &poll, state, clock.mono(), clock.wall()))?
            } else {
                table::table(subject, &poll, state, clock.mono())
            });
        }
        let table = args.output == Output::Table;
        if args.watch.is_some() && table {
            clear()?;
        }
        print(&texts.join(if table { "\n" } else { "" }))?;
        let Some(seconds) = args.watch else {
            return Ok(if answered { ExitCode::SUCCESS } else { ExitCode::from(1) });
        };
        tokio::time::sleep(Duration::from_secs(seconds.max(1))).await;
    }
}

/// The sources of a policy that poll the node itself. A port in the address replaces theirs.
fn specified(args: &Args, file: &str) -> Result<Vec<Subject>, CliError> {
    let (policy, network) = super::spec::read(file)?;
    let (given, rest) = (address(&args.address)?, args.rest.as_deref().map(address).transpose()?);
    let chain = args.chain.clone().or(Some(network.chain_id));
    let mut subjects = Vec::new();
    for mut source in policy.sources {
        let base = match source.kind.port() {
            None => continue,
            Some(_) if !is_a_host_alone(&bracketed(&args.address)) => given.clone(),
            Some(PortName::Number(number)) => format!("{given}:{number}"),
            Some(PortName::Name(name)) => {
                return Err(format!("the port {name} is a name: add its number to the address").into());
            }
        };
        if let SourceKind::CometBft { rest: port, .. } = &mut source.kind {
            *port = rest.as_ref().map(|_| REST);
        }
        source.timeout = args.timeout.clamp(1, 60) * 1000;
        subjects.push(Subject {
            client: policy.client.clone(),
            family: network.family,
            source,
            chain: chain.clone(),
            base,
            rest: rest.clone(),
        });
    }
    Ok(subjects)
}

fn subject(args: &Args) -> Result<Subject, String> {
    let what = args.what.as_deref().unwrap_or_default();
    let (of, role) = what.split_once('/').unwrap_or((what, ""));
    let mut base = address(&args.address)?;
    let client = ClientPlan::shipped(of).ok().filter(|_| family(of).is_err());
    let of_client = client.as_ref().and_then(|client| {
        client.find_api_source().filter(|_| plain(role) != "validator").or_else(|| client.find_work_source())
    });
    let (family, mut source) = if let Some(source) = of_client {
        (Family::Other, source)
    } else if plain(of) == "metrics" {
        let reads = find_variant(role, &mainstay_core::signal::metrics::EXPORTERS)
            .map_err(|known| format!("unknown exporter: write metrics/ and one of {known}"))?;
        (Family::Other, page(&mut base, Some(reads)))
    } else {
        let family = family(of).map_err(|why| format!("{of}: {why}, or metrics, or a client such as bitcoin"))?;
        let role = if role.is_empty() { Ok(Role::FullNode) } else { find_variant(role, &ROLES) };
        let role = role.map_err(|known| format!("unknown role: write one of {known}"))?;
        let preset = preset(family, role).sources.into_iter().next();
        let source = preset
            .ok_or_else(|| format!("{what} cannot be probed: its preset names no source; use --spec FILE"))?;
        (family, source)
    };
    // A host without a port means the default port of the software.
    if let Some(PortName::Number(port @ 1..)) = source.kind.port()
        && is_a_host_alone(&bracketed(&args.address))
    {
        base = format!("{base}:{port}");
    }
    match source.kind {
        SourceKind::CometBft { ref mut rest, .. } => *rest = args.rest.as_ref().map(|_| REST),
        SourceKind::Solana { ref mut vote_account, .. } => vote_account.clone_from(&args.vote_account),
        SourceKind::Scrape { reads, .. } if plain(of) != "metrics" => source = page(&mut base, reads),
        _ => {}
    }
    source.timeout = args.timeout.clamp(1, 60) * 1000;
    Ok(Subject {
        client,
        family,
        source,
        chain: args.chain.clone(),
        base,
        rest: args.rest.as_deref().map(address).transpose()?,
    })
}

/// Placeholder port for the REST API: addresses come from the command line.
const REST: PortName = PortName::Number(1);

/// A page of metrics, at the path of the address or `/metrics`.
fn page(base: &mut String, reads: Option<Exporter>) -> Source {
    let (origin, path) = match base.match_indices('/').nth(2) {
        Some((at, _)) => (base[..at].to_owned(), base[at..].to_owned()),
        None => (base.clone(), "/metrics".to_owned()),
    };
    *base = origin;
    let kind = SourceKind::Scrape { port: PortName::Number(0), path, reads, picks: Vec::new() };
    Source::new("metrics", kind, 5_000, 5_000)
}

fn source(subject: &Subject, client: &Client) -> Option<AnySource> {
    let chain = subject.chain.as_deref().map_or_else(Expected::any, Expected::exactly);
    let base = |port: &PortName| {
        let of = if *port == REST { subject.rest.as_ref() } else { Some(&subject.base) };
        of.cloned().ok_or_else(|| Unknown::OurSide("no address was given".into()))
    };
    AnySource::with(&subject.source, client, subject.family, &[] as &[Reference], chain, &base)
}

/// Adds the brackets of a URL to an IPv6 address, which `kubectl get pod -o wide` prints without them.
fn bracketed(address: &str) -> String {
    address.parse::<Ipv6Addr>().map_or_else(|_| address.to_owned(), |ip| format!("[{ip}]"))
}

fn is_a_host_alone(address: &str) -> bool {
    let url = format!("http://{address}").parse::<Url>();
    let no_port = !address.ends_with(':') && url.is_ok_and(|url| url.port().is_none());
    no_port && !address.contains('/') && !address.ends_with(":80")
}

/// A base address without a final slash. Without a scheme it is plain HTTP.
fn address(text: &str) -> Result<String, String> {
    let refuse = || {
        format!(
            "\"{text}\" is not an address: write http:// or https:// and a host, such as http://10.0.0.7:26657"
        )
    };
    let text = &bracketed(text);
    let text = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
    let url: Url = text.parse().map_err(|_| refuse())?;
    let plain = matches!(url.scheme(), "http" | "https") && url.host_str().is_some();
    if !plain || !url.username().is_empty() || url.password().is_some() {
        return Err(refuse());
    }
    Ok(text.trim_end_matches('/').to_owned())
}

const ROLES: [Role; 6] =
    [Role::FullNode, Role::Sentry, Role::Validator, Role::Signer, Role::Relayer, Role::Oracle];
