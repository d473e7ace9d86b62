//! What is on the volume about one order, in `.mainstay/ID`: how far it is, the old data, and copies of the keys.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::files;

const FOLDER: &str = ".mainstay";
const FILE: &str = "record.json";
/// An order expires within a week, and until then its record shows that it was carried out (seconds).
const REMEMBERED_FOR: i64 = 8 * 24 * 3_600;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Record {
    pub id: String,
    pub stage: Stage,
    /// The folders that are emptied, and what stays in them. The arguments may change while an order is unfinished.
    pub folders: Vec<PathBuf>,
    pub kept: Vec<PathBuf>,
    /// Unix seconds.
    pub keep_until: i64,
    pub failure: Option<String>,
}

/// What is to be done next. Each can be begun again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Stage {
    SettingAside { restores: bool },
    Restoring { runs: u8 },
    Running { begun: bool },
    DeletingNewData,
    ReturningOldData,
    Done,
}

impl Stage {
    pub fn leads_to_command(self) -> bool {
        matches!(self, Self::SettingAside { restores: true } | Self::Running { .. })
    }
}

/// For a path relative to the volume.
pub(super) fn is_no_data(path: &Path) -> bool {
    path == Path::new(FOLDER) || path.ends_with("lost+found")
}

impl Record {
    pub fn read(home: &Path, id: &str) -> io::Result<Option<Self>> {
        let path = home.join(FOLDER).join(id).join(FILE);
        let found = files::ignore_absence(fs::read(&path))
            .and_then(|bytes| Ok(bytes.map(|bytes| serde_json::from_slice(&bytes)).transpose()?));
        found.map_err(|error| io::Error::other(format!("failed to read {}: {error}", path.display())))
    }

    pub fn list(home: &Path) -> io::Result<Vec<Self>> {
        let root = home.join(FOLDER);
        let ids = files::list(&root, Path::new(""))?.into_iter().filter(|id| files::is_folder(&root.join(id)));
        ids.filter_map(|id| Self::read(home, &id.to_string_lossy()).transpose()).collect()
    }

    pub fn write(&self, home: &Path) -> io::Result<()> {
        files::write(&self.folder(home).join(FILE), &serde_json::to_vec(self)?, None)?;
        files::sync(&home.join(FOLDER))?;
        files::sync(home)
    }

    fn folder(&self, home: &Path) -> PathBuf {
        home.join(FOLDER).join(&self.id)
    }

    pub fn old_data(&self, home: &Path) -> PathBuf {
        self.folder(home).join("old")
    }

    pub fn key_copies(&self, home: &Path) -> PathBuf {
        self.folder(home).join("keys")
    }
}

pub(super) fn delete_expired(home: &Path, now: i64) -> io::Result<()> {
    for record in Record::list(home)?.iter().filter(|of| of.stage == Stage::Done && now >= of.keep_until) {
        files::remove(&record.old_data(home))?;
        if now - record.keep_until > REMEMBERED_FOR {
            files::remove(&record.folder(home))?;
        }
    }
    Ok(())
}
