//! PURE. The part of protobuf that six small messages need: varints, 64-bit and length-delimited fields.
//!
//! Written by hand, because sign-bytes must be equal to those of `CometBFT` byte for byte, and because generated code for
//! Tendermint's whole protocol needs fifteen crates. The parser is stricter than `CometBFT`'s: repeated fields and numbers
//! out of range are errors. Unknown fields are skipped, as protobuf requires. The encoding:
//! <https://protobuf.dev/programming-guides/encoding/>.

/// Why a message cannot be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    #[error("the message ends within a field")]
    Truncated,
    #[error("a number of more than 64 bits")]
    Overlong,
    /// An invalid field number, or an obsolete or undefined wire type.
    #[error("invalid field tag {0}")]
    Tag(u64),
    #[error("field {0} has the wrong type")]
    Type(u64),
    #[error("field {0} occurs twice")]
    Repeated(u64),
    #[error("field {0} is out of range")]
    Range(u64),
    #[error("field {0} is not UTF-8")]
    Text(u64),
    #[error("field {0} is missing")]
    Missing(u64),
    #[error("the message is no request")]
    NotARequest,
    /// Of a fork, or of a later version.
    #[error("unknown request {0}")]
    UnknownRequest(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value<'a> {
    Varint(u64),
    Fixed64(u64),
    Fixed32(u32),
    /// Bytes, text or a message.
    Bytes(&'a [u8]),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Field<'a> {
    pub number: u64,
    pub value: Value<'a>,
}

/// Iterates over the fields of a message.
#[derive(Clone, Copy, Debug)]
pub struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    pub const fn of(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    /// The next field; `None` at the end.
    pub fn read(&mut self) -> Result<Option<Field<'a>>, Malformed> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let tag = self.varint()?;
        let number = tag >> 3;
        // Field numbers are from 1 to 2^29 - 1.
        if number == 0 || number >= 1 << 29 {
            return Err(Malformed::Tag(tag));
        }
        let value = match tag & 7 {
            0 => Value::Varint(self.varint()?),
            1 => Value::Fixed64(u64::from_le_bytes(self.array()?)),
            2 => {
                let length = self.varint()?;
                Value::Bytes(self.take(usize::try_from(length).map_err(|_| Malformed::Truncated)?)?)
            }
            5 => Value::Fixed32(u32::from_le_bytes(self.array()?)),
            // Groups, which are obsolete, and two undefined wire types.
            _ => return Err(Malformed::Tag(tag)),
        };
        Ok(Some(Field { number, value }))
    }

    /// The bytes that are not read yet.
    pub const fn rest(&self) -> &'a [u8] {
        self.0
    }

    /// Reads a number of up to 64 bits: seven bits per byte, least significant first.
    pub fn varint(&mut self) -> Result<u64, Malformed> {
        let mut value = 0;
        for index in 0..10 {
            let [byte] = self.array()?;
            // The tenth byte has only one bit of the number.
            if index == 9 && byte > 1 {
                return Err(Malformed::Overlong);
            }
            value |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(Malformed::Overlong)
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], Malformed> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or(Malformed::Truncated)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(Malformed::Truncated)?;
        self.0 = rest;
        Ok(*taken)
    }
}

impl<'a> Field<'a> {
    /// A signed number of 64 bits.
    pub const fn int64(self) -> Result<i64, Malformed> {
        match self.value {
            Value::Varint(bits) => Ok(bits.cast_signed()),
            _ => Err(Malformed::Type(self.number)),
        }
    }

    /// A signed number of 32 bits. Negative ones are encoded with 64.
    pub fn int32(self) -> Result<i32, Malformed> {
        self.int64()?.try_into().map_err(|_| Malformed::Range(self.number))
    }

    /// An unsigned number of 32 bits.
    pub fn uint32(self) -> Result<u32, Malformed> {
        self.int64()?.try_into().map_err(|_| Malformed::Range(self.number))
    }

    /// A signed number that always takes eight bytes.
    pub const fn sfixed64(self) -> Result<i64, Malformed> {
        match self.value {
            Value::Fixed64(bits) => Ok(bits.cast_signed()),
            _ => Err(Malformed::Type(self.number)),
        }
    }

    /// Bytes, or a message.
    pub const fn bytes(self) -> Result<&'a [u8], Malformed> {
        match self.value {
            Value::Bytes(bytes) => Ok(bytes),
            _ => Err(Malformed::Type(self.number)),
        }
    }

    pub fn text(self) -> Result<&'a str, Malformed> {
        std::str::from_utf8(self.bytes()?).map_err(|_| Malformed::Text(self.number))
    }
}

/// Stores the value of `field` in `slot`; an error if the field occurs twice.
pub fn once<T>(slot: &mut Option<T>, field: Field<'_>, value: T) -> Result<(), Malformed> {
    match slot.replace(value) {
        None => Ok(()),
        Some(_) => Err(Malformed::Repeated(field.number)),
    }
}

fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        #[allow(clippy::cast_possible_truncation)]
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    #[allow(clippy::cast_possible_truncation)]
    out.push(value as u8);
}

/// Appends a numeric field; zero is omitted.
pub fn put_int(out: &mut Vec<u8>, number: u64, value: i64) {
    if value != 0 {
        put_varint(out, number << 3);
        put_varint(out, value.cast_unsigned());
    }
}

/// Appends a numeric field of eight bytes; zero is omitted.
pub fn put_sfixed64(out: &mut Vec<u8>, number: u64, value: i64) {
    if value != 0 {
        put_varint(out, number << 3 | 1);
        out.extend_from_slice(&value.to_le_bytes());
    }
}

/// Appends bytes or text; an empty value is omitted.
pub fn put_bytes(out: &mut Vec<u8>, number: u64, value: &[u8]) {
    if !value.is_empty() {
        put_message(out, number, value);
    }
}

/// Appends a message, also if it is empty.
pub fn put_message(out: &mut Vec<u8>, number: u64, message: &[u8]) {
    put_varint(out, number << 3 | 2);
    put_delimited(out, message);
}

/// Appends a message with its length in front.
pub fn put_delimited(out: &mut Vec<u8>, message: &[u8]) {
    put_varint(out, message.len() as u64);
    out.extend_from_slice(message);
}
