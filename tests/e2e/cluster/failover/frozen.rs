//! Freezes processes like a machine that is paused: they notice nothing, and continue later.

use std::{fs, thread, time::Duration};

use mainstay_test_support::cluster::control::{component_pid, now, signal};

use super::group::Group;

/// Frozen processes. They resume at the end of the test at the latest.
pub struct Frozen(Vec<u32>);

impl Frozen {
    /// One process.
    pub fn process(pid: u32) -> Self {
        signal(pid, "STOP").expect("a signal");
        Self(vec![pid])
    }

    /// The remote signer of a member.
    pub fn signer(group: &Group, member: &str) -> Self {
        Self::process(group.pid(member, "gate"))
    }

    /// The machine of a member: its kubelet, and the member's containers.
    pub fn machine(group: &Group, member: &str, node: u32) -> Self {
        let pids = ["gate", "node"].map(|container| group.pid(member, container));
        let pids = [&pids[..], &[component_pid(&format!("kubelet-{node}"))]].concat();
        for pid in &pids {
            signal(*pid, "STOP").expect("a signal");
        }
        Self(pids)
    }

    /// All processes in a member's container. The last one started resumes first, before the others can end it.
    pub fn container(group: &Group, member: &str, container: &str) -> Self {
        let cgroup = |pid: u32| fs::read_to_string(format!("/proc/{pid}/cgroup")).unwrap_or_default();
        let own = cgroup(group.pid(member, container));
        let mut pids: Vec<_> = processes().filter(|pid| cgroup(*pid) == own).collect();
        assert!(pids.len() > 1, "{pids:?} in {own}");
        pids.sort_unstable_by(|one, other| other.cmp(one));
        for pid in &pids {
            signal(*pid, "STOP").expect("a signal");
        }
        Self(pids)
    }

    /// Resumes them, and returns the time (Unix milliseconds).
    pub fn thaw(mut self) -> i64 {
        self.signal("CONT");
        now()
    }

    /// Kills them without resuming them.
    pub fn kill(mut self) {
        self.signal("KILL");
    }

    fn signal(&mut self, name: &str) {
        for pid in self.0.drain(..) {
            drop(signal(pid, name));
        }
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        self.signal("CONT");
    }
}

/// Every process of the machine.
pub fn processes() -> impl Iterator<Item = u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// Lets a fault last for this time, because the scenario is about its length. No result may be awaited like this.
pub fn keep_fault(seconds: u64) {
    thread::sleep(Duration::from_secs(seconds));
}
