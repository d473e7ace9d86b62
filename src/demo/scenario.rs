//! The scenarios of the demonstration, with their expected results.

use super::{
    DemoError,
    chain::Condition,
    drill::{self, Fault},
    machine::Machines,
    signer::Signature,
    trials::Shortage,
};

/// Expected result of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The node is restarted, and healthy again.
    Healed,
    /// No step helps, and an operator is alerted.
    Paged,
    /// A guard blocks every step.
    Held,
    /// No action is needed.
    Quiet,
    /// Another member signs, and no height is signed twice.
    HandedOver,
    /// The dashboard names the halted chain as the cause of an unhealthy relayer, which is not restarted.
    ChainBlamed,
    /// A forecast is sent before the fixed threshold is reached.
    Announced(Shortage),
}

#[derive(Debug)]
pub(super) struct Scenario {
    /// Description of the failure.
    pub says: String,
    pub end: End,
    /// Whether the failure is there again after a restart.
    pub returns: bool,
    nodes: Vec<String>,
    /// Only its kind counts: times and other parameters are left out, since the demonstration takes seconds.
    fault: Fault,
}

/// Number of blocks that a node is behind in the scenario `behind`.
const FAR: u64 = 900;

/// The scenarios that are drills, and those that need signers, two chains or forecasts.
pub(super) const SCENARIOS: [(&str, End); 12] = [
    ("hung", End::Healed),
    ("stuck", End::Healed),
    ("wedged", End::Paged),
    ("behind", End::Held),
    ("half", End::Healed),
    ("all", End::Healed),
    ("cut", End::Paged),
    ("halt", End::Quiet),
    ("lost", End::HandedOver),
    ("relayer", End::ChainBlamed),
    ("disk", End::Announced(Shortage::Disk)),
    ("jail", End::Announced(Shortage::Jail)),
];

impl Scenario {
    pub fn find(name: &str) -> Result<Self, DemoError> {
        let unknown = || DemoError::Scenario(name.to_owned());
        let (_, end) = SCENARIOS.into_iter().find(|(known, _)| *known == name).ok_or_else(unknown)?;
        let (fault, says) = match name {
            "lost" => (
                Fault::MachineLost {},
                "the machine of the active signer loses its connection to the cluster, and its process keeps signing",
            ),
            "relayer" => (
                Fault::ChainHalt {},
                "the network ethereum halts, and the relayer between it and cosmos gets no more events",
            ),
            "disk" => (Fault::DiskFills { used: 0, per_hour: 0 }, "the disk of validators-1 fills"),
            "jail" => (Fault::MissesDuties {}, "validators-1 uses up the missed blocks that the chain allows"),
            _ => return Self::of_drill(&drill::scenario(name)?, end).ok_or_else(unknown),
        };
        let nodes = matches!(end, End::Announced(_)).then(|| "validators-1".to_owned()).into_iter().collect();
        Ok(Self { says: says.into(), end, returns: false, nodes, fault })
    }

    /// Its fault and its targets.
    fn of_drill(drill: &drill::Drill, end: End) -> Option<Self> {
        let event = drill.events.first()?;
        let (says, returns) = (drill.about.clone(), event.returns_after.is_some());
        Some(Self { says, end, returns, nodes: drill.targets_of(event), fault: event.fault.clone() })
    }

    /// The name of the policy whose pods fail.
    pub fn policy(&self) -> &'static str {
        match self.end {
            End::HandedOver => "signer",
            End::ChainBlamed => "hermes",
            End::Announced(_) => "validators",
            End::Healed | End::Paged | End::Held | End::Quiet => "full-nodes",
        }
    }

    /// Triggers the failure. A permanent failure is triggered again for each new pod.
    pub fn begin(&self, machines: &Machines) {
        match self.fault {
            Fault::ChainHalt {} if self.end == End::ChainBlamed => machines.halt_ethereum(),
            Fault::ChainHalt {} => machines.halt(true),
            _ => {}
        }
        for name in self.targets(machines.names(), &machines.signatures()) {
            strike(&self.fault, machines, &name);
        }
    }

    fn targets(&self, mut names: Vec<String>, signatures: &[Signature]) -> Vec<String> {
        if self.end == End::HandedOver {
            // Either member may sign: the first term goes to the one that is known to be healthy first.
            return signatures.last().map(|last| format!("signer-{}-0", last.member)).into_iter().collect();
        }
        names.retain(|name| self.fault == Fault::OperatorCutOff {} || self.nodes.contains(name));
        names
    }
}

/// Returns whether the node exists.
fn strike(fault: &Fault, machines: &Machines, name: &str) -> bool {
    match fault {
        Fault::MachineLost {} => machines.lose(name),
        Fault::OperatorCutOff {} => machines.cut_off(name),
        _ => machines.set(name, |before, height, now| match fault {
            Fault::Hung {} => Condition::Hung,
            // A stuck node stays at its height when the failure is triggered again.
            Fault::Stalled { .. } if matches!(before, Condition::Stuck(_)) => before,
            Fault::Stalled { .. } => Condition::Stuck(height),
            Fault::Syncing { .. } => Condition::CatchesUp(height.saturating_sub(FAR), now),
            Fault::DiskFills { .. } | Fault::MissesDuties {} => Condition::RunsOut(now),
            _ => Condition::Well,
        }),
    }
}

/// Help for the commands that can be typed.
pub(super) const HELP: &str = "\
Type:  hang NODE · stick NODE · delay NODE · lose NODE · heal NODE · halt · resume · nodes · quit";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Typed {
    Quit,
    Answer(String),
    /// A failure was triggered or ended.
    Fault(String),
}

pub(super) fn command(machines: &Machines, line: &str) -> Typed {
    let mut words = line.split_whitespace();
    let (verb, names) = (words.next().unwrap_or_default(), words.collect::<Vec<_>>());
    let fault = match verb {
        "quit" | "exit" | "q" => return Typed::Quit,
        "nodes" => return Typed::Answer(machines.names().join("  ")),
        "halt" | "resume" => {
            machines.halt(verb == "halt");
            return Typed::Fault(format!("the chains {}", if verb == "halt" { "halt" } else { "resume" }));
        }
        "hang" => Some(Fault::Hung {}),
        "stick" => Some(Fault::Stalled { syncing: false, peers: None, at_genesis: false }),
        "delay" => Some(Fault::Syncing { first: false }),
        "lose" => Some(Fault::MachineLost {}),
        "heal" => None,
        _ => return Typed::Answer(HELP.into()),
    };
    let known = machines.names();
    if let Some(unknown) = names.iter().find(|name| !known.iter().any(|known| known == *name)) {
        return Typed::Answer(format!("unknown node {unknown:?}; the nodes are {}", known.join(", ")));
    }
    if names.is_empty() {
        return Typed::Answer(HELP.into());
    }
    for name in &names {
        if let Some(fault) = &fault {
            strike(fault, machines, name);
        } else {
            machines.reopen(name);
            machines.set(name, |_, _, _| Condition::Well);
        }
    }
    Typed::Fault(format!("{verb} {}", names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scenarios_begin_with_those_of_the_drills_and_all_can_be_found() {
        assert_eq!(crate::NAMES[..drill::SCENARIOS.len()], drill::SCENARIOS);
        let scenarios = crate::NAMES.map(|name| Scenario::find(name).unwrap());
        assert_eq!(scenarios.map(|scenario| scenario.nodes.len()), [1, 1, 1, 1, 3, 5, 0, 0, 0, 0, 1, 1]);
    }

    #[test]
    fn lost_machine_is_that_of_the_active_signer() {
        let names = vec!["signer-a-0".to_owned(), "signer-b-0".to_owned()];
        for (member, pod) in [("a", "signer-a-0"), ("b", "signer-b-0")] {
            let signed = [Signature { height: 1, epoch: 1, member: member.into() }];
            assert_eq!(Scenario::find("lost").unwrap().targets(names.clone(), &signed), [pod]);
        }
    }

    #[tokio::test]
    async fn invalid_command_returns_help() {
        let client = kube::Client::try_from(kube::Config::new("http://localhost".parse().unwrap())).unwrap();
        let machines = Machines::new(client, None, crate::machine::Addressing::Loopback, jiff::Timestamp::now());
        assert_eq!(command(&machines, "quit"), Typed::Quit);
        assert_eq!(command(&machines, "dance"), Typed::Answer(HELP.into()));
        assert_eq!(command(&machines, "hang x"), Typed::Answer("unknown node \"x\"; the nodes are ".into()));
    }
}
