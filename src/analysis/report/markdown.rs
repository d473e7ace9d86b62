//! A report for people.

use std::{collections::BTreeMap, fmt::Write as _};

use jiff::Timestamp;
use mainstay_core::{cause::label, plan::Step, signal::text::line};

use super::{Period, Report, Source, availability::Row};
use crate::{
    foresight::whole,
    format,
    incidents::{Incident, Worth},
};

/// Periods in one list; the JSON has all.
const MOST: usize = 20;

/// `is_verbose`: with the names of the rules that fired.
pub fn report(report: &Report, is_verbose: bool) -> String {
    let Period { from, to } = report.period;
    let is_a_month =
        from.strftime("%d %T").to_string() == "01 00:00:00" && from.duration_until(to).as_hours() <= 31 * 24;
    let mut page = format!(
        "# Operations report: {}, {}\n\nFrom {} to {}; all times are UTC. Mainstay monitors these blockchain nodes and\n\
         repairs them. An incident is a fault of one or several nodes that led to a step, such as a restart or a failover to a\n\
         standby, or to an alert to a person (a page). A node's head is its latest block.\n{}\n## Summary\n\n\
         | figure | value | source |\n|---|---:|---|\n",
        escaped(&report.scope),
        if is_a_month {
            from.strftime("%B %Y").to_string()
        } else {
            format!("until {}", to.strftime("%-d %B %Y"))
        },
        time(from),
        time(to),
        describe_worth(&report.worth)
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
        let lowest = row.lowest_percent.map_or_default(|lowest| format!("{lowest} to "));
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
        page += &section(incident, &format!("\n## Incident {}:", index + 1), to, is_verbose);
    }
    page + &sources(&report.sources)
}

fn describe_worth(worth: &Worth) -> String {
    let mut page = String::from("\n## What Mainstay did\n\n");
    if worth.incidents == 0 {
        return page + "There was no incident.\n";
    }
    let _ = writeln!(
        page,
        "- It ended {} of {} by itself.",
        worth.ended,
        format::count(worth.incidents, "incident", "incidents")
    );
    if worth.only_rerouted > 0 {
        let _ = writeln!(
            page,
            "- In {} more, it kept clients away until the pods had recovered.",
            worth.only_rerouted
        );
    }
    if let Some((median, longest)) = worth.median_seconds_to_repair.zip(worth.longest_seconds_to_repair) {
        let (median, longest) = (format::duration(whole(median)), format::duration(longest));
        let _ = writeln!(
            page,
            "- From the first symptom to a verified repair took {median} in the median, and {longest} at most."
        );
    }
    let _ = writeln!(
        page,
        "- Pages that it did not have to send: {}. Incidents with a page: {}.",
        worth.pages_avoided, worth.paged
    );
    if !worth.recurring_causes.is_empty() {
        page += "\n| cause that keeps coming back | policy | incidents | last | what to do |\n|---|---|---:|---|---|\n";
    }
    for of in &worth.recurring_causes {
        let policy = escaped(&format!("{}/{}", of.namespace, of.policy));
        let _ = writeln!(
            page,
            "| {} | {policy} | {} | {} | {} |",
            label(of.cause),
            of.incidents,
            time(of.last_began),
            of.advice
        );
    }
    page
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

pub fn post_mortem(incident: &Incident, from: &[Source], now: Timestamp, is_verbose: bool) -> String {
    section(incident, "# Post mortem:", now, is_verbose) + &sources(from)
}

fn section(incident: &Incident, heading: &str, now: Timestamp, is_verbose: bool) -> String {
    let [title, network, namespace, policy] =
        [&incident.account.title(), &incident.network, &incident.namespace, &incident.policy]
            .map(|text| escaped(text));
    let [detected, acted, recovered] =
        [incident.seconds_to_detect, incident.seconds_to_act, incident.seconds_to_recover].map(|seconds| {
            seconds.map_or("not recorded".into(), |seconds| format!("after {}", format::duration(seconds)))
        });
    let mut page = format!(
        "{heading} {title}\n\n- Where and when: network {network}, policy {namespace}/{policy}, {} UTC.\n",
        time(incident.began)
    );
    for (heading, text) in incident.account.list_parts(now) {
        let _ = writeln!(page, "- {heading}: {}.", escaped(text.trim_end_matches('.')));
    }
    let _ = writeln!(
        page,
        "- Outcome: {}. Detection: {detected}. First action: {acted}. Recovery: {recovered}.",
        incident.outcome.words()
    );
    if is_verbose {
        let _ = writeln!(page, "- Rules that fired: {}.", escaped(&incident.evidence.join("; ")));
    }
    if !incident.steps.is_empty() {
        page += "\n| time | pod | step | result | source |\n|---|---|---|---|---|\n";
    }
    for step in &incident.steps {
        let [pod, result, name] = [&step.pod, &step.result, &step.remediation].map(|text| escaped(text));
        let _ = writeln!(
            page,
            "| {} | {pod} | {} | {result} | {}, {name} |",
            time(step.at),
            step.step.name(),
            incident.source
        );
    }
    if incident.steps.iter().any(|step| step.step == Step::Failover) {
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

/// Text of nodes and users must not become a link, a mention, a tag or another cell.
fn escaped(text: &str) -> String {
    let escape_word = |word: &str| {
        // GitHub finds these in the rendered text, where no backslash is left, but not in code.
        if word.contains(['@', '#']) || word.contains("://") || word.to_lowercase().contains("www.") {
            return format!("`{}`", word.replace('`', "'").replace('|', "\\|"));
        }
        let is_markup = |character| "\\`*_[]<>|&~$".contains(character);
        word.chars()
            .flat_map(|character| is_markup(character).then_some('\\').into_iter().chain([character]))
            .collect()
    };
    line(text).split(' ').map(escape_word).collect::<Vec<String>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        assert_eq!(escaped("a|<b>[c](d)\n"), r"a\|\<b\>\[c\](d)\\n");
    }

    #[test]
    fn addresses_and_mentions_become_code() {
        let escaped = escaped("ask @all at https://a.example/`x|y, WWW.b.example or in #7");
        assert_eq!(escaped, r"ask `@all` at `https://a.example/'x\|y,` `WWW.b.example` or in `#7`");
    }
}
