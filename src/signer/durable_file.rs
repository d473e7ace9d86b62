//! Replaces a file so that a reader, or a start after a crash, finds all of the old content or all of the new.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, absolute},
};

/// `mode`: that of the new file, less the umask.
pub fn replace(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    replace_with(path, mode, |mut file| file.write_all(bytes))
}

/// The draft has a fixed name, so that the next write removes what a crash has left. It may hold a key.
pub fn replace_with(path: &Path, mode: u32, write: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    let draft = path.with_added_extension("mainstay-draft");
    drop(fs::remove_file(&draft));
    let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&draft)?;
    write(&file)?;
    file.sync_all()?;
    fs::rename(&draft, path)?;
    absolute(path)?.parent().map_or(Ok(()), sync_folder)
}

/// Makes it durable that a file of this folder was created, renamed or removed.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}
