//! The components of a cluster.
use crate::control_plane::{self, Endpoints};
use crate::run::Result;
use crate::state_dir::{State, StateDir};
use crate::supervise::Component;
use crate::tools::{CONTAINERD, prebuilt};
use crate::{certs, node};

/// All components, in the order in which they start.
pub fn components(folder: &StateDir, state: &State, endpoints: &Endpoints) -> Result<Vec<Component>> {
    let advertised = endpoints.advertise.ip().to_string();
    let service = state.network.kubernetes().to_string();
    certs::create(
        folder,
        &[
            "127.0.0.1",
            &advertised,
            &service,
            "localhost",
            "kubernetes",
            "kubernetes.default",
            "kubernetes.default.svc",
            "kubernetes.default.svc.cluster.local",
        ],
    )?;
    control_plane::write_files(folder, endpoints, state.nodes)?;
    let bare = state.control_plane_only;
    let mut plan = vec![
        control_plane::etcd(folder, prebuilt("etcd")?, endpoints),
        control_plane::apiserver(folder, prebuilt("kube-apiserver")?, endpoints, bare),
    ];
    if !bare {
        plan.extend(control_plane::controllers(folder)?);
        plan.push(node::proxy(folder, state.network)?);
        for n in 1..=state.nodes {
            plan.extend(node::prepare(folder, state.network, n, &CONTAINERD.dir()?)?);
        }
    }
    Ok(plan)
}
