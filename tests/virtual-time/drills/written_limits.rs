//! A limit that a user wrote holds where that of the preset gives way.

use super::{run, times_of};

fn count_restarts(guard: &str) -> usize {
    let report = run(&format!(
        "network: {{family: CometBFT, references: 2}}, workloads: [{{name: n, pods: 3, policy: {{guard: {{{guard}}}}}}}],
         events: [{{fault: hung, endedBy: [restart], targets: [n-0, n-1]}}], expect: repair, causes: [Hung], for: 8m"
    ));
    times_of(&report, "Mainstay restarts").len()
}

#[test]
fn written_minimum_of_healthy_pods_holds_for_a_trial_restart() {
    assert_eq!(count_restarts(""), 2);
    for minimum in ["minHealthy: 2", "minHealthy: 51%"] {
        assert_eq!(count_restarts(minimum), 0, "{minimum}");
    }
}
