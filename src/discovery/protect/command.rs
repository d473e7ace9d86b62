//! The command line of a node, where it is certain that flags which are added reach the program.

use mainstay_core::client::{items, text};
use serde_json::{Value, json};

use super::{
    Validator,
    script::{may_start_a_node, split_commands},
};

const SHELLS: [&str; 5] = ["sh", "bash", "ash", "dash", "zsh"];

pub(super) fn is_shell(word: &str) -> bool {
    SHELLS.contains(&word.rsplit('/').next().unwrap_or(word))
}

pub(super) fn list_words(container: &Value) -> Vec<&str> {
    items(&container["command"]).iter().chain(items(&container["args"])).map(text).collect()
}

pub(super) fn find_inline_script<'a>(words: &[&'a str]) -> Option<&'a str> {
    match words {
        [shell, .., option, script] if is_shell(shell) && option.starts_with('-') && option.contains('c') => {
            Some(script)
        }
        _ => None,
    }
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
    /// The part of a script before the command that starts the node.
    script: Option<String>,
    /// In a script, as they are written there.
    pub words: Vec<String>,
}

impl CommandLine {
    pub fn read(validator: &Validator<'_>, subcommands: &[&str]) -> Result<Self, String> {
        let container = validator.container();
        let mut words: Vec<_> = list_words(container).into_iter().map(str::to_owned).collect();
        let refuse = |why: &str| {
            format!(
                "it is not certain that new flags reach the program of container {}, because {why}: start that with args: [{}, …], or by the last command of an inline script",
                text(&container["name"]),
                subcommands[0]
            )
        };
        let line = match find_inline_script(&list_words(container)) {
            Some(script) => {
                let last = split_commands(script).pop().unwrap_or_default();
                Self {
                    command: words[..words.len() - 1].to_vec(),
                    script: Some(script[..last.at].into()),
                    words: last.words.into_iter().map(Into::into).collect(),
                }
            }
            None => Self {
                command: words.drain(..items(&container["command"]).len().min(1)).collect(),
                script: None,
                words,
            },
        };
        let at = line.words.iter().position(|word| subcommands.contains(&word.as_str()));
        let before = line.script.as_deref().unwrap_or_default();
        let is_wrapper = |word: &&String| {
            let is_defined =
                [format!("{word}()"), format!("{word} ()"), format!("function {word}"), format!("alias {word}=")]
                    .iter()
                    .any(|definition| before.contains(definition));
            is_defined
                || is_shell(word)
                || word.rsplit('.').next() == Some("sh")
                || !validator.read_called_files(container, word).is_empty()
        };
        if let Some(wrapper) = line
            .command
            .iter()
            .filter(|_| line.script.is_none())
            .chain(&line.words[..at.unwrap_or(line.words.len())])
            .find(is_wrapper)
        {
            return Err(refuse(&format!("{wrapper} is a script")));
        }
        let at = at.ok_or_else(|| refuse("its last command lacks that word"))?;
        if may_start_a_node(before)
            || validator.read_called_files(container, before).into_iter().any(may_start_a_node)
        {
            return Err(refuse("an earlier command or script may start it too"));
        }
        if line.words[at..].iter().any(|word| word == "--") {
            return Err(refuse("its arguments have --"));
        }
        Ok(line)
    }

    /// The name of the program that gets the subcommand, unless that is the image's own.
    pub fn find_program(&self, subcommands: &[&str]) -> Option<&str> {
        let all = self.command.iter().filter(|_| self.script.is_none()).chain(&self.words);
        let words: Vec<_> = all.map(String::as_str).take_while(|word| !subcommands.contains(word)).collect();
        let is_value = |at: usize| {
            at > 0 && words[at - 1].len() > 2 && words[at - 1].starts_with("--") && !words[at - 1].contains('=')
        };
        // `run` is a subcommand of cosmovisor.
        let at =
            (0..words.len()).rfind(|at| !words[*at].starts_with('-') && words[*at] != "run" && !is_value(*at))?;
        words[at].trim_matches(['"', '\'']).rsplit('/').next().filter(|name| !name.contains('$'))
    }

    /// Each as it is written, and as [`name_flag`] has it.
    pub fn list_flags(&self) -> impl Iterator<Item = (&str, String)> {
        self.words.iter().filter_map(|word| Some((word.split('=').next()?, name_flag(word)?)))
    }

    /// Removes a flag wherever it is, and returns its values.
    pub fn take(&mut self, flag: &str) -> Vec<String> {
        let (wanted, mut values, mut is_inside) = (name_flag(flag), Vec::new(), false);
        self.words.retain(|word| {
            let mut value = Some(word.as_str());
            is_inside &= !word.trim_start_matches(['1', '2']).starts_with('>');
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
        self.take(&flag.replacen("--", "--no-", 1));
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
