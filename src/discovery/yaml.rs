//! Prints resources as a person would write them, with a comment on each guess. No YAML library writes comments.

use std::fmt::Write as _;

use itertools::Itertools as _;
use mainstay_core::signal::text::line;
use serde_json::{Value, json};

use super::{Proposal, objects::describe_object};

/// What YAML 1.1, and so kubectl, would not read as text.
const NOT_TEXT: [&str; 9] = ["true", "false", "yes", "no", "on", "off", "y", "n", "null"];

#[derive(Debug)]
pub(crate) struct Resource {
    /// The comment above it.
    pub about: String,
    pub object: Value,
    /// Those of its spec, in their order.
    lines: Vec<String>,
}

fn format_comment(guess: Option<&str>) -> String {
    guess.map_or_default(|from| format!("  # guess: {}", line(from)))
}

/// In flow style. JSON is YAML, so whatever is not plainly a word is written as JSON.
fn format_value(value: &Value) -> String {
    match value {
        Value::String(text) => {
            let is_word = text.starts_with(|first: char| first.is_ascii_alphabetic())
                && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_./".contains(letter))
                && !NOT_TEXT.contains(&text.to_ascii_lowercase().as_str());
            let is_duration =
                text.ends_with(char::is_alphabetic) && text.parse::<mainstay_resources::Duration>().is_ok();
            if is_word || is_duration { text.clone() } else { value.to_string() }
        }
        Value::Array(all) => format!("[{}]", all.iter().map(format_value).join(", ")),
        Value::Object(fields) => {
            let mut fields: Vec<_> = fields.iter().collect();
            fields.sort_by_key(|(name, _)| {
                !["name", "network", "policy", "port", "matchLabels", "reroute", "restart"]
                    .contains(&name.as_str())
            });
            let field =
                |(name, value): (&String, _)| format!("{}: {}", format_value(&json!(name)), format_value(value));
            format!("{{{}}}", fields.into_iter().map(field).join(", "))
        }
        other => other.to_string(),
    }
}

pub(crate) fn format_documents(objects: &[(&str, Value)]) -> String {
    objects.iter().map(|(about, object)| format_document(about, object)).join("---\n")
}

/// Any object, below a comment unless that is empty.
pub(crate) fn format_document(about: &str, object: &Value) -> String {
    let comment = (!about.is_empty()).then(|| format!("# {about}"));
    comment.into_iter().chain(format_block(object, 0)).map(|line| line + "\n").collect()
}

/// Whether a literal block keeps this text as it is.
fn is_plain_file(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_graphic())
        && text.ends_with('\n')
        && !text.ends_with("\n\n")
        && !text.contains(" \n")
        && text.bytes().all(|byte| byte.is_ascii_graphic() || b" \n".contains(&byte))
}

/// The lines of a list or an object. What fits into one is in flow style.
fn format_block(value: &Value, indent: usize) -> Vec<String> {
    const WIDTH: usize = 120;
    const FIRST: [&str; 8] = ["apiVersion", "kind", "metadata", "name", "network", "image", "command", "args"];
    let inline = |start: &str, value: &Value| {
        let written = format!("{start} {}", format_value(value));
        let has_parts = value.get(0).is_some() || value.as_object().is_some_and(|fields| !fields.is_empty());
        (!has_parts || indent + written.len() <= WIDTH).then(|| vec![written])
    };
    let inline_or_literal = |start: &str, value: &Value| {
        let file = value.as_str().filter(|text| is_plain_file(text));
        let lines = file.map(|text| text.lines().map(|line| format!("  {line}").trim_end().to_owned()));
        lines
            .map(|lines| [format!("{start} |")].into_iter().chain(lines).collect())
            .or_else(|| inline(start, value))
    };
    let mut fields: Vec<_> = value.as_object().into_iter().flatten().collect();
    fields.sort_by_key(|(name, _)| (FIRST.iter().position(|first| first == name).unwrap_or(FIRST.len()), *name));
    let of_fields = fields.into_iter().flat_map(|(name, field)| {
        let (start, inner) = (format_value(&json!(name)) + ":", if field.is_array() { "" } else { "  " });
        inline_or_literal(&start, field).unwrap_or_else(|| {
            let lines = format_block(field, indent + inner.len()).into_iter();
            [start].into_iter().chain(lines.map(|line| format!("{inner}{line}"))).collect()
        })
    });
    let of_items = value.as_array().into_iter().flatten().flat_map(|item| {
        inline("-", item).unwrap_or_else(|| {
            format_block(item, indent + 2)
                .into_iter()
                .enumerate()
                .map(|(at, line)| format!("{} {line}", if at == 0 { '-' } else { ' ' }))
                .collect()
        })
    });
    of_fields.chain(of_items).collect()
}

impl Resource {
    pub fn new(kind: &str, namespace: &str, name: &str) -> Self {
        let object = describe_object(kind, namespace, name, json!({"spec": {}}));
        Self { about: String::new(), object, lines: Vec::new() }
    }

    /// For an object that is complete.
    pub fn of(about: String, object: Value) -> Self {
        Self { about, lines: format_block(&object["spec"], 2), object }
    }

    pub fn set(&mut self, field: &str, value: Value, guess: Option<&str>) {
        self.lines.push(format!("{field}: {}{}", format_value(&value), format_comment(guess)));
        self.object["spec"][field] = value;
    }

    /// Adds to a list. No other field may be set between its items.
    pub fn push(&mut self, field: &str, item: Value, guess: Option<&str>) {
        let written = format!("- {}{}", format_value(&item), format_comment(guess));
        self.push_lines(field, item, vec![written]);
    }

    /// The same for an item that may need several lines.
    pub fn push_block(&mut self, field: &str, item: Value) {
        let lines = format_block(&json!([item]), 2);
        self.push_lines(field, item, lines);
    }

    fn push_lines(&mut self, field: &str, item: Value, lines: Vec<String>) {
        if let Some(list) = self.object["spec"][field].as_array_mut() {
            list.push(item);
        } else {
            self.lines.push(format!("{field}:"));
            self.object["spec"][field] = json!([item]);
        }
        self.lines.extend(lines);
    }

    pub fn remark(&mut self, remark: &str) {
        self.lines.push(format!("# {}", line(remark)));
    }
}

impl Proposal {
    pub fn format_yaml(&self) -> String {
        let documents = self.resources.iter().map(|Resource { about, object, lines }| {
            let mut document = if about.is_empty() { String::new() } else { format!("# {}\n", line(about)) };
            for field in ["apiVersion", "kind", "metadata"] {
                let _ = writeln!(document, "{field}: {}", format_value(&object[field]));
            }
            document + "spec:\n  " + &lines.join("\n  ") + "\n"
        });
        documents.collect::<Vec<_>>().join("---\n")
    }

    /// The same as a `List`, without comments.
    pub fn to_list(&self) -> Value {
        json!({"apiVersion": "v1", "kind": "List", "items": self.resources.iter().map(|of| &of.object).collect::<Vec<_>>()})
    }
}
