//! Finds the key stores (EIP-2335) of a member and their passwords, in the layouts that clients and their charts use.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use mainstay_signing::key_set::{MAX_KEYS, is_bls_key};
use serde_json::Value;
use zeroize::Zeroizing;

use super::api::{Keystore, plain_key};

#[derive(Debug, thiserror::Error)]
pub enum KeystoreError {
    #[error("failed to read {}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("{} is no key store (EIP-2335) with a pubkey of 96 hexadecimal digits: correct or remove it", .0.display())]
    Invalid(PathBuf),
    #[error("{} and {} have the same key: remove one of them", .0.display(), .1.display())]
    Twice(PathBuf, PathBuf),
    #[error(
        "there are more than {MAX_KEYS} key stores, the limit of one group: divide the keys among several clients"
    )]
    TooMany,
    #[error(
        "there are {passwords} --keystore-password for {keystores} --keystore: pass one for all, or one for each in the same \
         order"
    )]
    PasswordCount { keystores: usize, passwords: usize },
    #[error("{} has no password: write it into {} or {}", keystore.display(), tried[0].display(), tried[1].display())]
    NoPassword { keystore: PathBuf, tried: [PathBuf; 2] },
    #[error("{} has another key than when it was read first", .0.display())]
    Replaced(PathBuf),
}

/// The files of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyFiles {
    pub keystore: PathBuf,
    pub password: PathBuf,
}

impl KeyFiles {
    /// Reads both files. A mounted Secret can change, and no other key than `key` may reach the client.
    pub(super) fn read(&self, key: &str) -> Result<Keystore, KeystoreError> {
        let password = Zeroizing::new(read_text(&self.password)?.trim_end_matches(['\r', '\n']).to_owned());
        let json = read_text(&self.keystore)?;
        if serde_json::from_str(&json).ok().and_then(|store| public_key(&store)).as_deref() != Some(key) {
            return Err(KeystoreError::Replaced(self.keystore.clone()));
        }
        Ok(Keystore { json, password })
    }
}

/// The files of every key, by public key. Each path is a file or a folder; `passwords` has one for all, or one for each.
pub fn find_keystores(
    keystores: &[PathBuf],
    passwords: &[PathBuf],
) -> Result<BTreeMap<String, KeyFiles>, KeystoreError> {
    if passwords.len() != 1 && passwords.len() != keystores.len() {
        return Err(KeystoreError::PasswordCount { keystores: keystores.len(), passwords: passwords.len() });
    }
    let mut found = BTreeMap::new();
    for (given, password) in keystores.iter().zip(passwords.iter().cycle()) {
        let is_folder = given.is_dir();
        for keystore in if is_folder { json_files(given, true)? } else { vec![given.clone()] } {
            let invalid = || KeystoreError::Invalid(keystore.clone());
            let store: Value = serde_json::from_str(&read_text(&keystore)?).map_err(|_| invalid())?;
            // Deposit data and slashing protection are often kept beside the key stores.
            if is_folder && store.get("crypto").is_none() {
                continue;
            }
            let key = public_key(&store).ok_or_else(invalid)?;
            let password = find_password(password, &keystore, &key)?;
            if let Some(first) = found.insert(key, KeyFiles { keystore: keystore.clone(), password }) {
                return Err(KeystoreError::Twice(first.keystore, keystore));
            }
            if found.len() > MAX_KEYS {
                return Err(KeystoreError::TooMany);
            }
        }
    }
    Ok(found)
}

/// The JSON files of a folder, and with `descend` those of its subfolders.
fn json_files(folder: &Path, descend: bool) -> Result<Vec<PathBuf>, KeystoreError> {
    let failed = |error| KeystoreError::File { path: folder.to_owned(), error };
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let (name, path) = (entry.file_name(), entry.path());
        // A mounted Secret has every file once more in hidden folders, and only root may read `lost+found` of a volume.
        if name.as_encoded_bytes().starts_with(b".") || name == "lost+found" {
            continue;
        }
        if descend && path.is_dir() {
            files.extend(json_files(&path, false)?);
        } else if path.is_file() && path.extension().is_some_and(|extension| extension == "json") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// In a folder, a password is named after its key (Lighthouse, Lodestar, Nimbus) or after its key store (Teku).
fn find_password(given: &Path, keystore: &Path, key: &str) -> Result<PathBuf, KeystoreError> {
    if !given.is_dir() {
        return Ok(given.to_owned());
    }
    let by_keystore = given.join(keystore.file_name().unwrap_or_default()).with_extension("txt");
    let tried = [given.join(format!("0x{key}")), by_keystore];
    let found = tried.iter().find(|path| path.is_file()).cloned();
    found.ok_or_else(|| KeystoreError::NoPassword { keystore: keystore.to_owned(), tried })
}

fn public_key(store: &Value) -> Option<String> {
    store["pubkey"].as_str().map(plain_key).filter(|key| is_bls_key(key))
}

fn read_text(path: &Path) -> Result<Zeroizing<String>, KeystoreError> {
    let read = fs::read_to_string(path).map(Zeroizing::new);
    read.map_err(|error| KeystoreError::File { path: path.to_owned(), error })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use tempfile::TempDir;

    use super::*;

    fn key(number: usize) -> String {
        format!("{number:a>96}")
    }

    fn store(number: usize) -> String {
        format!(r#"{{"crypto": {{}}, "pubkey": "0x{}"}}"#, key(number).to_uppercase())
    }

    fn folder(files: &[(&str, &str)]) -> TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        folder
    }

    fn find(root: &TempDir, keystores: &[&str], passwords: &[&str]) -> Result<BTreeMap<String, KeyFiles>, String> {
        let paths = |names: &[&str]| names.iter().map(|name| root.path().join(name)).collect::<Vec<_>>();
        find_keystores(&paths(keystores), &paths(passwords)).map_err(|error| error.to_string())
    }

    #[test]
    fn every_key_gets_its_password_in_each_layout() {
        let root = folder(&[
            ("secret/..data/keystore-1.json", &store(1)),
            ("secret/keystore-1.txt", "one\n"),
            (&format!("validators/0x{}/voting-keystore.json", key(2)), &store(2)),
            (&format!("secrets/0x{}", key(2)), "two"),
            ("deposit/keystore-m_12381_3600_3_0_0.json", &store(3)),
            ("deposit/deposit_data.json", "[{}]"),
            ("single", &store(4)),
            ("password", "shared"),
        ]);
        symlink("..data/keystore-1.json", root.path().join("secret/keystore-1.json")).unwrap();
        let passwords = |keystores: &[&str], passwords: &[&str]| -> Vec<_> {
            let found = find(&root, keystores, passwords).unwrap();
            found.iter().map(|(key, files)| files.read(key).unwrap().password.to_string()).collect()
        };
        let all = ["secret", "validators", "deposit", "single"];
        assert_eq!(
            passwords(&all, &["secret", "secrets", "password", "password"]),
            ["one", "two", "shared", "shared"]
        );
        assert_eq!(passwords(&all, &["password"]), ["shared"; 4]);
    }

    #[test]
    fn wrong_files_are_refused_by_name() {
        let root = folder(&[
            ("good/a.json", &store(1)),
            ("copy/b.json", &store(1)),
            ("cut/c.json", &store(2)[..20]),
            ("short/d.json", r#"{"crypto": {}, "pubkey": "ab"}"#),
        ]);
        for (keystores, passwords, words) in [
            (&["good", "copy"][..], &["p"][..], "b.json have the same key"),
            (&["cut"], &["p"], "c.json is no key store"),
            (&["short"], &["p"], "d.json is no key store"),
            (&["absent"], &["p"], "failed to read"),
            (&["good"], &["copy"], "copy/a.txt"),
            (&["good"], &["p", "q"], "2 --keystore-password for 1 --keystore"),
        ] {
            let why = find(&root, keystores, passwords).unwrap_err();
            assert!(why.contains(words), "{why}");
        }
    }

    #[test]
    fn keys_beyond_the_limit_are_refused() {
        let root = folder(&[]);
        let add = |number| fs::write(root.path().join(format!("{number}.json")), store(number)).unwrap();
        (0..MAX_KEYS).for_each(add);
        assert_eq!(find(&root, &[""], &["p"]).unwrap().len(), 1_000);
        add(MAX_KEYS);
        assert!(find(&root, &[""], &["p"]).unwrap_err().contains("more than 1000 key stores"));
    }

    #[test]
    fn file_that_has_got_another_key_is_not_read() {
        let root = folder(&[("a.json", &store(1)), ("p", "")]);
        let files = find(&root, &["a.json"], &["p"]).unwrap().remove(&key(1)).unwrap();
        fs::write(&files.keystore, store(2)).unwrap();
        assert!(matches!(files.read(&key(1)), Err(KeystoreError::Replaced(_))));
    }
}
