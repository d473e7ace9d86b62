//! PURE. Base64 and hexadecimal as `CometBFT`'s files use them. Strict: each value has exactly one valid encoding. Written
//! by hand so that a key is decoded only into memory that is wiped afterwards.

/// Decodes padded standard base64 of exactly `N` bytes, as Go writes it. On `false` the content of `out` is undefined.
pub fn base64<const N: usize>(text: &str, out: &mut [u8; N]) -> bool {
    let text = text.as_bytes();
    let padding = (3 - N % 3) % 3;
    if text.len() != N.div_ceil(3) * 4 {
        return false;
    }
    let (digits, padded) = text.split_at(text.len() - padding);
    let (mut bits, mut count, mut at) = (0_u32, 0, 0);
    for digit in digits {
        let value = match digit {
            b'A'..=b'Z' => digit - b'A',
            b'a'..=b'z' => digit - b'a' + 26,
            b'0'..=b'9' => digit - b'0' + 52,
            b'+' => 62,
            b'/' => 63,
            _ => return false,
        };
        bits = bits << 6 | u32::from(value);
        count += 6;
        if count >= 8 {
            count -= 8;
            let [.., byte] = (bits >> count).to_be_bytes();
            out[at] = byte;
            at += 1;
        }
    }
    // Unused bits of the last digit must be zero.
    padded.iter().all(|byte| *byte == b'=') && bits & ((1 << count) - 1) == 0
}

/// Decodes pairs of hexadecimal digits.
pub fn hex(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: u8| char::from(byte).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
    let (pairs, rest) = text.as_bytes().as_chunks::<2>();
    if !rest.is_empty() {
        return None;
    }
    pairs.iter().map(|[high, low]| Some(digit(*high)? << 4 | digit(*low)?)).collect()
}

/// In upper case, as `CometBFT` writes it.
pub fn to_hex(bytes: &[u8]) -> String {
    base16ct::upper::encode_string(bytes)
}

pub fn to_lower_hex(bytes: &[u8]) -> String {
    base16ct::lower::encode_string(bytes)
}
