//! A slashing protection history in the format of EIP-3076, reduced to the watermark of each key.

use std::{
    collections::BTreeMap,
    fmt,
    io::{self, BufReader, Read},
};

use mainstay_signing::watermark::{Vote, Watermark};
use serde::{
    Deserialize, Deserializer,
    de::{Error, SeqAccess, Visitor},
};
use serde_json::{Value, json};

use super::api::plain_key;

#[derive(Debug)]
pub struct Interchange {
    pub(super) genesis_validators_root: String,
    /// By key, in lower case and without `0x`.
    keys: BTreeMap<String, Watermark>,
}

#[derive(Deserialize)]
struct Document {
    metadata: Metadata,
    data: Vec<KeyHistory>,
}

#[derive(Deserialize)]
struct Metadata {
    interchange_format_version: String,
    genesis_validators_root: String,
}

#[derive(Deserialize)]
struct KeyHistory {
    pubkey: String,
    signed_blocks: Signatures,
    signed_attestations: Signatures,
}

/// A list of signatures is folded while it is read: those of a thousand keys have gigabytes.
#[derive(Default)]
struct Signatures(Watermark);

impl<'de> Deserialize<'de> for Signatures {
    fn deserialize<D: Deserializer<'de>>(list: D) -> Result<Self, D::Error> {
        list.deserialize_any(Self::default())
    }
}

impl<'de> Visitor<'de> for Signatures {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a list of signatures")
    }

    /// Go writes an empty list as `null`.
    fn visit_unit<E: Error>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<Self, A::Error> {
        while let Some(entry) = list.next_element::<Value>()? {
            let [slot, source, target] = ["slot", "source_epoch", "target_epoch"]
                .map(|field| entry[field].as_u64().or_else(|| entry[field].as_str()?.parse().ok()));
            let vote = source.zip(target).map(|(source, target)| Vote { source, target });
            if slot.is_none() && vote.is_none() {
                return Err(A::Error::custom("a signature has neither a slot nor two epochs"));
            }
            self.0 = self.0.merge(Watermark { vote, slot });
        }
        Ok(self)
    }
}

/// Passes on the ASCII characters of a text. The format has no others, so this reads UTF-16 and byte order marks too, in
/// files of any size.
struct Ascii<R>(R);

impl<R: Read> Read for Ascii<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let (read, mut kept) = (self.0.read(buffer)?, 0);
            // UTF-16 has one NUL beside each character. A run of them is what a crash leaves of lost data.
            if buffer[..read].windows(3).any(|three| three == [0; 3]) {
                return Err(io::Error::other("it is damaged, or no text in UTF-8 or UTF-16"));
            }
            for at in 0..read {
                buffer[kept] = buffer[at];
                kept += usize::from(matches!(buffer[at], 1..=0x7f));
            }
            if kept > 0 || read == 0 {
                return Ok(kept);
            }
        }
    }
}

impl Interchange {
    pub(super) fn of_key(genesis_validators_root: &str, key: &str, watermark: Watermark) -> Self {
        Self { genesis_validators_root: genesis_validators_root.into(), keys: [(key.into(), watermark)].into() }
    }

    pub(super) fn read(file: impl Read) -> io::Result<Self> {
        let Document { metadata, data } = serde_json::from_reader(BufReader::new(Ascii(file)))?;
        // Lodestar 1.5.1 exports the draft, which has the same lists.
        if !matches!(metadata.interchange_format_version.as_str(), "4" | "5") {
            return Err(io::Error::other("its interchange_format_version is not 4 or 5"));
        }
        let mut keys = BTreeMap::<_, Watermark>::new();
        for KeyHistory { pubkey, signed_blocks, signed_attestations } in data {
            let known = keys.entry(plain_key(&pubkey)).or_default();
            *known = known.merge(signed_blocks.0).merge(signed_attestations.0);
        }
        // It also lists two names of its database as keys without signatures.
        keys.retain(|_, watermark| *watermark != Watermark::default());
        Ok(Self { genesis_validators_root: metadata.genesis_validators_root, keys })
    }

    /// The history of the client that had the keys before their group.
    pub fn read_former(file: impl Read) -> io::Result<Self> {
        let history = Self::read(file)?;
        if history.keys.is_empty() {
            return Err(io::Error::other(
                "it has no signature: check that it is from the database of the former client",
            ));
        }
        Ok(history)
    }

    pub fn count_keys(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn watermark(&self, key: &str) -> Watermark {
        self.keys.get(key).copied().unwrap_or_default()
    }

    pub fn to_json(&self) -> String {
        let entry = |(key, watermark): (&String, &Watermark)| {
            let block = watermark.slot.map(|slot| json!({"slot": slot.to_string()}));
            let vote = watermark.vote.map(
                |vote| json!({"source_epoch": vote.source.to_string(), "target_epoch": vote.target.to_string()}),
            );
            json!({"pubkey": format!("0x{key}"), "signed_blocks": block.as_slice(), "signed_attestations": vote.as_slice()})
        };
        let metadata =
            json!({"interchange_format_version": "5", "genesis_validators_root": self.genesis_validators_root});
        json!({"metadata": metadata, "data": self.keys.iter().map(entry).collect::<Vec<_>>()}).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(votes: &[(&str, &str)]) -> String {
        let votes: Vec<_> =
            votes.iter().map(|(source, target)| json!({"source_epoch": source, "target_epoch": target})).collect();
        let data = json!([{"pubkey": "0xaa", "signed_blocks": [], "signed_attestations": votes}]);
        json!({"metadata": {"interchange_format_version": "5", "genesis_validators_root": "0x01"}, "data": data})
            .to_string()
    }

    #[test]
    fn history_is_reduced_to_its_highest_epochs_in_every_encoding() {
        let text = write(&[("9", "10"), ("2", "11"), ("3", "4")]).replace("0xaa", "0XAA").replace("[]", "null");
        let marked = format!("\u{feff}{text}\r\n");
        let utf16 =
            |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<_>>();
        let files = [
            utf16(&text, u16::to_le_bytes),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            marked.into_bytes(),
            text.into_bytes(),
        ];
        for file in files {
            assert_eq!(Interchange::read_former(&file[..]).unwrap().to_json(), write(&[("9", "11")]));
        }
    }

    #[test]
    fn empty_cut_or_damaged_history_is_an_error() {
        let whole = write(&[("1", "2")]);
        let zeroed = write(&[("1", "20000")]).replace("0000", "\0\0\0\0");
        for text in [&write(&[]), &whole[..whole.len() - 3], &write(&[("1", "2"), ("3", "x")]), &zeroed] {
            assert!(Interchange::read_former(text.as_bytes()).is_err(), "{text}");
        }
    }
}
