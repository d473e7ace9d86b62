//! A client of the admin RPC of an Agave validator: JSON-RPC 2.0 over the socket `admin.rpc` in its ledger, one line for
//! each message (Agave's `validator/src/admin_rpc_service.rs`).

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use mainstay_core::signal::text::{excerpt, first_chars};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::UnixStream,
    time::timeout,
};

/// Timeout from the connection to the last answer.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Largest accepted answer (bytes).
const MOST: u64 = 64 * 1024;
/// The JSON-RPC error code for invalid parameters.
const INVALID_PARAMS: i64 = -32_602;

/// The admin RPC of one validator.
#[derive(Clone, Debug)]
pub struct Admin {
    socket: PathBuf,
}

/// The state of a validator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    /// Its identity, in base 58.
    pub identity: String,
    /// The start time as it reports it, which distinguishes its processes.
    pub born: Value,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    #[error("the validator refused: {}", excerpt(.message.as_bytes()))]
    Refused { code: i64, message: String },
    #[error("the answer of the validator's admin RPC is invalid: {0}")]
    Odd(String),
    /// No answer. The validator may still carry out the request later.
    #[error("failed to reach the validator: {0}")]
    Silent(String),
}

fn silent(error: impl std::fmt::Display) -> AdminError {
    AdminError::Silent(error.to_string())
}

impl Admin {
    /// The validator with this ledger.
    pub fn new(ledger: &Path) -> Self {
        Self { socket: ledger.join("admin.rpc") }
    }

    /// Its current state.
    pub async fn look(&self) -> Result<Seen, AdminError> {
        within(async { self.connect().await?.look().await }).await
    }

    /// Ends its votes at once, and returns its state. Another identity does not: the replay of Agave 3.1.12 notices that only after
    /// its next vote, which a validator without new blocks casts whenever they return.
    pub async fn remove_voters(&self) -> Result<Seen, AdminError> {
        within(async {
            let mut line = self.connect().await?;
            line.ask("removeAllAuthorizedVoters", &json!([])).await?;
            line.look().await
        })
        .await
    }

    /// Gives it back the voters that it was started with, and this one.
    pub async fn add_voters(&self, keypair: &Path) -> Result<(), AdminError> {
        within(async {
            let mut line = self.connect().await?;
            let process = line.stream.get_ref().peer_cred().ok().and_then(|peer| peer.pid());
            let command = process
                .map_or_default(|pid| std::fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default());
            if command.is_empty() {
                tracing::warn!(
                    "cannot read the validator's --authorized-voter, so only the staked identity votes: set \
                     shareProcessNamespace in the pod"
                );
            }
            for voter in list_voters(&command).chain([keypair]) {
                match line.ask("addAuthorizedVoter", &json!([voter])).await {
                    Err(AdminError::Refused { message, .. }) if message.contains("already present") => {}
                    answer => drop(answer?),
                }
            }
            Ok(())
        })
        .await
    }

    /// Sets the validator's identity, and returns the state afterwards. The validator itself reads the key pair from the
    /// file. With `votes` it refuses an identity without a tower.
    pub async fn set_identity(&self, keypair: &Path, votes: bool) -> Result<Seen, AdminError> {
        within(async {
            let mut line = self.connect().await?;
            // The second parameter is require_tower. The third, require_vote_history, is unknown to older validators; it can
            // always be true, because the validator itself checks whether there can be a vote history.
            let set = match line.ask("setIdentity", &json!([keypair, votes, true])).await {
                Err(AdminError::Refused { code: INVALID_PARAMS, message })
                    if message.contains("invalid length") =>
                {
                    line.ask("setIdentity", &json!([keypair, votes])).await
                }
                other => other,
            };
            set?;
            line.look().await
        })
        .await
    }

    async fn connect(&self) -> Result<Line, AdminError> {
        let stream = UnixStream::connect(&self.socket).await;
        let stream = stream.map_err(|error| silent(format!("{}: {error}", self.socket.display())))?;
        Ok(Line { stream: BufReader::new(stream), asked: 0 })
    }
}

/// `command`: arguments that end in a zero byte.
fn list_voters(command: &str) -> impl Iterator<Item = &Path> {
    let values = command.split("\0--authorized-voter").skip(1).filter_map(|rest| rest.strip_prefix(['=', '\0']));
    values
        .flat_map(|rest| rest.split('\0').take_while(|word| !word.is_empty() && !word.starts_with('-')))
        .map(Path::new)
}

async fn within<T>(call: impl Future<Output = Result<T, AdminError>>) -> Result<T, AdminError> {
    timeout(TIMEOUT, call)
        .await
        .unwrap_or_else(|_| Err(silent(format!("no answer within {} s", TIMEOUT.as_secs()))))
}

/// One connection. All its answers come from the same process.
struct Line {
    stream: BufReader<UnixStream>,
    asked: u64,
}

impl Line {
    async fn look(&mut self) -> Result<Seen, AdminError> {
        let info = self.ask("contactInfo", &json!([])).await?;
        let Some(identity) = info["id"].as_str() else {
            return Err(AdminError::Odd("contactInfo without id".into()));
        };
        let born = self.ask("startTime", &json!([])).await?;
        if born.is_null() {
            return Err(AdminError::Odd("startTime without a time".into()));
        }
        Ok(Seen { identity: identity.to_owned(), born })
    }

    async fn ask(&mut self, method: &str, params: &Value) -> Result<Value, AdminError> {
        self.asked += 1;
        let question = json!({"jsonrpc": "2.0", "method": method, "params": params, "id": self.asked});
        self.stream.get_mut().write_all(format!("{question}\n").as_bytes()).await.map_err(silent)?;
        let mut answer = Vec::new();
        (&mut self.stream).take(MOST).read_until(b'\n', &mut answer).await.map_err(silent)?;
        if answer.last() != Some(&b'\n') {
            let is_long = answer.len() as u64 >= MOST;
            return Err(if is_long {
                AdminError::Odd(format!("more than {MOST} bytes"))
            } else {
                silent("it closed the connection")
            });
        }
        let odd = |why: &str| AdminError::Odd(format!("{method}: {why}"));
        let mut answer: Value = serde_json::from_slice(&answer).map_err(|_| odd("not JSON"))?;
        if answer["id"] != self.asked {
            return Err(odd("the answer has the id of another request"));
        }
        if let Some(code) = answer["error"]["code"].as_i64() {
            let message = first_chars(answer["error"]["message"].as_str().unwrap_or_default(), 512).to_owned();
            return Err(AdminError::Refused { code, message });
        }
        match answer.get_mut("result") {
            Some(result) => Ok(result.take()),
            None => Err(odd("neither a result nor an error")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_are_found_in_each_spelling_of_their_flag() {
        let command =
            "agave-validator --authorized-voter /a /b --identity /c --authorized-voter=/d ".replace(' ', "\0");
        assert_eq!(list_voters(&command).collect::<Vec<_>>(), ["/a", "/b", "/d"].map(Path::new));
    }
}
