//! The workload of a validator among the objects of its namespace.

use mainstay_core::{
    client::{ContainerSetup, Settings, items, text},
    encoding::{base64, to_lower_hex},
};
use mainstay_telemetry::cometbft::{SLASHING_QUERY, read_allowed_misses};
use serde_json::{Value, json};

use super::{command::list_words, script::split_commands};
use crate::{
    Pod, Ports, Question,
    objects::{describe_object, list_all_containers, list_mounts, name_of},
    selector::{Labels, read_labels, selects},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Software {
    CometBft,
    Lodestar,
}

#[derive(Clone, Debug, Default)]
pub struct Keys {
    /// In lower-case hexadecimal digits.
    pub public: Vec<String>,
    /// If the node has reported it.
    pub chain_id: Option<String>,
    /// That of `CometBFT`, likewise.
    pub version: Option<String>,
    /// How many blocks the chain lets a validator miss, likewise.
    pub allowed_misses: Option<u64>,
    /// The lines of their file with a key in a comment.
    pub commented_lines: Vec<usize>,
}

#[derive(Clone, Copy, Debug)]
pub struct Validator<'a> {
    pub software: Software,
    pub name: &'a str,
    pub namespace: &'a str,
    pub(super) workload: &'a Value,
    /// The index of the container that signs.
    pub(super) node: usize,
    objects: &'a [Value],
}

impl<'a> Validator<'a> {
    /// `namespace` is also that of objects without one.
    pub fn find(objects: &'a [Value], namespace: &'a str, kind: &str, name: &'a str) -> Result<Self, String> {
        let mut validator =
            Self { software: Software::CometBft, name, namespace, workload: &Value::Null, node: 0, objects };
        validator.workload = validator
            .get(kind, name)
            .ok_or_else(|| format!("there is no {kind} {name} in namespace {namespace}: check the name and -n"))?;
        if !has_shape_of_a_pod(validator.pod()) {
            return Err(format!("{name} has no valid pod template: try `kubectl apply --dry-run=server`"));
        }
        if validator.is_member() {
            return Err(format!("{name} is a member of a failover group already"));
        }
        if !matches!(validator.workload["spec"]["replicas"].to_string().as_str(), "null" | "0" | "1") {
            return Err(format!(
                "{name} has several replicas, and a group has the keys of one: give each validator a workload of its own"
            ));
        }
        let containers = items(&validator.pod()["containers"]).iter().enumerate();
        let nodes: Vec<_> =
            containers.filter_map(|(index, container)| Some((index, recognise(&validator, container)?))).collect();
        match nodes[..] {
            [(node, software)] => Ok(Self { software, node, ..validator }),
            [] => Err(format!(
                "no container of {name} is a CometBFT node (with port 26656 or 26657) or runs `lodestar validator`: for other software, see docs/failover/handovers.md"
            )),
            _ => Err(format!(
                "several containers of {name} could be the validator: move the others to a workload of their own"
            )),
        }
    }

    /// Another workload of its namespace, or a changed copy of its own.
    pub(super) fn with_workload<'b>(&self, workload: &'b Value) -> Validator<'b>
    where
        'a: 'b,
    {
        let containers = items(&workload["spec"]["template"]["spec"]["containers"]);
        let node = containers.iter().position(|container| container["name"] == self.container()["name"]);
        Validator { workload, name: name_of(workload), node: node.unwrap_or_default(), ..*self }
    }

    /// Those of its namespace, its own too.
    pub(super) fn list_workloads(&self) -> impl Iterator<Item = Self> {
        let all = ["StatefulSet", "Deployment"].into_iter().flat_map(|kind| self.list(kind));
        all.map(|workload| self.with_workload(workload))
    }

    pub(super) fn is_member(&self) -> bool {
        self.labels().contains_key(super::member::SIGNER)
    }

    /// Whether a host, as its namespace resolves it, leads to its pod.
    pub(super) fn has_host(&self, host: &str) -> bool {
        let parts: Vec<_> = host.split('.').take_while(|part| *part != "svc").collect();
        let first = match parts[..] {
            [first] => first,
            [first, .., last] if last == self.namespace => first,
            [pod, service] if !host.contains(".svc") && self.workload["spec"]["serviceName"] == service => pod,
            _ => return false,
        };
        let service = self.get("Service", first).filter(|service| service["spec"]["selector"].is_object());
        let pod = format!("{}-0", self.name);
        first == pod
            || service.map_or(first == self.name, |service| {
                let selector = &service["spec"]["selector"];
                selector["statefulset.kubernetes.io/pod-name"] == pod
                    || selects(&json!({"matchLabels": selector}), &self.labels())
            })
    }

    /// Asks a node of `CometBFT`.
    pub async fn ask_for_key(&self, ports: &impl Ports) -> Result<Keys, String> {
        let pod = self.list_pods().find(|pod| pod["status"]["phase"] == "Running").ok_or("no pod of it runs")?;
        let pod = Pod {
            namespace: self.namespace.into(),
            name: name_of(pod).into(),
            ip: pod["status"]["podIP"].as_str().map(Into::into),
            ports: Vec::new(),
        };
        let port = super::cometbft::find_rpc_port(self);
        let reply = ports
            .ask(&pod, port, Question { path: "/status".into(), body: None })
            .await
            .map_err(|_| format!("port {port} of {} does not answer", pod.name))?;
        let status = &serde_json::from_str::<Value>(&reply.body).unwrap_or_default()["result"];
        let (info, mut key) = (&status["validator_info"], [0; 32]);
        if !text(&info["pub_key"]["type"]).ends_with("Ed25519")
            || !base64(text(&info["pub_key"]["value"]), &mut key)
        {
            return Err(format!("{} reports no ed25519 key", pod.name));
        }
        if info["voting_power"] == "0" {
            return Err(format!("the key of {} has no voting power, and may not be the validator's", pod.name));
        }
        let slashing = ports.ask(&pod, port, Question { path: SLASHING_QUERY.into(), body: None }).await;
        Ok(Keys {
            allowed_misses: slashing.ok().and_then(|reply| read_allowed_misses(reply.body.as_bytes())),
            public: vec![to_lower_hex(&key)],
            chain_id: status["node_info"]["network"].as_str().map(Into::into),
            version: status["node_info"]["version"].as_str().map(Into::into),
            commented_lines: Vec::new(),
        })
    }

    pub(super) fn list(&self, kind: &str) -> impl Iterator<Item = &'a Value> {
        self.objects.iter().filter(move |object| {
            object["kind"] == kind
                && object["metadata"]["namespace"].as_str().is_none_or(|own| own == self.namespace)
        })
    }

    pub(super) fn get(&self, kind: &str, name: &str) -> Option<&'a Value> {
        self.list(kind).find(|object| object["metadata"]["name"] == name)
    }

    /// The spec of its template.
    pub(super) fn pod(&self) -> &'a Value {
        &self.workload["spec"]["template"]["spec"]
    }

    pub(super) fn container(&self) -> &'a Value {
        &self.pod()["containers"][self.node]
    }

    pub(super) fn read_setup(&self, container: &'a Value) -> ContainerSetup {
        ContainerSetup::read(container, self.pod(), &|name| Some(&self.get("ConfigMap", name)?["data"]))
    }

    /// Those of the node.
    pub(super) fn read_settings(&self) -> Settings {
        self.read_setup(self.container()).settings
    }

    /// The files of a `ConfigMap`, by name; none if it was not found.
    pub(super) fn list_files(&self, config_map: &str) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
        let object = self.get("ConfigMap", config_map).unwrap_or(&Value::Null);
        ["data", "binaryData"].into_iter().filter_map(move |field| object[field].as_object()).flatten()
    }

    /// The files of a container's `ConfigMap`s that a script names, and those that these name. Settings are no scripts.
    pub(super) fn read_called_files(&self, container: &Value, script: &str) -> Vec<&'a str> {
        self.list_called_files(container, script).into_iter().map(|(_, content)| content).collect()
    }

    /// The same with their names.
    pub(super) fn list_called_files(&self, container: &Value, script: &str) -> Vec<(&'a str, &'a str)> {
        let maps = mainstay_core::client::list_config_maps(container, self.pod()).0;
        let files = maps.into_iter().filter_map(|name| self.get("ConfigMap", name)?["data"].as_object()).flatten();
        let mut left: Vec<_> = files
            .filter(|(name, _)| !matches!(name.rsplit('.').next(), Some("toml" | "json" | "yaml" | "yml")))
            .collect();
        // A file may be mounted under another name.
        let mounts = list_mounts(container).filter(|mount| script.contains(text(&mount["mountPath"])));
        let renamed: Vec<_> = mounts
            .flat_map(|mount| {
                items(&self.find_volume(mount)["configMap"]["items"])
                    .iter()
                    .map(|item| &item["key"])
                    .chain([&mount["subPath"]])
            })
            .map(text)
            .collect();
        let mut called: Vec<(&str, &str)> = Vec::new();
        let names = |caller: &str, file: &str| {
            caller
                .split(|letter: char| !letter.is_alphanumeric() && !"._-".contains(letter))
                .any(|word| word == file)
        };
        while let Some(at) = left.iter().position(|(file, _)| {
            renamed.contains(&file.as_str())
                || called.iter().map(|(_, content)| content).chain([&script]).any(|caller| names(caller, file))
        }) {
            let (name, content) = left.swap_remove(at);
            called.push((name, text(content)));
        }
        called
    }

    /// Null for a claim from the templates of a `StatefulSet`.
    pub(super) fn find_volume(&self, mount: &Value) -> &'a Value {
        items(&self.pod()["volumes"]).iter().find(|volume| volume["name"] == mount["name"]).unwrap_or(&Value::Null)
    }

    pub(super) fn is_claim(&self, mount: &Value) -> bool {
        let volume = self.find_volume(mount);
        volume.is_null() || volume["persistentVolumeClaim"].is_object()
    }

    /// The innermost mount of the node that has this path.
    pub(super) fn find_mount(&self, path: &str) -> Option<&'a Value> {
        Self::find_mount_in(self.container(), path)
    }

    /// The volume that has a file of a container, and the entry of its `ConfigMap` or Secret.
    fn find_entry(&self, container: &Value, path: &str, kind: &str) -> Option<(&'a Value, String)> {
        let mount = Self::find_mount_in(container, path)?;
        let source = self.find_volume(mount).get(kind)?;
        let inner = path.strip_prefix(text(&mount["mountPath"]).trim_end_matches('/'))?.trim_start_matches('/');
        let file = mount["subPath"].as_str().filter(|_| inner.is_empty()).unwrap_or(inner);
        let renamed = items(&source["items"]).iter().find(|item| item["path"] == file);
        let entry = renamed.map_or(file, |item| text(&item["key"]));
        (!entry.is_empty() && !entry.contains(['*', '/', '$']) && entry != ".").then(|| (source, entry.to_owned()))
    }

    pub(super) fn find_secret_entry(&self, container: &Value, path: &str) -> Option<(&'a str, String)> {
        let (secret, entry) = self.find_entry(container, path, "secret")?;
        Some((secret["secretName"].as_str()?, entry))
    }

    /// The `ConfigMap` that has a file of a container, its entry, and the content.
    pub(super) fn read_file(&self, container: &Value, path: &str) -> Option<(&'a Value, &'a str, &'a str)> {
        let (source, entry) = self.find_entry(container, path, "configMap")?;
        let map = self.get("ConfigMap", text(&source["name"]))?;
        let (entry, content) = map["data"].as_object()?.get_key_value(&entry)?;
        Some((map, entry, text(content)))
    }

    pub(super) fn find_mount_in<'c>(container: &'c Value, path: &str) -> Option<&'c Value> {
        list_mounts(container)
            .filter(|mount| std::path::Path::new(path).starts_with(text(&mount["mountPath"])))
            .max_by_key(|mount| text(&mount["mountPath"]).len())
    }

    pub(super) fn labels(&self) -> Labels {
        read_labels(&self.workload["spec"]["template"]["metadata"]["labels"])
    }

    pub(super) fn list_pods(&self) -> impl Iterator<Item = &'a Value> {
        self.list("Pod").filter(|pod| {
            let owner = &pod["metadata"]["ownerReferences"][0];
            let name = text(&owner["name"]);
            let workload = name
                .rsplit_once('-')
                .filter(|_| owner["kind"] == "ReplicaSet")
                .map_or(name, |(deployment, _)| deployment);
            workload == self.name
                && selects(&self.workload["spec"]["selector"], &read_labels(&pod["metadata"]["labels"]))
        })
    }

    /// An object of its namespace, with these further fields.
    pub(super) fn describe(&self, kind: &str, name: &str, fields: Value) -> Value {
        describe_object(kind, self.namespace, name, fields)
    }
}

/// As far as it is changed. A file may have anything.
pub(super) fn has_shape_of_a_pod(pod: &Value) -> bool {
    let is_list = |list: &Value, of_items: fn(&Value) -> bool| {
        list.is_null() || list.as_array().is_some_and(|all| all.iter().all(of_items))
    };
    let maps = [&pod["securityContext"], &pod["affinity"], &pod["affinity"]["podAntiAffinity"]];
    pod.is_object()
        && maps.iter().all(|map| map.is_null() || map.is_object())
        && ["containers", "initContainers", "volumes"].iter().all(|field| is_list(&pod[field], Value::is_object))
        && list_all_containers(pod).all(|container| {
            ["command", "args"].iter().all(|field| is_list(&container[field], Value::is_string))
                && ["ports", "env", "volumeMounts"]
                    .iter()
                    .all(|field| is_list(&container[field], Value::is_object))
        })
}

fn recognise<'a>(validator: &Validator<'a>, container: &'a Value) -> Option<Software> {
    if super::tmkms::runs_tmkms(validator, container) {
        return None;
    }
    let mut words = list_words(container).join(" ");
    let called = validator.read_called_files(container, &words).into_iter().flat_map(split_commands);
    for command in called.map(|command| command.words.join(" ")).filter(|command| command.contains("lodestar")) {
        words = format!("{words} {command}");
    }
    let mentions = |name: &str| words.contains(name) || text(&container["image"]).contains(name);
    if mentions("lodestar") {
        return words.split_whitespace().any(|word| word == "validator").then_some(Software::Lodestar);
    }
    let has_port = items(&container["ports"])
        .iter()
        .any(|port| matches!(port["containerPort"].as_u64(), Some(26656 | 26657)));
    (has_port
        || mentions("--rpc.laddr")
        || container["volumeMounts"].to_string().contains(super::cometbft::KEY_FILE))
    .then_some(Software::CometBft)
}
