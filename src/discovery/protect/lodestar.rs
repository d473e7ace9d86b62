//! Lodestar's validator client as a member (1.5.1, `cmds/validator`). It starts without keys, in a folder that no other
//! container writes to.

use itertools::Itertools as _;
use mainstay_core::client::{items, text};
use serde_json::{Value, json};

use super::{Conversion, Validator, append, command::CommandLine, history, retain};
use crate::objects::{PROBES, has_mount};

/// The beginnings of flags that give it keys in other ways, or may.
const OTHER_KEY_FLAGS: [&str; 4] = ["interopindexes", "frommnemonic", "remotekeysdir", "rcconfig"];
/// Those of key stores and of their passwords, with their former names.
const KEY_FLAGS: [[&[&str]; 2]; 2] = [
    [&["--importKeystores", "--keystore"], &["--importKeystoresPassword", "--passphraseFile"]],
    [&["--keystoresDir"], &["--secretsDir"]],
];
/// They would keep the token from the signer.
const TOKEN_FLAGS: [&str; 6] = [
    "--keymanager.auth",
    "--no-keymanager.auth",
    "--keymanager.authEnabled",
    "--no-keymanager.authEnabled",
    "--keymanager.tokenFile",
    "--tokenFile",
];
const DATABASE: &str = "/mainstay/client";
const KEYMANAGER_PORT: &str = "5062";

pub(super) fn read_command(validator: &Validator<'_>) -> Result<CommandLine, String> {
    let container = validator.container();
    if validator.read_settings().find_enabled(&["distributed"]).is_some() {
        return Err("with --distributed it has shares of keys, and failover has not been checked with those: its cluster signs without it, so keep it under a Validator policy".into());
    }
    let line = CommandLine::read(validator, &["validator"])?;
    if line.list_flags().any(|(_, name)| name.starts_with("externalsigner")) {
        return Err("with --externalSigner its keys are elsewhere, and it needs only a standby: see docs/failover/ethereum.md#clients-without-keys".into());
    }
    let flag = line
        .list_flags()
        .find(|(_, name)| OTHER_KEY_FLAGS.iter().any(|known| name.starts_with(known)))
        .map(|(flag, _)| flag);
    let written = ["env", "command", "args"].map(|field| container[field].to_string()).concat();
    let variable = written
        .split(|letter: char| !letter.is_ascii_uppercase() && letter != '_')
        .find(|name| name.starts_with("LODESTAR_") && *name != "LODESTAR_PRESET");
    let hidden = line.words.iter().find(|word| {
        word.starts_with('$') || (word.starts_with(['"', '\'']) && word[1..].starts_with(['$', '-']))
    });
    let whole = (!items(&container["envFrom"]).is_empty()).then_some("envFrom");
    match flag.or(variable).or(whole).or(hidden.map(String::as_str)) {
        Some(place) => Err(format!(
            "{place} may give every copy of the client keys: write its settings as --flag=VALUE, and its keys with --importKeystores"
        )),
        None => Ok(line),
    }
}

pub(super) fn convert(validator: &Validator<'_>) -> Result<Conversion, String> {
    let mut line = read_command(validator)?;
    let former_line = line.clone();
    let pairs =
        KEY_FLAGS.map(|pair| pair.map(|flags| flags.iter().flat_map(|flag| line.take(flag)).collect::<Vec<_>>()));
    let (mut signer_arguments, mut signer_mounts) = (Vec::new(), Vec::<Value>::new());
    for [keystores, passwords] in &pairs {
        for (flag, path) in keystores
            .iter()
            .flat_map(|keystore| [("keystore", Some(keystore)), ("keystore-password", passwords.last())])
        {
            let found = path
                .and_then(|path| validator.find_mount(path))
                .filter(|mount| validator.find_volume(mount)["secret"].is_object());
            let (mount, path) = found.zip(path).ok_or_else(|| explain_key_place(validator, path))?;
            signer_arguments.push(format!("--{flag}={path}"));
            signer_mounts.push(mount.clone());
        }
    }
    signer_mounts = signer_mounts.into_iter().unique().collect();
    let mut volumes =
        signer_mounts.iter().map(|mount| validator.find_volume(mount)).unique().cloned().collect_vec();
    if volumes.is_empty() {
        return Err("no flag names its key stores, so they are in its data folder or come through its Keymanager API: mount them from a Secret, and name them with --importKeystores and --importKeystoresPassword".into());
    }
    let key_secrets = volumes.iter().map(|volume| text(&volume["secret"]["secretName"]).to_owned()).collect();
    let metrics_port = line.take("--metrics.port").pop().and_then(|port| port.parse::<u16>().ok()).unwrap_or(5064);
    for flag in TOKEN_FLAGS {
        line.take(flag);
    }
    for (flag, value) in [
        ("--dataDir", "/mainstay/imported"),
        ("--validatorsDbDir", &format!("{DATABASE}/db")),
        ("--keymanager", "true"),
        ("--keymanager.address", "127.0.0.1"),
        ("--keymanager.port", KEYMANAGER_PORT),
        ("--metrics", "true"),
        ("--metrics.address", "0.0.0.0"),
        ("--metrics.port", &metrics_port.to_string()),
        // The lock file of a killed process would keep the next one from starting.
        ("--force", "true"),
    ] {
        line.set(flag, value);
    }

    let mut pod = validator.pod().clone();
    // The signer ends the client after it has deleted the keys.
    pod["shareProcessNamespace"] = json!(true);
    let node = &mut pod["containers"][validator.node];
    line.write(node);
    let paths = node["args"].to_string();
    if let Some(mount) = signer_mounts.iter().find(|mount| {
        paths.split([' ', '=', '"', '\'', '\\']).any(|word| validator.find_mount(word) == Some(mount))
    }) {
        return Err(format!(
            "the client uses {} for more than its keys, and only the signer may have that: move the other files to a volume of their own",
            text(&mount["mountPath"])
        ));
    }
    redirect_probes(node, metrics_port);
    retain(node, "volumeMounts", |mount| !signer_mounts.contains(mount));
    append(
        &mut node["volumeMounts"],
        [
            json!({"name": "mainstay-client", "mountPath": DATABASE}),
            json!({"name": "mainstay-imported", "mountPath": "/mainstay/imported"}),
        ],
    );
    if crate::container::list_ports(node).all(|(_, number)| number != metrics_port) {
        append(&mut node["ports"], [json!({"containerPort": metrics_port})]);
    }
    signer_arguments.extend([
        format!("--keymanager=http://127.0.0.1:{KEYMANAGER_PORT}"),
        format!("--token={DATABASE}/db/api-token.txt"),
        "--client=node".into(),
        "--slashing-protection=/mainstay/history/interchange.json".into(),
    ]);
    signer_mounts.extend([
        json!({"name": "mainstay-client", "mountPath": DATABASE, "readOnly": true}),
        json!({"name": "mainstay-history", "mountPath": "/mainstay/history", "readOnly": true}),
    ]);
    volumes.extend([
        json!({"name": "mainstay-imported", "emptyDir": {}}),
        json!({"name": "mainstay-history", "configMap": {"name": history::name(validator)}}),
    ]);
    let source = json!({"name": "rpc", "scrape": {"port": metrics_port, "reads": "EthereumValidator"}});
    Ok(Conversion {
        pod,
        lines: [former_line, line],
        key_secrets,
        signer_arguments,
        signer_mounts,
        volumes,
        claims: vec!["mainstay-client"],
        notes: Vec::new(),
        source,
    })
}

fn explain_key_place(validator: &Validator<'_>, path: Option<&String>) -> String {
    let volume = path.and_then(|path| validator.find_mount(path)).map(|mount| &mount["name"]);
    let writers = items(&validator.pod()["initContainers"]).iter().filter(|init| {
        volume.is_some_and(|volume| has_mount(init, volume))
            && super::key_sources::list_secrets(validator, init).next().is_some()
    });
    let removals = writers
        .map(|init| {
            format!(", and remove container {} and every variable with a key or a password", text(&init["name"]))
        })
        .join("");
    format!(
        "its key stores or their passwords are not mounted from a Secret: mount them so, name them with --importKeystores and --importKeystoresPassword instead of --keystoresDir and --secretsDir{removals}"
    )
}

/// The key manager now listens only on loopback.
fn redirect_probes(node: &mut Value, port: u16) {
    for probe in PROBES {
        if let Some(probe) =
            node.get_mut(probe).filter(|probe| probe["tcpSocket"].is_object() || probe["httpGet"].is_object())
        {
            super::member::remove_fields(probe, &["httpGet"]);
            probe["tcpSocket"] = json!({"port": port});
        }
    }
}
