//! Freezes processes like a machine that is paused: they notice nothing, and continue later.

use std::{cmp::Reverse, fs, process::Command, thread, time::Duration};

use mainstay_test_support::cluster::control::{component_pid, now, signal, wait_for};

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
        let frozen = Self::all_listed(|| processes().filter(|pid| cgroup(*pid) == own).collect());
        assert!(frozen.0.len() > 1, "{:?} in {own}", frozen.0);
        frozen
    }

    /// Lists again until no process is new, because a script starts and ends children until it is frozen itself.
    fn all_listed(mut list_processes: impl FnMut() -> Vec<u32>) -> Self {
        let mut frozen = Self(Vec::new());
        loop {
            let mut running = list_processes();
            running.retain(|pid| !frozen.0.contains(pid));
            if running.is_empty() {
                frozen.0.sort_unstable_by_key(|pid| Reverse(*pid));
                return frozen;
            }
            running.sort_unstable_by_key(|pid| Reverse(*pid));
            for pid in running {
                match signal(pid, "STOP") {
                    Ok(()) => frozen.0.push(pid),
                    Err(error) => assert!(processes().all(|other| other != pid), "{error}"),
                }
            }
        }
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

#[test]
#[ignore = "needs Linux and the program kill"]
fn processes_may_end_and_start_while_a_container_is_being_frozen() {
    let [mut script, mut ended, mut started] =
        ["60", "0", "60"].map(|seconds| Command::new("sleep").arg(seconds).spawn().expect("a process"));
    ended.wait().expect("its end");
    let mut first_list = Some(vec![script.id(), ended.id()]);

    let frozen = Frozen::all_listed(|| first_list.take().unwrap_or_else(|| vec![script.id(), started.id()]));

    for pid in [script.id(), started.id()] {
        let read_status = || fs::read_to_string(format!("/proc/{pid}/status")).expect("a status");
        wait_for("the process to stop", || read_status().contains("T (stopped)").then_some(()));
    }
    frozen.kill();
    for process in [&mut script, &mut started] {
        process.wait().expect("its end");
    }
}
