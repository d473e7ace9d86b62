//! Where the old data of an order are, and the only code that deletes them.

use std::{
    fs::{self, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use mainstay_resources::Confirmation;

use super::{
    files,
    record::{NEVER, Record, Stage},
};

/// The names in the folder of an order.
pub(super) const OLD: &str = "old";
/// What was in the way of old data that returned.
pub(super) const DISPLACED: &str = "displaced";
/// Old data are renamed first, so that half of them are never put back.
const DELETED: &str = "deleted";
/// New data may fill the disk, and putting the old ones back needs a few blocks.
const RESERVE: &str = "reserve";
const RESERVED_BYTES: usize = 256 * 1024;
/// An order expires within a week, and until then its record shows that it was carried out (seconds).
const REMEMBERED_FOR: i64 = 8 * 24 * 3_600;

impl Record {
    /// The folders of this order, one on each mount, each after the path of that mount from `home`.
    pub fn places<'a>(&'a self, home: &'a Path) -> impl Iterator<Item = (&'a Path, PathBuf)> {
        let mounts = [Path::new("")].into_iter().chain(self.mounts.iter().map(PathBuf::as_path));
        mounts.map(|mount| (mount, self.folder(&home.join(mount))))
    }

    /// Where `path` goes. `kind`: [`OLD`] or [`DISPLACED`].
    pub fn aside(&self, home: &Path, kind: &str, path: &Path) -> PathBuf {
        let below = |(mount, place): (&Path, PathBuf)| {
            Some((mount.to_owned(), place.join(kind).join(path.strip_prefix(mount).ok()?)))
        };
        self.places(home).filter_map(below).max().unwrap_or_default().1
    }

    pub fn has_old_data(&self, home: &Path) -> bool {
        self.places(home).all(|(_, place)| !place.join(DELETED).exists())
            && self.places(home).any(|(_, place)| files::has_files(&place.join(OLD)).unwrap_or(true))
    }

    pub fn reserve_room(&self, home: &Path) -> io::Result<()> {
        self.places(home)
            .try_for_each(|(_, place)| files::write(&place.join(RESERVE), &vec![1; RESERVED_BYTES], None))
    }

    pub fn release_room(&self, home: &Path) -> io::Result<()> {
        self.places(home).try_for_each(|(_, place)| files::remove(&place.join(RESERVE)))
    }

    pub fn delete_old_data(&self, home: &Path) -> io::Result<()> {
        self.release_room(home)?;
        for (_, place) in self.places(home).filter(|(_, place)| place.join(OLD).exists()) {
            files::rename(&place.join(OLD), &place.join(DELETED))?;
            files::sync(&place)?;
        }
        let mut rest = self.places(home).flat_map(|(_, place)| [place.join(DISPLACED), place.join(DELETED)]);
        rest.try_for_each(|folder| files::remove(&folder))
    }
}

/// Deletes the old data whose confirmation is due. `wanted`: the id of those that a user has asked back.
pub(super) fn sweep(home: &Path, orders: &Path, wanted: Option<&str>, now: i64) -> io::Result<()> {
    let records = Record::list(home)?;
    if records.iter().any(|record| record.stage != Stage::Done) {
        return Ok(());
    }
    for stored in records {
        let given = fs::read(orders.join(Confirmation::key(&stored.id))).ok();
        let given = given.and_then(|bytes| serde_json::from_slice::<Confirmation>(&bytes).ok());
        let delete_after = match given {
            Some(given) if given.by_user => Some(given.delete_after),
            _ if wanted == Some(&stored.id) => None,
            Some(given) if !stored.is_archive => Some(given.delete_after),
            _ => stored.delete_after,
        };
        let overdue = now.saturating_sub(delete_after.unwrap_or(NEVER));
        // Before any write, for which the disk may be too full.
        if overdue >= 0 {
            stored.delete_old_data(home)?;
        }
        if overdue > REMEMBERED_FOR && now.saturating_sub(stored.since.unwrap_or(0)) > REMEMBERED_FOR {
            stored.places(home).try_for_each(|(_, place)| files::remove(&place))?;
        } else if (stored.delete_after, stored.keep_until) != (delete_after, NEVER) {
            // It is read again from the ConfigMap, and the next record may make room.
            if let Err(error) = (Record { delete_after, keep_until: NEVER, ..stored }).write(home) {
                super::warn(&error.to_string());
            }
        }
    }
    Ok(())
}

/// Takes the owner's rights from what all orders have set aside, or gives them back. A command that begins by emptying the
/// volume then cannot delete it, unless it runs as root.
pub(super) fn set_shielded(home: &Path, records: &[Record], is_shielded: bool) -> io::Result<()> {
    let set = |folder: &Path, rights: u32| {
        let mode = fs::metadata(folder)?.permissions().mode();
        let wanted = if is_shielded { mode & !rights } else { mode | rights };
        if wanted == mode { Ok(()) } else { fs::set_permissions(folder, Permissions::from_mode(wanted)) }
    };
    for (_, place) in records.iter().flat_map(|record| record.places(home)).filter(|(_, place)| place.exists()) {
        set(&place, 0o200).map_err(files::failed("protect", &place))?;
        for folder in files::list(Path::new(""), &place)?.iter().filter(|path| files::is_folder(path)) {
            set(folder, 0o700).map_err(files::failed("protect", folder))?;
        }
    }
    Ok(())
}
