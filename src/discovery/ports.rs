//! Which ports of a container may be asked, and which one the policy gets if none answers.
//!
//! Peer, signer, engine and key manager ports are never asked. They are known by their number, name or flag.

use mainstay_core::{
    client::{Setting, Software, list_clients},
    policy::{is_api_name, is_metrics_name},
};
use mainstay_resources::policy::Role;

use super::{
    clients::Guess,
    container::{Container, Port},
    rest::USUAL_REST_PORT,
};

/// Asked for in this order: a Substrate node may also have the API of Ethereum, and not the other way round.
const WITH_API: [Software; 7] = [
    Software::CometBft,
    Software::Beacon,
    Software::Substrate,
    Software::OpNode,
    Software::Solana,
    Software::Execution,
    Software::Chainlink,
];

/// A port with the APIs to try there, the likeliest first; none for a page of metrics.
pub(crate) type Candidate = (Port, Vec<Software>);

#[rustfmt::skip]
const METRICS_SETTINGS: [&str; 12] = [
    "metrics-port", "monitoring-port", "prometheus-port", "telemetry-port", "metricsport", "debug-addr", "debugaddr", "monitoring-address",
    "metrics-listen-addr", "metrics-api-port", "metricsapiport", "instrumentation-prometheus-listen-addr",
];

/// The settings that name the port of an API or of metrics: first those of its client, then those of similar ones.
fn list_port_settings(guess: &Guess, is_metrics: bool) -> Vec<&'static str> {
    if is_metrics {
        return METRICS_SETTINGS.into();
    }
    if guess.software == Software::Beacon && guess.client.is_some_and(|client| client.beacon_api_port.is_some()) {
        return vec!["beacon-api-port"];
    }
    let alike = guess
        .client
        .into_iter()
        .chain(list_clients())
        .filter(|client| client.kind == Some(guess.software))
        .take(if guess.software == Software::OtherNode { 1 } else { usize::MAX });
    alike.flat_map(|client| &client.port_settings).map(String::as_str).collect()
}

impl Container {
    /// The port that a setting names, or else the one that is usual, or else the one whose name fits.
    pub fn guess_port(&self, guess: &Guess, is_metrics: bool, declares_ports: bool) -> Option<Port> {
        let source = guess.software.source(is_metrics);
        let is_metrics = is_metrics || !guess.software.has_api();
        let own = guess
            .client
            .filter(|client| client.kind == Some(guess.software) && is_metrics != guess.software.has_api());
        let own = own.and_then(|client| client.port);
        let declared = |number: u16| self.find_port(number).cloned();
        let setting = self.settings.find(&list_port_settings(guess, is_metrics)).and_then(Setting::port);
        if !declares_ports {
            // tmkms has no metrics, and Horcrux only on request.
            let usual = own
                .or(source.usual_ports().first().copied())
                .filter(|_| guess.software != Software::CometBftSigner);
            let number = setting.or(usual)?;
            return Some(declared(number).unwrap_or((None, number)));
        }
        // The setting says more than the name of its port, such as `debug`.
        let is_open = |port: &Port| !self.is_private(port) || (is_metrics && !self.is_private(&(None, port.1)));
        if let Some(port) = setting.and_then(declared).filter(is_open).or(own
            .and_then(declared)
            .filter(|port| guess.software.role() == Some(Role::Signer) || !self.is_private(port)))
        {
            return Some(port);
        }

        let open: Vec<_> = self.ports.iter().filter(|port| !self.is_private(port)).cloned().collect();
        // The REST API of Cosmos, and the gRPC of Prysm.
        let is_another_api = |port: &&Port| {
            matches!((guess.software, port.1), (Software::CometBft, USUAL_REST_PORT) | (Software::Beacon, 4000))
        };
        source.list_likely_ports(&open).into_iter().find(|port| !is_another_api(port)).cloned()
    }

    /// Of software that is not recognised, only ports that look like those of a node: others get no POST from us.
    pub fn list_candidates(&self, guesses: &[Guess], declares_ports: bool) -> Vec<Candidate> {
        let mut candidates: Vec<Candidate> = Vec::new();
        let mut add = |port: Port, apis: Vec<Software>| {
            if !self.is_no_node()
                && !self.is_private(&port)
                && candidates.iter().all(|(known, _)| known.1 != port.1)
            {
                candidates.push((port, apis));
            }
        };
        let holds_keys = |guess: &Guess| !guess.software.has_api() || guess.software == Software::Web3Signer;
        for guess in guesses {
            if holds_keys(guess) {
                self.guess_port(guess, true, declares_ports).into_iter().for_each(|port| add(port, Vec::new()));
            } else if let Some(port) = self.guess_port(guess, false, declares_ports) {
                add(port, [&[guess.software], &WITH_API[..]].concat());
            }
        }
        let is_node = self.has_peer_port() || !guesses.is_empty();
        for port in &self.ports {
            let name = port.0.as_deref().unwrap_or_default();
            let is_usual = |software: &Software| software.source(false).usual_ports().contains(&port.1);
            let is_api = name.contains("rpc")
                || WITH_API.iter().any(is_usual)
                || (is_node
                    && (is_api_name(name)
                        || self.probed_ports.iter().any(|probed| *probed == port.1 || *probed == name)));
            if is_metrics_name(name) {
                add(port.clone(), Vec::new());
            } else if is_api && !guesses.iter().any(holds_keys) && !self.is_named_like_a_signer() {
                add(port.clone(), WITH_API.into());
            }
        }
        candidates
    }
}
