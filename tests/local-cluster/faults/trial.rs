//! Runs a program on healthy data and on damaged copies, and sees what it does.
use super::shell::{ROOT, Shell};
use super::table::{Cause, Fault, Program, Role};
use crate::run::Result;
use serde::Serialize;
use std::thread::sleep;
use std::time::{Duration, Instant};

const POLL: Duration = Duration::from_secs(2);
const START_LIMIT: Duration = Duration::from_secs(240);
/// More progress than a replay of the last block explains.
const STEPS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    Exits,
    Stalls,
    Recovers,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordedFault {
    pub name: &'static str,
    causes: [Cause; 1],
    pub outcome: Outcome,
    exit_code: Option<u8>,
    oom_killed: bool,
    head_before: Option<u64>,
    head_after: Option<u64>,
    log: Vec<String>,
    telling: &'static [&'static str],
}

impl RecordedFault {
    pub fn is_told(&self) -> bool {
        self.telling.iter().all(|part| self.log.iter().any(|line| line.contains(part)))
    }
}

pub struct HealthyRun {
    pub head: Option<u64>,
    pub log: Vec<String>,
}

/// A program with the partners that it needs. They keep running from one fault to the next.
pub struct Bench(Shell);

impl Bench {
    pub fn new(program: &Program) -> Result<Self> {
        let mut shell = Shell::start()?;
        (program.install)(&mut shell)?;
        shell.run(program.script)?;
        shell.run("start_partners")?;
        Ok(Self(shell))
    }

    pub fn read_version(&mut self) -> Result<String> {
        self.0.run("version")
    }

    /// Leaves the data that every fault of this role begins with.
    pub fn run_healthy(&mut self, role: &Role, lines: usize) -> Result<HealthyRun> {
        self.0.run(&format!("ROLE={0}; reset; prepare_{0}; own_data", role.name))?;
        self.start_working(role)?;
        // Databases write their first tables when they are opened again.
        self.0.run("stop TERM; cp -aT /mnt/data /mnt/earlier-$ROLE")?;
        let healthy = HealthyRun { head: self.start_working(role)?, log: self.read_log(lines)? };
        self.0.run("stop TERM; cp -aT /mnt/data /mnt/healthy-$ROLE")?;
        Ok(healthy)
    }

    pub fn run_damaged(&mut self, role: &Role, fault: &Fault, stored_head: Option<u64>) -> Result<RecordedFault> {
        self.0.run("reset; cp -aT /mnt/healthy-$ROLE /mnt/data")?;
        let head_before = if fault.while_running { self.start_working(role)? } else { stored_head };
        self.0.run(fault.damage)?;
        if !fault.while_running {
            self.0.run("start")?;
        }
        let outcome = self.watch(role, fault, head_before)?;
        Ok(RecordedFault {
            name: fault.name,
            causes: [fault.cause],
            outcome,
            exit_code: self.read_exit_code()?,
            oom_killed: self.0.run("count_oom_kills")? != "0",
            head_before,
            head_after: self.read_progress()?.filter(|_| role.has_head),
            log: self.read_log(200)?,
            telling: fault.telling,
        })
    }

    /// Returns its head, once it has made progress.
    fn start_working(&mut self, role: &Role) -> Result<Option<u64>> {
        self.0.run("start")?;
        let (start, mut first) = (Instant::now(), None);
        while start.elapsed() < START_LIMIT && self.read_exit_code()?.is_none() {
            if let Some(progress) = self.read_progress()?
                && progress >= *first.get_or_insert(progress) + STEPS
            {
                return Ok(role.has_head.then_some(progress));
            }
            sleep(POLL);
        }
        Err(format!("it does not work on healthy data:\n{}", self.read_log(30)?.join("\n")).into())
    }

    fn watch(&mut self, role: &Role, fault: &Fault, head_before: Option<u64>) -> Result<Outcome> {
        let (start, limit) = (Instant::now(), Duration::from_secs(role.seconds));
        let (mut highest, mut rose_after, mut rises) = (head_before.unwrap_or(0), Duration::ZERO, 0);
        while start.elapsed() < limit {
            sleep(POLL);
            if self.read_exit_code()?.is_some() {
                return Ok(Outcome::Exits);
            }
            if let Some(progress) = self.read_progress()?.filter(|progress| *progress > highest) {
                (highest, rose_after, rises) = (progress, start.elapsed(), rises + 1);
            }
            // A program that runs may notice its damage late.
            if rises > STEPS && !fault.while_running {
                return Ok(Outcome::Recovers);
            }
        }
        Ok(if rose_after > limit * 2 / 3 { Outcome::Recovers } else { Outcome::Stalls })
    }

    fn read_progress(&mut self) -> Result<Option<u64>> {
        let answer = self.0.run("progress_of_$ROLE || true")?;
        Ok(answer.strip_prefix("0x").map_or_else(|| answer.parse(), |hex| u64::from_str_radix(hex, 16)).ok())
    }

    fn read_exit_code(&mut self) -> Result<Option<u8>> {
        Ok(self.0.run("print_exit_code")?.parse().ok())
    }

    /// With the paths that a container would have.
    fn read_log(&mut self, lines: usize) -> Result<Vec<String>> {
        Ok(self.0.run(&format!("print_log {lines}"))?.lines().map(|line| line.replace(ROOT, "/")).collect())
    }
}
