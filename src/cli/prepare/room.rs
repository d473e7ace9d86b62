//! Whether new data, or a copy, fit beside the old data.

use std::{
    io,
    path::{Path, PathBuf},
};

use mainstay_resources::Size;

/// What the data take of one file system, in bytes.
#[derive(Debug)]
pub(super) struct Usage {
    folder: PathBuf,
    pub data: u64,
    /// What a checkpoint would take.
    pub to_copy: u64,
}

impl Usage {
    pub fn at(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), data: 0, to_copy: 0 }
    }

    /// Its part of new data of this size, if they are spread over the file systems like the old.
    pub fn share_of(&self, new_size: u64, all_data: u64) -> u64 {
        let share = (u128::from(new_size) * u128::from(self.data)).checked_div(all_data.into());
        share.and_then(|share| share.try_into().ok()).unwrap_or(new_size)
    }

    /// How much of `needed` is not free.
    pub fn find_lack(&self, needed: u64) -> io::Result<u64> {
        let system = rustix::fs::statvfs(&self.folder)?;
        Ok(needed.saturating_sub(system.f_bavail.saturating_mul(system.f_frsize)))
    }
}

/// For people to read.
pub(super) fn round_up(bytes: u64) -> Size {
    let unit = if bytes > 10 * Size::GIB { Size::GIB } else { Size::MIB };
    Size(bytes.div_ceil(unit).saturating_mul(unit))
}
