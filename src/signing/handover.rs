//! How the next signing term of a group will end.

use mainstay_resources::{Duration, FailoverGroupSpec, Way};

use super::{HandOver, LONGEST, LaunchedSigner, SHORTEST, Timing};

/// What the `handover` of a group says; else what is wrong with it.
pub fn of(group: &FailoverGroupSpec) -> Result<HandOver, String> {
    match group.handover.way() {
        Some(Way::Gate) => Ok(HandOver::Gate),
        Some(Way::Label(_)) => Ok(HandOver::Label),
        Some(Way::Job(_)) => Ok(HandOver::Job),
        Some(Way::Launcher(launcher)) => held(
            LaunchedSigner::Command,
            "launcher",
            launcher.hold,
            ", so that two requests of a launcher may fail and its command can still stop",
        ),
        Some(Way::Keymanager(keys)) => held(LaunchedSigner::Key, "keymanager", keys.hold, ""),
        Some(Way::SolanaIdentity(identity)) => held(LaunchedSigner::Identity, "solanaIdentity", identity.hold, ""),
        None => Err("handover needs exactly one kind".into()),
    }
}

fn held(what: LaunchedSigner, whose: &str, hold: Duration, why: &str) -> Result<HandOver, String> {
    Timing::of(hold.as_millis()).map(|timing| HandOver::Launcher(what, timing)).ok_or_else(|| {
        let (least, most) = (SHORTEST / 1_000, LONGEST / 1_000);
        format!("handover.{whose}.hold is {hold}: write {least} s or more{why}, and {most} s or less")
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{Activation, Epoch, Event, Height, Phase, Pod, Proof, Record, Term, step};
    use mainstay_resources::{GateHandover, Handover, LauncherHandover, Standby};

    fn group(handover: &serde_json::Value) -> FailoverGroupSpec {
        let spec = json!({"network": "hub", "identity": "hub-1.k", "members": [], "handover": handover});
        serde_json::from_value(spec).unwrap()
    }

    #[test]
    fn handover_has_exactly_one_kind() {
        let begun = Record::adopted(Epoch(1), Activation(2), Height(3));
        let (label, job) = (json!({"label": {"service": "s"}}), json!({"job": {"cronJob": "c"}}));
        assert_eq!(of(&group(&label)).unwrap(), HandOver::Label);
        assert_eq!(of(&group(&job)).unwrap(), HandOver::Job);
        assert_eq!(of(&group(&json!({"gate": {}}))).unwrap(), HandOver::Gate);
        let keys = of(&group(&json!({"keymanager": {}}))).unwrap();
        let HandOver::Launcher(_, timing) = keys else { panic!("{keys:?}") };
        assert_eq!(timing.hold, 300_000);
        for odd in [
            json!({}),
            json!({"label": {"service": "s"}, "job": {"cronJob": "c"}}),
            json!({"gate": {}, "label": {"service": "s"}}),
            json!({"gate": {}, "keymanager": {}}),
            json!({"keymanager": {"hold": "5s"}}),
            json!({"keymanager": {}, "solanaIdentity": {}}),
            json!({"solanaIdentity": {"hold": "5s"}}),
        ] {
            assert!(of(&group(&odd)).is_err(), "{odd}");
        }
        let ended = Record { term: Term { epoch: Epoch(2), ..begun.term }, ..begun.clone() };
        assert!(begun.leads_to(HandOver::Label) && !ended.leads_to(HandOver::Label));
    }

    /// What was signed is stored in the client, its slashing protection or its tower, where no other kind of handover looks.
    #[test]
    fn another_kind_of_handover_needs_an_adoption() {
        let ways = ["launcher", "keymanager", "solanaIdentity"].map(|way| group(&json!({way: {}})));
        for (which, group) in ways.iter().enumerate() {
            let pod = Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() };
            let offered =
                Event::Offered { pod: pod.into(), activation: Activation(3), hand_over: of(group).unwrap() };
            let mut ended = step(&Record::adopted(Epoch(1), Activation(2), Height(3)), offered);
            ended.phase = Phase::Fenced(Proof::SignerRefuses);
            let adopted = Event::Adopted { above: Epoch(2), floor: Height(9), activation: Activation(4) };
            let adopted = step(&ended, adopted);
            for (other, next) in ways.iter().enumerate() {
                let next = of(next).unwrap();
                assert_eq!(ended.leads_to(next), which == other);
                assert!(adopted.leads_to(next));
            }
        }
    }

    fn holds(gate: bool, hold: Option<u64>) -> FailoverGroupSpec {
        let handover = Handover {
            gate: gate.then_some(GateHandover {}),
            launcher: hold.map(|secs| LauncherHandover { hold: Duration::from_secs(secs) }),
            ..Handover::default()
        };
        FailoverGroupSpec {
            network: "n".into(),
            identity: "n.k".into(),
            members: Vec::new(),
            handover,
            standby: Standby::default(),
            automatic: false,
            notify: Vec::new(),
        }
    }

    #[test]
    fn hold_outside_of_its_limits_is_refused_with_the_limits() {
        assert_eq!(of(&holds(true, None)).unwrap(), HandOver::Gate);
        let HandOver::Launcher(_, timing) = of(&holds(false, Some(30))).unwrap() else { panic!("no launcher") };
        assert_eq!(timing.hold, 30_000);
        for short in [holds(false, Some(19)), holds(false, Some(601))] {
            let said = of(&short).unwrap_err();
            assert!(said.contains("20 s or more") && said.contains("600 s or less"), "{said}");
        }
        assert!(of(&holds(true, Some(30))).is_err() && of(&holds(false, None)).is_err());
    }
}
