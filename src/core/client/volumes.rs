//! The volumes that end with their pod, and what they hold.

use mainstay_resources::policy::Role;
use serde_json::Value;

use super::{
    ContainerSetup, Names, PodSetup, Settings, collect_names,
    container::{Mount, is_within},
    has_any_word, has_words, items, list_command, list_containers, slug, text,
};

pub const CONTAINER_RESTART_ADVICE: &str =
    "to restart only its container, which keeps the data, install the chart with containerRestart.enabled=true";

pub(super) static HOMES: Names = Names::new(|| collect_names(|client| &client.home_settings));
static PARTS: Names = Names::new(|| collect_names(|client| &client.part_settings));
/// Where clients have their database within their folder.
pub(super) const DATABASES: [&str; 7] = ["data", "db", "chaindata", "geth", "chains", "beacon", "validators"];
/// Words in the name of a volume, or of the folder at which it is mounted.
#[rustfmt::skip]
const DATA_WORDS: [&str; 13] = [
    "data", "datadir", "storage", "ledger", "db", "database", "chaindata", "ancient", "state", "slashing", "slashprotection",
    "validators", "tower",
];
#[rustfmt::skip]
const SCRATCH_WORDS: [&str; 33] = [
    "tmp", "temp", "scratch", "cache", "shm", "run", "log", "logs", "config", "configs", "conf", "env", "jwt", "secret", "secrets",
    "token", "tls", "certs", "key", "keys", "keystore", "socket", "sockets", "ipc", "gate", "bin", "scripts", "tools", "genesis",
    "chainspec", "nodeport", "cosmovisor", "accounts",
];
static FETCHING: Names = Names::new(|| collect_names(|client| &client.fetch_settings));

/// From the least to the most valuable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Content {
    Scratch,
    /// Nothing shows that the data are elsewhere, so it has them if its container is a node.
    Unknown,
    ChainData,
    SlashingProtection,
}

/// An `emptyDir`, a generic ephemeral volume or an inline volume of a CSI driver, as one container uses it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EphemeralVolume {
    pub name: String,
    pub is_empty_dir: bool,
    pub container: String,
    pub content: Content,
    /// Whether each new pod fills it from a snapshot.
    pub is_restored: bool,
}

impl PodSetup {
    /// The volumes with data that a removal of the pod would drop. `container`: the one that the policy watches.
    /// `declared`: the volume that the policy names.
    pub fn list_ephemeral_data(
        &self,
        container: &str,
        role: Role,
        declared: Option<&str>,
    ) -> Vec<EphemeralVolume> {
        let has_data = !matches!(role, Role::Relayer | Role::Oracle);
        let counts = |volume: &&EphemeralVolume| match volume.content {
            _ if declared == Some(&volume.name) => true,
            Content::Scratch => false,
            Content::Unknown => volume.container == container && has_data,
            Content::ChainData => volume.container != container || has_data,
            Content::SlashingProtection => true,
        };
        let mut found: Vec<_> = self.ephemeral_volumes.iter().filter(counts).cloned().collect();
        // The key of a validator may come from anywhere, such as an init container.
        if role == Role::Validator && self.with_remote_signer.as_deref() != Some(container) {
            for volume in found.iter_mut().filter(|of| of.container == container && of.content != Content::Scratch)
            {
                volume.content = Content::SlashingProtection;
            }
        }
        found.sort_by(|first, second| first.name.cmp(&second.name).then(second.content.cmp(&first.content)));
        found
    }
}

impl Settings {
    /// Whether a node that finds no data fetches recent ones by itself.
    pub fn fetches_data(&self) -> bool {
        let has_source = self.find_all(&FETCHING).any(|source| !source.value.is_empty());
        (has_source || self.find_enabled(&["statesync-enable"]).is_some()) && !self.has_any(&["no-snapshot-fetch"])
    }
}

impl EphemeralVolume {
    /// What a removal of the pod would cost, and what its owner can do.
    pub fn explain_loss(&self) -> String {
        let (name, kind) = (&self.name, if self.is_empty_dir { "emptyDir" } else { "ephemeral volume" });
        let content = match self.content {
            Content::SlashingProtection => {
                return format!(
                    "a new pod would lose the {kind} {name} with the record of what its key has signed, and could then sign \
                     twice: keep that signing state on a PersistentVolumeClaim"
                );
            }
            Content::ChainData => "its chain data",
            Content::Unknown | Content::Scratch => "what may be its chain data",
        };
        format!(
            "a new pod would lose the {kind} {name} with {content}: use a PersistentVolumeClaim, or allow the loss with \
             disposableVolumes: [{name}] in the policy"
        )
    }
}

impl Mount<'_> {
    /// That is also the default of a volume without a source.
    fn is_empty_dir(self) -> bool {
        let fields = self.volume.as_object();
        fields.is_some_and(|fields| {
            fields.iter().all(|(key, value)| key == "name" || key == "emptyDir" || value.is_null())
        })
    }

    pub(super) fn is_ephemeral(self) -> bool {
        self.is_empty_dir() || self.volume["ephemeral"].is_object() || self.volume["csi"].is_object()
    }

    pub(super) fn is_persistent(self) -> bool {
        let has_files = ["configMap", "secret", "projected", "downwardAPI", "image"];
        !self.is_read_only && !self.is_ephemeral() && has_files.iter().all(|kind| self.volume[kind].is_null())
    }

    pub(super) fn folder_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    fn is_named(self, words: &[&str]) -> bool {
        has_any_word(&slug(self.name), words) || has_any_word(&slug(self.folder_name()), words)
    }

    /// By default, clients use a hidden folder in the home of their user, whatever the volume there is named.
    fn is_named_like_data(self) -> bool {
        let (folder, parent) = (self.folder_name(), self.path.rsplit('/').nth(1));
        let is_default = folder.starts_with('.') || folder == "root" || parent == Some("home");
        self.is_named(&DATA_WORDS) || (is_default && !self.is_at_scratch_folder())
    }

    pub(super) fn is_at_scratch_folder(self) -> bool {
        has_any_word(&slug(self.folder_name()), &SCRATCH_WORDS)
    }

    pub(super) fn may_have_data(self) -> bool {
        self.is_named_like_data() || !self.is_named(&SCRATCH_WORDS)
    }
}

/// `setups`: those of [`list_containers`].
pub(super) fn list_ephemeral(pod_spec: &Value, setups: &[ContainerSetup]) -> Vec<EphemeralVolume> {
    // Mainstay's signer keeps the slashing protection itself, and wants a client that forgets its keys.
    let has_signer_with =
        |flag: &str| setups.iter().any(|setup| setup.runs_own_signer() && setup.settings.has_any(&[flag]));
    let (gets_keys, has_kms) = (has_signer_with("keymanager"), has_signer_with("kms-socket"));
    let mut found = Vec::new();
    for (container, setup) in list_containers(pod_spec).zip(setups) {
        let mounts: Vec<_> = Mount::list(container, pod_spec).collect();
        for mount in mounts.iter().filter(|mount| mount.is_ephemeral() && !mount.is_read_only) {
            let signs = setup.find_signing().is_some() && !setup.settings.has_remote_signer();
            let content = match (find_content(*mount, &mounts, setup), signs) {
                (Content::Scratch, _) => Content::Scratch,
                (_, true) if gets_keys || (has_kms && setup.runs_tmkms()) => Content::Scratch,
                (_, true) if has_record_elsewhere(&mounts, setup) => Content::Scratch,
                (_, true) => Content::SlashingProtection,
                (_, false) if has_peers(container) => Content::ChainData,
                (content, false) => content,
            };
            found.push(EphemeralVolume {
                name: mount.name.to_owned(),
                is_empty_dir: mount.is_empty_dir(),
                container: setup.name.clone(),
                content,
                is_restored: items(&pod_spec["initContainers"])
                    .iter()
                    .chain([container])
                    .any(|filler| restores_snapshot(filler, mount.name)),
            });
        }
    }
    found
}

/// Whether a signer or a validator client has the record of its signatures on a claim, or leaves it to Web3Signer.
fn has_record_elsewhere(mounts: &[Mount<'_>], setup: &ContainerSetup) -> bool {
    let is_lasting = |path: String| Mount::find(mounts, &path).is_some_and(Mount::is_persistent);
    setup.find_record_path().is_some_and(is_lasting) || setup.keeps_no_record()
}

impl ContainerSetup {
    /// The absolute paths that these settings name.
    pub(super) fn list_folders(&self, names: &'static [&'static str]) -> impl Iterator<Item = &str> {
        // The variable `HOME` is that of the user.
        let settings = self.settings.find_all(names).filter(|setting| setting.name != "home" || setting.is_flag());
        settings.map(|setting| setting.value.as_str()).filter(|path| path.starts_with('/'))
    }
}

fn has_peers(container: &Value) -> bool {
    items(&container["ports"]).iter().any(|port| text(&port["name"]).contains("p2p"))
}

fn find_content(mount: Mount<'_>, mounts: &[Mount<'_>], setup: &ContainerSetup) -> Content {
    if setup.list_clients().any(|client| client.has_no_data) {
        return Content::Scratch;
    }
    let persistent = || mounts.iter().filter(|other| other.is_persistent());
    let has_persistent_database = |folder: &str| {
        persistent().any(|other| is_within(other.path, folder) && DATABASES.contains(&other.folder_name()))
    };
    let has_part_of = |folder: &str| {
        if Mount::find(mounts, folder).is_some_and(|innermost| innermost.path == mount.path) {
            !has_persistent_database(folder)
        } else {
            is_within(mount.path, folder) && mount.may_have_data()
        }
    };
    if setup.list_folders(&HOMES).chain(setup.list_folders(&PARTS)).any(has_part_of) {
        return Content::ChainData;
    }
    let is_elsewhere = setup.list_folders(&HOMES).any(|home| Mount::find(mounts, home).is_some())
        || has_persistent_database(mount.path)
        || persistent().any(|other| is_within(other.path, mount.path) && other.folder_name().starts_with('.'))
        || (persistent().any(|other| other.may_have_data()) && !mount.is_named_like_data());
    // Settings that were not read can put the data anywhere, and no other volume is there to take them.
    let is_last_place = setup.unread.is_some()
        && !mounts.iter().any(|other| (other.is_persistent() || other.is_ephemeral()) && other.may_have_data());
    if is_elsewhere || !(mount.may_have_data() || is_last_place) { Content::Scratch } else { Content::Unknown }
}

/// The download of a genesis file or a program is none.
fn restores_snapshot(container: &Value, volume: &str) -> bool {
    let (name, script) =
        (slug(text(&container["name"])), slug(&list_command(container).collect::<Vec<_>>().join(" ")));
    let downloads = has_any_word(&script, &["curl", "wget", "aria2c", "rclone", "s5cmd", "gsutil", "s3"]);
    let is_named = has_any_word(&name, &["snapshot"])
        && (downloads || has_any_word(&name, &["download", "restore", "fetch"]));
    let unpacks = has_any_word(&script, &["snapshot", "snapshots", "lz4"]) && has_any_word(&script, &["tar"]);
    // As a chart renders an option that is switched off.
    let is_off = has_words(&script, "if-false");
    !is_off
        && items(&container["volumeMounts"]).iter().any(|mount| mount["name"] == volume)
        && (is_named || (downloads && unpacks))
}
