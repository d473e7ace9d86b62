//! PURE. Keeps the gauges that leave Hermes' page.
//!
//! Since 1.13.2, Hermes shows a gauge only to the first scrape after it has set it (`opentelemetry_sdk` 0.20, `last_value.rs`),
//! and it sets those of a backlog only at an event or a clearing.

use std::{collections::BTreeMap, fmt::Write as _};

use super::{exposition::Series, extract::MOST_SERIES};

const GAUGES: [&str; 3] = ["backlog_oldest_sequence", "backlog_size", "wallet_balance"];

#[derive(Clone, Debug, Default)]
pub(super) struct HermesGauges {
    /// By name and labels, as on the page.
    values: BTreeMap<String, f64>,
    /// It falls when the process has been restarted.
    events: f64,
}

impl HermesGauges {
    pub fn note(&mut self, name: &str, series: &Series<'_>) {
        if name.ends_with("ws_events_total") {
            self.events += series.value();
        } else if GAUGES.iter().any(|gauge| name.ends_with(gauge)) && self.values.len() < 3 * MOST_SERIES {
            self.values.insert(format!("{name}{{{}}}", series.labels.as_str()), series.value());
        }
    }

    /// Takes the gauges of a new page, and returns the lines of those that it lacks.
    pub fn list_absent(&mut self, mut page: Self) -> String {
        let mut lines = String::new();
        // A page without events may be that of another program.
        if page.events >= self.events && page.events > 0.0 {
            for (series, value) in std::mem::take(&mut self.values) {
                if !page.values.contains_key(&series) && page.values.len() < 3 * MOST_SERIES {
                    let _ = writeln!(lines, "{series} {value}");
                    page.values.insert(series, value);
                }
            }
        }
        *self = page;
        lines
    }
}
