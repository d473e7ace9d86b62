//! The rules. Each returns what breaks it, with file and line.

use super::source::Source;

/// Decision logic: three crates, and the parts of others that decide what is signed or believed.
const PURE: &[&str] = &[
    "core/",
    "signing/",
    "analysis/",
    "telemetry/witness/board.rs",
    "telemetry/witness/statement.rs",
    "signer/privval/",
    "signer/answer.rs",
    "signer/double_sign_guard.rs",
    "signer/commit.rs",
    "signer/first_signature.rs",
];

/// Pure code that needs floats: it parses numbers or computes statistics, and no state of its own is compared.
const WITH_FLOATS: &[&str] = &[
    "core/signal/float.rs",
    "analysis/anomalies.rs",
    "analysis/foresight/",
    "analysis/incidents/worth.rs",
    "analysis/recording/",
    "analysis/report/",
    "analysis/signal_history.rs",
];

/// The lease is the election's own, and commands act with the caller's credentials. `decoders.rs` exports no kind.
const MAY_NAME_KINDS: &[&str] = &["operator/cluster/", "operator/leader/", "cli/", "resources/decoders.rs"];

/// Besides those and the API server in memory: a signer writes its own record, behind a policy that lets it do nothing else.
const MAY_CALL_THE_API: &[&str] =
    &["operator/cluster/", "operator/leader/", "cli/", "apiserver/", "signer/registry.rs"];

/// What decision logic may not name outside its tests, and why.
const IMPURE: &[(&[&str], &str)] = &[
    (&["tokio"], "it does no I/O"),
    (&["reqwest"], "it does no I/O"),
    (&["std", "fs"], "it does no I/O"),
    (&["std", "net", "TcpStream"], "it does no I/O"),
    (&["std", "net", "TcpListener"], "it does no I/O"),
    (&["async"], "it does not wait"),
    (&["kube"], "it knows no cluster"),
    (&["k8s_openapi", "api"], "it knows no cluster"),
    (&["rand"], "randomness is an argument"),
    (&["std", "collections", "HashMap"], "its order is not a fact"),
    (&["std", "collections", "HashSet"], "its order is not a fact"),
    (&["f64"], "states compare exactly"),
];

/// Methods of `kube::Api` and `kube::Client` that write, with the number of their arguments.
const WRITES: &[(&str, usize)] = &[
    ("create", 2),
    ("create_subresource", 4),
    ("delete", 2),
    ("delete_collection", 2),
    ("evict", 2),
    ("patch", 3),
    ("patch_metadata", 3),
    ("patch_status", 3),
    ("patch_subresource", 4),
    ("replace", 3),
    ("replace_status", 3),
    ("replace_subresource", 4),
    ("request", 1),
    ("request_status", 1),
    ("request_text", 1),
];

/// Places in the lists above that have no file: after a move, their rule would check nothing.
pub fn stale_places(source: &Source) -> Vec<String> {
    let places = [PURE, WITH_FLOATS, MAY_NAME_KINDS, MAY_CALL_THE_API].concat();
    let stale = places.into_iter().filter(|place| !source.files.iter().any(|file| file.is_in(&[place])));
    stale.map(|place| format!("src/{place} does not exist: correct the list in rules.rs")).collect()
}

pub fn impurities(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in source.files.iter().filter(|file| file.is_in(PURE)) {
        for one in file.uses.iter().filter(|one| !one.in_test) {
            for (path, why) in IMPURE
                .iter()
                .filter(|(path, _)| one.path.iter().zip(*path).filter(|(a, b)| a == b).count() == path.len())
                .filter(|(path, _)| path[0] != "f64" || !file.is_in(WITH_FLOATS))
            {
                broken.push(format!("{}:{}: `{}` in decision logic: {why}", file.path, one.line, path.join("::")));
            }
        }
    }
    broken
}

/// Pods, `StatefulSet`s and the like. What every object has (`apimachinery`) is no kind.
pub fn kinds(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in source.files.iter().filter(|file| !file.is_in(MAY_NAME_KINDS)) {
        for one in file
            .uses
            .iter()
            .filter(|one| !one.in_test && one.path.starts_with(&["k8s_openapi".into(), "api".into()]))
        {
            broken.push(format!(
                "{}:{}: `{}` outside of operator/cluster/",
                file.path,
                one.line,
                one.path.join("::")
            ));
        }
    }
    broken
}

pub fn reads(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in source.files.iter().filter(|file| !file.is_in(MAY_CALL_THE_API)) {
        for one in file.uses.iter().filter(|one| !one.in_test) {
            if one.path.first().is_some_and(|first| first == "kube") && one.path.contains(&"Api".into()) {
                broken.push(format!("{}:{}: `kube::Api` outside of operator/cluster/", file.path, one.line));
            }
        }
    }
    broken
}

pub fn writes(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in &source.files {
        let reaches = file.uses.iter().any(|one| one.path.first().is_some_and(|first| first == "kube"));
        if file.is_in(MAY_CALL_THE_API) || !reaches {
            continue;
        }
        for call in file.calls.iter().filter(|call| !call.in_test) {
            if WRITES.contains(&(call.method.as_str(), call.arguments)) {
                broken
                    .push(format!("{}:{}: `{}` outside of operator/cluster/", file.path, call.line, call.method));
            }
        }
    }
    // `evict` of kube 5.0.0 does not send the preconditions of an eviction.
    for file in &source.files {
        for call in file.calls.iter().filter(|call| call.method == "evict" && call.arguments == 2) {
            broken.push(format!("{}:{}: post a typed Eviction instead", file.path, call.line));
        }
    }
    broken
}

/// Another client would repeat a request for minutes while an API server is busy.
pub fn clients(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in source.files.iter().filter(|file| file.is_in(&["cli/"]) && file.path != "cli/api_server.rs") {
        for one in file.uses.iter().filter(|one| !one.in_test) {
            let last = one.path.last().map_or("", String::as_str);
            let makes = one.path.ends_with(&["Client".into(), "try_from".into()]);
            if makes || ["infer", "try_default", "ClientBuilder"].contains(&last) {
                broken.push(format!("{}:{}: use api_server::connect", file.path, one.line));
            }
        }
    }
    broken
}
