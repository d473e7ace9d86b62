//! The links by which a validator reaches its signing state. `tar` replaces a link with the folder of an archive, and the node
//! would then read the state of that archive.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use super::{files, old_data::DISPLACED, record::Record, survey::Survey};

/// Each with its target, by its path below `--home`.
pub(super) type Links = BTreeMap<PathBuf, PathBuf>;

/// As many as Linux follows.
const MOST_IN_A_ROW: usize = 40;

pub(super) fn list(home: &Path, survey: &Survey) -> Links {
    let paths = survey.kept.iter().chain(&survey.folders).chain(&survey.links).flat_map(|path| path.ancestors());
    let paths = paths.filter(|path| !path.as_os_str().is_empty());
    paths.filter_map(|path| Some((path.to_owned(), fs::read_link(home.join(path)).ok()?))).collect()
}

/// What has taken the place of one is kept with the old data. Returns a link to a folder that was gone: new data went astray there.
pub(super) fn restore<'a>(home: &Path, record: &'a Record) -> io::Result<Option<&'a Path>> {
    let mut gone = None;
    for (link, target) in &record.links {
        let place = home.join(link);
        if fs::read_link(&place).is_ok_and(|found| found == *target) {
            continue;
        }
        if place.symlink_metadata().is_ok() {
            let aside = record.folder(home).join(DISPLACED).join(link);
            files::remove(&aside)?;
            files::rename(&place, &aside)?;
        }
        let folder = files::create_parent(&place)?;
        symlink(target, &place).map_err(files::failed("write", &place))?;
        files::sync(folder)?;
        gone = gone.or(place.is_dir().then_some(link.as_path()));
    }
    Ok(gone)
}

/// The file that a write to `path` has to change, so that its link stays one.
pub(super) fn follow(home: &Path, links: &Links, path: &Path) -> PathBuf {
    let next = |path: &PathBuf| Some(path.parent()?.join(fs::read_link(home.join(path)).ok()?));
    let most = if links.contains_key(path) { MOST_IN_A_ROW } else { 0 };
    std::iter::successors(Some(path.to_owned()), next).take(most + 1).last().unwrap_or_default()
}
