//! Stops a cluster.
use crate::run::{Context, Failure, Result, wait_for};
use crate::state_dir::{Process, StateDir};
use crate::{process, sandbox};
use std::collections::BTreeMap;
use std::fs;
use std::time::Instant;

/// Stops and removes the cluster of this folder, if there is one.
pub fn down(folder: &StateDir) -> Result<()> {
    let Some(state) = folder.read() else {
        say!("no cluster in {}", folder.0.display());
        return Ok(());
    };
    let started = Instant::now();
    let was = if state.init.as_ref().is_some_and(Process::alive) { "down" } else { "cleaned up" };
    clean(folder)?;
    say!("{was} in {:.1} s", started.elapsed().as_secs_f32());
    Ok(())
}

/// Kills the cluster of this folder and removes its files. The kernel ends all other processes with the first one.
pub fn clean(folder: &StateDir) -> Result<()> {
    let Some(state) = folder.read() else {
        if folder.0.is_dir() && fs::read_dir(&folder.0).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(Failure::refused(format!(
                "{} holds files but no cluster.json: choose another --dir or empty it",
                folder.0.display()
            )));
        }
        return Ok(());
    };
    if !state.control_plane_only {
        sandbox::thaw(state.network);
    }
    let pids = fs::read(folder.at("pids.json")).unwrap_or_default();
    let mut gone: Vec<Process> = Vec::new();
    if state.control_plane_only {
        let pids: BTreeMap<String, Process> = serde_json::from_slice(&pids).unwrap_or_default();
        gone.extend(pids.into_values());
    }
    // They are also searched by their arguments, because an interrupted `up` has not stored their ids.
    let dir = folder.0.display().to_string();
    let supervisors = process::ending_in(&["supervise", "--dir", &dir]);
    let supervisors = supervisors.into_iter().filter_map(Process::of);
    for supervisor in state.init.filter(Process::alive).into_iter().chain(supervisors) {
        // Killing one may have ended another.
        if process::signal(supervisor.pid, "KILL").is_err() && supervisor.alive() {
            return Err(format!("process {} cannot be killed", supervisor.pid).into());
        }
        gone.push(supervisor);
    }
    for process in gone {
        wait_for(&format!("the end of process {}", process.pid), || {
            if process.alive() { Err("it still runs".into()) } else { Ok(()) }
        })?;
    }
    if !state.control_plane_only {
        sandbox::sweep(state.network)?;
    }
    fs::remove_dir_all(&folder.0).context(format_args!("removing {}", folder.0.display()))
}
