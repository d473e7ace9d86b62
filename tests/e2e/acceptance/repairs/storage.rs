//! Stands in for a storage driver. A volume is a folder that both machines see, and a snapshot is a copy of one. The small
//! disk is a tmpfs, which can be enlarged while it is mounted.

use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use mainstay_test_support::cluster::control::{apply, component_pid, get, kubectl, run, state};
use serde_json::{Value, json};

use super::super::repeated::Repeated;

pub const MIB: u64 = 1 << 20;
const SIZE: &str = "100Mi";
const DRIVER: &str = "mainstay.test/stand-in";
const SMALL_DISK: &str = "small-disk";

pub struct Storage {
    class: Class,
    driver: Option<Repeated>,
}

/// The storage class of a namespace, which has its name.
#[derive(Clone)]
struct Class {
    name: String,
    folder: PathBuf,
}

/// A file on the small disk.
pub struct Ballast(PathBuf);

/// Mounts of the cluster are in a namespace of its own.
fn run_in_cluster(arguments: &[&str]) {
    let kubelet = component_pid("kubelet-1").to_string();
    run(Command::new("nsenter").args(["-t", &kubelet, "-m"]).args(arguments), None).expect("a command");
}

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

/// As this process reaches it.
fn find_small_disk(namespace: &str) -> PathBuf {
    let disk = state().join("chains").join(namespace).join(SMALL_DISK);
    format!("/proc/{}/root{}", component_pid("kubelet-1"), text(&disk)).into()
}

/// The metrics that a kubelet makes of a driver's measurement. Those of the local cluster report none.
pub fn measure_small_disk(namespace: &str) -> String {
    let blocks = run(Command::new("stat").args(["-f", "-c", "%a %b"]).arg(find_small_disk(namespace)), None);
    let series = ["available", "capacity"].into_iter().zip(blocks.iter().flat_map(|of| of.split_whitespace()));
    series.fold(String::new(), |page, (name, blocks)| {
        let bytes = blocks.parse::<u64>().expect("a number") * 4096;
        let labels = format!(r#"namespace="{namespace}",persistentvolumeclaim="data-full-1""#);
        page + &format!("kubelet_volume_stats_{name}_bytes{{{labels}}} {bytes}\n")
    })
}

impl Storage {
    /// Makes volumes of the homes of both full nodes.
    pub fn start(namespace: &str, has_small_disk: bool) -> Self {
        let class = Class { name: namespace.into(), folder: state().join("chains").join(namespace) };
        // A run that was interrupted has left them.
        kubectl(&["delete", "pv", "-l", &format!("class={namespace}")]).expect("no old volumes");
        let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        let snapshots = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "volumesnapshots.snapshot.storage.k8s.io", "annotations": {"api-approved.kubernetes.io": "unapproved"}},
            "spec": {"group": "snapshot.storage.k8s.io", "scope": "Namespaced", "names": {"kind": "VolumeSnapshot", "plural": "volumesnapshots"},
                "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}]}});
        // Another test may create it at the same moment.
        apply(&snapshots.to_string()).or_else(|_| apply(&snapshots.to_string())).expect("a definition");
        let object = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": namespace},
            "provisioner": DRIVER, "allowVolumeExpansion": true});
        apply(&object.to_string()).expect("a class");
        for pod in ["full-0", "full-1"] {
            let (home, claim) =
                (class.folder.join(pod), json!({"namespace": namespace, "name": format!("data-{pod}")}));
            let path = if has_small_disk && pod == "full-1" { class.mount_small_disk(&home) } else { home };
            class.create_volume(&format!("{namespace}-{pod}"), &claim, &path);
        }
        let own = class.clone();
        Self { class, driver: Some(Repeated::start(Duration::from_secs(3), move || own.reconcile())) }
    }

    pub fn claim_spec(&self) -> Value {
        json!({"accessModes": ["ReadWriteOnce"], "storageClassName": self.class.name, "resources": {"requests": {"storage": SIZE}}})
    }

    pub fn volume_of(&self, claim: &str) -> String {
        get(&["-n", &self.class.name, "pvc", claim])["spec"]["volumeName"].as_str().expect("a volume").into()
    }

    pub fn folder_of(&self, claim: &str) -> PathBuf {
        get(&["pv", &self.volume_of(claim)])["spec"]["flexVolume"]["options"]["path"]
            .as_str()
            .expect("a folder")
            .into()
    }

    pub fn small_disk(&self) -> Ballast {
        Ballast(find_small_disk(&self.class.name).join("ballast"))
    }

    pub fn take_snapshot(&self, claim: &str) {
        run_in_cluster(&["cp", "-a", text(&self.folder_of(claim)), text(&self.class.folder.join("nightly"))]);
        let snapshot = json!({"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot",
            "metadata": {"name": "nightly", "namespace": self.class.name}, "spec": {"source": {"persistentVolumeClaimName": claim}},
            "status": {"readyToUse": true, "restoreSize": SIZE}});
        apply(&snapshot.to_string()).expect("a snapshot");
    }
}

impl Drop for Storage {
    fn drop(&mut self) {
        self.driver.take();
        drop(kubectl(&["delete", "pv,storageclass", "-l", &format!("class={}", self.class.name), "--wait=false"]));
    }
}

impl Class {
    fn mount_small_disk(&self, home: &Path) -> PathBuf {
        let disk = self.folder.join(SMALL_DISK);
        fs::create_dir(&disk).expect("a folder");
        run_in_cluster(&["mount", "-t", "tmpfs", "-o", "size=100m", "tmpfs", text(&disk)]);
        run_in_cluster(&["cp", "-a", text(&home.join(".")), text(&disk)]);
        disk
    }

    fn create_volume(&self, name: &str, claim: &Value, folder: &Path) {
        let mut spec = json!({"flexVolume": {"driver": "mainstay.test/folder", "options": {"path": folder}}});
        (spec["claimRef"], spec["storageClassName"]) = (claim.clone(), json!(self.name));
        (spec["capacity"], spec["accessModes"]) = (json!({"storage": SIZE}), json!(["ReadWriteOnce"]));
        spec["persistentVolumeReclaimPolicy"] = json!("Delete");
        let metadata = json!({"name": name, "labels": {"class": self.name}, "annotations": {"pv.kubernetes.io/provisioned-by": DRIVER}});
        let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec});
        apply(&volume.to_string()).expect("a volume");
    }

    fn reconcile(&self) {
        for claim in get(&["-n", &self.name, "pvc"])["items"].as_array().into_iter().flatten() {
            let (metadata, spec) = (&claim["metadata"], &claim["spec"]);
            let volume = format!("pvc-{}", metadata["uid"].as_str().expect("a uid"));
            let (folder, request) = (self.folder.join(&volume), &spec["resources"]["requests"]);
            if let Some(snapshot) = spec["dataSource"]["name"].as_str().filter(|_| !folder.exists()) {
                run_in_cluster(&["cp", "-a", text(&self.folder.join(snapshot)), text(&folder)]);
                let reference = json!({"namespace": self.name, "name": metadata["name"], "uid": metadata["uid"]});
                self.create_volume(&volume, &reference, &folder);
            } else if claim["status"]["phase"] == "Bound" && claim["status"]["capacity"] != *request {
                let options =
                    format!("remount,size={}", request["storage"].as_str().expect("a size").replace("Mi", "m"));
                run_in_cluster(&["mount", "-o", &options, text(&self.folder.join(SMALL_DISK))]);
                let (name, change) =
                    (metadata["name"].as_str().expect("a name"), json!({"status": {"capacity": request}}));
                let patch =
                    ["patch", "pvc", name, "--subresource=status", "--type=merge", "-p", &change.to_string()];
                kubectl(&[&["-n", &self.name][..], &patch].concat()).expect("a status");
            }
        }
    }
}

impl Ballast {
    pub fn append(&self, bytes: u64) {
        let mut file = fs::File::options().create(true).append(true).open(&self.0).expect("a file");
        file.write_all(&vec![1; usize::try_from(bytes).expect("a size")]).expect("room on the disk");
    }

    pub fn used(&self) -> u64 {
        fs::metadata(&self.0).expect("a file").len()
    }
}
