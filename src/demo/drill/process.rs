//! PURE. The container of a node as the kubelet runs it: starts, exits and the back-off between them.

use mainstay_apiserver::controllers::{Container, ContainerState, Exit};

use super::{MINUTE, SECOND, fault::Crash, node::Moment};

/// The kubelet's back-off: none after the first exit, then from 10 s to 5 min. Ten minutes of running reset it.
const FIRST_BACK_OFF: u64 = 10 * SECOND;
const LONGEST_BACK_OFF: u64 = 5 * MINUTE;
const BACK_OFF_RESET: u64 = 10 * MINUTE;

#[derive(Clone, Debug)]
pub(super) struct Process {
    pub container: Container,
    /// When the container's state began.
    pub since: u64,
    /// The height of the chain at that time.
    pub since_height: u64,
    /// From a start until the port opens, without faults.
    pub starts_in: u64,
    /// Whether the port is open without that wait.
    is_open: bool,
    /// Exits since the back-off was reset.
    pub exits: u32,
    /// Until then it loads new data.
    pub restored_at: u64,
}

impl Process {
    pub const fn start(state: ContainerState, starts_in: u64, is_open: bool, at: Moment) -> Self {
        let container =
            Container { state, since: at.wall, restarts: 0, last_exit: None, init_message: String::new() };
        Self { container, since: at.now, since_height: at.tip, starts_in, is_open, exits: 0, restored_at: 0 }
    }

    pub fn has_started(&self, now: u64) -> bool {
        self.container.state == ContainerState::Running
            && now >= self.restored_at
            && (self.is_open || now - self.since >= self.starts_in)
    }

    /// Returns whether it was running.
    pub fn exit(&mut self, crash: &Crash, message: String, at: Moment) -> bool {
        self.container.last_exit = Some(Exit {
            code: crash.exit_code.into(),
            reason: crash.reason.clone(),
            message,
            started_at: self.container.since,
            finished_at: at.wall,
        });
        let was_running = self.container.state == ContainerState::Running;
        if was_running {
            self.exits = if at.now - self.since > BACK_OFF_RESET { 1 } else { self.exits + 1 };
            self.enter(if self.exits == 1 { ContainerState::Exited } else { ContainerState::BackOff }, at);
        }
        was_running
    }

    pub fn enter(&mut self, state: ContainerState, at: Moment) {
        (self.container.state, self.container.since, self.since) = (state, at.wall, at.now);
        (self.since_height, self.is_open) = (at.tip, false);
    }

    /// Whether it has run since before this moment.
    pub fn has_run(&self, now: u64) -> bool {
        self.container.state == ContainerState::Running && self.since < now
    }

    pub fn back_off(&self) -> u64 {
        self.exits.checked_sub(2).map_or(0, |doublings| (FIRST_BACK_OFF << doublings.min(5)).min(LONGEST_BACK_OFF))
    }
}
