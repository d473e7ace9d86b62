//! Shortens texts, and makes text from other software safe for logs, Events and status.

use std::borrow::Cow;

use super::mask::mask_secrets;

/// Maximum length (characters).
const KEPT: usize = 200;
/// So much of a text is masked (bytes): more than is kept, because a part of a secret may not look like one.
const MASKED: usize = 1024;
/// A shorter word is no key, unless other words say so.
const SHORTEST_KEY: usize = 20;
/// That of a Cosmos account without its prefix. Other addresses and hashes are longer, and the keys of providers shorter.
const SHORTEST_ADDRESS: usize = 39;

/// A user's text as one printable line: line ends, terminal escapes and invisible characters are escaped, so that it cannot
/// forge lines of a log, a status or a terminal.
pub fn line(text: &str) -> String {
    text.chars().map(printed).collect()
}

/// The same for a text of several lines, which keeps its line ends and tabs.
pub fn escape_invisible(text: &str) -> Cow<'_, str> {
    let kept = |character: char| matches!(character, '\n' | '\t');
    let acts = |character: char| !kept(character) && is_invisible(character);
    if !text.contains(acts) {
        return text.into();
    }
    // As JSON escapes them, so that JSON stays JSON.
    let escaped = |character: char| {
        let units = &mut [0; 2];
        character.encode_utf16(units).iter().fold(String::new(), |text, unit| text + &format!("\\u{unit:04x}"))
    };
    let printed =
        text.chars().map(|character| if acts(character) { escaped(character) } else { String::from(character) });
    printed.collect::<String>().into()
}

/// Whether a character is a control character, or changes how others are shown, such as a text direction override. The
/// joiners of emoji and of some scripts are ordinary text.
pub fn is_invisible(character: char) -> bool {
    character.is_control()
        || matches!(character,
            '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
            | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{fffe}' | '\u{ffff}' | '\u{e0000}'..='\u{e007f}')
}

fn printed(character: char) -> String {
    if is_invisible(character) { character.escape_debug().collect() } else { character.to_string() }
}

/// A text of a node or a reference as Mainstay may show it: an [`unmasked_excerpt`] without what may be a secret. Call it
/// where the text is read, and before anything cuts it or changes its letter case.
pub fn excerpt(bytes: &[u8]) -> String {
    // Versions and labels are read at every poll.
    let is_no_host = bytes.iter().filter(|byte| **byte == b'.').nth(1).is_none()
        || bytes.last().is_some_and(u8::is_ascii_digit);
    if bytes.len() < SHORTEST_KEY && is_one_word(bytes) && is_no_host {
        return unmasked_excerpt(bytes);
    }
    let mut masked = mask_secrets(&line(&String::from_utf8_lossy(&bytes[..bytes.len().min(MASKED)])));
    if bytes.len() > MASKED && masked.len() < MASKED / 2 {
        // So much was masked that the word at the cut could be shown.
        masked = masked.trim_end_matches(|letter: char| !" \"',;*".contains(letter)).to_owned() + "…";
    }
    unmasked_excerpt(masked.as_bytes())
}

/// The same for a field with a hash or an address, which looks like a key, and has to stay as it is.
pub fn identifier(text: &str) -> String {
    let is_no_address = |part: &&str| part.len() < SHORTEST_ADDRESS && !part.starts_with("0x");
    let rest: String = text.split_inclusive(['.', '/', '-', '_']).filter(is_no_address).collect();
    if is_one_word(text.as_bytes()) && excerpt(rest.as_bytes()) == rest {
        unmasked_excerpt(text.as_bytes())
    } else {
        excerpt(text.as_bytes())
    }
}

fn is_one_word(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"./-_".contains(byte))
}

/// The beginning of `bytes` as one printable line of at most 200 characters: invalid UTF-8 is replaced, control and
/// invisible characters (NUL, line ends, terminal escapes, text direction overrides) are escaped. Only for what is never
/// shown, or comes from no node.
pub fn unmasked_excerpt(bytes: &[u8]) -> String {
    // A character has at most four bytes, so a large body is not read to its end.
    let head = &bytes[..bytes.len().min(4 * (KEPT + 1))];
    if head.len() < KEPT && head.iter().all(|byte| matches!(byte, b' '..=b'~')) {
        return String::from_utf8_lossy(head).into_owned();
    }
    let mut text = String::new();
    let mut length = 0;
    for character in String::from_utf8_lossy(head).chars() {
        let printed = printed(character);
        length += printed.chars().count();
        if length >= KEPT {
            text.push('…');
            return text;
        }
        text.push_str(&printed);
    }
    text
}

/// The beginning of a text, of at most so many bytes.
pub fn first_bytes(text: &str, most: usize) -> &str {
    prefix(text, most, char::len_utf8)
}

/// The beginning of a text, of at most so many characters.
pub fn first_chars(text: &str, most: usize) -> &str {
    prefix(text, most, |_| 1)
}

/// The beginning of a text, of at most so many UTF-16 units: the largest count that a service may mean by characters.
pub fn first_utf16_units(text: &str, most: usize) -> &str {
    prefix(text, most, char::len_utf16)
}

/// At most so many characters, the last of which is an ellipsis if the text is longer.
pub fn abbreviate(text: &str, most: usize) -> String {
    if first_chars(text, most) == text {
        text.to_owned()
    } else {
        format!("{}…", first_chars(text, most.saturating_sub(1)))
    }
}

fn prefix(text: &str, most: usize, size: impl Fn(char) -> usize) -> &str {
    // No character is larger in any unit than in bytes.
    if text.len() <= most {
        return text;
    }
    let mut length = 0;
    let end = text.find(|character| {
        length += size(character);
        length > most
    });
    &text[..end.unwrap_or(text.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_shortened_in_each_unit_without_splitting_a_character() {
        let text = "aé🔬z";
        assert_eq!([0, 2, 3, 6, 7, 8].map(|most| first_bytes(text, most)), ["", "a", "aé", "aé", "aé🔬", text]);
        assert_eq!([0, 2, 3, 4].map(|most| first_chars(text, most)), ["", "aé", "aé🔬", text]);
        assert_eq!([2, 3, 4, 5].map(|most| first_utf16_units(text, most)), ["aé", "aé", "aé🔬", text]);
        assert_eq!([3, 4].map(|most| abbreviate(text, most)), ["aé…", text]);
    }

    #[test]
    fn plain_text_is_unchanged() {
        assert_eq!(excerpt("height \"7\" isn't größer".as_bytes()), "height \"7\" isn't größer");
    }

    #[test]
    fn line_of_a_user_stays_one_line() {
        assert_eq!(line("größer than 5 \\ \"x\""), "größer than 5 \\ \"x\"");
        assert_eq!(line("a\r\n\u{1b}]0;title\u{7}\u{202e}"), "a\\r\\n\\u{1b}]0;title\\u{7}\\u{202e}");
    }

    #[test]
    fn long_text_is_cut() {
        let text = excerpt(&[b'z'; 10_000]);
        assert_eq!(text.chars().count(), KEPT);
        assert!(text.ends_with('…'));
    }

    #[test]
    fn key_is_masked_wherever_its_text_is_cut() {
        for filler in ["- ", "0xc0ffee4f3edf983ac636a65a842ce7c78d9aa706d3b113bce9c46f30d7d21715 "] {
            for length in 0..MASKED + 10 {
                let text = format!("{} Zq9vT2mK9pLw4RzB8nYc7xQ1", &filler.repeat(MASKED)[..length]);
                assert!(!excerpt(text.as_bytes()).contains("Zq9"), "{length}");
            }
        }
    }

    #[test]
    fn versions_hashes_and_addresses_stay() {
        for version in
            ["Geth/v1.14.0-stable-87246f3c/linux-amd64/go1.22.2", "Lighthouse/v5.1.3-3058b96/x86_64-linux"]
        {
            assert_eq!(excerpt(version.as_bytes()), version);
        }
        assert_eq!(excerpt(b"Prysm/v5.0.3/38f208d70dc95b12c08403f5c72009aaa10dfe2f"), "Prysm/v5.0.3/***");
        for name in [
            "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d",
            "0x534e5f5345504f4c4941",
            "wasm.osmo1qypqxpq9qcrsszg2pvxq6rs0zqg3yyc5lzv7xu/channel-12",
            "ibc/27394FB092D2ECCD56123C74F36E4C1F926001CEADA9CA97EA622B25F41E5EB2",
            "Polkadot Asset Hub",
        ] {
            assert_eq!(identifier(name), name);
        }
        assert_eq!(identifier("9aa3d95b3bc440fa88ea12eaa4456161"), "***");
    }

    #[test]
    fn characters_that_could_harm_a_log_are_escaped() {
        assert_eq!(excerpt(b"a\0b\nc\x1b[31m"), "a\\0b\\nc\\u{1b}[31m");
        assert_eq!(excerpt("\u{202e}evil".as_bytes()), "\\u{202e}evil");
        assert_eq!(excerpt(b"\xff\xfe"), "\u{fffd}\u{fffd}");
    }
}
