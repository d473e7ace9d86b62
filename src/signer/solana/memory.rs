//! The vote state of a validator: its tower, and from Alpenglow on its vote history. Both are files signed with the
//! identity's key (Agave's `core/src/consensus/tower_storage.rs` and `votor/src/vote_history_storage.rs`).

use std::{
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
};

use crate::{durable_file, file_access::if_found};

use ring::signature::{ED25519, UnparsedPublicKey};

use super::options::Options;

/// Largest accepted file (bytes). A tower has a few thousand; a vote history grows while the cluster finalizes nothing, to
/// more than 4 MiB in 30,000 slots.
const MOST: u64 = 16 * 1024 * 1024;
/// Largest file that a signing record can hold (bytes).
pub(super) const MOST_CARRIED: usize = 64 * 1024;
/// Offset of the votes in a tower: after the node's key, the threshold's depth and size, and the vote state's node,
/// withdrawer and commission.
const VOTES: usize = 32 + 8 + 8 + 32 + 32 + 1;
/// Size of a vote: its slot and its confirmation count.
const VOTE: usize = 8 + 4;

/// Names and contents of files.
pub type Files = Vec<(String, Vec<u8>)>;

/// The vote state of one identity in one ledger.
#[derive(Clone, Debug)]
pub struct Memory {
    ledger: PathBuf,
    /// Agave's `--tower` moves only the towers: vote histories stay in the ledger.
    towers: PathBuf,
    /// Whether a vote history without a tower is enough.
    history_suffices: bool,
    public: [u8; 32],
    tower: String,
    history: String,
}

impl Memory {
    pub fn new(options: &Options, public: [u8; 32]) -> Self {
        let key = bs58::encode(public).into_string();
        Self {
            ledger: options.ledger.clone(),
            towers: options.tower.as_ref().unwrap_or(&options.ledger).clone(),
            history_suffices: options.experimental,
            public,
            tower: format!("tower-1_9-{key}.bin"),
            history: format!("vote_history-{key}.bin"),
        }
    }

    pub fn tower(&self) -> PathBuf {
        self.towers.join(&self.tower)
    }

    fn folder_of(&self, name: &str) -> &Path {
        if name == self.tower { &self.towers } else { &self.ledger }
    }

    /// Where an operator puts a tower that they have verified. It is used in this signing term only.
    pub fn vouched(&self, epoch: u64) -> PathBuf {
        self.towers.join(vouched(&self.tower, epoch))
    }

    /// The validator's files; `None` if it has none.
    pub fn read(&self) -> Result<Option<Files>, String> {
        self.read_as(str::to_owned)
    }

    /// The files that an operator has verified for this signing term.
    pub fn read_vouched(&self, epoch: u64) -> Result<Option<Files>, String> {
        self.read_as(|name| vouched(name, epoch))
    }

    fn read_as(&self, called: impl Fn(&str) -> String) -> Result<Option<Files>, String> {
        let mut files = Files::new();
        for name in [&self.tower, &self.history] {
            let path = self.folder_of(name).join(called(name));
            let bytes = bounded(&path).map_err(|error| format!("failed to read {}: {error}", path.display()))?;
            files.extend(bytes.map(|bytes| (name.clone(), bytes)));
        }
        if files.is_empty() {
            return Ok(None);
        }
        self.newest(&files)?;
        Ok(Some(files))
    }

    /// The last slot with a vote. An error if the files are not enough to vote with.
    pub fn last_vote(&self, files: &Files) -> Result<u64, String> {
        if self.needs_tower(files) && !files.iter().any(|(name, _)| *name == self.tower) {
            return Err(format!("there is no {}: a vote history alone needs --experimental", self.tower));
        }
        self.newest(files)
    }

    /// Whether the validator must find a tower. An identity that first voted under Alpenglow never had one.
    pub fn needs_tower(&self, files: &Files) -> bool {
        !(self.history_suffices && matches!(&files[..], [(name, _)] if *name == self.history))
    }

    /// The last slot with a vote in either file: under Alpenglow the tower no longer changes. An error if a file is not of
    /// this identity.
    pub fn newest(&self, files: &Files) -> Result<u64, String> {
        let mut last = 0;
        for (name, bytes) in files {
            let odd = |why: &str| format!("{name} is invalid for this identity: {why}");
            let data = self.signed(bytes).ok_or_else(|| odd("it is damaged, or signed with another key"))?;
            let own = Some(data).filter(|data| data.starts_with(&self.public));
            last = last.max(if *name == self.tower {
                own.and_then(slot).ok_or_else(|| odd("it is not a tower"))?
            } else if *name == self.history {
                own.and_then(history_slot).ok_or_else(|| odd("it is not a vote history"))?
            } else {
                return Err(odd("unexpected file name"));
            });
        }
        Ok(last)
    }

    /// The data of a file with a valid signature of the identity.
    fn signed<'b>(&self, bytes: &'b [u8]) -> Option<&'b [u8]> {
        let (signature, data) = split_signature(bytes)?;
        UnparsedPublicKey::new(&ED25519, self.public).verify(data, signature).is_ok().then_some(data)
    }

    /// Replaces the validator's files. An older one is removed if `files` has none of its kind.
    pub fn write(&self, files: &Files) -> io::Result<()> {
        [&self.tower, &self.history].into_iter().try_for_each(|name| store(self.folder_of(name), name, files))
    }

    /// Writes the files durably to a folder.
    pub fn write_to(&self, folder: &Path, files: &Files) -> io::Result<()> {
        [&self.tower, &self.history].into_iter().try_for_each(|name| store(folder, name, files))
    }
}

/// The format of both files: kind, signature, length, data.
fn split_signature(bytes: &[u8]) -> Option<(&[u8; 64], &[u8])> {
    let (kind, rest) = bytes.split_first_chunk::<4>()?;
    let (signature, rest) = rest.split_first_chunk::<64>()?;
    let (length, data) = rest.split_first_chunk::<8>()?;
    let fits = u32::from_le_bytes(*kind) <= 1 && u64::from_le_bytes(*length) == data.len() as u64;
    fits.then_some((signature, data))
}

/// The last slot with a vote in the tower or vote history of any identity. Its signature is not checked.
pub fn read_last_vote(file: &Path) -> Option<u64> {
    let bytes = bounded(file).ok()??;
    let (_, data) = split_signature(&bytes)?;
    if file.file_name()?.to_str()?.starts_with("tower-") { slot(data) } else { history_slot(data) }
}

fn store(folder: &Path, name: &str, files: &Files) -> io::Result<()> {
    match files.iter().find(|(one, _)| one == name) {
        // Group-writable: the validator may run as another user of the same group.
        Some((_, bytes)) => durable_file::replace(&folder.join(name), bytes, 0o664),
        None => if_found(fs::remove_file(folder.join(name))).and_then(|_| durable_file::sync_folder(folder)),
    }
}

fn vouched(name: &str, epoch: u64) -> String {
    format!("{name}.for-epoch-{epoch}")
}

fn bounded(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let Some(file) = if_found(File::open(path))? else { return Ok(None) };
    let mut bytes = Vec::new();
    file.take(MOST + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MOST {
        return Err(io::Error::other(format!("it has more than {MOST} bytes")));
    }
    Ok(Some(bytes))
}

/// The slot of the last vote in a tower, or else of the root.
fn slot(tower: &[u8]) -> Option<u64> {
    let number = |at: usize| Some(u64::from_le_bytes(*tower.get(at..)?.first_chunk::<8>()?));
    let count = usize::try_from(number(VOTES)?).ok().filter(|count| *count <= 64)?;
    let first = VOTES + 8;
    match count.checked_sub(1) {
        Some(last) => number(first + last * VOTE),
        None if tower.get(first) == Some(&1) => number(first + 1),
        None => Some(0),
    }
}

/// The highest slot with a vote in a vote history, or else its root. The unordered set of these slots follows the node's key,
/// and the root is last; the fields between them differ among versions (`votor/src/vote_history.rs` at 0545153).
fn history_slot(history: &[u8]) -> Option<u64> {
    let (count, rest) = history.get(32..)?.split_first_chunk::<8>()?;
    let (rest, root) = rest.split_last_chunk::<8>()?;
    let voted = rest.as_chunks::<8>().0.get(..usize::try_from(u64::from_le_bytes(*count)).ok()?)?;
    Some(voted.iter().copied().map(u64::from_le_bytes).max().unwrap_or(u64::from_le_bytes(*root)))
}
