//! What is no key file, and may yield the key all the same. `init --recover` of the Cosmos SDK derives the consensus key from
//! a mnemonic (`InitializeNodeValidatorFilesFromMnemonic`), which charts call that of the keyring.

use mainstay_core::client::{has_words, items, list_config_maps, slug, text};
use serde_json::Value;

use super::{Validator, command::list_words, script::split_commands};
use crate::objects::list_mounts;

const MNEMONIC_WORDS: [&str; 4] = ["mnemonic", "seedphrase", "seedwords", "recoveryphrase"];
#[rustfmt::skip]
const KEY_WORDS: [&str; 9] = [
    "validator-key", "val-key", "consensus-key", "signing-key", "private-key", "priv-key", "privkey", "priv-validator", "key-seed",
];
/// A variable that ends so has no key itself.
const REFERENCES: [&str; 9] = ["file", "path", "dir", "name", "type", "algo", "laddr", "address", "state"];

/// The places of a container that have such a thing, by their names or by their form.
pub(super) fn list_places<'a>(validator: &Validator<'a>, container: &'a Value) -> Vec<String> {
    let (mounted, with_variables) = list_config_maps(container, validator.pod());
    let read = |map: &'a str| validator.list_files(map);
    let own = items(&container["env"])
        .iter()
        .map(|variable| (text(&variable["name"]), &variable["value"], &variable["valueFrom"]));
    let shared =
        with_variables.into_iter().flat_map(read).map(|(name, value)| (name.as_str(), value, &Value::Null));
    let variables = own.chain(shared).filter(|(name, value, source)| {
        let reference = &source["configMapKeyRef"];
        let entry = read(text(&reference["name"])).find(|(key, _)| reference["key"] == **key);
        let value = text(entry.map_or(*value, |(_, value)| value));
        let is_named = names_mnemonic(name)
            || names_mnemonic(&source.to_string())
            || names_key(name)
            || names_key(text(&source["secretKeyRef"]["key"]));
        (is_named && (!value.is_empty() || source.is_object())) || has_phrase(value)
    });
    let mut places: Vec<_> = variables.map(|(name, ..)| format!("the variable {name}")).collect();
    let secrets = items(&container["envFrom"]).iter().map(|source| text(&source["secretRef"]["name"]));
    places.extend(secrets.filter(|name| names_mnemonic(name)).map(|name| format!("Secret {name}")));
    let mounts =
        list_mounts(container).filter(|mount| names_mnemonic(&format!("{mount}{}", validator.find_volume(mount))));
    places.extend(mounts.map(|mount| format!("the volume {}", text(&mount["name"]))));
    let files = mounted
        .into_iter()
        .flat_map(read)
        .filter(|(name, content)| names_mnemonic(name) || has_phrase(text(content)));
    places.extend(files.map(|(name, _)| format!("the file {name}")));

    let words = [list_words(container), list_words(&container["lifecycle"]["postStart"]["exec"])].concat();
    let scripts = [validator.read_called_files(container, &words.join(" ")), words].concat();
    let recovers =
        |word: &&str| names_mnemonic(word) || ["--recover", "--recover=true"].contains(word) || has_phrase(word);
    if scripts.into_iter().any(|script| {
        has_phrase(script) || split_commands(script).iter().any(|command| command.words.iter().any(recovers))
    }) {
        places.push("a command that recovers a key".into());
    }
    places
}

fn names_mnemonic(name: &str) -> bool {
    let letters = slug(name).replace('-', "");
    MNEMONIC_WORDS.iter().any(|word| letters.contains(word))
}

fn names_key(name: &str) -> bool {
    let name = slug(name);
    KEY_WORDS.iter().any(|words| has_words(&name, words))
        && !REFERENCES.contains(&name.rsplit('-').next().unwrap_or_default())
}

/// Whether a line or a quotation has the form of BIP-39: 12 to 24 words, in threes, of three to eight letters.
fn has_phrase(content: &str) -> bool {
    content.split(['\n', '"', '\'', '=', ':']).any(|part| {
        let is_word =
            |word: &str| (3..=8).contains(&word.len()) && word.bytes().all(|byte| byte.is_ascii_lowercase());
        part.split_whitespace().all(is_word) && [12, 15, 18, 21, 24].contains(&part.split_whitespace().count())
    })
}
