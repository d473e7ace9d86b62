//! Says of each field of the judgement's state how the next process gets it. A new field fails until it is listed here.

use std::{collections::BTreeSet, fs};

use mainstay_test_support::repository;

struct State {
    /// Below `src/core`.
    file: &'static str,
    name: &'static str,
    /// In the status of a policy or a network.
    stored: &'static str,
    /// From the objects of the cluster and the next polls.
    derived: &'static str,
    /// Structs with an entry of their own.
    parts: &'static str,
    /// Fields that are neither stored nor derived, and why losing them is harmless.
    lost: &'static [(&'static str, &'static str)],
}

const NONE: State = State { file: "", name: "", stored: "", derived: "", parts: "", lost: &[] };
const ONLY_TIMING: &str = "it only says when work is due, and a new process does all work at once";

const STATES: &[State] = &[
    State {
        file: "fleet/mod.rs",
        name: "Fleet",
        derived: "excluded selecting standbys proxied group_members memory granted",
        parts: "networks policies",
        lost: &[
            ("urgent_policies", ONLY_TIMING),
            ("pauses", "the halt and its height are stored, and a silent node then gets progress.within"),
            ("labelled_workloads", "without it a new pod gets its label only when it is healthy"),
        ],
        ..NONE
    },
    State {
        file: "fleet/mod.rs",
        name: "NetworkEntry",
        derived: "plan",
        parts: "chain",
        lost: &[(
            "own_halt",
            "it is found again from the stored halt and the stored keys; until then nothing is restarted",
        )],
        ..NONE
    },
    State {
        file: "fleet/mod.rs",
        name: "PolicyEntry",
        stored: "watched_since unwatched_since expected_duties idle_clients between_pods signers memory_kills records former_releases late_packet",
        derived: "policy voting only_follows since is_resumed head pods confirmed_at proposals templates",
        parts: "answers targets history signatures",
        lost: &[
            ("polled_sources", "the search for a port begins again, and a port that it has found is stored"),
            (
                "sizes",
                "pods that a wider selector has added are no longer new, but each still has its own warm-up",
            ),
            (
                "liveness",
                "no epoch counts as missed until a whole one was watched; the client's own counter is stored",
            ),
            (
                "voting_powers",
                "without them no pod is blamed for a halt, so the halt is paged and nothing is restarted",
            ),
        ],
    },
    State {
        file: "fleet/mod.rs",
        name: "SlotHistory",
        stored: "health",
        lost: &[("changes", "only the dashboard shows them")],
        ..NONE
    },
    State {
        file: "fleet/mod.rs",
        name: "TargetEntry",
        stored: "known_since has_worked_before had_recent_block resumed_ages only_suspected inherited_refusal \
                 former_release healthy_at start",
        derived: "pod slot first_seen first_head need_fails has_slashing_protection inspection run disk_full_in voter rivals is_shared remembers",
        parts: "state answers",
        lost: &[
            ("doubted_until", "the other process of Mainstay is asked again before a step"),
            ("chain_has_risen", "a step waits for the next block"),
            ("optimism", "a beacon node is in doubt again after the same pause; its breach of a rule is stored"),
            ("unexecuted", "the next polls of both clients show the block again"),
            ("due", ONLY_TIMING),
        ],
    },
    State {
        file: "fleet/answers.rs",
        name: "Answers",
        stored: "last saw_start closed_at",
        derived: "first is_resumed timed_out_at",
        lost: &[
            (
                "silence hung_since erred_at",
                "they name the cause, which the stored outage has; the history has the lost time",
            ),
            ("longest_silence", "without it, a process that pauses again gets at most one restart more"),
        ],
        ..NONE
    },
    State {
        file: "fleet/answers.rs",
        name: "PolicyAnswers",
        stored: "last ever",
        lost: &[("reconnected_at", "it excuses polls from within a partition, and a new process has none")],
        ..NONE
    },
    State {
        file: "fleet/signatures.rs",
        name: "Signatures",
        stored: "keys",
        derived: "newest group pulse",
        lost: &[
            ("usual_absence", "each key stores how many others were absent at its last signature"),
            ("term_began", "the misses of a new signer count from a later block, which only delays"),
            ("term_seen_at", "a rollout counts its soak from the stored switch, or else anew, which only delays"),
        ],
        ..NONE
    },
    State {
        file: "health/target.rs",
        name: "TargetState",
        derived: "missing_work health evaluated_at has_fresh_head",
        parts: "work rules",
        lost: &[(
            "latest_values",
            "heads and ages are stored; a rate or a forecast is unknown until it has samples again",
        )],
        ..NONE
    },
    State {
        file: "health/work.rs",
        name: "Work",
        stored: "history sequencing",
        derived: "verdict short_waits role is_starting synced_at serves_clients is_validator has_own_head_rules",
        lost: &[("late_since", "the stored history has the stall from the moment at which it was noted")],
        ..NONE
    },
    State {
        file: "health/rule.rs",
        name: "RuleState",
        derived: "of_policy rule course serving evidence evidence_at arrival",
        parts: "hold",
        lost: &[("mark", "a value that stands is seen to stand again after a block; the breach is stored")],
        ..NONE
    },
    State {
        file: "health/hold.rs",
        name: "Hold",
        stored: "phase resumed",
        derived: "rule_match turned_at run_since only_measures",
        lost: &[("window", "a rule that counts samples counts them again, which only delays")],
        ..NONE
    },
    State {
        file: "chain/namespaces.rs",
        name: "Chain",
        derived: "shown polled",
        parts: "outside namespaces",
        ..NONE
    },
    State {
        file: "chain/network.rs",
        name: "NamespaceChain",
        stored: "halt upgrades resumed_head had_stalled_node paused_at",
        derived: "id family block_time is_irregular final_after stalled_after reference_stale_after references own \
                  partners blocks left refreshed_at ballot witnesses head split fork next_fork unverified_head \
                  peer_claim peers_head stands_unconfirmed is_pausing",
        lost: &[
            ("whole", "the last head and its time are stored; until the next block, no node has fallen behind"),
            ("measured", "the declared block time holds for the first blocks"),
            ("former_fork", "it only names the cause of a node that stands at a fork"),
            ("last_own_head", "each pod stores whether its last answer had a recent block"),
        ],
        ..NONE
    },
    State {
        file: "incident/mod.rs",
        name: "Outages",
        stored: "idle_since empty_since has_worked had_pods shared",
        derived: "shared_pages neighbours standbys working failing pages chain_alert observed_at unpaged",
        parts: "replicas",
        lost: &[("chain_alert_at", "each outage stores when the alert of the network last covered it")],
    },
    State {
        file: "incident/replica.rs",
        name: "Outage",
        stored: "incident since fault_since pod diagnosis page covered_at state state_since is_unreliable \
                 initialised_at repetition",
        derived: "current effect quote gets_requests has_lost_enough crashes_in_vain progresses silent_on was_repaired is_resumed last_seen_run",
        lost: &[
            ("current_since", "a better cause replaces the stored one half a minute later"),
            ("absent_since", "the workload of a missing pod is read half a minute later"),
        ],
        ..NONE
    },
];

fn list_fields(file: &str, name: &str) -> BTreeSet<String> {
    let source = fs::read_to_string(repository(&format!("src/core/{file}"))).expect("a source file");
    let (_, rest) =
        source.split_once(&format!("struct {name} {{\n")).unwrap_or_else(|| panic!("{file} has no {name}"));
    let lines =
        rest.lines().take_while(|line| *line != "}").filter(|line| !line.trim_start().starts_with(['/', '#']));
    lines.filter_map(|line| Some(line.split_once(": ")?.0.rsplit(' ').next()?.to_owned())).collect()
}

#[test]
fn every_field_is_stored_or_derived_or_has_a_reason_why_losing_it_is_harmless() {
    for State { file, name, stored, derived, parts, lost } in STATES {
        let groups = [stored, derived, parts].into_iter().chain(lost.iter().map(|(fields, _)| fields));
        let listed: BTreeSet<_> = groups.flat_map(|fields| fields.split_whitespace().map(String::from)).collect();
        let fields = list_fields(file, name);
        let differing: Vec<_> = fields.symmetric_difference(&listed).collect();
        assert!(differing.is_empty(), "{name} in {file}: store these fields, and list them here: {differing:?}");
    }
}
