//! PURE. The limits of every YAML text that Mainstay reads.

use serde::de::IgnoredAny;
use serde_saphyr::{DuplicateKeyPolicy, Options};

/// Maximum number of values in one document, and how deep they may be nested.
pub const MOST_NODES: usize = 3_000_000;
pub const MOST_DEPTH: usize = 64;
/// The values that aliases may repeat in any text, and for each of its bytes.
const REPEATED: (usize, usize) = (50_000, 8);

/// The documents of a text that is within the limits. They are read as YAML 1.2, in which `n` and `on` are names; manifests
/// are read as kubectl does, with [`build_options`].
pub fn read_documents(text: &str) -> Result<serde_yaml::Deserializer<'_>, String> {
    check_size(text, MOST_NODES).map(|()| serde_yaml::Deserializer::from_str(text))
}

/// Keeps no value, and so refuses a large text long before a reader would. Errors of syntax are left to the reader.
pub fn check_size(text: &str, most_nodes: usize) -> Result<(), String> {
    let (mut bytes, options) = (text.as_bytes(), build_options(text, most_nodes, DuplicateKeyPolicy::LastWins));
    let error = serde_saphyr::read_with_options::<_, IgnoredAny>(&mut bytes, options).find_map(Result::err);
    // After an error of syntax, a more lenient reader may go on into any depth.
    let is_deep = || {
        let mut depths = text.bytes().scan(0_usize, |depth, byte| {
            *depth = (*depth + usize::from(b"[{".contains(&byte))).saturating_sub(b"]}".contains(&byte).into());
            Some(*depth)
        });
        depths.any(|depth| depth > MOST_DEPTH)
    };
    if error.is_some_and(|error| is_beyond_limits(&error) || is_deep()) {
        Err(describe_limits(most_nodes))
    } else {
        Ok(())
    }
}

pub fn build_options(text: &str, most_nodes: usize, twice: DuplicateKeyPolicy) -> Options {
    serde_saphyr::options! {
        duplicate_keys: twice,
        alias_limits: serde_saphyr::alias_limits! {
            max_total_replayed_events: text.len().saturating_mul(REPEATED.1).saturating_add(REPEATED.0),
        },
        budget: serde_saphyr::budget! {
            max_nodes: most_nodes,
            max_events: 2 * most_nodes,
            max_depth: MOST_DEPTH,
            max_documents: most_nodes,
            // An alias repeats the text of its anchor.
            max_total_scalar_bytes: text.len().saturating_mul(16).max(1 << 20),
        },
    }
}

pub fn is_beyond_limits(error: &serde_saphyr::Error) -> bool {
    let error = error.without_snippet().to_string();
    ["budget", "recursion limit", "replay limit"].iter().any(|limit| error.contains(limit))
}

pub fn describe_limits(most_nodes: usize) -> String {
    let (always, per_byte) = REPEATED;
    format!(
        "too large: a document may have {most_nodes} values, nested {MOST_DEPTH} deep; its aliases may repeat {always}, and {per_byte} for each byte"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deep_nesting_is_refused_also_after_an_error_of_syntax() {
        for before in ["", "a: ", "a: [b,\nc]\n---\n", "a: b: c\n---\n"] {
            let text = before.to_owned() + &"[".repeat(200_000);
            assert_eq!(read_documents(&text).err(), Some(describe_limits(MOST_NODES)), "{before}");
        }
        assert_eq!(read_documents("a: [[b]]\n---\nc").map(Iterator::count), Ok(2));
    }
}
