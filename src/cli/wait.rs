//! Waits for the result of an object that a command has created or approved. The operator goes on if the command ends.

use std::{fmt::Debug, time::Duration};

use jiff::SignedDuration;
use kube::Api;
use mainstay_core::signal::text::line;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};

use super::{api_server, progress::Progress};

const EVERY: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, Default, clap::Args)]
pub struct Waiting {
    /// Wait for the result, and fail if there is none in time; --wait=false is --no-wait
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    wait: Option<bool>,
    /// Do not wait for the result
    #[arg(long, conflicts_with = "wait")]
    no_wait: bool,
    /// How long to wait, such as 90s or 1h30m; defaults to 15m for a step, and 3m for an order about who signs
    #[arg(long, value_name = "DURATION", value_parser = parse_timeout)]
    timeout: Option<Duration>,
}

impl Waiting {
    pub fn is_declined(&self) -> bool {
        self.no_wait || self.wait == Some(false)
    }

    /// Whether the user has asked for it, and so relies on a result.
    pub fn is_demanded(&self) -> bool {
        !self.is_declined() && (self.wait.is_some() || self.timeout.is_some())
    }

    pub fn timeout_or(&self, default: Duration) -> Duration {
        self.timeout.unwrap_or(default)
    }
}

fn parse_timeout(text: &str) -> Result<Duration, &'static str> {
    let with_units = || Duration::try_from(text.parse::<SignedDuration>().ok()?).ok();
    let duration = text.parse().ok().map(Duration::from_secs).or_else(with_units);
    duration.filter(|of| !of.is_zero()).ok_or("write a duration above zero, such as 90s or 5m, or use --no-wait")
}

/// How far an object is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stage {
    NotBegun,
    Running,
    Ended(End),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    Succeeded,
    Failed,
    /// The waiting has ended without a result, for this reason.
    Open(String),
}

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub to_end: Duration,
    /// For the operator to begin, if that is less.
    pub to_begin: Option<Duration>,
}

/// Reads an object until it has ended. `assess` gives its stage, and its state in words, which `say` gets whenever they
/// change.
pub async fn follow<K: Clone + Debug + DeserializeOwned>(
    (api, name): (&Api<K>, &str),
    limits: Limits,
    mut assess: impl FnMut(K) -> (Stage, Option<String>),
    mut say: impl FnMut(&str),
) -> End {
    let (began, progress) = (Instant::now(), Progress::show(format!("waiting for {name}")));
    let (mut said, mut has_begun, mut failure) = (None, false, String::new());
    let read_until_end = async {
        loop {
            match api.get(name).await {
                Ok(object) => {
                    failure.clear();
                    let (stage, words) = assess(object);
                    if let Some(words) = words.filter(|words| said.as_ref() != Some(words)) {
                        progress.suspend(|| say(&format!("{}\n", line(&words))));
                        said = Some(words);
                    }
                    match stage {
                        Stage::NotBegun => {}
                        Stage::Running => has_begun = true,
                        Stage::Ended(end) => return end,
                    }
                }
                Err(kube::Error::Api(status)) if status.is_not_found() => {
                    progress.suspend(|| say(&format!("{name} was deleted before it ended\n")));
                    return End::Failed;
                }
                Err(kube::Error::Api(status)) if status.code == 403 => {
                    return End::Open(format!("you may not read the result ({})", line(&status.message)));
                }
                // The API server may be what is being repaired.
                Err(error) => failure = format!(" (the last read failed: {})", line(&api_server::reason(&error))),
            }
            if let Some(limit) = limits.to_begin.filter(|limit| !has_begun && began.elapsed() >= *limit) {
                return End::Open(format!("not begun after {} s{failure}", limit.as_secs()));
            }
            sleep(EVERY).await;
        }
    };
    let ended = timeout(limits.to_end, read_until_end).await;
    ended.unwrap_or_else(|_| End::Open(format!("not finished after {} s{failure}", limits.to_end.as_secs_f32())))
}
