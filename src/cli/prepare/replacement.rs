//! Takes an order from the stage of its record to its end: with new data, or with the old ones back in place.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use mainstay_core::client::is_signing_state_file;

use super::{
    checkpoint,
    copies::Copies,
    files,
    layout::{self, Layout},
    links,
    names::{IDENTITIES, SIGNING_STATE, name_of},
    old_data::{DISPLACED, OLD, set_shielded},
    record::{self, Record, Saving, Stage},
    signing_state,
};

/// A command that fills the folders is begun this often, if its container is killed each time.
const MOST_RUNS: u8 = 3;

pub(super) struct Replacement<'a> {
    pub home: &'a Path,
    pub record: Record,
    pub command: Option<&'a [String]>,
}

impl Replacement<'_> {
    /// Returns why the data were not replaced.
    pub fn finish(mut self) -> io::Result<Option<String>> {
        while self.record.stage != Stage::Done {
            links::restore(self.home, &self.record)?;
            match self.work() {
                Ok(next) => self.enter(next)?,
                Err(error) if self.can_turn_back() => self.fail(&error.to_string())?,
                Err(error) => return Err(error),
            }
        }
        for copies in [self.record.key_copies(self.home), self.record.setting_copies(self.home)] {
            if let Err(error) = files::remove(&copies) {
                super::warn(&files::explain("delete", &copies, &error));
            }
        }
        Ok(self.record.failure)
    }

    pub fn withdraw(mut self) -> io::Result<()> {
        links::restore(self.home, &self.record)?;
        for (present, copy) in self.list_signing_states() {
            if signing_state::is_ahead(&present, &copy) {
                files::write(&copy, &fs::read(&present)?, Some(&fs::metadata(&present)?))?;
            }
        }
        if self.can_turn_back() {
            self.fail("the order was withdrawn")?;
        }
        self.finish().map(drop)
    }

    /// Each with its copy.
    fn list_signing_states(&self) -> Vec<(PathBuf, PathBuf)> {
        let (paths, copies) = (self.record.signing_states.iter().flatten(), self.record.key_copies(self.home));
        paths.map(|path| (self.home.join(path), copies.join(path))).collect()
    }

    /// Once old data have begun to return, all of them have to.
    fn can_turn_back(&self) -> bool {
        self.record.failure.is_none() && self.record.stage != Stage::ReturningOldData
    }

    /// Does what the stage is for, and returns the next.
    fn work(&mut self) -> io::Result<Stage> {
        Ok(match self.record.stage {
            Stage::SettingAside { restores } => {
                self.save_data(files::rename)?;
                if self.record.saving == Saving::Nothing {
                    self.record.delete_old_data(self.home)?;
                }
                match self.record.returns {
                    Some(_) => Stage::ReturningOldData,
                    None if restores => Stage::Restoring { runs: 0 },
                    None => Stage::Done,
                }
            }
            Stage::Restoring { runs: MOST_RUNS.. } => {
                return Err(io::Error::other(format!("the command was interrupted {MOST_RUNS} times")));
            }
            Stage::Restoring { runs } => {
                self.delete_data()?;
                let next = self.run_command(Stage::Restoring { runs: runs + 1 })?;
                let new = self.delete_foreign_keys()?;
                self.check_layout(new)?;
                next
            }
            Stage::Running { begun: false } => {
                if self.record.saving == Saving::Copied {
                    self.record.delete_old_data(self.home)?;
                    self.record.reserve_room(self.home)?;
                    self.save_data(checkpoint::copy)?;
                }
                self.run_command(Stage::Running { begun: true })?
            }
            Stage::Running { begun: true } => {
                return Err(io::Error::other("the command was interrupted, and a second run could do harm"));
            }
            Stage::DeletingNewData => {
                self.delete_data()?;
                Stage::ReturningOldData
            }
            Stage::ReturningOldData | Stage::Done => {
                self.return_old_data()?;
                Stage::Done
            }
        })
    }

    fn fail(&mut self, why: &str) -> io::Result<()> {
        self.record.failure = Some(why.to_owned());
        let next = match (self.record.stage, self.record.saving) {
            (Stage::Restoring { .. }, _) | (Stage::Running { begun: true }, Saving::Copied) => {
                Stage::DeletingNewData
            }
            // The data are untouched, and their copy may be half made.
            (Stage::Running { begun: false }, _) => {
                self.record.delete_old_data(self.home).map(|()| Stage::Done)?
            }
            // What is left in the folders is old data.
            _ => Stage::ReturningOldData,
        };
        self.record.release_room(self.home)?;
        self.enter(next)
    }

    fn enter(&mut self, stage: Stage) -> io::Result<()> {
        if stage == Stage::Done {
            links::restore(self.home, &self.record)?;
            let read = |copies: PathBuf| {
                Copies::read(&copies, &self.record.kept).map(|copies| copies.follow(self.home, &self.record.links))
            };
            read(self.record.key_copies(self.home))?.write(self.home)?;
            self.list_signing_states()
                .iter()
                .try_for_each(|(present, copy)| signing_state::verify(present, copy))?;
            let mut settings = read(self.record.setting_copies(self.home))?;
            // The configuration of a snapshot may name another file for the signing state.
            if self.record.failure.is_none() && self.record.signing_states.is_none() {
                settings.retain_missing(self.home);
            }
            settings.write(self.home)?;
        }
        let next = Record { stage, ..self.record.clone() };
        // A download that has filled the disk leaves no room for the record.
        if let Err(error) = next.write(self.home) {
            (stage == Stage::DeletingNewData).then_some(()).ok_or(error)?;
            self.delete_data()?;
            next.write(self.home)?;
        }
        self.record = next;
        Ok(())
    }

    fn run_command(&mut self, begun: Stage) -> io::Result<Stage> {
        let Some((program, arguments)) = self.command.and_then(<[String]>::split_first) else {
            return Err(io::Error::other("the command is no longer among the arguments"));
        };
        self.enter(begun)?;
        let copies = self.record.key_copies(self.home);
        let keys = Copies::read(&copies, &self.record.kept)?;
        let records = Record::list(self.home)?;
        let had_old_data = self.record.has_old_data(self.home);
        let status = set_shielded(self.home, &records, true)
            .and_then(|()| {
                if self.list_signing_states().is_empty() {
                    Ok(())
                } else {
                    signing_state::keep_commands_from(&copies)
                }
            })
            .and_then(|()| Command::new(program).args(arguments).current_dir(self.home).status());
        set_shielded(self.home, &records, false)?;
        let replaced = links::restore(self.home, &self.record)?.map(|link| {
            format!("{program} has replaced the link {}: with tar, add --keep-directory-symlink", link.display())
        });
        if Record::read(self.home, &self.record.id)?.is_none()
            || had_old_data != self.record.has_old_data(self.home)
        {
            keys.write(&copies)?;
            self.record.failure = Some(format!("{program} has deleted the folder .mainstay, with any old data"));
            return Ok(Stage::Done);
        }
        if let Some(why) = replaced {
            return Err(io::Error::other(why));
        }
        let is_empty = matches!(begun, Stage::Restoring { .. }) && self.list_data()?.is_empty();
        match status.map_err(|error| io::Error::other(format!("failed to start {program}: {error}")))? {
            status if status.success() && is_empty => {
                Err(io::Error::other(format!("{program} has written no data")))
            }
            status if status.success() => Ok(Stage::Done),
            status => {
                Err(io::Error::other(format!("{program} has ended with {status}: read the log of this container")))
            }
        }
    }

    /// Whether it is, or leads to, something that is kept or one of the folders.
    fn must_stay(&self, path: &Path) -> bool {
        self.record.kept.iter().chain(&self.record.folders).any(|staying| staying.starts_with(path))
    }

    /// What the folders have, without what is kept.
    fn list_data(&self) -> io::Result<BTreeSet<PathBuf>> {
        let is_data = |path: &PathBuf| {
            !record::is_no_data(path) && !self.record.kept.iter().any(|kept| path.starts_with(kept))
        };
        let mut open: Vec<_> = self.record.folders.iter().filter(|folder| is_data(folder)).cloned().collect();
        let mut found = BTreeSet::new();
        while let Some(folder) = open.pop() {
            for path in files::list(self.home, &folder)?.into_iter().filter(is_data) {
                if !self.must_stay(&path) {
                    found.insert(path);
                } else if files::is_folder(&self.home.join(&path)) {
                    open.push(path);
                }
            }
        }
        Ok(found)
    }

    fn save_data(&self, save: fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
        self.record.places(self.home).try_for_each(|(_, place)| fs::create_dir_all(place))?;
        let mut changed = BTreeSet::new();
        for path in self.list_data()? {
            let (from, to) = (self.home.join(&path), self.record.aside(self.home, OLD, &path));
            files::create_parent(&to)?;
            save(&from, &to)?;
            let above = to.ancestors().skip(1).take_while(|folder| *folder != self.home);
            changed.extend(above.chain(from.parent()).map(Path::to_owned));
        }
        changed.iter().try_for_each(|folder| files::sync(folder))
    }

    fn return_old_data(&self) -> io::Result<()> {
        let id = self.record.returns.as_ref().filter(|_| self.record.failure.is_none()).unwrap_or(&self.record.id);
        let source =
            Record::read(self.home, id)?.ok_or_else(|| io::Error::other(format!("the record {id} is gone")))?;
        for (mount, place) in source.places(self.home).filter(|(_, place)| place.join(OLD).exists()) {
            self.move_back(&place.join(OLD), mount)?;
        }
        Ok(())
    }

    fn move_back(&self, old: &Path, folder: &Path) -> io::Result<()> {
        for name in files::list(old, Path::new(""))? {
            let (from, path) = (old.join(&name), folder.join(&name));
            let to = self.home.join(&path);
            if files::is_folder(&from) && to.is_dir() && self.must_stay(&path) {
                self.move_back(&from, &path)?;
                continue;
            }
            if to.symlink_metadata().is_ok() {
                files::rename(&to, &self.record.aside(self.home, DISPLACED, &path))?;
            }
            files::rename(&from, &to)?;
        }
        files::sync(&self.home.join(folder))?;
        fs::remove_dir(old)
    }

    /// A snapshot may have the keys and the signing state of the node that it was taken from. The node's own are kept, and so
    /// no data. Returns the layout of what is left.
    fn delete_foreign_keys(&self) -> io::Result<Layout> {
        // `CometBFT` does not start without a signing state, even if it signs nothing.
        let needs_state = self.record.signing_states.is_none()
            && self.record.kept.iter().all(|kept| name_of(kept) != SIGNING_STATE);
        let (mut open, mut layout) = (Vec::from_iter(self.list_data()?), Layout::new());
        while let Some(path) = open.pop() {
            let name = name_of(&path);
            if files::is_folder(&self.home.join(&path)) {
                open.extend(files::list(self.home, &path)?);
            } else if IDENTITIES.contains(&name)
                || (is_signing_state_file(name) && !(needs_state && name == SIGNING_STATE))
            {
                super::warn(&format!(
                    "{} came with the new data, and is deleted: it is another node's",
                    path.display()
                ));
                files::remove(&self.home.join(path))?;
            } else {
                layout.extend(path.parent().map(Path::to_owned));
            }
        }
        Ok(layout)
    }

    fn check_layout(&self, mut new: Layout) -> io::Result<()> {
        new.extend(layout::list_strays(self.home, &self.record.layout, self.record.since.unwrap_or(0)));
        // After a failure in the command, there may be no old data to go back to.
        match layout::find_shift(&self.record.layout, &new).filter(|_| self.record.failure.is_none()) {
            None => Ok(()),
            Some((old, new)) => Err(io::Error::other(format!(
                "the new data have {} in place of {}: unpack them at the level of the old data",
                new.display(),
                old.display()
            ))),
        }
    }

    fn delete_data(&self) -> io::Result<()> {
        self.list_data()?.iter().try_for_each(|path| files::remove(&self.home.join(path)))
    }
}
