//! PURE. What the settings of a client show: whether it signs, whether it is an archive, and where its data are. `discover`,
//! `check`, the guards and `prepare` all ask here, so that they cannot disagree.

mod catalogue;
mod config_file;
mod container;
mod history;
mod key_place;
mod key_secrets;
mod restart;
mod sequencer;
mod settings;
mod signing;
mod state_place;
#[cfg(test)]
mod tests;
mod volumes;

pub use catalogue::{Client, Names, Namesakes, Signs, Software, Trial, collect_names, find_client, list_clients};
pub use container::{ContainerSetup, list_config_maps, list_containers};
pub use key_place::KeyPlace;
use mainstay_resources::KeySecret;
use serde_json::Value;
pub use settings::{Setting, Settings};
pub use signing::is_signing_state_file;
pub use state_place::{SigningContainer, StatePlace};
pub use volumes::{CONTAINER_RESTART_ADVICE, Content, EphemeralVolume};

/// What the spec of a pod shows. It names settings, and keeps none of their values: they may be secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PodSetup {
    /// What shows that one of its containers signs.
    pub signing: Option<String>,
    /// The container whose settings name a remote signer.
    pub with_remote_signer: Option<Box<str>>,
    pub key_place: KeyPlace,
    pub signing_containers: Box<[SigningContainer]>,
    /// For a member of a failover group.
    pub key_secrets: Box<[KeySecret]>,
    /// What shows that one keeps the state of every height.
    pub archive: Option<String>,
    /// The settings by which one may keep more than new data would have.
    pub history_doubt: Option<String>,
    /// The containers whose client has a file that says what it keeps.
    pub known_nodes: Box<[Box<str>]>,
    pub unread: Box<[UnreadSettings]>,
    pub ephemeral_volumes: Box<[EphemeralVolume]>,
    /// From this height on, the Cosmos SDK refuses every block, in any release (0.53.4, `checkHalt`).
    pub halt_height: Option<u64>,
    pub is_under_cosmovisor: bool,
    /// Whether it holds a share of a key.
    pub is_cosigner: bool,
    pub sequencer: sequencer::SequencerSetup,
    pub restart: restart::RestartSetup,
}

/// A place with further settings of a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadSettings {
    pub container: String,
    pub place: String,
    pub may_make_it_sign: bool,
}

impl PodSetup {
    /// Without its `ConfigMap`s, as the operator sees it: it may not read them.
    pub fn read(pod_spec: &Value) -> Self {
        let read = |container| ContainerSetup::read(container, pod_spec, &|_| None);
        let containers: Vec<_> = list_containers(pod_spec).map(read).collect();
        let unread = containers.iter().filter_map(|setup| {
            let (container, place) = (setup.name.clone(), setup.unread.clone()?);
            Some(UnreadSettings { container, place, may_make_it_sign: !setup.signs_only_by_flag() })
        });
        let halts = containers.iter().filter_map(|setup| setup.settings.find(&["halt-height"]));
        Self {
            signing: containers.iter().find_map(ContainerSetup::find_signing),
            with_remote_signer: containers
                .iter()
                .find(|setup| setup.settings.has_remote_signer())
                .map(|setup| setup.name.as_str().into()),
            key_place: KeyPlace::read(&containers),
            signing_containers: state_place::list(pod_spec, &containers),
            key_secrets: key_secrets::list(pod_spec, &containers),
            archive: containers.iter().find_map(ContainerSetup::find_archive),
            history_doubt: history::describe_doubts(containers.iter().flat_map(|setup| &setup.settings.all))
                .or_else(|| history::find_editing_script(pod_spec))
                .or_else(|| containers.iter().find_map(ContainerSetup::find_unpruned_default)),
            known_nodes: containers
                .iter()
                .filter(|of| of.runs_known_node())
                .map(|of| of.name.as_str().into())
                .collect(),
            unread: unread.collect(),
            sequencer: sequencer::SequencerSetup::read(&containers),
            restart: restart::RestartSetup::read(&containers),
            is_cosigner: containers
                .iter()
                .flat_map(|setup| setup.settings.programs.iter().chain(&setup.image))
                .any(|name| has_any_word(name, &["horcrux", "charon", "ssv", "ssvnode", "dirk"])),
            ephemeral_volumes: volumes::list_ephemeral(pod_spec, &containers).into(),
            halt_height: halts.filter_map(|halt| halt.value.parse().ok()).find(|height| *height > 0),
            is_under_cosmovisor: list_containers(pod_spec).any(|container| {
                let mut words = list_command(container).chain([text(&container["image"])]);
                words.any(|word| word.to_ascii_lowercase().contains("cosmovisor"))
            }),
        }
    }
}

/// The words of a name in lower case, joined by dashes: `--http.port` and `HTTP_PORT` are the same.
pub fn slug(text: &str) -> String {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("-").to_ascii_lowercase()
}

/// Whether a slug contains these whole words.
pub fn has_words(slug: &str, words: &str) -> bool {
    format!("-{slug}-").contains(&format!("-{words}-"))
}

fn has_any_word(slug: &str, words: &[&str]) -> bool {
    slug.split('-').any(|word| words.contains(&word))
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn list_command(container: &Value) -> impl Iterator<Item = &str> {
    items(&container["command"]).iter().chain(items(&container["args"])).map(text)
}
