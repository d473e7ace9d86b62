//! Whether a client signs. The settings of all clients are looked for in each, because its image may have any name.

use super::{ContainerSetup, Names, Settings, Signs, Software, collect_names, list_clients};

pub(super) static SETTINGS: Names = Names::new(|| collect_names(|client| &client.signing_settings));
/// Those of development chains. Elsewhere than in a flag, these words mean something else.
const FLAGS: [&str; 9] = ["dev", "alice", "bob", "charlie", "dave", "eve", "ferdie", "one", "two"];
const SUBCOMMANDS: [&str; 3] = ["vc", "validator_client", "validator-client"];

static REMOTE_SIGNERS: Names = Names::new(|| collect_names(|client| &client.remote_signer_settings));
static STATE_FILES: Names = Names::new(|| collect_names(|client| &client.signing_state_files));

/// Whether a client keeps its signing state in a file of this name.
pub fn is_signing_state_file(name: &str) -> bool {
    STATE_FILES.iter().any(|pattern| match pattern.split_once('*') {
        Some((start, end)) => name.starts_with(start) && name.ends_with(end),
        None => name == *pattern,
    })
}

impl Settings {
    /// A variable in place of the address may be empty.
    pub fn has_remote_signer(&self) -> bool {
        let is_address = |value: &str| value.contains(':') && !value.starts_with('$');
        self.find_all(&REMOTE_SIGNERS).next().is_some_and(|setting| is_address(&setting.value))
    }

    /// Names the setting that makes the client sign.
    pub fn find_signing(&self) -> Option<String> {
        let does_not_vote = self.find_enabled(&["no-voting"]).is_some();
        let mut found = self.all.iter().filter(|setting| {
            (SETTINGS.iter().any(|name| setting.has_full_name(name))
                || list_clients()
                    .iter()
                    .flat_map(|client| &client.signing_values)
                    .any(|(name, words)| setting.ends_with(name) && setting.has_any_word(words))
                || (setting.is_flag() && FLAGS.contains(&setting.name.as_str())))
                && setting.is_enabled()
                && !(does_not_vote && setting.has_full_name("vote-account"))
        });
        Some(found.next()?.describe())
    }
}

impl ContainerSetup {
    /// Names the setting, program or volume that shows that it signs.
    pub fn find_signing(&self) -> Option<String> {
        let settings = &self.settings;
        settings
            .find_signing()
            .or_else(|| self.runs_validator_client().then(|| "the command of a validator client".into()))
            .or_else(|| {
                Some(format!(
                    "the program {}",
                    self.list_clients().find(|client| client.signs == Signs::Always)?.programs.first()?
                ))
            })
            .or_else(|| Some(format!("its volume {} seems to hold keys", self.key_volume.as_ref()?)))
    }

    pub(super) fn runs_validator_client(&self) -> bool {
        let settings = &self.settings;
        // Scripts have the word `validator` in their messages, too.
        settings.has_subcommand(&SUBCOMMANDS)
            || settings.programs.iter().any(|program| program == "validator")
            || (settings.has_subcommand(&["validator"])
                && self.list_clients().any(|client| client.kind == Some(Software::Beacon)))
    }

    pub fn runs_tmkms(&self) -> bool {
        self.list_clients().any(|client| client.id == "tmkms")
    }

    /// Whether no file makes it sign.
    pub fn signs_only_by_flag(&self) -> bool {
        // A fork may keep the name of its original's program.
        self.list_clients().map(|client| client.signs == Signs::OnlyByFlag).min().unwrap_or(false)
    }
}
