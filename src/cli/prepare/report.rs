//! Writes the termination message.

use std::{
    fs,
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use mainstay_core::signal::text::{first_chars, line};
use mainstay_resources::{MethodReport, ResyncReport};
use serde_json::json;

use super::{Args, assessment::Assessment, print, survey::Survey, warn};

const MEASURES_FOR: Duration = Duration::from_secs(5);
/// A slow or hung mount delays the node by no more than this.
const READS_FOR: Duration = Duration::from_secs(60);
/// The kubelet shares 12 KiB among the messages of a pod's containers, and a message that is cut cannot be read (bytes).
const LONGEST: usize = 1_200;

/// The survey is empty if the volume could not be read in time.
pub(super) fn assess(args: &Args) -> (ResyncReport, Survey) {
    let (own, (sender, receiver)) = (args.clone(), mpsc::channel());
    let read = move || {
        let assessment = Assessment::make(&own, Some(Instant::now() + MEASURES_FOR));
        drop(sender.send((assessment.report(), assessment.survey)));
    };
    drop(thread::Builder::new().spawn(read));
    receiver.recv_timeout(READS_FOR).unwrap_or_else(|_| {
        let doubt = Some(format!("{} could not be read within {} s", args.home.display(), READS_FOR.as_secs()));
        (ResyncReport { doubt, methods: Some(Vec::new()), ..ResyncReport::default() }, Survey::default())
    })
}

/// The log has all of it, and the message as much as fits.
pub(super) fn write(args: &Args, mut report: ResyncReport) {
    for (name, _) in args.methods() {
        match report
            .find_refusal(name)
            .or_else(|| report.find_history_refusal(name))
            .or_else(|| report.find_method(name).and_then(MethodReport::explain_lack))
        {
            Some(why) => warn(&format!("an order to {name} would be refused: {why}")),
            None if report.failure.is_some() => {}
            None => drop(print(&format!("ready for an order to {name}\n"))),
        }
    }
    for old in &report.old_data {
        drop(print(&format!("the volume has the old data {}\n", old.id)));
    }
    let is_long = |report: &ResyncReport| json!(report).to_string().len() > LONGEST;
    // Two entries stay, so that `old-data delete` never takes one of several for the only one.
    for (letters, entries) in [(400, usize::MAX), (200, 6), (120, 4), (60, 3), (20, 2)] {
        let ResyncReport { failure, signs, archive, history_doubt, doubt, methods, old_data, .. } = &mut report;
        let refusals = methods.iter_mut().flatten().flat_map(|method| [&mut method.refusal, &mut method.missing]);
        for text in [failure, signs, archive, history_doubt, doubt].into_iter().chain(refusals).flatten() {
            *text = line(first_chars(text, letters));
        }
        old_data.truncate(entries);
        if !is_long(&report) {
            break;
        }
    }
    if let Err(error) = fs::write(&args.report, json!(report).to_string()) {
        warn(&format!("failed to write {}: {error}", args.report.display()));
    }
}
