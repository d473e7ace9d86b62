//! Keeps the file in which a validator records what it has signed. Public snapshots have an older one.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::Instant,
};

use rustix::thread::{CapabilitySet, remove_capability_from_bounding_set};

use super::{
    Args, files,
    names::{SIGNING_STATE, name_of},
    record::{FOLDER, Record, Stage},
    signing::{self, Shows, read_position},
    survey::Survey,
};

/// While this file is in `.mainstay`, the node starts only with a signing state. It outlasts its order, because a chart may make
/// an empty state where there is none.
const REQUIRED: &str = "needs-signing-state";
/// Mainstay recognises these words.
pub(super) const LOST: &str = "its signing state is lost";

/// The first change of an order for a validator with a signing state of its own.
pub(super) fn require(args: &Args, survey: &Survey) -> io::Result<()> {
    files::write(&args.home.join(FOLDER).join(REQUIRED), b"", None)?;
    files::sync(&args.home)?;
    find_lack(args, survey).map_or(Ok(()), |lack| Err(io::Error::other(lack)))
}

/// Only the file that the node reads counts, and no backup of it.
fn find_lack(args: &Args, survey: &Survey) -> Option<String> {
    let has_votes = survey.used_states.iter().any(|file| name_of(file) != SIGNING_STATE);
    if let Some(file) = find_configured(args, survey).filter(|_| !has_votes) {
        let lack = match signing::examine(&args.home.join(file)) {
            Ok(Shows::Signing) => return None,
            _ if !args.home.join(file).exists() => "is missing",
            Ok(_) => "is at height 0",
            Err(_) => "is empty or damaged",
        };
        return Some(format!("{} {lack}", file.display()));
    }
    match &survey.unreadable_state {
        Some(file) => Some(format!("{} is empty or damaged", file.display())),
        None if has_votes || survey.used_states.iter().any(|file| is_among_data(args, file)) => None,
        None => Some("no file among its data shows what it has signed".into()),
    }
}

pub(super) fn is_among_data(args: &Args, file: &Path) -> bool {
    file.parent().is_some_and(|folder| folder.ends_with("data") || args.reset.iter().any(|data| data == folder))
}

fn find_configured<'a>(args: &Args, survey: &'a Survey) -> Option<&'a PathBuf> {
    Some(find_home(args, survey)?.1)
}

/// The home of `CometBFT` that is nearest to the data, or else the outermost, with the file of its signing state.
pub(super) fn find_home<'a>(args: &Args, survey: &'a Survey) -> Option<(&'a PathBuf, &'a PathBuf)> {
    let homes = survey.configured_states.iter();
    let around_data = homes.clone().rfind(|(home, _)| args.reset.iter().any(|data| data.starts_with(home)));
    around_data.or_else(|| homes.min_by_key(|(home, _)| home.iter().count()))
}

pub(super) fn check_before_start(args: &Args) -> io::Result<()> {
    let mark = args.home.join(FOLDER).join(REQUIRED);
    if !mark.try_exists().unwrap_or(false) {
        return Ok(());
    }
    let is_unfinished = Record::list(&args.home)?.iter().any(|record| record.stage != Stage::Done);
    let survey = Survey::take(args, &[], Some(Instant::now()));
    match find_lack(args, &survey).or_else(|| is_unfinished.then(|| "a resync is unfinished".into())) {
        None => files::remove(&mark),
        Some(lack) => Err(io::Error::other(format!(
            "{LOST}: {lack}. Put it back, or write one above the chain's head; if it is on another volume, delete {}",
            mark.display()
        ))),
    }
}

/// Root could delete the copies, whatever their rights are, and a kill would then leave only the state of a snapshot. This holds
/// for the programs that this thread starts.
pub(super) fn keep_commands_from(copies: &Path) -> io::Result<()> {
    if fs::read_dir(copies).is_err() {
        return Ok(());
    }
    [CapabilitySet::DAC_OVERRIDE, CapabilitySet::DAC_READ_SEARCH]
        .into_iter()
        .try_for_each(remove_capability_from_bounding_set)
        .map_err(|_| {
            io::Error::other(
                "a command could delete the copy of the signing state: drop the capability DAC_OVERRIDE",
            )
        })
}

/// Whether the node has signed since the copy was made, because it was started without this init container.
pub(super) fn is_ahead(present: &Path, copy: &Path) -> bool {
    read_position(present).zip(read_position(copy)).is_some_and(|(present, copy)| present > copy)
}

pub(super) fn verify(present: &Path, copy: &Path) -> io::Result<()> {
    match (fs::read(present), fs::read(copy)) {
        (Ok(present), Ok(copy)) if present == copy => Ok(()),
        _ => Err(io::Error::other(format!("{LOST}: {} cannot be put back", copy.display()))),
    }
}
