//! No step lets two processes have the key of a validator.

use mainstay_demo::drill::{self, Outcome};

use super::{run_keeping_the_promises, times_of};

fn hang_in_a_deployment(role: &str, expect: &str) -> String {
    format!(
        "network: {{family: CometBFT, references: 2}}, workloads: [{{name: v, role: {role}, owner: Deployment}}],
         events: [{{fault: hung, at: 1m, endedBy: [restart]}}], expect: {expect}, causes: [Hung], for: 10m"
    )
}

#[test]
fn validator_of_a_deployment_starts_again_in_its_pod_when_its_process_has_ended() {
    for role in ["Validator", "FullNode, signs: true"] {
        let report = run_keeping_the_promises(&hang_in_a_deployment(role, "repair"));
        let (restart, recovery) = report.times.restart.zip(report.times.recovery).unwrap();
        assert!(
            report.outcome == Outcome::Repaired && recovery >= restart + 30 && report.pages.is_empty(),
            "{report:#?}"
        );
    }
}

#[test]
fn validator_of_a_deployment_is_paged_at_once_without_the_right_to_restart_its_container() {
    let text = format!("{{name: test, about: test, {}}}", hang_in_a_deployment("Validator", "alert"));
    let report = drill::run(&drill::parse("test", &text).unwrap()[0].with_default_rights(), 1).unwrap();
    assert!(times_of(&report, "Mainstay restarts").is_empty() && report.broken_promises.is_empty(), "{report:#?}");
    assert!(report.times.page.is_some_and(|at| at < 120), "{report:#?}");
    assert!(format!("{report:?}").contains("may still sign with the same key"), "{report:#?}");
}
