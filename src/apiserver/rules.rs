//! Compiles the CEL rules and the patterns of a definition, once for each process.

use std::{collections::BTreeMap, sync::Arc};

use kube::core::cel::{CompiledSchema, compile_schema};
use parking_lot::Mutex;
use regex::Regex;
use serde_json::Value;

// Compiling takes longer than many simulations, and a process may start thousands of API servers with the same definitions.
static SCHEMAS: Cache<CompiledSchema> = Cache::new();
static PATTERNS: Cache<Option<Regex>> = Cache::new();

/// Compiles the rules of a schema.
pub fn compile(schema: &Value) -> Arc<CompiledSchema> {
    SCHEMAS.get_or_compile(&schema.to_string(), || compile_schema(schema))
}

/// Whether a pattern of a schema matches, by the engine that the rules use too. An invalid pattern matches nothing.
pub fn matches(pattern: &str, text: &str) -> bool {
    let compiled = PATTERNS.get_or_compile(pattern, || Regex::new(pattern).ok());
    compiled.as_ref().as_ref().is_some_and(|regex| regex.is_match(text))
}

/// What was compiled, by its source text.
struct Cache<T>(Mutex<BTreeMap<String, Arc<T>>>);

impl<T> Cache<T> {
    const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    fn get_or_compile(&self, source: &str, compile: impl FnOnce() -> T) -> Arc<T> {
        let mut known = self.0.lock();
        Arc::clone(known.entry(source.to_owned()).or_insert_with(|| Arc::new(compile())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_whole_expressions() {
        assert!(matches("^(100|[1-9]?[0-9])%$", "51%"));
        assert!(!matches("^(100|[1-9]?[0-9])%$", "101%"));
        assert!(matches(r"^a\.b$", "a.b"));
        assert!(!matches(r"^a\.b$", "axb"));
        assert!(!matches("(", "("));
    }
}
