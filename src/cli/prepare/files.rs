//! Reads files, and changes them so that a crash leaves a change either made or not made.

use std::{
    fs::{self, File, Metadata},
    io::{self, Write},
    os::unix::fs::{MetadataExt, fchown},
    path::{Path, PathBuf},
};

use mainstay_core::decode::{self, TextError};
use mainstay_signer::durable_file;
pub(super) use mainstay_signer::durable_file::sync_folder as sync;
use rustix::fs::{Access, StatVfsMountFlags};

/// In bytes.
const LARGEST_TEXT: u64 = 16 << 20;

pub(super) fn explain(verb: &str, path: &Path, error: &io::Error) -> String {
    let (user, shown) = (rustix::process::geteuid().as_raw(), path.display());
    let owner = path.ancestors().find_map(|path| fs::metadata(path).ok()).map(|found| found.uid());
    match owner.filter(|owner| *owner != user && error.kind() == io::ErrorKind::PermissionDenied) {
        Some(owner) => format!("user {user} may not {verb} {shown}, of user {owner}: set the node's runAsUser"),
        None => format!("failed to {verb} {shown}: {error}"),
    }
}

pub(super) fn failed(verb: &str, path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(explain(verb, path, &error))
}

pub(super) fn read_text(path: &Path) -> io::Result<String> {
    // Opening a pipe would wait for ever.
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    decode::read(File::open(path)?, LARGEST_TEXT).map_err(|error| match error {
        TextError::Read(error) => error,
        error => io::Error::other(error),
    })
}

pub(super) fn check_writable(folder: &Path) -> io::Result<()> {
    rustix::fs::access(folder, Access::WRITE_OK).map_err(io::Error::from).map_err(failed("write to", folder))
}

pub(super) fn is_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path).is_ok_and(|system| system.f_flag.contains(StatVfsMountFlags::RDONLY))
}

/// Nothing can be renamed from one to another, even if both are of one device, as with `subPath`.
pub(super) fn list_mount_points() -> Vec<PathBuf> {
    let table = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    table.lines().filter_map(|line| Some(line.split(' ').nth(4)?.replace("\\040", " ").into())).collect()
}

/// Whether there is anything but folders below it.
pub(super) fn has_files(folder: &Path) -> io::Result<bool> {
    for entry in ignore_absence(fs::read_dir(folder))?.into_iter().flatten() {
        let path = entry?.path();
        if !is_folder(&path) || has_files(&path)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// `None` if the file does not exist.
pub(super) fn ignore_absence<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// The entries of `folder`, relative to `root` like it; none if it does not exist.
pub(super) fn list(root: &Path, folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = ignore_absence(fs::read_dir(root.join(folder))).map_err(failed("read", &root.join(folder)))?;
    entries.into_iter().flatten().map(|entry| Ok(folder.join(entry?.file_name()))).collect()
}

/// Without following a link.
pub(super) fn is_folder(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// `like`: the owner and the mode that it gets.
pub(super) fn write(path: &Path, bytes: &[u8], like: Option<&Metadata>) -> io::Result<()> {
    let write = |mut file: &File| {
        if let Some(model) = like {
            // Only root may, and any other user can read its own file.
            drop(fchown(file, Some(model.uid()), Some(model.gid())));
            file.set_permissions(model.permissions())?;
        }
        file.write_all(bytes)
    };
    create_parent(path).and_then(|_| durable_file::replace_with(path, 0o666, write)).map_err(failed("write", path))
}

/// It never overwrites.
pub(super) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    if to.symlink_metadata().is_ok() {
        return Err(io::Error::other(format!("failed to move {}: {} exists", from.display(), to.display())));
    }
    create_parent(to).and_then(|_| fs::rename(from, to)).map_err(failed("move", from))
}

pub(super) fn remove(path: &Path) -> io::Result<()> {
    ignore_absence(if is_folder(path) { fs::remove_dir_all(path) } else { fs::remove_file(path) }).map(drop)
}

pub(super) fn create_parent(path: &Path) -> io::Result<&Path> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent).map(|()| parent)
}
