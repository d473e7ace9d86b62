//! Checks all that can be checked before the data are touched, and writes the record of an order.

use std::io;

use mainstay_resources::{ResyncOrder, SigningState, explain_signing};

use super::{
    Args,
    assessment::Assessment,
    configure_state_sync,
    copies::Copies,
    last_start,
    layout::{self, Layout},
    links::{self, Links},
    now,
    old_data::OLD,
    record::{NEVER, Record, Saving, Stage},
    room::round_up,
    signing_state,
    survey::Survey,
    warn,
};

fn refuse<T>(why: impl Into<String>) -> io::Result<T> {
    Err(io::Error::other(why.into()))
}

pub(super) fn begin(args: &Args, order: &ResyncOrder) -> io::Result<Record> {
    if now() > order.expires {
        return refuse("the order has expired");
    }
    let record = match &order.put_back {
        Some(id) => plan_return(args, order, id)?,
        None => plan_replacement(args, order)?,
    };
    if let Some((_, place)) = record.places(&args.home).find(|(_, place)| place.join(OLD).exists()) {
        return refuse(format!(
            "{} has old data, and their record is lost: --home must be a volume",
            place.display()
        ));
    }
    record.write(&args.home)?;
    Ok(record)
}

fn plan_replacement(args: &Args, order: &ResyncOrder) -> io::Result<Record> {
    let (home, mut assessment) = (&args.home, Assessment::make(args, None));
    assessment.has_history_by_spec = order.may_have_history;
    let report = assessment.report();
    // A command may delete the record of the last start.
    last_start::check(args, &assessment.survey)?;
    // A state that cannot be kept blocks the step, and not the node.
    if order.signing_state == Some(SigningState::File) && report.signing_state.is_some() {
        signing_state::require(args, &assessment.survey)?;
    }
    let refusal = report
        .signs
        .as_deref()
        .filter(|_| order.signing_state.is_none())
        .map(explain_signing)
        .or_else(|| report.find_refusal(&order.method))
        .or_else(|| report.find_history_refusal(&order.method).filter(|_| !order.discard_history))
        .or_else(|| report.find_method(&order.method)?.explain_lack());
    let (None, Some((_, stage))) = (&refusal, args.methods().find(|(name, _)| *name == order.method)) else {
        return refuse(refusal.unwrap_or_default());
    };
    for folder in args.reset.iter().filter(|folder| !home.join(folder).is_dir()) {
        warn(&format!("--reset {}: there is no such folder", folder.display()));
    }
    if order.trial && assessment.find_lack(stage)?.is_some() {
        return refuse(
            "the old data may be sound, and the disk has no room to keep them: grow the volume".to_owned(),
        );
    }
    configure_state_sync(args, order)?;
    let saving = match stage {
        _ if assessment.may_delete_first() && assessment.find_lack(stage)?.is_some() => Saving::Nothing,
        Stage::Running { .. } => Saving::Copied,
        _ => Saving::Moved,
    };
    let survey = &assessment.survey;
    let signing_states = order.signing_state.map(|_| survey.used_states.clone());
    let record = Record {
        saving,
        links: signing_states.as_ref().map_or_default(|_| links::list(home, survey)),
        signing_states,
        is_archive: assessment.may_be_archive(),
        ..new_record(order, stage, survey)
    };
    if stage.leads_to_command() || record.signing_states.is_some() {
        Copies::read(home, &survey.keys)?.write(&record.key_copies(home))?;
        Copies::read(home, &survey.settings)?.write(&record.setting_copies(home))?;
    }
    if saving != Saving::Nothing {
        record.reserve_room(home)?;
    }
    Ok(record)
}

/// The present data are set aside in turn, so that this loses nothing either.
fn plan_return(args: &Args, order: &ResyncOrder, id: &str) -> io::Result<Record> {
    let home = &args.home;
    let Some(source) = Record::read(home, id)?.filter(|source| source.has_old_data(home)) else {
        return refuse(format!("the volume has no old data {id}"));
    };
    if let Some((_, place)) = source.places(home).find(|(_, place)| !place.exists()) {
        return refuse(format!("{} is missing, with a part of the old data: mount its volume", place.display()));
    }
    let survey = Survey::take(args, &source.folders, None);
    if let Some(why) = &survey.obstacle {
        return refuse(why);
    }
    // 0.2.0 took some slashing protection for data.
    if (survey.signs.is_some() || survey.doubt.is_some())
        && let Some(key) = survey.keys.iter().find(|key| source.aside(home, OLD, key).exists())
    {
        return refuse(format!(
            "this node may sign, and would get an older {}: move the files yourself",
            key.display()
        ));
    }
    source.release_room(home)?;
    Ok(Record { returns: Some(id.into()), ..new_record(order, Stage::SettingAside { restores: false }, &survey) })
}

fn new_record(order: &ResyncOrder, stage: Stage, survey: &Survey) -> Record {
    Record {
        id: order.id.clone(),
        stage,
        folders: survey.folders.clone(),
        kept: survey.kept.iter().cloned().collect(),
        keep_until: NEVER,
        failure: None,
        mounts: survey.mounts.clone(),
        saving: Saving::Moved,
        since: Some(now()),
        size: Some(round_up(survey.measure_data())),
        delete_after: None,
        is_archive: false,
        returns: None,
        signing_states: None,
        links: Links::new(),
        layout: if stage == (Stage::SettingAside { restores: true }) {
            layout::shorten(&survey.layout)
        } else {
            Layout::new()
        },
    }
}
