//! Charts of a target's health and signals. Only the curves stretch with the page: text keeps its size on a phone.

use std::fmt::Write as _;

use jiff::Timestamp;
use mainstay_analysis::{
    foresight::{float, whole},
    incidents::{StepState, TakenStep},
};
use mainstay_core::signal::{Signal, Unit, Value};
use maud::{Markup, html};

use super::widgets::{capitalize, name, prose};
use crate::dashboard::facts::{Details, Period, ShownHealth, SignalValue, format};

/// In pixels: the curves lie between these two, and the times below them.
const TOP: f64 = 16.0;
const BOTTOM: f64 = 92.0;
const HEIGHT: u32 = 112;
/// Steps that are closer than this (percent of the width) share a mark.
const CLOSE: f64 = 7.0;

/// The steps within a period, numbered from 1.
pub(super) struct Marks<'a> {
    period: Period,
    steps: Vec<&'a TakenStep>,
}

impl<'a> Marks<'a> {
    pub fn of(period: Period, steps: impl Iterator<Item = &'a TakenStep>) -> Self {
        let is_taken = |of: &&TakenStep| !matches!(of.state, StepState::Withdrawn | StepState::AwaitsApproval);
        let mut steps: Vec<_> = steps.filter(|of| of.at >= period.from).filter(is_taken).collect();
        steps.sort_by_key(|of| (of.at, of.step));
        steps.dedup_by_key(|of| (of.at, of.step));
        Self { period, steps }
    }

    /// Each label with its position.
    fn list_labels(&self) -> Vec<(f64, String)> {
        let mut groups: Vec<(f64, usize, usize)> = Vec::new();
        for (number, step) in (1..).zip(&self.steps) {
            let x = self.period.percent(step.at);
            match groups.last_mut().filter(|(first, ..)| x - first < CLOSE) {
                Some((.., last)) => *last = number,
                None => groups.push((x, number, number)),
            }
        }
        let label =
            |(x, first, last)| (x, if first == last { format!("{first}") } else { format!("{first}–{last}") });
        groups.into_iter().map(label).collect()
    }

    fn draw(&self, bottom: f64) -> Markup {
        html! {
            @for step in &self.steps { @let x = percent(self.period.percent(step.at)); line.step x1=(x) x2=(x) y1="14" y2=(bottom) {} }
            @for (x, label) in self.list_labels() { text.mark x=(percent(x)) y="11" text-anchor=(anchor(x)) { (label) } }
        }
    }

    fn draw_times(&self, y: f64) -> Markup {
        let Period { from, until } = self.period;
        let middle = from.saturating_add(from.duration_until(until) / 2).unwrap_or(from);
        let minute = |at: Timestamp| at.strftime("%H:%M").to_string();
        html! { @for (x, text) in [(0.0, minute(from)), (50.0, minute(middle)), (100.0, "now".to_owned())] {
            text x=(percent(x)) y=(y) text-anchor=(anchor(x)) { (text) }
        } }
    }
}

fn percent(x: f64) -> String {
    format!("{x:.1}%")
}

fn anchor(x: f64) -> &'static str {
    if x < 4.0 {
        "start"
    } else if x > 96.0 {
        "end"
    } else {
        "middle"
    }
}

/// Its health as a bar, and what each mark means.
pub(super) fn draw_health(details: &Details, marks: &Marks<'_>) -> Markup {
    let period = marks.period;
    let seen = details.observed_since.unwrap_or(period.from).max(period.from);
    // A target without changes has always been as it is now.
    let mut last = (seen, details.changes.first().map_or(details.health.as_str(), |_| "Healthy"));
    let mut spans = Vec::new();
    for (at, health) in &details.changes {
        spans.extend((*at > seen).then_some((last.0, *at, last.1)));
        last = ((*at).max(seen), health);
    }
    spans.push((last.0, period.until, last.1));
    let texts: Vec<_> =
        spans.iter().map(|(from, _, health)| format!("{health} from {}", format::clock(*from))).collect();
    // Short periods stay visible: they are drawn over the long ones.
    spans.sort_by_key(|(from, to, _)| to.duration_until(*from));
    let looks = [
        (ShownHealth::Healthy, "healthy"),
        (ShownHealth::Suspect, "suspect"),
        (ShownHealth::Unhealthy, "unhealthy"),
        (ShownHealth::Unknown, "unknown"),
    ];
    html! { div.card.pad data-quiet {
        svg height="62" role="img" aria-label=(texts.join(", ")) {
            rect.unobserved x="0" y="18" width="100%" height="22" {}
            @for (from, to, health) in &spans {
                @let (x, end) = (period.percent(*from), period.percent(*to));
                rect class={ "span " (ShownHealth::of(health).class()) } x=(percent(x.min(99.5))) y="18" width=(percent((end - x).max(0.5))) height="22" {
                    title { (health) " from " (format::clock(*from)) }
                }
            }
            (marks.draw(44.0)) (marks.draw_times(58.0))
        }
        p.legend {
            @for (look, word) in looks { span { i class={ "swatch " (look.class()) } {} (word) } " " }
            @if seen > period.from { span { i.swatch.unobserved {} "not observed" } }
        }
        @if !marks.steps.is_empty() { ol.marks { @for step in &marks.steps {
            li { (capitalize(&step.summarize())) " " span.soft { (format::clock(step.at)) } }
        } } }
    } }
}

/// Whether a chart of it says more than its value: not for a height, nor for a flag that has never changed.
pub(super) fn is_drawn(signal: &SignalValue) -> bool {
    let mut values = signal.history.iter().flatten();
    let is_flag = Signal::named(&signal.name).is_some_and(|of| of.unit() == Unit::Flag && of != Signal::Reachable);
    values
        .next()
        .is_some_and(|first| !is_flag || signal.is_breached || values.any(|value| value.total_cmp(first).is_ne()))
}

pub(super) fn heading(signal: &SignalValue) -> String {
    Signal::named(&signal.name).map_or_else(|| signal.name.clone(), |known| known.heading().to_owned())
}

pub(super) fn draw_signal(signal: &SignalValue, marks: &Marks<'_>) -> Markup {
    let known = Signal::named(&signal.name);
    let is_flag = known.is_some_and(|of| of.unit() == Unit::Flag);
    let format =
        |value: f64| known.map_or_else(|| value.to_string(), |of| of.format(&Value::Micros(whole(value * 1e6))));
    let thresholds = if is_flag { &[][..] } else { &signal.thresholds };
    let own = || signal.history.iter().flatten().copied();
    let all = || {
        own()
            .chain(signal.siblings.iter().flatten().flatten().copied())
            .chain(thresholds.iter().map(|of| of.value))
    };
    let (low, high) = (all().fold(0.0, f64::min), all().fold(if is_flag { 1.0 } else { 0.0 }, f64::max));
    let range = if high > low { high - low } else { 1.0 };
    let y = |value: f64| (BOTTOM - (value - low) / range * (BOTTOM - TOP - 14.0)).round();
    let (least, most) = (own().fold(f64::INFINITY, f64::min), own().fold(f64::NEG_INFINITY, f64::max));
    let summary = format!("{}: between {} and {}", heading(signal), format(least), format(most));
    let is_top_a_threshold = thresholds.iter().any(|of| y(of.value) - y(high) < 1.0);
    html! { figure.card.chart.breached[signal.is_breached] data-quiet {
        figcaption {
            span { (prose(&heading(signal))) }
            @match &signal.value { Ok(value) => { b { (name(value)) } } Err(why) => { b.soft title=(why) { "unknown" } } }
        }
        svg height=(HEIGHT) role="img" aria-label=(summary) {
            line.grid x1="0" x2="100%" y1=(y(0.0)) y2=(y(0.0)) {}
            @if !is_top_a_threshold && high > 0.0 {
                line.grid x1="0" x2="100%" y1=(y(high)) y2=(y(high)) {}
            }
            @for of in thresholds { line.threshold.warns[of.only_warns] x1="0" x2="100%" y1=(y(of.value)) y2=(y(of.value)) {} }
            (marks.draw(BOTTOM))
            svg viewBox={ "0 0 " (signal.history.len()) " " (HEIGHT) } preserveAspectRatio="none" {
                @for sibling in &signal.siblings { path.sibling d=(trace(sibling, y)) {} }
                path.curve d=(trace(&signal.history, y)) {}
            }
            @if !is_top_a_threshold && high > 0.0 { text x="0" y=(y(high) - 4.0) { (format(high)) } }
            (marks.draw_times(BOTTOM + 16.0))
        }
        @if !thresholds.is_empty() { p.legend { @for of in thresholds { span {
            i.line.threshold.warns[of.only_warns] {}
            (if of.only_warns { "warns " } else { "fails " }) (if of.is_minimum { "below " } else { "above " }) (format(of.value))
        } " " } } }
    } }
}

/// A path in steps, one unit for each value, with gaps where none is known.
fn trace(values: &[Option<f64>], y: impl Fn(f64) -> f64) -> String {
    let heights: Vec<_> = values.iter().map(|value| value.map(|value| whole(y(value)))).collect();
    let (mut path, mut x, mut is_connected) = (String::new(), 0, false);
    for run in heights.chunk_by(PartialEq::eq) {
        let _ = match run[0] {
            Some(y) if is_connected => write!(path, "V{y}h{}", run.len()),
            Some(y) => write!(path, "M{x} {y}h{}", run.len()),
            None => Ok(()),
        };
        (x, is_connected) = (x + run.len(), run[0].is_some());
    }
    path
}

/// Each forecast on a line that begins now.
pub(super) fn draw_forecasts(details: &Details) -> Markup {
    html! { div.card.pad data-quiet { @for (event, arrival) in &details.forecasts {
        @let x = |at: u64| 100.0 * float(at.min(arrival.latest)) / float(arrival.latest.max(1));
        p { (prose(&capitalize(event))) " " strong { (arrival) } }
        svg height="36" aria-hidden="true" {
            rect.span.healthy y="9" width=(percent(x(arrival.earliest))) height="4" {}
            rect.span.suspect x=(percent(x(arrival.earliest))) y="4" width=(percent(100.0 - x(arrival.earliest))) height="14" {}
            line.step x1=(percent(x(arrival.expected))) x2=(percent(x(arrival.expected))) y1="0" y2="22" {}
            text y="32" { "now" }
        }
    } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_values_are_gaps_in_a_curve() {
        let values = [None, Some(1.0), Some(1.0), Some(3.0), None, None, Some(2.0)];
        assert_eq!(trace(&values, |value| 10.0 * value), "M1 10h2V30h1M6 20h1");
    }
}
