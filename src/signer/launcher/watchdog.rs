//! The watchdog: starts one command, and ends it with all its descendants when its time is over. The supervisor sends it
//! messages on standard input; the end of the input means that the supervisor has ended.

use std::{
    env,
    ffi::OsString,
    io::{self, BufRead},
    os::unix::process::CommandExt,
    process::{Command, Stdio},
    sync::mpsc::{self, Receiver, RecvTimeoutError, Sender},
    thread,
    time::Duration,
};

use mainstay_signing::signing::lasts;
use rustix::process::{Pid, Signal, getppid, kill_process_group};

use super::{
    boot_time,
    kernel::{self, die_with_parent},
    key_file::{PlaceError, Placement},
    orphans,
};

/// The pause between two checks while killed processes remain (milliseconds).
const AGAIN: u64 = 5;
/// The longest wait for a message (milliseconds). Timers may stop while the machine is suspended, unlike [`boot_time`].
const LOOK: u64 = 500;

/// The watchdog's configuration.
#[derive(Clone, Debug)]
pub struct WatchdogConfig {
    /// The command and its arguments.
    pub command: Vec<OsString>,
    /// The key file to copy for the command, if any.
    pub key: Option<Placement>,
    /// How long before the end of its time the command gets SIGTERM (milliseconds).
    pub grace: u64,
}

/// A message of the supervisor to the watchdog, one line each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Word {
    /// The command may run until this time, by [`boot_time`].
    Until(u64),
    End,
    /// Forward this signal to the command.
    Signal(i32),
}

#[derive(Debug, thiserror::Error)]
pub enum KeepError {
    #[error(transparent)]
    Place(#[from] PlaceError),
    #[error("failed to start {command}: {error}")]
    Start { command: String, error: io::Error },
    #[error("failed to set up the handling of child processes: {0}")]
    Kernel(io::Error),
    #[error("`mainstay keep` is internal: only `mainstay signer -- COMMAND` starts it")]
    Alone,
}

enum Heard {
    Word(Word),
    /// The command has ended.
    Ended(u8),
    /// No descendant is left.
    Empty,
}

impl Word {
    pub fn line(self) -> String {
        match self {
            Self::Until(until) => format!("until {until}\n"),
            Self::End => "end\n".into(),
            Self::Signal(number) => format!("signal {number}\n"),
        }
    }

    /// Parses a line. An unknown one ends the command.
    fn read(line: &str) -> Self {
        let (word, number) = line.split_once(' ').unwrap_or((line, ""));
        match (word, number.parse::<u64>()) {
            ("until", Ok(until)) => Self::Until(until),
            ("signal", Ok(number)) => i32::try_from(number).map_or(Self::End, Self::Signal),
            _ => Self::End,
        }
    }
}

/// A running command.
struct Kept<'a> {
    command: Pid,
    /// Time between SIGTERM and SIGKILL (milliseconds).
    grace: u64,
    /// Until when it may run.
    until: u64,
    /// When it got SIGTERM.
    terminated_at: Option<u64>,
    code: Option<u8>,
    heard: &'a Receiver<Heard>,
}

/// Runs one command until it and all its descendants have ended, and returns its exit code.
pub fn keep(duty: &WatchdogConfig) -> Result<u8, KeepError> {
    kernel::adopt().map_err(KeepError::Kernel)?;
    let (says, heard) = mpsc::channel();
    let ears = says.clone();
    thread::spawn(move || listen(&ears));
    let Ok(Heard::Word(Word::Until(until))) = heard.recv() else { return Err(KeepError::Alone) };
    if let Some(key) = &duty.key {
        key.place()?;
    }
    let code = start(&duty.command).map(|command| {
        thread::spawn(move || reap(command, &says));
        Kept { command, grace: duty.grace, until, terminated_at: None, code: None, heard: &heard }.watch()
    });
    if let Some(key) = &duty.key {
        key.wipe()?;
    }
    code
}

impl Kept<'_> {
    fn watch(mut self) -> u8 {
        loop {
            let wait = self.look(boot_time());
            match self.heard.recv_timeout(Duration::from_millis(wait)) {
                // Ignored after SIGTERM: the command is already stopping.
                Ok(Heard::Word(Word::Until(later))) if self.terminated_at.is_none() => {
                    self.until = self.until.max(later);
                }
                Ok(Heard::Word(Word::Until(_))) | Err(RecvTimeoutError::Timeout) => {}
                Ok(Heard::Word(Word::End)) => self.stop(),
                Ok(Heard::Word(Word::Signal(number))) => {
                    if let Some(signal) = Signal::from_named_raw(number) {
                        self.signal(signal);
                    }
                }
                Ok(Heard::Ended(code)) => self.code = Some(code),
                Ok(Heard::Empty) | Err(RecvTimeoutError::Disconnected) => return self.code.unwrap_or(0),
            }
        }
    }

    /// Sends the signals that are due, and returns the time until the next check (milliseconds).
    fn look(&mut self, now: u64) -> u64 {
        let end = self
            .terminated_at
            .map_or(self.until, |terminated_at| terminated_at.saturating_add(self.grace).min(self.until));
        if self.code.is_some() || !lasts(end, now) {
            orphans::kill_children();
            return AGAIN;
        }
        let stop = self.until.saturating_sub(self.grace);
        if self.terminated_at.is_none() && !lasts(stop, now) {
            self.stop();
        }
        let next = if self.terminated_at.is_some() { end } else { stop };
        next.saturating_sub(now).clamp(1, LOOK)
    }

    /// Sends SIGTERM, once.
    fn stop(&mut self) {
        if self.terminated_at.is_none() {
            self.terminated_at = Some(boot_time());
            self.signal(Signal::TERM);
        }
    }

    fn signal(&self, signal: Signal) {
        if self.code.is_none() {
            // The command may have just ended; its PID is not reused that soon.
            let _ = kill_process_group(self.command, signal);
        }
    }
}

/// Replaces this process by the command, which the kernel kills when the process `parent` ends. Returns only on failure.
pub fn become_command(command: &[OsString], parent: i32) -> KeepError {
    if let Err(error) = die_with_parent() {
        return KeepError::Kernel(error);
    }
    // The parent may have died before the kernel watched it.
    if getppid().is_none_or(|pid| pid.as_raw_nonzero().get() != parent) {
        return KeepError::Alone;
    }
    let Some((program, arguments)) = command.split_first() else { return KeepError::Alone };
    let error = Command::new(program).args(arguments).exec();
    KeepError::Start { command: program.to_string_lossy().into_owned(), error }
}

/// Starts the command in its own process group.
fn start(command: &[OsString]) -> Result<Pid, KeepError> {
    let name = command.first().map_or_default(|name| name.to_string_lossy().into_owned());
    let failed = |error| KeepError::Start { command: name, error };
    let own = rustix::process::getpid().as_raw_nonzero().to_string();
    let stage = env::current_exe().and_then(|program| {
        Command::new(program)
            .args(["keep", "--below", &own, "--"])
            .args(command)
            .stdin(Stdio::null())
            .process_group(0)
            .spawn()
    });
    stage.map(|stage| Pid::from_child(&stage)).map_err(failed)
}

/// Forwards the supervisor's messages, and reports its end as [`Word::End`].
fn listen(says: &Sender<Heard>) {
    for line in io::stdin().lock().lines() {
        let word = line.map_or(Word::End, |line| Word::read(&line));
        if says.send(Heard::Word(word)).is_err() || word == Word::End {
            return;
        }
    }
    let _ = says.send(Heard::Word(Word::End));
}

/// Reports the exit code of the command, and when no descendant is left.
fn reap(command: Pid, says: &Sender<Heard>) {
    while let Some((pid, code)) = orphans::next() {
        if pid == command && says.send(Heard::Ended(code)).is_err() {
            return;
        }
    }
    let _ = says.send(Heard::Empty);
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    /// The time is an argument, so that the deadlines are checked to the millisecond. This kills every child of the process:
    /// no other test of this crate may start one.
    #[test]
    fn command_gets_sigterm_a_grace_before_its_time_ends_and_sigkill_at_the_end() {
        let (_says, heard) = mpsc::channel();
        let watch = |terminated_at, due: u64| {
            let mut child = Command::new("sleep").arg("300").process_group(0).spawn().unwrap();
            let command = Pid::from_child(&child);
            let mut kept = Kept { command, grace: 1_000, until: 10_000, terminated_at, code: None, heard: &heard };
            assert_eq!(kept.look(due - 1), 1, "it wakes up when the signal is due");
            assert_eq!((kept.terminated_at, child.try_wait().unwrap()), (terminated_at, None));
            kept.look(due);
            child.wait().unwrap().signal()
        };
        assert_eq!(watch(None, 9_000), Some(Signal::TERM.as_raw()));
        assert_eq!(watch(Some(2_000), 3_000), Some(Signal::KILL.as_raw()), "at the end of the grace");
        assert_eq!(watch(Some(9_500), 10_000), Some(Signal::KILL.as_raw()), "a late SIGTERM gains no time");
    }

    #[test]
    fn message_is_parsed_and_an_unknown_one_ends_the_command() {
        for word in [Word::Until(7), Word::End, Word::Signal(10)] {
            assert_eq!(Word::read(word.line().trim_end()), word);
        }
        for odd in ["", "until", "until -1", "until 7 8", "signal x", "go on"] {
            assert_eq!(Word::read(odd), Word::End);
        }
    }
}
