//! Changes of files that a crash leaves either made or not made.

use std::{
    fs::{self, File, Metadata},
    io::{self, Write},
    os::unix::fs::{MetadataExt, fchown},
    path::{Path, PathBuf},
};

/// `None` if the file does not exist.
pub(super) fn ignore_absence<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// The entries of `folder`, relative to `root` like it; none if it does not exist.
pub(super) fn list(root: &Path, folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = ignore_absence(fs::read_dir(root.join(folder)))?;
    entries.into_iter().flatten().map(|entry| Ok(folder.join(entry?.file_name()))).collect()
}

/// Without following a link.
pub(super) fn is_folder(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// `like`: the owner and the mode that it gets.
pub(super) fn write(path: &Path, bytes: &[u8], like: Option<&Metadata>) -> io::Result<()> {
    let (folder, draft) = (create_parent(path)?, path.with_extension("mainstay-draft"));
    ignore_absence(fs::remove_file(&draft))?;
    let mut file = File::create(&draft)?;
    if let Some(model) = like {
        // Only root may, and any other user can read its own file.
        drop(fchown(&file, Some(model.uid()), Some(model.gid())));
        file.set_permissions(model.permissions())?;
    }
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&draft, path)?;
    sync(folder)
}

pub(super) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    create_parent(to)?;
    fs::rename(from, to).map_err(|error| io::Error::other(format!("failed to move {}: {error}", from.display())))
}

pub(super) fn remove(path: &Path) -> io::Result<()> {
    ignore_absence(if is_folder(path) { fs::remove_dir_all(path) } else { fs::remove_file(path) }).map(drop)
}

pub(super) fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

fn create_parent(path: &Path) -> io::Result<&Path> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent).map(|()| parent)
}
