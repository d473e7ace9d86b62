//! What Mainstay has done in a period.

use jiff::Timestamp;
use mainstay_analysis::foresight::{float, whole};
use mainstay_core::cause::label;
use maud::{Markup, html};

use super::{
    Links,
    links::encode,
    widgets::{ago, capitalize, name},
};
use crate::dashboard::{
    facts::{Filter, format},
    views::first::{Bar, PeriodWorth, USUAL_DAYS},
};

/// Of the highest bar, in pixels.
const HEIGHT: f64 = 44.0;

pub(super) fn draw(view: &PeriodWorth, filter: &Filter, now: Timestamp, links: &Links) -> Markup {
    let worth = &view.worth;
    let kept =
        [("network", &filter.network), ("namespace", &filter.namespace), ("role", &filter.role), ("q", &filter.q)];
    let kept: Vec<_> = kept
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(key, value)| format!("&{key}={}", encode(value)))
        .collect();
    html! {
        div.heading {
            h2 { "What Mainstay did" }
            nav.periods aria-label="Period" { @for (days, text) in [(1, "24 hours"), (USUAL_DAYS, "7 days"), (30, "30 days")] {
                a href={ (links.to(&[""])) "?days=" (days) (kept.concat()) "#worth" } aria-current=[(days == view.days).then_some("true")] { (text) }
            } }
        }
        @if worth.incidents == 0 {
            p.soft { "No incident " @if filter.is_set() { "that matches " } "in the last " (if view.days == 1 { "24 hours".to_owned() } else { format!("{} days", view.days) }) "." }
        } @else { div.card {
            dl.facts {
                div { dt { "Incidents that it ended" } dd { (worth.ended) span.soft { "of " (worth.incidents) @if worth.only_rerouted > 0 { "; " (worth.only_rerouted) " needed only re-routing" } } } }
                @if let Some((median, longest)) = worth.median_seconds_to_repair.zip(worth.longest_seconds_to_repair) {
                    div { dt { "Time to repair" } dd { (format::duration(whole(median))) span.soft { @if worth.ended > 1 { "median; longest " (name(&format::duration(longest))) } @else { "from the first symptom" } } } }
                }
                div { dt { "Pages not needed" } dd { (worth.pages_avoided) span.soft { "repaired without one" } } }
                div { dt { "Pages sent" } dd { (worth.paged) span.soft { "incidents with a page" } } }
            }
            (draw_bars(&view.bars))
            @if !worth.recurring_causes.is_empty() { table {
                thead { tr { th { "Keeps coming back" } th.num { "Incidents" } th.num { "Last" } th { "What may end it" } } }
                tbody { @for of in &worth.recurring_causes { tr {
                    th scope="row" {
                        a href={ (links.to(&["incidents"])) "?namespace=" (encode(&of.namespace)) "&q=" (encode(&of.policy)) } {
                            (capitalize(label(of.cause))) " in " (name(&format!("{}/{}", of.namespace, of.policy)))
                        }
                    }
                    td.num data-label="Incidents" { (of.incidents) }
                    td.num data-label="Last" { (ago(of.last_began, now)) }
                    td.text.soft { (of.advice) }
                } } }
            } }
        } }
        @if view.days > USUAL_DAYS { p.soft { "Of steps that are older than 7 days, the journal has only the last ten of each replica." } }
    }
}

fn draw_bars(bars: &[Bar]) -> Markup {
    let most = bars.iter().map(|bar| bar.ended + bar.others).max().unwrap_or(0).max(1);
    let height = |count: usize| (HEIGHT * float(count) / float(most)).ceil();
    let width = 100.0 / float(bars.len().max(1));
    html! { div.bars {
        svg height=(HEIGHT + 20.0) role="img" aria-label="Incidents over time" {
            line.grid x1="0" x2="100%" y1=(HEIGHT + 2.0) y2=(HEIGHT + 2.0) {}
            @for (index, bar) in bars.iter().enumerate().filter(|(_, bar)| bar.ended + bar.others > 0) { g {
                @let (x, width) = (format!("{:.1}%", width * (float(index) + 0.1)), format!("{:.1}%", width * 0.8));
                @let all = height(bar.ended + bar.others);
                title { "From " (format::date(bar.from)) ": " (bar.ended) " ended by Mainstay, " (bar.others) " others" }
                rect.span.suspect x=(x) width=(width) y=(HEIGHT + 2.0 - all) height=(all - height(bar.ended)) {}
                rect.span.healthy x=(x) width=(width) y=(HEIGHT + 2.0 - height(bar.ended)) height=(height(bar.ended)) {}
            } }
            @if let Some(first) = bars.first() { text y=(HEIGHT + 17.0) { (format::date(first.from)) } }
            text x="100%" y=(HEIGHT + 17.0) text-anchor="end" { "now" }
        }
        p.legend { span { i.swatch.healthy {} "ended by Mainstay" } " " span { i.swatch.suspect {} "other incidents" } }
    } }
}
