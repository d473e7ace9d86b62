//! Clients of the cluster of this folder, or of the user's own one.
use crate::image;
use crate::node;
use crate::run::{Context, Failure, Result, command, output, wait_for};
use crate::state_dir::{State, StateDir};
use crate::tools::{CONTAINERD, prebuilt};
use mainstay_local_cluster::go_runtime;
use mainstay_local_cluster::kind::Kind;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The user's own cluster, if `KUBECONFIG` names one that this program has not created.
pub fn foreign(folder: &StateDir) -> Option<PathBuf> {
    let set = std::env::var_os("KUBECONFIG").filter(|value| !value.is_empty())?;
    let set = PathBuf::from(set);
    let ours = set == folder.at("kubeconfig") || set.with_file_name("cluster.json").is_file();
    (!ours).then_some(set)
}

/// Checks that the user's own cluster answers.
pub fn verify(kubeconfig: &Path) -> Result<()> {
    let kubectl = crate::host::find("kubectl").map_or_else(|| prebuilt("kubectl"), Ok)?;
    let shown = kubeconfig.display();
    output(command(kubectl, ["--request-timeout=10s", "get", "--raw", "/version"]).env("KUBECONFIG", kubeconfig))
        .map_err(|error| Failure::refused(format!("KUBECONFIG={shown} does not answer: {error}")))?;
    say!("KUBECONFIG={shown} answers: using that cluster, starting none");
    Ok(())
}

/// The error for loading images into the user's own cluster.
pub fn refuse_images(kubeconfig: &Path) -> Failure {
    Failure::refused(format!(
        "KUBECONFIG={} is a cluster of your own, and images cannot be loaded into it from here: push the image to a \
         registry that it pulls from, or unset KUBECONFIG to use the local cluster",
        kubeconfig.display()
    ))
}

/// `kubectl` as the cluster's administrator.
pub fn kubectl(state: &State) -> Result<Command> {
    let mut command = Command::new(prebuilt("kubectl")?);
    command.envs(go_runtime::CLIENT).env("KUBECONFIG", &state.kubeconfig).arg("--request-timeout=20s");
    Ok(command)
}

/// Reads objects as JSON.
pub fn get(state: &State, args: &[&str]) -> Result<Value> {
    let text = output(kubectl(state)?.arg("get").args(args).args(["-o", "json"]))?;
    serde_json::from_str(&text).context("reading the answer of kubectl")
}

/// `ctr` against one node's containerd.
fn ctr(folder: &StateDir, n: u32) -> Result<Command> {
    let mut command = Command::new(CONTAINERD.program("ctr")?);
    command.arg("--address").arg(node::socket(folder, n)).args(["--namespace", "k8s.io"]);
    Ok(command)
}

/// Imports an image archive into every node.
pub fn load(folder: &StateDir, state: &State, tar: &Path) -> Result<()> {
    if state.nodes == 0 {
        return Err(Failure::refused("this cluster has no nodes to load images into"));
    }
    if !tar.is_file() {
        return Err(Failure::refused(format!("{}: no such file", tar.display())));
    }
    for n in 1..=state.nodes {
        wait_for("containerd", || output(ctr(folder, n)?.arg("version")).map(drop))?;
        output(ctr(folder, n)?.args(["images", "import", "--digests=false"]).arg(tar)).context(format_args!(
            "loading {} into {}",
            tar.display(),
            node::name(n)
        ))?;
        add_digests(folder, n)?;
    }
    Ok(())
}

/// Names each image by its digest too, as the pull from a registry does.
fn add_digests(folder: &StateDir, n: u32) -> Result<()> {
    let images = output(ctr(folder, n)?.args(["images", "list"]))?;
    for line in images.lines().skip(1).filter(|line| !line.starts_with("sha256:") && !line.contains('@')) {
        let [name, _, digest, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else { continue };
        let pinned = format!("{}@{digest}", name.rsplit_once(':').map_or(name, |(repository, _)| repository));
        if !images.contains(&pinned) {
            output(ctr(folder, n)?.args(["images", "tag", "--force", name, &pinned]))?;
        }
    }
    Ok(())
}

/// Loads the image of a chain's nodes if it is missing. That of the default kind is loaded with the cluster.
pub fn provide(folder: &StateDir, state: &State, kind: Kind) -> Result<()> {
    provide_image(folder, state, &image::chain_name(kind)?, || image::chain(kind))
}

/// Loads the archive that `pack` writes, if a node lacks the image of this name.
pub fn provide_image(
    folder: &StateDir,
    state: &State,
    name: &str,
    pack: impl FnOnce() -> Result<PathBuf>,
) -> Result<()> {
    for n in 1..=state.nodes {
        let known = output(ctr(folder, n)?.args(["images", "list", "--quiet"]))?;
        if !known.lines().any(|known| known == name) {
            return load(folder, state, &pack()?);
        }
    }
    Ok(())
}

/// The id of the process of a pod's container, on the machine.
pub fn pod_process(state: &State, namespace: &str, pod: &str, container: Option<&str>) -> Result<u32> {
    let object = get(state, &["pod", pod, "-n", namespace])?;
    // Sidecars are init containers.
    let status = ["containerStatuses", "initContainerStatuses"]
        .iter()
        .filter_map(|list| object["status"][list].as_array())
        .flatten()
        .find(|status| container.is_none_or(|name| status["name"] == name))
        .ok_or_else(|| Failure::from(format!("pod {namespace}/{pod} has no such container yet")))?;
    let id = status["containerID"].as_str().unwrap_or_default();
    crate::process::of_container(id)
        .ok_or_else(|| format!("pod {namespace}/{pod}: no process runs for container {id:?}").into())
}
