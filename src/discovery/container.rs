//! One container of a workload.

use std::collections::BTreeMap;

use mainstay_core::policy::{is_metrics_name, is_private_port};
use serde_json::Value;

use super::{has_words, items, settings::Settings, slug, text};

/// Parts of the names of settings whose port is not for us, whatever its name and number.
const PRIVATE_SETTINGS: [&str; 9] =
    ["auth", "engine", "priv-validator", "keymanager", "validator-api", "p2p", "discovery", "gossip", "signer"];

pub(crate) type Port = mainstay_core::policy::DeclaredPort;

#[derive(Clone, Debug)]
pub(crate) struct Container {
    pub name: String,
    /// The last two parts of its repository, each as a slug.
    pub image: [String; 2],
    /// Those of TCP.
    pub ports: Vec<Port>,
    pub settings: Settings,
    /// Whether it has a `ConfigMap` that was not read, and so may have further settings.
    pub has_unread_settings: bool,
    /// The name of a volume that seems to hold the keys of a validator.
    pub key_volume: Option<String>,
    /// Those of its probes that speak HTTP.
    pub probed_ports: Vec<Value>,
}

/// The containers that keep running.
pub(crate) fn list_containers(pod_spec: &Value) -> impl Iterator<Item = &Value> {
    let sidecars = items(&pod_spec["initContainers"]).iter().filter(|of| of["restartPolicy"] == "Always");
    items(&pod_spec["containers"]).iter().chain(sidecars)
}

pub(crate) fn list_ports(container: &Value) -> impl Iterator<Item = Port> {
    let tcp = items(&container["ports"]).iter().filter(|port| matches!(text(&port["protocol"]), "" | "TCP"));
    tcp.filter_map(|port| {
        let number = port["containerPort"].as_u64().or_else(|| text(&port["containerPort"]).parse().ok())?;
        Some((port["name"].as_str().map(str::to_owned), u16::try_from(number).ok().filter(|number| *number > 0)?))
    })
}

/// The `ConfigMap`s that a container mounts, and those that it takes variables from.
pub(crate) fn list_config_maps<'a>(container: &'a Value, pod_spec: &'a Value) -> (Vec<&'a str>, Vec<&'a str>) {
    let is_mounted =
        |volume: &&Value| items(&container["volumeMounts"]).iter().any(|of| of["name"] == volume["name"]);
    let volumes = items(&pod_spec["volumes"]).iter().filter(is_mounted);
    let sources = volumes.flat_map(|volume| items(&volume["projected"]["sources"]).iter().chain([volume]));
    let variables = items(&container["envFrom"]).iter().filter_map(|from| from["configMapRef"]["name"].as_str());
    let mounted = sources.filter_map(|source| source["configMap"]["name"].as_str());
    // Every pod has this one, with the token of its account.
    (mounted.filter(|name| *name != "kube-root-ca.crt").collect(), variables.collect())
}

fn find_key_volume(container: &Value, pod_spec: &Value) -> Option<String> {
    let holds_keys = |mount: &&Value| {
        let volume = items(&pod_spec["volumes"]).iter().find(|volume| volume["name"] == mount["name"]);
        let is_secret = volume.is_some_and(|volume| volume["secret"].is_object() || volume["csi"].is_object());
        let place = slug(&format!("{mount} {}", volume.map_or(&Value::Null, |volume| &volume["secret"]["items"])));
        let names = |words: &[&str]| words.iter().any(|words| has_words(&place, words));
        names(&["priv-validator-key"]) || (is_secret && names(&["validators", "keystore", "keystores"]))
    };
    items(&container["volumeMounts"]).iter().find(holds_keys).map(|mount| text(&mount["name"]).to_owned())
}

impl Container {
    /// `config_map` returns the `data` of one by its name.
    pub fn read<'a>(
        container: &'a Value,
        pod_spec: &'a Value,
        config_map: impl Fn(&str) -> Option<&'a Value>,
    ) -> Self {
        let entries = |names: Vec<&str>| -> Vec<(&str, &str)> {
            let data = names.into_iter().filter_map(|name| config_map(name)?.as_object()).flatten();
            data.map(|(name, value)| (name.as_str(), text(value))).collect()
        };
        let (mounted, with_variables) = list_config_maps(container, pod_spec);
        let has_unread_settings = mounted.iter().chain(&with_variables).any(|name| config_map(name).is_none());
        let probes = ["readinessProbe", "livenessProbe", "startupProbe"]
            .map(|probe| container[probe]["httpGet"]["port"].clone());
        let mut variables = BTreeMap::from_iter(entries(with_variables));
        for variable in items(&container["env"]) {
            // A variable from a Secret is present, with a value that is not known.
            variables.insert(text(&variable["name"]), variable["value"].as_str().unwrap_or("$"));
        }
        let [command, arguments] =
            ["command", "args"].map(|field| items(&container[field]).iter().map(text).collect::<Vec<_>>());
        let mut path = text(&container["image"]).split('@').next().unwrap_or_default().rsplit('/');
        let repository = slug(path.next().and_then(|last| last.split(':').next()).unwrap_or_default());
        Self {
            name: text(&container["name"]).to_owned(),
            image: [slug(path.next().unwrap_or_default()), repository],
            ports: list_ports(container).collect(),
            has_unread_settings,
            key_volume: find_key_volume(container, pod_spec),
            probed_ports: probes.into(),
            settings: Settings::read(&command, &arguments, &variables, &entries(mounted)),
        }
    }

    /// Whether it is a port of peers, signers, engines or key managers, by its name, its number or a setting.
    pub fn is_private(&self, (name, number): &Port) -> bool {
        let mut settings = self.settings.all.iter().filter(|setting| setting.port() == Some(*number));
        is_private_port(name.as_deref(), *number)
            || settings.any(|setting| {
                ["port", "addr", "address"].iter().any(|end| setting.name.ends_with(end))
                    && !is_metrics_name(&setting.name)
                    && PRIVATE_SETTINGS.iter().any(|part| setting.name.contains(part))
            })
    }

    pub fn has_peer_port(&self) -> bool {
        self.ports.iter().any(|(name, number)| {
            [26656, 30303, 30333].contains(number)
                || name.as_deref().is_some_and(|name| name.contains("p2p") || name.contains("gossip"))
        })
    }
}
