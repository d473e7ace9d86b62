//! The supervisor: reads the signing record for one command, tells the watchdog until when it may run, and seals the signing
//! term when the command has ended.

use std::{env, ffi::OsString, io, process::Stdio, time::Duration};

use mainstay_signing::{HandOver, LaunchedSigner, signing::Launcher};
use rustix::process::Signal;
use tokio::{
    io::AsyncWriteExt,
    process::{Child, ChildStdin, Command},
    signal::unix::{SignalKind, signal},
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::{
    boot_time, kernel,
    key_file::{PlaceError, Placement},
    orphans,
    watchdog::Word,
};
use crate::{
    counts::Counts,
    member::{Member, Pages, StartError},
    supervise::{Supervised, TermState, supervise},
};

/// How long a process that shuts down tries to seal its signing term after its command has ended.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// A watchdog that ends its command later than this (milliseconds) is killed, and the command with it.
const LATE: u64 = 1_000;
/// Timeout of a message to the watchdog. One that hangs is killed after [`LATE`].
const WORD: Duration = Duration::from_millis(100);
/// The exit code if the command cannot be started.
const NO_COMMAND: u8 = 126;

#[derive(Clone, Debug)]
pub struct Options {
    pub member: Member,
    /// The command and its arguments.
    pub command: Vec<OsString>,
    /// The key file to copy for the command, if any.
    pub key: Option<Placement>,
    /// How long before the end of its time the command gets SIGTERM (milliseconds).
    pub grace: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum LaunchError {
    #[error(transparent)]
    Place(#[from] PlaceError),
    #[error(transparent)]
    Start(#[from] StartError),
    #[error("failed to set up the handling of signals and child processes: {0}")]
    Kernel(io::Error),
}

/// Runs a launcher until its command has ended, and returns the command's exit code.
pub async fn run(options: Options) -> Result<u8, LaunchError> {
    if let Some(key) = &options.key {
        key.check()?;
        // A killed predecessor may have left a copy.
        key.wipe()?;
    }
    kernel::adopt().map_err(LaunchError::Kernel)?;
    let me = options.member.drawn()?;
    let (registry, listener) = options.member.connect().await?;
    let stop = CancellationToken::new();
    let signals = signals().map_err(LaunchError::Kernel)?;
    info!(identity = options.member.identity, boot = format!("{:032x}", me.boot.0), "the launcher is running");

    let (counts, over) = (Counts::default(), CancellationToken::new());
    let pages = Pages::serve(listener, &counts, &over);
    let term = TermState { launcher: Launcher::new(me, LaunchedSigner::Command), record: None, counts };
    let mut supervisor =
        Supervisor { options: &options, signals, stop: &stop, watchdog: None, happened: None, code: 0 };
    let ended = supervise(&registry, options.member.every, term, &mut supervisor, &stop).await;
    over.cancel();
    pages.ended().await;
    ended?;
    Ok(supervisor.code)
}

/// Receives the signals for the command: SIGTERM and SIGINT end it, others are forwarded.
fn signals() -> io::Result<mpsc::Receiver<Word>> {
    let (says, heard) = mpsc::channel(8);
    let kinds = [
        (SignalKind::terminate(), Word::End),
        (SignalKind::interrupt(), Word::End),
        (SignalKind::hangup(), Word::Signal(Signal::HUP.as_raw())),
        (SignalKind::quit(), Word::Signal(Signal::QUIT.as_raw())),
        (SignalKind::user_defined1(), Word::Signal(Signal::USR1.as_raw())),
        (SignalKind::user_defined2(), Word::Signal(Signal::USR2.as_raw())),
    ];
    for (kind, word) in kinds {
        let (mut signal, says) = (signal(kind)?, says.clone());
        tokio::spawn(async move { while signal.recv().await.is_some() && says.send(word).await.is_ok() {} });
    }
    Ok(heard)
}

struct Supervisor<'a> {
    options: &'a Options,
    signals: mpsc::Receiver<Word>,
    stop: &'a CancellationToken,
    watchdog: Option<Watchdog>,
    /// What interrupted the loop, until it is handled.
    happened: Option<Happened>,
    /// The exit code of the command.
    code: u8,
}

enum Happened {
    Signalled(Word),
    Ended(u8),
    /// The watchdog has not ended its command in time.
    Late,
}

impl Supervised for Supervisor<'_> {
    const NAME: &'static str = "a command";

    async fn interrupted(&mut self) {
        let late = self.watchdog.as_ref().map(|watchdog| watchdog.until.saturating_add(LATE));
        self.happened = Some(tokio::select! {
            biased;
            Some(word) = self.signals.recv() => Happened::Signalled(word),
            code = ended(self.watchdog.as_mut()) => Happened::Ended(code),
            () = reached(late) => Happened::Late,
        });
    }

    async fn act(&mut self, term: &mut TermState) -> Result<(), String> {
        match (self.happened.take(), self.watchdog.as_mut()) {
            (Some(Happened::Signalled(Word::End)), _) => self.stop.cancel(),
            (Some(Happened::Signalled(word)), Some(watchdog)) => watchdog.say(word).await,
            (Some(Happened::Ended(code)), _) => self.reaped(term, code),
            (Some(Happened::Late), Some(watchdog)) => {
                warn!("the watchdog has not ended its command in time: killing both");
                let _ = watchdog.child.start_kill();
                watchdog.until = u64::MAX;
            }
            (Some(_) | None, _) => {}
        }
        let launcher = &term.launcher;
        match (self.watchdog.as_mut(), launcher.until.filter(|_| launcher.may_run(boot_time()))) {
            (None, Some(until)) => {
                term.launcher.runs = true;
                match self.start(term, until) {
                    Ok(started) => self.watchdog.insert(started).say(Word::Until(until)).await,
                    Err(error) => {
                        warn!(%error, "failed to start the command");
                        self.reaped(term, NO_COMMAND);
                    }
                }
            }
            (Some(watchdog), Some(until)) if until > watchdog.until => {
                watchdog.until = until;
                watchdog.say(Word::Until(until)).await;
            }
            // The signing term is lost or given up. The watchdog itself ends a command whose time is over.
            (Some(watchdog), None) if launcher.over || launcher.until.is_none() => watchdog.say(Word::End).await,
            (Some(_) | None, _) => {}
        }
        term.show(term.launcher.runs, false);
        Ok(())
    }

    fn is_idle(&self) -> bool {
        self.watchdog.is_none()
    }

    fn shutdown_timeout(&self) -> Option<Duration> {
        self.is_idle().then_some(SHUTDOWN_TIMEOUT)
    }
}

impl Supervisor<'_> {
    fn start(&self, term: &TermState, until: u64) -> io::Result<Watchdog> {
        let record =
            term.record.as_ref().ok_or_else(|| io::Error::other("the signing record was not read yet"))?;
        let HandOver::Launcher(LaunchedSigner::Command, timing) = record.hand_over else {
            return Err(io::Error::other("the signing record has another handover"));
        };
        let mut command = Command::new(env::current_exe()?);
        command.arg("keep").arg("--grace").arg(self.options.grace.min(timing.hold / 2).to_string());
        if let Some(Placement { from, to }) = &self.options.key {
            command.arg("--key-from").arg(from).arg("--key-to").arg(to);
        }
        command.arg("--").args(&self.options.command);
        command.env("MAINSTAY_EPOCH", record.term.epoch.0.to_string());
        command.env("MAINSTAY_FLOOR", record.floor.0.to_string());
        // In its own process group: signals of a terminal to this group are forwarded once, by the supervisor.
        let mut child = command.stdin(Stdio::piped()).process_group(0).spawn()?;
        info!(epoch = record.term.epoch.0, floor = record.floor.0, "the command is started");
        let stdin = child.stdin.take().ok_or_else(|| io::Error::other("the watchdog has no standard input"))?;
        Ok(Watchdog { child, stdin, until })
    }

    /// Cleans up after the command. It is started only once in a process: another start needs a new process and signing
    /// term.
    fn reaped(&mut self, term: &mut TermState, code: u8) {
        // If the watchdog was killed, descendants of the command may still run.
        orphans::end_all();
        if let Some(Err(error)) = self.options.key.as_ref().map(Placement::wipe) {
            warn!("{error}");
        }
        (self.watchdog, self.code) = (None, code);
        term.launcher = Launcher { runs: false, ..term.launcher.retired() };
        info!(code, "the command has ended");
    }
}

/// The process of the watchdog.
struct Watchdog {
    child: Child,
    stdin: ChildStdin,
    /// Until when the command may run, as it was sent last.
    until: u64,
}

impl Watchdog {
    async fn say(&mut self, word: Word) {
        // A failure needs no handling: the end of the watchdog is noticed, and one that hangs is killed.
        let _ = timeout(WORD, self.stdin.write_all(word.line().as_bytes())).await;
    }
}

async fn ended(watchdog: Option<&mut Watchdog>) -> u8 {
    use std::os::unix::process::ExitStatusExt;
    let Some(watchdog) = watchdog else { return std::future::pending().await };
    let status = watchdog.child.wait().await;
    let code = status.ok().and_then(|status| status.code().or_else(|| Some(128 + status.signal()?)));
    code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}

async fn reached(instant: Option<u64>) {
    match instant {
        Some(instant) => sleep(Duration::from_millis(instant.saturating_sub(boot_time()))).await,
        None => std::future::pending().await,
    }
}
