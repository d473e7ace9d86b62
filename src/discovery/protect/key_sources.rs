//! Every way by which a key could reach a copy of the pod. What is not known to be empty or harmless is in the way.

use itertools::Itertools as _;
use mainstay_core::client::{items, text};
use mainstay_resources::RESYNC_ORDERS;
use serde_json::Value;

use super::{
    Choices, Conversion, Software, Statement, Validator, cometbft, command::list_words, key_material, key_steps,
    script::may_start_a_node,
};
use crate::objects::{has_mount, list_all_containers, list_mounts, list_used_config_maps, name_of};

/// Fields by which a new claim gets data that exist.
const CLONING_FIELDS: [&str; 4] = ["dataSource", "dataSourceRef", "volumeName", "selector"];
/// In the annotations and labels by which a webhook adds secrets to a pod.
const INJECTOR_WORDS: [&str; 6] = ["vault", "openbao", "conjur", "akeyless", "infisical", "1password"];
/// In a key file of `CometBFT`, and in that file in base64 at each of the three offsets.
const KEY_MARKS: [&str; 4] = ["PrivKeyEd25519", "UHJpdktleUVkMjU1", "ByaXZLZXlFZDI1NTE5", "Qcml2S2V5RWQyNTUx"];
/// What service meshes add.
const PROXIES: [&str; 5] = ["istio-proxy", "istio-init", "istio-validation", "linkerd-proxy", "linkerd-init"];

/// Without a conversion it is unknown which Secret has the key, so Secrets are not judged.
pub(super) fn list_obstacles(
    validator: &Validator<'_>,
    conversion: Option<&Conversion>,
    choices: &Choices,
) -> Vec<String> {
    let mut obstacles: Vec<_> = items(&validator.pod()["volumes"]).iter().filter_map(check_volume).collect();
    obstacles.extend(
        items(&validator.workload["spec"]["volumeClaimTemplates"])
            .iter()
            .filter_map(|claim| check_claim(name_of(claim), claim)),
    );
    let key_secrets = conversion.map_or(&[][..], |conversion| &conversion.key_secrets);
    let mut refused = Vec::new();
    for container in list_all_containers(validator.pod()) {
        let is_cometbft = validator.software == Software::CometBft;
        let is_edited = is_cometbft && (is_init(validator, container) || container == validator.container());
        let by_steps =
            key_steps::find_obstacle(validator, container, if is_cometbft { key_secrets } else { &[] }, is_edited);
        refused.extend(by_steps.as_ref().map(|_| &container["name"]));
        obstacles.extend(by_steps.into_iter().chain(check_container(validator, container)));
    }
    for container in list_all_containers(conversion.map_or(validator.pod(), |conversion| &conversion.pod)) {
        let (name, places) = (text(&container["name"]), key_material::list_places(validator, container));
        if !places.is_empty() {
            obstacles.extend(choices.ask_for(Statement::NotTheValidatorKey, &format!(
                "container {name} has {}: a mnemonic or a private key may yield the validator's key, even if it is called that of a keyring, and every member would then have that outside of its signer. Remove it from the pod. If the validator's key cannot be derived from it",
                places.join(" and ")
            )));
        }
    }
    if let Some(conversion) = conversion {
        for container in list_all_containers(&conversion.pod) {
            let name = text(&container["name"]);
            for secret in list_secrets(validator, container) {
                if conversion.key_secrets.iter().any(|known| known == secret) {
                    let why = format!(
                        "container {name} has Secret {secret}, which has the key or gives access to it, and only the signer may have that: remove it from that container, and move what it needs of it to another Secret"
                    );
                    obstacles.extend((!refused.contains(&&container["name"])).then_some(why));
                } else if !choices.other_secrets.iter().any(|known| known == secret) {
                    obstacles.push(format!("the pod has Secret {secret}, and protect reads no Secret: if it has no validator key, no mnemonic or backup that yields one, and gives access to none, say so with --other-secret {secret}"));
                }
            }
        }
    }
    if validator.pod()["hostNetwork"] == true || validator.pod()["hostPID"] == true {
        obstacles
            .push("with hostNetwork or hostPID, a signer could reach the former validator: leave them out".into());
    }
    obstacles.into_iter().unique().collect()
}

/// Whether it runs only before the others, as a sidecar does not.
fn is_init(validator: &Validator<'_>, container: &Value) -> bool {
    items(&validator.pod()["initContainers"]).contains(container) && container["restartPolicy"].is_null()
}

/// Notes about the other workloads that have a Secret with the key.
pub(super) fn list_other_users(validator: &Validator<'_>, key_secrets: &[String]) -> Vec<String> {
    let others = validator.list_workloads().filter(|other| other.name != validator.name && !other.is_member());
    let notes = others.filter_map(|other| {
        let mut secrets = list_all_containers(other.pod()).flat_map(|container| list_secrets(&other, container));
        let secret = secrets.find(|secret| key_secrets.iter().any(|known| known == secret))?;
        Some(format!(
            "{} also has Secret {secret} with the key: after the adoption, its new pods are refused unless they mount only other entries of it",
            other.name
        ))
    });
    notes.collect()
}

pub(super) fn find_injection(validator: &Validator<'_>) -> Option<String> {
    let metadata = &validator.workload["spec"]["template"]["metadata"];
    let mut names = ["annotations", "labels"]
        .into_iter()
        .filter_map(|field| metadata[field].as_object())
        .flat_map(serde_json::Map::keys);
    let asked = names.find(|name| INJECTOR_WORDS.iter().any(|word| name.contains(word))).cloned();
    let is_own = |container: &Value| {
        list_all_containers(validator.pod())
            .any(|own| own["name"] == container["name"] && list_words(own) == list_words(container))
    };
    let added = validator.list_pods().find_map(|pod| {
        let container = list_all_containers(&pod["spec"])
            .find(|container| !is_own(container) && !PROXIES.contains(&text(&container["name"])));
        let volume = items(&pod["spec"]["volumes"]).iter().find(|volume| {
            validator.find_volume(volume).is_null()
                && (volume["secret"].is_object() || check_volume(volume).is_some())
        });
        Some(format!("its pod has {} otherwise than its template", text(&container.or(volume)?["name"])))
    });
    Some(format!(
        "an injected agent could give every copy the key ({}): mount the key from a Secret instead, and let the pod be replaced",
        asked.or(added)?
    ))
}

/// A claim of the pod is not shared: each member gets an empty one.
fn check_volume(volume: &Value) -> Option<String> {
    let (name, kind) = (text(&volume["name"]), volume.as_object()?.keys().find(|field| *field != "name")?);
    match kind.as_str() {
        "emptyDir" | "configMap" | "secret" | "projected" | "downwardAPI" | "persistentVolumeClaim" => None,
        "ephemeral" => check_claim(name, &volume[kind]["volumeClaimTemplate"]),
        _ => Some(format!(
            "volume {name} ({kind}) would show every copy the same files, and perhaps the key: use a claim or a Secret instead"
        )),
    }
}

fn check_claim(name: &str, claim: &Value) -> Option<String> {
    let field = CLONING_FIELDS.into_iter().find(|field| !claim["spec"][field].is_null())?;
    Some(format!(
        "claim {name} is filled by its {field}, and a cloned volume may have the key: leave that out, and let the members sync"
    ))
}

fn check_container<'a>(validator: &Validator<'a>, container: &'a Value) -> Option<String> {
    let name = text(&container["name"]);
    let hook = list_words(&container["lifecycle"]["postStart"]["exec"]);
    // An inline script begins with a command of its own.
    let inline = [list_words(container), hook]
        .concat()
        .iter()
        .flat_map(|word| [if word.contains(' ') { "\n" } else { " " }, word])
        .collect::<String>();
    let mut scripts = validator.read_called_files(container, &inline);
    scripts.push(&inline);
    let has_key = |content: &str| {
        KEY_MARKS.iter().any(|mark| content.contains(mark))
            || (content.contains("kdf") && content.contains("cipher"))
    };
    // Mainstay makes that of the orders with the first one.
    let maps: Vec<_> =
        list_used_config_maps(container, validator.pod()).filter(|map| *map != RESYNC_ORDERS).collect();
    let missing: Vec<_> = maps.iter().copied().filter(|map| validator.get("ConfigMap", map).is_none()).collect();
    if !missing.is_empty() {
        return Some(format!(
            "a ConfigMap that was not found may have the key: create {}, or add that to the files",
            missing.join(" and ")
        ));
    }
    let is_key = |(file, content): (&String, &Value)| file == cometbft::KEY_FILE || has_key(text(content));
    if let Some(map) = maps.into_iter().find(|map| validator.list_files(map).any(is_key)) {
        return Some(format!("ConfigMap {map} has a private key: move that to a Secret"));
    }
    if has_key(&container.to_string()) {
        return Some(format!(
            "container {name} handles a key file, whose content is in its manifest: remove that, and put the key into a Secret"
        ));
    }
    let node = validator.container();
    let shares_files =
        container["image"] == node["image"] || list_mounts(container).any(|mount| has_mount(node, &mount["name"]));
    let starts_a_node = shares_files && scripts.into_iter().any(may_start_a_node);
    // The Secrets of an init container are judged by themselves.
    let setup = validator.read_setup(container);
    let signs = if is_init(validator, container) {
        setup.settings.find_signing().is_some() && !setup.settings.has_remote_signer()
    } else {
        setup.find_signing().is_some()
    };
    (container != node && (starts_a_node || signs)).then(|| {
        format!("container {name} starts a node or has a key, and so may sign too: remove it from the pod")
    })
}

pub(super) fn list_secrets<'a>(validator: &Validator<'a>, container: &'a Value) -> impl Iterator<Item = &'a str> {
    let mounted = list_mounts(container).map(|mount| validator.find_volume(mount)).flat_map(|volume| {
        items(&volume["projected"]["sources"])
            .iter()
            .map(|source| &source["secret"]["name"])
            .chain([&volume["secret"]["secretName"]])
    });
    let single = items(&container["env"]).iter().map(|variable| &variable["valueFrom"]["secretKeyRef"]["name"]);
    let whole = items(&container["envFrom"]).iter().map(|source| &source["secretRef"]["name"]);
    mounted.chain(single).chain(whole).filter_map(Value::as_str)
}
