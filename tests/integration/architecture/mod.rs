//! The invariants of `ARCHITECTURE.md` that the compiler does not hold: decision logic is pure, and few files talk to the API
//! server.

mod dependencies;
mod planted;
mod reader;
mod rules;
mod source;
mod stages;

use source::Source;

/// One test for all rules, because parsing the source takes seconds. Each violation names its rule.
#[test]
fn source_keeps_the_rules_of_purity_and_api_access() {
    let source = Source::read();
    let rules = [
        rules::stale_places,
        rules::impurities,
        rules::kinds,
        rules::reads,
        rules::writes,
        rules::clients,
        stages::imports,
    ];
    let violations = rules.map(|rule| rule(&source)).concat();
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}
