//! Each folder of `core` imports only those before it, so there is no circle between them.

use super::source::Source;

#[rustfmt::skip]
const STAGES: &[&str] = &[
    "encoding", "signal", "decode", "yaml", "client", "policy", "governance", "pod", "chain", "health", "cause", "facts",
    "journal", "replica", "keys", "fleet", "snapshot", "diagnosis", "plan", "incident", "remediation", "limitations", "state", "views", "fleet_tests", "lib", "build",
];

pub fn imports(source: &Source) -> Vec<String> {
    let rank = |name: &str| STAGES.iter().position(|stage| *stage == name);
    let mut broken = Vec::new();
    for file in &source.files {
        let Some(path) = file.path.strip_prefix("core/") else { continue };
        let modules: Vec<_> = path.trim_end_matches(".rs").split('/').filter(|name| *name != "mod").collect();
        let Some(own) = rank(modules[0]) else {
            broken.push(format!("{}: add its folder to STAGES", file.path));
            continue;
        };
        for import in file.uses.iter().filter(|import| !import.in_test) {
            let parents = import.path.iter().take_while(|name| *name == "super").count();
            let is_from_root = parents == modules.len() || import.path.first().is_some_and(|name| name == "crate");
            if let Some(other) =
                import.path.get(parents.max(1)).filter(|other| is_from_root && rank(other) > Some(own))
            {
                broken.push(format!("{}:{}: `{other}` is a later stage", file.path, import.line));
            }
        }
    }
    broken
}

#[test]
fn import_of_a_later_stage_and_an_unlisted_folder_are_found() {
    let count = |path, text| imports(&Source::parse(&[(path, text)])).len();
    assert_eq!(count("core/health/rule.rs", "use crate::{chain::Chain, fleet::Fleet};"), 1);
    assert_eq!(count("core/health/mod.rs", "use super::plan::Guard;"), 1);
    assert_eq!(count("core/health/rule.rs", "use super::plan::Guard;"), 0);
    assert_eq!(count("core/other/mod.rs", ""), 1);
}
