//! The table of what was found, for a person.

use std::{collections::BTreeMap, fmt::Write as _};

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
            let padded: Vec<_> = cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}")).collect();
            let _ = writeln!(table, "{}", padded.join("  ").trim_end());
        }
        let (mut changes, mut places) = (Vec::<(&str, Vec<String>)>::new(), BTreeMap::new());
        let advised = self.rows.iter().flat_map(|row| row.changes.iter().map(|change| (&row.cells, change)));
        for ([namespace, name, ..], change) in advised {
            let workload = format!("{namespace}/{name}");
            let place = *places.entry(change).or_insert(changes.len());
            match changes.get_mut(place) {
                Some((_, workloads)) => {
                    workloads.extend((workloads.last() != Some(&workload)).then_some(workload));
                }
                None => changes.push((change, vec![workload])),
            }
        }
        if !changes.is_empty() {
            table += "\nTo let Mainstay do more:\n";
        }
        for (change, workloads) in changes {
            let _ = writeln!(table, "  {}: {}", join_names(&workloads), line(change));
        }
        if !self.left_out.is_empty() {
            table += "\nLeft out:\n";
        }
        for (reason, names) in &self.left_out {
            let _ = writeln!(
                table,
                "  {}: {}",
                names.iter().map(|name| line(name)).collect::<Vec<_>>().join(", "),
                line(reason)
            );
        }
        if self.has_findings() && self.resources.is_empty() {
            table += "\nNothing is printed. --include-existing also prints the policies that exist.\n";
        }
        table
    }
}
