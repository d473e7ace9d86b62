//! `mainstay prepare`: the init container that replaces the data of a node when the step `resync` orders it.
//!
//! It lets the node start unless its data are half moved, or its signing state is lost or has gone back. Its termination message says how an order has ended, and
//! whether the next would work.

mod assessment;
mod begin;
mod checkpoint;
mod copies;
mod files;
mod last_start;
mod layout;
mod links;
mod names;
mod old_data;
mod record;
mod replacement;
mod report;
mod room;
mod signing;
mod signing_state;
mod sqlite;
mod state_sync;
mod survey;

use std::{
    io,
    path::{Component, Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use mainstay_resources::{RESET, ResyncOrder, ResyncReport, Size};
use tokio::signal::unix::{SignalKind, signal};

use self::{
    record::{Record, Stage},
    replacement::Replacement,
};
use super::terminal::{CliError, block_on, print, warn};

const SWEEP_EVERY: Duration = Duration::from_secs(60);

/// Arguments of `mainstay prepare`.
#[derive(Clone, Debug, clap::Args)]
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
    #[arg(long, value_name = "FOLDER", value_parser = parse_path)]
    reset: Vec<PathBuf>,
    /// The name of a file or folder that stays as it is, besides the keys and settings of known clients; repeatable
    #[arg(long, value_name = "NAME", value_parser = parse_file_name)]
    keep: Vec<String>,
    /// A configuration of the node that is not on the volume, to see whether it signs or is an archive; repeatable
    #[arg(long, value_name = "FILE")]
    config: Vec<PathBuf>,
    /// The free space that new data need, such as 80Gi; defaults to a tenth more than the old data take
    #[arg(long, value_name = "SIZE")]
    new_size: Option<Size>,
    /// If there is no room to keep the old data, give them up at once instead of refusing the order
    #[arg(long)]
    delete_if_full: bool,
    /// The `config.toml` of `CometBFT`, relative to `--home`: `reset` turns state sync on in it, with a fresh trusted block
    #[arg(long, value_name = "FILE", value_parser = parse_path)]
    state_sync: Option<PathBuf>,
    /// A command that changes the data, such as `rollback=gaiad rollback`. It runs once, after they were copied; repeatable
    #[arg(long, value_name = "NAME=COMMAND", value_parser = parse_command)]
    run: Vec<NamedCommand>,
    /// A command that fills the emptied folders. If it fails, the old data return; repeatable
    #[arg(long, value_name = "NAME=COMMAND", value_parser = parse_command, requires = "reset")]
    restore: Vec<NamedCommand>,
    /// Start although the signing state is lower than this height or slot, which it had at the last start, as after a reset of
    /// the chain; repeatable
    #[arg(long, value_name = "HEIGHT")]
    forget_height: Vec<u64>,
    /// Where the result is written
    #[arg(long, value_name = "FILE", default_value = "/dev/termination-log")]
    report: PathBuf,
    /// Take no orders, keep running, and delete confirmed old data when their time is over; for a second container
    #[arg(long)]
    sweep: bool,
}

#[derive(Clone, Debug)]
struct NamedCommand {
    name: String,
    words: Vec<String>,
}

impl Args {
    fn with_relative_paths(&self) -> Result<Self, CliError> {
        let (mut args, home) =
            (self.clone(), std::path::absolute(&self.home).unwrap_or_else(|_| self.home.clone()));
        for path in args.reset.iter_mut().chain(&mut args.state_sync).filter(|path| path.is_absolute()) {
            let outside = |_| format!("{} is not on the volume: write a path below --home", path.display());
            *path = path.strip_prefix(&home).map_err(outside)?.to_owned();
        }
        Ok(args)
    }

    /// Each with its first stage.
    fn methods(&self) -> impl Iterator<Item = (&str, Stage)> {
        let reset = (!self.reset.is_empty()).then_some((RESET, Stage::SettingAside { restores: false }));
        let run = self.run.iter().map(|command| (&*command.name, Stage::Running { begun: false }));
        let restore = self.restore.iter().map(|command| (&*command.name, Stage::SettingAside { restores: true }));
        reset.into_iter().chain(run).chain(restore)
    }

    fn state_sync_file(&self, method: &str) -> Option<PathBuf> {
        self.state_sync.as_ref().filter(|_| method == RESET).map(|file| self.home.join(file))
    }
}

fn parse_path(text: &str) -> Result<PathBuf, &'static str> {
    let parts = Path::new(text).components().filter(|part| *part != Component::CurDir);
    let is_inside = !text.is_empty() && parts.clone().all(|part| part != Component::ParentDir);
    is_inside.then(|| parts.collect()).ok_or("write a path below --home, without ..")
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
    let args = &args.with_relative_paths()?;
    if args.sweep {
        block_on(keep_sweeping(args))??;
        return Ok(ExitCode::SUCCESS);
    }
    let (_lock, order) = (record::lock(&args.home), find_order(args));
    let id = order.as_ref().map_or_default(|order| order.id.clone());
    let ended = change_volume(args, order.as_ref())
        .map_err(|error| io::Error::other(format!("the data are half moved: {error}")))
        .and_then(|failure| signing_state::check_before_start(args).map(|()| failure));
    let (assessed, survey) = report::assess(args);
    let ended = ended.and_then(|failure| {
        last_start::check(args, &survey)?;
        last_start::remember(args, &survey);
        Ok(failure)
    });
    let failure = ended.as_ref().map_or_else(|error| Some(error.to_string()), Clone::clone);
    match (&order, &failure) {
        (Some(order), Some(why)) => warn(&format!("{} has failed: {why}", order.method)),
        (Some(order), None) => drop(print(&format!("{} is done\n", order.method))),
        (None, _) => {}
    }
    report::write(args, ResyncReport { id, failure, ..assessed });
    ended?;
    Ok(ExitCode::SUCCESS)
}

fn find_order(args: &Args) -> Option<ResyncOrder> {
    let path = args.orders.join(args.pod.as_ref()?);
    read_order(&path)
        .inspect_err(|error| warn(&format!("the order {} is ignored: {error}", path.display())))
        .ok()?
}

fn read_order(path: &Path) -> io::Result<Option<ResyncOrder>> {
    let Some(text) = files::ignore_absence(files::read_text(path))? else { return Ok(None) };
    let order: ResyncOrder = serde_json::from_str(&text)?;
    let has_uids = ResyncOrder::is_id(&order.id) && order.put_back.as_deref().is_none_or(ResyncOrder::is_id);
    has_uids.then_some(Some(order)).ok_or_else(|| io::Error::other("its id is not a uid"))
}

/// Returns why the order has failed. An error leaves data half moved: the node must not start on them, and the kubelet
/// tries again.
fn change_volume(args: &Args, order: Option<&ResyncOrder>) -> io::Result<Option<String>> {
    // A record that cannot be read is in the report, and leads to the refusal of every resync.
    let records: Vec<_> = Record::read_each(&args.home).into_iter().flatten().flatten().collect();
    if records.iter().any(|record| record.stage != Stage::Done) {
        old_data::set_shielded(&args.home, &records, false)?;
    }
    for record in records {
        if record.stage != Stage::Done && order.is_none_or(|order| order.id != record.id) {
            Replacement { home: &args.home, record, command: None }.withdraw()?;
        }
    }
    sweep(args, order);
    order.map_or(Ok(None), |order| carry_out(args, order))
}

/// Returns why the data were not replaced.
fn carry_out(args: &Args, order: &ResyncOrder) -> io::Result<Option<String>> {
    let record = match Record::read(&args.home, &order.id).transpose().unwrap_or_else(|| begin::begin(args, order))
    {
        Ok(record) => record,
        Err(why) => return Ok(Some(why.to_string())),
    };
    let command = args.run.iter().chain(&args.restore).find(|command| command.name == order.method);
    let command = command.map(|command| &command.words[..]);
    let failure = Replacement { home: &args.home, record, command }.finish()?;
    // Many charts write the configuration anew at each start.
    Ok(failure.or_else(|| configure_state_sync(args, order).err().map(|error| error.to_string())))
}

/// It has no effect while the node has data.
fn configure_state_sync(args: &Args, order: &ResyncOrder) -> io::Result<()> {
    let Some(file) = args.state_sync_file(&order.method) else { return Ok(()) };
    state_sync::configure(&file, order.trusted_block.as_ref(), now())
}

fn sweep(args: &Args, order: Option<&ResyncOrder>) {
    let wanted = order.and_then(|order| order.put_back.as_deref());
    if let Err(error) = old_data::sweep(&args.home, &args.orders, wanted, now()) {
        warn(&format!("no old data are deleted: {error}"));
    }
}

async fn keep_sweeping(args: &Args) -> io::Result<()> {
    if !args.orders.is_dir() {
        warn(&format!(
            "old data stay until the pod's next start: mount the ConfigMap at {}",
            args.orders.display()
        ));
    }
    // The first process of a container gets no signal that it does not handle.
    let mut terminated = signal(SignalKind::terminate())?;
    loop {
        let lock = record::lock(&args.home);
        sweep(args, find_order(args).as_ref());
        drop(lock);
        if tokio::time::timeout(SWEEP_EVERY, terminated.recv()).await.is_ok() {
            return Ok(());
        }
    }
}

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}
