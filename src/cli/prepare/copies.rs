//! Copies of keys and settings, which a command may overwrite.

use std::{
    fs::{self, Metadata},
    io,
    path::{Path, PathBuf},
};

use mainstay_core::client::is_signing_state_file;

use super::{
    files,
    links::{self, Links},
    names::name_of,
};

/// In bytes.
const LARGEST_KEY: u64 = 1 << 20;
/// A vote history grows while its cluster finalizes nothing.
pub(super) const LARGEST_SIGNING_STATE: u64 = 32 << 20;

/// Files with their content, by their path below a folder.
pub(super) struct Copies(Vec<(PathBuf, Vec<u8>, Metadata)>);

impl Copies {
    pub fn read(root: &Path, kept: &[PathBuf]) -> io::Result<Self> {
        let (mut found, mut open) = (Vec::new(), kept.to_vec());
        while let Some(path) = open.pop() {
            let full = root.join(&path);
            let largest = if is_signing_state_file(name_of(&path)) { LARGEST_SIGNING_STATE } else { LARGEST_KEY };
            match files::ignore_absence(fs::metadata(&full))? {
                Some(_) if files::is_folder(&full) => open.extend(files::list(root, &path)?),
                Some(file) if file.is_file() && file.len() <= largest => {
                    found.push((path, fs::read(full)?, file));
                }
                _ => {}
            }
        }
        Ok(Self(found))
    }

    pub fn retain_missing(&mut self, root: &Path) {
        self.0.retain(|(path, ..)| !root.join(path).exists());
    }

    pub fn follow(mut self, root: &Path, links: &Links) -> Self {
        for (path, ..) in &mut self.0 {
            *path = links::follow(root, links, path);
        }
        self
    }

    /// Writes those that differ.
    pub fn write(&self, root: &Path) -> io::Result<()> {
        let mut changed =
            self.0.iter().filter(|(path, bytes, _)| fs::read(root.join(path)).ok().as_ref() != Some(bytes));
        changed.try_for_each(|(path, bytes, like)| files::write(&root.join(path), bytes, Some(like)))
    }
}
