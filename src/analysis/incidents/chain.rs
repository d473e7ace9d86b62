//! The incidents of a chain as a whole: a halt, a split, and an upgrade that is near.

use mainstay_core::{
    cause::describe_caution,
    facts::{NetworkSnapshot, OwnHalt},
    incident::make_id,
    signal::{Mono, Now, words::number},
};
use mainstay_resources::{
    Condition, IncidentStatus,
    reported::{Activity, Attention, ConditionType},
};

use super::conditions::describe_effect;

/// What the nodes of a network need at the height of an upgrade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpgradeCare {
    /// The height is near, and every node passes it without a person.
    Unattended,
    /// Mainstay switches nodes, and `UpgradeAtRisk` says what hinders that.
    Hindered,
    /// A person switches them, and is paged when the time has come.
    Manual,
}

impl UpgradeCare {
    /// Validators of other parties may take this long to switch (milliseconds).
    pub const LONGEST_HALT: i64 = 30 * 60_000;
}

struct Words {
    evidence: String,
    next: &'static str,
    attention: Attention,
    advice: &'static str,
}

/// One for each condition that is true, the most urgent first. `has_validators`: whether a policy watches any.
pub fn describe_chain(
    network: &NetworkSnapshot,
    conditions: &[Condition],
    (care, has_validators): (UpgradeCare, bool),
    now: Now,
) -> Vec<IncidentStatus> {
    use ConditionType::{ChainStalled, Diverged, UpgradeAtRisk, Upgrading};
    let time_of = |at: Mono| now.wall_of(at).to_time();
    let due_at =
        network.next_upgrade(now.wall).filter(|(_, left)| *left > 0).map(|(_, left)| time_of(now.mono.plus(left)));
    let describe = |kind: ConditionType| {
        let condition = kind.find_true(conditions)?;
        let evidence = condition.message.clone();
        let words = match kind {
            ChainStalled => {
                let lasted = now.wall.0 - condition.last_transition_time.0.as_millisecond();
                explain_stall(
                    network,
                    care == UpgradeCare::Unattended && lasted < UpgradeCare::LONGEST_HALT,
                    has_validators,
                )
            }
            Diverged => explain_split(evidence, network.split.as_ref().is_some_and(|split| split.decided)),
            UpgradeAtRisk if due_at.is_none() => Words {
                evidence,
                next: "nothing: these nodes lack the new release, and a restart will not help them",
                attention: Attention::Now,
                advice: "make the change that the cause names",
            },
            UpgradeAtRisk => Words {
                evidence,
                next: "these nodes stop at the upgrade, and a restart will not help them",
                attention: Attention::Now,
                advice: "make the change that the cause names, before the upgrade",
            },
            _ => explain_upgrade(evidence, care),
        };
        let stalled_since = network.stalled_since.filter(|_| kind == ChainStalled);
        let effect =
            if kind == Upgrading && due_at.is_none() { "is being upgraded" } else { describe_effect(kind) };
        let height = network
            .head
            .filter(|_| kind == ChainStalled)
            .map(|head| format!(" at height {}", number(head.height)));
        let own_halt = network.own_halt.as_ref().filter(|_| kind == ChainStalled);
        let culprits = own_halt.map_or_default(|halt| format!(" without {}", halt.pods.join(", ")));
        // The announcement of a chain's restart often says to reset the data. A validator may be declared as a full node.
        let may_replace_data = kind == Diverged
            || (kind == ChainStalled && has_validators && own_halt.is_none_or(|halt| !halt.is_sequencer));
        let advice = if may_replace_data && words.attention != Attention::None {
            format!("{}; on a validator, {}", words.advice, describe_caution(network.plan.family))
        } else {
            words.advice.to_owned()
        };
        Some(IncidentStatus {
            id: make_id(&network.plan.uid, kind.name(), condition.last_transition_time.0.as_second()),
            effect: format!("network {} {}{}{culprits}", network.plan.name, effect, height.unwrap_or_default()),
            since: Some(stalled_since.map_or_else(|| condition.last_transition_time.clone(), time_of)),
            condition: kind.name().into(),
            cause_message: words.evidence,
            activity: if words.attention == Attention::None { Activity::Waiting } else { Activity::None }
                .name()
                .into(),
            next: words.next.into(),
            next_at: due_at.clone().filter(|_| matches!(kind, UpgradeAtRisk | Upgrading)),
            attention: words.attention.name().into(),
            advice,
            ..IncidentStatus::default()
        })
    };
    [UpgradeAtRisk, ChainStalled, Diverged, Upgrading].into_iter().filter_map(describe).collect()
}

/// A halt that is over, except for these pods. `None` without any.
pub fn describe_rest_of_halt(
    network: &NetworkSnapshot,
    (since, can_wait): (jiff::Timestamp, bool),
    pods: &[String],
) -> Option<IncidentStatus> {
    let (plan, kind) = (&network.plan, ConditionType::ChainStalled.name());
    let more = if pods.len() > 1 { format!(" and {} more", pods.len() - 1) } else { String::new() };
    Some(IncidentStatus {
        effect: format!("network {} goes on without {}{more}", plan.name, pods.first()?),
        cause_message: "the chain has halted at a slow block, which these silent pods may still execute".into(),
        next: "a restart, once they have had four times as long for that block as the network".into(),
        advice: "read their logs, and delete a pod only if it is stuck: a restart begins that block again".into(),
        id: make_id(&plan.uid, kind, since.as_second()),
        since: Some(mainstay_resources::Time(since)),
        condition: kind.into(),
        activity: Activity::None.name().into(),
        attention: if can_wait { Attention::Later } else { Attention::Now }.name().into(),
        ..IncidentStatus::default()
    })
}

fn explain_stall(network: &NetworkSnapshot, is_planned: bool, has_validators: bool) -> Words {
    if let Some(OwnHalt { pods, is_sequencer, is_stopped, failing_need }) = &network.own_halt {
        let pods = pods.join(", ");
        let (evidence, advice) = if *is_stopped {
            (
                format!("its sequencer is stopped: {pods} says that it is not active"),
                "unless that is intended, and if no other sequencer is active, call admin_startSequencer",
            )
        } else if let Some(need) = failing_need.as_ref().filter(|_| *is_sequencer) {
            (format!("its sequencer {pods} makes no blocks: {need}"), "repair the pod that the sequencer needs")
        } else if *is_sequencer {
            (
                format!("its sequencer {pods} makes no blocks"),
                "read the log of the sequencer, and check whether it was stopped: admin_sequencerActive",
            )
        } else {
            (
                format!("it cannot go on without the voting power of {pods}, which does not sign"),
                "repair that validator; start no second one with its key",
            )
        };
        return Words {
            evidence,
            next: if *is_stopped {
                "that pod gets one restart only under op-conductor, or with onlySequencer in its policy"
            } else {
                "that pod gets one restart if it hangs or stands and its policy allows it; no other node does"
            },
            attention: Attention::Now,
            advice,
        };
    }
    let confirming = network.references.iter().filter(|(_, head)| head.is_ok()).count();
    let next = "nothing: no node is restarted while the chain stands, as that would not help";
    let (evidence, attention, advice) = if is_planned {
        let evidence = "it has halted for its upgrade, and goes on when most validators run the new release";
        (evidence.to_owned(), Attention::None, "nothing: you are paged if the halt lasts for 30 min")
    } else if network.lacks_peers {
        let evidence = "your nodes have no peers, so the chain may go on without them";
        (evidence.to_owned(), Attention::Now, "check their seeds, their persistent peers and the firewall")
    } else if network.has_disputed_state {
        let evidence = "the chain has halted, and your nodes and the references disagree about the state after its last block";
        (
            evidence.to_owned(),
            Attention::Now,
            "follow the announcements of the chain; keep the signing state if you restore data",
        )
    } else if confirming == 0 {
        let evidence =
            "your nodes get no new block; no reference shows whether the chain has halted, or they are stuck";
        (evidence.to_owned(), Attention::Now, "compare their height with a public node's")
    } else {
        let evidence = format!(
            "the chain itself has halted: with {confirming} of {} references answering, most nodes stand at this height",
            network.references.len()
        );
        if has_validators {
            (
                evidence,
                Attention::Now,
                "follow the announcements of the chain: its restart may need your validator",
            )
        } else {
            (
                evidence,
                Attention::Later,
                "follow the announcements of the chain; your nodes may need a new release",
            )
        }
    };
    Words { evidence, next, attention, advice }
}

fn explain_split(evidence: String, has_majority: bool) -> Words {
    let advice =
        "compare that block with a public node's, and roll back or restore the nodes that have the wrong one";
    if has_majority {
        Words {
            evidence,
            next: "nothing: the nodes of the minority are not restarted",
            attention: Attention::Later,
            advice,
        }
    } else {
        Words {
            evidence,
            next: "nothing: no node is restarted until you decide",
            attention: Attention::Now,
            advice,
        }
    }
}

fn explain_upgrade(evidence: String, care: UpgradeCare) -> Words {
    let next = "the nodes switch to the new release when they stop at that height";
    match care {
        UpgradeCare::Unattended => Words {
            evidence,
            next,
            attention: Attention::None,
            advice: "nothing: you are paged if a node does not pass it",
        },
        UpgradeCare::Hindered => {
            Words { evidence, next, attention: Attention::Now, advice: "prepare the nodes that will not pass it" }
        }
        UpgradeCare::Manual => Words {
            evidence,
            next: "the nodes stop at that height, and Mainstay may not switch them",
            attention: Attention::Now,
            advice: "install the new release on each node when it has stopped",
        },
    }
}
