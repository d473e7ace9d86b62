//! The settings and mounts of one container, and which of its settings cannot be read.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Client, Settings, has_any_word, has_words, items, list_clients, list_command, slug, text};

/// Settings that name a file with further settings.
#[rustfmt::skip]
const CONFIG_FILES: [&str; 8] =
    ["config", "config-file", "configfile", "conf-file", "rcconfig", "config-path", "configuration-file", "args-file"];
/// Words in the mount of a Secret that has settings, and not only a key or a token.
const CONFIG_WORDS: [&str; 8] = ["config", "conf", "settings", "toml", "yaml", "env", "sh", "scripts"];

#[derive(Clone, Debug)]
pub struct ContainerSetup {
    pub name: String,
    /// The last two parts of its repository, each as a slug.
    pub image: [String; 2],
    pub settings: Settings,
    /// A place that may have further settings, and was not read.
    pub unread: Option<String>,
    /// The name of a volume that seems to hold the keys of a validator.
    pub(super) key_volume: Option<String>,
    pub(super) has_short_file_option: bool,
}

/// Returns the `data` of a `ConfigMap` by its name.
type FindConfigMap<'a, 'b> = &'b dyn Fn(&str) -> Option<&'a Value>;

#[derive(Clone, Copy)]
pub(super) struct Mount<'a> {
    pub name: &'a str,
    pub path: &'a str,
    pub sub_path: &'a str,
    pub is_read_only: bool,
    /// Null for a claim from the templates of a `StatefulSet`.
    pub volume: &'a Value,
}

impl<'a> Mount<'a> {
    pub fn list(container: &'a Value, pod_spec: &'a Value) -> impl Iterator<Item = Self> {
        items(&container["volumeMounts"]).iter().map(|mount| {
            let volume = items(&pod_spec["volumes"]).iter().find(|volume| volume["name"] == mount["name"]);
            let volume = volume.unwrap_or(&Value::Null);
            Self {
                name: text(&mount["name"]),
                path: text(&mount["mountPath"]).trim_end_matches('/'),
                sub_path: text(&mount["subPath"]),
                is_read_only: mount["readOnly"] == true || volume["csi"]["readOnly"] == true,
                volume,
            }
        })
    }

    /// The innermost one that has this file.
    pub fn find(mounts: &[Self], path: &str) -> Option<Self> {
        mounts.iter().filter(|mount| is_within(path, mount.path)).max_by_key(|mount| mount.path.len()).copied()
    }

    pub fn list_sources(self) -> impl Iterator<Item = &'a Value> {
        items(&self.volume["projected"]["sources"]).iter().chain([self.volume])
    }

    fn list_config_maps(self) -> impl Iterator<Item = &'a str> {
        let names = self.list_sources().filter_map(|source| source["configMap"]["name"].as_str());
        // Every pod has these, with the token of its account.
        names.filter(|name| !["kube-root-ca.crt", "openshift-service-ca.crt"].contains(name))
    }

    fn is_secret(self) -> bool {
        self.list_sources().any(|source| source["secret"].is_object() || source["csi"].is_object())
    }

    /// The words of its name and its files.
    fn describe(self) -> String {
        slug(&format!("{} {} {} {}", self.name, self.path, self.sub_path, self.volume["secret"]["items"]))
    }

    fn holds_keys(self) -> bool {
        let place = self.describe();
        ["priv-validator-key", "validator-keypair", "validator-keys"].iter().any(|words| has_words(&place, words))
            || (self.is_secret() && has_any_word(&place, &["validators", "keystore", "keystores"]))
    }
}

pub(super) fn is_within(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder.trim_end_matches('/')).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The containers that keep running.
pub fn list_containers(pod_spec: &Value) -> impl Iterator<Item = &Value> {
    let sidecars = items(&pod_spec["initContainers"]).iter().filter(|init| init["restartPolicy"] == "Always");
    items(&pod_spec["containers"]).iter().chain(sidecars)
}

/// The `ConfigMap`s that a container mounts, and those that it takes variables from.
pub fn list_config_maps<'a>(container: &'a Value, pod_spec: &'a Value) -> (Vec<&'a str>, Vec<&'a str>) {
    let variables = items(&container["envFrom"]).iter().filter_map(|from| from["configMapRef"]["name"].as_str());
    (Mount::list(container, pod_spec).flat_map(Mount::list_config_maps).collect(), variables.collect())
}

impl ContainerSetup {
    pub fn read<'a>(container: &'a Value, pod_spec: &'a Value, config_map: FindConfigMap<'a, '_>) -> Self {
        let entries = |names: Vec<&str>| -> Vec<(&str, &str)> {
            let data = names.into_iter().filter_map(|name| config_map(name)?.as_object()).flatten();
            data.map(|(name, value)| (name.as_str(), text(value))).collect()
        };
        let (mounted, with_variables) = list_config_maps(container, pod_spec);
        let mut variables = BTreeMap::from_iter(entries(with_variables));
        for variable in items(&container["env"]) {
            // A variable from a Secret is present, with a value that is not known. The API server omits an empty value.
            let absent = if variable["value"].is_null() && variable["valueFrom"].is_null() { "" } else { "$" };
            variables.insert(text(&variable["name"]), variable["value"].as_str().unwrap_or(absent));
        }
        let [command, arguments] =
            ["command", "args"].map(|field| items(&container[field]).iter().map(text).collect::<Vec<_>>());
        let settings = Settings::read(&command, &arguments, &variables, &entries(mounted));
        let mut path = text(&container["image"]).split('@').next().unwrap_or_default().rsplit('/');
        let repository = slug(path.next().and_then(|last| last.split(':').next()).unwrap_or_default());
        let mounts: Vec<_> = Mount::list(container, pod_spec).collect();
        Self {
            name: text(&container["name"]).to_owned(),
            image: [slug(path.next().unwrap_or_default()), repository],
            unread: find_unread_variables(container, &variables, config_map)
                .or_else(|| find_unread_file(container, &settings, &mounts, config_map)),
            has_short_file_option: super::key_place::has_short_file_option(&[command, arguments].concat()),
            key_volume: mounts.iter().find(|mount| mount.holds_keys()).map(|mount| mount.name.to_owned()),
            settings,
        }
    }

    /// The clients whose name is that of its program, or the end of that of its image.
    pub(super) fn list_clients(&self) -> impl Iterator<Item = &'static Client> {
        let (image, programs) = (self.image.join("-"), &self.settings.programs);
        let is_its = move |name: &String| {
            programs.iter().any(|program| program.trim_end_matches(".sh") == name)
                || image.strip_suffix(name.as_str()).is_some_and(|rest| rest.is_empty() || rest.ends_with('-'))
        };
        list_clients().iter().filter(move |client| client.programs.iter().any(&is_its))
    }
}

fn find_unread_variables(
    container: &Value,
    variables: &BTreeMap<&str, &str>,
    config_map: FindConfigMap<'_, '_>,
) -> Option<String> {
    let whole = items(&container["envFrom"]).iter().find_map(|from| match from["configMapRef"]["name"].as_str() {
        Some(name) => config_map(name).is_none().then(|| format!("ConfigMap {name}")),
        None => Some(format!("Secret {}", text(&from["secretRef"]["name"]))),
    });
    let has_flags = |name: &str| has_any_word(&slug(name), &["args", "flags", "opts", "options"]);
    let mut unknown = variables.iter().filter(|(name, value)| **value == "$" && has_flags(name));
    whole.or_else(|| Some(format!("the variable {}", unknown.next()?.0)))
}

fn find_unread_file(
    container: &Value,
    settings: &Settings,
    mounts: &[Mount<'_>],
    config_map: FindConfigMap<'_, '_>,
) -> Option<String> {
    let has_unread_map = |mount: Mount<'_>| mount.list_config_maps().any(|name| config_map(name).is_none());
    let is_read = |mount: Mount<'_>| {
        mount.list_config_maps().next().is_some() && !has_unread_map(mount) && !mount.is_secret()
    };
    // The `--config` of Nethermind may be the name of a chain.
    let mut files =
        settings.find_all(&CONFIG_FILES).filter(|file| !file.is_in_file() && file.value.contains(['/', '.', '$']));
    if let Some(file) = files.find(|file| !Mount::find(mounts, &file.value).is_some_and(is_read)) {
        return Some(format!("the file that {} names", file.describe()));
    }
    let scripts = list_command(container).flat_map(str::split_whitespace);
    let scripts = scripts.filter(|word| word.rsplit('.').next() == Some("sh"));
    let with_script = scripts.filter_map(|script| Mount::find(mounts, script)).find(|mount| !is_read(*mount));
    let may_have_settings = |mount: &Mount<'_>| {
        // A flag says what it has instead, such as a genesis file. That of a folder does not.
        let names_file =
            |value: &str| is_within(value, mount.path) && (value != mount.path || !mount.sub_path.is_empty());
        (has_unread_map(*mount) || (mount.is_secret() && has_any_word(&mount.describe(), &CONFIG_WORDS)))
            && !settings.all.iter().any(|setting| names_file(&setting.value))
    };
    let mount = with_script.or_else(|| mounts.iter().copied().find(may_have_settings))?;
    Some(format!("the volume {}", mount.name))
}
