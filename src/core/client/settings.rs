//! What a container is started with: its command line, its variables, and the files of its `ConfigMap`s.

use std::collections::BTreeMap;

use super::{config_file, slug};

/// After these words, the next one is the program.
const BEFORE_A_PROGRAM: [&str; 14] =
    [";", "&&", "||", "&", "exec", "then", "else", "do", "--", "tini", "dumb-init", "node", "sh", "bash"];

/// Subcommands that are recognised also after a flag, whose value they could be.
const NO_VALUES: [&str; 6] = ["validator_client", "validator-client", "vc", "beacon_node", "bn", "start"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    Flag,
    Variable,
    File,
}

#[derive(Clone, Debug)]
pub struct Setting {
    /// As a slug. In a file, it begins with the sections or objects that it is in.
    pub name: String,
    /// Where its last key begins in `name`.
    key_at: usize,
    /// Empty for a flag without one.
    pub value: String,
    origin: Origin,
}

#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// In lower case and without their folders.
    pub programs: Vec<String>,
    /// The words that follow a program, and are no flags or their values.
    pub subcommands: Vec<String>,
    pub all: Vec<Setting>,
}

impl Settings {
    /// `files`: by name.
    pub fn read(
        command: &[&str],
        arguments: &[&str],
        variables: &BTreeMap<&str, &str>,
        files: &[(&str, &str)],
    ) -> Self {
        let mut settings = Self::default();
        // Without a command, the first argument may be the program or a subcommand of the image's own.
        let first = arguments.iter().take_while(|word| command.is_empty() && !word.starts_with('-'));
        settings.subcommands.extend(first.map(|word| (*word).to_owned()));
        let parts = command.iter().chain(arguments).map(|part| split_words(part));
        let line: Vec<_> = parts.flatten().collect();
        settings.read_command(&line, variables, true);
        for (name, text) in files {
            if text.starts_with("#!") || name.rsplit('.').next() == Some("sh") {
                // Other scripts are those of probes and init containers.
                let is_started = line.iter().any(|word| word.ends_with(name));
                settings.read_command(&split_words(text), variables, is_started);
            } else {
                settings.read_file(text);
                // A file may be nothing but an address.
                if text.contains("://") && !text.trim().contains([' ', '\n', '"']) {
                    settings.add(name, text.trim(), Origin::File);
                }
            }
        }
        for (name, value) in variables {
            settings.add(name, value, Origin::Variable);
            if value.trim_start().starts_with("--") {
                settings.read_command(&split_words(value), variables, false);
            }
        }
        settings
    }

    fn add(&mut self, name: &str, value: &str, origin: Origin) {
        self.all.push(Setting { name: slug(name), key_at: 0, value: value.to_owned(), origin });
    }

    fn read_command(&mut self, words: &[String], variables: &BTreeMap<&str, &str>, has_programs: bool) {
        let (mut is_program, mut is_subcommand, mut prefix) = (true, false, "");
        for (at, word) in words.iter().enumerate() {
            let name = word.rsplit('/').next().unwrap_or(word);
            let follows_flag = at > 0 && words[at - 1].starts_with("--") && !words[at - 1].contains('=');
            if word == "--" && !is_program && !is_subcommand {
                // What follows is for the relay chain of a parachain's node.
                prefix = "relay";
            } else if BEFORE_A_PROGRAM.contains(&name) && !word.contains('=') {
                prefix = "";
                // `node` is also a subcommand of reth and Chainlink.
                is_program |= !(is_subcommand && name == "node");
            } else if word.starts_with("--") {
                let next =
                    words.get(at + 1).filter(|next| !next.starts_with('-') && *next != ";" && *next != "&&");
                let (name, value) = word.split_once('=').unwrap_or((word, next.map_or("", String::as_str)));
                self.add(&format!("{prefix}{name}"), &expand(value, variables), Origin::Flag);
                (is_program, is_subcommand) = (false, false);
            } else if let Some((name, value)) = read_flag_with_one_dash(word) {
                self.add(name, &expand(value, variables), Origin::Flag);
            } else if let Some((name, value)) = word.split_once('=') {
                if !follows_flag
                    && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_')
                {
                    self.add(name, &expand(value, variables), Origin::Variable);
                }
                // A script may collect its flags in a variable.
                if let Some(flag) = value.trim_start_matches('(').strip_prefix("--") {
                    let (name, value) = flag.split_once('=').unwrap_or((flag, ""));
                    self.add(name, &expand(value, variables), Origin::Flag);
                }
            } else if word.starts_with('-') || !has_programs {
                // An option of the shell.
            } else if is_program || (word.starts_with("./") && !follows_flag) {
                self.programs.push(name.to_ascii_lowercase());
                (is_program, is_subcommand) = (false, true);
            } else if is_subcommand || !follows_flag || NO_VALUES.contains(&word.as_str()) {
                self.subcommands.push(word.clone());
            }
        }
    }

    /// Adds the entries of a file in TOML, YAML or JSON.
    pub fn read_file(&mut self, text: &str) {
        config_file::read_entries(text, &mut |path, value| {
            let name = slug(&path.join("-"));
            // In a section of TOML, a key alone says too little.
            let key = path.last().filter(|_| !path[0].starts_with('['));
            let key_at = key.map_or(0, |key| name.len() - slug(key).len());
            self.all.push(Setting { name, key_at, value: value.to_owned(), origin: Origin::File });
        });
    }

    /// The settings with one of these names, flags first. A variable may have a prefix, and a key may be in any object.
    pub fn find_all<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = &'a Setting> {
        self.all.iter().filter(|setting| {
            names.iter().any(|name| match setting.origin {
                Origin::Variable => setting.has_full_name(name),
                Origin::Flag | Origin::File => setting.name == *name || setting.name[setting.key_at..] == **name,
            })
        })
    }

    /// The first of these names whose value is known.
    pub fn find<'a>(&'a self, names: &'a [&str]) -> Option<&'a Setting> {
        let is_known = |setting: &&Setting| !setting.value.is_empty() && !setting.value.contains('$');
        names.chunks(1).find_map(|name| self.find_all(name).find(is_known))
    }

    /// The first one that is present and not switched off.
    pub fn find_enabled<'a>(&'a self, names: &'a [&str]) -> Option<&'a Setting> {
        self.find_all(names).find(|setting| setting.is_enabled())
    }

    pub fn has_any(&self, names: &[&str]) -> bool {
        self.find_all(names).next().is_some()
    }

    pub fn has_flags(&self) -> bool {
        self.all.iter().any(|setting| setting.origin == Origin::Flag)
    }

    pub fn has_subcommand(&self, names: &[&str]) -> bool {
        self.subcommands.iter().any(|word| names.contains(&word.as_str()))
    }
}

impl Setting {
    pub fn is_flag(&self) -> bool {
        self.origin == Origin::Flag
    }

    pub(super) fn is_in_file(&self) -> bool {
        self.origin == Origin::File
    }

    pub(super) fn ends_with(&self, words: &str) -> bool {
        self.name.strip_suffix(words).is_some_and(|prefix| prefix.is_empty() || prefix.ends_with('-'))
    }

    /// A single word means too many things to be recognised after a prefix.
    pub(super) fn has_full_name(&self, name: &str) -> bool {
        self.name == name || (name.contains('-') && self.ends_with(name))
    }

    /// Whether its value has one of these.
    pub(super) fn has_any_word(&self, words: &[String]) -> bool {
        slug(&self.value).split('-').any(|own| words.iter().any(|word| word == own))
    }

    pub(super) fn is_enabled(&self) -> bool {
        let is_off =
            ["false", "0", "no", "off", "null", "[]"].iter().any(|off| self.value.eq_ignore_ascii_case(off));
        !is_off && (self.is_flag() || !self.value.is_empty())
    }

    /// Of `8545`, `:8545` and `tcp://0.0.0.0:8545`.
    pub fn port(&self) -> Option<u16> {
        self.value.rsplit(':').next()?.parse().ok().filter(|port| *port > 0)
    }

    /// Its name for a comment. Values are never printed: they may be secrets.
    pub fn describe(&self) -> String {
        match self.origin {
            Origin::Flag => format!("the flag {}", self.name),
            Origin::Variable => format!("the variable {}", self.name.replace('-', "_").to_ascii_uppercase()),
            Origin::File => format!("{} in its configuration", self.name),
        }
    }
}

/// As bitcoind and programs in Go take them. Shorter ones are those of the shell, and capitals those of Java.
fn read_flag_with_one_dash(word: &str) -> Option<(&str, &str)> {
    let flag = word.strip_prefix('-')?;
    Some(flag.split_once('=').unwrap_or((flag, "")))
        .filter(|(name, _)| name.len() > 4 && !name.contains(char::is_uppercase))
}

/// Roughly as a shell would. The end of a command is the word `;`.
fn split_words(script: &str) -> Vec<String> {
    let joined = script.replace("\\\r\n", " ").replace("\\\n", " ");
    let lines = joined.lines().filter(|line| !line.trim_start().starts_with('#'));
    let spaced = lines.collect::<Vec<_>>().join(" ; ").replace(';', " ; ").replace(['"', '\''], "");
    spaced.split_whitespace().map(str::to_owned).collect()
}

/// Replaces `$(NAME)`, `${NAME}` and `$NAME` where the container has that variable.
fn expand(value: &str, variables: &BTreeMap<&str, &str>) -> String {
    let mut parts = value.split('$');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let inner = part.trim_start_matches(['(', '{']);
        let end =
            inner.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(inner.len());
        let (name, rest) = inner.split_at(end);
        let rest = if inner.len() < part.len() { rest.strip_prefix([')', '}']) } else { Some(rest) };
        match variables.get(name).zip(rest) {
            Some((known, rest)) => expanded.extend([*known, rest]),
            None => expanded.extend(["$", part]),
        }
    }
    expanded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_that_ends_like_a_program_is_read() {
        let settings = Settings::read(&["gaiad"], &["start", "--home=/home/node"], &BTreeMap::new(), &[]);
        assert_eq!(settings.find(&["home"]).map(|home| home.value.as_str()), Some("/home/node"));
    }

    #[test]
    fn flags_are_found_in_scripts_variables_and_files() {
        let script =
            "set -e\n# exec besu\nA=b exec /bin/reth node \\\n --http.port ${PORT} --chain='hoodi' --mine=false";
        let files = [("config.toml", "[rpc]\nladdr = \"tcp://0.0.0.0:36657\" # all")];
        let variables = BTreeMap::from([("PORT", "9"), ("OP_NODE_RPC_PORT", "7")]);
        let settings = Settings::read(&["sh", "-ac"], &[script], &variables, &files);
        assert_eq!(settings.programs, ["set", "reth"]);
        let port = |name| settings.find(&[name]).and_then(Setting::port);
        assert_eq!([port("http-port"), port("rpc-laddr"), port("rpc-port")], [Some(9), Some(36657), Some(7)]);
        assert_eq!(settings.find(&["chain"]).unwrap().value, "hoodi");
        assert!(settings.find_enabled(&["mine"]).is_none());
    }
}
