//! Whether a group may use an identity: their specs have different authors and must match.

use mainstay_resources::{FailoverGroupSpec, SigningIdentitySpec, Way};

use super::{
    key_set::{MAX_KEYS, is_bls_key},
    split,
};

/// Why the group `own` (namespace and name) may not use its identity; `chain` is the chain id of its network.
pub fn mismatch(
    own: (&str, &str),
    group: &FailoverGroupSpec,
    identity: &SigningIdentitySpec,
    chain: Option<&str>,
) -> Option<String> {
    let name = &group.identity;
    let Some((of, key)) = split(name) else {
        return Some(format!(
            "{name} is not CHAIN_ID.PUBLIC_KEY with 64 hexadecimal digits in lower case, or 96 for a BLS key"
        ));
    };
    if (identity.namespace.as_str(), identity.group.as_str()) != own {
        return Some(format!(
            "SigningIdentity {name} is for the group {}/{}: an administrator has to assign it to this one",
            identity.namespace, identity.group
        ));
    }
    if identity.network != group.network {
        return Some(format!("SigningIdentity {name} is for the network {}", identity.network));
    }
    let Some(chain) = chain else {
        return Some(format!("there is no Network {}", group.network));
    };
    if of != chain {
        return Some(format!(
            "the chain id of network {} is {chain}, and {name} is for another chain",
            group.network
        ));
    }
    if group.handover.way().is_none() {
        return Some(
            "handover needs exactly one of gate: {}, launcher: {}, label: {service: NAME}, keymanager: {}, solanaIdentity: \
             {} and job: {cronJob: NAME}"
                .into(),
        );
    }
    // Reported here because such a signer cannot have a key of this length.
    let digits = match group.handover.way() {
        Some(Way::Keymanager(_)) => Some(("keymanager", 96)),
        Some(Way::Gate) => Some(("gate", 64)),
        Some(Way::SolanaIdentity(_)) => Some(("solanaIdentity", 64)),
        Some(Way::Launcher(_) | Way::Label(_) | Way::Job(_)) | None => None,
    };
    if let Some((way, digits)) = digits.filter(|(_, digits)| *digits != key.len()) {
        return Some(format!(
            "handover.{way} is for keys of {digits} hexadecimal digits, and that of {name} has {}: choose another handover",
            key.len()
        ));
    }
    let more = &identity.additional_keys;
    if !more.is_empty() && group.handover.keymanager.is_none() {
        return Some(format!("SigningIdentity {name} has additionalKeys, which only handover.keymanager moves"));
    }
    if more.len() >= MAX_KEYS || !more.iter().all(|key| is_bls_key(key)) {
        return Some(format!(
            "additionalKeys of SigningIdentity {name}: write at most {} keys, each with 96 hexadecimal digits in lower case",
            MAX_KEYS - 1
        ));
    }
    invalid_member(group)
}

/// Why a member of the group cannot be one.
pub fn invalid_member(group: &FailoverGroupSpec) -> Option<String> {
    group.members.iter().enumerate().find_map(|(index, member)| {
        let (name, pod) = (&member.name, member.pod_name());
        let why = if pod.is_none() {
            "needs either statefulSet: NAME or pod: NAME"
        } else if member.pod.is_some() && group.handover.needs_latch() {
            "needs a statefulSet: this handover proves the end of a signer by a finalizer on its pod, which another operator \
             may omit or remove"
        } else if member.site.is_some() != group.members[0].site.is_some() {
"differs from the first: write site for all members, or for none"
} else if member.site.is_some() && group.handover.gate.is_none() {
"has a site, which only handover.gate allows: the others need a proof from the lost site that its signer has stopped"
} else if group.members[..index].iter().any(|other| other.name == *name || other.pod_name() == pod) {
            "has the name or the pod of another one"
        } else {
            return None;
        };
        Some(format!("the member {name} {why}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_resources::{FailoverMember, GateHandover, Handover, Standby};

    type Spoil = fn(&mut FailoverGroupSpec, &mut SigningIdentitySpec);

    fn pod_member(pod: &str) -> FailoverMember {
        FailoverMember { name: "b".into(), stateful_set: None, pod: Some(pod.into()), site: None }
    }

    fn pair() -> (FailoverGroupSpec, SigningIdentitySpec) {
        let member = |name: &str| FailoverMember {
            name: name.into(),
            stateful_set: Some(format!("val-{name}")),
            site: None,
            pod: None,
        };
        let group = FailoverGroupSpec {
            network: "hub".into(),
            identity: format!("hub-1.{}", "0a".repeat(32)),
            members: vec![member("a"), member("b")],
            handover: Handover { gate: Some(GateHandover {}), ..Handover::default() },
            standby: Standby::default(),
            automatic: false,
            notify: Vec::new(),
        };
        let identity = SigningIdentitySpec {
            network: "hub".into(),
            namespace: "cosmos".into(),
            group: "val".into(),
            window: 20,
            additional_keys: Vec::new(),
        };
        (group, identity)
    }

    #[test]
    fn matching_group_and_identity_are_accepted() {
        let (group, identity) = pair();
        assert_eq!(mismatch(("cosmos", "val"), &group, &identity, Some("hub-1")), None);
        assert!(mismatch(("cosmos", "val"), &group, &identity, None).is_some(), "no network");
        assert!(mismatch(("cosmos", "val"), &group, &identity, Some("hub-2")).is_some(), "another chain");
        assert!(mismatch(("other", "val"), &group, &identity, Some("hub-1")).is_some(), "another namespace");
        assert!(mismatch(("cosmos", "twin"), &group, &identity, Some("hub-1")).is_some(), "another group");
    }

    #[test]
    fn mismatch_is_reported_with_its_reason() {
        let spoils: [(&str, Spoil); 14] = [
            ("only handover.keymanager moves", |_, identity| identity.additional_keys = vec!["ab".repeat(48)]),
            ("handover.keymanager is for keys of 96", |group, _| {
                group.handover = serde_json::from_str(r#"{"keymanager": {}}"#).expect("a way");
            }),
            ("handover.gate is for keys of 64", |group, _| group.identity = format!("hub-1.{}", "0a".repeat(48))),
            ("not CHAIN_ID.PUBLIC_KEY", |group, _| group.identity = "hub-1.AB".into()),
            ("for the network sea", |_, identity| identity.network = "sea".into()),
            ("handover", |group, _| group.handover.gate = None),
            ("the member b", |group, _| group.members[1].stateful_set = Some("val-a".into())),
            ("the pod of another one", |group, _| group.members[1] = pod_member("val-a-0")),
            ("needs either", |group, _| group.members[1].stateful_set = None),
            ("for all members", |group, _| group.members[1].site = Some("west".into())),
            ("needs either", |group, _| group.members[1].pod = Some("hub-0".into())),
            ("needs a statefulSet", |group, _| {
                group.members[1] = pod_member("hub-0");
                group.handover = serde_json::from_str(r#"{"launcher": {}}"#).expect("a way");
            }),
            ("the member a", |group, _| group.members[1].name = "a".into()),
            ("for the group cosmos/twin", |_, identity| identity.group = "twin".into()),
        ];
        for (words, spoil) in spoils {
            let (mut group, mut identity) = pair();
            spoil(&mut group, &mut identity);
            let why = mismatch(("cosmos", "val"), &group, &identity, Some("hub-1")).expect(words);
            assert!(why.contains(words), "{words}: {why}");
        }
    }
}
