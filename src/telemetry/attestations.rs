//! PURE. For how long an Ethereum validator client has not attested although it could have.

use mainstay_core::signal::{
    Mono, Signal, Value,
    metrics::{ATTESTATIONS, UNVERIFIED_KEYS},
};

use super::extract::Values;

/// The client's count of attestations, and since when it has not changed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Attestations(Option<(u64, Mono)>);

impl Attestations {
    /// Adds `last_signed_age` to the values of a page that says whether the client has duties. The age starts anew after a time
    /// without duties or without a beacon node, because a key may then need two epochs until its next slot.
    pub fn add_age(&mut self, values: &mut Values, now: Mono) {
        let read = |wanted: Signal| {
            let (_, value) = values.iter().find(|(signal, _)| *signal == wanted)?;
            Some(value.clone().map(|value| value.micros().map_or(0, |micros| micros / 1_000_000)))
        };
        // Nimbus does not say whether its keys are active, so only its first attestation shows that.
        let Some(Ok(has_duties)) = read(Signal::Signing).or_else(|| read(ATTESTATIONS)) else { return };
        let has_duties = has_duties > 0 && read(UNVERIFIED_KEYS).is_none_or(|keys| keys == Ok(0));
        let can_attest = has_duties && read(Signal::BeaconNodes) != Some(Ok(0));
        // A counter with labels is on the page only from the first attestation on.
        let count = read(ATTESTATIONS).unwrap_or(Ok(0)).map(|count| u64::try_from(count).unwrap_or(0));
        let age = count.clone().map(|count| {
            let since = self.0.filter(|(before, _)| can_attest && *before == count).map_or(now, |(_, at)| at);
            self.0 = can_attest.then_some((count, since));
            Value::of_millis(now.since(since))
        });
        values.retain(|(signal, _)| ![Signal::Signing, Signal::LastSignedAge, ATTESTATIONS].contains(signal));
        values.extend([
            (Signal::Signing, Ok(Value::Whole(has_duties.into()))),
            (Signal::LastSignedAge, age),
            (ATTESTATIONS, count.map(Value::Whole)),
        ]);
    }
}
