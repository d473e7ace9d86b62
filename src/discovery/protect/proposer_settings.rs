//! Where Lodestar has its fee recipients, gas limits, builder settings and graffiti (1.5.1 and 1.22.0, `cmds/validator`).
//! A member that lacks them signs all the same, and its fees go to `--suggestedFeeRecipient` or to the zero address.

use mainstay_core::client::{Settings, items, text};
use serde_json::Value;

use super::{
    Choices, Statement, Validator,
    command::{CommandLine, list_words},
};
use crate::objects::has_mount;

const FILE: [&str; 2] = ["proposersettingsfile", "proposer-settings-file"];
const FOLDER: [&str; 2] = ["proposerdir", "proposer-dir"];
const RECIPIENT: [&str; 2] = ["suggestedfeerecipient", "suggested-fee-recipient"];

pub(super) fn find_obstacle(validator: &Validator<'_>, choices: &Choices) -> Option<String> {
    let settings = validator.read_settings();
    // With this file, Lodestar neither reads nor stores other settings.
    if has_flag(validator, &FILE) {
        let why = explain_loss(validator, &settings, &FILE)?;
        return Some(format!(
            "members may lack the fee recipients in its --proposerSettingsFile, because {why}: mount that file from a ConfigMap, and name it by its full path"
        ));
    }
    let loss = has_flag(validator, &FOLDER).then(|| explain_loss(validator, &settings, &FOLDER)).flatten();
    let why = match loss {
        Some(why) => format!("it reads them from --proposerDir, and {why}"),
        None if settings.find_enabled(&["keymanager"]).is_some() => {
            "those that were set through its Keymanager API are in its folder proposerConfigs, which members do not get".into()
        }
        None => return None,
    };
    choices.ask_for(
        Statement::NoStoredProposerSettings,
        &format!(
            "members may lack its fee recipients and other proposer settings, and would then pay {}: {why}. Write them into a --proposerSettingsFile in a ConfigMap. If that folder is empty, and nothing sets them through the API",
            name_default(validator)
        ),
    )
}

/// Also a client without the Keymanager API reads what was stored while it had one.
pub(super) fn write_note(validator: &Validator<'_>) -> Option<String> {
    (!has_flag(validator, &FILE)).then(|| {
        format!(
            "members keep no fee recipients, gas limits or graffiti that were or will be set through the Keymanager API, and pay {} instead: if the client's --dataDir has a folder proposerConfigs, write those settings into a --proposerSettingsFile first",
            name_default(validator)
        )
    })
}

/// On the command line itself: a script or a file that is only mounted may have it too.
fn has_flag(validator: &Validator<'_>, names: &[&str]) -> bool {
    let line = CommandLine::read(validator, &["validator"]);
    line.is_ok_and(|line| line.list_flags().any(|(_, name)| names.contains(&name.as_str())))
}

fn name_default(validator: &Validator<'_>) -> &'static str {
    if has_flag(validator, &RECIPIENT) {
        "all fees to --suggestedFeeRecipient"
    } else {
        "all fees to the zero address"
    }
}

/// Why a member may not find there what the validator finds.
fn explain_loss<'a>(validator: &Validator<'a>, settings: &Settings, flag: &[&str]) -> Option<String> {
    let folder = std::path::Path::new(text(&validator.container()["workingDir"]));
    let path = settings.find(flag).map(|setting| folder.join(&setting.value));
    let Some(path) = path.filter(|path| path.is_absolute()) else {
        return Some("its path is relative or has a variable".into());
    };
    // Without a mount, it is in the image or is written by the container's script.
    let mount = validator.find_mount(path.to_str()?)?;
    let name = path.file_name()?.to_str()?;
    let writes_it = |container: &'a Value| {
        let script = list_words(container).join(" ");
        let mut scripts = validator.read_called_files(container, &script).into_iter().chain([script.as_str()]);
        has_mount(container, &mount["name"]) && scripts.any(|script| script.contains(name))
    };
    (validator.is_claim(mount) && !items(&validator.pod()["initContainers"]).iter().any(writes_it))
        .then(|| format!("it is on claim {}, which members get empty", text(&mount["name"])))
}
