//! What one workload runs: guessed from its containers, and confirmed or corrected by its ports.

use futures::{StreamExt as _, stream};
use mainstay_core::client::Software;
use mainstay_resources::{
    Family,
    policy::{PortName, Role},
};
use mainstay_telemetry::identify::Identity;

use super::{
    Fact, Pod, Ports, Silence, Workload,
    answers::Session,
    chains,
    clients::Guess,
    container::{Container, Port},
    ports::Candidate,
    relayer::Relayer,
    roles::{Heard, choose_role},
};

const PODS_AT_ONCE: usize = 4;

#[derive(Debug)]
pub struct Examined<'a> {
    pub(crate) workload: &'a Workload,
    pub(crate) components: Vec<Component<'a>>,
}

/// One piece of software in the pods of a workload. It gets one policy.
#[derive(Clone, Debug)]
pub(crate) struct Component<'a> {
    pub workload: &'a Workload,
    pub container: &'a Container,
    pub guess: Guess,
    pub role: Fact<Role>,
    pub endpoint: Option<Endpoint>,
    /// The metrics of a validator client in the pod of this beacon node.
    pub validator_client: Option<Endpoint>,
    /// The port of its Cosmos REST API, if that has answered.
    pub rest: Option<Fact<PortName>>,
    /// What a Hermes serves.
    pub relayer: Option<Relayer>,
    pub chains: Option<Fact<Vec<String>>>,
    pub answer: Option<Identity>,
    /// Why its port gave no answer.
    pub silence: Option<Silence>,
}

#[derive(Clone, Debug)]
pub(crate) struct Endpoint {
    pub port: Fact<PortName>,
    pub is_metrics: bool,
    /// Empty for the usual one.
    pub path: &'static str,
}

impl Component<'_> {
    /// The port of its API as its policy names it, and its number.
    pub fn find_api_port(&self) -> Option<(&PortName, u16)> {
        let name = &self.endpoint.as_ref().filter(|endpoint| !endpoint.is_metrics)?.port.value;
        let declared = self.container.ports.iter().find(|port| name.means(port));
        Some((name, if let PortName::Number(number) = name { *number } else { declared?.1 }))
    }
}

/// A port, whether it was asked for metrics, and its answer.
type PortResult = (Port, bool, Result<Identity, Silence>);

fn find_path(guess: Option<&Guess>, is_metrics: bool) -> &'static str {
    guess
        .and_then(|guess| guess.client)
        .map_or("", |client| if is_metrics { &client.metrics_path } else { &client.api_path })
}

pub fn examine_without_ports(workload: &Workload) -> Examined<'_> {
    Examined::of(
        workload,
        workload.containers.iter().flat_map(|container| conclude(workload, container, &[])).collect(),
    )
}

pub async fn examine<'a>(workload: &'a Workload, ports: &impl Ports) -> Examined<'a> {
    let (mut components, declares_ports) = (Vec::new(), !workload.list_declared_ports().is_empty());
    for container in &workload.containers {
        let (guesses, mut results) = (container.guess(), Vec::<PortResult>::new());
        // On the host's network, a port that the pod does not declare may be that of any process.
        let may_ask = declares_ports || !workload.uses_host_network();
        for candidate in container.list_candidates(&guesses, declares_ports).into_iter().filter(|_| may_ask) {
            let is_metrics = candidate.1.is_empty();
            let is_known =
                results.iter().any(|(.., answer)| answer.as_ref().is_ok_and(|of| of.software.is_some()));
            if !(is_metrics && is_known) {
                let answer = ask_pods(workload, ports, &candidate, guesses.first()).await;
                results.push((candidate.0, is_metrics, answer));
            }
        }
        for component in conclude(workload, container, &results) {
            let (rest, relayer) = (component.ask_rest(ports).await, component.ask_hermes(ports).await);
            components.push(Component { rest, relayer, ..component });
        }
    }
    Examined::of(workload, components)
}

async fn ask_pods(
    workload: &Workload,
    ports: &impl Ports,
    (port, apis): &Candidate,
    guess: Option<&Guess>,
) -> Result<Identity, Silence> {
    let (name, path) = (workload.name_port(port), find_path(guess, apis.is_empty()));
    let client = guess.filter(|guess| guess.software == Software::OtherNode).and_then(|guess| guess.client);
    let ask = async |pod: &Pod, apis: &[Software]| {
        let named = pod.ports.iter().find(|of| of.0.clone().map(PortName::Name).as_ref() == Some(&name));
        pod.ip.as_ref().ok_or(Silence::NotAsked)?;
        Session { ports, pod, port: named.unwrap_or(port).1, path, client }.identify(apis).await
    };
    let mut result = Err(Silence::NotAsked);
    for pod in workload.list_pods_to_ask() {
        result = ask(pod, apis).await;
        let Ok(answer) = &mut result else { continue };
        // One pod of a StatefulSet may be the validator.
        if let Some(software) = answer.software.filter(|_| answer.signs == Some(false)) {
            let (apis, others) = ([software], workload.pods.iter().filter(|other| other.name != pod.name));
            let asked = stream::iter(others).map(|other| ask(other, &apis)).buffered(PODS_AT_ONCE);
            let signs: Vec<_> = asked.map(|answer| answer.ok().and_then(|answer| answer.signs)).collect().await;
            answer.signs =
                if signs.contains(&Some(true)) { Some(true) } else { (!signs.contains(&None)).then_some(false) };
        }
        break;
    }
    result
}

/// An answer outranks a guess. A guess stays where its port is silent.
fn conclude<'a>(workload: &'a Workload, container: &'a Container, results: &[PortResult]) -> Vec<Component<'a>> {
    let (guesses, declares_ports) = (container.guess(), !workload.list_declared_ports().is_empty());
    let new = |guess: Guess, answer: Option<&Identity>| {
        let family = guess.software.family();
        let of_answer = answer.map(|answer| {
            let is_named = matches!(guess.software, Software::HyperlaneRelayer | Software::HyperlaneValidator);
            let resolve = |chain: &String| match guess.client.filter(|_| family == Family::Other) {
                Some(client) => Some(crate::described::qualify_chain(client, chain)),
                None if is_named => chains::resolve(family, chain),
                None => Some(chain.clone()),
            };
            Fact::answered(answer.chains.iter().filter_map(resolve).collect::<Vec<_>>())
        });
        let chains = of_answer.filter(|chains| !chains.value.is_empty());
        let chains = chains.or_else(|| chains::read_chains(workload, container, guess.software));
        let is_on_ethereum = chains
            .iter()
            .flat_map(|of| &of.value)
            .any(|id| chains::translate(family, id, Family::EthereumConsensus).is_some());
        let heard = Heard {
            signs: answer.and_then(|of| of.signs),
            version: answer.map_or("", |of| &of.version),
            is_on_ethereum,
        };
        Component {
            role: choose_role(workload, container, &guess, heard),
            chains,
            answer: answer.cloned(),
            workload,
            container,
            guess,
            endpoint: None,
            validator_client: None,
            rest: None,
            relayer: None,
            silence: None,
        }
    };
    let mut components = Vec::new();
    for (port, is_metrics, answer) in results {
        let Some((answer, software)) = answer.as_ref().ok().and_then(|of| Some((of, of.software?))) else {
            continue;
        };
        let unexpected = Guess { software, client: None, from: String::new(), is_by_program: false };
        let guess = guesses.iter().find(|guess| guess.software == software).cloned();
        // The API of Web3Signer is never asked, so its port stays a guess.
        if software != Software::Web3Signer || guess.is_none() {
            let path = find_path(guesses.first(), *is_metrics);
            let endpoint =
                Endpoint { port: Fact::answered(workload.name_port(port)), is_metrics: *is_metrics, path };
            components
                .push(Component { endpoint: Some(endpoint), ..new(guess.unwrap_or(unexpected), Some(answer)) });
        }
    }
    let is_corrected = components.iter().any(|of| guesses.iter().all(|guess| guess.software != of.guess.software));
    for guess in guesses {
        let is_answered = components.iter().any(|of| of.guess.software == guess.software);
        let has_metrics = guess.software.exporter().is_some();
        let by_api =
            container.guess_port(&guess, false, declares_ports).map(|port| (port, !guess.software.has_api()));
        let by_metrics =
            || Some((container.guess_port(&guess, true, declares_ports).filter(|_| has_metrics)?, true));
        let chosen = by_api.or_else(by_metrics);
        let result = results.iter().find(|result| chosen.as_ref().is_some_and(|(port, _)| *port == result.0));
        // It may ask for a password, or answer that it starts.
        let is_described =
            guess.client.is_some_and(|client| !client.requests.is_empty() && client.namesakes.is_none());
        let is_other_software = matches!(result, Some((_, false, Ok(_)))) && !guess.is_by_program && !is_described;
        if is_answered || is_other_software || (is_corrected && !guess.is_by_program) {
            continue;
        }
        let endpoint = chosen.map(|(port, is_metrics)| {
            let name = workload.name_port(&port);
            let from = format!(
                "{}, and {} is its {}",
                guess.from,
                port.1,
                if is_metrics { "port of metrics" } else { "API" }
            );
            Endpoint { port: Fact::guessed(name, from), is_metrics, path: find_path(Some(&guess), is_metrics) }
        });
        let silence = result.and_then(|(.., answer)| answer.as_ref().err().copied());
        let mut component = Component { endpoint, silence, ..new(guess, None) };
        component.role.guess.get_or_insert_with(|| component.guess.from.clone());
        components.push(component);
    }
    components
}

impl<'a> Examined<'a> {
    /// Joins what the containers of one pod run.
    fn of(workload: &'a Workload, mut components: Vec<Component<'a>>) -> Self {
        // A sidecar may have the image of its node.
        components.sort_by_key(|of| {
            (of.guess.software, of.answer.is_none(), !of.guess.is_by_program, of.endpoint.is_none())
        });
        components.dedup_by_key(|component| component.guess.software);
        let find = |software| components.iter().find(|of| of.guess.software == software).cloned();
        let (beacon, client, cometbft) =
            (find(Software::Beacon), find(Software::ValidatorClient), find(Software::CometBft));
        let has_node = components.iter().any(|of| of.guess.software.is_node());
        let signs = components.iter().any(|of| matches!(of.role.value, Role::Validator | Role::Signer));
        components.retain(|of| match of.guess.software {
            Software::ValidatorClient => beacon.is_none(),
            Software::Web3Signer => !has_node && client.is_none(),
            Software::CometBftSigner => !has_node,
            // The same chain again, by the API of Ethereum.
            Software::Execution => cometbft.as_ref().is_none_or(|node| node.container.name != of.container.name),
            _ => true,
        });
        for component in components.iter_mut().filter(|of| of.guess.software.is_node()) {
            // A step hits the whole pod.
            if signs && component.role.value != Role::Validator {
                component.role = Fact::guessed(Role::Validator, "another container of its pod signs");
            }
            if component.guess.software == Software::Beacon {
                component.validator_client = client.as_ref().and_then(|client| client.endpoint.clone());
            }
        }
        Self { workload, components }
    }
}
