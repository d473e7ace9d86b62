//! The table of what was found, for a person.

use std::fmt::Write as _;

use itertools::Itertools as _;
use mainstay_core::signal::text::line;

use super::{Proposal, Silence, advice::Advice, examine::Component};

const HEADINGS: [&str; 9] =
    ["NAMESPACE", "WORKLOAD", "PODS", "SOFTWARE", "NETWORK", "ROLE", "PORT", "FOUND BY", "MAINSTAY CAN"];

#[derive(Debug)]
pub(crate) struct Row {
    cells: [String; HEADINGS.len()],
    changes: Vec<String>,
}

impl Row {
    pub fn of(component: &Component<'_>, network: &str, advice: Advice) -> Self {
        let workload = component.workload;
        let found_by = match (&component.answer, component.silence) {
            (Some(_), _) => "answer",
            (None, Some(Silence::NoAnswer | Silence::Refused)) => "guess: no answer",
            (None, _) => "guess",
        };
        let cells = [
            workload.namespace.clone(),
            workload.name.clone(),
            workload.replicas.to_string(),
            component.guess.name_software().into(),
            network.into(),
            format!("{:?}", component.role.value),
            component.endpoint.as_ref().map_or_else(|| "none".into(), |endpoint| endpoint.port.value.to_string()),
            found_by.into(),
            advice.can.into(),
        ];
        Self { cells: cells.map(|cell| line(&cell)), changes: advice.changes }
    }
}

/// The first ones, and how many follow.
fn join_names(names: &[String]) -> String {
    const NAMED: usize = 12;
    let more = if names.len() > NAMED { format!(" and {} more", names.len() - NAMED) } else { String::new() };
    names[..names.len().min(NAMED)].join(", ") + &more
}

impl Proposal {
    pub fn format_table(&self) -> String {
        let headings = HEADINGS.map(str::to_owned);
        let all = || [&headings].into_iter().chain(self.rows.iter().map(|row| &row.cells));
        let width = |column: usize| all().map(|cells| cells[column].chars().count()).max().unwrap_or(0);
        let widths: Vec<_> = (0..HEADINGS.len()).map(width).collect();
        let mut table = String::new();
        for cells in all().filter(|_| self.has_findings()) {
            let padded = cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}")).join("  ");
            let _ = writeln!(table, "{}", padded.trim_end());
        }
        let advised = self.rows.iter().flat_map(|Row { cells: [namespace, name, ..], changes }| {
            changes.iter().map(move |change| (change, format!("{namespace}/{name}")))
        });
        let workloads = advised.into_group_map();
        if !workloads.is_empty() {
            table += "\nTo let Mainstay do more:\n";
        }
        for change in self.rows.iter().flat_map(|row| &row.changes).unique() {
            let names = workloads[change].iter().dedup().cloned().collect_vec();
            let _ = writeln!(table, "  {}: {}", join_names(&names), line(change));
        }
        if !self.left_out.is_empty() {
            table += "\nLeft out:\n";
        }
        for (reason, names) in &self.left_out {
            let _ = writeln!(table, "  {}: {}", names.iter().map(|name| line(name)).join(", "), line(reason));
        }
        if self.has_findings() && self.resources.is_empty() {
            table += "\nNothing is printed. --include-existing also prints the policies that exist.\n";
        }
        table
    }
}
