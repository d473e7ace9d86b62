//! Targets with their main values. A column without any value is left out.

use maud::{Markup, html};

use super::{
    Links,
    widgets::{health, name},
};
use crate::dashboard::facts::TargetRow;

type Column = (&'static str, fn(&TargetRow) -> &Option<String>);

const COLUMNS: [Column; 3] =
    [("Blocks behind", |row| &row.behind), ("Peers", |row| &row.peers), ("Disk used", |row| &row.disk)];

pub(super) fn draw(rows: &[TargetRow], with_policy: bool, links: &Links) -> Markup {
    let columns: Vec<_> =
        COLUMNS.into_iter().filter(|(_, value)| rows.iter().any(|row| value(row).is_some())).collect();
    html! { @if !rows.is_empty() { div.card { table.targets {
        thead { tr { th { "Target" } th { "Health" } @for (heading, _) in &columns { th.num { (heading) } } } }
        tbody { @for row in rows { tr {
            th scope="row" {
                a href=(links.target(&row.namespace, &row.policy, &row.pod)) { (name(&row.pod)) }
                @if with_policy { span.soft { (name(&format!("{}/{}", row.namespace, row.policy))) } }
            }
            td {
                (health(&row.health))
                @if row.is_upstream { " " span.pill.active { "upstream" } }
                @if row.is_out_of_rotation { " " span.pill.none { "out of its Services" } }
            }
            @for (heading, value) in &columns { td.num data-quiet data-label=(heading) {
                @if let Some(value) = value(row) { (value) } @else { span.soft { "–" } }
            } }
        } } }
    } } } }
}
