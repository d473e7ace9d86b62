//! The slashing protection of the client that had the keys before their group. Only the highest slot and epochs of each key
//! are kept: under EIP-3076 a client signs nothing at or below them.

use std::{collections::BTreeMap, fmt, io};

use serde::{
    Deserialize, Deserializer,
    de::{Error, SeqAccess, Visitor},
};
use serde_json::{Value, json};

#[derive(Debug)]
pub struct FormerHistory {
    genesis_validators_root: String,
    /// By key, in lower case and without `0x`.
    keys: BTreeMap<String, Highest>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Highest {
    slot: Option<u64>,
    source: Option<u64>,
    target: Option<u64>,
}

#[derive(Deserialize)]
struct Interchange {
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
    signed_blocks: Highest,
    signed_attestations: Highest,
}

impl Highest {
    fn merge(self, other: Self) -> Self {
        Self {
            slot: self.slot.max(other.slot),
            source: self.source.max(other.source),
            target: self.target.max(other.target),
        }
    }
}

/// A list of signatures is folded while it is read: those of a thousand keys have gigabytes.
impl<'de> Deserialize<'de> for Highest {
    fn deserialize<D: Deserializer<'de>>(list: D) -> Result<Self, D::Error> {
        list.deserialize_seq(Self::default())
    }
}

impl<'de> Visitor<'de> for Highest {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a list of signatures")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<Self, A::Error> {
        while let Some(entry) = list.next_element::<Value>()? {
            let [slot, source, target] = ["slot", "source_epoch", "target_epoch"]
                .map(|field| entry[field].as_u64().or_else(|| entry[field].as_str()?.parse().ok()));
            slot.or(source.and(target))
                .ok_or_else(|| A::Error::custom("a signature has neither a slot nor two epochs"))?;
            self = self.merge(Self { slot, source, target });
        }
        Ok(self)
    }
}

impl FormerHistory {
    pub fn read(file: impl io::Read) -> io::Result<Self> {
        let Interchange { metadata, data } = serde_json::from_reader(file)?;
        // Lodestar 1.5.1 exports the draft, which has the same lists.
        if !matches!(metadata.interchange_format_version.as_str(), "4" | "5") {
            return Err(io::Error::other("its interchange_format_version is not 4 or 5"));
        }
        let mut keys = BTreeMap::<_, Highest>::new();
        for KeyHistory { pubkey, signed_blocks, signed_attestations } in data {
            let known = keys.entry(pubkey.to_ascii_lowercase().trim_start_matches("0x").to_owned()).or_default();
            *known = known.merge(signed_blocks).merge(signed_attestations);
        }
        // It also lists two names of its database as keys without signatures.
        keys.retain(|_, highest| *highest != Highest::default());
        if keys.is_empty() {
            return Err(io::Error::other(
                "it has no signature: check that it is from the database of the former client",
            ));
        }
        Ok(Self { genesis_validators_root: metadata.genesis_validators_root, keys })
    }

    pub fn count_keys(&self) -> usize {
        self.keys.len()
    }

    /// Of one key, or of all.
    pub fn to_interchange(&self, only: Option<&str>) -> String {
        let keys = self.keys.iter().filter(|(key, _)| only.is_none_or(|only| only == *key));
        let data: Vec<_> = keys.map(|(key, highest)| {
   let block = highest.slot.map(|slot| json!({"slot": slot.to_string()}));
   let vote = highest.source.zip(highest.target).map(|(source, target)| json!({"source_epoch": source.to_string(), "target_epoch": target.to_string()}));
   json!({"pubkey": format!("0x{key}"), "signed_blocks": block.as_slice(), "signed_attestations": vote.as_slice()})
  }).collect();
        json!({"metadata": {"interchange_format_version": "5", "genesis_validators_root": self.genesis_validators_root}, "data": data}).to_string()
    }

    /// What a key is imported with: the member's own history if that reaches as far, and else the highest of both.
    pub(super) fn complete(mut self, key: &str, own: Option<String>) -> Option<String> {
        let Some(former) = self.keys.get_mut(key) else { return own };
        let is_of_a_later_format =
            own.as_ref().is_some_and(|text| serde_json::from_str::<Interchange>(text).is_err());
        let known =
            own.as_ref().and_then(|text| Self::read(text.as_bytes()).ok()?.keys.remove(key)).unwrap_or_default();
        *former = former.merge(known);
        if *former == known || is_of_a_later_format { own } else { Some(self.to_interchange(Some(key))) }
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
    fn key_gets_the_highest_epochs_unless_its_own_history_has_them() {
        let former = || {
            FormerHistory::read(write(&[("9", "10"), ("2", "11"), ("3", "4")]).replace("0xaa", "0xAA").as_bytes())
                .unwrap()
        };
        for own in [None, Some(write(&[])), Some(write(&[("1", "2")]))] {
            assert_eq!(former().complete("aa", own), Some(write(&[("9", "11")])));
        }
        let later = Some(write(&[("9", "11"), ("11", "12")]));
        assert_eq!(former().complete("aa", later.clone()), later);
        assert_eq!(former().complete("bb", None), None);
    }

    #[test]
    fn empty_cut_or_damaged_history_is_an_error() {
        let whole = write(&[("1", "2")]);
        for text in [&write(&[]), &whole[..whole.len() - 3], &write(&[("1", "2"), ("3", "x")])] {
            assert!(FormerHistory::read(text.as_bytes()).is_err(), "{text}");
        }
    }
}
