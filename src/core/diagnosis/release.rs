//! Causes in the release that a pod runs: one that is too old for its chain, or a new one that fails.

use crate::{
    cause::{Cause, Diagnosis},
    diagnosis::Case,
};

/// A known cause, such as a full disk, explains more than the time of a failure. That of the former release does not.
pub(super) fn refine(case: &Case<'_>, found: Diagnosis) -> Diagnosis {
    let (facts, chain) = (&case.target.upgrade, &case.target.chain);
    let is_vague = found.is_vague() || found.cause == Cause::UpgradeNeeded;
    if let Some(failure) =
        case.target.facts.bad_release.as_ref().filter(|_| is_vague || found.cause == Cause::Configuration)
    {
        // Only the time speaks against the release, but a rollout stops for it.
        return Diagnosis { lasting: true, ..Diagnosis::guess(Cause::BadRelease, failure) };
    }
    let is_explained = is_vague || matches!(found.cause, Cause::WrongState | Cause::Upstream);
    let missed = chain.missed_upgrade.as_ref().filter(|_| is_explained);
    let found = missed.map_or(found, |evidence| Diagnosis::new(Cause::UpgradeNeeded, evidence));
    // With the same image, the change may as well be harmless: one restart is worth a try.
    let fails = case.target.facts.health.firing().next().is_some()
        && matches!(found.cause, Cause::Hung | Cause::Stalled | Cause::Failing);
    let crashes =
        found.is_vague() && found.cause != Cause::Configuration && super::find_crash_loop(case).is_some();
    if let Some(former) = facts
        .better_image
        .as_ref()
        .filter(|_| found.is_vague() && !matches!(found.cause, Cause::Upstream | Cause::Partner))
    {
        return Diagnosis::guess(
            Cause::BadRelease,
            format!("it has been worse since it left {former}: {}", found.evidence),
        );
    }
    if facts.is_untried && (fails || crashes) {
        let evidence = format!("it has not worked since its template changed: {}", found.evidence);
        return Diagnosis::guess(Cause::BadRelease, evidence);
    }
    if found.cause != Cause::UpgradeNeeded {
        return found;
    }
    if facts.is_switched {
        return Diagnosis {
            lasting: false,
            ..found.with_advice("nothing: Mainstay switches it to the declared image")
        };
    }
    match facts.stop.as_ref().filter(|_| case.policy.escalation.upgrade.is_some()) {
        Some(stop) => found.with_advice(&format!(
            "declare the image for {} in spec.declaredUpgrades of the Network, or install the release yourself",
            stop.name
        )),
        None => found,
    }
}
