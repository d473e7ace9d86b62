//! Validates the sources that are written in a policy: their kinds, their requests, and the values in the answers.

use std::collections::BTreeSet;

use mainstay_resources::{
    Duration, Family,
    policy::{
        Exporter, FeedSource, HttpJsonSource, PortName, Role, SignalSource, TelemetrySource, ValueUnit,
        WalletSource,
    },
};

use super::{Call, Conversion, Options, Pick, Problem, Source, SourceKind};
use crate::signal::{Signal, Unit};

/// Highest age of a sample in Prometheus (milliseconds): two scrapes at its default interval of a minute (Prometheus 3.14,
/// `configuration.md`), and the newest 30 seconds, which `VictoriaMetrics` hides by default (`-search.latencyOffset`).
const SCRAPED_WITHIN: u64 = 150_000;

/// The preset's sources, extended or replaced by those of the policy.
pub(super) fn compile(
    written: &[TelemetrySource],
    mut sources: Vec<Source>,
    chain: &super::ChainKind,
    role: Role,
) -> Result<Vec<Source>, Problem> {
    let (every, timeout) = sources.first().map_or((5_000, 2_000), |base| (base.every, base.timeout));
    let mut seen = BTreeSet::new();
    for source in written {
        let place = format!("spec.telemetry[{}]", source.name);
        if !seen.insert(&source.name) {
            return Err(Problem::new(place, "two sources have this name: give each its own"));
        }
        let (kind, options) = match find_source_of_client(source, chain, role, &place)? {
            Some(usual) => (usual.kind, usual.options),
            None => (kind(source, chain.family, role, &place)?, Options::of(source, &place)?),
        };
        let made = Source {
            name: source.name.clone(),
            kind,
            options,
            every: source.every.map_or(every, Duration::as_millis),
            timeout: source.timeout.map_or(timeout, Duration::as_millis),
        };
        if !(500..=300_000).contains(&made.every) {
            return Err(Problem::new(format!("{place}.every"), "write 500ms to 5m"));
        }
        if !(100..=30_000).contains(&made.timeout) {
            return Err(Problem::new(format!("{place}.timeout"), "write 100ms to 30s"));
        }
        // A client has one API and one page of metrics, whatever their sources are named.
        let is_of_client = source.api.is_some() || source.work.is_some();
        match sources
            .iter()
            .position(|known| known.name == source.name || (is_of_client && known.kind.name() == made.kind.name()))
        {
            Some(_) if source.ibc.is_some() => {
                return Err(Problem::new(place, "the preset has a source of this name: name this one ibc"));
            }
            Some(index) => sources[index] = made,
            None if source.ibc.is_some() => sources.insert(0, made),
            None => sources.push(made),
        }
    }
    Ok(sources)
}

/// For `api` and `work`: the client's own source, at the port and the path that are written.
fn find_source_of_client(
    source: &TelemetrySource,
    chain: &super::ChainKind,
    role: Role,
    place: &str,
) -> Result<Option<Source>, Problem> {
    let (client, port) = (chain.client.as_deref(), PortName::Number(1));
    let (written, usual, empty) = match (&source.api, &source.work) {
        (Some(api), _) => (
            api,
            client.and_then(super::ClientPlan::find_api_source),
            SourceKind::Api { port, requests: Vec::new() },
        ),
        (_, Some(_)) if !matches!(role, Role::Validator | Role::Signer) => {
            return Err(Problem::new(place, "work is for the roles Validator and Signer"));
        }
        (_, Some(work)) => (
            work,
            client.and_then(super::ClientPlan::find_work_source),
            SourceKind::Work { port, metrics: Box::default() },
        ),
        _ => return Ok(None),
    };
    // A Network that is not at hand may have the client.
    let usual = usual.or_else(|| chain.block_time.is_none().then(|| Source::new("", empty, 0, 0)));
    let mut usual = usual.ok_or_else(|| {
        Problem::new(
            place,
            "api needs a client with requests, and work one with work: write spec.client here or in the Network",
        )
    })?;
    if let Some(port) = &written.port {
        usual.kind = usual.kind.at_port(port.clone());
    }
    if let Some(own) = &written.path {
        usual.options.path = path(own, place)?;
    }
    Ok(Some(usual))
}

fn kind(source: &TelemetrySource, family: Family, role: Role, place: &str) -> Result<SourceKind, Problem> {
    // All fields are named, so that the compiler reports a new kind that is missing here.
    let TelemetrySource {
        name: _,
        cometbft,
        execution,
        consensus,
        op_node,
        substrate,
        solana,
        web3signer,
        hermes,
        chainlink,
        feed,
        wallet,
        scrape,
        http_json,
        prometheus,
        signals,
        api: _,
        work: _,
        ibc,
        validators: _,
        every: _,
        timeout: _,
    } = source;
    let picks = || picks(signals, place);
    // The default of `scrape`; other sources get their usual port below.
    let port = || source.port().cloned().unwrap_or_else(|| PortName::Name("metrics".into()));
    let mut kinds = Vec::new();
    if let Some(of) = cometbft {
        kinds.push(SourceKind::CometBft { port: port(), rest: of.rest.clone() });
    }
    kinds.extend(execution.as_ref().map(|_| SourceKind::Execution(port())));
    kinds.extend(consensus.as_ref().map(|_| SourceKind::Consensus(port())));
    kinds.extend(op_node.as_ref().map(|_| op_node_kind(port(), family, place)).transpose()?);
    kinds.extend(substrate.as_ref().map(|_| SourceKind::Substrate(port())));
    if let Some(of) = solana {
        kinds.push(SourceKind::Solana { port: port(), vote_account: of.vote_account.clone() });
    }
    kinds.extend(web3signer.as_ref().map(|_| SourceKind::Web3Signer(port())));
    kinds.extend(hermes.as_ref().map(|_| SourceKind::Hermes(port())));
    kinds.extend(chainlink.as_ref().map(|_| SourceKind::Chainlink(port())));
    kinds.extend(feed.as_ref().map(|of| feed_kind(of, place)).transpose()?);
    kinds.extend(ibc.as_ref().map(|of| SourceKind::Ibc(of.chains.clone())));
    kinds.extend(wallet.as_ref().map(|of| wallet_kind(of, family, place)).transpose()?);
    if let Some(of) = scrape {
        let picks = picks()?;
        kinds.push(SourceKind::Scrape {
            port: port(),
            path: path(of.path.as_deref().unwrap_or("/metrics"), place)?,
            reads: of.reads.or_else(|| if picks.is_empty() { exporter(family, role) } else { None }),
            picks,
        });
    }
    if let Some(of) = http_json {
        let picks = picks()?;
        if picks.is_empty() {
            return Err(Problem::new(format!("{place}.signals"), "name at least one signal and its pointer"));
        }
        kinds.push(SourceKind::HttpJson { port: of.port.clone(), path: path(&of.path, place)?, picks });
    }
    if let Some(of) = prometheus {
        let [written] = signals.as_slice() else {
            return Err(Problem::new(format!("{place}.signals"), "name the one signal for the query's value"));
        };
        let signal = offered(written, place)?;
        Conversion::of(written, signal, place)?;
        // A late head would be compared with the network's current one.
        let usual = if signal == Signal::Head { 0 } else { SCRAPED_WITHIN };
        let max_age = of.max_age.map_or(usual, Duration::as_millis);
        if of.max_age.is_some() && !(10_000..=3_600_000).contains(&max_age) {
            return Err(Problem::new(format!("{place}.prometheus.maxAge"), "write 10s to 1h"));
        }
        kinds.push(SourceKind::Prometheus {
            max_age,
            query: of.query.clone(),
            target_label: of.target_label.clone().unwrap_or_else(|| "pod".into()),
            signal,
        });
    }
    let mut kinds = kinds.into_iter();
    match (kinds.next(), kinds.next()) {
        (Some(kind), None) => Ok(match (source.port(), kind.usual_ports().first()) {
            (None, Some(usual)) if scrape.is_none() => kind.at_port(PortName::Number(*usual)),
            _ => kind,
        }),
        _ => Err(Problem::new(place, "name exactly one source, such as cometbft: {port: rpc}")),
    }
}

fn feed_kind(FeedSource { contract, heartbeat }: &FeedSource, place: &str) -> Result<SourceKind, Problem> {
    if !contract.strip_prefix("0x").is_some_and(|digits| is_hex(digits, 40)) {
        return Err(Problem::new(format!("{place}.feed.contract"), "write 0x and 40 hexadecimal digits"));
    }
    Ok(SourceKind::Feed { contract: contract.clone(), heartbeat: heartbeat.as_millis() })
}

fn wallet_kind(of: &WalletSource, family: Family, place: &str) -> Result<SourceKind, Problem> {
    if of.address.is_empty() || !of.address.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(Problem::new(format!("{place}.wallet.address"), "letters and digits only"));
    }
    if family == Family::CometBFT && of.denom.is_none() {
        return Err(Problem::new(format!("{place}.wallet.denom"), "name the coin, such as uatom"));
    }
    let decimals = of.decimals.map_or(Ok(decimals(family)), u32::try_from);
    Ok(SourceKind::Wallet {
        address: of.address.clone(),
        denom: of.denom.clone().unwrap_or_default(),
        decimals: decimals
            .ok()
            .filter(|decimals| *decimals <= 30)
            .ok_or_else(|| Problem::new(format!("{place}.wallet.decimals"), "write 0 to 30"))?,
    })
}

fn op_node_kind(port: PortName, family: Family, place: &str) -> Result<SourceKind, Problem> {
    if family != Family::EthereumExecution {
        let help = "op-node belongs to the Network of its execution client, of the family EthereumExecution";
        return Err(Problem::new(format!("{place}.opNode"), help));
    }
    Ok(SourceKind::OpNode(port))
}

pub(super) fn picks(written: &[SignalSource], place: &str) -> Result<Vec<Pick>, Problem> {
    written
        .iter()
        .map(|of| {
            let refuse = |help: &str| Err(Problem::new(format!("{place}.signals[{}]", of.signal.0), help));
            let Some(at) = of.metric.as_ref().or(of.pointer.as_ref()) else {
                return refuse("name the metric (scrape) or the pointer (httpJson) to read");
            };
            let signal = offered(of, place)?;
            if of.metric.is_some() && crate::signal::metrics::is_counter_as_time(signal, at) {
                return refuse(&format!(
                    "{at} counts events, and {} is a time: name a metric in seconds, or let `reads` derive it",
                    signal.name()
                ));
            }
            Ok(Pick {
                signal,
                conversion: Conversion::of(of, signal, place)?,
                at: at.clone(),
                labels: of.labels.clone().into_iter().collect(),
                combine: of.combine,
            })
        })
        .collect()
}

/// The signal of this name, if a source can provide it.
fn offered(of: &SignalSource, place: &str) -> Result<Signal, Problem> {
    Signal::named(&of.signal.0).filter(|signal| !signal.is_derived()).ok_or_else(|| {
        let help = "name a standard signal that is not derived from others, or custom/ and a name of your own";
        Problem::new(format!("{place}.signals[{}]", of.signal.0), help)
    })
}

pub(super) fn path(path: &str, place: &str) -> Result<String, Problem> {
    if path.starts_with('/') && !path.contains(['#', ' ']) && !path.contains(char::is_control) {
        return Ok(path.to_owned());
    }
    Err(Problem::new(format!("{place}.path"), "a path begins with a slash, such as /metrics"))
}

/// Decimal places of a family's own coin: uatom, wei, lamports.
const fn decimals(family: Family) -> u32 {
    match family {
        Family::CometBFT | Family::Other => 6,
        Family::EthereumExecution | Family::EthereumConsensus => 18,
        Family::Substrate => 10,
        Family::Solana => 9,
    }
}

/// The exporter to expect if the policy names none.
const fn exporter(family: Family, role: Role) -> Option<Exporter> {
    Some(match (role, family) {
        (Role::Relayer, Family::CometBFT) => Exporter::Hermes,
        (Role::Relayer, _) => Exporter::Hyperlane,
        (Role::Oracle, Family::EthereumExecution) => Exporter::Chainlink,
        (Role::Oracle, _) => Exporter::Pyth,
        (Role::Signer, Family::EthereumConsensus) => Exporter::EthereumValidator,
        (_, Family::CometBFT) => Exporter::CometBFT,
        (_, Family::EthereumExecution) => Exporter::EthereumExecution,
        (_, Family::EthereumConsensus) => Exporter::EthereumConsensus,
        (_, Family::Substrate) => Exporter::Substrate,
        (_, Family::Solana) => Exporter::Solana,
        (_, Family::Other) => return None,
    })
}

impl Options {
    fn of(source: &TelemetrySource, place: &str) -> Result<Self, Problem> {
        let refuse = |field: &str, help: &str| Err(Problem::new(format!("{place}.{field}"), help));
        let TelemetrySource { consensus, validators, .. } = source;
        let is_client = source.scrape.as_ref().is_some_and(|of| of.reads == Some(Exporter::EthereumValidator));
        if !validators.is_empty() && consensus.is_none() && !is_client {
            return refuse(
                "validators",
                "validators goes with the source consensus, or a scrape that reads EthereumValidator",
            );
        }
        if !validators.iter().all(|id| is_validator(id)) {
            return refuse("validators", "write indices, or public keys as 0x and 96 hexadecimal digits");
        }
        let json = source.http_json.as_ref();
        let call = json.map(|json| call(json, place)).transpose()?.flatten();
        let chain_id = json.and_then(|json| json.chain_id.clone());
        if chain_id.as_ref().is_some_and(|pointer| !pointer.starts_with('/')) {
            return refuse("httpJson.chainId", "write where the chain id is in the answer, such as /chain_id");
        }
        let mut pointers = source.signals.iter().filter_map(|of| of.pointer.as_ref()).chain(&chain_id);
        if call.is_some() && pointers.any(|pointer| pointer.split('/').nth(1) != Some("result")) {
            return refuse("httpJson.method", "pointers into the answer of a method begin with /result");
        }
        let path = path(source.api_path().unwrap_or("/"), place)?.trim_end_matches('/').to_owned();
        Ok(Self { path, validators: validators.clone(), call, chain_id })
    }
}

pub(super) fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|digit| digit.is_ascii_hexdigit())
}

pub(super) fn is_list_or_object(json: &str) -> bool {
    serde_json::from_str::<serde_json::Value>(json).is_ok_and(|of| of.is_array() || of.is_object())
}

fn is_validator(id: &str) -> bool {
    match id.strip_prefix("0x") {
        Some(key) => is_hex(key, 96),
        None => id.parse::<u64>().is_ok_and(|index| index.to_string() == id),
    }
}

fn call(json: &HttpJsonSource, place: &str) -> Result<Option<Call>, Problem> {
    let refuse = |help| Err(Problem::new(format!("{place}.httpJson.params"), help));
    let params = json.params.as_deref().unwrap_or("[]");
    let valid = is_list_or_object(params);
    match &json.method {
        None if json.params.is_some() => refuse("params needs a method"),
        None => Ok(None),
        Some(_) if !valid => refuse(r#"write a JSON list or object in a string, such as '["latest", false]'"#),
        Some(method) => Ok(Some(Call { method: method.clone(), params: params.to_owned() })),
    }
}

impl Conversion {
    fn of(written: &SignalSource, signal: Signal, place: &str) -> Result<Self, Problem> {
        let refuse = |help: &str| Err(Problem::new(format!("{place}.signals[{}]", signal.name()), help));
        let unit = signal.unit();
        let (conversion, fits) = match (written.unit, written.decimals, &written.equals, &written.not_equals) {
            (None, None, None, None) => return Ok(Self::AsIs),
            (Some(ValueUnit::Milliseconds), None, None, None) => (Self::Decimals(3), unit == Unit::Seconds),
            (Some(ValueUnit::Percent), None, None, None) => (Self::Decimals(2), unit == Unit::Ratio),
            (Some(ValueUnit::Timestamp), None, None, None) => (Self::Timestamp, unit == Unit::Seconds),
            (Some(ValueUnit::Length), None, None, None) => (Self::Length, unit == Unit::Count),
            (None, Some(places @ 0..=30), None, None) => (Self::Decimals(places.unsigned_abs()), !unit.is_whole()),
            (None, None, Some(text), None) => (Self::Equals(text.clone()), unit == Unit::Flag),
            (None, None, None, Some(text)) => (Self::NotEquals(text.clone()), unit == Unit::Flag),
            _ => return refuse("write at most one of unit, decimals (0 to 30), equals and notEquals"),
        };
        if !fits && unit != Unit::Number {
            return refuse(&format!("the conversion does not give the unit of this signal ({unit:?}): remove it"));
        }
        let scales_a_metric = written.metric.is_some() && matches!(conversion, Self::Decimals(_));
        if written.pointer.is_none() && !scales_a_metric {
            return refuse("this conversion goes with the source httpJson");
        }
        Ok(conversion)
    }
}
