//! PURE. Base64 and hexadecimal as `CometBFT`'s files use them.

use base64ct::{Base64, Encoding};

/// Decodes padded standard base64 of exactly `N` bytes, as Go writes it. On `false` the content of `out` is undefined.
pub fn base64<const N: usize>(text: &str, out: &mut [u8; N]) -> bool {
    Base64::decode(text, out).is_ok_and(|decoded| decoded.len() == N)
}

pub fn hex(text: &str) -> Option<Vec<u8>> {
    base16ct::mixed::decode_vec(text).ok()
}

/// In upper case, as `CometBFT` writes it.
pub fn to_hex(bytes: &[u8]) -> String {
    base16ct::upper::encode_string(bytes)
}

pub fn to_lower_hex(bytes: &[u8]) -> String {
    base16ct::lower::encode_string(bytes)
}
