//! Where the keys of an Ethereum validator client are. Two copies of it are harmless only if neither has a key of its own.

use super::{ContainerSetup, Names, Setting, collect_names};

static KEY_STORES: Names = Names::new(|| collect_names(|client| &client.key_store_settings));

/// From the safest to the least safe.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeyPlace {
    Dirk,
    Web3Signer,
    /// No setting shows it.
    #[default]
    Unknown,
    /// The place of further settings, beside one that names a signer.
    Unread(Box<str>),
    /// What shows it.
    InPod(Box<str>),
}

impl KeyPlace {
    pub(super) fn read(containers: &[ContainerSetup]) -> Self {
        containers.iter().filter_map(ContainerSetup::find_key_place).max().unwrap_or_default()
    }

    /// Why the pod may have a key of its own.
    pub fn explain_doubt(&self) -> Option<String> {
        Some(match self {
            Self::Dirk | Self::Web3Signer => return None,
            Self::Unknown => "no flag or variable shows that it has all its keys in a remote signer".into(),
            Self::Unread(place) => {
                format!("Mainstay cannot read {place}, which may give it a key store: write its settings as flags")
            }
            Self::InPod(evidence) => format!("it may have keys of its own ({evidence})"),
        })
    }
}

/// Whether its command line may name a file of settings as Teku takes it: `-c FILE` or `@FILE`.
pub(super) fn has_short_file_option(words: &[&str]) -> bool {
    let is_shell = words.first().is_some_and(|program| program.ends_with("sh"));
    let own = words.iter().skip(is_shell.into()).skip_while(|word| is_shell && word.starts_with('-'));
    own.flat_map(|word| word.split_whitespace()).any(|word| word.starts_with("-c") || word.starts_with('@'))
}

impl ContainerSetup {
    /// `None` if nothing shows that it signs.
    fn find_key_place(&self) -> Option<KeyPlace> {
        let signing = self.find_signing()?;
        // With an empty URL a client falls back to its wallet.
        let is_set = |names: &[String]| {
            names.iter().any(|name| {
                let names = [name.as_str()];
                let mut all = self.settings.find_all(&names).peekable();
                all.peek().is_some()
                    && all.all(|of| of.is_enabled() && (!name.ends_with("url") || of.value.contains("://")))
            })
        };
        // Clients take several spellings, and variables with a prefix.
        let is_key_store = |setting: &&Setting| {
            let name = setting.name.replace('-', "");
            setting.is_enabled() && KEY_STORES.iter().any(|known| name.ends_with(&known.replace('-', "")))
        };
        let own = self.settings.all.iter().find(is_key_store).map(Setting::describe);
        if let Some(evidence) = own.or_else(|| Some(format!("the volume {}", self.key_volume.as_ref()?))) {
            return Some(KeyPlace::InPod(evidence.into()));
        }
        let remote = self.list_clients().find_map(|client| {
            let place = is_set(&client.dirk_settings).then_some(KeyPlace::Dirk);
            let place = place.or(is_set(&client.web3signer_settings).then_some(KeyPlace::Web3Signer))?;
            let file = self.has_short_file_option.then_some("the file that -c or @ names");
            let unread = self.unread.as_deref().or(file).filter(|_| !client.uses_only_its_signer);
            Some(unread.map_or(place, |unread| KeyPlace::Unread(unread.into())))
        });
        let is_signer = self.list_clients().any(|client| client.kind == Some(super::Software::Web3Signer));
        remote.or(Some(if is_signer { KeyPlace::InPod(signing.into()) } else { KeyPlace::Unknown }))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::client::PodSetup;

    const FETCH: &str = "validator --externalSigner.url=http://signer:9000 --externalSigner.fetch";

    fn container(image: &str, args: &str) -> Value {
        json!({"image": image, "args": args.split(' ').collect::<Vec<_>>()})
    }

    fn read(containers: &[Value]) -> KeyPlace {
        PodSetup::read(&json!({"containers": containers})).key_place
    }

    #[test]
    fn keys_are_remote_only_with_a_setting_that_excludes_all_others() {
        for (image, args, is_remote) in [
            ("chainsafe/lodestar", FETCH, true),
            ("chainsafe/lodestar", "validator --externalSigner.url=http://signer:9000", false),
            ("chainsafe/lodestar", &format!("{FETCH}=false"), false),
            ("chainsafe/lodestar", &format!("{FETCH} --importKeystores=/keys"), false),
            ("chainsafe/lodestar", &format!("{FETCH} --keymanager"), false),
            ("chainsafe/lodestar", &format!("{FETCH} --rcConfig=/a.yaml"), false),
            ("chainsafe/lodestar", &format!("{FETCH} --import-keystores=/keys"), false),
            ("chainsafe/lodestar", &format!("LODESTAR_IMPORT_KEYSTORES=/keys lodestar {FETCH}"), false),
            ("consensys/teku", "vc --validators-external-signer-url=http://s:9000 --validators-keys=/a:/b", false),
            ("consensys/teku", "vc --validators-external-signer-url=http://s:9000 -c /settings", false),
            ("consensys/teku", "vc --validators-external-signer-url=http://s:9000 @/flags", false),
            ("offchainlabs/prysm-validator", "--validators-external-signer-url= --wallet-dir=/w", false),
            ("offchainlabs/prysm-validator", "--validators-external-signer-url=$(URL)", false),
            ("example/wrapper", FETCH, false),
            ("consensys/teku", "vc --validators-external-signer-url=http://signer:9000", true),
            ("consensys/teku", "vc --validators-external-signer-url=http://s:9000 --validator-keys=/a:/b", false),
            ("offchainlabs/prysm-validator", "--validators-external-signer-url=http://signer:9000", true),
            ("serenita-org/vero", "--remote-signer-url=http://signer:9000", true),
            ("sigp/lighthouse", "lighthouse vc", false),
            ("attestant/vouch", "--base-dir=/config", false),
        ] {
            assert_eq!(read(&[container(image, args)]).explain_doubt().is_none(), is_remote, "{image} {args}");
        }
        let variable = json!({"name": "VOUCH_ACCOUNTMANAGER_DIRK_ACCOUNTS", "value": "Validators"});
        assert_eq!(read(&[json!({"image": "attestant/vouch", "env": [variable]})]), KeyPlace::Dirk);
    }

    #[test]
    fn every_container_that_signs_counts() {
        let client = container("chainsafe/lodestar", FETCH);
        assert_eq!(read(&[client.clone(), container("example/exporter", "run")]), KeyPlace::Web3Signer);
        for other in [container("sigp/lighthouse", "lighthouse vc"), container("consensys/web3signer", "eth2")] {
            assert!(read(&[client.clone(), other.clone()]).explain_doubt().is_some(), "{other}");
        }
    }
}
