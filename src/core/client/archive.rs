//! Whether a client keeps the state of every height. A new sync does not bring that back, or takes weeks.

use super::{ContainerSetup, Setting, Settings, has_any_word, slug};

/// The end of the name of a setting, and the words of its value in an archive.
const VALUES: [(&str, &[&str]); 11] = [
    // The Cosmos SDK and Substrate.
    ("pruning", &["nothing", "archive"]),
    // geth and Erigon.
    ("gcmode", &["archive"]),
    ("history-state", &["0"]),
    ("prune-mode", &["archive"]),
    // Nethermind.
    ("pruning-mode", &["none"]),
    ("pruningconfig-mode", &["none"]),
    ("config", &["archive"]),
    // Lighthouse, Besu, Teku and Nimbus.
    ("prune-blobs", &["false"]),
    ("data-storage-format", &["forest", "archive"]),
    ("data-storage-mode", &["archive"]),
    ("history", &["archive"]),
];
/// Of geth's file, Nitro, NEAR and Lighthouse.
const SWITCHES: [&str; 4] = ["eth-nopruning", "caching-archive", "archive", "reconstruct-historic-states"];

fn shows_archive(setting: &Setting) -> bool {
    let has_value = |(name, words): &(&str, &[&str])| {
        // A value from a Secret may be any.
        let is_unknown = setting.value.contains('$') && *name != "config";
        setting.ends_with(name) && (is_unknown || has_any_word(&slug(&setting.value), words))
    };
    // Substrate keeps all blocks by default, and a sync brings them back.
    (VALUES.iter().any(has_value) && !setting.ends_with("blocks-pruning"))
        || (SWITCHES.iter().any(|name| setting.has_full_name(name)) && setting.is_enabled())
}

impl Settings {
    /// Names the setting that makes the client an archive.
    pub fn find_archive(&self) -> Option<String> {
        self.all.iter().find(|setting| shows_archive(setting)).map(Setting::describe)
    }
}

impl ContainerSetup {
    pub fn find_archive(&self) -> Option<String> {
        let prunes =
            |setting: &Setting| has_any_word(&setting.name, &["full", "minimal", "prune"]) && setting.is_flag();
        let by_default = self.find_program(&["reth", "op-reth"]).filter(|_| !self.settings.all.iter().any(prunes));
        self.settings.find_archive().or_else(|| Some(format!("the default of {}", by_default?)))
    }
}
