//! PURE. Representations of objects: tables, which `kubectl get` requests, and metadata only.

use std::borrow::Cow;

use jiff::Timestamp;
use jsonpath_rust::JsonPath as _;
use serde_json::{Value, json};

use super::{
    fields::{is_ending, items_of, text},
    kinds::{Kind, PODS},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Whole,
    Metadata,
    Table,
}

impl Form {
    /// The first known form in the header `Accept`.
    pub fn of(accept: &str) -> Self {
        let known = |part: &str| {
            let part = part.to_ascii_lowercase();
            match part.split(';').find_map(|word| word.trim().strip_prefix("as=")) {
                Some("table") => Some(Self::Table),
                Some("partialobjectmetadata" | "partialobjectmetadatalist") => Some(Self::Metadata),
                Some(_) => None,
                None => part.contains("json").then_some(Self::Whole),
            }
        };
        accept.split(',').find_map(known).unwrap_or(Self::Whole)
    }

    /// One object in this form. `head`: whether a table has its column definitions.
    pub fn render<'a>(self, kind: &Kind, object: &'a Value, head: bool, now: Timestamp) -> Cow<'a, Value> {
        match self {
            Self::Whole => Cow::Borrowed(object),
            Self::Metadata => Cow::Owned(metadata(object)),
            Self::Table => {
                let version = json!({"resourceVersion": object["metadata"]["resourceVersion"]});
                Cow::Owned(table(kind, [object].into_iter(), (&version, head), now))
            }
        }
    }
}

/// An object without spec and status.
pub(super) fn metadata(object: &Value) -> Value {
    json!({"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": object["metadata"]})
}

/// A table of objects. In a watch, only the first one has column definitions.
pub(super) fn table<'a>(
    kind: &Kind,
    objects: impl Iterator<Item = &'a Value>,
    (list, head): (&Value, bool),
    now: Timestamp,
) -> Value {
    let columns = columns(kind);
    let rows: Vec<_> = objects
        .map(|object| {
            let cells: Vec<_> = columns.iter().map(|column| column.cell(object, now)).collect();
            json!({"cells": cells, "object": metadata(object)})
        })
        .collect();
    let head: Vec<_> = columns.iter().filter(|_| head).map(|column| &column.head).collect();
    json!({"kind": "Table", "apiVersion": "meta.k8s.io/v1", "metadata": list, "columnDefinitions": head, "rows": rows})
}

struct Column {
    head: Value,
    cell: Cell,
}

enum Cell {
    Path(String),
    Age(String),
    Of(fn(&Value) -> Value),
}

fn columns(kind: &Kind) -> Vec<Column> {
    let column = |name: &str, kind: &str, cell| Column {
        head: json!({"name": name, "type": kind, "format": if name == "Name" { "name" } else { "" },
            "description": "", "priority": 0}),
        cell,
    };
    let created = || Cell::Age("$.metadata.creationTimestamp".into());
    if kind.is("events") {
        return vec![
            column("Last Seen", "string", created()),
            column("Type", "string", Cell::Path("$.type".into())),
            column("Reason", "string", Cell::Path("$.reason".into())),
            column("Object", "string", Cell::Of(involved)),
            column("Message", "string", Cell::Path("$.message".into())),
        ];
    }
    let mut columns = vec![column("Name", "string", Cell::Path("$.metadata.name".into()))];
    let own = kind.definition.as_ref().map_or_default(|definition| definition.columns.as_slice());
    for own in own {
        let path = format!("${}", text(&own["jsonPath"]));
        let cell = if own["type"] == "date" { Cell::Age(path) } else { Cell::Path(path) };
        let mut column = column(text(&own["name"]), text(&own["type"]), cell);
        column.head["priority"] = json!(own["priority"].as_i64().unwrap_or(0));
        columns.push(column);
    }
    if kind.is(PODS) {
        columns.push(column("Ready", "string", Cell::Of(ready)));
        columns.push(column("Status", "string", Cell::Of(phase)));
        columns.push(column("Restarts", "string", Cell::Of(restarts)));
    }
    if kind.is_scaled() {
        columns.push(column("Ready", "string", Cell::Of(replicas)));
    }
    if own.is_empty() {
        columns.push(column("Age", "string", created()));
    }
    columns
}

impl Column {
    fn cell(&self, object: &Value, now: Timestamp) -> Value {
        let first = |path: &str| {
            let found = object.query(path).unwrap_or_default();
            // Several values are joined as kubectl does.
            match found.as_slice() {
                [] => Value::Null,
                [one] => (*one).clone(),
                more => json!(more.iter().map(|value| plain(value)).collect::<Vec<_>>().join(" ")),
            }
        };
        match &self.cell {
            Cell::Path(path) => first(path),
            Cell::Of(read) => read(object),
            Cell::Age(path) => match first(path).as_str().and_then(|at| at.parse::<Timestamp>().ok()) {
                Some(at) => json!(age(now.as_second() - at.as_second())),
                None => json!("<unknown>"),
            },
        }
    }
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn ready(pod: &Value) -> Value {
    let all = items_of(&pod["spec"]["containers"]).count();
    let ready = items_of(&pod["status"]["containerStatuses"]).filter(|container| container["ready"] == true);
    json!(format!("{}/{all}", ready.count()))
}

fn replicas(workload: &Value) -> Value {
    let count = |value: &Value| value.as_u64().unwrap_or(0);
    json!(format!("{}/{}", count(&workload["status"]["readyReplicas"]), count(&workload["spec"]["replicas"])))
}

fn involved(event: &Value) -> Value {
    let text = |field: &str| event["involvedObject"][field].as_str().unwrap_or_default();
    json!(format!("{}/{}", text("kind").to_lowercase(), text("name")))
}

fn phase(pod: &Value) -> Value {
    if is_ending(pod) { json!("Terminating") } else { pod["status"]["phase"].clone() }
}

fn restarts(pod: &Value) -> Value {
    let containers = items_of(&pod["status"]["containerStatuses"]);
    json!(containers.filter_map(|container| container["restartCount"].as_u64()).sum::<u64>().to_string())
}

/// The format of `duration.HumanDuration` in Kubernetes.
fn age(seconds: i64) -> String {
    let (minutes, hours, days) = (seconds / 60, seconds / 3_600, seconds / 86_400);
    let both = |large: i64, unit: &str, small: i64, other: &str| match small {
        0 => format!("{large}{unit}"),
        _ => format!("{large}{unit}{small}{other}"),
    };
    match seconds {
        ..0 => "<invalid>".into(),
        0..120 => format!("{seconds}s"),
        120..600 => both(minutes, "m", seconds % 60, "s"),
        600..10_800 => format!("{minutes}m"),
        10_800..28_800 => both(hours, "h", minutes % 60, "m"),
        28_800..172_800 => format!("{hours}h"),
        172_800..691_200 => both(days, "d", hours % 24, "h"),
        _ => format!("{days}d"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_has_the_requested_form() {
        let kubectl =
            "application/json;as=Table;v=v1;g=meta.k8s.io,application/json;as=Table;v=v1beta1,application/json";
        assert_eq!(Form::of(kubectl), Form::Table);
        assert_eq!(Form::of("application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"), Form::Metadata);
        for whole in ["", "*/*", "application/json", "application/json;stream=watch"] {
            assert_eq!(Form::of(whole), Form::Whole, "{whole}");
        }
    }

    #[test]
    fn ages_have_the_format_of_kubectl() {
        let ages = [5, 119, 120, 605, 10_860, 30_000, 180_000, 864_000].map(age);
        assert_eq!(ages, ["5s", "119s", "2m", "10m", "3h1m", "8h", "2d2h", "10d"]);
    }
}
