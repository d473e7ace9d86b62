//! Who signs for a failover group, by its status.

use std::sync::Arc;

use mainstay_resources::{
    FailoverGroup,
    reported::{ConditionReason, ConditionType, GroupPhase},
};

/// What the status shows of the member that was the active signer last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Signing {
    Signs,
    /// It is unknown whether the chain has its signatures.
    IsActive,
    /// Its signing term is being ended.
    MaySign,
    Stopped,
}

/// That member; `None` before the first signing term.
pub fn find_signer(group: &FailoverGroup) -> Option<(&str, Signing)> {
    let status = group.status.as_ref()?;
    let is_active = status.phase.as_deref() == Some(GroupPhase::Active.name());
    let condition = ConditionType::Signing.find(&status.conditions);
    let signing = match condition.map(|of| of.status.as_str()) {
        Some("True") => Signing::Signs,
        _ if condition.is_some_and(|signing| signing.reason == ConditionReason::NotOnChain.name()) => {
            Signing::Stopped
        }
        _ if is_active && ConditionType::Ready.find_true(&status.conditions).is_some() => Signing::IsActive,
        Some("False") => Signing::Stopped,
        _ => Signing::MaySign,
    };
    Some((status.holder.as_deref()?, signing))
}

/// What a group waits for before its first signing term, or before it can be adopted again.
pub fn find_next_step(group: &FailoverGroup) -> Option<&str> {
    use ConditionReason::{Foreign, KeyUnchecked, Punished};
    let status = group.status.as_ref()?;
    let ready = ConditionType::Ready.find(&status.conditions).filter(|ready| {
        status.holder.is_none()
            || matches!(ConditionReason::parse(&ready.reason), Some(Foreign | Punished | KeyUnchecked))
    })?;
    Some(ready.message.trim_start_matches("No member signs. ")).filter(|step| !step.is_empty())
}

/// What one failure costs a group whose heights commits do not renew, and why they do not.
pub fn explain_missing_renewal(group: &FailoverGroup) -> Option<&str> {
    let status = group.status.as_ref().filter(|status| status.holder.is_some())?;
    let message = &ConditionType::Renewing.find(&status.conditions).filter(|of| of.status == "False")?.message;
    // Its first sentence says who signs.
    Some(message.split_once(". ")?.1)
}

/// A line for each member that has a site: no other part of a status shows those of other clusters.
pub fn describe_sites(group: &FailoverGroup) -> Vec<String> {
    let lines = group.spec.members.iter().filter_map(|member| {
        let (site, status) = (member.site.as_ref()?, group.status.as_ref()?);
        let known = status.members.iter().find(|known| known.name == member.name)?;
        let role = if status.holder.as_ref() == Some(&member.name) { "active signer" } else { "standby" };
        Some(format!("{} at {site}: {role}, {}", member.name, if known.fit { "fit" } else { &known.message }))
    });
    lines.collect()
}

/// Such as `member b signs, and no other can take over`.
pub fn describe_signer(group: &FailoverGroup) -> String {
    describe_signer_unless(false, group)
}

/// The same; a member that `has_failed` is not said to sign.
pub(super) fn describe_signer_unless(has_failed: bool, group: &FailoverGroup) -> String {
    let Some(status) = &group.status else { return "it is unknown who signs".into() };
    let Some((holder, signing)) = find_signer(group) else { return "no member signs".into() };
    let has_standby = status.members.iter().any(|member| member.fit && member.name != holder);
    let alone = if has_standby { "" } else { ", and no other can take over" };
    if let Some(height) = status.signs_again_at {
        return format!("member {holder} signs again at height {height}");
    }
    match signing {
        Signing::Signs if !has_failed => format!("member {holder} signs{alone}"),
        Signing::Signs | Signing::IsActive => format!("member {holder} is the active signer{alone}"),
        Signing::Stopped => "no member signs".into(),
        Signing::MaySign => format!("member {holder} may still sign"),
    }
}

/// What to do if the active signer in this pod has failed, and a standby could take over.
pub(super) fn advise_failover(group: &FailoverGroup, pod: &str) -> Option<String> {
    let (status, meta) = (group.status.as_ref()?, &group.metadata);
    let holder = group.spec.members.iter().find(|member| Some(&member.name) == status.holder.as_ref())?;
    let is_active = holder.pod_name()? == pod && status.phase.as_deref() == Some(GroupPhase::Active.name());
    let standby = status.members.iter().find(|member| is_active && member.fit && member.name != holder.name)?;
    Some(format!(
        "member {} is fit: let it sign with `mainstay failover {} -n {}`",
        standby.name,
        meta.name.as_ref()?,
        meta.namespace.as_ref()?
    ))
}

/// Whether another member of the pod's failover group does the signing.
pub fn is_standby(groups: &[Arc<FailoverGroup>], namespace: &str, pod: &str) -> bool {
    find_group(groups, namespace, pod).is_some_and(|(_, another_signs)| another_signs)
}

/// The group of a pod, and whether another member does the signing.
pub(super) fn find_group<'a>(
    groups: &'a [Arc<FailoverGroup>],
    namespace: &str,
    pod: &str,
) -> Option<(&'a FailoverGroup, bool)> {
    groups.iter().filter(|group| group.metadata.namespace.as_deref() == Some(namespace)).find_map(|group| {
        let member = group.spec.members.iter().find(|member| member.pod_name().as_deref() == Some(pod))?;
        let another_signs = find_signer(group).is_some_and(|(holder, signing)| {
            holder != member.name && matches!(signing, Signing::Signs | Signing::IsActive)
        });
        Some((&**group, another_signs))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn disabled_key_has_a_next_step_also_after_its_first_term() {
        for (reason, expected) in [("Foreign", Some("adopt")), ("Punished", Some("adopt")), ("Passed", None)] {
            let condition = json!({"type": "Ready", "status": "False", "reason": reason, "message": "No member signs. adopt",
                "lastTransitionTime": "2026-01-01T00:00:00Z"});
            let group = json!({"metadata": {}, "spec": {"network": "n", "identity": "i", "members": [], "handover": {"gate": {}}},
                "status": {"holder": "b", "members": [], "conditions": [condition]}});
            assert_eq!(find_next_step(&serde_json::from_value(group).unwrap()), expected);
        }
    }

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
