//! The supervisor for a Solana validator: sets the staked identity, with the newest tower, while this member is the active
//! signer.

use serde_json::Value;
use tracing::{info, warn};

pub use super::options::{Options, SolanaError};
use super::{
    admin::{Admin, AdminError, Seen},
    memory::{Files, MOST_CARRIED, Memory},
    options::public,
};
use crate::backend::{self, SigningBackend, TermState};
use mainstay_signing::{Carried, LaunchedSigner, Record};

/// Runs the signer for a validator until a signal ends it, or its signing term is sealed.
pub async fn run(options: Options) -> Result<(), SolanaError> {
    let supervisor = Supervisor::new(&options)?;
    Ok(backend::run(&options.member, supervisor).await?)
}

pub struct Supervisor<'a> {
    pub(super) options: &'a Options,
    pub(super) admin: Admin,
    pub(super) memory: Memory,
    /// The public key of the staked identity, in base 58.
    key: String,
    /// The process that was found ready for the staked identity, until it is asked to set it.
    ready: Option<Seen>,
    /// Start time of the last process that was asked to set the staked identity.
    pub(super) asked: Option<Value>,
    /// Whether that request is unanswered: the validator may still carry it out.
    pub(super) unanswered: bool,
    /// When the last process that may have had the identity was killed (milliseconds).
    pub(super) killed_at: Option<u64>,
    /// Whether a process had the staked identity without a request. Then its votes are unknown, and nothing is sealed.
    pub(super) unexpected_identity: bool,
    /// Slot of the last known vote.
    pub(super) last: u64,
    /// The final vote state after the identity was removed.
    pub(super) left: Option<Files>,
}

impl SigningBackend for Supervisor<'_> {
    const NAME: &'static str = "a Solana validator";
    const KEPT: LaunchedSigner = LaunchedSigner::Identity;

    /// The vote state, and since when it is unchanged (milliseconds).
    type Removal = Option<(Files, u64)>;

    fn times(&self) -> (u64, u64) {
        (self.options.grace, self.options.settle)
    }

    /// Puts the newest vote state into the ledger.
    async fn prepare(&mut self, term: &mut TermState, _now: u64) -> Result<bool, String> {
        let seen = self.admin.look().await.map_err(|error| error.to_string())?;
        let has_staked_identity = self.has_staked_identity(&seen);
        if self.unexpected_identity {
            // Its votes are unknown.
            term.launcher.runs = true;
            return self.reject_unexpected_identity(has_staked_identity).await;
        }
        let record = term.own().ok_or("the signing record names another pod as the active signer")?;
        self.last = self.install_vote_state(record)?;
        self.ready = Some(seen);
        Ok(true)
    }

    async fn add(&mut self) -> Result<(), String> {
        match self.ready.take() {
            Some(seen) => self.set_staked_identity(&seen).await,
            None => self.keep_staked_identity().await,
        }
    }

    async fn check(&mut self, _now: u64) -> Result<(), String> {
        self.keep_staked_identity().await
    }

    async fn keep_out(&mut self) -> Result<(), String> {
        match self.admin.look().await {
            Ok(seen) if self.has_staked_identity(&seen) => self.reject_unexpected_identity(true).await,
            // The validator does not run, or is still starting.
            Ok(_) | Err(AdminError::Silent(_) | AdminError::Refused { .. }) => Ok(()),
            Err(error) => Err(error.to_string()),
        }
    }

    async fn remove(&mut self, removal: &mut Self::Removal, late: bool, now: u64) -> Result<bool, String> {
        self.left = self.remove_identity(removal, late, now).await?;
        Ok(self.left.is_some())
    }

    fn is_stuck(&self, has_key: bool) -> bool {
        self.unexpected_identity || !has_key
    }

    /// The seal carries the vote state to the next member.
    fn sealed(&self, mut seal: Record) -> Record {
        seal.carried = match &self.left {
            Some(files) => {
                let (epoch, member) = (seal.term.epoch, self.options.member.name.clone());
                // A tower without its vote history would pass for the whole vote state, so it is all or nothing.
                let files = if files.iter().all(|(_, bytes)| bytes.len() <= MOST_CARRIED) {
                    files.clone()
                } else {
                    warn!(
                        "the vote history has more than {MOST_CARRIED} bytes, as on a cluster without finality, and is not \
                         handed over: only this member can continue, unless you copy the files in {} to another",
                        self.options.state.display()
                    );
                    Files::new()
                };
                Some(Carried { epoch, member, files }.into())
            }
            None => seal.passed_on(),
        };
        seal
    }
}

impl<'a> Supervisor<'a> {
    /// Starts with the assumption that the validator does not have the staked identity.
    pub fn new(options: &'a Options) -> Result<Self, SolanaError> {
        let public = public(options)?;
        Ok(Self {
            options,
            admin: Admin::new(&options.ledger),
            memory: Memory::new(options, public),
            key: bs58::encode(public).into_string(),
            ready: None,
            asked: None,
            unanswered: false,
            killed_at: None,
            unexpected_identity: false,
            last: 0,
            left: None,
        })
    }

    /// Whether the validator has the staked identity. Remembers if it has it without a request.
    pub(super) fn has_staked_identity(&mut self, seen: &Seen) -> bool {
        let has_staked_identity = seen.identity == self.key;
        self.unexpected_identity |= has_staked_identity && self.asked.as_ref() != Some(&seen.born);
        has_staked_identity
    }

    pub(super) const UNEXPECTED_IDENTITY: &'static str = "the validator had the staked identity, but this signer had \
         not set it: start the validator with the unstaked one (--identity), and delete the pod so that its end can be \
         proven. Until then the staked identity is not set, and the signing term is not sealed";

    /// Puts the newest vote state into the ledger, and returns the slot of its last vote.
    fn install_vote_state(&self, record: &Record) -> Result<u64, String> {
        let (epoch, name) = (record.term.epoch.0, &self.options.member.name);
        let own = self.memory.read().map_err(|why| format!("the staked identity is not set: {why}"));
        let (tower, vouched) = (self.memory.tower(), self.memory.vouched(epoch));
        let missing = |why: &str| {
            format!(
                "the staked identity is not set: {why}. If you are sure which tower has the last vote, copy it to {} (and \
                 its vote history, if any, in the same way)",
                vouched.display()
            )
        };
        let inherited = record.inherited();
        let files = if let Some(carried) = inherited.filter(|carried| !carried.files.is_empty()) {
            carried.files.clone()
        } else if inherited.is_some_and(|carried| carried.member == *name)
            && own.as_ref().is_ok_and(Option::is_some)
        {
            // This member was the last active signer and ended without a seal: its own tower is the newest.
            return own?.map_or(Ok(0), |own| self.memory.last_vote(&own));
        } else if let Some(files) = self.memory.read_vouched(epoch)? {
            files
        } else {
            let who = inherited.map_or("it is unknown which member has it".to_owned(), |last| {
                format!("only {} can have it", last.member)
            });
            return Err(missing(&format!("{} was not handed over, and {who}", tower.display())));
        };
        let last = self.memory.last_vote(&files)?;
        // An unreadable tower may be a newer one, so it is not overwritten.
        let here = own?.map_or(Ok(0), |own| self.memory.newest(&own))?;
        if here > last {
            return Err(format!(
                "the staked identity is not set: the last vote handed over is for slot {last}, but that of {} or its vote \
                 history is for {here}: this validator has voted while its member was not the active signer",
                tower.display()
            ));
        }
        self.memory.write(&files).map_err(|error| format!("failed to write {}: {error}", tower.display()))?;
        info!(epoch, last, "the newest tower is in the ledger");
        Ok(last)
    }

    /// Sets the staked identity of the process that was seen.
    async fn set_staked_identity(&mut self, seen: &Seen) -> Result<(), String> {
        let needs_tower = self.memory.read()?.is_none_or(|files| self.memory.needs_tower(&files));
        self.admin.add_voters(&self.options.keypair).await.map_err(|error| error.to_string())?;
        (self.asked, self.unanswered, self.killed_at) = (Some(seen.born.clone()), true, None);
        let set = self.admin.set_identity(&self.options.keypair, needs_tower).await;
        self.unanswered = !matches!(set, Ok(_) | Err(AdminError::Refused { .. }));
        let now = set.map_err(|error| error.to_string())?;
        if now.identity != self.key {
            return Err(format!("the validator accepted the staked identity, but reports {}", now.identity));
        }
        info!(last = self.last, "the validator has the staked identity");
        Ok(())
    }

    /// Checks that the validator still has the identity. After a restart it is set again, with the tower of its own ledger.
    async fn keep_staked_identity(&mut self) -> Result<(), String> {
        let seen = self.admin.look().await.map_err(|error| error.to_string())?;
        let has_staked_identity = self.has_staked_identity(&seen);
        if self.unexpected_identity {
            return self.reject_unexpected_identity(has_staked_identity).await;
        }
        self.read_vote_state("the staked identity is not set")?;
        if has_staked_identity { Ok(()) } else { self.set_staked_identity(&seen).await }
    }

    /// Reads the validator's own vote state, and notes its last vote. If that has gone back, the error ends with `refusal`.
    pub(super) fn read_vote_state(&mut self, refusal: &str) -> Result<Files, String> {
        let files = self.memory.read()?.ok_or_else(|| format!("{} is missing", self.memory.tower().display()))?;
        let last = self.memory.last_vote(&files)?;
        if last < self.last {
            return Err(format!(
                "the last vote in {} or its vote history is for slot {last}, but was for {} before: {refusal} with an \
                 older vote state",
                self.memory.tower().display(),
                self.last
            ));
        }
        self.last = last;
        Ok(files)
    }

    /// Always an error. Removes the staked identity first, if the validator still has it.
    async fn reject_unexpected_identity<T>(&self, has_staked_identity: bool) -> Result<T, String> {
        if has_staked_identity {
            self.admin.remove_voters().await.map_err(|error| error.to_string())?;
            self.admin.set_identity(&self.options.unstaked, false).await.map_err(|error| error.to_string())?;
        }
        Err(Self::UNEXPECTED_IDENTITY.into())
    }
}
