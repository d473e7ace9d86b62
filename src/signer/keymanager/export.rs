//! Stores the slashing protection history of a key (EIP-3076), which the client returns when the key is deleted.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use mainstay_signing::key_set::is_bls_key;
use serde_json::Value;

use super::interchange::Interchange;
use crate::{durable_file, file_access::if_found};

/// Of a longer history only the watermark is stored, which is all that an import needs (bytes). A history grows by 12 MB a year,
/// and no term is sealed on a full volume. So a thousand keys take at most 256 MiB.
const LONGEST_STORED_WHOLE: usize = 256 * 1024;

/// The stored histories of all keys: that of the identity's own key in the state folder, the others in `keys/KEY` below it.
#[derive(Clone, Debug)]
pub(super) struct Histories {
    pub state: PathBuf,
    /// The key in the name of the identity.
    pub named_key: String,
}

impl Histories {
    /// The history of a key. From this call on, the key is one of [`Self::keys`], also after a crash.
    pub fn open(&self, key: &str) -> io::Result<Exports> {
        if key == self.named_key {
            return Ok(Exports::new(&self.state, key));
        }
        let all = self.state.join("keys");
        let folder = all.join(key);
        fs::create_dir_all(&folder)?;
        durable_file::sync_folder(&all)?;
        durable_file::sync_folder(&self.state)?;
        Ok(Exports::new(&folder, key))
    }

    /// The additional keys that the client of this member may ever have had.
    pub fn keys(&self) -> io::Result<BTreeSet<String>> {
        let Some(entries) = if_found(fs::read_dir(self.state.join("keys")))? else { return Ok(BTreeSet::new()) };
        let entries = entries.collect::<io::Result<Vec<_>>>()?;
        let names = entries.into_iter().filter_map(|entry| entry.file_name().into_string().ok());
        Ok(names.filter(|name| is_bls_key(name)).collect())
    }
}

/// The stored history of one key.
#[derive(Clone, Debug)]
pub struct Exports {
    folder: PathBuf,
    key: String,
}

impl Exports {
    /// The history of a key (hexadecimal digits without `0x`) in a folder.
    pub fn new(folder: &Path, key: &str) -> Self {
        Self { folder: folder.to_owned(), key: key.to_owned() }
    }

    fn newest(&self) -> PathBuf {
        self.folder.join("slashing-protection.json")
    }

    /// The stored history, if there is one.
    pub fn read(&self) -> io::Result<Option<String>> {
        let Some(text) = if_found(fs::read_to_string(self.newest()))? else { return Ok(None) };
        self.check(&text).map(|_| Some(text))
    }

    /// Stores a history durably and atomically. An empty one does not replace an existing one.
    pub fn keep(&self, text: &str) -> io::Result<()> {
        if !self.check(text)? && self.newest().exists() {
            return Ok(());
        }
        let long = (text.len() > LONGEST_STORED_WHOLE).then(|| Interchange::read(text.as_bytes()).ok()).flatten();
        let short = long.map(|all| {
            Interchange::of_key(&all.genesis_validators_root, &self.key, all.watermark(&self.key)).to_json()
        });
        durable_file::replace(&self.newest(), short.as_deref().unwrap_or(text).as_bytes(), 0o600)
    }

    /// Whether an interchange document has signatures of this key. An error if it is invalid or of other keys only.
    fn check(&self, text: &str) -> io::Result<bool> {
        let wrong =
            |why: &str| Err(io::Error::other(format!("it is not an EIP-3076 interchange of this key: {why}")));
        let Ok(all) = serde_json::from_str::<Value>(text) else { return wrong("not JSON") };
        if all["metadata"]["interchange_format_version"].as_str().is_none() {
            return wrong("no metadata.interchange_format_version");
        }
        let Some(data) = all["data"].as_array() else { return wrong("no data") };
        let is_it = |one: &Value| {
            let key = one["pubkey"].as_str().unwrap_or_default();
            key.strip_prefix("0x").unwrap_or(key).eq_ignore_ascii_case(&self.key)
        };
        // Independent of the names of the lists: a later format may use other ones, and must not count as empty.
        let says = |value: &Value| match value {
            Value::Array(all) => !all.is_empty(),
            Value::Object(all) => !all.is_empty(),
            _ => !value.is_null(),
        };
        let tells = |one: &&Value| {
            one.as_object().is_some_and(|all| all.iter().any(|(name, value)| name != "pubkey" && says(value)))
        };
        let mut here = data.iter().filter(|one| is_it(one)).peekable();
        // A key without signatures has no entry, or an empty one.
        if here.peek().is_none() && !data.is_empty() {
            wrong("it has other keys only")
        } else {
            Ok(here.any(|one| tells(&one)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_of_a_year_is_stored_as_its_watermark() {
        let folder = tempfile::tempdir().unwrap();
        let exports = Exports::new(folder.path(), "ab");
        let votes =
            (1..=82_000).map(|epoch| format!(r#"{{"source_epoch":"{}","target_epoch":"{epoch}"}}"#, epoch - 1));
        let history = format!(
            r#"{{"metadata":{{"interchange_format_version":"5","genesis_validators_root":"0x01"}},
                "data":[{{"pubkey":"0xAB","signed_blocks":[{{"slot":"7"}}],"signed_attestations":[{}]}}]}}"#,
            votes.collect::<Vec<_>>().join(",")
        );
        exports.keep(&history).unwrap();
        assert_eq!(exports.read().unwrap().unwrap(), Interchange::read(history.as_bytes()).unwrap().to_json());
    }

    #[test]
    fn newest_history_is_stored_and_invalid_ones_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let exports = Exports::new(folder.path(), "ab");
        assert_eq!(exports.read().unwrap(), None);
        let of = |key: &str, slot: u32| {
            format!(
                r#"{{"metadata":{{"interchange_format_version":"5"}},"data":[{{"pubkey":"{key}","signed_blocks":[{{"slot":"{slot}"}}]}}]}}"#
            )
        };
        exports.keep(&of("0xAB", 1)).unwrap();
        exports.keep(&of("0xab", 2)).unwrap();
        for odd in ["", "{}", "[]", &of("0xcd", 3), r#"{"metadata":{"interchange_format_version":"5"}}"#] {
            assert!(exports.keep(odd).is_err(), "{odd}");
        }
        exports.keep(r#"{"metadata":{"interchange_format_version":"5"},"data":[]}"#).unwrap();
        assert_eq!(exports.read().unwrap(), Some(of("0xab", 2)), "a client that has lost its history");
        let later = of("0xab", 3).replace(r#""5""#, r#""6""#).replace("signed_blocks", "signed_messages");
        exports.keep(&later).unwrap();
        assert_eq!(exports.read().unwrap(), Some(later), "a later format with other names");
        fs::write(folder.path().join("slashing-protection.json"), "{").unwrap();
        assert!(exports.read().is_err(), "an unreadable history is not an empty one");
    }
}
