//! Whether each method would work on a volume. The report of every start and the check before an order are the same code.

use std::{io, path::PathBuf, time::Instant};

use mainstay_resources::{MethodReport, OldData, RESET, ResyncReport, Size};

use super::{
    Args,
    record::{Record, Stage},
    room::round_up,
    state_sync,
    survey::Survey,
};

pub(super) struct Assessment<'a> {
    args: &'a Args,
    pub survey: Survey,
    /// Only an order says so: the flags of the node are not on its volume.
    pub has_history_by_spec: bool,
    old_data: Vec<OldData>,
}

impl<'a> Assessment<'a> {
    pub fn make(args: &'a Args, measures_until: Option<Instant>) -> Self {
        // Without `--reset`, any file may be one that `--run` changes.
        let whole_volume = [PathBuf::new()];
        let folders = if args.reset.is_empty() { &whole_volume[..] } else { &args.reset };
        let mut survey = Survey::take(args, folders, measures_until);
        let mut records = Record::list(&args.home).unwrap_or_else(|error| {
            survey.obstacle = Some(error.to_string());
            Vec::new()
        });
        records.retain(|record| record.has_old_data(&args.home));
        let describe = |Record { id, since, size, delete_after, .. }| OldData { id, since, size, delete_after };
        Self { args, survey, has_history_by_spec: false, old_data: records.into_iter().map(describe).collect() }
    }

    pub fn report(&self) -> ResyncReport {
        let method = |(name, stage): (&str, Stage)| {
            let lack = self.check(name).and_then(|()| self.find_lack(stage));
            let needs_room = !self.may_delete_first();
            MethodReport {
                name: name.into(),
                refusal: lack.as_ref().err().map(ToString::to_string),
                lacks: lack.ok().flatten().filter(|_| needs_room),
                missing: self.find_missing(name),
                doubles: needs_room && self.args.new_size.is_none() && matches!(stage, Stage::SettingAside { .. }),
            }
        };
        ResyncReport {
            signs: self.survey.signs.clone(),
            signing_state: self.survey.locate_signing_state(),
            archive: self.survey.archive.clone(),
            history_doubt: self.survey.history_doubt.clone(),
            doubt: self.survey.doubt.clone(),
            methods: Some(self.args.methods().map(method).collect()),
            old_data: self.old_data.clone(),
            ..ResyncReport::default()
        }
    }

    pub fn may_be_archive(&self) -> bool {
        self.has_history_by_spec
            || self.survey.archive.is_some()
            || self.survey.history_doubt.is_some()
            || self.lacks_app_toml()
    }

    fn lacks_app_toml(&self) -> bool {
        self.survey.is_of_cosmos_sdk && !self.survey.has_app_toml
    }

    pub fn may_delete_first(&self) -> bool {
        self.args.delete_if_full && !self.may_be_archive()
    }

    fn check(&self, method: &str) -> io::Result<()> {
        let orders = &self.args.orders;
        let why = if self.args.pod.is_none() {
            "the name of this pod is unknown: set --pod".into()
        } else if !orders.is_dir() {
            format!("it gets no orders: mount the ConfigMap at {}", orders.display())
        } else if let Some(why) = &self.survey.obstacle {
            why.clone()
        } else if method == RESET && self.survey.archive.is_none() && self.lacks_app_toml() {
            "it may be an archive: mount its app.toml here too, and name that with --config".into()
        } else {
            return self
                .args
                .state_sync_file(method)
                .filter(|file| file.exists())
                .map_or(Ok(()), |file| state_sync::check(&file));
        };
        Err(io::Error::other(why))
    }

    fn find_missing(&self, method: &str) -> Option<String> {
        let Args { home, reset, .. } = self.args;
        let what = if reset.is_empty() || reset.iter().any(|folder| home.join(folder).is_dir()) {
            format!("there is no {}", self.args.state_sync_file(method).filter(|file| !file.exists())?.display())
        } else {
            format!("no folder of --reset is in {}", home.display())
        };
        Some(format!("{what}: correct the path, unless the node has never run"))
    }

    /// The free space that is missing to keep the old data.
    pub fn find_lack(&self, stage: Stage) -> io::Result<Option<Size>> {
        let present = self.survey.measure_data();
        // After a resync that has failed, the present data are only a beginning.
        let former = self.old_data.iter().filter(|old| old.delete_after.is_none()).filter_map(|old| old.size);
        let whole = former.map(|size| size.0).fold(present, u64::max);
        // The chain grows while both are kept.
        let new_size = self.args.new_size.map_or(whole.saturating_add(whole / 10), |size| size.0);
        let lacks = self.survey.usage.values().map(|usage| match stage {
            Stage::Running { .. } => usage.find_lack(usage.to_copy),
            _ => usage.find_lack(usage.share_of(new_size, present)),
        });
        Ok(lacks.collect::<io::Result<Vec<_>>>()?.into_iter().filter(|lack| *lack > 0).max().map(round_up))
    }
}
