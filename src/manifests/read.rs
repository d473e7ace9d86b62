//! Reads YAML and JSON as kubectl does, with the line of every field.

use std::{collections::BTreeMap, fmt, iter::successors};

use mainstay_apiserver::without_nulls;
use mainstay_core::yaml::{self, MOST_DEPTH, MOST_NODES};
use mainstay_resources::{Network, NodeHealthPolicy};
use serde::{
    Deserialize, Deserializer,
    de::{self, MapAccess, SeqAccess, Visitor, value::SeqAccessDeserializer},
};
use serde_json::{Map, Number, Value};
use serde_saphyr::{Spanned, options::DuplicateKeyPolicy};

#[derive(Clone, Debug, Default)]
pub struct Document {
    pub value: Value,
    places: BTreeMap<String, u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyntaxError {
    pub line: Option<u64>,
    pub message: String,
}

/// The documents of a file, up to the first syntax error. The items of a `List` are documents of their own.
pub fn documents(text: &str) -> (Vec<Document>, Option<SyntaxError>) {
    documents_within(text, MOST_NODES, DuplicateKeyPolicy::Error)
}

/// The same for what a chart has rendered: there a key may occur twice, and Helm takes the last.
pub fn rendered_documents(text: &str) -> (Vec<Document>, Option<SyntaxError>) {
    documents_within(text, MOST_NODES, DuplicateKeyPolicy::LastWins)
}

/// Why a text is beyond the limits of a document, or no YAML, for readers that have none of their own.
pub fn check_limits(text: &str) -> Result<(), String> {
    if !text.trim_start().starts_with(['{', '[']) {
        return documents(text).1.map_or(Ok(()), |error| Err(error.message));
    }
    // Reading JSON as YAML would take a hundred times as long.
    let (mut values, mut depth, mut in_text, mut bytes) = (0, 0_usize, false, text.bytes());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => in_text = !in_text,
            b'\\' => drop(bytes.next()),
            _ if in_text => {}
            b'[' | b'{' => (values, depth) = (if depth == 0 { 1 } else { values + 1 }, depth + 1),
            b']' | b'}' => depth = depth.saturating_sub(1),
            b',' => values += 1,
            _ => {}
        }
        if values > MOST_NODES || depth > MOST_DEPTH {
            return Err(yaml::describe_limits(MOST_NODES));
        }
    }
    Ok(())
}

/// The readable policies of a YAML text.
pub fn policies(text: &str) -> Vec<NodeHealthPolicy> {
    objects(text, "NodeHealthPolicy")
}

/// The readable networks of a YAML text, by name.
pub fn networks(text: &str) -> BTreeMap<String, Network> {
    objects::<Network>(text, "Network")
        .into_iter()
        .filter_map(|of| Some((of.metadata.name.clone()?, of)))
        .collect()
}

/// The readable objects of one kind in a YAML text.
pub fn objects<T: de::DeserializeOwned>(text: &str, kind: &str) -> Vec<T> {
    let documents = documents(text).0.into_iter().map(|document| without_nulls(document.value));
    documents
        .filter(|value: &Value| value["kind"] == kind)
        .filter_map(|value| serde_json::from_value(value).ok())
        .collect()
}

fn documents_within(
    text: &str,
    most_nodes: usize,
    twice: DuplicateKeyPolicy,
) -> (Vec<Document>, Option<SyntaxError>) {
    let mut reader = text.as_bytes();
    let mut documents = Vec::new();
    // A value takes two bytes at least.
    if text.len() > 2 * most_nodes
        && let Err(message) = yaml::check_size(text, most_nodes)
    {
        return (documents, Some(SyntaxError { line: None, message }));
    }
    let options = yaml::build_options(text, most_nodes, twice);
    for read in serde_saphyr::read_with_options::<_, Node>(&mut reader, options) {
        match read {
            Ok(node) => node.unfold(&mut documents),
            Err(error) => {
                let line = error.location().map(|at| at.line());
                let message = describe_error(error.without_snippet(), most_nodes);
                return (documents, Some(SyntaxError { line, message }));
            }
        }
    }
    (documents, None)
}

/// The parser's own advice is for programmers who call it.
fn describe_error(error: &serde_saphyr::Error, most_nodes: usize) -> String {
    if let serde_saphyr::Error::DuplicateMappingKey { key, .. } = error {
        let key = key.as_ref().map_or_else(|| "a key".into(), |key| format!("the key `{key}`"));
        return format!("not YAML: {key} occurs twice: remove one, or put `---` between two objects");
    }
    if yaml::is_beyond_limits(error) { yaml::describe_limits(most_nodes) } else { format!("not YAML: {error}") }
}

impl Document {
    /// The line of a field, or of its nearest parent in the file. Elements of a list are found by index (`spec.rules[2]`)
    /// and by name (`spec.rules[slow]`).
    pub fn line(&self, path: &str) -> Option<u64> {
        let mut outwards = successors(Some(path), |path| Some(&path[..path.rfind(['.', '['])?])).chain([""]);
        outwards.find_map(|path| self.places.get(path)).copied()
    }
}

/// A YAML node and its first line.
struct Node {
    line: u64,
    content: Content,
}

enum Content {
    Leaf(Value),
    List(Vec<Node>),
    Map(Vec<(Key, Node)>),
}

/// The key of a map: always text, as in JSON.
struct Key {
    line: u64,
    text: String,
}

impl Node {
    fn unfold(mut self, documents: &mut Vec<Document>) {
        if let Content::Map(entries) = &mut self.content
            && entries.iter().any(|(key, node)| key.text == "kind" && node.is("List"))
            && let Some((_, Self { content: Content::List(items), .. })) =
                entries.iter_mut().find(|(key, _)| key.text == "items")
        {
            for item in std::mem::take(items) {
                item.unfold(documents);
            }
            return;
        }
        let mut places = BTreeMap::new();
        let value = self.place("", &mut places);
        documents.push(Document { value, places });
    }

    fn is(&self, text: &str) -> bool {
        matches!(&self.content, Content::Leaf(Value::String(own)) if own == text)
    }

    /// Returns the value of this node, and adds the line of every path below it to `places`.
    fn place(self, path: &str, places: &mut BTreeMap<String, u64>) -> Value {
        places.entry(path.to_owned()).or_insert(self.line);
        match self.content {
            Content::Leaf(value) => value,
            Content::List(nodes) => {
                let mut items = Vec::new();
                for (index, node) in nodes.into_iter().enumerate() {
                    if let Some(name) = node.name() {
                        // Messages may refer to elements by name. Only the last list in a path is indexed so.
                        node.name_places(&format!("{path}[{name}]"), places);
                    }
                    items.push(node.place(&format!("{path}[{index}]"), places));
                }
                Value::Array(items)
            }
            Content::Map(entries) => {
                let mut map = Map::new();
                // The largest part of what `kubectl get` prints, and nothing in it can be wrong.
                let entries = entries.into_iter().filter(|(key, _)| key.text != "managedFields");
                for (key, node) in entries {
                    let path = if path.is_empty() { key.text.clone() } else { format!("{path}.{}", key.text) };
                    places.insert(path.clone(), key.line);
                    map.insert(key.text, node.place(&path, places));
                }
                Value::Object(map)
            }
        }
    }

    fn name(&self) -> Option<&str> {
        let Content::Map(entries) = &self.content else { return None };
        entries.iter().find_map(|(key, node)| match &node.content {
            Content::Leaf(Value::String(name)) if key.text == "name" => Some(name.as_str()),
            _ => None,
        })
    }

    fn name_places(&self, path: &str, places: &mut BTreeMap<String, u64>) {
        places.entry(path.to_owned()).or_insert(self.line);
        if let Content::Map(entries) = &self.content {
            for (key, _) in entries {
                places.entry(format!("{path}.{}", key.text)).or_insert(key.line);
            }
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<Content>::deserialize(deserializer)?;
        Ok(Self { line: spanned.referenced.line(), content: spanned.value })
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<Content>::deserialize(deserializer)?;
        let text = match spanned.value {
            Content::Leaf(Value::String(text)) => text,
            Content::Leaf(value) => value.to_string(),
            Content::List(_) | Content::Map(_) => return Err(de::Error::custom("a key must be a scalar")),
        };
        Ok(Self { line: spanned.referenced.line(), text })
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ContentVisitor)
    }
}

struct ContentVisitor;

impl<'de> Visitor<'de> for ContentVisitor {
    type Value = Content;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("YAML that JSON can represent")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Content, E> {
        Ok(Content::Leaf(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Content, E> {
        Ok(Content::Leaf(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Content, E> {
        Ok(Content::Leaf(value.into()))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Content, E> {
        let number = Number::from_f64(value).ok_or_else(|| E::custom("JSON has no such number"))?;
        Ok(Content::Leaf(Value::Number(number)))
    }

    fn visit_str<E>(self, value: &str) -> Result<Content, E> {
        Ok(Content::Leaf(value.into()))
    }

    fn visit_unit<E>(self) -> Result<Content, E> {
        Ok(Content::Leaf(Value::Null))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<Content, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(seq)).map(Content::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Content, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            entries.push(entry);
        }
        Ok(Content::Map(entries))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLICY: &str = "\
kind: A
spec:
  rules:
  - {name: slow,
     above: 3}
  - name: other
    clear:
      below: 2s   # a comment
---
{\"kind\": \"B\",
 \"spec\": {\"on\": yes, off: \"no\"}}
";

    #[test]
    fn aliases_repeat_the_text_of_their_anchor() {
        let long = "x".repeat(500);
        let (documents, error) = documents(&format!("a: &text {long}\nb: *text\nc: *text\n"));
        assert_eq!(error, None);
        assert_eq!(documents[0].value["c"], long);
    }

    #[test]
    fn line_of_a_field_is_that_of_its_key() {
        let (documents, error) = documents(POLICY);
        assert_eq!(error, None);
        let line = |path: &str| documents[0].line(path);
        assert_eq!(line("kind"), Some(1));
        assert_eq!(line("spec.rules[0].above"), Some(5));
        assert_eq!(line("spec.rules[slow].above"), Some(5));
        assert_eq!(line("spec.rules[1].clear.below"), Some(8));
        assert_eq!(line("spec.rules[other].clear"), Some(7));
        assert_eq!(line("spec.rules[1].signal"), Some(6), "the nearest parent");
        assert_eq!(documents[1].line("spec"), Some(11));
    }

    #[test]
    fn yaml_1_1_booleans_are_read_as_by_kubectl() {
        let (documents, _) = documents(POLICY);
        assert_eq!(documents[1].value, serde_json::json!({"kind": "B", "spec": {"on": true, "false": "no"}}));
    }

    #[test]
    fn syntax_error_has_a_line_and_keeps_earlier_documents() {
        let (documents, error) = documents("a: 1\n---\nb: [1\nc: 2\n");
        assert_eq!(documents.len(), 1);
        assert!(error.is_some_and(|error| error.line.is_some_and(|line| line >= 3)));
        let (_, error) = super::documents("a: 1\na: 2\n");
        assert_eq!(error.and_then(|error| error.line), Some(2), "a key may occur only once");
    }

    #[test]
    fn document_beyond_a_limit_is_refused_with_the_limit() {
        let nested = |depth| {
            let text = format!("{}{}", "[".repeat(depth), "]".repeat(depth));
            // The stack of a main thread, where commands run: that of a test is too small in a debug build.
            let thread = std::thread::Builder::new().stack_size(8 << 20);
            thread.spawn(move || documents(&text).1).unwrap().join().unwrap()
        };
        assert_eq!(nested(MOST_DEPTH), None);
        for depth in [MOST_DEPTH + 1, 5_000] {
            let error = nested(depth).unwrap();
            assert_eq!(
                error.message,
                "too large: a document may have 3000000 values, nested 64 deep; its aliases may repeat 50000, and 8 for each byte"
            );
        }
        let repeating = format!("a: &a [{}]\nb: [{}]", "x,".repeat(1_000), "*a,".repeat(90));
        assert!(documents(&repeating).1.unwrap().message.contains("its aliases may repeat"));
        // A lower limit, because millions of values take too long in a debug build. The list itself is a value.
        assert_eq!(documents_within(&"- 1\n".repeat(99), 100, DuplicateKeyPolicy::Error).1, None);
        let error = documents_within(&"- 1\n".repeat(100), 100, DuplicateKeyPolicy::Error).1.unwrap();
        assert!(error.message.starts_with("too large: a document may have 100 values"), "{error:?}");
    }

    #[test]
    fn check_of_an_empty_file_warns() {
        for text in ["", "\n", "# a comment\n", "---\n---\n"] {
            let report = crate::check::check(&[("-".into(), text.into())], None).to_string();
            assert!(report.starts_with("stdin: warning: it is empty: nothing was checked"), "{text:?}: {report}");
        }
    }
}
