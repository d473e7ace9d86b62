//! Which addresses of pods get which credentials. No policy has a say in that.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use mainstay_core::pod::PodView;

use super::context::Context;

pub(super) fn bind_to_pods(ctx: &Context, pods: &[Arc<PodView>]) {
    let bindings =
        || ctx.config.credentials.iter().filter_map(|named| Some((named.pods.as_ref()?, &named.credential)));
    if bindings().next().is_none() {
        return;
    }
    let mut owners = BTreeMap::<IpAddr, Vec<&PodView>>::new();
    for pod in pods.iter().filter(|pod| !pod.finished) {
        if let Some(ip) = pod.ip.as_deref().and_then(|ip| ip.parse().ok()) {
            owners.entry(ip).or_default().push(pod);
        }
    }
    let mut bound = BTreeMap::new();
    for (ip, owners) in owners {
        // Another process may answer at an address that is shared, or about to be given away.
        let [pod] = owners[..] else { continue };
        if pod.terminating || pod.host_network {
            continue;
        }
        for (binding, credential) in bindings().filter(|(binding, _)| binding.selects(pod)) {
            bound.entry(SocketAddr::new(ip, binding.port)).or_insert_with(|| Arc::clone(credential));
        }
    }
    ctx.probes.bind_credentials(bound);
}
