//! Writes single fields of protobuf, also as no node would.

use prost::encoding;

/// Zero is omitted.
pub fn put_int(out: &mut Vec<u8>, number: u32, value: i64) {
    if value != 0 {
        encoding::int64::encode(number, &value, out);
    }
}

/// An empty value is omitted.
pub fn put_bytes(out: &mut Vec<u8>, number: u32, value: &[u8]) {
    if !value.is_empty() {
        put_message(out, number, value);
    }
}

pub fn put_message(out: &mut Vec<u8>, number: u32, message: &[u8]) {
    encoding::bytes::encode(number, &message.to_vec(), out);
}

pub fn put_delimited(out: &mut Vec<u8>, message: &[u8]) {
    encoding::encode_varint(message.len() as u64, out);
    out.extend_from_slice(message);
}
