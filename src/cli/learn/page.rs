//! What was learned, as text, as data and as a picture.

use std::fmt::Write as _;

use mainstay_analysis::foresight::{
    float,
    learn::{Lesson, Range},
    rounded,
};
use mainstay_core::policy::{Condition, words};
use mainstay_manifests::explain::defaults;
use maud::{Markup, PreEscaped, html};
use serde_json::{Value, json};

use crate::cli::simulate::picture::STYLE;

const PANEL: usize = 240;

pub fn text(lesson: &Lesson) -> String {
    let span = |[low, _, high]: Range| format!("{} to {}", rounded(low), rounded(high));
    let Lesson { signal, targets, days, normal, .. } = lesson;
    let mut page = format!(
        "{}: 98 % of the values are {} (targets: {targets}, days: {days:.1})\n  by hour, UTC:\n",
        signal.name(),
        span(*normal)
    );
    for row in 0..6 {
        let cell =
            |hour: usize| format!("    {hour:02}:00 {:<18}", lesson.hours[hour].map_or("no data".into(), span));
        let _ = writeln!(page, "{}", (row..24).step_by(6).map(cell).collect::<String>().trim_end());
    }
    page += "  alerts in this history; they are false ones unless it has incidents:\n";
    for candidate @ (rule, alerts) in &lesson.candidates {
        let mark = if lesson.proposal.as_ref() == Some(candidate) { "  <- proposed" } else { "" };
        let _ = writeln!(page, "  {alerts:>7}  {}{mark}", words::breach(rule));
    }
    if lesson.candidates.is_empty() {
        page += "  no threshold is possible beyond these values: check their unit (a share is 0 to 1)\n";
    } else if lesson.proposal.is_none() {
        page += "  no threshold is quiet enough: leave this signal to the anomaly detection\n";
    }
    page + "\n"
}

pub fn to_data(lesson: &Lesson) -> Value {
    let range = |[low, median, high]: Range| json!({"low": low, "median": median, "high": high});
    let candidates = lesson.candidates.iter().map(|candidate @ (rule, alerts)| {
        json!({"rule": defaults::rule(rule), "alerts": alerts, "proposed": lesson.proposal.as_ref() == Some(candidate)})
    });
    json!({
        "signal": lesson.signal.name(),
        "targets": lesson.targets,
        "days": lesson.days,
        "normal": range(lesson.normal),
        "normalByHour": lesson.hours.map(|hour| hour.map(range)),
        "candidates": candidates.collect::<Vec<_>>(),
    })
}

pub fn picture(lessons: &[Lesson]) -> String {
    let height = PANEL * lessons.len();
    html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox={ "0 0 960 " (height) } role="img" {
            title { "Normal ranges by hour, and proposed thresholds" }
            style { (PreEscaped(STYLE)) }
            rect.page width="960" height=(height) {}
            @for (index, lesson) in lessons.iter().enumerate() {
                g transform={ "translate(0 " (index * PANEL) ")" } { (panel(lesson)) }
            }
        }
    }
    .0
}

fn panel(lesson: &Lesson) -> Markup {
    let threshold = lesson.proposal.as_ref().and_then(|(rule, alerts)| match rule.condition {
        Condition::Above(at) | Condition::Below(at) => {
            Some((float(at) / 1e6, format!("{}; past alerts: {alerts}", words::breach(rule))))
        }
        _ => None,
    });
    let values = || lesson.hours.iter().flatten().flatten().copied().chain(threshold.as_ref().map(|(at, _)| *at));
    let (bottom, top) = (values().fold(0.0, f64::min), values().fold(1e-6, f64::max));
    let y = |value: f64| (200.0 - 140.0 * (value - bottom) / (top - bottom)).round();
    html! {
        text.title x="20" y="28" { (lesson.signal.name()) }
        text.key x="930" y="28" text-anchor="end" { "median and 98 % of the values, by hour (UTC)" }
        @for value in [bottom, bottom.midpoint(top), top] {
            line.tick x1="90" x2="930" y1=(y(value)) y2=(y(value)) {}
            text.time x="50" y=(y(value) + 4.0) { (rounded(value)) }
        }
        @for (hour, range) in lesson.hours.iter().enumerate() {
            @let x = 92 + 35 * hour;
            text.time x=(x + 15) y="218" { (hour) }
            @if let Some([low, middle, high]) = range.map(|range| range.map(y)) {
                rect.good opacity="0.3" x=(x) y=(high) width="31" height=(low - high) {}
                rect.good x=(x) y=(middle - 1.0) width="31" height="2" {}
            }
        }
        @if let Some((at, label)) = &threshold {
            rect.bad x="90" y=(y(*at) - 1.0) width="840" height="2" {}
            text.key x="94" y=(y(*at) + if lesson.signal.is_worse_when_low() { 16.0 } else { -6.0 }) { (label) }
        }
    }
}
