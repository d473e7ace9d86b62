//! From the workload of one validator to a failover group. A copy of a validator's pod is dangerous, so there is no result
//! unless no copy can sign outside its signer. What a copy would lose is kept, or refused, or named in a note.

mod cometbft;
mod command;
mod differences;
mod group;
mod history;
mod ingress;
mod key_material;
mod key_sources;
mod key_steps;
mod lodestar;
mod member;
mod proposer_settings;
mod protocol;
mod public_keys;
mod repairs;
mod script;
mod script_files;
mod sites;
mod tmkms;
mod validator;

use serde_json::Value;

pub use sites::Sites;
use tmkms::Tmkms;
pub use validator::{Keys, Software, Validator};

/// What only the user or the installation knows.
#[derive(Clone, Debug, Default)]
pub struct Choices {
    /// That of Mainstay.
    pub image: String,
    /// The namespaces in which Mainstay runs.
    pub own_namespaces: Vec<String>,
    /// Those whose pods may all reach the members, such as that of Prometheus.
    pub allowed_namespaces: Vec<String>,
    pub members: u8,
    /// Instead of `members`.
    pub sites: Option<Sites>,
    pub network: Option<String>,
    pub key_secret: Option<String>,
    /// Those that have no key, and give access to none.
    pub other_secrets: Vec<String>,
    pub confirmed: Vec<Statement>,
}

/// What no manifest shows, and a user may know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Statement {
    StockCometBft,
    NoStoredProposerSettings,
    NotTheValidatorKey,
}

impl Statement {
    pub const ALL: [Self; 3] = [Self::StockCometBft, Self::NoStoredProposerSettings, Self::NotTheValidatorKey];

    pub const fn name(self) -> &'static str {
        match self {
            Self::StockCometBft => "stock-cometbft",
            Self::NoStoredProposerSettings => "no-stored-proposer-settings",
            Self::NotTheValidatorKey => "not-the-validator-key",
        }
    }
}

impl Choices {
    /// The obstacle, unless the statement was made. `question` ends with its condition.
    fn ask_for(&self, statement: Statement, question: &str) -> Option<String> {
        (!self.confirmed.contains(&statement))
            .then(|| format!("{question}, say so with --confirm {}", statement.name()))
    }
}

#[derive(Debug)]
pub struct Protection {
    /// In the order in which they can be applied, each with its comment.
    pub objects: Vec<(&'static str, Value)>,
    /// What the user has to see to.
    pub notes: Vec<String>,
}

/// The pod of the validator, changed so that it signs only through a signer, and what that signer needs.
struct Conversion {
    pod: Value,
    /// The command line of the node, before and after.
    lines: [command::CommandLine; 2],
    /// The Secrets that only the signer may have.
    key_secrets: Vec<String>,
    signer_arguments: Vec<String>,
    signer_mounts: Vec<Value>,
    /// Only for the signer, or between it and the node.
    volumes: Vec<Value>,
    /// The names of further small claims.
    claims: Vec<&'static str>,
    /// For a validator without a policy.
    source: Value,
    /// What was left out.
    notes: Vec<String>,
}

/// The error lists what is in the way.
pub fn protect(validator: &Validator<'_>, keys: &Keys, choices: &Choices) -> Result<Protection, Vec<String>> {
    if let Some(why) = choices.sites.as_ref().and_then(|sites| sites.find_obstacle(validator.software)) {
        return Err(vec![why]);
    }
    let mut obstacles = Vec::from_iter(key_sources::find_injection(validator));
    let mut workload = validator.workload.clone();
    let scripts = script_files::write_inline(validator, &mut workload["spec"]["template"]["spec"]);
    let describe_copy = |(container, path): &(&str, &str)| {
        format!("container {container} gets its script {path} inline: later changes of that file do not reach it")
    };
    let mut notes: Vec<_> = scripts.iter().map(describe_copy).collect();
    let tmkms = match validator.software {
        Software::CometBft => Tmkms::find(validator, cometbft::find_remote_signer(validator).is_some()),
        Software::Lodestar => Ok(None),
    };
    let add_scripts = |obstacles: Vec<String>| {
        let name = |(container, path): &(&str, &str)| {
            format!("container {container} runs the script {path}: any change to its command belongs there")
        };
        [obstacles, scripts.iter().map(name).collect()].concat()
    };
    let tmkms = tmkms.map_err(|why| add_scripts([obstacles.clone(), vec![why]].concat()))?;
    if let Some(tmkms) = &tmkms {
        obstacles.extend(tmkms.list_obstacles(validator));
        notes.extend(tmkms.list_notes(validator));
        tmkms.take_out(validator, &mut workload);
    }
    let mut protection =
        describe_group(&validator.with_workload(&workload), tmkms.as_ref(), keys, choices, obstacles)
            .map_err(add_scripts)?;
    protection.notes.extend(notes.into_iter().filter(|_| choices.sites.as_ref().is_none_or(Sites::has_members)));
    Ok(protection)
}

/// `validator`: without its tmkms.
fn describe_group(
    validator: &Validator<'_>,
    tmkms: Option<&Tmkms<'_>>,
    keys: &Keys,
    choices: &Choices,
    mut obstacles: Vec<String>,
) -> Result<Protection, Vec<String>> {
    let conversion = match validator.software {
        Software::CometBft => cometbft::convert(validator, choices, tmkms),
        Software::Lodestar => lodestar::convert(validator),
    };
    obstacles.extend(match validator.software {
        Software::CometBft => protocol::find_obstacle(validator, keys, choices),
        Software::Lodestar => proposer_settings::find_obstacle(validator, choices),
    });
    obstacles
        .extend((validator.software == Software::Lodestar).then(|| history::find_obstacle(validator)).flatten());
    obstacles.extend(key_sources::list_obstacles(validator, conversion.as_ref().ok(), choices));
    let network = group::find_network(validator, keys, choices.network.as_deref()).ok();
    obstacles.extend(tmkms.zip(network).and_then(|(tmkms, network)| tmkms.check_chain(network)));
    let conversion = conversion.map_err(|why| {
        // So that one round of changes is enough.
        let of_command = (validator.software == Software::CometBft)
            .then(|| command::CommandLine::read(validator, &cometbft::SUBCOMMANDS).err());
        obstacles.extend(of_command.flatten().filter(|other| *other != why).into_iter().chain([why]));
    });
    let group = group::Group::plan(validator, keys, choices).map_err(|why| obstacles.push(why));
    let (Ok(mut conversion), Ok(group), []) = (conversion, group, &obstacles[..]) else { return Err(obstacles) };
    if choices.sites.is_some() {
        sites::mount_arbiter(&mut conversion, validator.name);
    }
    let repairs = repairs::Repairs::plan(validator, &conversion, choices);
    let mut objects = group.describe(&conversion.source, &repairs);
    objects.extend(ingress::describe(&group, choices));
    if validator.software == Software::Lodestar {
        objects.extend(history::describe_export(validator, &choices.image).map_err(|why| vec![why])?);
    }
    if let Some(tmkms) = tmkms {
        for (_, policy) in objects.iter_mut().filter(|(_, object)| object["kind"] == "NodeHealthPolicy") {
            tmkms.extend_policy(&mut policy["spec"], validator);
        }
        objects.push(tmkms.describe_config_map(validator));
    }
    for name in &group.members {
        objects.extend(
            member::describe(&group, name, (&conversion, &repairs, tmkms), &choices.image)
                .map_err(|why| vec![why])?,
        );
    }
    let mut notes = [vec![keys.write_note()], conversion.notes.clone()].concat();
    if validator.software == Software::Lodestar {
        notes.extend(proposer_settings::write_note(validator));
    }
    let find = |kind: &str| objects.iter().map(|(_, object)| object).find(|object| object["kind"] == kind);
    if let Some(set) = find("StatefulSet") {
        notes.extend(differences::list_notes(validator, &conversion, &set["spec"]["template"]));
    }
    let policies = group::find_policy(validator).zip(find("NodeHealthPolicy"));
    notes.extend(policies.and_then(|(former, policy)| differences::compare_policies(former, &policy["spec"])));
    notes.extend(key_sources::list_other_users(validator, &conversion.key_secrets));
    notes.extend(group.list_notes());
    notes.extend(ingress::list_notes(&group, choices));
    notes.extend(repairs.notes);
    Ok(match &choices.sites {
        Some(sites) => {
            Protection { objects: sites.select(&group, objects), notes: sites.list_notes(&group, notes) }
        }
        None => Protection { objects, notes },
    })
}

impl Protection {
    pub fn format_yaml(&self) -> String {
        crate::yaml::format_documents(&self.objects)
    }
}

/// To a list that may be absent.
fn append(list: &mut Value, more: impl IntoIterator<Item = Value>) {
    *list = mainstay_core::client::items(list).iter().cloned().chain(more).collect();
}

fn retain(object: &mut Value, list: &str, keeps: impl Fn(&Value) -> bool) {
    if let Some(items) = object.get_mut(list).and_then(Value::as_array_mut) {
        items.retain(keeps);
    }
}
