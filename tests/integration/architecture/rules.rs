//! The rules. Each returns what breaks it, with file and line.

use std::{collections::BTreeMap, fs, path::Path};

use crate::architecture::source::{File, Source, rust_files};

/// Every module and the modules that it may import. `core` stands for all of its parts.
const MAY_IMPORT: &[(&str, &[&str])] = &[
    ("api", &[]),
    ("core/decode", &[]),
    ("core/encoding", &[]),
    ("core/signal", &["api"]),
    ("core/policy", &["api", "core/signal"]),
    ("core/chain", &["api", "core/policy", "core/signal"]),
    ("core/health", &["api", "core/chain", "core/policy", "core/signal"]),
    ("core/plan", &["api", "core/chain", "core/health", "core/policy", "core/signal"]),
    ("core/remediation", &["api", "core/plan", "core/policy", "core/signal"]),
    (
        "core/fleet",
        &["api", "core/chain", "core/health", "core/plan", "core/policy", "core/remediation", "core/signal"],
    ),
    ("core/failover", &["api"]),
    ("core/governance", &["api", "core/policy"]),
    ("core/simulation", &["api", "core"]),
    ("foresight", &["api", "core"]),
    ("config", &["api", "core/decode", "core/signal"]),
    ("telemetry", &["api", "core"]),
    ("witness", &["api", "core", "telemetry"]),
    ("cluster", &["api", "core"]),
    ("server", &["core"]),
    ("dashboard", &["api", "core"]),
    ("leader", &["core"]),
    ("notify", &["config", "core", "server"]),
    ("signer", &["api", "core", "server", "telemetry"]),
    (
        "controller",
        &[
            "api",
            "cluster",
            "config",
            "core",
            "dashboard",
            "foresight",
            "leader",
            "notify",
            "server",
            "telemetry",
            "witness",
        ],
    ),
    ("apiserver", &[]),
    ("demo", &["apiserver", "core", "foresight", "signer", "telemetry"]),
    (
        "cli",
        &[
            "api",
            "apiserver",
            "cluster",
            "config",
            "controller",
            "core",
            "dashboard",
            "demo",
            "foresight",
            "notify",
            "server",
            "signer",
            "telemetry",
            "witness",
        ],
    ),
];

/// Parts of modules with I/O that are pure nevertheless: what is signed is decided without a socket, a file or a clock.
const PURE_PARTS: &[&str] = &[
    "foresight/",
    "witness/board.rs",
    "witness/statement.rs",
    "signer/privval/",
    "signer/answer.rs",
    "signer/double_sign_guard.rs",
    "signer/commit.rs",
    "signer/first_signature.rs",
];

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

const MOST_LINES: usize = 400;

/// The module of the table above that a path below `src` belongs to.
fn module_of(path: &str) -> Option<&'static str> {
    let of = |name: &str| path.strip_prefix(name).is_some_and(|rest| rest.starts_with('/') || rest == ".rs");
    MAY_IMPORT.iter().map(|(name, _)| *name).find(|name| of(name))
}

pub fn imports(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in source.files.iter().filter(|file| !file.is_root()) {
        let Some(own) = module_of(&file.path) else {
            broken.push(format!("{}: this test knows no such module: add it to MAY_IMPORT", file.path));
            continue;
        };
        let (_, may) = MAY_IMPORT.iter().find(|(name, _)| *name == own).expect("it was found");
        for one in &file.uses {
            let Some(target) = source.target(one) else { continue };
            let Some(other) = module_of(&source.files[target.file].path) else { continue };
            if other != own && !may.iter().any(|may| other == *may || other.starts_with(&format!("{may}/"))) {
                broken.push(format!("{}:{}: {own} may not import {other}", file.path, one.line));
            }
        }
    }
    broken.dedup();
    broken
}

/// Files of different folders that need each other, by whatever way round.
pub fn cycles(source: &Source) -> Vec<String> {
    let needs = source.needs();
    let mut broken = Vec::new();
    for (from, others) in &needs {
        for (to, line) in others {
            let (one, other) = (&source.files[*from], &source.files[*to]);
            if source.folder(one) != source.folder(other)
                && let Some(way) = way(&needs, *to, *from)
            {
                let way: Vec<_> = way.into_iter().map(|file| source.files[file].path.as_str()).collect();
                broken.push(format!("{}:{line} needs {}", one.path, way.join(", which needs ")));
            }
        }
    }
    broken
}

/// The shortest way along needs.
fn way(needs: &BTreeMap<usize, BTreeMap<usize, usize>>, from: usize, to: usize) -> Option<Vec<usize>> {
    let mut before = BTreeMap::from([(from, from)]);
    let mut next = vec![from];
    while !next.is_empty() && !before.contains_key(&to) {
        let mut further = Vec::new();
        for file in next {
            for other in needs.get(&file).into_iter().flat_map(BTreeMap::keys) {
                if !before.contains_key(other) {
                    before.insert(*other, file);
                    further.push(*other);
                }
            }
        }
        next = further;
    }
    before.contains_key(&to).then(|| {
        let mut way = vec![to];
        while way[way.len() - 1] != from {
            way.push(before[&way[way.len() - 1]]);
        }
        way.reverse();
        way
    })
}

pub fn impurities(source: &Source) -> Vec<String> {
    let pure = |file: &&File| file.top() == "core" || PURE_PARTS.iter().any(|part| file.path.starts_with(part));
    let mut broken = Vec::new();
    for file in source.files.iter().filter(pure) {
        for one in file.uses.iter().filter(|one| !one.in_test) {
            for (path, why) in IMPURE
                .iter()
                .filter(|(path, _)| one.path.iter().zip(*path).filter(|(a, b)| a == b).count() == path.len())
                // Statistics need floats; no state of theirs is compared.
                .filter(|(path, _)| (file.top(), path[0]) != ("foresight", "f64"))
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
    // The lease is the election's own, and commands act with the caller's credentials.
    for file in source.files.iter().filter(|file| !["cluster", "leader", "cli"].contains(&file.top())) {
        for one in file
            .uses
            .iter()
            .filter(|one| !one.in_test && one.path.starts_with(&["k8s_openapi".into(), "api".into()]))
        {
            broken.push(format!("{}:{}: `{}` outside of cluster/", file.path, one.line, one.path.join("::")));
        }
    }
    broken
}

/// The lease is the election's own, commands act with the caller's credentials, and a signer writes its own record,
/// behind a policy that lets it do nothing else.
fn may_call_the_api(file: &File) -> bool {
    file.path == "signer/registry.rs" || ["apiserver", "cluster", "leader", "cli"].contains(&file.top())
}

pub fn reads(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in source.files.iter().filter(|file| !may_call_the_api(file)) {
        for one in file.uses.iter().filter(|one| !one.in_test) {
            if one.path.first().is_some_and(|first| first == "kube") && one.path.contains(&"Api".into()) {
                broken.push(format!("{}:{}: `kube::Api` outside of cluster/", file.path, one.line));
            }
        }
    }
    broken
}

pub fn writes(source: &Source) -> Vec<String> {
    let mut broken = Vec::new();
    for file in &source.files {
        let reaches = file.uses.iter().any(|one| one.path.first().is_some_and(|first| first == "kube"));
        if may_call_the_api(file) || !reaches {
            continue;
        }
        for call in file.calls.iter().filter(|call| !call.in_test) {
            if WRITES.contains(&(call.method.as_str(), call.arguments)) {
                broken.push(format!("{}:{}: `{}` outside of cluster/", file.path, call.line, call.method));
            }
        }
    }
    // kube 5.0.0 sends the options of an eviction under a name that the API server does not know: its preconditions are lost.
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
    for file in source.files.iter().filter(|file| file.top() == "cli" && file.path != "cli/api_server.rs") {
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

pub fn long_files() -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = ["src", "tests", "benches"].into_iter().flat_map(|folder| rust_files(&root.join(folder)));
    let lines = files.map(|file| (fs::read_to_string(&file).expect("a readable file").lines().count(), file));
    lines
        .filter(|(lines, _)| *lines > MOST_LINES)
        .map(|(lines, file)| format!("{}: {lines} lines, at most {MOST_LINES}", file.display()))
        .collect()
}
