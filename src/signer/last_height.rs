//! The highest height that a former signer signed, read from its files, for `mainstay adopt`.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read},
    path::{Path, PathBuf},
};

use serde::de::IgnoredAny;

use super::{
    signature_log::{Line, files},
    state::{State, StateError},
    store::{Later, SLOT, newest},
};

/// The longest line of a log (bytes); one has about 340.
const LONGEST_LINE: u64 = 64 * 1024;

/// The highest height that was signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Past {
    /// By a plain validator, at the time when its file was copied.
    Plain(u64),
    /// By a Mainstay signer, in any signing term.
    Gate(u64),
}

/// Why the height is unknown.
#[derive(Debug, thiserror::Error)]
pub enum PastError {
    #[error(transparent)]
    Plain(#[from] StateError),
    #[error("failed to read the signer's state {}: {error}", path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error("refused to use the signer's state {}: {later}. Use the `mainstay` of that version", path.display())]
    Later { path: PathBuf, later: Later },
    /// The file is readable, but does not contain the height.
    #[error("failed to use the signer's state {}: {why}", path.display())]
    Unusable { path: PathBuf, why: &'static str },
}

/// A folder is the state volume of a signer, `slots` and `*.log*` are files of one, and any other file is a plain
/// validator's.
pub fn read(path: &Path) -> Result<Past, PastError> {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    if path.is_dir() {
        return folder(path).map(Past::Gate);
    }
    if name == "slots" {
        return slots(path).map(Past::Gate);
    }
    if name.contains(".log") {
        let signed =
            log(path, true)?.ok_or(PastError::Unusable { path: path.into(), why: "it contains no signature" })?;
        return Ok(Past::Gate(signed));
    }
    Ok(Past::Plain(State::read(path)?.height))
}

/// The slots always have the last signature of the process that wrote them. A second process on the volume may have
/// overwritten them; the log has the signatures of both.
fn folder(path: &Path) -> Result<u64, PastError> {
    let mut signed = slots(&path.join("slots"))?;
    for file in files(path) {
        if file.exists() {
            signed = signed.max(log(&file, false)?.unwrap_or(0));
        }
    }
    Ok(signed)
}

fn slots(path: &Path) -> Result<u64, PastError> {
    let unusable = |why| PastError::Unusable { path: path.into(), why };
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(2 * SLOT as u64).read_to_end(&mut bytes));
    read.map_err(|error| PastError::Read { path: path.into(), error })?;
    let newest = newest(&bytes).map_err(|later| PastError::Later { path: path.into(), later })?;
    let (_, kept) = newest.ok_or_else(|| unusable("it is corrupted"))?;
    let last = kept.disk.last.ok_or_else(|| unusable("nothing was signed, or the state was lost"))?;
    Ok(last.at.height.0)
}

/// The highest height of a log. A torn last line is an error only if the log is `alone`: else the slots have its content.
fn log(path: &Path, alone: bool) -> Result<Option<u64>, PastError> {
    let failed = |error| PastError::Read { path: path.into(), error };
    let (mut highest, mut torn) = (None, false);
    let mut file = BufReader::new(File::open(path).map_err(failed)?);
    let mut line = Vec::new();
    while file.by_ref().take(LONGEST_LINE + 1).read_until(b'\n', &mut line).map_err(failed)? > 0 {
        if line.len() as u64 > LONGEST_LINE {
            return Err(PastError::Unusable {
                path: path.into(),
                why: "a line is longer than 64 KiB: it is no log of a signer",
            });
        }
        let line = std::mem::take(&mut line);
        let line = line.strip_suffix(b"\n").unwrap_or(&line);
        let read = serde_json::from_slice::<Line>(line);
        // A torn line is not JSON. This one is whole but of an unknown format, and its height may be the highest.
        if let Err(error) = &read
            && serde_json::from_slice::<IgnoredAny>(line).is_ok()
        {
            return Err(PastError::Later { path: path.into(), later: Later::new(error) });
        }
        torn = read.is_err() && !line.is_empty();
        highest = highest.max(read.ok().map(|line| line.height));
    }
    if torn && alone {
        return Err(PastError::Unusable {
            path: path.into(),
            why: "its last line is torn: pass the whole state folder instead",
        });
    }
    Ok(highest)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{
        signature_log::{SignatureLog, tests::line},
        store::{Kept, Slots, Store},
    };
    use mainstay_signing::{
        Activation, Boot, Epoch, Height, Term,
        signing::{Content, Disk, Entry, Hrs, Key, Step},
    };

    fn keep(folder: &Path, height: u64) {
        let term = Term { epoch: Epoch(3), activation: Activation(1) };
        let key = Key { term, boot: Boot(1) };
        let at = Hrs { height: Height(height), round: 0, step: Step::Prevote };
        let entry = Entry { key, at, content: Content { what: [7; 32], when: 0 } };
        let (mut store, _) = Store::open(Slots::open(folder).unwrap()).unwrap();
        store.keep(Kept { disk: Disk { last: Some(entry), ..Disk::default() }, sign_bytes: Vec::new() }).unwrap();
    }

    #[test]
    fn last_height_is_the_highest_of_all_signing_terms_and_files() {
        let folder = tempfile::tempdir().unwrap();
        keep(folder.path(), 105);
        assert_eq!(read(folder.path()).unwrap(), Past::Gate(105));
        let mut signature_log = SignatureLog::open(folder.path()).unwrap();
        for (epoch, height) in [(3, 103), (9, 107), (4, 104)] {
            signature_log.add(&line(epoch, height)).unwrap();
        }
        assert_eq!(read(folder.path()).unwrap(), Past::Gate(107));
        assert_eq!(read(&folder.path().join("slots")).unwrap(), Past::Gate(105));
        let log = folder.path().join("signatures.log");
        assert_eq!(read(&log).unwrap(), Past::Gate(107));
        fs::rename(&log, folder.path().join("signatures.log.1")).unwrap();
        SignatureLog::open(folder.path()).unwrap().add(&line(4, 106)).unwrap();
        assert_eq!(read(folder.path()).unwrap(), Past::Gate(107), "an older file");
        keep(folder.path(), 108);
        assert_eq!(read(folder.path()).unwrap(), Past::Gate(108), "a log line that never reached the disk");
    }

    #[test]
    fn log_line_of_a_later_version_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        keep(folder.path(), 105);
        let log = folder.path().join("signatures.log");
        let mut signature_log = SignatureLog::open(folder.path()).unwrap();
        signature_log.add(&line(3, 104)).unwrap();
        let later = serde_json::to_string(&line(3, 900)).unwrap().replace("900", r#"{"main":900}"#);
        let text = fs::read_to_string(&log).unwrap();
        fs::write(&log, format!("{text}{later}\n")).unwrap();
        signature_log.add(&line(3, 106)).unwrap();
        for path in [folder.path(), &log] {
            let why = read(path).unwrap_err().to_string();
            assert!(why.contains("written by a later version of Mainstay: invalid type"), "{why}");
            assert!(why.contains("signatures.log") && why.contains("Use the `mainstay` of that version"), "{why}");
        }
    }

    /// The files that releases wrote are read by the tests of compatibility.
    #[test]
    fn state_folder_of_the_first_format_is_read() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/kept/unreleased/signer");
        assert_eq!(read(&folder).unwrap(), Past::Gate(5000));
        assert_eq!(read(&folder.join("slots")).unwrap(), Past::Gate(5000));
        assert_eq!(read(&folder.join("signatures.log")).unwrap(), Past::Gate(4999));
    }

    /// Never guessed: a floor that is too low allows a double signature.
    #[test]
    fn state_without_a_height_is_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let refused = |path: &Path, words: &str| {
            let why = read(path).unwrap_err().to_string();
            assert!(why.contains(words), "{why}");
        };
        refused(folder.path(), "No such file");
        SignatureLog::open(folder.path()).unwrap();
        let log = folder.path().join("signatures.log");
        refused(&log, "no signature");
        refused(folder.path(), "No such file");
        SignatureLog::open(folder.path()).unwrap().add(&line(1, 100)).unwrap();
        let whole = fs::read(&log).unwrap();
        fs::write(&log, [&whole[..], &whole[..30]].concat()).unwrap();
        refused(&log, "torn");
        keep(folder.path(), 101);
        assert_eq!(read(folder.path()).unwrap(), Past::Gate(101));
        let slots = folder.path().join("slots");
        fs::write(&slots, [0xff; 100]).unwrap();
        refused(folder.path(), "corrupted");
        fs::remove_file(&slots).unwrap();
        let (mut store, _) = Store::open(Slots::open(folder.path()).unwrap()).unwrap();
        store.keep(Kept::default()).unwrap();
        refused(folder.path(), "nothing was signed");
        let plain = folder.path().join("priv_validator_state.json");
        fs::write(&plain, r#"{"height":"500","round":0,"step":3}"#).unwrap();
        assert_eq!(read(&plain).unwrap(), Past::Plain(500));
    }
}
