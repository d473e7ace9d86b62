//! Presets for nodes: full nodes, sentries and validators of every family.

use mainstay_resources::{
    Family,
    policy::{PortName, Role},
};

use super::{
    DERIVES_WITHIN, Preset,
    pieces::{HOUR, MINUTE, ONE, REROUTE, Restarts, SECOND, describe_silence, rule, source},
    two_epochs,
};
use crate::{
    policy::{Condition, DutyLimits, Escalation, Limits, Rule, Source, SourceKind},
    signal::Signal,
};

/// What differs between families.
struct Numbers {
    sources: Vec<Source>,
    /// Blocks behind that cause a warning, and the origin of the number.
    lagging: (i64, &'static str),
    /// Blocks behind that cause an action, and the origin of the number.
    behind: (i64, &'static str),
    /// Fewest peers, and the origin of the number.
    peers: (i64, &'static str),
    /// Maximum finality lag, for how long it may be exceeded (milliseconds), and the origin of the numbers.
    finality: Option<(i64, u64, &'static str)>,
    least_grace: u64,
}

impl Numbers {
    /// On a fast chain, healthy nodes differ by more blocks than the family's numbers allow, because they are polled at
    /// different moments.
    fn widen(&mut self, family: Family, block_time: u64) {
        let blocks = |time: u64| (time / block_time.max(1)).cast_signed();
        for (number, time, origin) in [
            (&mut self.lagging, 10 * SECOND, "the blocks of two polling intervals, by the network's blockTime"),
            (&mut self.behind, 30 * SECOND, "30 s of blocks, by the network's blockTime"),
        ] {
            if blocks(time) > number.0 {
                *number = (blocks(time), origin);
            }
        }
        if family == Family::Other && block_time >= 2 * MINUTE {
            (self.lagging, self.behind) = ((1, "a block takes minutes"), (3, "a block takes minutes"));
        }
        // 6 s is the default of `blockTime`, which networks of Ethereum itself may have.
        if family == Family::EthereumExecution && block_time < 6 * SECOND {
            self.finality = Some((
                blocks(HOUR),
                10 * MINUTE,
                "an hour of blocks: a rollup is final when its batch on Ethereum is",
            ));
        }
    }
}

const STALLED: &str = "PANIC warns after 180 s without a new height; only while the network's head rises";
const FORKED: &str = "one sample at a final height is proof; a restart does not repair it";
const FATAL: &str = "exit codes and messages of the clients themselves; a restart repeats them";

pub(super) fn preset(family: Family, block_time: Option<u64>, role: Role) -> Preset {
    let mut numbers = numbers(family);
    if let Some(block_time) = block_time {
        numbers.widen(family, block_time);
    }
    let signs = role == Role::Validator;
    if signs && family == Family::CometBFT {
        numbers.peers = (2, "PANIC: a validator behind sentries is in danger with 1 peer");
    }
    let mut boldness = if signs { Restarts::SIGNS } else { Restarts::PLAIN };
    if family == Family::Solana {
        // Agave opens its RPC port only when its snapshot is loaded, often after more than 15 minutes (solana issue 23138).
        (boldness.warm_up, boldness.within) = (30 * MINUTE, 45 * MINUTE);
    }
    let lonely = rule("lonely", Signal::Peers, Condition::Below(numbers.peers.0 * ONE), 3 * MINUTE);
    let mut rules = vec![
        describe_silence(),
        (rule("stalled", Signal::Head, Condition::Stalled, 3 * MINUTE), STALLED),
        (
            rule("behind", Signal::HeadLag, Condition::Above(numbers.behind.0 * ONE), 3 * MINUTE)
                .clear(numbers.lagging.0 * ONE),
            numbers.behind.1,
        ),
        (
            rule("lagging", Signal::HeadLag, Condition::Above(numbers.lagging.0 * ONE), MINUTE)
                .clear(numbers.lagging.0 / 3 * ONE)
                .warning(),
            numbers.lagging.1,
        ),
        (lonely.warning(), numbers.peers.1),
        (rule("fatal", Signal::FatalExit, Condition::Above(0), 0).quarantine(), FATAL),
    ];
    rules.push((rule("forked", Signal::BlockHash, Condition::Diverged, 0).quarantine(), FORKED));
    if family == Family::CometBFT {
        rules.push((
            rule("corrupt", Signal::AppHash, Condition::Diverged, 0).quarantine(),
            "wrong Block.Header.AppHash: the node's own state is not the chain's",
        ));
    }
    if let Some((lag, hold, origin)) = numbers.finality {
        let unfinal = rule("unfinal", Signal::FinalityLag, Condition::Above(lag * ONE), hold);
        rules.push((unfinal.warning(), origin));
    }
    if matches!(family, Family::EthereumExecution | Family::EthereumConsensus) {
        let outdated = rule("outdated", Signal::Outdated, Condition::Above(0), 10 * MINUTE);
        rules.push((
            outdated.warning(),
            "the client will leave the chain at a fork that it does not know: upgrade it",
        ));
    }
    if matches!(family, Family::EthereumExecution | Family::Other) {
        let unwell = rule("unwell", Signal::ClientReady, Condition::Below(ONE), 5 * MINUTE);
        rules.push((unwell.warning(), "the client's own readiness check; it also fails during a sync"));
    }
    if signs {
        rules.extend(identity(family));
        rules.extend(signatures(family, block_time));
    }
    Preset {
        sources: numbers.sources,
        rules,
        // Validators serve no clients.
        escalation: Escalation { reroute: (!signs).then_some(REROUTE), ..boldness.escalation() },
        limits: Limits { duties: duties(family).filter(|_| signs), ..boldness.limits() },
        least_grace: numbers.least_grace,
    }
}

pub(super) const UNSIGNED_FOR: u64 = 48 * SECOND;

pub(super) fn describe_lost_duties() -> (Rule, &'static str) {
    (
        rule("inactive", Signal::DutiesLost, Condition::Above(0), MINUTE).quarantine(),
        "a restart could load keys that now sign elsewhere",
    )
}

pub(super) fn describe_lost_beacon_nodes() -> (Rule, &'static str) {
    (
        rule("disconnected", Signal::BeaconNodes, Condition::Below(ONE), 2 * MINUTE),
        "a validator may be without work for 2 min; a restart gives it no beacon node",
    )
}

/// Rules about the work of a validator.
fn signatures(family: Family, block_time: Option<u64>) -> Vec<(Rule, &'static str)> {
    let mut rules = Vec::new();
    if matches!(family, Family::CometBFT | Family::EthereumConsensus | Family::Solana) {
        rules.push(describe_lost_duties());
    }
    if family == Family::CometBFT {
        // The signature that ends a miss shows only in a later commit.
        let hold = UNSIGNED_FOR.max(3 * block_time.unwrap_or(0));
        rules.push((
            rule("unsigned", Signal::LastSignedAge, Condition::Above(15 * ONE), hold),
            "only blocks that it missed alone count; a compaction may take 45 s",
        ));
    }
    if family == Family::EthereumConsensus {
        let longest_pause = (two_epochs(block_time.unwrap_or(0)) / SECOND).cast_signed();
        rules.push((
            rule("unsigned", Signal::LastSignedAge, Condition::Above(longest_pause * ONE), 30 * SECOND),
            "two epochs: a key attests once in each, at a slot that is drawn anew",
        ));
        rules.push(describe_lost_beacon_nodes());
    }
    if family == Family::Solana {
        rules.push((
            rule("unsigned", Signal::LastSignedAge, Condition::Above(15 * ONE), 75 * SECOND),
            "90 s without a vote, well after it became delinquent: a restart takes many minutes",
        ));
    }
    rules
}

/// The gap is about as long as a start. That of Solana is the one that Agave's `exit` waits for.
fn duties(family: Family) -> Option<DutyLimits> {
    let (clear_for, wait_at_most) = match family {
        Family::CometBFT => (MINUTE, 2 * MINUTE),
        Family::EthereumConsensus => (3 * MINUTE, 6 * MINUTE),
        Family::Solana => (10 * MINUTE, 15 * MINUTE),
        Family::EthereumExecution | Family::Substrate | Family::Other => return None,
    };
    Some(DutyLimits { clear_for, wait_at_most })
}

/// For an Ethereum validator client, whose work shows only in its attestations.
pub(super) fn adapt_to_validator_client(preset: &mut Preset, has_head: bool) {
    if let Some(restart) = &mut preset.escalation.restart {
        // Its start, three epochs of waiting for doppelgangers, and two until its slot.
        restart.within = 40 * MINUTE;
    }
    let lonely = preset.rules.iter_mut().find(|(rule, _)| rule.signal == Signal::Peers);
    if let Some((rule, origin)) = lonely.filter(|_| !has_head) {
        (rule.condition, *origin) =
            (Condition::Below(ONE), "the peers of a validator client are its beacon nodes");
    }
}

/// For op-node, whose head rises without L1.
pub(super) fn rollup_rules() -> [(Rule, &'static str); 2] {
    let is_late = Condition::Above(DERIVES_WITHIN.cast_signed() * ONE);
    [
        (
            rule("disconnected", Signal::L1HeadAge, is_late, 2 * MINUTE),
            "five empty slots of Ethereum in a row are rare; a restart gives it no L1 node",
        ),
        (
            rule("underived", Signal::DerivationAge, is_late, 7 * MINUTE),
            "it reads every block of L1, and a repair has to begin within 10 min",
        ),
    ]
}

/// Rules about the validator's key, whichever machine signs with it: an operator is paged, and nothing is restarted.
fn identity(family: Family) -> Vec<(Rule, &'static str)> {
    let jailed = rule("jailed", Signal::Jailed, Condition::Above(0), 0).quarantine();
    let tombstoned = rule("tombstoned", Signal::Tombstoned, Condition::Above(0), 0).quarantine();
    match family {
        Family::CometBFT => vec![
            (
                rule("missing", Signal::MissedRatio, Condition::Above(ONE / 2), 0).clear(ONE / 4).quarantine(),
                "half of the misses that the chain itself allows in its window",
            ),
            (jailed, "x/slashing: fix the cause, then unjail manually"),
            (tombstoned, "x/slashing: the key can never sign again"),
        ],
        Family::EthereumConsensus => vec![(tombstoned, "slashed: no other signer may use the key")],
        Family::Solana => vec![(jailed, "delinquent: 128 slots without a vote, as getVoteAccounts counts")],
        Family::Other => {
            vec![(jailed, "a restart does not end it"), (tombstoned, "no other signer may use the key")]
        }
        Family::EthereumExecution | Family::Substrate => Vec::new(),
    }
}

fn numbers(family: Family) -> Numbers {
    let rpc = |kind| vec![source("rpc", kind)];
    let three_peers = (3, "Substrate's alert rules, proxyd and dshackle: fewer than 3");
    match family {
        Family::CometBFT => Numbers {
            sources: rpc(SourceKind::CometBft { port: PortName::Number(26657), rest: None }),
            lagging: (10, "common CometBFT alert rules"),
            behind: (30, "three minutes of blocks at 6 s"),
            peers: three_peers,
            finality: None,
            least_grace: 120,
        },
        Family::EthereumExecution => Numbers {
            sources: rpc(SourceKind::Execution(PortName::Number(8545))),
            lagging: (8, "proxyd's max_block_lag"),
            behind: (16, "eRPC's block lag"),
            peers: three_peers,
            finality: Some((128, 10 * MINUTE, "four epochs: beyond them the inactivity leak begins")),
            least_grace: 300,
        },
        Family::EthereumConsensus => Numbers {
            sources: vec![source("rpc", SourceKind::Consensus(PortName::Number(5052)))],
            lagging: (4, "empty slots are legal: 1 to 3 are noise"),
            behind: (32, "one epoch"),
            peers: (10, "EthMonitor: fewer than 10"),
            finality: Some((4, 10 * MINUTE, "MIN_EPOCHS_TO_INACTIVITY_PENALTY")),
            least_grace: 60,
        },
        Family::Substrate => Numbers {
            sources: rpc(SourceKind::Substrate(PortName::Number(9944))),
            lagging: (10, "polkadot's alert rules: best minus finalized and sync target beyond 10"),
            behind: (100, "ten minutes of blocks at 6 s"),
            peers: three_peers,
            finality: Some((10, 8 * MINUTE, "polkadot's alert rules: 10 blocks for 8 min")),
            least_grace: 60,
        },
        Family::Solana => Numbers {
            sources: rpc(SourceKind::Solana { port: PortName::Number(8899), vote_account: None }),
            lagging: (64, "half of the distance at which getHealth says behind"),
            behind: (128, "getHealth's own distance, and that of delinquency"),
            peers: three_peers,
            finality: Some((150, 5 * MINUTE, "the root trails the tip by 32 slots; 150 is a minute")),
            least_grace: 60,
        },
        Family::Other => Numbers {
            sources: Vec::new(),
            lagging: (10, "ten blocks"),
            behind: (30, "thirty blocks"),
            peers: three_peers,
            finality: None,
            least_grace: 30,
        },
    }
}
