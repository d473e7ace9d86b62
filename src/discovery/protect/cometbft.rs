//! A node of `CometBFT` as a member. With `priv_validator_laddr` it uses no key file, whichever it finds (0.38, `node/node.go`).

use mainstay_core::client::{Setting, Settings, items, text};
use serde_json::{Value, json};

use super::{
    Choices, Conversion, Validator, append,
    command::CommandLine,
    key_steps, retain,
    tmkms::{STATE_CLAIM, Tmkms},
};
use crate::{container::list_ports, objects::list_mounts, rest::USUAL_REST_PORT};

pub(super) const KEY_FILE: &str = "priv_validator_key.json";
pub(super) const SUBCOMMANDS: [&str; 2] = ["start", "node"];
/// Peers accept only one node with each.
pub(super) const NODE_KEY_FILE: &str = "node_key.json";
const SOCKET: &str = "/mainstay/socket/privval.sock";

/// Those of the node first. An init container may copy the configuration for it.
fn list_settings(validator: &Validator<'_>) -> impl Iterator<Item = Settings> {
    let containers = [validator.container()].into_iter().chain(items(&validator.pod()["initContainers"]));
    containers.map(|container| validator.read_setup(container).settings)
}

fn find_rpc_address(validator: &Validator<'_>) -> Option<Setting> {
    list_settings(validator).find_map(|settings| settings.find_all(&["rpc-laddr"]).next().cloned())
}

pub(super) fn find_rpc_port(validator: &Validator<'_>) -> u16 {
    let configured = find_rpc_address(validator).as_ref().and_then(Setting::port);
    let named = list_ports(validator.container()).find(|(name, _)| name.as_deref() == Some("rpc"));
    configured.or(named.map(|(_, number)| number)).unwrap_or(26657)
}

/// The Secret from which the node reads its key, and the entry of it.
fn find_mounted_key<'a>(validator: &Validator<'a>, configured: &str) -> Option<(&'a str, String)> {
    list_mounts(validator.container()).find_map(|mount| {
        let (secret, path) =
            (&validator.find_volume(mount)["secret"], text(&mount["mountPath"]).trim_end_matches('/'));
        let file = match mount["subPath"].as_str() {
            Some(file) => (path.ends_with(KEY_FILE) || path == configured).then_some(file)?,
            None => configured.strip_prefix(path)?.strip_prefix('/')?,
        };
        let renamed = items(&secret["items"]).iter().find(|item| item["path"] == file);
        Some((secret["secretName"].as_str()?, renamed.map_or(file, |item| text(&item["key"])).to_owned()))
    })
}

/// What is known to be in the folder of the key, and no node makes anew.
fn find_other_file(validator: &Validator<'_>, settings: &Settings, mount: &Value, key: &str) -> Option<String> {
    let is_made_anew = |path: &str| [KEY_FILE, NODE_KEY_FILE].iter().any(|file| path.ends_with(file));
    let listed = items(&validator.find_volume(mount)["secret"]["items"]).iter().filter(|item| item["key"] != key);
    let listed = listed.map(|item| text(&item["path"])).find(|path| !is_made_anew(path));
    let named = settings.all.iter().find(|setting| {
        validator.find_mount(&setting.value) == Some(mount)
            && !is_made_anew(&setting.value)
            && !["priv-validator-key-file", "node-key-file"].iter().any(|name| setting.name.ends_with(name))
    });
    named.map(|setting| format!("the file that {} names", setting.describe())).or(listed.map(Into::into))
}

pub(super) fn find_remote_signer(validator: &Validator<'_>) -> Option<String> {
    list_settings(validator)
        .find_map(|settings| settings.find_enabled(&["priv-validator-laddr"]).map(Setting::describe))
}

/// The Secret with the key file and its entry, and all Secrets that may have the key.
fn find_key(
    validator: &Validator<'_>,
    choices: &Choices,
    configured: &str,
) -> (Option<(String, String)>, Vec<String>) {
    let found = find_mounted_key(validator, configured).or_else(|| key_steps::find_copied_key(validator));
    let named = choices
        .key_secret
        .as_deref()
        .filter(|name| found.as_ref().is_none_or(|(own, _)| own != name))
        .map(|name| (name, KEY_FILE.to_owned()));
    let secrets = named.iter().chain(&found).map(|(name, _)| (*name).to_owned()).collect();
    (named.or(found).map(|(secret, entry)| (secret.to_owned(), entry)), secrets)
}

/// The argument and the mount by which the signer reaches the key, and the volume of a key file.
fn describe_key(
    validator: &Validator<'_>,
    key: Option<&(String, String)>,
    has_tmkms: bool,
) -> Result<(String, Value, Option<Value>), String> {
    if has_tmkms {
        let (argument, mount) = Tmkms::describe_socket();
        return Ok((argument, mount, None));
    }
    if let Some(setting) = find_remote_signer(validator) {
        return Err(format!(
            "it has a remote signer ({setting}), and no tmkms of this namespace dials it: add the manifests of a tmkms with -f. Horcrux needs no group, only a second node; for other signers, see docs/failover/handovers.md#a-label"
        ));
    }
    let (secret, entry) = key.ok_or_else(|| {
        format!(
            "no Secret is mounted as its {KEY_FILE}: put that file into a Secret, and name it with --key-secret"
        )
    })?;
    let source = json!({"secretName": secret, "defaultMode": 0o440, "items": [{"key": entry, "path": KEY_FILE}]});
    let mount = json!({"name": "mainstay-key", "mountPath": "/mainstay/key", "readOnly": true});
    Ok((format!("--key=/mainstay/key/{KEY_FILE}"), mount, Some(json!({"name": "mainstay-key", "secret": source}))))
}

pub(super) fn convert(
    validator: &Validator<'_>,
    choices: &Choices,
    tmkms: Option<&Tmkms<'_>>,
) -> Result<Conversion, String> {
    let settings = validator.read_settings();
    let configured = settings.find(&["priv-validator-key-file"]).map_or("", |setting| &setting.value);
    let (key, mut key_secrets) = find_key(validator, choices, configured);
    key_secrets.extend(tmkms.into_iter().flat_map(Tmkms::list_secrets));
    let (key_argument, key_mount, key_volume) = describe_key(validator, key.as_ref(), tmkms.is_some())?;
    let entry = key.map_or_else(|| KEY_FILE.to_owned(), |(_, entry)| entry);
    let mut line = CommandLine::read(validator, &SUBCOMMANDS)?;
    let former_line = line.clone();
    line.set("--priv_validator_laddr", &format!("unix://{SOCKET}"));
    // A standby finds the signatures of the active signer, and would halt.
    line.set("--consensus.double_sign_check_height", "0");

    let (mut pod, port) = (validator.pod().clone(), find_rpc_port(validator));
    // The node could read the key through /proc.
    super::member::remove_fields(&mut pod, &["shareProcessNamespace"]);
    let socket = json!({"name": "mainstay-socket", "mountPath": "/mainstay/socket"});
    let has_key = |volume: &Value| key_secrets.iter().any(|name| volume["secret"]["secretName"] == *name);
    let node = &mut pod["containers"][validator.node];
    // The signer asks on loopback, and Mainstay at the address of the pod. An RPC that is only on loopback is not opened.
    if find_rpc_address(validator).is_some_and(|address| address.port().is_some() && address.value.contains('$')) {
        line.set("--rpc.laddr", &format!("tcp://0.0.0.0:{port}"));
    }
    line.write(node);
    retain(node, "env", |variable| {
        !text(&variable["name"]).to_ascii_lowercase().ends_with("double_sign_check_height")
    });
    retain(node, "volumeMounts", |mount| {
        let path = text(&mount["mountPath"]);
        !(path.ends_with(KEY_FILE) || path.ends_with(NODE_KEY_FILE) || path == configured)
    });
    append(&mut node["volumeMounts"], [socket.clone()]);
    // In place of a folder with the key, the node gets one in which it makes a key that it never uses.
    let mut volumes =
        vec![json!({"name": "mainstay-socket", "emptyDir": {"medium": "Memory", "sizeLimit": "1Mi"}})];
    for mount in node["volumeMounts"].as_array_mut().into_iter().flatten() {
        if has_key(validator.find_volume(mount)) && mount["subPath"].is_null() {
            if let Some(file) = find_other_file(validator, &settings, mount, &entry) {
                return Err(format!(
                    "the node needs {file} from the Secret with the key, and only the signer may have that: give the key a Secret of its own"
                ));
            }
            *mount = json!({"name": "mainstay-socket", "mountPath": mount["mountPath"], "subPath": "unused-key"});
        }
    }
    let mut source = json!({"name": "rpc", "cometbft": {"port": port}});
    if list_ports(node).any(|(_, number)| number == USUAL_REST_PORT && number != port) {
        source["cometbft"]["rest"] = json!(USUAL_REST_PORT);
    }
    if list_ports(node).all(|(_, number)| number != port) {
        append(&mut node["ports"], [json!({"name": "rpc", "containerPort": port})]);
    }
    volumes.extend(key_volume);
    let notes = key_steps::leave_out(validator, &mut pod, &key_secrets);
    Ok(Conversion {
        pod,
        lines: [former_line, line],
        key_secrets,
        volumes,
        signer_arguments: vec![
            key_argument,
            format!("--socket={SOCKET}"),
            format!("--rpc=http://127.0.0.1:{port}"),
        ],
        signer_mounts: vec![key_mount, socket],
        claims: Vec::from_iter(tmkms.map(|_| STATE_CLAIM)),
        notes,
        source,
    })
}
