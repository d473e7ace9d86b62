//! The keys of an identity that has more than one: those of an Ethereum validator client.
//!
//! A name is unique in a cluster, but a key in a list is not. So a signing term signs only with the keys that were written
//! into its record when it began, and it begins only if no other identity has one of them. The operator process reads the
//! identity, then all others from a quorum, and writes the record with the version of the first read. Of two identities
//! with one key, the one that reads the others later therefore finds the key: in the spec of the other, or in its record.

use std::collections::BTreeSet;

use mainstay_resources::SigningIdentitySpec;

use super::{Record, split};

/// How many keys an identity may have, with the one in its name. Every signer reads its identity twice a second, and with
/// so many keys in its spec and its record that has 200 kB.
pub const MAX_KEYS: usize = 1_000;
/// A message names at most so many keys.
const NAMED: usize = 3;

/// Whether this is a BLS public key as identities have it: 96 hexadecimal digits in lower case.
pub fn is_bls_key(key: &str) -> bool {
    key.len() == 96 && key.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// The keys of the next signing term beside the one in the identity's name.
pub fn additional_keys(identity: &str, spec: &SigningIdentitySpec) -> BTreeSet<String> {
    let named = split(identity).map(|(_, key)| key);
    spec.additional_keys.iter().filter(|key| Some(key.as_str()) != named).cloned().collect()
}

/// What an identity says about its keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IdentityKeys {
    /// The name of the identity.
    pub identity: String,
    /// Namespace and name of its group.
    pub group: String,
    /// `spec.additionalKeys`.
    pub listed: Vec<String>,
    /// The additional keys of its record.
    pub of_term: Vec<String>,
    /// Whether it is proven that the signer of that term has stopped.
    pub term_is_over: bool,
}

/// Which other identity has a key of this one, as a sentence for operators. `additional`: the keys beside that in the name.
pub fn shared_keys(identity: &str, additional: &BTreeSet<String>, all: &[IdentityKeys]) -> Option<String> {
    let (chain, own) = split(identity)?;
    let is_own = |key: &&str| *key == own || additional.contains(*key);
    all.iter().filter(|other| other.identity != identity).find_map(|other| {
        let (_, named) = split(&other.identity).filter(|(of, _)| *of == chain)?;
        let whose = format!("the SigningIdentity {} of the group {}", other.identity, other.group);
        let listed: BTreeSet<_> = other.listed.iter().map(String::as_str).chain([named]).filter(is_own).collect();
        if !listed.is_empty() {
            return Some(format!(
                "{whose} also has {}: remove each key from one of the two identities; until then no member takes over and \
                 no failover is accepted",
                name_keys(&listed)
            ));
        }
        let in_use: BTreeSet<_> = other.of_term.iter().map(String::as_str).filter(is_own).collect();
        (!in_use.is_empty() && !other.term_is_over).then(|| {
            format!(
                "{whose} still signs with {}: end its signing term with `mainstay failover`; until then no member of this \
                 group takes over",
                name_keys(&in_use)
            )
        })
    })
}

/// How the keys of the next signing term differ from those of the current one, as a sentence; empty if they do not.
pub fn pending_change(record: &Record, next: &BTreeSet<String>) -> String {
    let now = &*record.additional_keys;
    let changes = [("adds", next.difference(now)), ("removes", now.difference(next))];
    let changes = changes.into_iter().filter_map(|(verb, keys)| {
        let keys: Vec<_> = keys.collect();
        (!keys.is_empty()).then(|| format!("{verb} {}", name_keys(keys)))
    });
    let changes: Vec<_> = changes.collect();
    if changes.is_empty() {
        return String::new();
    }
    format!("the next signing term {}: `mainstay failover` begins it", changes.join(" and "))
}

/// Some keys in a message: "the key 8f3c0a11…", or "5 keys (8f3c0a11…, 91d2e7b0…, a99a76ed…, …)".
pub fn name_keys(keys: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut all: Vec<_> = keys.into_iter().map(|key| format!("{:.8}…", key.as_ref())).collect();
    let count = all.len();
    if count > NAMED {
        all.splice(NAMED.., ["…".into()]);
    }
    if count == 1 { format!("the key {}", all[0]) } else { format!("{count} keys ({})", all.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Activation, Epoch, Height};

    fn keys<T: FromIterator<String>>(numbers: &[u8]) -> T {
        numbers.iter().map(|number| format!("{number:02x}").repeat(48)).collect()
    }

    fn name(chain: &str, key: u8) -> String {
        format!("{chain}.{}", keys::<String>(&[key]))
    }

    fn other(named: u8, listed: &[u8], of_term: &[u8]) -> IdentityKeys {
        let (identity, group) = (name("1", named), "eth/twin".into());
        IdentityKeys { identity, group, listed: keys(listed), of_term: keys(of_term), term_is_over: false }
    }

    /// What an identity with the keys 1, 2 and 3 shares with another one.
    fn shared(other: IdentityKeys) -> Option<String> {
        shared_keys(&name("1", 1), &keys(&[2, 3]), &[self::other(1, &[2, 3], &[2, 3]), other])
    }

    #[test]
    fn key_of_another_identity_is_found_in_its_name_its_spec_and_its_record() {
        assert_eq!(shared(other(7, &[8], &[9])), None);
        for (other, words) in [
            (other(2, &[], &[]), "of the group eth/twin also has the key 02020202…"),
            (other(7, &[1], &[]), "also has the key 01010101…"),
            (other(7, &[2, 3, 8], &[]), "also has 2 keys (02020202…, 03030303…)"),
            (other(7, &[8], &[3, 8]), "still signs with the key 03030303…"),
        ] {
            let why = shared(other).expect(words);
            assert!(why.contains(words), "{why}");
        }
    }

    #[test]
    fn key_is_free_after_the_term_that_had_it_and_on_another_chain() {
        assert_eq!(shared(IdentityKeys { term_is_over: true, ..other(7, &[], &[3]) }), None);
        assert!(shared(IdentityKeys { term_is_over: true, ..other(7, &[3], &[3]) }).is_some());
        assert_eq!(shared(IdentityKeys { identity: name("17000", 1), ..other(7, &[2], &[3]) }), None);
    }

    #[test]
    fn changed_keys_are_named_until_a_term_has_them() {
        let record = Record {
            additional_keys: keys::<BTreeSet<_>>(&[2, 3]).into(),
            ..Record::adopted(Epoch(1), Activation(1), Height(0))
        };
        assert_eq!(pending_change(&record, &keys(&[2, 3])), "");
        assert_eq!(
            pending_change(&record, &keys(&[2, 4, 5, 6, 7])),
            "the next signing term adds 4 keys (04040404…, 05050505…, 06060606…, …) and removes the key 03030303…: \
             `mainstay failover` begins it"
        );
    }
}
