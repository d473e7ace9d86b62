//! Holds the invariants of `ARCHITECTURE.md`: which module may import which, and what the decision logic may not do.

mod planted;
mod reader;
mod rules;
mod source;

use std::sync::LazyLock;

use source::Source;

static SOURCE: LazyLock<Source> = LazyLock::new(Source::read);

fn hold(broken: &[String]) {
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn modules_import_only_what_is_below_them() {
    hold(&rules::imports(&SOURCE));
}

#[test]
fn no_import_cycle_crosses_a_folder() {
    hold(&rules::cycles(&SOURCE));
}

#[test]
fn decision_logic_is_pure() {
    hold(&rules::impurities(&SOURCE));
}

#[test]
fn only_cluster_names_the_kinds_of_kubernetes() {
    hold(&rules::kinds(&SOURCE));
}

#[test]
fn only_cluster_reads_from_the_api_server() {
    hold(&rules::reads(&SOURCE));
}

#[test]
fn only_cluster_writes_to_the_api_server() {
    hold(&rules::writes(&SOURCE));
}

#[test]
fn commands_reach_the_api_server_in_one_way() {
    hold(&rules::clients(&SOURCE));
}

#[test]
fn files_stay_short() {
    hold(&rules::long_files());
}
