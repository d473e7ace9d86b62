//! The Secrets from which a member of a failover group gets its key.

use mainstay_resources::KeySecret;
use serde_json::Value;

use super::{
    ContainerSetup,
    container::{Mount, is_within},
    items, list_command, text,
};

/// The flags of `mainstay signer` that name a key, or a folder of keys.
const KEY_FLAGS: [&str; 4] = ["key", "key-from", "keystore", "keypair"];

/// Empty for a pod without `mainstay signer`. `setups`: those of its running containers.
pub(super) fn list(pod_spec: &Value, setups: &[ContainerSetup]) -> Box<[KeySecret]> {
    if !setups.iter().any(ContainerSetup::runs_own_signer) {
        return Box::default();
    }
    let mut found = Vec::new();
    for container in items(&pod_spec["initContainers"]).iter().chain(items(&pod_spec["containers"])) {
        let setup = ContainerSetup::read(container, pod_spec, &|_| None);
        let mounts: Vec<_> = Mount::list(container, pod_spec).collect();
        let flags = setup.settings.find_all(&KEY_FLAGS).filter(|_| setup.runs_own_signer());
        let copied = list_command(container).skip_while(|word| *word != "copy-key").nth(1);
        // Only its configuration says which file tmkms reads, so all of its Secrets count.
        let of_tmkms = mounts.iter().filter(|_| setup.runs_tmkms()).map(|mount| mount.path);
        for path in flags.map(|flag| flag.value.as_str()).chain(copied).chain(of_tmkms) {
            let path = path.trim_end_matches('/');
            let inner =
                mounts.iter().filter(|mount| is_within(mount.path, path)).map(|mount| (*mount, mount.path));
            for (mount, path) in Mount::find(&mounts, path).map(|mount| (mount, path)).into_iter().chain(inner) {
                found.extend(list_entries(mount, path));
            }
        }
    }
    found.sort();
    found.dedup();
    found.into()
}

/// The entries of Secrets that appear at `path`, or below it. One Secret may have the keys of several validators.
fn list_entries(mount: Mount<'_>, path: &str) -> Vec<KeySecret> {
    let place = format!("{}{}", mount.sub_path, &path[mount.path.len()..]);
    let place = place.trim_matches('/');
    let mut entries = Vec::new();
    for secret in mount.list_sources().map(|source| &source["secret"]) {
        let Some(name) = secret["secretName"].as_str().or(secret["name"].as_str()) else { continue };
        let entry = |key: Option<&str>| KeySecret { name: name.into(), key: key.map(Into::into) };
        match items(&secret["items"]) {
            [] => entries.push(entry(Some(place).filter(|place| !place.is_empty()))),
            files => entries.extend(
                files
                    .iter()
                    .filter(|file| place.is_empty() || is_within(text(&file["path"]), place))
                    .map(|file| entry(file["key"].as_str())),
            ),
        }
    }
    entries
}

impl ContainerSetup {
    /// Whether it is `mainstay signer`.
    pub(super) fn runs_own_signer(&self) -> bool {
        self.settings.has_any(&["identity"]) && self.settings.has_any(&["member"])
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::client::PodSetup;

    #[test]
    fn only_the_entries_that_a_signer_reads_its_key_from_are_found() {
        let files = json!([{"key": "one", "path": "key.json"}, {"key": "two", "path": "other.json"}]);
        let volumes = json!([
            {"name": "whole", "secret": {"secretName": "all"}},
            {"name": "some", "secret": {"secretName": "some", "items": files}},
            {"name": "joined", "projected": {"sources": [{"secret": {"name": "a"}}, {"secret": {"name": "b", "items": files}}]}},
            {"name": "arbiter", "secret": {"secretName": "arbiter"}},
        ]);
        let mounts = json!([
            {"name": "whole", "mountPath": "/whole"}, {"name": "whole", "mountPath": "/file.json", "subPath": "mine"},
            {"name": "some", "mountPath": "/some/"}, {"name": "joined", "mountPath": "/keys/joined"},
            {"name": "arbiter", "mountPath": "/arbiter"},
        ]);
        for (image, args, expected) in [
            (
                "mainstay",
                "signer --identity=i --member=a --key=/whole/key.json --arbiter=/arbiter/config",
                "all/key.json",
            ),
            ("mainstay", "signer --identity i --member a --key /file.json", "all/mine"),
            ("mainstay", "signer --identity=i --member=a --key-from=/some/key.json", "some/one"),
            ("mainstay", "signer --identity=i --member=a --keystore=/keys", "a b/one b/two"),
            ("mainstay", "copy-key /some/other.json /memory/key", "some/two"),
            ("mainstay", "serve --key=/whole/key.json", ""),
            ("tmkms", "start", "a all all/mine arbiter b/one b/two some/one some/two"),
        ] {
            let container =
                json!({"image": image, "args": args.split(' ').collect::<Vec<_>>(), "volumeMounts": mounts});
            let signer = json!({"args": ["signer", "--identity=i", "--member=a"]});
            let read =
                |containers| PodSetup::read(&json!({"containers": containers, "volumes": volumes})).key_secrets;
            let found = read(json!([container, signer]));
            let names =
                found.iter().map(|of| of.key.as_ref().map_or(of.name.clone(), |key| format!("{}/{key}", of.name)));
            assert_eq!(names.collect::<Vec<_>>().join(" "), expected, "{args}");
            assert!(args.starts_with("signer") || read(json!([container])).is_empty(), "{args}");
        }
    }
}
