//! A key in two signing identities of the input.

use std::collections::BTreeMap;

use mainstay_resources::SigningIdentity;
use mainstay_signing::key_set::{IdentityKeys, additional_keys, shared_keys};

use super::{Finding, Weight, object::Object};

pub fn find(objects: &[Object]) -> Vec<Finding> {
    let identities = || objects.iter().filter_map(|object| Some((object, object.identity.as_ref()?)));
    let all: Vec<_> = identities().map(|(_, identity)| keys_of(identity)).collect();
    let (mut findings, mut groups) = (Vec::new(), BTreeMap::new());
    for ((object, identity), own) in identities().zip(&all) {
        if let Some(other) = groups.insert(&own.identity, &own.group).filter(|other| **other != own.group) {
            let message = format!(
                "this key is also assigned to the group {other}: in one cluster the later identity replaces the earlier, \
                 and in two clusters both groups would sign; keep one"
            );
            findings.push(object.finding(Weight::Warning, "metadata.name", message));
        }
        // Of two identities with different names, one has the key in its list.
        let additional = additional_keys(&own.identity, &identity.spec);
        if !additional.is_empty()
            && let Some(why) = shared_keys(&own.identity, &additional, &all)
        {
            findings.push(object.finding(Weight::Error, "spec.additionalKeys", why));
        }
    }
    findings
}

/// Its status does not count: applying a manifest writes none.
fn keys_of(SigningIdentity { metadata, spec, .. }: &SigningIdentity) -> IdentityKeys {
    IdentityKeys {
        identity: metadata.name.clone().unwrap_or_default(),
        group: format!("{}/{}", spec.namespace, spec.group),
        listed: spec.additional_keys.clone(),
        ..IdentityKeys::default()
    }
}
