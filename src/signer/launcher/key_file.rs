//! The key file of a launcher's command. It exists only while the command may run.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    os::unix::fs::{OpenOptionsExt, PermissionsExt},
    path::{Path, PathBuf},
};

use crate::file_access::{if_found, read_secret};

/// Largest accepted key file (bytes).
const MOST: usize = 1024 * 1024;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// The key, usually in a Secret volume.
    pub from: PathBuf,
    /// Where the command reads it: a file on a volume of medium Memory.
    pub to: PathBuf,
}

#[derive(Debug, thiserror::Error)]
pub enum PlaceError {
    #[error("failed to copy the key {} to {}: {error}", from.display(), to.display())]
    Copy { from: PathBuf, to: PathBuf, error: io::Error },
    #[error("failed to wipe the key {}: {error}", path.display())]
    Wipe { path: PathBuf, error: io::Error },
    #[error(
        "refused to copy the key to {}: it is on a disk, where a file cannot be wiped reliably; mount an emptyDir of medium \
         Memory there",
        path.display()
    )]
    Disk { path: PathBuf },
}

impl Placement {
    /// Checks that the copy would be in memory only.
    pub fn check(&self) -> Result<(), PlaceError> {
        let folder = self.to.parent().unwrap_or(Path::new("/"));
        match crate::process::medium(folder).as_str() {
            "tmpfs" | "ramfs" => Ok(()),
            _ => Err(PlaceError::Disk { path: self.to.clone() }),
        }
    }

    /// Copies the key with mode 0600.
    pub fn place(&self) -> Result<(), PlaceError> {
        let failed = |error| PlaceError::Copy { from: self.from.clone(), to: self.to.clone(), error };
        self.wipe()?;
        let text = File::open(&self.from).and_then(|file| read_secret(file, MOST)).map_err(failed)?;
        let text = text.ok_or_else(|| failed(io::Error::other(format!("it has more than {MOST} bytes"))))?;
        let mut file =
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(&self.to).map_err(failed)?;
        // The umask may have removed permissions of the owner.
        file.set_permissions(fs::Permissions::from_mode(0o600)).map_err(failed)?;
        file.write_all(&text).map_err(failed)
    }

    /// Overwrites the copy and removes it, if it exists.
    pub fn wipe(&self) -> Result<(), PlaceError> {
        let failed = |error| PlaceError::Wipe { path: self.to.clone(), error };
        let opened = if_found(OpenOptions::new().write(true).open(&self.to));
        let Some(mut file) = opened.map_err(failed)? else { return Ok(()) };
        let length = file.metadata().map_err(failed)?.len();
        io::copy(&mut io::repeat(0).take(length), &mut file).map_err(failed)?;
        file.sync_all().map_err(failed)?;
        fs::remove_file(&self.to).map_err(failed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_copy_has_mode_0600_and_is_wiped_even_while_open() {
        let folder = tempfile::tempdir().unwrap();
        let placement = Placement { from: folder.path().join("from"), to: folder.path().join("to") };
        fs::write(&placement.from, "secret").unwrap();
        placement.wipe().unwrap();
        placement.place().unwrap();
        assert_eq!(fs::metadata(&placement.to).unwrap().permissions().mode() & 0o777, 0o600);
        let mut open = File::open(&placement.to).unwrap();
        placement.place().unwrap();
        let mut text = String::new();
        open.read_to_string(&mut text).unwrap();
        assert_eq!(text, "\0".repeat(6), "the previous copy is overwritten");
        assert_eq!(fs::read_to_string(&placement.to).unwrap(), "secret");
        placement.wipe().unwrap();
        assert!(!placement.to.exists());
    }

    #[test]
    fn key_copy_on_a_disk_is_refused() {
        let to = |to: &str| Placement { from: "/from".into(), to: to.into() }.check();
        assert!(to("/dev/shm/key").is_ok());
        assert!(to("/proc/key").is_err());
    }
}
