//! Decodes stored objects without ignoring a field of their spec.

use serde::de::DeserializeOwned;
use serde_json::Value;

/// An object with an unknown field in its spec is invalid: it was written for another version, and ignoring the field could
/// mean ignoring a guard.
pub trait DecodeStrictly: Sized {
    /// The error begins with the path of the field.
    fn decode_strictly(raw: Value) -> Result<Self, String>;
}

// One function per kind, so that the decoders are compiled here and not in the operator, where they would be optimised for
// every test build.
macro_rules! decode_strictly {
    ($($kind:ident),*) => {$(
        impl DecodeStrictly for crate::$kind {
            #[inline(never)]
            fn decode_strictly(raw: Value) -> Result<Self, String> {
                decode(raw)
            }
        }
    )*};
}

decode_strictly!(
    FailoverGroup,
    Network,
    NodeHealthPolicy,
    NodeRemediation,
    RemediationApproval,
    SigningIdentity,
    SigningOrder
);

fn decode<K: DeserializeOwned>(raw: Value) -> Result<K, String> {
    let mut unknown = Vec::new();
    let mut note = |path: serde_ignored::Path<'_>| unknown.push(path.to_string());
    let object = serde_path_to_error::deserialize(serde_ignored::Deserializer::new(raw, &mut note))
        .map_err(|error| format!("{}: {}", error.path(), error.inner()))?;
    match unknown.iter().find(|path| path.starts_with("spec.")) {
        Some(path) => Err(format!(
            "{path}: this version of Mainstay does not know the field: upgrade it, or remove the field"
        )),
        None => Ok(object),
    }
}
