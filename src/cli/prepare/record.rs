//! What is on the volume about one order, in `.mainstay/ID`: how far it is, the old data, and copies of the keys.
//!
//! 0.2.0 must be able to read it after a rollback: it can get new fields, and no new stages.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use mainstay_resources::Size;
use serde::{Deserialize, Serialize};

use super::{files, layout::Layout, links::Links};

pub(super) const FOLDER: &str = ".mainstay";
const FILE: &str = "record.json";
pub(super) const NEVER: i64 = i64::MAX;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Record {
    pub id: String,
    pub stage: Stage,
    /// The folders that are emptied, and what stays in them. The arguments may change while an order is unfinished.
    pub folders: Vec<PathBuf>,
    pub kept: Vec<PathBuf>,
    /// When 0.2.0 deletes the old data, even after a failure. So it is set to [`NEVER`].
    pub keep_until: i64,
    pub failure: Option<String>,
    /// Those of the folders that are on another mount, and have a `.mainstay` of their own.
    #[serde(default)]
    pub mounts: Vec<PathBuf>,
    #[serde(default)]
    pub saving: Saving,
    /// Unix seconds.
    pub since: Option<i64>,
    pub size: Option<Size>,
    /// From its confirmation (Unix seconds).
    pub delete_after: Option<i64>,
    /// A healthy node is no proof that the new data have all history, so only a user can confirm.
    #[serde(default)]
    pub is_archive: bool,
    /// The id of the order whose old data this one puts back.
    pub returns: Option<String>,
    /// For a node that signs: the files that have to be as they were before it starts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signing_states: Option<Vec<PathBuf>>,
    /// For a node that signs.
    #[serde(default, skip_serializing_if = "Links::is_empty")]
    pub links: Links,
    /// Of the old data, if a command fills the folders.
    #[serde(default, skip_serializing_if = "Layout::is_empty")]
    pub layout: Layout,
}

/// How the old data are saved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Saving {
    #[default]
    Moved,
    Copied,
    /// By `--delete-if-full`.
    Nothing,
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

/// Keeps the init container and a sidecar that sweeps apart, where the file system has locks.
pub(super) fn lock(home: &Path) -> Option<File> {
    File::open(home.join(FOLDER)).ok().filter(|folder| folder.lock().is_ok())
}

pub(super) fn is_no_data(path: &Path) -> bool {
    path.ends_with(FOLDER) || path.ends_with("lost+found")
}

impl Record {
    pub fn read(home: &Path, id: &str) -> io::Result<Option<Self>> {
        let path = home.join(FOLDER).join(id).join(FILE);
        let found = files::ignore_absence(fs::read(&path))
            .and_then(|bytes| Ok(bytes.map(|bytes| serde_json::from_slice(&bytes)).transpose()?));
        found.map_err(files::failed("read", &path))
    }

    pub fn read_each(home: &Path) -> io::Result<Vec<io::Result<Self>>> {
        let root = home.join(FOLDER);
        let ids = files::list(&root, Path::new(""))?.into_iter().filter(|id| files::is_folder(&root.join(id)));
        Ok(ids.filter_map(|id| Self::read(home, &id.to_string_lossy()).transpose()).collect())
    }

    /// The oldest first.
    pub fn list(home: &Path) -> io::Result<Vec<Self>> {
        let mut records = Self::read_each(home)?.into_iter().collect::<io::Result<Vec<_>>>()?;
        records.sort_by_key(|record| (record.since, record.id.clone()));
        Ok(records)
    }

    pub fn write(&self, home: &Path) -> io::Result<()> {
        files::write(&self.folder(home).join(FILE), &serde_json::to_vec(self)?, None)?;
        files::sync(&home.join(FOLDER))?;
        files::sync(home)
    }

    pub fn folder(&self, mount: &Path) -> PathBuf {
        mount.join(FOLDER).join(&self.id)
    }

    pub fn key_copies(&self, home: &Path) -> PathBuf {
        self.folder(home).join("keys")
    }

    pub fn setting_copies(&self, home: &Path) -> PathBuf {
        self.folder(home).join("settings")
    }
}
