//! A report for people.

use std::{collections::BTreeMap, fmt::Write as _};

use jiff::Timestamp;
use mainstay_core::signal::text::line;

use super::{Period, Report, Source, availability::Row};
use crate::{format, incidents::Incident};

/// Periods in one list; the JSON has all.
const MOST: usize = 20;

pub fn report(report: &Report) -> String {
    let Period { from, to } = report.period;
    let mut page = format!(
        "# Operations report: {}, {}\n\nFrom {} to {}; all times are UTC. Mainstay monitors these blockchain nodes and\n\
         repairs them. An incident is a fault of one node that led to a step: taking it out of service (reroute), a restart,\n\
         a repair job, moving its signing to a standby (failover), or an alert to a person (page). A node's head is\n\
         its latest block; a guard is a safety check that can block a step; rules named preset/… are built in.\n\n## Summary\n\n\
         | figure | value | source |\n|---|---:|---|\n",
        escaped(&report.scope),
        from.strftime("%B %Y"),
        time(from),
        time(to)
    );
    for figure in &report.summary {
        let value = figure.value.map_or("none".into(), |value| value.to_string());
        let _ = writeln!(
            page,
            "| {} | {value} | {}, {} |",
            figure.name,
            figure.source,
            format::count(figure.incidents, "incident", "incidents")
        );
    }
    if !report.availability.is_empty() {
        page += "\n## Availability\n\nUptime is the share of the observed time in which the node answered, with or without new blocks.\nTime without samples counts \
            neither way, and an interruption between two samples is not seen.\n\n\
            | node | measure | result | good samples | sampled every | interruptions | period observed | source |\n|---|---|---:|---:|---:|---:|---:|---|\n";
    }
    for row @ Row {
        target,
        measure,
        percent,
        good_samples,
        samples,
        observed_percent,
        interruptions,
        source,
        ..
    } in &report.availability
    {
        let lowest = row.lowest_percent.map(|lowest| format!("{lowest} to ")).unwrap_or_default();
        let percent = percent.map_or("unknown".into(), |percent| format!("{lowest}{percent} %"));
        let _ = writeln!(
            page,
            "| {} | {measure} | {percent} | {good_samples} of {samples} | {} | {} | {observed_percent} % | {source} |",
            escaped(target),
            format::duration(row.longest_interval_seconds),
            interruptions.len()
        );
    }
    page += &periods("Interruptions", &report.availability, |row| &row.interruptions);
    page += "\n## What this report cannot show\n\n";
    page.extend(report.gaps.iter().map(|gap| format!("- {}\n", escaped(gap))));
    page += &periods("Not observed", &report.availability, |row| &row.unobserved);
    for (index, incident) in report.incidents.iter().enumerate() {
        page += &section(incident, &format!("\n## Incident {}:", index + 1));
    }
    page + &sources(&report.sources)
}

fn periods(title: &str, rows: &[Row], of: fn(&Row) -> &Vec<Period>) -> String {
    let mut affected = BTreeMap::<_, Vec<_>>::new();
    for row in rows {
        for Period { from, to } in of(row) {
            affected.entry((from.duration_since(*to), *from, *to, &row.source)).or_default().push(format!(
                "{} ({})",
                escaped(&row.target),
                row.measure
            ));
        }
    }
    let mut list = if affected.is_empty() { String::new() } else { format!("\n{title}, longest first:\n\n") };
    for ((_, from, to, source), names) in affected.iter().take(MOST) {
        let names =
            if names.len() == rows.len() && rows.len() > 1 { "all nodes".into() } else { names.join(", ") };
        let _ =
            writeln!(list, "- {} from {}: {names}. Source: {source}.", format::between(*from, *to), time(*from));
    }
    if affected.len() > MOST {
        let _ = writeln!(list, "- {} more, which the report in JSON lists.", affected.len() - MOST);
    }
    list
}

pub fn post_mortem(incident: &Incident, from: &[Source]) -> String {
    section(incident, "# Post mortem:") + &sources(from)
}

fn section(incident: &Incident, heading: &str) -> String {
    let [target, network, namespace, policy, evidence] = [
        &incident.target,
        &incident.network,
        &incident.namespace,
        &incident.policy,
        &incident.evidence.join("; "),
    ]
    .map(|text| escaped(text));
    let [detected, acted, recovered] =
        [incident.seconds_to_detect, incident.seconds_to_act, incident.seconds_to_recover].map(|seconds| {
            seconds.map_or("not recorded".into(), |seconds| format!("after {}", format::duration(seconds)))
        });
    let mut page = format!(
        "{heading} {target}, {}\n\n- Where: network {network}, policy {namespace}/{policy}.\n- First symptom: {} UTC.\n\
         - Failed health rule, and its evidence at the first step: {evidence}.\n- Detection: {detected}. First action: {acted}. Recovery: {recovered}.\n\
         - Root cause: not determined by Mainstay.\n\n| time | step | result | source |\n|---|---|---|---|\n",
        incident.outcome.words(),
        time(incident.began)
    );
    for step in &incident.steps {
        let _ = writeln!(
            page,
            "| {} | {} | {} | {}, {} |",
            time(step.at),
            step.step,
            escaped(&step.result),
            incident.source,
            escaped(&step.remediation)
        );
    }
    if incident.steps.iter().any(|step| step.step == "failover") {
        page += "\nA failover is done when the standby signs for the validator. This node itself may have been down for longer.\n";
    }
    page
}

fn sources(sources: &[Source]) -> String {
    sources.iter().fold("\n## Sources\n\n".into(), |page, source| {
        format!("{page}- {}: {}\n", source.id, escaped(&source.description))
    })
}

fn time(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d %H:%M:%S").to_string()
}

/// Text of nodes and users must not become a link, a tag or another cell.
fn escaped(text: &str) -> String {
    line(text)
        .chars()
        .flat_map(|character| "\\`*_[]<>|&~$".contains(character).then_some('\\').into_iter().chain([character]))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        assert_eq!(escaped("a|<b>[c](d)\n"), r"a\|\<b\>\[c\](d)\\n");
    }
}
