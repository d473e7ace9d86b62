//! The command line of a node, where it is certain that flags which are added reach the program.

use mainstay_core::client::{items, text};
use serde_json::{Value, json};

use super::Validator;

const SHELLS: [&str; 5] = ["sh", "bash", "ash", "dash", "zsh"];

pub(super) fn list_words(container: &Value) -> Vec<&str> {
    items(&container["command"]).iter().chain(items(&container["args"])).map(text).collect()
}

/// `--importKeystores` and `--import-keystores=x` are both `importkeystores`.
fn name_flag(word: &str) -> Option<String> {
    let name = word.strip_prefix("--")?.split('=').next()?;
    Some(name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_lowercase())
}

#[derive(Clone, Debug)]
pub(super) struct CommandLine {
    /// What stays as it is: the container's `command` up to the subcommand, or a shell with its options.
    command: Vec<String>,
    /// The lines of a script before the one that starts the node.
    script: Option<String>,
    /// In a script, as they are written there.
    pub words: Vec<String>,
}

impl CommandLine {
    pub fn read(validator: &Validator<'_>, subcommands: &[&str]) -> Result<Self, String> {
        let container = validator.container();
        let mut words: Vec<_> = list_words(container).into_iter().map(str::to_owned).collect();
        let is_shell = |word: &str| SHELLS.contains(&word.rsplit('/').next().unwrap_or(word));
        let line = match &words[..] {
            [shell, .., option, script] if is_shell(shell) && option.starts_with('-') && option.contains('c') => {
                let script = script.replace("\\\n", " ");
                let (before, last) = script.split_at(script.trim_end().rfind('\n').map_or(0, |at| at + 1));
                let is_one_command = !last.contains([';', '&', '|', '<', '>', '#', '`'])
                    && last
                        .split_whitespace()
                        .all(|word| ['"', '\''].iter().all(|quote| word.matches(*quote).count() % 2 == 0))
                    && !before.split_whitespace().any(|word| word == "exec" || subcommands.contains(&word));
                is_one_command.then(|| Self {
                    command: words[..words.len() - 1].to_vec(),
                    script: Some(before.into()),
                    words: last.split_whitespace().map(Into::into).collect(),
                })
            }
            _ => {
                let command = words.drain(..items(&container["command"]).len().min(1)).collect();
                Some(Self { command, script: None, words })
            }
        };
        let passes_flags = |line: &Self| {
            let Some(at) = line.words.iter().position(|word| subcommands.contains(&word.as_str())) else {
                return false;
            };
            let is_script = |word: &String| {
                is_shell(word)
                    || word.rsplit('.').next() == Some("sh")
                    || validator
                        .find_mount(word)
                        .is_some_and(|mount| validator.find_volume(mount)["configMap"].is_object())
            };
            !line.command.iter().filter(|_| line.script.is_none()).chain(&line.words[..at]).any(is_script)
                && !line.words[at..].iter().any(|word| word == "--")
        };
        line.filter(passes_flags).ok_or_else(|| format!(
   "it is not certain that new flags reach the program of container {}: start that with args: [{}, …], or by the last line of an inline script and nothing else", text(&container["name"]), subcommands[0]))
    }

    pub fn list_flags(&self) -> impl Iterator<Item = String> {
        self.words.iter().filter_map(|word| name_flag(word))
    }

    /// Removes a flag wherever it is, and returns its values.
    pub fn take(&mut self, flag: &str) -> Vec<String> {
        let (wanted, mut values, mut is_inside) = (name_flag(flag), Vec::new(), false);
        self.words.retain(|word| {
            let mut value = Some(word.as_str());
            if word.starts_with('-') {
                (is_inside, value) = (name_flag(word) == wanted, word.split_once('=').map(|(_, value)| value));
            }
            values.extend(value.filter(|_| is_inside).map(|value| value.trim_matches(['"', '\'']).to_owned()));
            !is_inside
        });
        values
    }

    pub fn set(&mut self, flag: &str, value: &str) {
        self.take(flag);
        self.words.push(format!("{flag}={value}"));
    }

    pub fn write(&self, container: &mut Value) {
        if !self.command.is_empty() {
            container["command"] = json!(self.command);
        }
        container["args"] = match &self.script {
            Some(before) => json!([format!("{before}{}", self.words.join(" "))]),
            None => json!(self.words),
        };
    }
}
