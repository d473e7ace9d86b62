//! The entries of a file in TOML, YAML or JSON. It is no parser of these: many such files are templates that a script
//! completes, and an entry has to be found also in one that a parser would refuse.

/// Deeper entries are named as if they were at this depth, so that time and memory grow only with the size of the file.
const MOST_LEVELS: usize = 8;
/// Longer ones, in bytes, are data and no names of settings.
const LONGEST_KEY: usize = 128;

/// Gets the keys that lead to a value, and that value.
pub(super) type Visit<'a> = &'a mut dyn FnMut(&[&str], &str);

pub(super) fn read_entries(file: &str, visit: Visit<'_>) {
    let file = file.trim_start_matches('\u{feff}');
    if is_object(file.trim_start()) {
        return read_braces(file, Vec::new(), visit);
    }
    // The keys above the line, each with its indentation.
    let (mut section, mut parents) = (None, Vec::<(usize, &str)>::new());
    for whole in file.split(['\n', '\r']) {
        let line = whole.trim_start_matches([' ', '\t', '-']);
        let indent = whole.len() - line.len();
        if line.is_empty() || line.starts_with(['#', ']']) {
            continue;
        }
        if line.starts_with('[') {
            (section, parents) = (line.split(']').next().filter(|name| name.len() <= LONGEST_KEY), Vec::new());
            continue;
        }
        // A line without a key is an item of the list before it.
        let (key, value) = split_entry(line).map_or((None, line), |(key, value)| (Some(key), value));
        if let Some(key) = key {
            // Indentation means nothing in TOML.
            let is_toml = line[key.len()..].starts_with('=');
            parents.retain(|(depth, _)| *depth < indent && !is_toml);
            parents.truncate(MOST_LEVELS);
            parents.push((indent, key));
        }
        let path: Vec<_> = section.into_iter().chain(parents.iter().map(|(_, key)| *key)).collect();
        if is_object(value.trim_start()) {
            read_braces(value, path, visit);
        } else if !path.is_empty() {
            visit(&path, read_value(value));
        }
    }
}

/// Two braces begin a placeholder.
fn is_object(text: &str) -> bool {
    text.starts_with('{') && !text.starts_with("{{")
}

/// A colon within an address or a path ends no key.
fn split_entry(line: &str) -> Option<(&str, &str)> {
    let (key, value) = line.split_once(['=', ':'])?;
    let is_key = !value.starts_with("//") && !key.starts_with('/') && key.matches('"').count() % 2 == 0;
    (is_key && key.len() <= LONGEST_KEY).then_some((key, value))
}

fn read_value(written: &str) -> &str {
    let written = written.trim();
    let (quoted, rest) = split_quoted(written).unwrap_or(("", ","));
    if rest.trim_start().starts_with('#') {
        return quoted;
    }
    written.split('#').next().unwrap_or(written).trim_matches([' ', '\t', '"', '\'', ','])
}

/// The text within the quotes at the start, and what follows them.
fn split_quoted(text: &str) -> Option<(&str, &str)> {
    let quote = text.chars().next().filter(|first| matches!(first, '"' | '\''))?;
    let mut is_escaped = false;
    let ends = |letter| {
        let is_end = letter == quote && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_end
    };
    Some(text[1..].split_once(ends).unwrap_or((&text[1..], "")))
}

/// JSON, the flow style of YAML and the inline tables of TOML.
fn read_braces<'a>(mut rest: &'a str, mut path: Vec<&'a str>, visit: Visit<'_>) {
    // The length of the path at each open brace.
    let mut open = Vec::new();
    while let Some(first) = rest.chars().next() {
        let is_separator = |letter: char| letter.is_whitespace() || "{}[],=".contains(letter);
        if is_separator(first) || first == ':' {
            match first {
                '{' => open.push(path.len().min(MOST_LEVELS)),
                '}' => path.truncate(open.pop().unwrap_or(0)),
                _ => {}
            }
            rest = &rest[first.len_utf8()..];
        } else if first == '#' || rest.starts_with("//") {
            rest = rest.split_once('\n').map_or("", |(_, next)| next);
        } else {
            let bare = || rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
            let (word, after) = split_quoted(rest).unwrap_or_else(bare);
            rest = after.trim_start();
            let is_key = rest.starts_with([':', '=']) || (word.ends_with(':') && first != '"');
            if is_key {
                path.truncate(open.last().copied().unwrap_or(0));
                path.push(if word.len() <= LONGEST_KEY { word } else { "data" });
            } else if !path.is_empty() {
                visit(&path, word);
            }
        }
    }
}
