//! Whether a client keeps the state of every height. A new sync does not bring that back, or takes weeks.

use super::{ContainerSetup, Names, Setting, Settings, collect_names, has_any_word, list_clients};

static SWITCHES: Names = Names::new(|| collect_names(|client| &client.archive_switches));

fn shows_archive(setting: &Setting) -> bool {
    let has_value = |(name, words): (&String, &Vec<String>)| {
        // A value from a Secret may be any.
        let is_unknown = setting.value.contains('$') && *name != "config";
        setting.ends_with(name) && (is_unknown || setting.has_any_word(words))
    };
    // Substrate keeps all blocks by default, and a sync brings them back.
    (list_clients().iter().flat_map(|client| &client.archive_values).any(has_value)
        && !setting.ends_with("blocks-pruning"))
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
        let by_default = self
            .list_clients()
            .filter(|client| client.is_archive_by_default)
            .last()
            .map(|client| &client.name)
            .filter(|_| !self.settings.all.iter().any(prunes));
        self.settings.find_archive().or_else(|| Some(format!("the default of {}", by_default?)))
    }
}
