//! PURE. The state of a pod's containers, as a kubelet reports it.

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{fields::items_of, moment::seconds};

/// All containers of a pod are in the same state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Container {
    pub state: ContainerState,
    /// When that state began.
    pub since: Timestamp,
    pub restarts: u32,
    pub last_exit: Option<Exit>,
    /// The termination message of the init containers.
    pub init_message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContainerState {
    /// The init containers run.
    Initializing,
    Running,
    /// It has exited, and starts again at once.
    Exited,
    /// It has exited repeatedly, and the kubelet waits.
    BackOff,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exit {
    pub code: i32,
    /// Such as `Error` or `OOMKilled`.
    pub reason: String,
    pub message: String,
    pub started_at: Timestamp,
    pub finished_at: Timestamp,
}

impl Container {
    /// Writes the phase and the statuses of the containers. Readiness stays as it is.
    pub(super) fn write_status(&self, pod: &mut Value) {
        let exit = self.last_exit.as_ref().map_or_else(
            || json!({}),
            |exit| {
                json!({"terminated": {"exitCode": exit.code, "reason": exit.reason, "message": exit.message,
                    "startedAt": seconds(exit.started_at), "finishedAt": seconds(exit.finished_at)}})
            },
        );
        let waiting = |reason: &str| json!({"waiting": {"reason": reason}});
        let running = json!({"running": {"startedAt": seconds(self.since)}});
        let (state, last_state) = match self.state {
            ContainerState::Initializing => (waiting("PodInitializing"), json!({})),
            ContainerState::Running => (running.clone(), exit),
            ContainerState::Exited => (exit, json!({})),
            ContainerState::BackOff => (waiting("CrashLoopBackOff"), exit),
        };
        let images: Vec<_> = items_of(&pod["spec"]["containers"]).map(|spec| spec["image"].clone()).collect();
        for (status, image) in pod["status"]["containerStatuses"].as_array_mut().into_iter().flatten().zip(images)
        {
            // A new image in the spec shows only with the next start.
            if status["restartCount"] != self.restarts || status["state"]["waiting"]["reason"] == "PodInitializing"
            {
                status["image"] = image;
            }
            (status["state"], status["lastState"]) = (state.clone(), last_state.clone());
            status["restartCount"] = json!(self.restarts);
            status["started"] = json!(self.state == ContainerState::Running);
        }
        let initializes = self.state == ContainerState::Initializing;
        pod["status"]["phase"] = json!(if initializes { "Pending" } else { "Running" });
        let has_completed = pod["status"]["initContainerStatuses"][0]["ready"] == true;
        if let Some(containers) = pod["spec"]["initContainers"].as_array().filter(|_| !has_completed) {
            let completed = json!({"terminated": {"exitCode": 0, "reason": "Completed", "message": self.init_message,
                "startedAt": pod["status"]["startTime"], "finishedAt": seconds(self.since)}});
            let statuses = containers.iter().map(|container| {
                json!({"name": container["name"], "image": container["image"], "imageID": "", "restartCount": 0,
                    "ready": !initializes, "started": initializes, "state": if initializes { &running } else { &completed }})
            });
            pod["status"]["initContainerStatuses"] = statuses.collect();
        }
    }
}
