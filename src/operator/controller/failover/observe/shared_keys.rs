//! Whether another identity has a key of a group. `mainstay_signing::key_set` says why the order of the reads matters.

use std::collections::BTreeSet;

use kube::ResourceExt;
use mainstay_resources::{SigningIdentity, SigningPhase};
use mainstay_signing::{
    key_set::{IdentityKeys, is_bls_key, shared_keys},
    split,
};

use crate::{
    cluster::{Failed, signing::read_identity_keys},
    controller::context::Context,
};

/// Which other identity has the key of this one, or one of `additional`. Call it after the identity was read. If a signing
/// term `may_begin`, the cache is not enough.
pub async fn find_shared_keys(
    ctx: &Context,
    identity: &str,
    additional: &BTreeSet<String>,
    may_begin: bool,
) -> Result<Option<String>, Failed> {
    // No other kind of key can be in a list.
    if !split(identity).is_some_and(|(_, key)| is_bls_key(key)) {
        return Ok(None);
    }
    let cached = ctx.stores.failover.iter().flat_map(|stores| stores.identities.list());
    let cached: Vec<_> = cached.map(|one| keys_of(&one)).collect();
    match shared_keys(identity, additional, &cached) {
        None if may_begin => {
            Ok(shared_keys(identity, additional, &read_identity_keys(&ctx.clients.actuator).await?))
        }
        found => Ok(found),
    }
}

fn keys_of(identity: &SigningIdentity) -> IdentityKeys {
    let (spec, status) = (&identity.spec, identity.status.as_ref());
    IdentityKeys {
        identity: identity.name_any(),
        group: format!("{}/{}", spec.namespace, spec.group),
        listed: spec.additional_keys.clone(),
        of_term: status.map_or_default(|status| status.additional_keys.clone()),
        term_is_over: status.is_some_and(|status| status.phase == SigningPhase::Fenced),
    }
}
