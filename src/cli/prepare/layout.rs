//! Whether an archive was unpacked at another level than the node reads. It would then sync from nothing, and the old data be
//! deleted as if they had been replaced.

use std::{
    collections::BTreeSet,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

/// The folders that have files of data in them, below `--home`.
pub(super) type Layout = BTreeSet<PathBuf>;

const MOST_RECORDED: usize = 200;

/// The outermost folders, as far as a record can hold their names.
pub(super) fn shorten(layout: &Layout) -> Layout {
    let mut folders: Vec<_> = layout.iter().filter(|folder| folder.to_str().is_some()).cloned().collect();
    folders.sort_by_key(|folder| folder.iter().count());
    folders.into_iter().take(MOST_RECORDED).collect()
}

/// The folders that have appeared since this time (Unix seconds) above the place of an old one, and so outside of the data.
pub(super) fn list_strays(home: &Path, old: &Layout, since: i64) -> Layout {
    let mut places = Layout::new();
    for folder in old.iter().filter(|folder| !home.join(folder).exists()) {
        let above = folder.ancestors().skip(1);
        for (top, dropped) in above.flat_map(|dropped| dropped.ancestors().skip(1).map(move |top| (top, dropped)))
        {
            places.extend(folder.strip_prefix(dropped).map(|rest| top.join(rest)));
        }
    }
    places.retain(|place| home.join(place).metadata().is_ok_and(|found| found.is_dir() && found.ctime() >= since));
    places
}

/// Whether they have the same name, and one has further folders above it.
fn is_shifted(old: &Path, new: &Path) -> bool {
    let is_part = |short: &Path, long: &Path| {
        let mut rest = long.iter();
        short.iter().all(|name| rest.any(|other| other == name))
    };
    old.file_name() == new.file_name() && (is_part(old, new) || is_part(new, old))
}

/// An old folder and its place in the new data, unless more folders are in their old place than at another level. New data may
/// also have no folder in common with the old, such as a snapshot that the node unpacks itself.
pub(super) fn find_shift<'a>(old: &'a Layout, new: &'a Layout) -> Option<(&'a Path, &'a Path)> {
    let find = |gone: &'a PathBuf| Some((&**gone, &**new.difference(old).find(|come| is_shifted(gone, come))?));
    let shifted: Vec<_> = old.difference(new).filter_map(find).collect();
    shifted.first().copied().filter(|_| shifted.len() >= old.intersection(new).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_folders_at_another_level_are_a_shift() {
        let read = |folders: &str| folders.split(' ').map(PathBuf::from).collect();
        for (old, new, is_wrong) in [
            ("data data/state.db", "data data/data/state.db", true),
            ("data", "data/data", true),
            ("db/full", "db/db/full", true),
            ("geth/chaindata", "chaindata", true),
            ("data/state.db", "data/root/.gaia/data/state.db", true),
            ("data/state.db data/tx_index.db", "data/state.db", false),
            ("data/state.db data/blocks.db data/wasm", "data/state.db data/blocks.db wasm", false),
            ("ledger/rocksdb", "ledger", false),
            ("data/a/1", "data/b/1", false),
        ] {
            assert_eq!(find_shift(&read(old), &read(new)).is_some(), is_wrong, "{old} to {new}");
        }
    }
}
