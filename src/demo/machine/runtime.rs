//! Starts and stops the simulated nodes for the kubelets of the API server in memory.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    net::{IpAddr, Ipv4Addr, TcpListener},
};

use mainstay_apiserver::controllers::{Container, ContainerState, Runtime};
use mainstay_signing::Pod;
use serde_json::{Value, json};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::{Addressing, MISSED, Machines, POD_NETWORK, Process, Running, sidecar_of};
use crate::{
    chain::{Condition, Software},
    described,
    symptoms::RequestFault,
};

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn uid(pod: &Value) -> String {
    text(&pod["metadata"]["uid"])
}

impl Running {
    fn processes_of(&self, uid: &str) -> impl Iterator<Item = &Process> + use<'_> {
        self.processes.get(uid).into_iter().chain(self.processes.get(&sidecar_of(uid)))
    }
}

impl Runtime for Machines {
    fn place(&self, pod: &mut Value) -> bool {
        if self.state().script_random.is_some() {
            let machine = self.state().processes.get(&uid(pod)).map(|process| process.machine.clone());
            pod["spec"]["nodeName"] = json!(machine);
            return machine.is_some_and(|machine| !machine.is_empty());
        }
        let software = if pod["spec"]["containers"][0]["image"] == described::NAME {
            Software::Described
        } else {
            Software::of(&text(&pod["metadata"]["labels"]["app"]))
        };
        let (name, machine) = (text(&pod["metadata"]["name"]), text(&pod["spec"]["nodeName"]));
        let (uid, mut listeners) = (uid(pod), Vec::new());
        let containers = pod["spec"]["containers"].as_array_mut().into_iter().flatten();
        let ports = containers.flat_map(|container| container["ports"].as_array_mut().into_iter().flatten());
        for port in ports.filter(|_| self.0.addressing == Addressing::Loopback) {
            let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)) else { continue };
            if let Ok(address) = listener.local_addr() {
                port["containerPort"] = json!(address.port());
                listeners.push(listener);
            }
        }
        if software == (Software::CometBft { signs: true }) {
            let height = self.state().chain.height(software, self.now());
            self.state().votes.add(&name, height);
        }
        self.state().processes.insert(uid, Process { name, machine, software, listeners, ..Process::default() });
        true
    }

    fn start(&self, pod: &Value) -> IpAddr {
        let (mut state, now, uid) = (self.state(), self.now(), uid(pod));
        let mut address = IpAddr::V4(Ipv4Addr::LOCALHOST);
        if self.0.addressing == Addressing::InMemory {
            let given = u32::try_from(state.addresses.len()).unwrap_or_default();
            address = Ipv4Addr::from_bits(POD_NETWORK.to_bits() + 1 + given).into();
            state.addresses.insert(address.to_string(), uid.clone());
        }
        let Running { chain, processes, votes, .. } = &mut *state;
        let Some(process) = processes.get_mut(&uid) else { return address };
        process.started = Some(Instant::now());
        if process.container.is_some() {
            return address;
        }
        let height = chain.height(process.software, now);
        process.condition = Condition::CatchesUp(height.saturating_sub(MISSED), now);
        votes.set(&process.name, true, height);
        for listener in std::mem::take(&mut process.listeners) {
            process.servers.extend(self.listen(&uid, listener));
        }
        if process.software == Software::Signer {
            let member = text(&pod["metadata"]["labels"]["member"]);
            let gate = self.clone().gate(Pod { member, uid, node: process.machine.clone() });
            process.tasks.push(AbortOnDropHandle::new(tokio::spawn(gate)));
        }
        address
    }

    /// Like a probe of the port: a hung node is ready, because it accepts connections.
    fn is_ready(&self, pod: &Value) -> bool {
        let (state, uid) = (self.state(), uid(pod));
        state.processes.get(&uid).is_some_and(|process| process.is_ready(Instant::now()))
            && !state.processes.get(&sidecar_of(&uid)).is_some_and(|of| of.symptoms.always(&RequestFault::Refuse))
    }

    /// The kubelet in memory has one state for all containers of a pod, so it gets the worst.
    fn container(&self, pod: &Value) -> Option<Container> {
        let state = self.state();
        let containers = state.processes_of(&uid(pod)).filter_map(|process| process.container.as_ref());
        containers.max_by_key(|of| (of.state != ContainerState::Running, of.restarts)).cloned()
    }

    fn has_image(&self, image: &str) -> bool {
        !image.ends_with(":missing")
    }

    /// A hung node must be killed.
    fn stop(&self, pod: &Value, by_force: bool) -> bool {
        let (mut state, uid, now) = (self.state(), uid(pod), self.now());
        let ends = state
            .processes_of(&uid)
            .all(|process| (by_force || !process.is_hung()) && !process.symptoms.cannot_be_removed);
        if ends && let Some(process) = state.processes.remove(&uid) {
            state.processes.remove(&sidecar_of(&uid));
            let height = state.chain.height(process.software, now);
            state.votes.set(&process.name, false, height);
        }
        ends
    }

    fn is_connected(&self, machine: &str) -> bool {
        !self.state().lost.contains(machine)
    }

    fn fingerprint(&self) -> Option<u64> {
        let (state, now, mut hasher) = (self.state(), Instant::now(), DefaultHasher::new());
        // A process stays ready until its pod or its script changes, so their number is enough.
        let ready = state.processes.values().filter(|process| process.is_ready(now)).count();
        (ready, &state.lost, state.script_changes).hash(&mut hasher);
        Some(hasher.finish())
    }
}
