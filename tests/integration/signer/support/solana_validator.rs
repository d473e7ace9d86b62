//! A fake Solana validator, after the source of Agave: its admin RPC, its towers, and how its replay stage changes the
//! identity.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    os::unix::{
        fs::PermissionsExt,
        net::{UnixListener, UnixStream},
    },
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard},
    thread,
};

use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde_json::{Value, json};

use crate::signer::support::container::Container;

/// A key pair whose seed consists of one byte.
pub struct KeyPair {
    seed: [u8; 32],
    pair: Ed25519KeyPair,
}

impl KeyPair {
    pub fn of(byte: u8) -> Self {
        let seed = [byte; 32];
        Self { seed, pair: Ed25519KeyPair::from_seed_unchecked(&seed).unwrap() }
    }

    pub fn public(&self) -> [u8; 32] {
        self.pair.public_key().as_ref().try_into().unwrap()
    }

    /// The public key in base 58.
    pub fn name(&self) -> String {
        bs58::encode(self.public()).into_string()
    }

    /// Writes it as Solana's tools do.
    pub fn write(&self, path: &Path) {
        let bytes = [self.seed, self.public()].concat();
        fs::write(path, serde_json::to_string(&bytes).unwrap()).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
    }

    /// A tower with votes for these slots (`SavedTowerVersions::Current` of a `Tower1_14_11`). Only the fields that are read
    /// are valid.
    pub fn tower(&self, slots: &[u64]) -> Vec<u8> {
        let mut data = self.public().to_vec();
        data.extend(8_u64.to_le_bytes());
        data.extend((2.0_f64 / 3.0).to_le_bytes());
        // The vote state: its node, its withdrawer, its commission, its votes, its root.
        data.extend(self.public());
        data.extend([7; 32]);
        data.push(100);
        data.extend((slots.len() as u64).to_le_bytes());
        for (count, slot) in slots.iter().rev().enumerate().rev() {
            data.extend(slot.to_le_bytes());
            data.extend((u32::try_from(count).unwrap() + 1).to_le_bytes());
        }
        data.extend([1, 3, 0, 0, 0, 0, 0, 0, 0]);
        data.extend([9; 700]);
        self.saved(1, &data)
    }

    /// A `VoteHistory` with votes for these slots, eight empty collections, and the root 3.
    pub fn history(&self, slots: &[u64]) -> Vec<u8> {
        let numbers = [&[slots.len() as u64], slots, &[0; 8], &[3]].concat();
        let data: Vec<_> =
            self.public().into_iter().chain(numbers.into_iter().flat_map(u64::to_le_bytes)).collect();
        self.saved(0, &data)
    }

    fn saved(&self, kind: u32, data: &[u8]) -> Vec<u8> {
        let mut bytes = kind.to_le_bytes().to_vec();
        bytes.extend(self.pair.sign(data).as_ref());
        bytes.extend((data.len() as u64).to_le_bytes());
        bytes.extend(data);
        bytes
    }
}

/// The staked identity.
pub fn staked() -> KeyPair {
    KeyPair::of(1)
}

/// The unstaked identity of every validator.
pub fn unstaked() -> KeyPair {
    KeyPair::of(2)
}

pub fn tower_of(ledger: &Path) -> PathBuf {
    ledger.join(format!("tower-1_9-{}.bin", staked().name()))
}

pub fn history_of(ledger: &Path) -> PathBuf {
    ledger.join(format!("vote_history-{}.bin", staked().name()))
}

/// The slots in a tower of the staked identity.
pub fn votes(tower: &Path) -> Result<Vec<u64>, String> {
    let bytes = fs::read(tower).map_err(|error| format!("IO Error: {error}"))?;
    let (signature, data) = (&bytes[4..68], &bytes[76..]);
    let key = UnparsedPublicKey::new(&ED25519, staked().public());
    key.verify(data, signature).map_err(|_| "The signature on the saved tower is invalid".to_owned())?;
    let number = |at: usize| u64::from_le_bytes(data[at..at + 8].try_into().unwrap());
    Ok((0..number(113)).map(|vote| number(121 + usize::try_from(vote).unwrap() * 12)).collect())
}

#[expect(clippy::struct_excessive_bools, reason = "each is a fault or a state of its own")]
#[derive(Default)]
pub struct Validator {
    pub ledger: PathBuf,
    /// Whether it starts with the staked identity.
    pub starts_staked: bool,
    /// Its current identity, in base 58.
    pub identity: String,
    /// Number of its current process; 0 before the first.
    pub born: u64,
    runs: bool,
    /// Whether its replay has the staked identity. It takes over a change only after a vote.
    replays_staked: bool,
    has_voter: bool,
    /// The tower in its memory.
    slots: Vec<u64>,
    /// All slots that it has voted for.
    pub voted: Vec<u64>,
    /// Whether `setIdentity` has a third parameter.
    pub takes_vote_history: bool,
    /// Whether it answers no request until it is restarted.
    pub hangs: bool,
    /// Whether it hangs in the next change to an identity that votes.
    pub hangs_in_next_change: bool,
    /// An answer to give instead.
    pub instead: Option<String>,
    /// A slot to vote for after the identity was changed, as a running replay does.
    pub vote_in_progress: Option<u64>,
    /// That slot, once the identity was changed.
    late_vote: Option<u64>,
    pub calls: Vec<String>,
}

pub type Shared = Arc<Mutex<Validator>>;

pub fn locked(validator: &Shared) -> MutexGuard<'_, Validator> {
    validator.lock().unwrap()
}

impl Validator {
    fn start(&mut self) {
        let identity = if self.starts_staked { staked() } else { unstaked() };
        (self.identity, self.runs, self.born) = (identity.name(), true, self.born + 1);
        (self.has_voter, self.replays_staked) = (true, self.starts_staked);
        self.slots = votes(&tower_of(&self.ledger)).unwrap_or_default();
    }

    /// Votes, if it has the staked identity. The tower is written first.
    pub fn vote(&mut self, slot: u64) -> bool {
        let is_staked = self.identity == staked().name();
        let votes =
            (std::mem::replace(&mut self.replays_staked, is_staked) || is_staked) && self.runs && self.has_voter;
        if votes {
            self.cast(slot);
        }
        votes
    }

    fn cast(&mut self, slot: u64) {
        self.slots.push(slot);
        let new = self.ledger.join("tower.bin.new");
        fs::write(&new, staked().tower(&self.slots)).unwrap();
        fs::rename(&new, tower_of(&self.ledger)).unwrap();
        self.voted.push(slot);
    }

    fn set_identity(&mut self, keypair: &str, require_tower: bool) -> Result<(), String> {
        let text = fs::read_to_string(keypair);
        let text = text.map_err(|error| format!("Failed to read identity keypair from {keypair}: {error}"))?;
        let bytes: Vec<u8> = serde_json::from_str(&text).unwrap();
        let name = bs58::encode(&bytes[32..]).into_string();
        let tower = votes(&self.ledger.join(format!("tower-1_9-{name}.bin")));
        if require_tower {
            tower.as_ref().map_err(|why| format!("Unable to load tower file for identity {name}: {why}"))?;
        }
        self.slots = tower.unwrap_or_default();
        self.identity = name;
        Ok(())
    }

    fn answer(&mut self, method: &str, params: &Value) -> Result<Value, (i64, String)> {
        match method {
            "contactInfo" => Ok(json!({"id": self.identity, "gossip": "127.0.0.1:8001", "shred_version": 1})),
            "startTime" => Ok(json!({"secs_since_epoch": self.born, "nanos_since_epoch": 0})),
            "addAuthorizedVoter" if self.has_voter => Err((-32602, "Authorized voter already present".into())),
            "addAuthorizedVoter" | "removeAllAuthorizedVoters" => {
                self.has_voter = method == "addAuthorizedVoter";
                Ok(Value::Null)
            }
            "setIdentity" => {
                let params = params.as_array().unwrap();
                let wanted = if self.takes_vote_history { 3 } else { 2 };
                if params.len() != wanted {
                    let why =
                        format!("Invalid params: invalid length {}, expected {wanted} elements.", params.len());
                    return Err((-32602, why));
                }
                let (keypair, tower) = (params[0].as_str().unwrap().to_owned(), params[1].as_bool().unwrap());
                if self.takes_vote_history {
                    assert_eq!(params[2], true, "the vote history is always required");
                }
                self.calls.push(format!("{}, {tower}", Path::new(&keypair).file_name().unwrap().display()));
                self.set_identity(&keypair, tower).map_err(|why| (-32602, why))?;
                Ok(Value::Null)
            }
            _ => Err((-32601, "Method not found".into())),
        }
    }
}

fn converse(validator: &Shared, stream: UnixStream) {
    // The replay stage reads its identity once in each iteration, and one may be in progress: its vote is written after the
    // connection that changed the identity, before the next one.
    let born = {
        let mut validator = locked(validator);
        if let Some(slot) = validator.late_vote.take() {
            validator.slots = votes(&tower_of(&validator.ledger)).unwrap();
            validator.cast(slot);
        }
        validator.born
    };
    let mut writer = stream.try_clone().unwrap();
    for line in BufReader::new(stream).lines() {
        let Ok(line) = line else { return };
        let question: Value = serde_json::from_str(&line).unwrap();
        let (method, params) = (question["method"].as_str().unwrap().to_owned(), question["params"].clone());
        let hangs = locked(validator).hangs;
        if hangs || params[1] == true && std::mem::take(&mut locked(validator).hangs_in_next_change) {
            // Waits for the signer to give up and close the connection.
            continue;
        }
        let answer = {
            let mut validator = locked(validator);
            if !validator.runs || validator.born != born {
                return;
            }
            let was = validator.identity.clone();
            let answer = validator.answer(&method, &params);
            if was == staked().name() && validator.identity != was {
                validator.late_vote = validator.vote_in_progress.take();
            }
            validator.instead.clone().unwrap_or_else(|| {
                let mut all = json!({"jsonrpc": "2.0", "id": question["id"]});
                match answer {
                    Ok(result) => all["result"] = result,
                    Err((code, message)) => all["error"] = json!({"code": code, "message": message}),
                }
                all.to_string()
            })
        };
        if writer.write_all(format!("{answer}\n").as_bytes()).is_err() {
            return;
        }
    }
}

/// Starts a validator with this ledger.
pub fn start_validator(ledger: &Path, starts_staked: bool) -> (Shared, Container) {
    let validator = Shared::default();
    locked(&validator).starts_staked = starts_staked;
    ledger.clone_into(&mut locked(&validator).ledger);
    let listener = UnixListener::bind(ledger.join("admin.rpc")).unwrap();
    let serving = Arc::clone(&validator);
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let validator = Arc::clone(&serving);
            thread::spawn(move || converse(&validator, stream));
        }
    });
    let (started, ended) = (Arc::clone(&validator), Arc::clone(&validator));
    let container = Container::start(
        move || locked(&started).start(),
        move || {
            let mut validator = locked(&ended);
            (validator.runs, validator.hangs) = (false, false);
        },
    );
    (validator, container)
}
