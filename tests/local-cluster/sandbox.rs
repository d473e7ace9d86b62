//! The namespaces that nodes live in.
//!
//! The whole cluster is in one mount, network and process namespace. When its first process ends, the kernel kills all
//! others, also those of containers, and removes the mounts, bridges and packet filter rules. One link connects the cluster
//! with the machine, and it has no other route, so that no packet of the cluster can leave the machine.
use crate::network::Network;
use crate::node;
use crate::run::{Context, Failure, Result, command, line, make_dir, output, run, wait_for, write};
use crate::state_dir::{Process, StateDir};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const CGROUPS: &str = "/sys/fs/cgroup";
/// Settings of the whole machine that the kubelet would change.
const TUNABLES: [&str; 5] = [
    "vm/overcommit_memory",
    "kernel/panic",
    "kernel/panic_on_oops",
    "kernel/keys/root_maxkeys",
    "kernel/keys/root_maxbytes",
];

/// The command that runs `supervisor` in new namespaces. Their first process is a shell, because it has to reap orphaned
/// processes.
pub fn wrap(supervisor: &[String]) -> Command {
    let mut wrapped = line("setsid unshare --mount --net --pid --fork --kill-child --mount-proc sh -c");
    wrapped.args(["\"$@\" & wait", "sh"]).args(supervisor);
    wrapped
}

/// Waits for the first process in the namespaces and links the machine to it.
pub fn connect(net: Network, unshare: u32) -> Result<Process> {
    let children = format!("/proc/{unshare}/task/{unshare}/children");
    let init = wait_for("the cluster's first process", || {
        let text = fs::read_to_string(&children).context(&children)?;
        let pid = text.split_whitespace().next().and_then(|pid| pid.parse().ok());
        pid.and_then(Process::of).ok_or_else(|| Failure::from("it does not exist"))
    })?;
    let (link, inside) = (net.link(), net.inside());
    run(&format!("ip link add {link} type veth peer name host0 netns {}", init.pid))?;
    run(&format!("ip addr add {}/30 dev {link}", net.outside()))?;
    run(&format!("ip link set {link} up"))?;
    for range in [net.services(), net.pods(), net.nodes()] {
        run(&format!("ip route add {range} via {inside} dev {link}"))?;
    }
    Ok(init)
}

/// Sets up the namespaces from the inside.
pub fn set_up(folder: &StateDir, net: Network, nodes: u32) -> Result<()> {
    // Components write locks, sockets and network namespaces there, which must not reach the machine.
    run("mount -t tmpfs mainstay-run /run")?;
    let copies = folder.at("tunables");
    make_dir(&copies)?;
    for (index, name) in TUNABLES.iter().enumerate() {
        let (real, copy) = (Path::new("/proc/sys").join(name), copies.join(index.to_string()));
        if let Ok(value) = fs::read(&real) {
            write(&copy, value)?;
            output(command("mount", ["--bind"]).args([&copy, &real]))?;
        }
    }
    run("ip link set lo up")?;
    wait_for("the link to the machine", || run("ip link show host0"))?;
    run(&format!("ip addr add {}/30 dev host0", net.inside()))?;
    run("ip link set host0 up")?;
    // Has the addresses of nodes, and drops packets to Services without endpoints. It is a bridge without ports, because not
    // every kernel has dummy interfaces.
    run("ip link add svc0 type bridge")?;
    run("ip link set svc0 up")?;
    run(&format!("ip route add {} dev svc0", net.services()))?;
    for node in 1..=nodes {
        run(&format!("ip addr add {}/32 dev svc0", net.node(node)))?;
    }
    write(Path::new("/proc/sys/net/ipv4/ip_forward"), "1")
}

/// Creates the cgroup of each node, in every hierarchy of the machine.
pub fn make_cgroups(net: Network, nodes: u32) -> Result<()> {
    for hierarchy in hierarchies() {
        for node in 1..=nodes {
            let top = hierarchy.join(net.cgroup());
            make_cgroup(&hierarchy, &top)?;
            make_cgroup(&top, &top.join(node::name(node)))?;
        }
    }
    Ok(())
}

fn make_cgroup(parent: &Path, child: &Path) -> Result<()> {
    // cgroup v2: controllers have to be enabled for children. Those that cannot be are not needed.
    for controller in fs::read_to_string(parent.join("cgroup.controllers")).unwrap_or_default().split_whitespace()
    {
        let _ = fs::write(parent.join("cgroup.subtree_control"), format!("+{controller}"));
    }
    make_dir(child)?;
    // cgroup v1: a cgroup without CPUs accepts no process.
    for file in ["cpuset.cpus", "cpuset.mems"] {
        if child.join("tasks").exists() && child.join(file).exists() {
            let all = fs::read(parent.join(file)).context(parent.join(file).display())?;
            write(&child.join(file), all)?;
        }
    }
    Ok(())
}

/// cgroup v2 has one hierarchy, v1 one per controller.
fn hierarchies() -> Vec<PathBuf> {
    let root = PathBuf::from(CGROUPS);
    if root.join("cgroup.controllers").exists() {
        return vec![root];
    }
    let entries = fs::read_dir(&root).into_iter().flatten().flatten();
    // A controller may have a second name that is a link.
    entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).map(|entry| entry.path()).collect()
}

/// Removes the cgroups and the link of a stopped cluster. The kernel has removed everything else.
pub fn sweep(net: Network) -> Result<()> {
    for hierarchy in hierarchies() {
        let top = hierarchy.join(net.cgroup());
        if top.is_dir() {
            // The kernel empties a cgroup a moment after its last process has gone.
            wait_for("removing cgroups", || remove_cgroup(&top))?;
        }
    }
    // The link would stay as long as the cluster's network namespace, which closing sockets keep for minutes.
    let link = net.link();
    wait_for("removing the link", || {
        if Path::new("/sys/class/net").join(&link).exists() {
            run(&format!("ip link delete {link}"))
        } else {
            Ok(())
        }
    })
}

fn remove_cgroup(path: &Path) -> Result<()> {
    for entry in fs::read_dir(path).context(path.display())?.flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            remove_cgroup(&entry.path())?;
        }
    }
    fs::remove_dir(path).context(path.display())
}

/// Thaws frozen cgroups, because their processes cannot be killed.
pub fn thaw(net: Network) {
    fn walk(path: &Path) {
        let _ = fs::write(path.join("freezer.state"), "THAWED");
        if path.join("cgroup.freeze").exists() {
            let _ = fs::write(path.join("cgroup.freeze"), "0");
        }
        for entry in fs::read_dir(path).into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                walk(&entry.path());
            }
        }
    }
    for hierarchy in hierarchies() {
        walk(&hierarchy.join(net.cgroup()));
    }
}
