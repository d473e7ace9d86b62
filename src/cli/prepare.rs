//! `mainstay prepare`: the init container that replaces the data of a node when the step `resync` orders it.
//!
//! Whatever goes wrong with an order, it lets the node start, and says why in its termination message.

mod files;
mod keys;
mod record;
mod replacement;
mod state_sync;

use std::{
    fs, io,
    path::{Component, Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use mainstay_resources::{RESET, ResyncOrder, ResyncReport};
use tokio::signal::unix::{SignalKind, signal};

use self::{
    record::{Record, Stage},
    replacement::Replacement,
};
use super::terminal::{CliError, block_on, print, warn};

const SWEEP_EVERY: Duration = Duration::from_secs(60);

/// Arguments of `mainstay prepare`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Where the volume of the chain is mounted. Its folder `.mainstay` gets the old data
    #[arg(long, value_name = "FOLDER")]
    home: PathBuf,
    /// Where the `ConfigMap` `mainstay-resync` is mounted
    #[arg(long, value_name = "FOLDER", default_value = "/etc/mainstay-resync")]
    orders: PathBuf,
    /// The name of this pod
    #[arg(long, value_name = "NAME", env = "HOSTNAME", hide_env_values = true)]
    pod: Option<String>,
    /// A folder with data, relative to `--home`, that `reset` and `--restore` empty; repeatable
    #[arg(long, value_name = "FOLDER", value_parser = parse_relative)]
    reset: Vec<PathBuf>,
    /// The name of a file or folder that stays as it is, besides the keys of known clients; repeatable
    #[arg(long, value_name = "NAME", value_parser = parse_file_name)]
    keep: Vec<String>,
    /// The `config.toml` of `CometBFT`, relative to `--home`: `reset` turns state sync on in it, with a fresh trusted block
    #[arg(long, value_name = "FILE", value_parser = parse_relative)]
    state_sync: Option<PathBuf>,
    /// A command that changes the data, such as `rollback=gaiad rollback`. It never runs twice for one order; repeatable
    #[arg(long, value_name = "NAME=COMMAND", value_parser = parse_command)]
    run: Vec<NamedCommand>,
    /// A command that fills the emptied folders. If it fails, the old data return; repeatable
    #[arg(long, value_name = "NAME=COMMAND", value_parser = parse_command, requires = "reset")]
    restore: Vec<NamedCommand>,
    /// Where the result is written
    #[arg(long, value_name = "FILE", default_value = "/dev/termination-log")]
    report: PathBuf,
    /// Take no orders, keep running, and delete old data when their time is over; for a second container
    #[arg(long)]
    sweep: bool,
}

#[derive(Clone, Debug)]
struct NamedCommand {
    name: String,
    words: Vec<String>,
}

fn parse_relative(text: &str) -> Result<PathBuf, &'static str> {
    let parts = Path::new(text).components().filter(|part| *part != Component::CurDir);
    let is_inside = !text.is_empty() && parts.clone().all(|part| matches!(part, Component::Normal(_)));
    is_inside.then(|| parts.collect()).ok_or("write a path below --home, without / at the start and without ..")
}

fn parse_file_name(text: &str) -> Result<String, &'static str> {
    (!text.is_empty() && !text.contains('/')).then(|| text.to_owned()).ok_or("write a name without a folder")
}

fn parse_command(text: &str) -> Result<NamedCommand, &'static str> {
    let (name, line) = text.split_once('=').filter(|(name, _)| !name.contains(' ')).ok_or("write NAME=COMMAND")?;
    let words =
        shlex::split(line).filter(|words| !words.is_empty()).ok_or("write a command, and close its quotes")?;
    if words.iter().any(|word| ["|", "&&", "||", ";", ">", ">>"].contains(&word.as_str())) {
        return Err("there is no shell: write sh -c 'COMMAND'");
    }
    let command = NamedCommand { name: name.to_owned(), words };
    (name != RESET).then_some(command).ok_or("reset is built in: choose another name")
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    if args.sweep {
        block_on(keep_sweeping(&args.home))??;
        return Ok(ExitCode::SUCCESS);
    }
    let pod = args.pod.as_deref().ok_or("the name of this pod is unknown: set --pod")?;
    let order = read_order(&args.orders.join(pod)).unwrap_or_else(|error| {
        warn(&format!("the order {} is ignored: {error}", args.orders.join(pod).display()));
        None
    });
    sweep(&args.home);
    // An error from here on leaves data half moved. The node must not start on them, and the kubelet tries again.
    for record in Record::list(&args.home)? {
        if record.stage != Stage::Done && order.as_ref().is_none_or(|order| order.id != record.id) {
            Replacement { home: &args.home, record, command: None }.give_up("the order was withdrawn")?;
        }
    }
    let Some(order) = order else { return Ok(ExitCode::SUCCESS) };
    let report =
        ResyncReport { id: order.id.clone(), failure: carry_out(args, &order)?, ..ResyncReport::default() };
    if let Err(error) = fs::write(&args.report, serde_json::to_string(&report)?) {
        warn(&format!("failed to write {}: {error}", args.report.display()));
    }
    match report.failure {
        Some(why) => warn(&format!("{} has failed: {why}", order.method)),
        None => print(&format!("{} is done\n", order.method))?,
    }
    Ok(ExitCode::SUCCESS)
}

fn read_order(path: &Path) -> io::Result<Option<ResyncOrder>> {
    let Some(bytes) = files::ignore_absence(fs::read(path))? else { return Ok(None) };
    let order: ResyncOrder = serde_json::from_slice(&bytes)?;
    // It becomes the name of a folder.
    let is_uid =
        (1..=64).contains(&order.id.len()) && order.id.chars().all(|of| of.is_ascii_alphanumeric() || of == '-');
    is_uid.then_some(Some(order)).ok_or_else(|| io::Error::other("its id is not a uid"))
}

/// Returns why the data were not replaced.
fn carry_out(args: &Args, order: &ResyncOrder) -> io::Result<Option<String>> {
    let record = match Record::read(&args.home, &order.id)? {
        Some(record) => record,
        None => match begin(args, order) {
            Ok(record) => record,
            Err(why) => return Ok(Some(why.to_string())),
        },
    };
    let command = args.run.iter().chain(&args.restore).find(|command| command.name == order.method);
    let failure = Replacement { home: &args.home, record, command: command.map(|of| &of.words[..]) }.finish()?;
    // Many charts write the configuration anew at each start.
    Ok(failure.or_else(|| configure_state_sync(args, order).err().map(|error| error.to_string())))
}

/// Checks all that can be checked before the data are touched.
fn begin(args: &Args, order: &ResyncOrder) -> io::Result<Record> {
    let has = |commands: &[NamedCommand]| commands.iter().any(|command| command.name == order.method);
    let refuse = |why: String| Err(io::Error::other(why));
    if now() > order.expires {
        return refuse("the order has expired".into());
    }
    let stage = match order.method.as_str() {
        RESET if args.reset.is_empty() => return refuse("it knows no folder to empty: add --reset".into()),
        RESET => Stage::SettingAside { restores: false },
        _ if has(&args.run) => Stage::Running { begun: false },
        _ if has(&args.restore) => Stage::SettingAside { restores: true },
        name => return refuse(format!("it has no command {name}: add --run {name}=COMMAND")),
    };
    let found = keys::find(&args.home, &args.keep)?;
    if let Some(file) = found.iter().find(|file| keys::shows_signing(&args.home.join(file))) {
        return refuse(format!("{} shows that this node signs: repair it yourself", file.display()));
    }
    if matches!(stage, Stage::SettingAside { .. }) && !args.reset.iter().any(|of| args.home.join(of).is_dir()) {
        return refuse(format!("no folder of --reset is in {}", args.home.display()));
    }
    for folder in args.reset.iter().filter(|folder| !args.home.join(folder).is_dir()) {
        warn(&format!("--reset {}: there is no such folder", folder.display()));
    }
    configure_state_sync(args, order)?;
    let record = Record {
        id: order.id.clone(),
        stage,
        folders: args.reset.clone(),
        kept: found,
        keep_until: now().saturating_add(order.keep_old_seconds),
        failure: None,
    };
    if stage.leads_to_command() {
        keys::Copies::read(&args.home, &record.kept)?.write(&record.key_copies(&args.home))?;
    }
    record.write(&args.home)?;
    Ok(record)
}

/// It has no effect while the node has data.
fn configure_state_sync(args: &Args, order: &ResyncOrder) -> io::Result<()> {
    let Some(file) = args.state_sync.as_ref().filter(|_| order.method == RESET) else { return Ok(()) };
    let path = args.home.join(file);
    state_sync::configure(&path, order.trusted_block.as_ref())
        .map_err(|error| io::Error::other(format!("state sync cannot be set up in {}: {error}", path.display())))
}

fn sweep(home: &Path) {
    if let Err(error) = record::delete_expired(home, now()) {
        warn(&format!("failed to delete old data in {}: {error}", home.display()));
    }
}

async fn keep_sweeping(home: &Path) -> io::Result<()> {
    // The first process of a container gets no signal that it does not handle.
    let mut terminated = signal(SignalKind::terminate())?;
    loop {
        sweep(home);
        if tokio::time::timeout(SWEEP_EVERY, terminated.recv()).await.is_ok() {
            return Ok(());
        }
    }
}

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}
