//! `tmkms.toml` (0.15.0, `src/config`).

use mainstay_core::client::items;
use serde_json::{Value, json};
use toml_edit::{DocumentMut, Item, Table, value};

use crate::{
    objects::name_of,
    protect::{Validator, command::list_words, script::split_commands},
};

pub(super) const SOCKET: &str = "/mainstay/kms/kms.sock";
pub(super) const STATE_FOLDER: &str = "/mainstay/tmkms";

pub(super) struct Config<'a> {
    pub map: &'a Value,
    entry: &'a str,
    document: DocumentMut,
}

/// The file that it is started with.
fn find_path<'a>(owner: &Validator<'a>, container: &'a Value) -> Option<&'a str> {
    let words = list_words(container);
    let scripts = [owner.read_called_files(container, &words.join(" ")), words.clone()].concat();
    let commands = scripts.into_iter().flat_map(split_commands).map(|command| command.words).chain([words]);
    let mut paths = commands.filter(|words| words.contains(&"start")).filter_map(|words| {
        let after = words.windows(2).find(|pair| ["-c", "--config"].contains(&pair[0]) && !pair[1].contains(' '));
        after.map(|pair| pair[1]).or_else(|| words.iter().find_map(|word| word.strip_prefix("--config=")))
    });
    let variable = items(&container["env"]).iter().find(|variable| variable["name"] == "TMKMS_CONFIG_FILE");
    let path = paths.next().or_else(|| variable?["value"].as_str())?;
    paths.all(|other| other == path).then(|| path.trim_matches(['"', '\'']))
}

impl<'a> Config<'a> {
    /// Only from a file that nothing can change before its start: it must be certain what a member's tmkms dials.
    pub fn read(owner: &Validator<'a>, container: &'a Value) -> Result<Self, String> {
        let path = find_path(owner, container)
            .ok_or("its configuration file is not known: start it with args: [start, -c, PATH]")?;
        let (map, entry, content) = owner.read_file(container, path).ok_or_else(|| {
            format!("its {path} is mounted from no ConfigMap that was found: put it into one, with any password in a password_file")
        })?;
        // The parser's message quotes the line, which may have a password.
        let mut document: DocumentMut =
            content.trim_start_matches('\u{feff}').parse().map_err(|error: toml_edit::TomlError| {
                let line = content
                    .bytes()
                    .take(error.span().map_or(0, |span| span.start))
                    .filter(|byte| *byte == b'\n')
                    .count();
                format!("line {} of its {path} is not TOML", line + 1)
            })?;
        for name in ["chain", "validator"] {
            let tables = document.remove(name).and_then(|item| item.into_array_of_tables().ok());
            document[name] = Item::ArrayOfTables(tables.ok_or_else(|| format!("its {path} has no [[{name}]]"))?);
        }
        Ok(Self { map, entry, document })
    }

    fn list_tables(&self, name: &str) -> impl Iterator<Item = &Table> {
        self.document.get(name).and_then(Item::as_array_of_tables).into_iter().flatten()
    }

    pub fn list_hosts(&self) -> impl Iterator<Item = &str> {
        self.list_tables("validator")
            .filter_map(|table| table.get("addr")?.as_str())
            .flat_map(crate::pairs::list_hosts)
    }

    /// The path of the socket that it dials now.
    pub fn find_socket(&self) -> Option<&str> {
        self.list_tables("validator").find_map(|table| table.get("addr")?.as_str()?.strip_prefix("unix://"))
    }

    pub fn find_chain(&self) -> Option<&str> {
        self.list_tables("chain").find_map(|table| table.get("id")?.as_str())
    }

    fn list_providers(&self) -> impl Iterator<Item = &Table> {
        let providers =
            self.document.get("providers").and_then(Item::as_table_like).into_iter().flat_map(|all| all.iter());
        providers.filter_map(|(_, tables)| tables.as_array_of_tables()).flatten()
    }

    /// Those with a key or a password.
    pub fn list_provider_files(&self) -> impl Iterator<Item = &str> {
        let files = self
            .list_providers()
            .flat_map(|table| [table.get("path"), table.get("auth").and_then(|auth| auth.get("password_file"))]);
        files.filter_map(|path| path?.as_str())
    }

    /// Whether it reaches its HSM through another container of its pod.
    pub fn has_local_connector(&self) -> bool {
        let addresses = self.list_providers().filter_map(|table| table.get("adapter")?.get("addr")?.as_str());
        addresses.flat_map(crate::pairs::list_hosts).any(|host| ["127.0.0.1", "localhost", "::1"].contains(&host))
    }

    pub fn list_obstacles(&self) -> Vec<String> {
        let (map, entry) = (name_of(self.map), self.entry);
        let several = ["chain", "validator"].into_iter().filter(|name| self.list_tables(name).count() != 1);
        let explain = |name| {
            format!(
                "{entry} of ConfigMap {map} has several [[{name}]], and a member's tmkms signs for one node: keep only this validator's, and let no other node use its key"
            )
        };
        let has_password = |table: &Table| {
            table.contains_key("api_key") || table.get("auth").is_some_and(|auth| auth.get("password").is_some())
        };
        let password = self.list_providers().any(has_password).then(|| {
            format!("{entry} of ConfigMap {map} has the password of its HSM, which only tmkms may have: use a password_file from a Secret")
        });
        several.map(explain).chain(password).collect()
    }

    /// The fields of a copy of its `ConfigMap`.
    pub fn write_for_members(&self) -> Value {
        let mut document = self.document.clone();
        for table in document["chain"].as_array_of_tables_mut().into_iter().flat_map(|all| all.iter_mut()) {
            table["state_file"] = value(format!("{STATE_FOLDER}/state.json"));
        }
        for table in document["validator"].as_array_of_tables_mut().into_iter().flat_map(|all| all.iter_mut()) {
            (table["addr"], table["reconnect"]) = (value(format!("unix://{SOCKET}")), value(true));
            // Both are only for TCP.
            table.remove("secret_key");
            table.remove("timeout");
        }
        let mut fields = json!({"data": self.map["data"]});
        fields["data"][self.entry] = json!(document.to_string());
        if let Some(binary) = self.map.get("binaryData") {
            fields["binaryData"] = binary.clone();
        }
        fields
    }
}
