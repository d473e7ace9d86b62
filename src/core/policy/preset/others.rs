//! Presets for roles other than nodes: signers, relayers, oracles.

use mainstay_resources::{
    Family,
    policy::{Exporter, PortName},
};

use super::{
    Preset,
    pieces::{HOUR, MINUTE, ONE, Restarts, SECOND, describe_silence, rule, scrape, source},
};
use crate::{
    policy::{Condition, Rule, SourceKind},
    signal::Signal,
};

const DAY_SECONDS: i64 = 86_400;

/// A signer: Web3Signer for Ethereum; elsewhere the policy names the source.
pub(super) fn signer(family: Family) -> Preset {
    let sources = match family {
        Family::EthereumConsensus => {
            vec![source("api", SourceKind::Web3Signer(PortName::Number(9000)))]
        }
        _ => Vec::new(),
    };
    Preset {
        sources,
        rules: vec![
            describe_silence(),
            (
                rule("mute", Signal::SignerAnswers, Condition::Below(ONE), 3 * MINUTE).quarantine(),
                "its own health check fails, such as its slashing database: a restart may make that worse",
            ),
            (
                rule("fatal", Signal::FatalExit, Condition::Above(0), 0).quarantine(),
                "a refusal to sign is intended: a restart does not help",
            ),
        ],
        escalation: Restarts::SIGNS.escalation(),
        limits: Restarts::SIGNS.limits(),
        least_grace: 60,
    }
}

fn describe_low_funds() -> (Rule, &'static str) {
    let poor = rule("poor", Signal::WalletRunway, Condition::Below(DAY_SECONDS * ONE), HOUR);
    (poor.quarantine(), "fees for less than a day: fund the wallet, a restart does not help")
}

/// A relayer: Hermes between `CometBFT` chains, a Hyperlane agent elsewhere.
pub(super) fn relayer(family: Family) -> Preset {
    let hermes = family == Family::CometBFT;
    let metrics = if hermes {
        scrape(3001, "/metrics", Exporter::Hermes)
    } else {
        scrape(9090, "/metrics", Exporter::Hyperlane)
    };
    let boldness = Restarts { cooldown: 10 * MINUTE, warm_up: 3 * MINUTE, ..Restarts::PLAIN };
    let mut rules = vec![
        describe_silence(),
        (
            rule("deaf", Signal::RelayEventsAge, Condition::Above(300 * ONE), 0).clear(60 * ONE),
            "a websocket that went silent (hermes pull request 4428); only while the network's head rises",
        ),
        (
            rule("behind", Signal::RelayLag, Condition::Above(if hermes { 40 } else { 180 } * ONE), 5 * MINUTE),
            "references are polled at least every 30 s, and Hyperlane renews its heights only once a minute",
        ),
        (
            rule("backlog", Signal::RelayBacklogAge, Condition::Above(900 * ONE), 0).clear(300 * ONE).warning(),
            "packets have waited for 15 min; Hyperlane's own alert uses 40",
        ),
        describe_low_funds(),
        (
            rule("expiring", Signal::ClientExpiry, Condition::Below(DAY_SECONDS * ONE), 0).quarantine(),
            "a light client that expires can only be revived by governance",
        ),
        (
            rule("fatal", Signal::FatalExit, Condition::Above(0), 0).quarantine(),
            "exit codes and messages of the software itself",
        ),
    ];
    if hermes {
        // Hermes clears its packets when it starts. Hyperlane's queue also holds messages that can never be delivered.
        rules.push((
            rule("undelivered", Signal::RelayBacklogAge, Condition::Above(45 * ONE), 8 * MINUTE),
            "a packet takes a few blocks, and a repair has to begin within 10 min",
        ));
        rules.push((
            rule("idle", Signal::RelayWorkers, Condition::Below(ONE), 5 * MINUTE).warning(),
            "Hermes' guide: no relaying without packet workers; it also has none before the first packet",
        ));
    }
    Preset {
        sources: vec![metrics],
        rules,
        escalation: boldness.escalation(),
        limits: boldness.limits(),
        least_grace: 30,
    }
}

/// The chains show whether packets wait, so a relayer without workers is only idle.
pub(super) fn adapt_to_ibc(preset: &mut Preset) {
    preset.rules.retain(|(rule, _)| !["preset/idle", "preset/expiring"].contains(&rule.name.as_str()));
    preset.rules.extend([
        (
            rule("empty", Signal::WalletRunway, Condition::Below(ONE), 20 * SECOND).quarantine(),
            "less than the fee of one transaction: fund the account, a restart does not help",
        ),
        (
            rule("expiring", Signal::TrustingPeriodUsed, Condition::Above(ONE * 3 / 4), 0).quarantine(),
            "relayers update a light client after at most two thirds; only governance revives an expired one",
        ),
    ]);
}

/// An oracle: a Chainlink node on EVM chains, a Pyth price pusher elsewhere. Its published values are observed by a `feed`
/// source that the policy adds.
pub(super) fn oracle(family: Family) -> Preset {
    let sources = match family {
        Family::EthereumExecution => vec![source("health", SourceKind::Chainlink(PortName::Number(6688)))],
        _ => vec![scrape(9090, "/metrics", Exporter::Pyth)],
    };
    let boldness = Restarts { cooldown: 30 * MINUTE, hourly: 1, warm_up: 3 * MINUTE, ..Restarts::PLAIN };
    Preset {
        sources,
        rules: vec![
            describe_silence(),
            (
                rule("behind", Signal::RelayLag, Condition::Above(60 * ONE), 3 * MINUTE),
                "it lacks the blocks of a minute; Chainlink turns to its next RPC node after 3 min without a head",
            ),
            (
                rule("overdue", Signal::FeedOverdue, Condition::Above(ONE * 11 / 10), 5 * MINUTE).clear(ONE),
                "the feed's own heartbeat plus 10 %",
            ),
            (
                rule("unwell", crate::policy::FAILING_CHECKS, Condition::Above(0), 5 * MINUTE).warning(),
                "Chainlink's developers offer no liveness check, so this only warns",
            ),
            describe_low_funds(),
            (
                rule("fatal", Signal::FatalExit, Condition::Above(0), 30 * SECOND).quarantine(),
                "exit codes and messages of the software itself",
            ),
        ],
        escalation: boldness.escalation(),
        limits: boldness.limits(),
        least_grace: 60,
    }
}
