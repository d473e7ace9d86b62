//! Signals and their values in plain words, for people who do not know the names in manifests.

use super::{Signal, Unit, Value};

const ONE: i64 = 1_000_000;

/// The heading of a signal, and a sentence about its value, which replaces `{}`. A flag has the sentences for 1 and for 0,
/// with a `|` between them.
const fn find_words(signal: Signal) -> Option<(&'static str, &'static str)> {
    use Signal as S;
    Some(match signal {
        S::Reachable => ("Answers", "it answers|its port does not answer"),
        S::RpcLatency => ("Response time", "it takes {} to answer"),
        S::Ready => ("Pod ready", "its pod is ready|its pod is not ready"),
        S::Restarts => ("Container restarts", "the restarts of its containers are at {}"),
        S::WaitingReason => ("Container waits for", "a container waits: {}"),
        S::LastExit => ("Last exit", "a container ended: {}"),
        S::FatalExit => ("Fatal exit", "its container ended with a fatal error|it has had no fatal error"),
        S::Head => ("Head", "its head is at {}"),
        S::HeadAge => ("Time without a new block", "it has had no new block for {}"),
        S::HeadLag => ("Blocks behind", "it is {} behind the network"),
        S::BlockTimeSkew => ("Age of the newest block", "its newest block is {} old"),
        S::BlockHash => ("Block hash", "its block hash is {}"),
        S::AppHash => ("Application hash", "its application hash is {}"),
        S::Finalized => ("Finalized block", "its last finalized block is {}"),
        S::FinalityLag => ("Finality behind", "its finality is {} behind"),
        S::Syncing => ("Syncing", "it reports that it is catching up|it reports that it has caught up"),
        S::SyncRate => ("Blocks gained", "it gains blocks at {}"),
        S::Peers => ("Peers", "its number of peers is {}"),
        S::Round => ("Consensus round", "its consensus is in round {}"),
        S::RoundAge => ("Time in the consensus step", "its consensus has stood still for {}"),
        S::BlockInterval => ("Time between blocks", "its blocks are {} apart"),
        S::TxThroughput => ("Transactions", "its blocks have transactions at {}"),
        S::GasThroughput => ("Gas", "its blocks use gas at {}"),
        S::GasUtilisation => ("Gas limit used", "its newest block uses {} of the gas limit"),
        S::Mempool => ("Pending transactions", "its number of pending transactions is {}"),
        S::MissedBlocks => ("Missed blocks", "its number of missed blocks is {}"),
        S::MissedRatio => ("Allowed misses used", "it has used {} of the misses that lead to jail"),
        S::Signing => ("In the active set", "its key is in the active set|its key is not in the active set"),
        S::Jailed => ("Jailed", "its validator is jailed or delinquent|its validator is not jailed"),
        S::Tombstoned => ("Tombstoned", "its key was punished for a double signature|its key is not tombstoned"),
        S::DutiesLost => ("Duties lost", "it has signed before, and has lost its duties|it has lost no duties"),
        S::SignerAnswers => ("Signer answers", "its signer answers|its signer does not answer"),
        S::LastSignedAge => ("Time without a signature", "it has not signed for {}"),
        S::DiskUsedRatio => ("Disk used", "its disk is {} full"),
        S::MemoryUsedRatio => ("Memory used", "it uses {} of its memory"),
        S::ClockOffset => ("Clock offset", "the clock of its machine is wrong by {}"),
        S::RelayBacklog => ("Waiting packets", "its number of waiting packets is {}"),
        S::RelayBacklogAge => ("Wait of the oldest packet", "its oldest packet has waited for {}"),
        S::RelayEventsAge => ("Time without an event", "it has had no event for {}"),
        S::RelayWorkers => ("Packet workers", "its number of packet workers is {}"),
        S::ClientExpiry => ("Light client expires in", "a light client expires in {}"),
        S::TrustingPeriodUsed => ("Trusting period used", "a light client has used {} of its trusting period"),
        S::WalletBalance => ("Wallet balance", "its wallet has {}"),
        S::WalletRunway => ("Wallet lasts for", "its wallet lasts for {}"),
        S::FeedAge => ("Age of the feed", "its feed was last updated {} ago"),
        S::FeedOverdue => ("Heartbeat used", "the age of its feed is {} of the heartbeat"),
        S::SyncRemaining => ("Time to catch up", "it needs {} to catch up"),
        S::ClientReady => ("Readiness check", "its own readiness check passes|its own readiness check fails"),
        S::ExecutionOffline => {
            ("Execution client offline", "its execution client is offline|its execution client is online")
        }
        S::ScheduledFork => ("Last known fork", "the last fork that it knows is at Unix time {}"),
        S::Outdated => ("Release outdated", "its release does not know the next fork|it knows the next fork"),
        S::BeaconNodes => ("Beacon nodes", "its number of synced beacon nodes is {}"),
        S::RelayLag => ("Time behind a chain", "it is {} behind the head"),
        S::L1HeadAge => ("Age of the newest L1 block", "the newest L1 block that it knows is {} old"),
        S::DerivationAge => ("Time without derivation", "it has derived nothing from L1 for {}"),
        S::Custom(_) => return None,
    })
}

impl Signal {
    /// Such as `Blocks behind`. A policy's own signal has the name that its user gave it.
    pub fn heading(&self) -> &str {
        find_words(*self).map_or_else(|| self.name(), |(heading, _)| heading)
    }

    /// Such as `it is 31 blocks behind the network`.
    pub fn describe(self, value: &Value) -> String {
        let amount = self.format(value);
        match find_words(self).map(|(_, sentence)| (sentence, sentence.split_once('|'))) {
            None => format!("{} is {amount}", self.name()),
            Some((_, Some((yes, no)))) => if value.micros() == Some(0) { no } else { yes }.to_owned(),
            Some((sentence, None)) => sentence.replace("{}", &amount),
        }
    }

    /// A value with its unit, rounded for reading.
    pub fn format(self, value: &Value) -> String {
        let Some(micros) = value.micros() else { return value.to_string() };
        let (sign, size) = (if micros < 0 { "-" } else { "" }, u64::try_from(micros.abs()).unwrap_or(u64::MAX));
        let amount = match self.unit() {
            Unit::Flag => return if micros == 0 { "no" } else { "yes" }.to_owned(),
            Unit::Seconds if size < 1_000 => "0 s".to_owned(),
            Unit::Seconds if (1_000_000..10_000_000).contains(&size) => format!("{} s", decimal(size)),
            Unit::Seconds => span(size / 1_000),
            Unit::Ratio => format!("{} %", decimal(size.saturating_mul(100))),
            // In epochs on a beacon chain.
            Unit::Blocks if self == Self::FinalityLag => decimal(size),
            Unit::Blocks if micros.abs() == ONE.into() => "1 block".to_owned(),
            Unit::Blocks => format!("{} blocks", decimal(size)),
            Unit::PerSecond => format!("{}/s", decimal(size)),
            Unit::Coins => format!("{} coins", decimal(size)),
            Unit::Number => return value.to_string(),
            Unit::Count | Unit::Height | Unit::Text => match value {
                Value::Whole(whole) => number(*whole),
                _ => decimal(size),
            },
        };
        format!("{sign}{amount}")
    }
}

/// A duration in milliseconds, in a unit that suits its length.
pub fn span(millis: u64) -> String {
    const MINUTE: u64 = 60_000;
    const HOUR: u64 = 60 * MINUTE;
    match millis {
        0..1_000 => format!("{millis} ms"),
        1_000..120_000 => format!("{} s", millis / 1000),
        120_000..7_200_000 => format!("{} min", millis / MINUTE),
        _ => format!("{} h", millis / HOUR),
    }
}

/// `21,440,118`.
pub fn number(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Millionths with three significant digits, and all that come before the point.
fn decimal(micros: u64) -> String {
    let digits = micros.checked_ilog10().unwrap_or(0) + 1;
    let unit = 10_u64.pow(digits.saturating_sub(3).min(6));
    let rounded = micros.saturating_add(unit / 2) / unit * unit;
    let fraction = format!(".{:06}", rounded % 1_000_000);
    number(rounded / 1_000_000) + fraction.trim_end_matches('0').trim_end_matches('.')
}

#[cfg(test)]
mod tests {
    use super::{super::SIGNALS, *};

    #[test]
    fn no_standard_signal_is_described_by_its_field_name() {
        for signal in SIGNALS {
            let texts = [0, 1].map(|value| signal.describe(&Value::Whole(value)));
            assert_ne!(texts[0], texts[1], "{signal:?} does not show its value");
            for text in texts.iter().map(String::as_str).chain([signal.heading()]) {
                assert!(!text.contains(['_', '|', '{']), "{text}");
            }
        }
    }

    #[test]
    fn values_are_rounded_and_have_units() {
        for (signal, micros, expected) in [
            (Signal::RelayEventsAge, 8_001_000, "8 s"),
            (Signal::RelayEventsAge, 317_600_000, "5 min"),
            (Signal::RpcLatency, 41_500, "41 ms"),
            (Signal::ClockOffset, -2_500_000, "-2.5 s"),
            (Signal::DiskUsedRatio, 987_654, "98.8 %"),
            (Signal::HeadLag, ONE, "1 block"),
            (Signal::HeadLag, 1_234 * ONE, "1,234 blocks"),
            (Signal::WalletBalance, 1_234, "0.00123 coins"),
            (Signal::Peers, 0, "0"),
        ] {
            assert_eq!(signal.format(&Value::Micros(micros)), expected);
        }
        assert_eq!(Signal::Head.format(&Value::Whole(u64::MAX)), "18,446,744,073,709,551,615");
    }
}
