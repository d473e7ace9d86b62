//! The file of `--public-keys`: any list, table or JSON, with keys as hexadecimal digits or in base64. A key that was skipped
//! would never sign again, and one that was taken from a comment may sign elsewhere.

use std::collections::BTreeSet;

use itertools::Itertools as _;
use mainstay_core::{
    client::{has_words, slug},
    encoding::{base64, to_hex},
};
use serde_json::Value;

use super::{Keys, Software};

const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];
const COMMENT_MARKS: [&str; 4] = ["#", "//", "-- ", "REM "];
const BLOCK_COMMENTS: [(&str, &str); 2] = [("/*", "*/"), ("<!--", "-->")];
const ELLIPSES: [&str; 3] = ["..", "\u{2026}", "**"];
/// In a row of a table that has numbers and is no validator.
const SUMMARY_WORDS: [&str; 4] = ["total", "totals", "count", "sum"];

impl Keys {
    pub fn parse(text: &str, software: Software) -> Result<Self, String> {
        let (digits, most) = if software == Software::CometBft { (64, 1) } else { (96, 1_000) };
        // JSON has no comments, and may have all its entries on one line.
        let json = serde_json::from_str::<Value>(text).ok().map(|json| format!("{json:#}"));
        let text = json.clone().unwrap_or_else(|| text.replace("\r\n", "\n").replace('\r', "\n"));
        let (mut keys, mut commented_lines, mut closer) = (BTreeSet::new(), Vec::new(), None);
        let mut after_semicolon = [None, None];
        for (number, line) in (1..).zip(text.lines()) {
            let (content, comment) =
                if json.is_some() { (line.into(), String::new()) } else { split_comment(line, &mut closer) };
            let place = if json.is_some() { String::new() } else { format!("line {number}: ") };
            let found = read_line(&content, digits, keys.len()).map_err(|why| format!("{place}{why}"))?;
            if !found.is_empty() {
                after_semicolon[usize::from(content.trim_start().starts_with(';'))].get_or_insert(number);
            }
            keys.extend(found);
            commented_lines
                .extend(list_words(&comment).any(|word| read_key(word, digits).is_some()).then_some(number));
        }
        if let [Some(_), Some(number)] = after_semicolon {
            return Err(format!(
                "line {number} begins with a semicolon, which may be a comment or an empty column: remove it, or write #"
            ));
        }
        if !(1..=most).contains(&keys.len()) {
            return Err(format!(
                "it has {} keys of {digits} hexadecimal digits outside of comments: write at least one, and at most {most}",
                keys.len()
            ));
        }
        Ok(Self { public: keys.into_iter().collect(), commented_lines, ..Self::default() })
    }

    pub(super) fn write_note(&self) -> String {
        let count = if self.public.len() == 1 { "1 key".into() } else { format!("{} keys", self.public.len()) };
        let lines = self.commented_lines.iter().join(", ");
        let comments = if lines.is_empty() {
            String::new()
        } else {
            format!("; a key in a comment was left out, in line {lines}")
        };
        format!("the group has {count}, and any other key of the validator stops signing with it{comments}")
    }
}

/// Returns the content of a line and its comments. `closer` ends a comment that spans lines.
fn split_comment(line: &str, closer: &mut Option<&'static str>) -> (String, String) {
    let (mut content, mut comment) = (String::new(), String::new());
    let mut rest = line;
    while let Some(letter) = rest.chars().next() {
        if let Some(end) = *closer {
            let (inside, after) = rest.split_once(end).inspect(|_| *closer = None).unwrap_or((rest, ""));
            (comment, rest) = (format!("{comment} {inside}"), after);
            content.push(' ');
        } else if let Some((after, end)) =
            BLOCK_COMMENTS.iter().find_map(|(start, end)| Some((rest.strip_prefix(start)?, *end)))
        {
            (rest, *closer) = (after, Some(end));
        } else if begins_comment(&content, rest) {
            return (content, format!("{comment} {rest}"));
        } else {
            content.push(letter);
            rest = &rest[letter.len_utf8()..];
        }
    }
    (content, comment)
}

fn begins_comment(before: &str, rest: &str) -> bool {
    let Some(after) = COMMENT_MARKS.iter().find_map(|mark| rest.strip_prefix(mark)) else { return false };
    let word = list_words(after).next().unwrap_or_default();
    let is_first = !before.contains(char::is_alphanumeric);
    // Such as `node #1` and `#N/A` in a table, a link, and a key in base64.
    let is_name = rest.starts_with('#') && word.len() < 16 && !after.starts_with(char::is_whitespace);
    let is_inside =
        rest.starts_with(['/', 'R']) && !before.ends_with(char::is_whitespace) && !before.ends_with(SEPARATORS);
    let is_base64 = before.ends_with(['/', '+'])
        || list_words(rest).next().is_some_and(|word| rest.starts_with(word) && base64(word, &mut [0; 32]));
    !is_base64 && (is_first || !(is_name || is_inside))
}

fn list_words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"+/=".contains(letter));
    words
        .flat_map(|word| {
            let is_base64 = base64(word, &mut [0; 32]);
            word.split(move |letter| !is_base64 && "/=".contains(letter))
        })
        .filter(|word| !word.is_empty())
}

fn strip_prefix(word: &str) -> &str {
    word.strip_prefix("0x").or_else(|| word.strip_prefix("0X")).unwrap_or(word)
}

fn is_hex(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn read_key(word: &str, digits: usize) -> Option<String> {
    let mut bytes = [0; 32];
    let key = if base64(word, &mut bytes) { to_hex(&bytes) } else { strip_prefix(word).into() };
    (key.len() == digits && is_hex(&key)).then(|| key.to_ascii_lowercase())
}

/// `before`: the number of keys in earlier lines.
fn read_line(line: &str, digits: usize, before: usize) -> Result<Vec<String>, String> {
    let mut keys = Vec::new();
    for word in list_words(line) {
        match read_key(word, digits) {
            Some(key) => keys.push(key),
            // Hashes and signatures are much shorter or longer.
            None if strip_prefix(word).len().abs_diff(digits) < 16 => {
                return Err(format!("key {} does not have {digits} hexadecimal digits", before + keys.len() + 1));
            }
            None => {}
        }
    }
    let is_summary = keys.is_empty() && SUMMARY_WORDS.iter().any(|word| has_words(&slug(line), word));
    for field in line.split(SEPARATORS) {
        // Records in JSON and YAML have further numbers and addresses, under other names.
        let (name, value) = field.rsplit_once(':').unwrap_or(("key", field));
        if !slug(name).ends_with("key") {
            continue;
        }
        let others: Vec<_> = list_words(value).filter(|word| read_key(word, digits).is_none()).collect();
        let is_number = |word: &&str| word.bytes().all(|byte| byte.is_ascii_digit());
        let is_date = value.matches(['-', '/', '.']).count() == 2 && others.len() == 3;
        let part = others.iter().find(|word| {
            let digits = strip_prefix(word);
            is_hex(digits) && !is_number(word) && (digits.len() < word.len() || digits.len() >= 6)
        });
        // Beside one key, they are the other columns of its row.
        let is_row = keys.len() == 1;
        if let Some(part) = part.filter(|_| !is_row || ELLIPSES.iter().any(|mark| value.contains(mark))) {
            return Err(format!(
                "{}\u{2026} is only a part of a key: write all its {digits} hexadecimal digits",
                &part[..part.len().min(10)]
            ));
        }
        if let Some(index) =
            others.first().filter(|_| others.iter().all(is_number) && !(is_row || is_summary || is_date))
        {
            return Err(format!("{index:.20} is a number, and no key: write the public key in place of an index"));
        }
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `A`, `B` and `C` stand for keys. Returns those that were read.
    fn read(text: &str) -> Result<String, String> {
        let text = ["A", "B", "C"]
            .iter()
            .fold(text.to_owned(), |text, key| text.replace(&format!("<{key}>"), &key.repeat(96)));
        Ok(Keys::parse(&text, Software::Lodestar)?.public.iter().map(|key| &key[..1]).collect())
    }

    #[test]
    fn key_in_a_comment_is_left_out() {
        for text in [
            "<A>\n# moved: <B>\n<C>",
            "<A>\r#<B>\r<C>\r",
            "<A> # replaces 0x<B>\n<C>#new",
            "- <A>\n# - <B>\n- <C>",
            "[\"<A>\",\n // \"<B>\",\n \"<C>\"]",
            "<A>, /* gone:\n<B>, */ <C>",
            "<A>\n<!-- <B> -->\n<C>",
            "1,<A>\n\"#2\",<B>\n3,<C>",
        ] {
            assert_eq!(read(text).as_deref(), Ok("ac"), "{text}");
        }
    }

    #[test]
    fn other_columns_and_fields_are_no_keys_and_no_comments() {
        let address = "0x00000000219ab540356cbb839cbe05303d7705fa";
        for text in [
            format!("Our keys\n2026-01-05\n#,name,key,fees\n1,node #1,0x<A>,{address}\n2,node #2,0X<B>,\nTotal,2"),
            format!("- index: 1\n  pubkey: <A>\n  fees: {address}\n- index: 2\n  pubkey: <B>"),
            r#"[{"name": "a # b", "index": 1, "pubkey": "<A>"}, {"index": 2, "pubkey": "<B>"}]"#.into(),
            "https://example.org/validator/0x<A>\nkey=<B>".into(),
            ";1;<A>\n;2;<B>\n;3;<A>".into(),
        ] {
            assert_eq!(read(&text).as_deref(), Ok("ab"), "{text}");
        }
    }

    #[test]
    fn entry_without_a_whole_key_is_refused() {
        for (text, error) in [
            ("<A>\n0x3e23e816...64e1b134", "line 2: 0x3e23e816\u{2026} is only a part"),
            ("<A>\n3e23e8\u{2026}b134", "only a part"),
            ("<A>\n0x3e23e816", "only a part"),
            ("<A>,0x3e23..b134", "only a part"),
            ("pubkey: <A>\npubkey: 0x3e23", "only a part"),
            ("<A>\n\n101", "line 3: 101 is a number"),
            ("<A>\n100-105", "is a number"),
            ("<A> 101 <B>", "is a number"),
            ("1,<A>,a\n2,,b", "line 2: 2 is a number"),
            ("[\"<A>\", 101]", "101 is a number"),
            ("<A>\n; <B>", "line 2 begins with a semicolon"),
            ("# <A>", "it has 0 keys"),
        ] {
            assert!(read(text).is_err_and(|why| why.contains(error)), "{text}: {:?}", read(text));
        }
    }

    #[test]
    fn key_in_base64_may_begin_like_a_comment() {
        let keys = Keys::parse(&format!("{}8=", "/".repeat(42)), Software::CometBft).unwrap();
        assert_eq!(keys.public, ["f".repeat(64)]);
    }
}
