//! `mainstay witness`: observes a network from outside, publishes signed statements, and alerts its own party.

mod vitals;

use std::{
    fs,
    io::Write,
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use jiff::Timestamp;
use mainstay_core::{
    encoding::{hex, to_hex},
    policy::validate_network,
};
use mainstay_net::{Client, Environment, address::Reach, listen, serve};
use mainstay_operator::{
    config::Config,
    notify::{Alert, Notice, Notifier, Severity},
    server::Metrics,
};
use mainstay_telemetry::witness::{self, Board, Observer, Statement};
use ring::{
    rand::{SecureRandom, SystemRandom},
    signature::{Ed25519KeyPair, KeyPair},
};

use self::vitals::Round;
pub use self::vitals::Vitals;
use super::terminal::{self, CliError, block_on, log, print};

/// Parties that start together have not read each other before this time.
const START_UP: Duration = Duration::from_secs(60);
/// A witness that has not seen the chain for so long is blind.
const BLIND_AFTER: Duration = Duration::from_secs(120);

#[derive(Debug, clap::Args)]
pub struct Args {
    /// A file with one Network, whose `witnesses` lists the parties and what they observe
    #[arg(value_name = "NETWORK", required_unless_present = "print_key", requires = "publish")]
    network: Option<String>,
    /// The file with this party's private key
    #[arg(long, value_name = "FILE")]
    key: String,
    /// Create that file if it is missing, print the public key, and exit
    #[arg(long, conflicts_with = "network")]
    print_key: bool,
    /// Write the statements into this file, for any web server to serve
    #[arg(long, value_name = "FILE")]
    publish: Option<String>,
    /// A configuration as for the operator; all its sinks get the alerts. Without it they are only logged
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Serve /healthz and /metrics on this address, such as 127.0.0.1:8080
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<String>,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if args.print_key && !Path::new(&args.key).exists() {
        create_key(&args.key).map_err(|error| format!("failed to create {}: {error}", args.key))?;
    }
    let key =
        hex(terminal::read(&args.key)?.trim()).and_then(|seed| Ed25519KeyPair::from_seed_unchecked(&seed).ok());
    let key =
        key.ok_or_else(|| format!("{} is not the key of a witness: create one with --print-key", args.key))?;
    match args.network.as_ref().zip(args.publish.as_ref()) {
        Some((network, file)) => {
            log(false);
            block_on(async {
                let vitals = Vitals::default();
                if let Some(address) = &args.listen {
                    tokio::spawn(serve(listen(address).await?, vitals.router(), std::future::pending()));
                }
                witness(network, &key, file, args.config.as_deref(), &vitals, &Environment::system()).await
            })??;
        }
        None => print(&(to_hex(key.public_key().as_ref()) + "\n"))?,
    }
    Ok(ExitCode::SUCCESS)
}

fn create_key(file: &str) -> Result<(), CliError> {
    let mut seed = [0; 32];
    SystemRandom::new().fill(&mut seed).map_err(|_| "the system has no source of randomness")?;
    Ok(writeln!(fs::File::options().write(true).create_new(true).mode(0o600).open(file)?, "{}", to_hex(&seed))?)
}

/// Observes the network of `manifest`, and publishes into `file`, for as long as it is polled.
pub async fn witness(
    manifest: &str,
    key: &Ed25519KeyPair,
    file: &str,
    config: Option<&Path>,
    vitals: &Vitals,
    environment: &Environment,
) -> Result<(), CliError> {
    let text = terminal::read(manifest)?;
    mainstay_manifests::check::require_valid(manifest, &text)?;
    let networks = mainstay_manifests::networks(&text);
    let witnessed: Vec<_> =
        networks.values().filter_map(|network| Some((network, network.spec.witnesses.as_ref()?))).collect();
    let [(network, listed)] = witnessed[..] else {
        return Err(
            format!("{manifest} has {} Networks with spec.witnesses: write exactly one", witnessed.len()).into()
        );
    };
    let (network, public) = (validate_network(network)?, to_hex(key.public_key().as_ref()));
    let mut board = Board::new(&network.chain_id, listed);
    let party = board
        .party(&public)
        .ok_or_else(|| format!("{manifest} lists no party with the key {public}: add yours"))?
        .name
        .clone();
    let config = config.map_or_else(|| Ok(Config::default()), |file| Config::load(Some(file)))?;
    let client = Client::through(
        config.reference_proxy.as_ref(),
        environment.transport.clone(),
        Reach::Anywhere,
        &[],
        &[],
    )?;
    let clock = &*environment.clock;
    let notifier = Notifier::new(&config, Metrics::default(), environment)?;
    let mut observer = Observer::new(network.clone(), listed, &client, clock);
    let before = if Path::new(file).exists() { terminal::read(file)? } else { String::new() };
    if !before.is_empty() && !before.contains("\"signature\"") {
        return Err(format!("{file} has other content than statements: name a new file with --publish").into());
    }
    publish(file, &before)?;
    board.read(&before, environment.timestamp().as_second());

    let (mut logged, mut rounds) = (Vec::new(), tokio::time::interval(witness::EVERY));
    rounds.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let started = environment.timestamp();
    let mut saw_at = started;
    loop {
        rounds.tick().await;
        // Two statements with one time would be a contradiction, also those of a predecessor.
        tokio::time::sleep(Duration::from_secs(1)).await;
        let begun = environment.timestamp().as_second();
        let failures = witness::collect(&mut board, &client, begun).await;
        let missing = board.absent(begun).into_iter().filter(|absent| *absent != party).count();
        let own = observer.observe(clock, missing + 1 < listed.parties.len()).await;
        let now = environment.timestamp();
        board.read(&own.iter().map(|statement| statement.sign(key).line()).collect::<String>(), now.as_second());
        let publish_error = publish(file, &board.file(now.as_second())).err();
        let blindness = observer.explain_blindness(&own);
        saw_at = if blindness.is_none() { now } else { saw_at };
        let absent = board.absent(now.as_second());
        let mut round = Round {
            ended_at: now.as_second(),
            tallies: board.tallies(now.as_second()),
            parties: listed
                .parties
                .iter()
                .map(|of| (of.name.clone(), !absent.contains(&of.name.as_str())))
                .collect(),
            blindness: blindness.filter(|_| now >= saw_at + BLIND_AFTER),
            publish_error,
            alerts: 0,
        };
        let unread = failures.iter().map(|(party, why)| format!("failed to read the file of {party}: {why}"));
        let problems = unread
            .chain(round.publish_error.clone())
            .chain(round.blindness.iter().map(|why| format!("blind: {why}")));
        let facts = round.tallies.iter().map(ToString::to_string).chain(board.contradictions());
        log_new(&mut logged, facts.map(|line| (false, line)).chain(problems.map(|line| (true, line))).collect());
        let absent = board.missing_for_quorum(now.as_second()).filter(|_| now > started + START_UP);
        let alerts: Vec<_> = notices(&board, (&own, &observer, &round), absent, &network.name, now)
            .map(|notice| Alert { sinks: config.sinks.keys().cloned().collect(), notice })
            .collect();
        round.alerts = alerts.len();
        vitals.note(round);
        notifier.sync("witness", alerts, |_| false, now);
    }
}

/// Logs the lines that the last round did not have. Each says whether it is a problem.
fn log_new(logged: &mut Vec<(bool, String)>, lines: Vec<(bool, String)>) {
    for (is_problem, line) in lines.iter().filter(|line| !logged.contains(line)) {
        if *is_problem {
            tracing::warn!("{line}");
        } else {
            tracing::info!("{line}");
        }
    }
    *logged = lines;
}

fn publish(file: &str, text: &str) -> Result<(), String> {
    mainstay_signer::durable_file::replace(file.as_ref(), text.as_bytes(), 0o666)
        .map_err(|error| format!("failed to write {file}: {error}"))
}

fn notices(
    board: &Board,
    (own, observer, round): (&[Statement], &Observer, &Round),
    absent: Option<Vec<&str>>,
    network: &str,
    now: Timestamp,
) -> impl Iterator<Item = Notice> {
    let notice = move |severity, what: String, text| Notice {
        dedupe_key: format!("witness/{network}/{what}"),
        title: format!("network {network}: {what}"),
        text,
        labels: [("network".to_owned(), network.to_owned())].into(),
        ..Notice::blank(severity, now)
    };
    let claim =
        |subject: &str| own.iter().find(|statement| statement.subject == subject).map(|statement| statement.claim);
    let down = board.tallies(now.as_second()).into_iter().filter(move |tally| tally.alerts(claim(&tally.subject)));
    let proof = "The file of this witness has both statements. Ask that party whether its key was copied.";
    let no_quorum = absent.map(|absent| {
        let text = format!("No valid statement from {}: check their witnesses and files.", absent.join(", "));
        notice(Severity::Notify, "too few witnesses for a quorum".into(), text)
    });
    let pages = down.map(move |tally| {
        let cause = observer.cause(&tally.subject).map(|why| format!("; from this witness: {why}"));
        notice(Severity::Page, tally.outage(), format!("{}{}", tally.describe_outage(), cause.unwrap_or_default()))
    });
    let blind = round.blindness.as_ref().map(|why| {
        let text =
            format!("It would not notice a halt: {why}. Check its connection, and `references` in its Network.");
        notice(Severity::Notify, "this witness is blind".into(), text)
    });
    let unpublished = round.publish_error.as_ref().map(|why| {
        notice(
            Severity::Notify,
            "this witness cannot publish".into(),
            format!("The other parties lack its votes: {why}"),
        )
    });
    pages
        .chain(blind)
        .chain(unpublished)
        .chain(no_quorum)
        .chain(board.contradictions().into_iter().map(move |what| notice(Severity::Notify, what, proof.into())))
}
