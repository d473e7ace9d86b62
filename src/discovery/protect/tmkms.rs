//! The tmkms of a validator, as a sidecar of each member. It dials only a socket of Mainstay's signer, which no node can reach.

use itertools::Itertools as _;
use mainstay_core::client::{items, list_containers as list_running, text};
use serde_json::{Value, json};

use self::config::{Config, SOCKET, STATE_FOLDER};
use super::{
    Validator, append,
    command::{find_inline_script, list_words},
    group::find_policy,
    key_sources::{find_injection, list_secrets},
    retain,
    validator::has_shape_of_a_pod,
};
use crate::{
    objects::{has_mount, list_all_containers, list_mounts},
    pairs::list_hosts,
};

mod config;

pub(super) const STATE_CLAIM: &str = "mainstay-tmkms";
const SOCKET_VOLUME: &str = "mainstay-kms-socket";
const SIGNAL: &str = "custom/key_store_ready";

pub(super) struct Tmkms<'a> {
    /// Its workload, which may be that of the validator.
    owner: Validator<'a>,
    container: &'a Value,
    /// The init containers that prepare its files.
    helpers: Vec<&'a Value>,
    config: Config<'a>,
}

/// Teams build their own images, such as `tmkms-softsign`.
pub(super) fn runs_tmkms<'a>(owner: &Validator<'a>, container: &'a Value) -> bool {
    text(&container["image"]).rsplit('/').next().is_some_and(|name| name.starts_with("tmkms"))
        || owner.read_setup(container).runs_tmkms()
}

impl<'a> Tmkms<'a> {
    /// `has_remote_signer`: whether the settings of the node show one. A file on its volume may have it too.
    pub fn find(validator: &Validator<'a>, has_remote_signer: bool) -> Result<Option<Self>, String> {
        let workloads = validator.list_workloads().filter(|owner| has_shape_of_a_pod(owner.pod()));
        let all = workloads.filter_map(|owner| {
            let container = list_running(owner.pod()).find(|container| runs_tmkms(&owner, container))?;
            (!owner.is_member()).then(|| (Config::read(&owner, container), owner, container))
        });
        let mut all: Vec<_> = all.collect();
        let is_sidecar = |owner: &Validator<'_>| std::ptr::eq(owner.workload, validator.workload);
        let is_alone = all.len() == 1 && has_remote_signer;
        all.retain(|(config, owner, container)| {
            let dials_it = config.as_ref().map_or_else(
                |_| {
                    let settings = owner.read_setup(container).settings.all;
                    is_alone
                        || settings
                            .iter()
                            .flat_map(|of| list_hosts(&of.value))
                            .any(|host| validator.has_host(host))
                },
                |config| config.list_hosts().any(|host| validator.has_host(host)),
            );
            is_sidecar(owner) || dials_it
        });
        if let [(_, first, _), (_, second, _), ..] = &all[..] {
            return Err(format!(
                "both {} and {} have a tmkms for it, and so may sign twice: keep one",
                first.name, second.name
            ));
        }
        let Some((config, owner, container)) = all.pop() else { return Ok(None) };
        let is_of_others =
            |volume: &Value| list_running(owner.pod()).any(|other| other != container && has_mount(other, volume));
        let is_helper = |init: &&Value| {
            let is_its_own = |mount: &Value| {
                has_mount(container, &mount["name"])
                    && !is_of_others(&mount["name"])
                    && owner.find_volume(mount)["configMap"].is_null()
            };
            init["restartPolicy"].is_null() && (runs_tmkms(&owner, init) || list_mounts(init).any(is_its_own))
        };
        let helpers = items(&owner.pod()["initContainers"]).iter().filter(is_helper).collect();
        let config = config.map_err(|why| format!("the tmkms of {}: {why}", owner.name))?;
        Ok(Some(Self { owner, container, helpers, config }))
    }

    fn list_containers(&self) -> impl Iterator<Item = &'a Value> {
        self.helpers.iter().copied().chain([self.container])
    }

    fn is_sidecar_of(&self, validator: &Validator<'_>) -> bool {
        (&self.owner.workload["kind"], self.owner.name) == (&validator.workload["kind"], validator.name)
    }

    /// Any of them may have the key, or the password of its HSM.
    pub fn list_secrets(&self) -> impl Iterator<Item = String> {
        self.list_containers().flat_map(|container| list_secrets(&self.owner, container)).map(str::to_owned)
    }

    /// Whether every member would have the same files there.
    fn is_same_everywhere(&self, mount: &Value) -> bool {
        let volume = self.owner.find_volume(mount);
        ["secret", "projected", "csi", "configMap", "downwardAPI"].iter().any(|kind| volume[kind].is_object())
            || text(&volume["hostPath"]["path"]).starts_with("/dev")
    }

    /// Nothing but its configuration may say what it dials, because only that is changed.
    fn check_start(&self, validator: &Validator<'_>) -> Option<String> {
        let words = list_words(self.container);
        let scripts = self.owner.read_called_files(self.container, &words.join(" "));
        let program = items(&self.container["command"]).first().and_then(|word| text(word).rsplit('/').next());
        let is_plain = program.is_none_or(|name| ["tmkms", "tini", "dumb-init"].contains(&name));
        if !is_plain && find_inline_script(&words).is_none() && scripts.is_empty() {
            return Some(
                "a script of its image starts it, and may change what it dials: use command: [tmkms]".into(),
            );
        }
        let values = items(&self.container["env"]).iter().map(|variable| text(&variable["value"]));
        let names_the_node = |text: &str| {
            self.config.find_socket().is_some_and(|socket| text.contains(socket))
                || text.split_whitespace().flat_map(list_hosts).any(|host| validator.has_host(host))
        };
        values.chain(words).chain(scripts).any(names_the_node).then(|| {
            "its command or a variable names the node, which a member's tmkms must not reach or wait for: remove that".into()
        })
    }

    pub fn check_chain(&self, network: &Value) -> Option<String> {
        let (own, chain) = (self.config.find_chain()?, text(&network["spec"]["chainId"]));
        (own != chain).then(|| {
            format!(
                "the tmkms of {} signs for chain {own}, and the Network is of {chain}: correct one",
                self.owner.name
            )
        })
    }

    pub fn list_obstacles(&self, validator: &Validator<'_>) -> Vec<String> {
        let (owner, mut obstacles) = (&self.owner, self.config.list_obstacles());
        obstacles.extend(find_injection(owner).filter(|_| !self.is_sidecar_of(validator)));
        let has_secret = self.list_secrets().next().is_some()
            || list_mounts(self.container).any(|mount| owner.find_volume(mount)["csi"].is_object());
        for path in self.config.list_provider_files() {
            let mount = Validator::find_mount_in(self.container, path);
            let is_written = has_secret
                && (list_words(self.container).concat().contains(path)
                    || mount
                        .is_none_or(|mount| self.helpers.iter().any(|helper| has_mount(helper, &mount["name"]))));
            if mount.is_some_and(|mount| owner.find_volume(mount)["configMap"].is_object()) {
                obstacles.push(format!("its key or password {path} is in a ConfigMap: move that to a Secret"));
            } else if !is_written && !mount.is_some_and(|mount| self.is_same_everywhere(mount)) {
                obstacles.push(format!("a member would lack {path}, which comes from no Secret: put that file into one, and mount it there"));
            }
        }
        obstacles.extend(self.check_start(validator));
        if self.config.has_local_connector() && !self.is_sidecar_of(validator) {
            obstacles.push("it dials a connector in its own pod, which a member would lack: give the connector a Service, or add it to the validator's pod".into());
        }
        let prepares_the_node = |helper: &&&Value| {
            let mut shared = list_mounts(helper).filter(|mount| !self.is_same_everywhere(mount));
            self.is_sidecar_of(validator)
                && helper["image"] != self.container["image"]
                && shared.any(|mount| has_mount(validator.container(), &mount["name"]))
        };
        obstacles.extend(self.helpers.iter().filter(prepares_the_node).map(|helper| {
            format!("container {} has its files and those of the node: split it in two", text(&helper["name"]))
        }));
        obstacles.into_iter().map(|why| format!("the tmkms of {}: {why}", owner.name)).collect()
    }

    /// Leaves the rest of the validator's workload, in which nothing may have the key.
    pub fn take_out(&self, validator: &Validator<'_>, workload: &mut Value) {
        if !self.is_sidecar_of(validator) {
            return;
        }
        let pod = &mut workload["spec"]["template"]["spec"];
        for list in ["containers", "initContainers"] {
            retain(pod, list, |container| self.list_containers().all(|own| own["name"] != container["name"]));
        }
        super::member::remove_unused_volumes(pod);
        let pod = pod.clone();
        retain(&mut workload["spec"], "volumeClaimTemplates", |claim| {
            list_all_containers(&pod).any(|container| has_mount(container, &claim["metadata"]["name"]))
        });
    }

    /// The argument and the mount of Mainstay's signer.
    pub fn describe_socket() -> (String, Value) {
        (format!("--kms-socket={SOCKET}"), json!({"name": SOCKET_VOLUME, "mountPath": "/mainstay/kms"}))
    }

    /// Its volumes get names of their own, so that it shares none with the node.
    pub fn add_to(&self, pod: &mut Value, validator: &Validator<'_>) {
        let mut volumes =
            vec![json!({"name": SOCKET_VOLUME, "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}})];
        let own_pod = self.owner.pod();
        for former in self.list_containers() {
            let mut container = former.clone();
            for mount in container.get_mut("volumeMounts").and_then(Value::as_array_mut).into_iter().flatten() {
                let mut volume = match self.owner.find_volume(mount) {
                    same if self.is_same_everywhere(mount) => same.clone(),
                    _ => json!({"emptyDir": {"medium": "Memory"}}),
                };
                if volume["configMap"]["name"] == self.config.map["metadata"]["name"] {
                    volume["configMap"]["name"] = json!(name_config_map(validator));
                }
                let name = json!(format!("kms-{:.59}", text(&mount["name"])).trim_end_matches('-'));
                (volume["name"], mount["name"]) = (name.clone(), name);
                volumes.extend((!volumes.contains(&volume)).then_some(volume));
            }
            for field in ["runAsUser", "runAsGroup", "runAsNonRoot"] {
                if let Some(value) =
                    own_pod["securityContext"].get(field).filter(|_| former["securityContext"][field].is_null())
                {
                    container["securityContext"][field] = value.clone();
                }
            }
            if std::ptr::eq(former, self.container) {
                let state = json!({"name": STATE_CLAIM, "mountPath": STATE_FOLDER});
                append(&mut container["volumeMounts"], [Self::describe_socket().1, state]);
                // The signer pings it, and its probes may look at its former connection.
                let fields = ["restartPolicy", "ports", "livenessProbe", "readinessProbe", "startupProbe"];
                super::member::remove_fields(&mut container, &fields);
                container["name"] = json!("tmkms");
                append(&mut pod["containers"], [container]);
            } else {
                container["name"] = json!(format!("kms-{:.59}", text(&former["name"])).trim_end_matches('-'));
                append(&mut pod["initContainers"], [container]);
            }
        }
        append(&mut pod["volumes"], volumes);
        let secrets = items(&own_pod["imagePullSecrets"])
            .iter()
            .filter(|secret| !items(&pod["imagePullSecrets"]).contains(secret));
        let secrets: Vec<_> = secrets.cloned().collect();
        if !secrets.is_empty() {
            append(&mut pod["imagePullSecrets"], secrets);
        }
        // It reaches its claim and its Secrets through this group, also as the user of its image.
        if pod["securityContext"]["fsGroup"].is_null() {
            pod["securityContext"]["fsGroup"] =
                own_pod["securityContext"].get("fsGroup").cloned().unwrap_or(json!(65_532));
            pod["securityContext"]["fsGroupChangePolicy"] = json!("OnRootMismatch");
        }
    }

    pub fn describe_config_map(&self, validator: &Validator<'_>) -> (&'static str, Value) {
        let map = validator.describe("ConfigMap", &name_config_map(validator), self.config.write_for_members());
        ("A tmkms that also dials a node is a second user of the key.", map)
    }

    /// A member whose tmkms fails is unhealthy, so it never takes over, and is restarted.
    pub fn extend_policy(&self, spec: &mut Value, validator: &Validator<'_>) {
        let signals = json!([{"signal": SIGNAL, "metric": "mainstay_gate_key_store_ready"}]);
        append(
            &mut spec["telemetry"],
            [json!({"name": "signer", "scrape": {"port": "gate"}, "signals": signals})],
        );
        let rule = json!({"name": "tmkms", "signal": SIGNAL, "below": 1, "for": "10s", "clear": {"for": "5s"}});
        append(&mut spec["rules"], [rule]);
        let former = find_policy(&self.owner).filter(|_| !self.is_sidecar_of(validator));
        retain(spec, "needs", |need| former.is_none_or(|policy| need["policy"] != policy["metadata"]["name"]));
    }

    pub fn list_notes(&self, validator: &Validator<'_>) -> Vec<String> {
        let owner = &self.owner;
        let mut notes = vec![format!(
            "each member runs its own tmkms, with ConfigMap {}, and needs access to the key from its machine",
            name_config_map(validator)
        )];
        if !self.is_sidecar_of(validator) {
            let kind = text(&owner.workload["kind"]).to_ascii_lowercase();
            notes.push(format!(
                "stop the former tmkms with the validator: `kubectl -n {} scale {kind}/{} --replicas=0`",
                owner.namespace, owner.name
            ));
            let others =
                list_all_containers(owner.pod()).filter(|other| self.list_containers().all(|own| own != *other));
            let settings = ["nodeSelector", "affinity", "tolerations", "serviceAccountName", "hostAliases"];
            let settings = settings.into_iter().filter(|field| !owner.pod()[field].is_null()).map(String::from);
            let lost =
                others.map(|other| format!("container {}", text(&other["name"]))).chain(settings).join(", ");
            notes.extend((!lost.is_empty()).then(|| format!("members lack these of {}: {lost}", owner.name)));
        }
        notes
    }
}

fn name_config_map(validator: &Validator<'_>) -> String {
    format!("{}-members-tmkms", validator.name)
}
