//! Schemas that are written by hand.

/// Implements `JsonSchema` for a type whose schema stands in place of a reference to it.
macro_rules! inline_schema {
    ($name:ident, $schema:expr) => {
        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($name).into()
            }

            fn inline_schema() -> bool {
                true
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                $schema
            }
        }
    };
}
pub(crate) use inline_schema;

/// A string of one form. It has a CEL rule instead of `pattern`, because a rule has a message.
pub(crate) fn text_schema(max_length: u32, pattern: &str, help: &str) -> schemars::Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": max_length,
        "x-kubernetes-validations": [{"rule": format!("self.matches('{pattern}')"), "message": help}],
    })
}
