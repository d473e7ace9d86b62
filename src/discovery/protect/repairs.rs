//! What lets a group of `CometBFT` do without a person: new data, rollouts and chain upgrades.

use std::path::Path;

use mainstay_core::client::{find_client, items, text};
use mainstay_resources::{PREPARE_CONTAINER, RESET, RESYNC_ORDERS};
use serde_json::{Value, json};

use super::{Choices, Conversion, Software, Validator, append, member::describe_own_container};
use crate::objects::{list_all_containers, list_mounts};

/// In one `resync`.
const MOST_SOURCES: usize = 4;

#[derive(Default)]
pub(super) struct Repairs {
    pub rolls_out: bool,
    upgrades: bool,
    /// The volume of the chain.
    volume: Option<Value>,
    init_container: Option<Value>,
    pub notes: Vec<String>,
}

impl Repairs {
    pub fn plan(validator: &Validator<'_>, conversion: &Conversion, choices: &Choices) -> Self {
        if validator.software != Software::CometBft {
            return Self::default();
        }
        // A site does not know which revision the others run.
        let mut repairs = Self { rolls_out: choices.sites.is_none(), upgrades: true, ..Self::default() };
        let node = &conversion.pod["containers"][validator.node];
        let has_own = list_all_containers(&conversion.pod).any(|container| container["name"] == PREPARE_CONTAINER);
        let archive = validator.read_settings().find_archive();
        let about_data = match (find_data(validator, node), archive) {
            _ if has_own => format!("the members keep your {PREPARE_CONTAINER}, and are resynced only as the former policy says"),
            (_, Some(setting)) => format!("damaged data are only paged, because by {setting} it is an archive: see docs/repairs.md#in-place"),
            (None, _) => "damaged data are only paged, because the node has no flag --home that shows their place on a claim: see docs/repairs.md#in-place".into(),
            (Some((mount, data)), None) => {
                repairs.volume = Some(mount["name"].clone());
                repairs.init_container = describe_init_container(validator, node, (mount, &data), &choices.image);
                format!("{PREPARE_CONTAINER} empties the damaged data of a standby, old blocks too (discardHistory), if the chart has resync.enabled=true and logs.enabled=true; it then gets them as at its first start, unless you give it --state-sync or --restore")
            }
        };
        repairs.notes = vec![about_data,
            "members take a chain upgrade if the Network has its image in declaredUpgrades, and the chart has upgrade.enabled=true and that image in upgrade.images".into(),
        ];
        repairs
    }

    /// Those that the former policy has keep their settings.
    pub fn add_steps(&self, spec: &mut Value, steps: &mut Value) {
        // A member begins with empty volumes, so it has no history that it cannot get again.
        let resync = self.volume.as_ref().map(|_| json!({"from": [{"prepare": RESET}], "discardHistory": true}));
        if let Some(sources) =
            steps.pointer_mut("/resync/from").and_then(Value::as_array_mut).filter(|_| resync.is_some())
        {
            // The former pod had no init container, and a new member has no snapshot yet.
            sources.retain(|source| source["prepare"].is_null());
            sources.truncate(MOST_SOURCES - 1);
            sources.push(json!({"prepare": RESET}));
        }
        let wanted = [
            ("resync", resync),
            ("rollout", self.rolls_out.then(|| json!({}))),
            ("upgrade", self.upgrades.then(|| json!({}))),
        ];
        for (name, step) in wanted {
            if let Some(step) = step.filter(|_| steps[name].is_null()) {
                steps[name] = step;
            }
        }
        if let Some(volume) = self.volume.clone().filter(|_| spec["volume"].is_null()) {
            spec["volume"] = volume;
        }
    }

    /// It comes first, so that the others fill the emptied folder as at the first start.
    pub fn add_init_container(&self, pod: &mut Value) {
        let Some(container) = &self.init_container else { return };
        pod["initContainers"] = [container].into_iter().chain(items(&pod["initContainers"])).cloned().collect();
        append(
            &mut pod["volumes"],
            [json!({"name": RESYNC_ORDERS, "configMap": {"name": RESYNC_ORDERS, "optional": true}})],
        );
    }
}

/// The node's mount of the claim with its folder `data`, and the path of that folder.
fn find_data<'a>(validator: &Validator<'_>, node: &'a Value) -> Option<(&'a Value, String)> {
    let names: Vec<_> = find_client("cometbft")?.home_settings.iter().map(String::as_str).collect();
    let settings = validator.read_settings();
    // The variable `HOME` is that of the user.
    let home = settings.find_all(&names).find(|home| {
        (home.name != "home" || home.is_flag()) && home.value.starts_with('/') && !home.value.contains('$')
    })?;
    if settings.find_all(&["db-dir"]).any(|folder| folder.value != "data") {
        return None;
    }
    let data = format!("{}/data", home.value.trim_end_matches('/'));
    let mount = Validator::find_mount_in(node, &data)?;
    validator.is_claim(mount).then_some((mount, data))
}

fn describe_init_container(
    validator: &Validator<'_>,
    node: &Value,
    (claim, data): (&Value, &str),
    image: &str,
) -> Option<Value> {
    let root = text(&claim["mountPath"]);
    // It reads the configuration, to see whether the node is an archive.
    let is_needed = |mount: &&Value| {
        let is_setting = validator.find_volume(mount)["configMap"].is_object();
        *mount == claim || (is_setting && Path::new(text(&mount["mountPath"])).starts_with(root))
    };
    let mounts = list_mounts(node).filter(is_needed).cloned();
    let orders = json!({"name": RESYNC_ORDERS, "mountPath": "/etc/mainstay-resync", "readOnly": true});
    let arguments = ["prepare".into(), format!("--home={root}"), format!("--reset={data}")];
    let mut container =
        describe_own_container(validator, PREPARE_CONTAINER, image, &arguments, Vec::new()).ok()?;
    // Unlike the signer, it gets no token.
    container["volumeMounts"] = mounts.chain([orders]).collect();
    let variables = items(&node["env"])
        .iter()
        .filter(|variable| text(&claim["subPathExpr"]).contains(&format!("$({})", text(&variable["name"]))));
    if variables.clone().next().is_some() {
        container["env"] = variables.cloned().collect();
    }
    Some(container)
}
