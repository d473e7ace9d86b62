//! The conditions and reasons in stored objects.

use mainstay_core::plan::Guard;
use mainstay_resources::reported::{ConditionReason, ConditionType, RemediationReason};

use super::{
    RELEASES,
    stored::{custom_resources, kept},
};

#[test]
fn conditions_and_reasons_that_releases_wrote_are_known() {
    for release in RELEASES {
        let objects = custom_resources(release);
        let conditions: Vec<_> =
            objects.iter().filter_map(|of| of["status"]["conditions"].as_array()).flatten().collect();
        assert!(!conditions.is_empty(), "{release}");
        for condition in conditions {
            assert!(condition["type"].as_str().and_then(ConditionType::parse).is_some(), "{condition}");
            assert!(condition["reason"].as_str().and_then(ConditionReason::parse).is_some(), "{condition}");
        }
        for remediation in kept(release, "noderemediations") {
            for transition in remediation["status"]["timeline"].as_array().expect("a timeline") {
                let reason = transition["reason"].as_str().expect("a reason");
                let is_guard = Guard::ALL.iter().any(|guard| guard.name() == reason);
                assert!(is_guard || RemediationReason::parse(reason).is_some(), "{transition}");
            }
        }
    }
}
