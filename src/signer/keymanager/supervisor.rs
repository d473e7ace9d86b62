//! The supervisor for a key manager: adds the keys of a signing term to the client while this member is the active signer,
//! and removes them afterwards.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::SystemTime,
};

use tracing::{info, warn};

pub use super::options::{KeymanagerError, Options};
use super::{
    api::{ApiError, Imported, Keymanager, TIMEOUT},
    export::Histories,
    imports::Imports,
    interchange::Interchange,
    keystores::{KeyFiles, find_keystores},
    removal::{EXPORT, Removal},
};
use crate::{
    backend::{self, SigningBackend, TermState},
    boot_clock::boot_time,
};
use mainstay_signing::{
    LaunchedSigner, Record, Term,
    key_set::name_keys,
    split,
    watermark::{TermWatermarks, Watermark},
};

/// For how long keys are imported before the signing record is read again (milliseconds).
const IMPORT_FOR: u64 = 1_000;
/// How often missing key stores are looked for (milliseconds): a mounted Secret changes without a restart.
const SEARCH_EVERY: u64 = 2_000;

/// How often the clock is compared with that of the API server, and by how much they may differ (milliseconds).
const COMPARE_CLOCKS_EVERY: u64 = 60_000;
const MOST_SKEW: u64 = 600_000;

/// Runs the signer for a client until a signal ends it, or its signing term is sealed.
pub async fn run(options: Options) -> Result<(), KeymanagerError> {
    let supervisor = Supervisor::new(&options)?;
    Ok(backend::run(&options.member, supervisor).await?)
}

/// Keys are hexadecimal digits in lower case, without `0x`.
pub struct Supervisor<'a> {
    pub(super) options: &'a Options,
    pub(super) manager: Keymanager,
    pub(super) histories: Histories,
    keystores: BTreeMap<String, KeyFiles>,
    has_former_history: bool,
    /// For which term the key stores were looked for last, and when (milliseconds).
    searched: Option<(Term, u64)>,
    /// What was logged last about them.
    warning: String,
    /// The keys of the term that was read last.
    term_keys: BTreeSet<String>,
    /// The keys that the client may have only in a term of this member: those with a key store, of any term that was read,
    /// and of the state folder. A key that has left the group stays here, because it may sign elsewhere now.
    pub(super) guarded: BTreeSet<String>,
    /// When this process became the active signer (milliseconds).
    held: Option<u64>,
    /// When each key was last given to the client (milliseconds).
    imported_at: BTreeMap<String, u64>,
    imports: Imports,
    pub(super) watermarks: TermWatermarks,
    /// Whether the last import was not even tried, for lack of a watermark.
    lacks_watermark: bool,
    /// When the clocks were last compared, and by how much they differed (milliseconds).
    skew: Option<(u64, u64)>,
}

impl SigningBackend for Supervisor<'_> {
    const NAME: &'static str = "a key manager";
    const KEPT: LaunchedSigner = LaunchedSigner::Key;
    type Removal = Removal;

    fn times(&self) -> (u64, u64) {
        (self.options.grace, self.options.settle)
    }

    fn follow(&mut self, record: &Record, now: u64) -> bool {
        self.term_keys = record.additional_keys.iter().chain([&self.histories.named_key]).cloned().collect();
        self.guarded.extend(self.term_keys.iter().cloned());
        self.watermarks.follow(record);
        let is_complete = |this: &Self| {
            this.has_former_history && this.term_keys.iter().all(|key| this.keystores.contains_key(key))
        };
        let is_due = self.searched.is_none_or(|(term, at)| {
            term != record.term || !is_complete(self) && now.saturating_sub(at) >= SEARCH_EVERY
        });
        if is_due {
            self.searched = Some((record.term, now));
            let unread = self.read_former_history().err();
            self.has_former_history = unread.is_none();
            let warning = self.search_keystores().err().or(unread).unwrap_or_else(|| self.difference(record));
            if !warning.is_empty() && warning != self.warning {
                warn!("{warning}");
            }
            self.warning = warning;
        }
        is_complete(self)
    }

    #[expect(clippy::unused_async_trait_impl, reason = "the silence may only start when the future is polled")]
    async fn prepare(&mut self, _term: &mut TermState, now: u64) -> Result<bool, String> {
        Ok(now.saturating_sub(*self.held.get_or_insert(now)) >= self.options.silence)
    }

    async fn add(&mut self) -> Result<(), String> {
        let held = self.held.filter(|_| self.imported_at.is_empty());
        self.imports = Imports::of(&self.term_keys, held.unwrap_or_else(boot_time));
        self.import_due_keys().await
    }

    async fn check(&mut self, now: u64) -> Result<(), String> {
        let listed = self.manager.list_keys().await.map_err(|error| error.to_string())?;
        self.imports.compare(&self.term_keys, &listed, now, self.options.silence);
        let foreign =
            self.delete_unpermitted(&(&listed - &self.term_keys), "it is no key of this signing term").await;
        self.import_due_keys().await.and(foreign)?;
        match self.imports.lost() {
            lost if lost.is_empty() => Ok(()),
            lost => Err(format!(
                "the client has lost {}: a key is added again after the pause without signatures",
                name_keys(lost)
            )),
        }
    }

    async fn keep_out(&mut self) -> Result<(), String> {
        match self.manager.list_keys().await {
            Ok(listed) => self.delete_unpermitted(&listed, "this member is not the active signer").await,
            Err(ApiError::Silent(_)) => Ok(()),
            Err(error) => Err(error.to_string()),
        }
    }

    async fn remove(&mut self, removal: &mut Removal, late: bool, now: u64) -> Result<bool, String> {
        self.remove_keys(removal, late, now).await
    }

    /// While other keys sign, nothing else shows that one does not. A client that was never given its key looks like a standby.
    fn is_stuck(&self, has_key: bool) -> bool {
        has_key && (self.term_keys.len() > 1 || self.lacks_watermark) && !self.imports.lost().is_empty()
    }

    fn wants_server_time(&self, now: u64) -> bool {
        self.skew.is_none_or(|(at, _)| now.saturating_sub(at) >= COMPARE_CLOCKS_EVERY)
    }

    fn note_server_time(&mut self, time: Option<u64>, now: u64) {
        let known = self.skew.map_or(0, |(_, skew)| skew);
        self.skew = Some((now, time.map_or(known, |time| time.abs_diff(unix_millis()))));
    }

    fn sealed(&self, seal: Record) -> Record {
        self.watermarks.add_to_seal(seal, &self.term_keys)
    }
}

fn unix_millis() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().map_or(0, |now| u64::try_from(now.as_millis()).unwrap_or(0))
}

impl<'a> Supervisor<'a> {
    /// Starts with the assumption that the client has none of the keys.
    pub fn new(options: &'a Options) -> Result<Self, KeymanagerError> {
        let (identity, state) = (&options.member.identity, &options.state);
        let keystores = find_keystores(&options.keystores, &options.passwords)?;
        let Some((_, key)) = split(identity).filter(|(_, key)| keystores.contains_key(*key)) else {
            let found = if keystores.is_empty() { "no key store".into() } else { name_keys(keystores.keys()) };
            return Err(KeymanagerError::OtherKey { found, identity: identity.clone() });
        };
        let histories = Histories { state: state.clone(), named_key: key.to_owned() };
        let mut guarded =
            histories.keys().map_err(|error| KeymanagerError::State { path: state.clone(), error })?;
        guarded.extend(keystores.keys().cloned());
        let manager = Keymanager::new(&options.keymanager, &options.token, options.certificate.as_deref());
        Ok(Self {
            options,
            manager: manager.map_err(KeymanagerError::Client)?,
            histories,
            keystores,
            searched: None,
            has_former_history: false,
            warning: String::new(),
            term_keys: BTreeSet::new(),
            guarded,
            held: None,
            imported_at: BTreeMap::new(),
            imports: Imports::default(),
            watermarks: TermWatermarks::default(),
            lacks_watermark: false,
            skew: None,
        })
    }

    /// After an error, the key stores from before still count.
    fn search_keystores(&mut self) -> Result<(), String> {
        let found = find_keystores(&self.options.keystores, &self.options.passwords);
        self.keystores = found.map_err(|error| error.to_string())?;
        self.guarded.extend(self.keystores.keys().cloned());
        Ok(())
    }

    fn read_former_history(&self) -> Result<Option<Interchange>, String> {
        let read =
            self.options.former_history.as_ref().map(|path| Interchange::read_former(std::fs::File::open(path)?));
        read.transpose().map_err(|error| {
            format!(
                "this member cannot take over without --slashing-protection ({error}): run the job that exports it"
            )
        })
    }

    /// How the key stores differ from the keys of a term; empty if they do not.
    fn difference(&self, record: &Record) -> String {
        let own: BTreeSet<_> = self.keystores.keys().cloned().collect();
        let (missing, unused) = (&self.term_keys - &own, &own - &self.term_keys);
        if !missing.is_empty() {
            let missing = name_keys(&missing);
            format!(
                "this member cannot take over: --keystore lacks {missing} of the signing term. Mount every key store"
            )
        } else if !unused.is_empty() && record.holder().is_some() {
            format!(
                "the signing term does not have {} of --keystore: a key signs only in a term that began while it was in \
                 spec.additionalKeys of the SigningIdentity",
                name_keys(&unused)
            )
        } else {
            String::new()
        }
    }

    /// Stops at the first failure: if the client is down, the remaining keys stay due, and need no pause.
    async fn import_due_keys(&mut self) -> Result<(), String> {
        let began = boot_time();
        while let Some((key, absent_since)) = self.imports.take_next() {
            let imported = self.import(&key, absent_since).await;
            imported.map_err(|why| format!("failed to add {} to the client: {why}", name_keys([&key])))?;
            self.imports.confirm(&key);
            if boot_time().saturating_sub(began) >= IMPORT_FOR {
                break;
            }
        }
        Ok(())
    }

    async fn import(&mut self, key: &str, absent_since: u64) -> Result<(), String> {
        let read = |this: &Self| {
            let files = this.keystores.get(key).ok_or("--keystore does not have it")?;
            files.read(key).map_err(|error| error.to_string())
        };
        // The files may have been renamed since they were found.
        let keystore = read(self).or_else(|_| self.search_keystores().and_then(|()| read(self)))?;
        let watermark = self.find_watermark(key, absent_since).await?;
        self.lacks_watermark = false;
        self.imported_at.insert(key.to_owned(), boot_time());
        let answer = self.manager.import(&keystore, watermark.as_deref()).await;
        match answer.map_err(|error| error.to_string())? {
            Imported::Imported => info!(key, "the key is in the client"),
            Imported::Duplicate => warn!(key, "the client had the key before it was added"),
        }
        Ok(())
    }

    /// What the client's history of a key lacks of its watermark, in the format of EIP-3076; `None` if it lacks nothing.
    async fn find_watermark(&mut self, key: &str, absent_since: u64) -> Result<Option<String>, String> {
        let stored = self.histories.open(key).and_then(|exports| exports.read());
        let stored = stored.map_err(|error| format!("failed to read its history on the state volume: {error}"))?;
        // One of a later format is not needed: the seal or the clock covers it.
        let stored = stored.and_then(|text| Interchange::read(text.as_bytes()).ok());
        let histories: Vec<_> = stored.into_iter().chain(self.read_former_history()?).collect();
        let known =
            histories.iter().map(|history| history.watermark(key)).fold(Watermark::default(), Watermark::merge);
        // Only a deletion shows what the client has, also of a key that it does not list.
        let answer = self.manager.take_out_within(key, EXPORT).await;
        let of_client = self.store(key, answer)?;

        let stopped = absent_since.max(self.imported_at.get(key).copied().unwrap_or(0));
        self.lacks_watermark = true;
        // A watermark in the future would keep the key from signing until then, on every member.
        if let Some((_, skew)) = self.skew.filter(|(_, skew)| *skew > MOST_SKEW) {
            let minutes = skew / 60_000;
            return Err(format!(
                "the clock of this machine and that of the API server differ by {minutes} min: correct it"
            ));
        }
        let now = unix_millis();
        // The former member's clock may be ahead. This margin delays nothing: the rest of the pause is longer than an epoch.
        let stopped_by = now.saturating_sub(boot_time().saturating_sub(stopped)) + self.options.silence / 3;
        let watermark = self.watermarks.begin_import(key, known, stopped_by).ok_or(
            "its last signatures are unknown, and the signing record lacks the chain's clock: upgrade Mainstay's \
             operator, and let it watch a beacon node or give the Network a reference",
        )?;
        let missing = watermark.above(of_client);
        if missing == Watermark::default() {
            return Ok(None);
        }
        let root = self.watermarks.genesis_validators_root();
        let root = root.or(histories.first().map(|history| &*history.genesis_validators_root));
        let root = root.ok_or("the chain's genesis validators root is unknown: give the Network a reference")?;
        info!(key, vote = ?missing.vote, slot = missing.slot, "importing the key with a watermark");
        Ok(Some(Interchange::of_key(root, key, missing).to_json()))
    }

    /// Deletes the guarded keys among `listed`, which the client may have found in its own folders. An error if there was one.
    async fn delete_unpermitted(&mut self, listed: &BTreeSet<String>, although: &str) -> Result<(), String> {
        let found = listed & &self.guarded;
        if found.is_empty() {
            return Ok(());
        }
        self.delete_keys(&mut found.clone(), TIMEOUT).await.map_err(|failure| failure.why)?;
        Err(format!(
            "deleted {} from the client, which had it although {although}. Remove it from the client's own folders, too: \
             two clients with one key are slashed",
            name_keys(&found)
        ))
    }
}
