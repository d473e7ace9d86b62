//! Who signs for a failover group, by its status.

use mainstay_resources::{
    FailoverGroup,
    reported::{ConditionType, GroupPhase},
};

/// Such as `member b signs, and no other can take over`.
pub fn describe_signer(group: &FailoverGroup) -> String {
    let Some(status) = &group.status else { return "it is unknown who signs".into() };
    let Some(holder) = &status.holder else { return "no member signs".into() };
    let signing = status.conditions.iter().find(|of| of.type_ == ConditionType::Signing.name());
    let is_active = status.phase.as_deref() == Some(GroupPhase::Active.name());
    let has_standby = status.members.iter().any(|member| member.fit && member.name != *holder);
    let alone = if has_standby { "" } else { ", and no other can take over" };
    match signing.map(|of| of.status.as_str()) {
        Some("True") => format!("member {holder} signs{alone}"),
        _ if is_active && ConditionType::Ready.find_true(&status.conditions).is_some() => {
            format!("member {holder} is the active signer{alone}")
        }
        Some("False") => "no member signs".into(),
        _ => format!("member {holder} may still sign"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn member_is_said_to_sign_only_if_its_condition_shows_that() {
        for (signing, phase, is_fit, expected) in [
            ("True", "Active", true, "member b signs"),
            ("True", "Active", false, "member b signs, and no other can take over"),
            ("Unknown", "Revoking", true, "member b may still sign"),
            ("False", "Revoking", true, "no member signs"),
        ] {
            let condition = json!({"type": "Signing", "status": signing, "reason": "", "message": "",
                "lastTransitionTime": "2026-01-01T00:00:00Z"});
            let members = json!([{"name": "a", "fit": is_fit}, {"name": "b", "fit": true}]);
            let group = json!({"metadata": {}, "spec": {"network": "n", "identity": "i", "members": [], "handover": {"gate": {}}},
                "status": {"holder": "b", "phase": phase, "members": members, "conditions": [condition]}});
            assert_eq!(describe_signer(&serde_json::from_value(group).unwrap()), expected);
        }
    }
}
