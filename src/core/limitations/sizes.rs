//! Why `grow` or `memory` could not raise a size.

use mainstay_resources::{Size, reported::ConditionReason::Guarded};

use super::{Add, Cluster};
use crate::policy::Policy;

/// No node has a smaller volume or memory limit. Releases have accepted such sizes, so they are no error.
const SMALLEST: Size = Size(1_000_000);

pub(super) fn check(policy: &Policy, cluster: Option<&Cluster<'_>>, add: Add<'_>) {
    let steps = &policy.escalation;
    for (field, max) in [
        ("spec.remediation.grow.max", steps.grow.as_ref().map(|step| step.max)),
        ("spec.remediation.memory.max", steps.memory.as_ref().map(|step| step.max)),
    ] {
        if let Some(Size(bytes)) = max.filter(|max| *max < SMALLEST) {
            add(
                Guarded,
                field,
                &format!("this means {bytes} bytes, so the step is never taken: write a unit, such as Gi"),
            );
        }
    }
    if let Some(why) = cluster.and_then(|cluster| cluster.growth_obstacle) {
        add(Guarded, "spec.remediation.grow", why);
    }
}
