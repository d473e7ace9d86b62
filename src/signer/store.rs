//! The state that must survive the process: two slots in one file, each with a number and a digest. A write replaces the
//! older slot and is synced before anything depends on it; a torn write leaves the other slot intact.
//!
//! Losing the file is safe: nothing is signed because of its content alone. But two processes could overwrite each other's
//! state, such as a lockout, so a process locks the file for its whole life. Reading needs no lock.
//!
//! A lock holds on one machine only, so the volume must not be mounted on two. The signer does not start on a file
//! system without locks, and on NFS before version 4 the lock of a lost machine may stay for ever.

use std::{
    fs::{File, OpenOptions, TryLockError},
    io,
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use mainstay_signing::signing::Disk;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// Size of a slot (bytes): larger than any state, and a multiple of the sector size.
pub const SLOT: usize = 4096;
const MAGIC: [u8; 8] = *b"mstgate1";
/// The prefix of the magic of every format version.
const FAMILY: &[u8] = b"mstgate";
/// A slot's header: magic, number, length, and the first half of a SHA-256 of magic, number and text.
const HEADER: usize = 8 + 8 + 4 + 16;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Kept {
    pub disk: Disk,
    /// The sign-bytes of the last signature: a vote that is requested again with another time is signed with the earlier
    /// time.
    pub sign_bytes: Vec<u8>,
}

/// Storage of the slots: a file, or a substitute in tests.
pub trait Medium: Send {
    /// The whole content, at most two slots.
    fn read(&mut self) -> io::Result<Vec<u8>>;
    /// Writes at an offset; durable only after [`Self::sync`].
    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()>;
    fn sync(&mut self) -> io::Result<()>;
}

/// The locked file of the two slots.
#[derive(Debug)]
pub struct Slots(File);

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("failed to open the signer's state {}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error(
        "refused to use the signer's state {}: another process has locked it, probably the signer of an earlier container \
         or pod on the same volume. If that process does not end, end it. Each member needs a volume of its own",
        path.display()
    )]
    Taken { path: PathBuf },
}

/// A slot is intact but of a format that this build cannot read. The older slot must not be used instead: it lacks the last
/// signature.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("written by a later version of Mainstay: {0}")]
pub struct Later(String);

impl Later {
    pub fn new(why: &impl ToString) -> Self {
        Self(why.to_string())
    }
}

/// What the file contained at the start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    /// An empty file: this member has never run with this volume.
    Nothing,
    Kept,
    /// No intact slot.
    Lost,
}

/// The stored state of one signer.
#[derive(Debug)]
pub struct Store<M = Slots> {
    medium: M,
    kept: Kept,
    number: u64,
}

impl Slots {
    /// Opens or creates the file `slots` in `folder`, and locks it.
    pub fn open(folder: &Path) -> Result<Self, StoreError> {
        let path = folder.join("slots");
        let failed = |error| StoreError::File { path: path.clone(), error };
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(&path);
        let file = file.map_err(failed)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(StoreError::Taken { path }),
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        // Makes the directory entry of a new file durable, too.
        File::open(folder).and_then(|folder| folder.sync_all()).map_err(failed)?;
        Ok(Self(file))
    }
}

impl Drop for Slots {
    /// Closing alone keeps the lock while a child process that is just starting has a copy of the descriptor.
    fn drop(&mut self) {
        drop(self.0.unlock());
    }
}

impl Medium for Slots {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        let length = usize::try_from(self.0.metadata()?.len()).unwrap_or(usize::MAX).min(2 * SLOT);
        let mut bytes = vec![0; length];
        self.0.read_exact_at(&mut bytes, 0)?;
        Ok(bytes)
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, at)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.0.sync_data()
    }
}

impl<M: Medium> Store<M> {
    /// Reads the state on `medium`. State of a later version is an error, and stays unchanged.
    pub fn open(mut medium: M) -> io::Result<(Self, Found)> {
        let bytes = medium.read()?;
        let newest = newest(&bytes);
        let newest = newest.map_err(|later| io::Error::other(format!("{later}, upgrade this signer")))?;
        let found = match (&newest, bytes.is_empty()) {
            (Some(_), _) => Found::Kept,
            (None, true) => Found::Nothing,
            (None, false) => Found::Lost,
        };
        let (number, kept) = newest.unwrap_or_default();
        Ok((Self { medium, kept, number }, found))
    }

    pub const fn kept(&self) -> &Kept {
        &self.kept
    }

    /// Stores the state durably. After an error the stored state is unknown, so the process has to end.
    pub fn keep(&mut self, kept: Kept) -> io::Result<()> {
        let number =
            self.number.checked_add(1).ok_or_else(|| io::Error::other("the slot number would overflow"))?;
        let slot = write_slot(number, &kept)?;
        self.medium.write((number % 2) * SLOT as u64, &slot)?;
        self.medium.sync()?;
        (self.number, self.kept) = (number, kept);
        Ok(())
    }
}

/// The newest intact slot of a file, and its number.
pub fn newest(bytes: &[u8]) -> Result<Option<(u64, Kept)>, Later> {
    let mut newest: Option<(u64, Kept)> = None;
    for slot in bytes.chunks(SLOT) {
        if let Some(found) = read_slot(slot)?
            && newest.as_ref().is_none_or(|(number, _)| *number < found.0)
        {
            newest = Some(found);
        }
    }
    Ok(newest)
}

fn write_slot(number: u64, kept: &Kept) -> io::Result<Vec<u8>> {
    let text = serde_json::to_vec(kept)?;
    let length = u32::try_from(text.len()).ok().filter(|_| text.len() <= SLOT - HEADER);
    let length = length.ok_or_else(|| io::Error::other("the state is larger than its slot"))?;
    let mut slot = Vec::with_capacity(SLOT);
    slot.extend_from_slice(&MAGIC);
    slot.extend_from_slice(&number.to_be_bytes());
    slot.extend_from_slice(&length.to_be_bytes());
    slot.extend_from_slice(&digest(MAGIC, number, &text));
    slot.extend_from_slice(&text);
    slot.resize(SLOT, 0);
    Ok(slot)
}

/// The content of a slot; `None` if it is not intact.
fn read_slot(slot: &[u8]) -> Result<Option<(u64, Kept)>, Later> {
    let Some((magic, number, text)) = whole(slot) else { return Ok(None) };
    if magic != MAGIC {
        return Err(Later::new(&format_args!("its format is {}", magic.escape_ascii())));
    }
    serde_json::from_slice(text).map(|kept| Some((number, kept))).map_err(|error| Later::new(&error))
}

/// Magic, number and text of a slot, if its digest matches.
fn whole(slot: &[u8]) -> Option<([u8; 8], u64, &[u8])> {
    let (&magic, rest) = slot.split_first_chunk::<8>()?;
    let (number, rest) = rest.split_first_chunk::<8>()?;
    let (length, rest) = rest.split_first_chunk::<4>()?;
    let (sum, rest) = rest.split_first_chunk::<16>()?;
    let number = u64::from_be_bytes(*number);
    let text = rest.get(..usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
    (magic.starts_with(FAMILY) && *sum == digest(magic, number, text)).then_some((magic, number, text))
}

fn digest(magic: [u8; 8], number: u64, text: &[u8]) -> [u8; 16] {
    let whole = Sha256::new().chain_update(magic).chain_update(number.to_be_bytes()).chain_update(text).finalize();
    let mut half = [0; 16];
    half.copy_from_slice(&whole[..16]);
    half
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_signing::{
        Activation, Boot, Epoch, Height, Term,
        signing::{Content, Entry, Hrs, Key, Lockout, Step},
    };

    fn kept(height: u64) -> Kept {
        let term = Term { epoch: Epoch(3), activation: Activation(u128::MAX) };
        let entry = Entry {
            key: Key { term, boot: Boot(u128::MAX - 1) },
            at: Hrs { height: Height(height), round: 2, step: Step::Precommit },
            content: Content { what: [7; 32], when: -62_135_596_800_000_000_000 },
        };
        Kept { disk: Disk { last: Some(entry), ..Disk::default() }, sign_bytes: vec![1; 200] }
    }

    fn open(folder: &Path) -> (Store, Found) {
        Store::open(Slots::open(folder).unwrap()).unwrap()
    }

    #[test]
    fn last_stored_state_is_read_back() {
        let folder = tempfile::tempdir().unwrap();
        let (mut store, found) = open(folder.path());
        assert_eq!((store.kept(), found), (&Kept::default(), Found::Nothing));
        for height in 1..6 {
            store.keep(kept(height)).unwrap();
            drop(store);
            let found;
            (store, found) = open(folder.path());
            assert_eq!((store.kept(), found), (&kept(height), Found::Kept));
        }
    }

    #[test]
    fn locked_state_cannot_be_opened_by_another_process() {
        let folder = tempfile::tempdir().unwrap();
        let (mut store, _) = open(folder.path());
        store.keep(kept(1)).unwrap();
        let why = Slots::open(folder.path()).unwrap_err();
        assert!(matches!(why, StoreError::Taken { .. }));
        let words = why.to_string();
        assert!(words.contains(&folder.path().join("slots").display().to_string()), "{words}");
        assert!(words.contains("another process has locked it") && words.contains("end it"), "{words}");
        // Reading needs no lock.
        let bytes = std::fs::read(folder.path().join("slots")).unwrap();
        assert_eq!(newest(&bytes).unwrap().unwrap().1, kept(1));
        drop(store);
        assert_eq!(open(folder.path()).1, Found::Kept);
    }

    #[test]
    fn torn_write_leaves_the_previous_state() {
        let folder = tempfile::tempdir().unwrap();
        let (mut store, _) = open(folder.path());
        store.keep(kept(1)).unwrap();
        store.keep(kept(2)).unwrap();
        drop(store);
        let whole = std::fs::read(folder.path().join("slots")).unwrap();
        for torn in [0, 8, 16, 20, 36, 40] {
            let mut bytes = whole.clone();
            // The second write is in the first slot of the file.
            bytes[torn] ^= 1;
            std::fs::write(folder.path().join("slots"), &bytes).unwrap();
            let (store, found) = open(folder.path());
            assert_eq!((store.kept(), found), (&kept(1), Found::Kept), "torn at {torn}");
        }
    }

    /// Replaces the text and the magic of a slot with a valid digest, as another version would.
    fn rewrite(path: &Path, slot: usize, magic: [u8; 8], change: impl Fn(&str) -> String) {
        let mut bytes = std::fs::read(path).unwrap();
        let (_, number, text) = whole(&bytes[slot * SLOT..][..SLOT]).unwrap();
        let text = change(std::str::from_utf8(text).unwrap());
        let length = u32::try_from(text.len()).unwrap().to_be_bytes();
        let sum = digest(magic, number, text.as_bytes());
        let mut written = [&magic[..], &number.to_be_bytes(), &length, &sum, text.as_bytes()].concat();
        written.resize(SLOT, 0);
        bytes[slot * SLOT..][..SLOT].copy_from_slice(&written);
        std::fs::write(path, bytes).unwrap();
    }

    #[test]
    fn state_of_a_later_version_is_an_error_and_stays_unchanged() {
        type Change = fn(&str) -> String;
        let later: [([u8; 8], Change, &str); 4] = [
            (MAGIC, |text| text.replace("Precommit", "Extension"), "unknown variant `Extension`"),
            (MAGIC, |text| text.replacen('{', r#"{"paused":true,"#, 1), "unknown field `paused`"),
            (MAGIC, |text| text.replace(r#""latched""#, r#""shut":1,"latched""#), "unknown field `shut`"),
            (*b"mstgate2", str::to_owned, "its format is mstgate2"),
        ];
        for (magic, change, why) in later {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("slots");
            let (mut store, _) = open(folder.path());
            store.keep(kept(1)).unwrap();
            store.keep(kept(2)).unwrap();
            drop(store);
            // The second write is in the first slot of the file.
            rewrite(&path, 0, magic, change);
            let before = std::fs::read(&path).unwrap();
            let error = Store::open(Slots::open(folder.path()).unwrap()).unwrap_err().to_string();
            assert!(error.starts_with("written by a later version of Mainstay: "), "{error}");
            assert!(error.contains(why) && error.ends_with("upgrade this signer"), "{error}");
            assert_eq!(std::fs::read(&path).unwrap(), before);
        }
    }

    /// The files that releases wrote are read by the tests of compatibility.
    #[test]
    fn locked_out_state_of_the_first_format_is_read() {
        let kept = include_bytes!("../../tests/kept/unreleased/signer/slots");
        let (number, kept) = newest(kept).unwrap().unwrap();
        let Disk { last, silent, known, locked_out } = kept.disk;
        let last = last.unwrap();
        assert_eq!((number, last.at.height, last.at.round, last.at.step), (2, Height(5000), 2, Step::Precommit));
        assert_eq!((last.content.what, last.content.when), ([7; 32], 1_790_000_000_123_456_789));
        assert_eq!((last.key.term.epoch, silent), (Epoch(3), Some(last.key)));
        assert_eq!((known.unwrap().epoch, locked_out), (Epoch(3), Some(Lockout::Foreign)));
        assert_eq!(kept.sign_bytes.len(), 109);
    }

    #[test]
    fn corrupted_state_counts_as_lost() {
        let folder = tempfile::tempdir().unwrap();
        for garbage in [vec![0; 10], vec![0xff; 2 * SLOT], b"mstgate1".repeat(2000)] {
            std::fs::write(folder.path().join("slots"), garbage).unwrap();
            let (store, found) = open(folder.path());
            assert_eq!((store.kept(), found), (&Kept::default(), Found::Lost));
        }
    }
}
