//! Shortens the builds of the tests: the large JSON decoders are compiled once, here, without optimisation.
//!
//! Below opt-level 2, rustc reuses an instance of generic code that a dependency has compiled. Without this module the
//! operator would compile these decoders itself: optimised for the simulations, and once more for its unit tests.

use k8s_openapi::api::{
    admissionregistration::v1::{ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding},
    apps::v1::StatefulSet,
    batch::v1::Job,
    core::v1::{Node, Pod, Service},
    discovery::v1::EndpointSlice,
    policy::v1::PodDisruptionBudget,
};
use serde::de::DeserializeOwned;

use crate::{FailoverGroup, SigningIdentity, SigningOrder};

/// Names the kinds that are large, and that the operator seldom decodes. It need not be called.
#[inline(never)]
pub fn instantiate(text: &str) {
    decode::<EndpointSlice>(text);
    decode::<FailoverGroup>(text);
    decode::<Job>(text);
    decode::<Node>(text);
    decode::<Pod>(text);
    decode::<PodDisruptionBudget>(text);
    decode::<Service>(text);
    decode::<SigningIdentity>(text);
    decode::<SigningOrder>(text);
    decode::<StatefulSet>(text);
    decode::<ValidatingAdmissionPolicy>(text);
    decode::<ValidatingAdmissionPolicyBinding>(text);
}

fn decode<K: DeserializeOwned>(text: &str) {
    drop(serde_json::from_str::<K>(text));
}
