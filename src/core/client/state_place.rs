//! Where a container keeps the record of what its key has signed, and so whether its next pod finds that.

use serde_json::Value;

use super::{
    ContainerSetup, Software,
    container::{Mount, is_within},
    list_containers,
    volumes::{DATABASES, HOMES},
};

/// They put the signing state outside of the home, in `CometBFT`, Teku, Lighthouse and Nimbus, and Agave.
const STATE_SETTINGS: [&str; 4] = ["priv-validator-state-file", "data-validator-path", "validators-dir", "tower"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatePlace {
    /// A volume that follows the pod to every machine.
    Lasting,
    /// The `hostPath` volume of this name.
    Machine(Box<str>),
    /// A volume that ends with the pod. The container has no other that could have the record.
    Ephemeral,
    /// The files of the container, which end with it.
    Container,
}

/// A container that has a key, or would lose its state if a policy says that it has one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SigningContainer {
    pub name: Box<str>,
    /// Whether its settings show that it signs, and that no other process keeps it from signing twice.
    pub has_own_key: bool,
    pub state: StatePlace,
}

/// `setups`: those of [`list_containers`].
pub(super) fn list(pod_spec: &Value, setups: &[ContainerSetup]) -> Box<[SigningContainer]> {
    let read = |(container, setup): (&Value, &ContainerSetup)| {
        let has_own_key = setup.find_signing().is_some() && !setup.leaves_record_to_others();
        let state = find_place(&Mount::list(container, pod_spec).collect::<Vec<_>>(), setup, has_own_key);
        (has_own_key || state != StatePlace::Lasting).then(|| SigningContainer {
            name: setup.name.as_str().into(),
            has_own_key,
            state,
        })
    };
    list_containers(pod_spec).zip(setups).filter_map(read).collect()
}

fn find_place(mounts: &[Mount<'_>], setup: &ContainerSetup, has_own_key: bool) -> StatePlace {
    let is_stateless =
        |client: &super::Client| client.has_no_data || client.kind == Some(Software::DistributedValidator);
    if setup.list_clients().any(is_stateless) || setup.leaves_record_to_others() {
        return StatePlace::Lasting;
    }
    let record =
        setup.list_folders(&STATE_SETTINGS).next().map(str::to_owned).or_else(|| setup.find_record_path());
    let folders: Vec<_> =
        record.as_deref().map_or_else(|| setup.list_folders(&HOMES).collect(), |path| vec![path]);
    let writable = || {
        mounts.iter().copied().filter(|mount| mount.is_persistent() || mount.is_ephemeral() && !mount.is_read_only)
    };
    // A volume for the database within the folder comes before that of the folder.
    let within = |folder: &str| {
        let inner = || writable().filter(|mount| is_within(mount.path, folder));
        inner()
            .find(|mount| DATABASES.contains(&mount.folder_name()))
            .or_else(|| Mount::find(&writable().collect::<Vec<_>>(), folder))
            .or_else(|| inner().find(|mount| !mount.is_at_scratch_folder()))
    };
    let candidates: Vec<_> = if folders.is_empty() {
        writable().filter(|mount| mount.may_have_data()).collect()
    } else {
        folders.iter().filter_map(|folder| within(folder)).collect()
    };
    let is_on_machine = |mount: &&Mount<'_>| mount.volume["hostPath"].is_object();
    if candidates.iter().any(|mount| mount.is_persistent() && !is_on_machine(&mount)) {
        StatePlace::Lasting
    } else if let Some(mount) = candidates.iter().find(is_on_machine) {
        StatePlace::Machine(mount.name.into())
    } else if candidates.is_empty() {
        // Without a key or a folder, nothing shows that it has any state.
        if has_own_key || !folders.is_empty() { StatePlace::Container } else { StatePlace::Lasting }
    } else if writable().any(|mount| mount.is_persistent() && mount.may_have_data()) {
        // A file that Mainstay cannot read may put the record there, so its owner decides, as for any ephemeral volume.
        StatePlace::Lasting
    } else {
        StatePlace::Ephemeral
    }
}

impl ContainerSetup {
    /// The record of the signatures of a signer or a validator client, if a setting names it.
    pub(super) fn find_record_path(&self) -> Option<String> {
        let find_path = |names: &[String]| {
            let names: Vec<_> = names.iter().map(String::as_str).collect();
            self.settings.find(&names).map(|setting| setting.value.trim_end_matches('/').to_owned())
        };
        let mut clients = self
            .list_clients()
            .filter(|client| client.kind != Some(Software::Beacon) || self.runs_validator_client());
        let path = clients.find_map(|client| {
            find_path(&client.record_settings).or_else(|| {
                Some(format!("{}/{}", find_path(&client.record_home_settings)?, client.record_in_home.as_ref()?))
            })
        });
        path.filter(|path| path.starts_with('/'))
    }

    /// Whether it has switched its own record off, because its remote signer has one.
    pub(super) fn keeps_no_record(&self) -> bool {
        let mut settings = self.list_clients().flat_map(|client| &client.no_record_settings);
        settings.any(|name| self.settings.find_enabled(&[name]).is_some())
    }

    /// A remote signer refuses the second of two nodes, and the instances of Web3Signer share a database. A script may leave
    /// the remote signer out, so a mounted key outweighs it.
    fn leaves_record_to_others(&self) -> bool {
        (self.settings.has_remote_signer() && self.key_volume.is_none())
            || self.keeps_no_record()
            || self.list_clients().any(|client| client.kind == Some(Software::Web3Signer))
    }
}
