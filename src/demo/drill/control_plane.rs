//! The operator processes of a drill, and the faults between them and the cluster.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Duration};

use axum::body::Bytes;
use http::{Method, Request};
use mainstay_operator::controller::RunError;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{fault::Fault, node::ActiveFault};
use crate::virtual_time::{API_HOST, Interference, Replica, VirtualCluster};

/// A pod that is deleted within this time after Mainstay asked for it was deleted by Mainstay.
const REMOVAL_TAKES: Duration = Duration::from_secs(60);
/// The kubelet's wait before it restarts an operator that has exited.
const BACK_OFF: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct ControlPlane {
    /// The oldest first, which leads.
    operators: Vec<Replica>,
    wanted: usize,
    started: u32,
    starts_at: Option<Instant>,
    network: Arc<Mutex<Network>>,
}

#[derive(Default)]
struct Network {
    to_api_server: Option<Interference>,
    to_pods: Option<Interference>,
    /// When the operator last asked to remove the pod of each name.
    removals: BTreeMap<String, Instant>,
    /// How many writes of remediations the operator survives, and how it is killed then.
    kill: Option<(u16, Interference)>,
    /// The request at which it was killed, until that is asked for.
    killed_at: Option<String>,
}

impl Network {
    fn intercept(&mut self, request: &Request<Bytes>) -> Option<Interference> {
        let host = request.uri().host()?;
        if host != API_HOST {
            return self.to_pods.filter(|_| host.parse::<IpAddr>().is_ok());
        }
        if let Some((_, pod)) = request.uri().path().split_once("/pods/") {
            let removed =
                if request.method() == Method::DELETE { Some(pod) } else { pod.strip_suffix("/eviction") };
            self.removals.extend(removed.map(|pod| (pod.to_owned(), Instant::now())));
        }
        let path = request.uri().path();
        let is_routine = ["/leases", "/events", "/nodehealthpolicies", "/networks", "/mainstay-system/"];
        let is_growth_trial = path.contains("/persistentvolumeclaims/")
            && request.uri().query().is_some_and(|query| query.contains("dryRun"));
        if let Some((left, how)) = self.kill
            && !is_growth_trial
            && request.method() != Method::GET
            && !is_routine.iter().any(|part| path.contains(part))
        {
            self.kill = left.checked_sub(1).map(|left| (left, how));
            if self.kill.is_none() {
                self.killed_at = Some(format!("{} {path}", request.method()));
                return Some(how);
            }
        }
        self.to_api_server
    }
}

impl ControlPlane {
    pub fn new(has_follower: bool) -> Self {
        Self { wanted: 1 + usize::from(has_follower), ..Self::default() }
    }

    /// Applies these faults, and keeps an operator running unless one of them is that it does not.
    pub fn apply(&mut self, cluster: &VirtualCluster, faults: &[ActiveFault<'_>]) -> Result<(), RunError> {
        let (mut to_api_server, mut to_pods, mut is_down) = (None, None, false);
        for active in faults {
            match active.event.fault {
                Fault::ApiDown {} => to_api_server = Some(Interference::Refuse),
                Fault::ApiSlow { latency } => {
                    to_api_server = to_api_server.or(Some(Interference::Delay(latency.as_std())));
                }
                Fault::OperatorCutOff {} => to_pods = Some(Interference::Drop),
                Fault::OperatorDown {} => is_down = true,
                _ => {}
            }
        }
        {
            let network = &mut *self.network.lock();
            (network.to_api_server, network.to_pods) = (to_api_server, to_pods);
        }
        if is_down && self.operators.len() == self.wanted {
            drop(self.operators.remove(0));
        }
        if self.operators.extract_if(.., |operator| operator.has_ended()).count() > 0 && !is_down {
            self.starts_at = Some(Instant::now() + BACK_OFF);
        }
        if self.operators.len() < self.wanted && !is_down && self.starts_at.is_none_or(|at| Instant::now() >= at) {
            let operator = cluster.start_operator(&format!("mainstay-{}", self.started))?;
            let network = Arc::clone(&self.network);
            operator.stop_recording();
            operator.intercept(move |request| network.lock().intercept(request));
            self.operators.push(operator);
            self.started += 1;
        }
        Ok(())
    }

    /// Kills the operator at this write of a remediation from now on: before it arrives, or `after`.
    pub fn kill_at(&self, write: u16, after: bool) {
        let how = if after { Interference::KillAfter } else { Interference::KillBefore };
        self.network.lock().kill = Some((write.saturating_sub(1), how));
    }

    pub fn operator(&self) -> Option<&Replica> {
        self.operators.first()
    }

    pub fn take_fatal_request(&self) -> Option<String> {
        self.network.lock().killed_at.take()
    }

    /// Whether the deletion of this pod was Mainstay's. Ask once per deletion.
    pub fn has_removed(&self, pod: &str) -> bool {
        self.network.lock().removals.remove(pod).is_some_and(|asked| asked.elapsed() < REMOVAL_TAKES)
    }
}
