//! PURE. The metrics that the `work` of a client names.

use mainstay_core::policy::{LabelValue, MetricQuery, WorkMetrics};
use serde_json::json;

use super::Node;

pub(super) fn format_line(metric: &str, labels: &[(String, String)], value: &impl std::fmt::Display) -> String {
    let labels: Vec<_> = labels.iter().map(|(name, value)| format!("{name}={}", json!(value))).collect();
    format!("{metric}{{{}}} {value}\n", labels.join(","))
}

/// A series by which the query has this value.
fn write_series(
    node: &Node,
    query: &MetricQuery,
    mut labels: Vec<(String, String)>,
    value: u64,
) -> Option<String> {
    let term = query.0.first().filter(|term| term.equals.is_none() || value > 0)?;
    for (label, wanted) in &term.labels {
        match wanted {
            LabelValue::Text(text) => labels.push((label.clone(), text.clone())),
            LabelValue::SameAs(other) => {
                labels.extend([label, other].map(|name| (name.clone(), node.name.clone())));
            }
        }
    }
    Some(format_line(&term.metric, &labels, &term.equals.map_or(value, u64::from)))
}

pub(super) fn list_lines(node: &Node, work: &WorkMetrics) -> Vec<String> {
    let (symptoms, block_time) = (&node.symptoms, node.chain.block_time);
    let last = symptoms.last_duty.unwrap_or(node.head).max(symptoms.started_at);
    let blocks_per_duty = (work.longest_pause(block_time) / 2 / block_time).max(1);
    let count = last / blocks_per_duty - symptoms.started_at / blocks_per_duty;
    let age = symptoms.last_duty.map_or(1, |_| node.now.duration_since(node.time(last)).as_secs().unsigned_abs());
    let (threshold, members) = symptoms.quorum.clone().unwrap_or_default();
    let lacks_quorum =
        members.iter().filter(|(name, takes_part)| *takes_part || *name == node.name).count() < threshold;
    let mut values = vec![
        (&work.head, node.head),
        (&work.threshold, threshold as u64),
        (&work.beacon_node_fails, u64::from(node.peers() == 0)),
        (&work.unready, u64::from(symptoms.is_unready || lacks_quorum)),
    ];
    for counter in &work.counters {
        values.extend([
            (&counter.value, if counter.is_age { age } else { count }),
            (&counter.duties, u64::from(!symptoms.lacks_key)),
            (&counter.progress, node.head),
        ]);
    }
    let mut lines: Vec<_> =
        values.into_iter().filter_map(|(query, value)| write_series(node, query, Vec::new(), value)).collect();
    for (name, takes_part) in members {
        let labels = vec![(work.member_label.clone(), name), (work.own_label.clone(), node.name.clone())];
        lines.extend(
            work.members.iter().filter_map(|query| write_series(node, query, labels.clone(), takes_part.into())),
        );
    }
    lines
}
