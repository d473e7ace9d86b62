//! Text files as people and programs save them: UTF-8, UTF-16 or Windows-1252, with or without a byte order mark.

use std::{
    borrow::Cow,
    io::{self, Read},
};

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// Why a file cannot be used as text.
#[derive(Debug, thiserror::Error)]
pub enum TextError {
    #[error(transparent)]
    Read(#[from] io::Error),
    #[error("it is longer than {0} bytes")]
    Large(u64),
    #[error("it is not a text file in UTF-8, UTF-16 or Windows-1252")]
    Binary,
}

/// Reads a text of at most `most` bytes.
pub fn read(from: impl Read, most: u64) -> Result<String, TextError> {
    let mut bytes = Vec::new();
    let length = from.take(most.saturating_add(1)).read_to_end(&mut bytes)?;
    if length as u64 > most {
        return Err(TextError::Large(most));
    }
    decode(bytes).ok_or(TextError::Binary)
}

/// The text of a file; `None` if it is not a text file.
pub fn decode(mut bytes: Vec<u8>) -> Option<String> {
    let without_mark = match bytes[..] {
        // The files read here begin with ASCII, whose other byte is 0 in UTF-16.
        [1..=0x7f, 0, 1..=0x7f, 0, ..] => UTF_16LE,
        [0, 1..=0x7f, 0, 1..=0x7f, ..] => UTF_16BE,
        _ if str::from_utf8(&bytes).is_ok() => UTF_8,
        _ => WINDOWS_1252,
    };
    // A byte order mark outranks that, and is removed.
    let (text, encoding, is_malformed) = without_mark.decode(&bytes);
    if text.contains('\0') || (is_malformed && encoding != UTF_8) {
        return None;
    }
    if let Cow::Owned(converted) = text {
        return Some(converted);
    }
    // UTF-8 is not copied, because a recording may be large.
    let mark = bytes.len() - text.len();
    bytes.drain(..mark);
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name: größer\r\n";

    #[test]
    fn same_text_is_read_from_every_encoding() {
        let utf16 = |bytes: fn(u16) -> [u8; 2]| TEXT.encode_utf16().flat_map(bytes).collect::<Vec<_>>();
        let (little, big) = (utf16(u16::to_le_bytes), utf16(u16::to_be_bytes));
        let marked = |mark: &[u8], text: &[u8]| [mark, text].concat();
        for bytes in [
            TEXT.as_bytes().to_vec(),
            marked(b"\xef\xbb\xbf", TEXT.as_bytes()),
            marked(b"\xff\xfe", &little),
            marked(b"\xfe\xff", &big),
            little,
            big,
            b"name: gr\xf6\xdfer\r\n".to_vec(),
        ] {
            assert_eq!(decode(bytes.clone()).as_deref(), Some(TEXT), "{bytes:?}");
        }
    }

    #[test]
    fn wrong_byte_is_replaced_in_marked_utf8_and_refused_in_utf16() {
        assert_eq!(decode(b"\xef\xbb\xbfa\xf6".to_vec()).as_deref(), Some("a\u{fffd}"));
        assert_eq!(decode(b"\xff\xfea\0b".to_vec()), None);
    }

    #[test]
    fn binary_file_is_no_text() {
        assert_eq!(decode(vec![0; 100]), None);
        assert_eq!(decode(b"\x7fELF\x02\x01\x01\0\0\0".to_vec()), None);
        assert_eq!(decode(Vec::new()).as_deref(), Some(""));
    }
}
