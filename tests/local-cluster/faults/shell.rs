//! A shell that is the first process of its own namespaces: nothing in it reaches a network, or outlives it.
use crate::run::{Context, Result, line};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Stdio};

/// The sandbox has its own files here.
pub const ROOT: &str = "/mnt/";
const END: &str = "end of the answer";

pub struct Shell {
    child: Child,
    answers: BufReader<ChildStdout>,
}

impl Shell {
    pub fn start() -> Result<Self> {
        let mut child = line("unshare --net --uts --pid --mount-proc --kill-child bash -eu")
            .env_clear()
            .env("PATH", format!("{ROOT}bin:{}", std::env::var("PATH").unwrap_or_default()))
            .env("SANDBOX", format!("mainstay-faults-{}", std::process::id()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("starting unshare")?;
        let answers = BufReader::new(child.stdout.take().ok_or("the shell has no output")?);
        let mut shell = Self { child, answers };
        // Between commands, it would only report the jobs that were killed.
        shell.send("exec 2>/dev/null")?;
        shell.run(include_str!("sandbox.sh"))?;
        shell.run(include_str!("damages.sh"))?;
        Ok(shell)
    }

    fn send(&mut self, text: &str) -> Result<()> {
        let input = self.child.stdin.as_mut().ok_or("the shell has no input")?;
        writeln!(input, "{text}").context("writing to the shell")
    }

    /// Returns what the commands print. One that fails ends the shell, so that a damage cannot be left out unnoticed.
    pub fn run(&mut self, commands: &str) -> Result<String> {
        self.send(&format!("{{ {commands}\n}} </dev/null 2>&1; echo; echo {END}"))?;
        let mut answer = String::new();
        for line in (&mut self.answers).split(b'\n') {
            let line = line.context("reading from the shell")?;
            if line == END.as_bytes() {
                return Ok(answer.trim_end().to_owned());
            }
            answer.extend([&String::from_utf8_lossy(&line), "\n"]);
        }
        Err(format!("`{commands}` failed: {answer}").into())
    }

    /// Makes a file or a folder visible under [`ROOT`]: the program's user may have no access to the cache.
    pub fn share(&mut self, from: &Path, place: &str) -> Result<()> {
        let create = if from.is_dir() { "mkdir -p" } else { "touch" };
        self.run(&format!("{create} {ROOT}{place}; mount --bind -r '{}' {ROOT}{place}", from.display())).map(drop)
    }

    /// The path by which this process reaches a place under [`ROOT`].
    pub fn locate(&self, place: &str) -> PathBuf {
        format!("/proc/{}/root{ROOT}{place}", self.child.id()).into()
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // This closes its input, at whose end it exits.
        let _ = self.child.wait();
    }
}
