//! Whether a client keeps a history that a new sync does not bring back, or only after weeks.
//!
//! No list has every setting that keeps some. So each one that speaks of history, or of what is stored, is a doubt, unless a
//! file in `clients/` says that its value keeps no more than a new node has. Likewise, a client's default is a doubt unless its
//! file says that it prunes.

use serde_json::Value;

use super::{
    Client, ContainerSetup, Names, Setting, Settings, Software, collect_names, has_any_word, items, list_clients,
    list_command, slug, text,
};

static SWITCHES: Names = Names::new(|| collect_names(|client| &client.archive_switches));

// These are parts of names, so that they are found in camel case too.

/// What makes a setting one about history.
#[rustfmt::skip]
const HISTORY: [&str; 15] = [
    "archiv", "histor", "retain", "retention", "keep", "index", "prun", "gcmode", "preimage", "safedb", "ledger-size",
    "blockstore-size", "snapgen",
    // AvalancheGo has its pruning there.
    "chain-config-dir", "chain-config-content",
];
/// Most clients name what they store, or that they store it, and not for how long.
#[rustfmt::skip]
const STORING: [&str; 31] = [
    "storage", "-store-", "persist", "preserv", "save", "record", "backfill", "reconstruct", "expir", "-gc-", "-ttl-",
    "trie", "receipt", "bodies", "blob", "sidecar", "custody", "supernode", "data-subnets", "trace", "witness", "lookup",
    "canonical", "ancient", "freezer", "slasher", "light-client-data", "restore-point", "exponents", "versiondb", "fat-db",
];
/// With one of these, a name of [`STORING`] says where or how fast, or means something else.
#[rustfmt::skip]
const NOT_HOW_MUCH: [&str; 35] = [
    "path", "dir", "file", "addr", "endpoint", "bucket", "class", "backend", "engine", "layout", "compress", "cache", "buffer",
    "pool", "thread", "worker", "parallel", "timeout", "threshold", "batch", "chunk", "request", "rate-limit", "downloader",
    "peer", "-rpc-", "miner", "identity", "jwt", "token", "password", "persistent", "retri", "ntries", "backtrace",
];
/// Other things that are kept or have an index.
#[rustfmt::skip]
const OTHER_SUBJECTS: [&str; 15] = [
    "keepalive", "keep-alive", "keeper", "prometheus", "telemetry", "metrics", "tsdb", "log-file", "logfile", "logging",
    "pod-index", "ordinal", "validator-index", "mempool", "txpool",
];
/// With one of these, it is `false` that keeps more.
const DROPPING: [&str; 9] = ["prun", "-gc", "limit", "expir", "clean", "purge", "delet", "trim", "compact"];
const NEGATIONS: [&str; 7] = ["disable", "skip", "discard", "ignore", "-no-", "nohistory", "noindex"];
/// In one message.
const MOST_NAMED: usize = 4;

fn has_any_part(name: &str, parts: &[&str]) -> bool {
    let name = format!("-{name}-");
    parts.iter().any(|part| name.contains(part))
}

/// `pattern`: a value, `any`, or a range such as `1..128`.
fn is_match(pattern: &str, value: &str) -> bool {
    let number = |text: &str| text.replace('_', "").parse::<u64>().ok();
    match pattern.split_once("..") {
        Some((least, most)) => number(value).is_some() && (number(least)..=number(most)).contains(&number(value)),
        None => pattern == "any" || pattern.eq_ignore_ascii_case(value),
    }
}

impl Setting {
    fn is_known_to_keep_nothing(&self) -> bool {
        let value = if self.value.is_empty() && self.is_flag() { "true" } else { &self.value };
        let is_listed = |(name, patterns): (&String, &Vec<String>)| {
            self.ends_with(name) && patterns.iter().any(|pattern| is_match(pattern, value))
        };
        let is_of = |client: &Client| {
            client.pruned_values.iter().any(is_listed)
                || (self.is_in_file() && client.written_defaults.iter().any(is_listed))
        };
        list_clients().iter().any(is_of)
    }

    fn shows_archive(&self) -> bool {
        let has_value = |(name, words): (&String, &Vec<String>)| {
            // A value from a Secret may be any.
            let is_unknown = self.value.contains('$') && *name != "config";
            self.ends_with(name) && (is_unknown || self.has_any_word(words))
        };
        // Of Substrate's two settings, only that of the states makes an archive.
        (list_clients().iter().flat_map(|client| &client.archive_values).any(has_value)
            && !self.ends_with("blocks-pruning"))
            || (SWITCHES.iter().any(|name| self.has_full_name(name)) && self.is_enabled())
    }

    fn speaks_of_history(&self) -> bool {
        // A variable begins with its program, whose name says nothing: `PATHFINDER_` is no path.
        let mut programs = list_clients().iter().flat_map(|client| &client.programs);
        let own_name = programs.find_map(|program| self.name.strip_prefix(program.as_str())?.strip_prefix('-'));
        let by_name = has_any_part(&self.name, &HISTORY)
            || (has_any_part(&self.name, &STORING)
                && !has_any_part(own_name.unwrap_or(&self.name), &NOT_HOW_MUCH)
                && !self.value.starts_with(['/', '.', '~']));
        // A path or a host may have any name.
        let by_value = !self.value.contains(['/', ':', '.', ' '])
            && has_any_word(&slug(&self.value), &["archive", "archival"]);
        (by_name || by_value) && !has_any_part(&self.name, &OTHER_SUBJECTS)
    }

    fn switches_keeping_off(&self) -> bool {
        if SWITCHES.iter().any(|name| self.has_full_name(name)) {
            return !self.is_enabled();
        }
        let is_off = if has_any_part(&self.name, &NEGATIONS) {
            self.value.is_empty() || self.value.eq_ignore_ascii_case("true")
        } else {
            // 0 often means that there is no limit.
            !self.is_enabled() && self.value != "0"
        };
        is_off && !has_any_part(&self.name, &DROPPING)
    }

    fn may_keep_history(&self) -> bool {
        // The flags in a variable are settings of their own, and an address is that of another server's history.
        let says_nothing = (self.value.is_empty() && !self.is_flag())
            || ["--", "http://", "https://", "ws://", "wss://"].iter().any(|start| self.value.starts_with(start));
        self.speaks_of_history()
            && !says_nothing
            && !self.switches_keeping_off()
            && !self.is_known_to_keep_nothing()
    }
}

/// Names the settings that may keep history, whether or not they are known to.
pub(super) fn describe_doubts<'a>(settings: impl Iterator<Item = &'a Setting>) -> Option<String> {
    let mut names: Vec<_> = settings.filter(|setting| setting.may_keep_history()).map(Setting::describe).collect();
    names.sort();
    names.dedup();
    let more = names.split_off(names.len().min(MOST_NAMED)).len();
    names.extend((more > 0).then(|| format!("{more} more")));
    (!names.is_empty()).then(|| names.join(" and "))
}

/// Names a container whose script may write an archive's setting into a file, which need not be on the data's volume.
pub(super) fn find_editing_script(pod_spec: &Value) -> Option<String> {
    let is_edit = |command: &str| {
        let words = slug(command);
        has_any_word(&words, &["sed", "awk", "yq", "jq", "dasel", "set"])
            && has_any_part(&words, &HISTORY)
            && has_any_word(&words, &["nothing", "archive"])
    };
    let mut containers = ["containers", "initContainers"].into_iter().flat_map(|list| items(&pod_spec[list]));
    let edits =
        |container: &&Value| list_command(container).flat_map(|part| part.split(['\n', ';', '&'])).any(is_edit);
    Some(format!("the script of container {}", text(&containers.find(edits)?["name"])))
}

impl Settings {
    /// Names the setting that makes the client an archive.
    pub fn find_archive(&self) -> Option<String> {
        self.all.iter().find(|setting| setting.shows_archive()).map(Setting::describe)
    }

    /// Names the settings by which it may keep more than new data would have.
    pub fn find_history_doubt(&self) -> Option<String> {
        describe_doubts(self.all.iter())
    }
}

impl ContainerSetup {
    /// Whether it runs a node whose file says what it keeps.
    pub(super) fn runs_known_node(&self) -> bool {
        self.list_clients().any(|client| client.kind.is_some_and(Software::is_node))
    }

    /// Names its client, if no setting makes that prune and its default is not known to.
    pub(super) fn find_unpruned_default(&self) -> Option<String> {
        // A node of `CometBFT` reports its earliest block, and its pruning is in a file of its volume.
        let has_history = |client: &Client| {
            client
                .kind
                .is_some_and(|kind| kind.is_node() && !matches!(kind, Software::CometBft | Software::OpNode))
        };
        let is_settled = |client: &Client| {
            client.prunes_by_default
                || !client.archive_unless.is_empty()
                || client.pruned_with.iter().any(|name| self.settings.find_enabled(&[name]).is_some())
        };
        let client = self.list_clients().find(|client| has_history(client) && !is_settled(client))?;
        (!self.list_clients().any(|client| client.has_no_data)).then(|| format!("the default of {}", client.name))
    }

    pub fn find_archive(&self) -> Option<String> {
        let is_pruned = |client: &Client| {
            let mut flags = self.settings.all.iter().filter(|setting| setting.is_flag() && setting.is_enabled());
            flags.any(|flag| client.archive_unless.contains(&flag.name))
        };
        let by_default = self.list_clients().filter(|client| !client.archive_unless.is_empty()).last();
        let by_default = by_default.filter(|client| !is_pruned(client));
        self.settings.find_archive().or_else(|| Some(format!("the default of {}", by_default?.name)))
    }
}
