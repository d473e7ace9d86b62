//! Takes an order from the stage of its record to its end: with new data, or with the old ones back in place.

use std::{
    io,
    path::{Path, PathBuf},
    process::Command,
};

use super::{
    files,
    keys::Copies,
    record::{self, Record, Stage},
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
            match self.work() {
                Ok(next) => self.enter(next)?,
                Err(error) if self.record.failure.is_none() => self.fail(&error.to_string())?,
                Err(error) => return Err(error),
            }
        }
        files::remove(&self.record.key_copies(self.home))?;
        Ok(self.record.failure)
    }

    pub fn give_up(mut self, why: &str) -> io::Result<()> {
        if self.record.failure.is_none() {
            self.fail(why)?;
        }
        self.finish().map(drop)
    }

    /// Does what the stage is for, and returns the next.
    fn work(&mut self) -> io::Result<Stage> {
        let old = self.record.old_data(self.home);
        Ok(match self.record.stage {
            Stage::SettingAside { restores } => {
                self.move_data(self.home, &old)?;
                if restores { Stage::Restoring { runs: 0 } } else { Stage::Done }
            }
            Stage::Restoring { runs: MOST_RUNS.. } => {
                return Err(io::Error::other(format!("the command was interrupted {MOST_RUNS} times")));
            }
            Stage::Restoring { runs } => {
                self.delete_data()?;
                self.run_command(Stage::Restoring { runs: runs + 1 })?
            }
            Stage::Running { begun: false } => self.run_command(Stage::Running { begun: true })?,
            Stage::Running { begun: true } => {
                return Err(io::Error::other("the command was interrupted, and a second run could do harm"));
            }
            Stage::DeletingNewData => {
                self.delete_data()?;
                Stage::ReturningOldData
            }
            Stage::ReturningOldData | Stage::Done => {
                self.move_data(&old, self.home)?;
                Stage::Done
            }
        })
    }

    fn fail(&mut self, why: &str) -> io::Result<()> {
        self.record.failure = Some(why.to_owned());
        // Until a command has run, what is left in the folders is old data.
        let has_new_data = matches!(self.record.stage, Stage::Restoring { .. });
        self.enter(if has_new_data { Stage::DeletingNewData } else { Stage::ReturningOldData })
    }

    fn enter(&mut self, stage: Stage) -> io::Result<()> {
        if stage == Stage::Done {
            Copies::read(&self.record.key_copies(self.home), &self.record.kept)?.write(self.home)?;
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
        let status = Command::new(program).args(arguments).current_dir(self.home).status();
        if Record::read(self.home, &self.record.id)?.is_none() {
            keys.write(&copies)?;
            self.record.failure = Some(format!("{program} has deleted the folder .mainstay, with any old data"));
            return Ok(Stage::Done);
        }
        let is_empty = matches!(begun, Stage::Restoring { .. }) && self.list_data(self.home)?.is_empty();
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

    /// What the folders have below `root`, without what is kept.
    fn list_data(&self, root: &Path) -> io::Result<Vec<PathBuf>> {
        let Record { folders, kept, .. } = &self.record;
        let is_kept = |path: &PathBuf| kept.iter().any(|of| path.starts_with(of));
        let (mut found, mut open): (_, Vec<_>) =
            (Vec::new(), folders.iter().filter(|of| !is_kept(of)).cloned().collect());
        while let Some(folder) = open.pop() {
            for path in
                files::list(root, &folder)?.into_iter().filter(|of| !record::is_no_data(of) && !is_kept(of))
            {
                let must_stay = kept.iter().chain(folders).any(|of| of.starts_with(&path));
                if !must_stay {
                    found.push(path);
                } else if files::is_folder(&root.join(&path)) {
                    open.push(path);
                }
            }
        }
        found.sort();
        found.dedup();
        Ok(found)
    }

    fn move_data(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut changed = Vec::new();
        for path in self.list_data(from)? {
            files::rename(&from.join(&path), &to.join(&path))?;
            changed.extend(path.parent().into_iter().flat_map(|folder| [from.join(folder), to.join(folder)]));
        }
        changed.sort();
        changed.dedup();
        changed.iter().try_for_each(|folder| files::sync(folder))
    }

    fn delete_data(&self) -> io::Result<()> {
        self.list_data(self.home)?.iter().try_for_each(|path| files::remove(&self.home.join(path)))
    }
}
