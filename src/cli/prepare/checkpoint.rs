//! A copy of a stopped database that takes little time and room, before a command changes it.

use std::{
    fs::{self, Metadata},
    io,
    os::unix::fs::{MetadataExt, lchown, symlink},
    path::Path,
};

use super::{files, names::extension_of};

/// A real copy is safe from every command, and costs little below this size (bytes).
const LINKED_FROM: u64 = 256 * 1024;

/// `LevelDB`, `RocksDB` and Pebble never change a table that they have written.
pub(super) fn can_link(path: &Path, file: &Metadata) -> bool {
    matches!(&*extension_of(path), "ldb" | "sst" | "blob") && file.len() >= LINKED_FROM
}

/// Sockets and pipes are left out.
pub(super) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let found = from.symlink_metadata()?;
    if found.is_symlink() {
        symlink(fs::read_link(from)?, to)?;
    } else if found.is_dir() {
        fs::create_dir(to)?;
        for name in files::list(from, Path::new(""))? {
            copy(&from.join(&name), &to.join(&name))?;
        }
        fs::set_permissions(to, found.permissions())?;
        files::sync(to)?;
    } else if found.is_file() && !(can_link(from, &found) && fs::hard_link(from, to).is_ok()) {
        fs::copy(from, to)?;
        files::sync(to)?;
    }
    // Only root may, and any other user can read its own file.
    drop(lchown(to, Some(found.uid()), Some(found.gid())));
    Ok(())
}
