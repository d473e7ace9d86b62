//! Random keys, in the forms in which nodes and providers quote them.

use serde_json::{Value, json};

/// How many forms [`Key::spell`] has.
pub const FORMS: usize = 10;

pub struct Key(String);

impl Key {
    /// 32 characters, like the keys of most providers: hexadecimal, or letters and digits.
    pub fn new(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut draw = |_| if seed.is_multiple_of(2) { random.digit(16) } else { random.alphanumeric() };
        Self((0..31).map(&mut draw).chain(['7']).collect())
    }

    pub fn spell(&self, form: usize) -> String {
        let (key, short) = (&self.0, &self.0[..10]);
        match form % FORMS {
            0 => key.clone(),
            1 => format!("Post https://eth.example.org/v2/{key}: EOF"),
            2 => format!("wss://eth.example.org/{short}"),
            3 => format!("https://{short}.eth.example.org"),
            4 => format!("lookup {short}.example.org: no such host"),
            5 => format!("postgres://node:{short}@db:5432"),
            6 => format!("/rpc?apikey={short}"),
            7 => format!("Authorization: Bearer {short}"),
            8 => format!("password={short}"),
            // Across the place where a text is cut.
            _ => format!("{}{key}", "- ".repeat(80)),
        }
    }

    /// Fails if the text has the beginning of the key, in any letter case.
    #[track_caller]
    pub fn assert_absent(&self, text: &str, place: &str) {
        let text = text.to_ascii_lowercase();
        if let Some(at) = text.find(&self.0[..8].to_ascii_lowercase()) {
            let around =
                &text[text.floor_char_boundary(at.saturating_sub(200))..text.floor_char_boundary(at + 60)];
            panic!("{place} has the key: {around}");
        }
    }
}

/// The answers with a status and a body that quote `text` as an error.
pub fn list_errors(text: &str) -> Vec<(u16, String)> {
    let bodies = [
        json!({"jsonrpc": "2.0", "id": 1, "error": {"code": -32000, "message": text}}).to_string(),
        json!({"jsonrpc": "2.0", "id": 1, "error": {"code": -32603, "message": "failed", "data": text}})
            .to_string(),
        json!({"status": "error", "error": text, "message": text}).to_string(),
        json!({"result": text}).to_string(),
        text.to_owned(),
    ];
    bodies.into_iter().flat_map(|body| [(200, body.clone()), (500, body)]).collect()
}

/// Copies of a JSON document or a page of metrics, each with `text` in another field or label.
pub fn list_variants(answer: &str, mut text: impl FnMut() -> String) -> Vec<String> {
    let Ok(document) = serde_json::from_str::<Value>(answer) else {
        let ends = answer.match_indices("=\"").map(|(at, _)| &answer[..at]);
        let labels: std::collections::BTreeSet<_> =
            ends.filter_map(|before| before.rsplit(['{', ',']).next()).collect();
        let replace = |label: &str| {
            let (start, text) = (format!("{label}=\""), text());
            let mut parts = answer.split(&start);
            let first = parts.next().unwrap_or_default().to_owned();
            parts.fold(first, |page, part| format!("{page}{start}{text}{}", &part[part.find('"').unwrap_or(0)..]))
        };
        return labels.into_iter().map(replace).collect();
    };
    let replace = |pointer: String| {
        let mut copy = document.clone();
        *copy.pointer_mut(&pointer).expect("a field of the document") = text().into();
        copy.to_string()
    };
    list_fields(&document, String::new()).into_iter().map(replace).collect()
}

/// Of a list, only those of the first item.
fn list_fields(value: &Value, pointer: String) -> Vec<String> {
    let below = |name: &str, value| {
        list_fields(value, format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")))
    };
    match value {
        Value::Object(fields) => fields.iter().flat_map(|(name, value)| below(name, value)).collect(),
        Value::Array(items) if !items.is_empty() => below("0", &items[0]),
        _ => vec![pointer],
    }
}
