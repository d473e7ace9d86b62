//! What a user can do with the files of `make dist` and nothing else. The cluster begins without an image of Mainstay and
//! without definitions, and the tests run one after the other.

#![allow(clippy::unwrap_used)]

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use mainstay_test_support::{
    cluster::{
        control::{cluster, get, helm, kubectl, remediations, run, wait_for_rollout},
        scenario::Scenario,
    },
    ports::free_port,
    repository,
};
use serde_json::Value;
use tempfile::TempDir;

use super::CHAIN;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const ARCH: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

/// A copy of the release outside of the checkout, with verified checksums.
struct Download(TempDir);

impl Download {
    fn new() -> Self {
        let dist = env::var_os("MAINSTAY_DIST").expect("MAINSTAY_DIST is not set: use `make suite NAME=dist`");
        let folder = TempDir::new().unwrap();
        run(Command::new("cp").arg("-r").arg(Path::new(&dist).join(".")).arg(folder.path()), None).unwrap();
        let mut check = Command::new("sha256sum");
        run(check.args(["--check", "--strict", "SHA256SUMS"]).current_dir(folder.path()), None).unwrap();
        Self(folder)
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    /// A new folder with the content of the binary's archive.
    fn unpack(&self) -> PathBuf {
        let folder = self.0.path().join("unpacked");
        fs::create_dir(&folder).unwrap();
        let archive = self.path(&of_this_arch("tar.gz"));
        run(Command::new("tar").args(["-xzf", &archive, "-C"]).arg(&folder), None).unwrap();
        folder
    }

    /// Loads the image, and removes the definitions that the test before has installed.
    fn prepare_cluster(&self) {
        cluster(&["load-image", &self.path(&of_this_arch("image.tar"))]).unwrap();
        for definition in definitions() {
            kubectl(&["delete", &definition, "--timeout=60s"]).unwrap();
        }
    }
}

fn of_this_arch(extension: &str) -> String {
    format!("mainstay-{VERSION}-linux-{ARCH}.{extension}")
}

fn definitions() -> Vec<String> {
    let all = kubectl(&["get", "crd", "-o", "name"]).unwrap();
    all.lines().filter(|name| name.ends_with(".mainstay.dev")).map(str::to_owned).collect()
}

#[test]
#[ignore = "needs root, and the files of a release"]
fn binary_runs_in_a_root_file_system_that_has_nothing_else() {
    let download = Download::new();
    let root = download.unpack();
    // Returns the exit code and all output. The variables would name files of the machine, such as its certificates.
    let mainstay = |args: &[&str]| {
        let mut command = Command::new("chroot");
        command.env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").arg(&root).arg("/mainstay").args(args);
        let output = command.output().unwrap();
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    let expect = |args: &[&str], code: i32, text: &str| {
        let (status, output) = mainstay(args);
        assert!(status == Some(code) && output.contains(text), "{args:?} ended with {status:?}:\n{output}");
    };

    expect(&["--version"], 0, VERSION);
    fs::copy(repository("examples/quickstart.yaml"), root.join("policy.yaml")).unwrap();
    expect(&["check", "policy.yaml"], 0, "no errors");
    expect(&["explain", "policy.yaml"], 0, "NodeHealthPolicy");
    expect(&["drill", "hung-one-of-two"], 0, "hung-one-of-two");
    // Nothing listens there. A table of signals shows that the HTTP client works without certificate authorities.
    expect(&["probe", "CometBFT", &format!("http://127.0.0.1:{}", free_port())], 1, "no answer");
}

#[test]
#[ignore = "needs the files of a release"]
fn checksums_krew_manifest_sbom_and_notices_describe_the_release() {
    let download = Download::new();
    let sums = download.read("SHA256SUMS");
    for file in fs::read_dir(download.0.path()).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        assert!(name.starts_with("SHA256SUMS") || sums.contains(&format!("  {name}\n")), "{name} has no checksum");
    }

    let krew: Value = serde_yaml::from_str(&download.read("mainstay.krew.yaml")).unwrap();
    let platforms = krew["spec"]["platforms"].as_array().unwrap();
    assert!(platforms.iter().any(|platform| platform["selector"]["matchLabels"]["arch"] == ARCH), "{krew}");
    for platform in platforms {
        let (_, archive) = platform["uri"].as_str().unwrap().rsplit_once('/').unwrap();
        assert!(sums.contains(&format!("{}  {archive}\n", platform["sha256"].as_str().unwrap())), "{platform}");
    }

    let sbom: Value = serde_json::from_str(&download.read(&of_this_arch("cdx.json"))).unwrap();
    let has = |name: &str| sbom["components"].as_array().unwrap().iter().any(|part| part["name"] == name);
    assert_eq!(["glibc", "kube", "ring"].map(has), [true; 3]);
    assert_eq!(["proptest", "serde_derive", "windows-sys"].map(has), [false; 3], "these are not linked");
    let notices = fs::read_to_string(download.unpack().join("THIRD-PARTY-NOTICES")).unwrap();
    assert!(notices.contains("GNU LESSER GENERAL PUBLIC LICENSE") && notices.contains("======== ring@"));
}

#[test]
#[ignore = "needs an empty local cluster, and the files of a release"]
fn packaged_chart_heals_a_node_with_its_default_image() {
    let download = Download::new();
    download.prepare_cluster();
    let chart = download.path(&format!("mainstay-{VERSION}.tgz"));
    let scenario = Scenario::installed_by("dist-chart", CHAIN, |scenario| {
        // The check of permissions after each suite expects an installation for some namespaces.
        let namespaces = format!("namespaces={{{}}}", scenario.namespace);
        helm(&["install", "mainstay", &chart, "-n", &scenario.system, "--create-namespace", "--set", &namespaces])
            .unwrap();
        wait_for_rollout(&scenario.system).unwrap();
    });
    check_healing_of_hung_node(&scenario);
}

#[test]
#[ignore = "needs an empty local cluster, and the files of a release"]
fn plain_manifest_heals_a_node_and_its_uninstall_keeps_the_policies() {
    let download = Download::new();
    download.prepare_cluster();
    let manifest = download.path("mainstay.yaml");
    let scenario = Scenario::installed_by("dist-manifest", CHAIN, |scenario| {
        "mainstay-system".clone_into(&mut scenario.system);
        kubectl(&["apply", "-f", &manifest]).unwrap();
        wait_for_rollout(&scenario.system).unwrap();
    });
    assert_eq!(kubectl(&["-n", &scenario.system, "get", "jobs", "-o", "name"]).unwrap(), "", "a hook of Helm");
    check_healing_of_hung_node(&scenario);

    // The commands at the top of the manifest.
    kubectl(&["-n", &scenario.system, "exec", "deployment/mainstay", "--", "mainstay", "retire"]).unwrap();
    kubectl(&["delete", "-f", &manifest, "-l", "app.kubernetes.io/part-of=mainstay"]).unwrap();
    let left = kubectl(&["get", "-f", &manifest, "--ignore-not-found", "-o", "name"]).unwrap();
    let mut kept = vec![format!("namespace/{}", scenario.system)];
    kept.extend(definitions());
    assert_eq!(left.lines().collect::<Vec<_>>(), kept);
    assert_eq!(get(&["-n", &scenario.namespace, "nhp", "full-nodes"])["spec"]["mode"], "Enforce");
}

/// Hangs a full node, and checks that it alone is restarted, once.
fn check_healing_of_hung_node(scenario: &Scenario) {
    scenario.enforce_on_full_nodes("{minHealthy: 51%, warmUp: 5s}");
    let uid = |pod: &str| get(&["-n", &scenario.namespace, "pod", pod])["metadata"]["uid"].clone();
    let pods = ["full-0", "full-1", "full-2", "val-0"];
    let before = pods.map(uid);
    assert!(before.iter().all(Value::is_string), "{before:?}");

    scenario.hang("full-1");
    scenario.wait_until_healed("full-1");

    let removed: Vec<_> = scenario.removals().into_iter().map(|(pod, _)| pod).collect();
    assert_eq!(removed, ["full-1"], "the removals in the API server's audit log");
    let replaced: Vec<_> = pods.into_iter().zip(&before).filter(|(pod, old)| uid(pod) != **old).collect();
    assert_eq!(replaced, [("full-1", &before[1])]);
    let [remediation] = &remediations(&scenario.namespace)[..] else { panic!("not exactly one remediation") };
    assert_eq!(remediation["spec"]["target"]["uid"], before[1]);
    assert!(remediation["spec"]["action"]["restart"].is_object(), "{remediation}");
    let timeline = remediation["status"]["timeline"].as_array().expect("a timeline");
    assert!(timeline.iter().any(|entry| entry["phase"] == "Verifying"), "{remediation}");
    scenario.wait_until_healthy("full-nodes", 3);
    assert_eq!(scenario.concurrency_locks(), 0);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
