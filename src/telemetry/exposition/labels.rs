//! The labels of a series.

use std::borrow::Cow;

use super::scan;

/// The text between the braces of a series, already checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Labels<'a>(pub(super) &'a str);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Label<'a> {
    pub name: Cow<'a, str>,
    pub value: Cow<'a, str>,
}

impl<'a> Labels<'a> {
    /// The original text, without the braces.
    pub const fn as_str(&self) -> &'a str {
        self.0
    }

    /// The labels in their order, without a quoted metric name.
    pub fn iter(&self) -> impl Iterator<Item = Label<'a>> + use<'a> {
        self.items().filter_map(|(name, value)| Some(Label { name, value: value? }))
    }

    pub fn get(&self, name: &str) -> Option<Cow<'a, str>> {
        self.iter().find(|label| label.name == name).map(|label| label.value)
    }

    /// The metric name, if it is quoted among the labels.
    pub(super) fn quoted_name(&self) -> Option<Cow<'a, str>> {
        self.items().find_map(|(name, value)| value.is_none().then_some(name))
    }

    fn items(&self) -> impl Iterator<Item = Item<'a>> + use<'a> {
        let (text, mut at) = (self.0, 0);
        std::iter::from_fn(move || {
            let (item, after) = next(text, at)?;
            at = after;
            Some(item)
        })
    }
}

/// The name and the value of a label, or a quoted metric name without a value.
type Item<'a> = (Cow<'a, str>, Option<Cow<'a, str>>);

/// The item at `at`, and the position after it.
fn next(text: &str, at: usize) -> Option<(Item<'_>, usize)> {
    let bytes = text.as_bytes();
    let at = skip(bytes, at);
    let (name, end) = if let Some(end) = scan::quoted(bytes, at) {
        (unescape(&text[at + 1..end - 1]), end)
    } else {
        let end = scan::label(bytes, at)?;
        (Cow::Borrowed(&text[at..end]), end)
    };
    let equal = scan::blanks(bytes, end);
    if bytes.get(equal) != Some(&b'=') {
        return Some(((name, None), end));
    }
    let from = scan::blanks(bytes, equal + 1);
    let to = scan::quoted(bytes, from)?;
    Some(((name, Some(unescape(&text[from + 1..to - 1]))), to))
}

fn skip(bytes: &[u8], mut at: usize) -> usize {
    while matches!(bytes.get(at), Some(b' ' | b'\t' | b',')) {
        at += 1;
    }
    at
}

/// Resolves `\\`, `\"` and `\n`. A backslash before any other character is kept, as in Prometheus.
fn unescape(text: &str) -> Cow<'_, str> {
    if memchr::memchr(b'\\', text.as_bytes()).is_none() {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len());
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        if character != '\\' {
            plain.push(character);
            continue;
        }
        match characters.next() {
            Some('n') => plain.push('\n'),
            Some(same @ ('"' | '\\')) => plain.push(same),
            Some(other) => plain.extend(['\\', other]),
            None => plain.push('\\'),
        }
    }
    Cow::Owned(plain)
}
