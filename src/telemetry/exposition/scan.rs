//! Tokens of a line. The functions take the bytes of a line and a position, and return the position after the token.

/// Character classes.
pub(super) const NAME_START: u8 = 1;
pub(super) const NAME: u8 = 2;
pub(super) const LABEL_START: u8 = 4;
pub(super) const LABEL: u8 = 8;
pub(super) const NUMBER: u8 = 16;

const CLASSES: [u8; 256] = classes();

const fn classes() -> [u8; 256] {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        #[expect(clippy::cast_possible_truncation)]
        let character = byte as u8;
        table[byte] = match character {
            b'a'..=b'z' | b'A'..=b'Z' | b'_' => NAME_START | NAME | LABEL_START | LABEL,
            b':' => NAME_START | NAME,
            b'0'..=b'9' => NAME | LABEL | NUMBER,
            _ => 0,
        };
        byte += 1;
    }
    table
}

#[inline]
pub(super) fn is(bytes: &[u8], at: usize, class: u8) -> bool {
    bytes.get(at).is_some_and(|byte| CLASSES[usize::from(*byte)] & class != 0)
}

/// The end of the run of bytes of this class at `at`.
#[inline]
pub(super) fn run(bytes: &[u8], at: usize, class: u8) -> usize {
    let Some(rest) = bytes.get(at..) else { return at };
    let other = |byte: &u8| CLASSES[usize::from(*byte)] & class == 0;
    rest.iter().position(other).map_or(bytes.len(), |length| at + length)
}

/// The end of the metric name at `at`, if there is one.
#[inline]
pub(super) fn name(bytes: &[u8], at: usize) -> Option<usize> {
    is(bytes, at, NAME_START).then(|| run(bytes, at + 1, NAME))
}

/// The end of the label name at `at`, if there is one.
#[inline]
pub(super) fn label(bytes: &[u8], at: usize) -> Option<usize> {
    is(bytes, at, LABEL_START).then(|| run(bytes, at + 1, LABEL))
}

/// The position after the closing quote of the string at `at`, if there is one.
#[inline]
pub(super) fn quoted(bytes: &[u8], at: usize) -> Option<usize> {
    if bytes.get(at) != Some(&b'"') {
        return None;
    }
    let mut at = at + 1;
    loop {
        // A plain loop: most values are short, and a vectorised search costs more to start than it saves.
        match *bytes.get(at)? {
            b'"' => return Some(at + 1),
            // The escaped character is part of the value, even a quote.
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
}

#[inline]
pub(super) fn blanks(bytes: &[u8], mut at: usize) -> usize {
    while matches!(bytes.get(at), Some(b' ' | b'\t')) {
        at += 1;
    }
    at
}

#[inline]
pub(super) fn word(bytes: &[u8], mut at: usize) -> usize {
    while !matches!(bytes.get(at), None | Some(b' ' | b'\t')) {
        at += 1;
    }
    at
}

/// The end of the decimal number at `at`, if there is one.
#[inline]
pub(super) fn decimal(bytes: &[u8], at: usize) -> Option<usize> {
    let start = at + usize::from(bytes.get(at) == Some(&b'-'));
    if !is(bytes, start, NUMBER) {
        return None;
    }
    let mut end = run(bytes, start + 1, NUMBER);
    if bytes.get(end) == Some(&b'.') {
        end = run(bytes, end + 1, NUMBER);
    }
    if matches!(bytes.get(end), Some(b'e' | b'E')) {
        let digits = end + 1 + usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        if !is(bytes, digits, NUMBER) {
            return None;
        }
        end = run(bytes, digits + 1, NUMBER);
    }
    Some(end)
}

/// Whether a word is a number. Plain digits are recognised quickly; the rest is left to the number parser, which accepts
/// what Go accepts: `NaN`, `+Inf`, `infinity`, exponents, but no hexadecimal digits.
#[inline]
pub(super) fn is_number(word: &str) -> bool {
    decimal(word.as_bytes(), 0) == Some(word.len()) || number(word).is_some()
}

pub(super) fn number(word: &str) -> Option<f64> {
    // Rust accepts the same as Go here: neither takes `0x` without an exponent. Only Go takes underscores.
    word.parse().ok()
}
