//! Start scripts in `ConfigMap`s. The validator goes on using them, so a member that needs a change gets a copy inline.

use mainstay_core::client::{items, text};
use serde_json::{Value, json};

use super::{
    Validator,
    command::{is_shell, list_words},
    key_steps,
};

/// By these a script sees where it is, or what it was called with.
const SELF_REFERENCES: [&str; 9] = ["$0", "${0", "BASH_SOURCE", "$@", "${@", "$*", "$1", "${1", "$#"];

/// Changes `pod`, a copy of the validator's, and returns the name of each such container with the path of its script.
pub(super) fn write_inline<'a>(validator: &Validator<'a>, pod: &mut Value) -> Vec<(&'a str, &'a str)> {
    let inits =
        items(&validator.pod()["initContainers"]).iter().enumerate().map(|(at, of)| ("initContainers", at, of));
    let mut scripts = Vec::new();
    for (list, at, container) in inits.chain([("containers", validator.node, validator.container())]) {
        let Some((shell, path, script)) = read_script(validator, container) else { continue };
        if list == "containers" || key_steps::mentions_key(script) {
            // The kubelet replaces `$$`, and `$(NAME)` of a variable.
            let escaped =
                items(&container["env"]).iter().fold(script.replace("$$", "$$$$"), |script, variable| {
                    let name = text(&variable["name"]);
                    script.replace(&format!("$({name})"), &format!("$$({name})"))
                });
            (pod[list][at]["command"], pod[list][at]["args"]) =
                (json!([shell, vec!["-c"]].concat()), json!([escaped]));
            scripts.push((text(&container["name"]), path));
        }
    }
    scripts
}

/// The shell with its options, the path and the content, if the container runs nothing but one file.
fn read_script<'a>(validator: &Validator<'a>, container: &'a Value) -> Option<(Vec<&'a str>, &'a str, &'a str)> {
    let words = list_words(container);
    let (last, before) = words.split_last().filter(|_| container["command"].is_array())?;
    let (options, has_shell) =
        (before.get(1..).unwrap_or_default(), before.first().copied().is_some_and(is_shell));
    let path = last.trim().trim_start_matches("exec ");
    let (_, _, script) = validator.read_file(container, path)?;
    let shell = match options {
        [] if has_shell => before.to_vec(),
        // A shell runs such a file itself.
        ["-c"] if has_shell && !script.starts_with("#!") => before[..1].to_vec(),
        _ if before.is_empty() || (has_shell && options == ["-c"]) => {
            let first = script.lines().next()?.strip_prefix("#!")?;
            first.split_whitespace().skip_while(|word| *word == "/usr/bin/env").collect()
        }
        _ if has_shell && options.iter().all(|option| option.starts_with('-') && !option.contains('c')) => {
            before.to_vec()
        }
        _ => return None,
    };
    let is_plain = is_shell(shell.first()?) && !SELF_REFERENCES.iter().any(|word| script.contains(word));
    is_plain.then_some((shell, path, script))
}
