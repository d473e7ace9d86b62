//! The signature log, `signatures.log`: one JSON line for each signature, for audits. A line is written before its signature
//! leaves. The signing rules do not use it.
//!
//! Lines are not synced one by one, which would double the cost of a signature. A power failure may lose the last lines, a
//! killed process loses none, and the very last signature is also in the slots. If something else has filled the volume, the
//! signer goes on without new lines: the slots have their own space, and alone decide what may be signed.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use crate::file_access::if_found;

/// Size at which a new file is begun (bytes). With two votes of about 340 bytes per block, a file lasts 14 hours at a block
/// time of half a second, and 7 days at 6 seconds.
const MOST: u64 = 64 * 1024 * 1024;
/// Number of older files that are kept: 4.5 days, or 54 days at 6 seconds. With the current file they take up to 576 MiB of
/// a volume of 1 GiB (`examples/validator-failover`).
pub const KEPT: usize = 8;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    /// When it was signed, by this machine's clock (milliseconds since the Unix epoch).
    pub at: i64,
    /// The member that signed.
    pub member: String,
    pub pod_uid: String,
    /// The random ID of the process, 32 hexadecimal digits.
    pub boot: String,
    /// The signing term.
    pub epoch: u64,
    /// The random ID of the signing term, 32 hexadecimal digits.
    pub activation: String,
    pub height: u64,
    pub round: u32,
    /// `proposal`, `prevote` or `precommit`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The block's hash, in hexadecimal digits; none for a vote for nil.
    pub block: Option<String>,
    /// The signed timestamp (nanoseconds since the Unix epoch).
    pub timestamp: i128,
}

/// The log, open for appending.
#[derive(Debug)]
pub struct SignatureLog {
    path: PathBuf,
    file: File,
    length: u64,
    most: u64,
    /// Whether the volume was full at the last line.
    full: bool,
}

impl SignatureLog {
    /// Opens or creates the log in `folder`.
    pub fn open(folder: &Path) -> io::Result<Self> {
        let path = folder.join("signatures.log");
        let (file, length) = append(&path)?;
        Ok(Self { path, file, length, most: MOST, full: false })
    }

    /// Appends a line in one write. On a full volume the oldest files are deleted until it fits.
    pub fn add(&mut self, line: &Line) -> io::Result<()> {
        if self.length >= self.most {
            self.turn()?;
        }
        let mut text = serde_json::to_vec(line)?;
        text.push(b'\n');
        while let Err(error) = self.file.write_all(&text) {
            let full = matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
            if !full {
                return Err(error);
            }
            if !self.forget_oldest() {
                if !std::mem::replace(&mut self.full, true) {
                    let path = self.path.display();
                    tracing::error!(%path, "the volume is full: signatures are not logged until something is deleted from it");
                }
                return Ok(());
            }
            // A part of the line may be written: begin a new one.
            if text.first() != Some(&b'\n') {
                text.insert(0, b'\n');
            }
        }
        self.length += text.len() as u64;
        self.full = false;
        Ok(())
    }

    /// Rotates the files and begins a new one.
    fn turn(&mut self) -> io::Result<()> {
        for age in (0..KEPT).rev() {
            if_found(fs::rename(aged(&self.path, age), aged(&self.path, age + 1)))?;
        }
        (self.file, self.length) = append(&self.path)?;
        Ok(())
    }

    /// Deletes the oldest file. Returns whether there was one besides the current file.
    fn forget_oldest(&self) -> bool {
        (1..=KEPT).rev().any(|age| fs::remove_file(aged(&self.path, age)).is_ok())
    }
}

/// The paths of all possible log files in `folder`, the newest first.
pub fn files(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let path = folder.join("signatures.log");
    (0..=KEPT).map(move |age| aged(&path, age))
}

/// The path of the file of that age; 0 is the current one.
fn aged(path: &Path, age: usize) -> PathBuf {
    if age == 0 { path.to_owned() } else { path.with_extension(format!("log.{age}")) }
}

fn append(path: &Path) -> io::Result<(File, u64)> {
    let mut file = OpenOptions::new().read(true).append(true).create(true).mode(0o600).open(path)?;
    let length = file.metadata()?.len();
    let mut last = *b"\n";
    if let Some(at) = length.checked_sub(1) {
        file.read_exact_at(&mut last, at)?;
    }
    // A crash may have torn the last line: begin a new one.
    if last != *b"\n" {
        file.write_all(b"\n")?;
    }
    Ok((file, length))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub fn line(epoch: u64, height: u64) -> Line {
        Line {
            at: 1,
            member: "a".into(),
            pod_uid: "u".into(),
            boot: "b".into(),
            epoch,
            activation: "c".into(),
            height,
            round: 0,
            kind: "prevote".into(),
            block: None,
            timestamp: 2,
        }
    }

    /// The heights in each file, the newest file first.
    fn heights(folder: &Path) -> Vec<Vec<u64>> {
        let read = files(folder).filter_map(|path| fs::read_to_string(path).ok());
        let lines = |text: String| {
            text.lines()
                .filter_map(|line| serde_json::from_str::<Line>(line).ok())
                .map(|line| line.height)
                .collect()
        };
        read.map(lines).collect()
    }

    #[test]
    fn log_rotation_keeps_a_fixed_number_of_files() {
        let folder = tempfile::tempdir().unwrap();
        let mut signature_log = SignatureLog::open(folder.path()).unwrap();
        signature_log.most = 2 * serde_json::to_vec(&line(1, 10)).unwrap().len() as u64;
        for height in 10..30 {
            signature_log.add(&line(1, height)).unwrap();
        }
        let newest: Vec<Vec<u64>> = (0..=8).map(|age| vec![28 - 2 * age, 29 - 2 * age]).collect();
        assert_eq!(heights(folder.path()), newest);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1 + KEPT);
        // A missing file does not stop the rotation.
        fs::remove_file(folder.path().join("signatures.log.3")).unwrap();
        signature_log.add(&line(1, 30)).unwrap();
        assert_eq!(heights(folder.path())[..2], [vec![30], vec![28, 29]]);
    }

    #[test]
    fn log_files_fit_into_the_volume_of_the_example() {
        let members = include_str!("../../examples/validator-failover/group.yaml");
        assert!(members.contains(r#"resources: {requests: {storage: "1Gi"}}"#));
        assert!((1 + KEPT as u64) * MOST < 3 * (1 << 30) / 4, "three quarters of 1 GiB");
    }

    #[test]
    fn log_line_has_the_documented_size() {
        let digits = |of: usize| "0".repeat(of);
        let real = Line {
            at: 1_790_000_000_000,
            member: "val-a".into(),
            pod_uid: digits(36),
            boot: digits(32),
            epoch: 12,
            activation: digits(32),
            height: 25_000_000,
            round: 0,
            kind: "precommit".into(),
            block: Some(digits(64)),
            timestamp: 1_790_000_000_000_000_000,
        };
        let votes = MOST / (serde_json::to_vec(&real).unwrap().len() as u64 + 1);
        let hours_of_half_a_second = votes / 2 / 2 / 3_600;
        let days_of_six_seconds = votes / 2 * 6 / 86_400;
        assert_eq!((hours_of_half_a_second, days_of_six_seconds), (13, 6));
        assert_eq!(8 * (votes / 2) * 6 / 86_400, 54);
    }

    #[test]
    fn full_volume_loses_its_oldest_log_files_first() {
        let folder = tempfile::tempdir().unwrap();
        for age in [1, 2] {
            fs::write(folder.path().join(format!("signatures.log.{age}")), "old").unwrap();
        }
        let mut signature_log = SignatureLog::open(folder.path()).unwrap();
        signature_log.file = OpenOptions::new().write(true).open("/dev/full").unwrap();
        signature_log.add(&line(1, 1)).expect("the slots suffice");
        assert_eq!(files(folder.path()).filter(|path| path.exists()).count(), 1, "all older files were deleted");
    }

    #[test]
    fn torn_line_does_not_damage_other_lines() {
        let folder = tempfile::tempdir().unwrap();
        SignatureLog::open(folder.path()).unwrap().add(&line(1, 1)).unwrap();
        let path = folder.path().join("signatures.log");
        let whole = fs::read(&path).unwrap();
        fs::write(&path, [&whole[..], &whole[..30]].concat()).unwrap();
        SignatureLog::open(folder.path()).unwrap().add(&line(1, 2)).unwrap();
        SignatureLog::open(folder.path()).unwrap().add(&line(1, 3)).unwrap();
        let text = fs::read_to_string(&path).unwrap();
        let read: Vec<Option<Line>> = text.lines().map(|line| serde_json::from_str(line).ok()).collect();
        assert_eq!(read, [Some(line(1, 1)), None, Some(line(1, 2)), Some(line(1, 3))]);
    }
}
