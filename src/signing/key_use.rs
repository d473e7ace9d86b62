//! Which pods sign with the key of a group. A pod outside of the group that has its key may sign at any height, and no
//! record limits it: operators are alerted, and signing does not move meanwhile.

use mainstay_resources::reported::ConditionReason;

use super::{candidates::Candidate, split};

/// The message names at most so many pods.
const NAMED: usize = 4;
const ADVICE: &str = "stop what uses this key outside of its group, and delete its pod; until then no member takes over and \
     no init, adopt or failover is accepted, except with --ignore-pod if that pod does not really sign with it";

/// A pod that has reported its key.
#[derive(Clone, Debug)]
pub struct User<'a> {
    /// Its namespace and name.
    pub pod: String,
    /// The member of this group that it is.
    pub member: Option<&'a str>,
    /// The group that it is a member of.
    pub group: Option<String>,
    /// Whether the signing record names it.
    pub is_active: bool,
    /// The chain that it signs for.
    pub chain: &'a str,
    /// Its public key, in hexadecimal digits.
    pub key: String,
}

/// Where the key of a group is used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KeyUse {
    /// No member has reported its key.
    #[default]
    Unknown,
    /// By members only, as far as pods have reported.
    InGroup,
    /// By another pod as well, or a member uses another key.
    Wrong {
        reason: ConditionReason,
        /// A sentence for operators.
        why: String,
        /// The members that use another key: none of them can sign for the group.
        unfit: Vec<String>,
    },
}

impl KeyUse {
    pub fn problem(&self) -> Option<&str> {
        match self {
            Self::Wrong { why, .. } => Some(why),
            Self::Unknown | Self::InGroup => None,
        }
    }

    /// Which pod outside of the group, or which other identity, has its key.
    pub fn elsewhere(&self) -> Option<&str> {
        match self {
            Self::Wrong { reason: ConditionReason::Elsewhere, why, .. } => Some(why),
            Self::Wrong { .. } | Self::Unknown | Self::InGroup => None,
        }
    }

    /// The same if another identity has a key of the group, for this reason.
    #[must_use]
    pub fn shared(self, why: String) -> Self {
        let (why, unfit) = match self {
            Self::Wrong { why: also, unfit, .. } => (format!("{why}; {also}"), unfit),
            Self::Unknown | Self::InGroup => (why, Vec::new()),
        };
        Self::Wrong { reason: ConditionReason::Elsewhere, why, unfit }
    }

    /// Excludes the members that use another key.
    pub fn exclude_unfit(&self, candidates: &mut [Candidate]) {
        let Self::Wrong { unfit, .. } = self else { return };
        for candidate in candidates.iter_mut().filter(|one| one.rank.is_ok() && unfit.contains(&one.pod.member)) {
            candidate.rank = Err("its node signs with another key than the group's".into());
        }
    }

    /// Where the key of an identity is used, by what all signers have reported. `behind_signer`: whether every member has
    /// the key in a remote signer of Mainstay; else a standby may have a key of its own.
    pub fn of(identity: &str, behind_signer: bool, users: &[User<'_>]) -> Self {
        let Some((chain, key)) = split(identity) else { return Self::Unknown };
        let here: Vec<_> = users.iter().filter(|user| user.chain == chain).collect();
        let has_it = |user: &User<'_>| user.key.eq_ignore_ascii_case(key);
        let outside = here.iter().filter(|user| user.member.is_none() && !user.is_active && has_it(user));
        let outside = outside.map(|user| {
            let whose = user.group.as_ref().map_or("of no group".into(), |group| format!("of the group {group}"));
            format!("the pod {}, {whose}, signs with the key of this group", user.pod)
        });
        let outside: Vec<String> = outside.collect();
        let others = here.iter().filter(|user| behind_signer && !has_it(user)).filter_map(|user| {
            let member = user.member?;
            let why = format!(
                "the member {member}, the pod {}, signs with the key {}, and not with that of this group: its node does not \
                 use its remote signer, or that has another --identity",
                user.pod,
                user.key.to_lowercase()
            );
            Some((member.to_owned(), why))
        });
        let (unfit, others): (Vec<String>, Vec<String>) = others.unzip();
        let reason = if outside.is_empty() { ConditionReason::OtherKey } else { ConditionReason::Elsewhere };
        let advice = if outside.is_empty() { "correct that; until then it cannot take over" } else { ADVICE };
        let mut wrong = [outside, others].concat();
        if wrong.is_empty() {
            let reported = here.iter().any(|user| user.member.is_some());
            return if reported { Self::InGroup } else { Self::Unknown };
        }
        let more = wrong.len().saturating_sub(NAMED);
        wrong.truncate(NAMED);
        if more > 0 {
            wrong.push(format!("and {more} more"));
        }
        Self::Wrong { reason, why: format!("{}: {advice}", wrong.join("; ")), unfit }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::Pod;

    const CHAIN: &str = "hub-4";

    fn user<'a>(pod: &str, member: Option<&'a str>, group: Option<&str>, byte: u8) -> User<'a> {
        let key = format!("{byte:02X}").repeat(32);
        let (pod, group) = (format!("cosmos/{pod}"), group.map(Into::into));
        User { pod, member, group, is_active: false, chain: CHAIN, key }
    }

    fn found(behind_signer: bool, users: &[User<'_>]) -> (&'static str, String) {
        match KeyUse::of(&format!("{CHAIN}.{}", "0a".repeat(32)), behind_signer, users) {
            KeyUse::Unknown => ("unknown", String::new()),
            KeyUse::InGroup => ("in group", String::new()),
            KeyUse::Wrong { reason, why, .. } => (reason.name(), why),
        }
    }

    #[test]
    fn key_is_used_in_its_own_group_only() {
        let a = || user("val-a-0", Some("a"), Some("cosmos/val"), 10);
        let b = || user("val-b-0", Some("b"), Some("cosmos/val"), 10);
        assert_eq!(found(true, &[]).0, "unknown");
        assert_eq!(found(true, &[a(), b()]).0, "in group");
        let fork = User { chain: "hub-5", ..user("y", None, None, 10) };
        assert_eq!(found(true, &[a(), user("x", None, None, 11), fork]).0, "in group");

        let (reason, why) = found(true, &[a(), b(), user("old-0", None, None, 10)]);
        assert_eq!(reason, "Elsewhere");
        assert!(why.contains("the pod cosmos/old-0, of no group, signs with the key of this group"), "{why}");
        assert!(why.contains("delete its pod") && !why.contains("val-a-0"), "{why}");
        // The members need not have reported.
        let (reason, why) = found(false, &[user("val-c-0", None, Some("cosmos/twin"), 10)]);
        assert_eq!(reason, "Elsewhere");
        assert!(why.contains("the pod cosmos/val-c-0, of the group cosmos/twin,"), "{why}");
    }

    #[test]
    fn member_with_another_key_cannot_take_over() {
        let all = [user("val-a-0", Some("a"), None, 10), user("val-b-0", Some("b"), None, 11)];
        let (reason, why) = found(true, &all);
        assert_eq!(reason, "OtherKey");
        assert!(
            why.contains(&format!("the member b, the pod cosmos/val-b-0, signs with the key {}", "0b".repeat(32)))
        );
        assert_eq!(found(false, &all).0, "in group", "a standby of a job may have a key of its own");

        let wrong = KeyUse::of(&format!("{CHAIN}.{}", "0a".repeat(32)), true, &all);
        let candidate = |member: &str| {
            let pod = Pod { member: member.into(), uid: member.into(), node: "n".into() };
            Candidate { pod: Arc::new(pod), rank: Ok(0) }
        };
        let mut candidates = ["a", "b"].map(candidate);
        wrong.exclude_unfit(&mut candidates);
        assert!(candidates[0].rank.is_ok() && candidates[1].rank.as_ref().unwrap_err().contains("another key"));
        assert_eq!(wrong.elsewhere(), None, "no pod outside of the group has it");
    }

    /// It was removed from the group, and its reserved heights still limit it.
    #[test]
    fn active_signer_that_left_the_group_is_no_outsider() {
        let left = User { is_active: true, ..user("val-a-0", None, None, 10) };
        assert_eq!(found(true, &[left]).0, "unknown");
    }

    #[test]
    fn message_names_at_most_four_pods() {
        let pods: Vec<_> = (0..9).map(|pod| user(&format!("old-{pod}"), None, None, 10)).collect();
        let (_, why) = found(true, &pods);
        assert!(why.contains("old-3") && !why.contains("old-4") && why.contains("and 5 more"), "{why}");
    }
}
