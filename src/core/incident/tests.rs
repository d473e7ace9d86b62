use serde_json::json;

use super::{
    testing::{
        Answer::{self, Behind, Hung, NotAsked, Silent, Stuck, Well},
        Bench,
    },
    *,
};
use crate::{
    facts::Blocked,
    plan::{Guard, GuardResult, Refusal, Step},
};

/// The first poll after ten minutes.
const OVERDUE: Option<u64> = Some(605);

fn refusal(guard: Guard, until: Option<Mono>) -> Refusal {
    let held = Blocked { why: "a reason".into(), until };
    Refusal {
        step: Some(Step::Restart),
        guard,
        held: held.clone(),
        results: vec![GuardResult { guard, held: Some(held) }],
    }
}

#[test]
fn no_guard_keeps_an_outage_silent() {
    for guard in Guard::ALL {
        let mut bench = Bench::full_nodes(2);
        bench.refusal = Some(refusal(*guard, None));
        assert!(bench.run(610, |_| Silent).is_some(), "{guard:?}");
    }
}

#[test]
fn policy_with_a_shorter_within_is_paged_after_that_about_a_blocked_restart() {
    for (guard, due) in [(Guard::Rollout, Some(305)), (Guard::MaxConcurrent, OVERDUE)] {
        let mut bench = Bench::of(2, &json!({"remediation": {"restart": {"within": "303s"}, "page": {}}}));
        bench.refusal = Some(refusal(guard, None));
        assert_eq!(bench.run(610, |_| Silent), due, "{guard:?}");
    }
}

#[test]
fn each_role_is_paged_after_its_own_time() {
    for (role, due) in [("Sentry", OVERDUE), ("Validator", Some(125))] {
        assert_eq!(Bench::of(1, &json!({"role": role})).run(700, |_| Silent), due, "{role}");
    }
}

#[test]
fn obstacle_that_cannot_pass_in_time_pages_at_once() {
    for (guard, ends_in, at_once) in [
        (Guard::NeverTouched, None, true),
        (Guard::NodeUnfit, None, true),
        (Guard::Budget, Some(30 * MINUTE), true),
        (Guard::Budget, Some(MINUTE), false),
        (Guard::MaxConcurrent, None, false),
    ] {
        let mut bench = Bench::full_nodes(2);
        assert_eq!(bench.run(185, |_| Silent), None);
        bench.refusal = Some(refusal(guard, ends_in.map(|millis| bench.now().mono.plus(millis))));
        assert_eq!(bench.run(5, |_| Silent).is_some(), at_once, "{guard:?} {ends_in:?}");
    }
}

#[test]
fn repair_delays_the_page_until_it_has_failed() {
    let mut bench = Bench::full_nodes(2);
    bench.repairing = true;
    assert_eq!(bench.run(800, |_| Silent), None);
    bench.repairing = false;
    assert_eq!(bench.run(10, |_| Silent), Some(0));
    assert!(bench.is_alerted(), "the step page would repeat it");
    bench.run(55, |_| Well);
    assert_eq!(bench.count_pages(), 1, "it may fail again");
    bench.run(30, |_| Well);
    assert_eq!(bench.count_pages(), 0);
}

#[test]
fn timeout_after_a_long_repair_is_no_relapse() {
    let mut bench = Bench::full_nodes(2);
    bench.repairing = true;
    bench.run(800, |_| Silent);
    bench.run(30, |_| Well);
    bench.repairing = false;
    assert_eq!(bench.run(200, |second| if second == 10 { Silent } else { Well }), None);
}

#[test]
fn errors_and_flapping_are_outages() {
    assert_eq!(Bench::full_nodes(2).run(700, |_| Answer::Error), OVERDUE);
    assert_eq!(Bench::full_nodes(2).run(700, |second| if second % 15 == 10 { Well } else { Silent }), OVERDUE);
    let mut bench = Bench::full_nodes(2);
    assert_eq!(bench.run(700, |second| if second % 95 < 45 { Silent } else { Well }), OVERDUE);
    assert!(bench.outage().flaps());
}

#[test]
fn short_outages_of_one_pod_add_up_to_one_page() {
    let mut bench = Bench::full_nodes(2);
    let paged_after = bench.run(3_600, |second| if second % 240 < 100 { Silent } else { Well });
    assert!(paged_after.is_some_and(|seconds| (600..1_400).contains(&seconds)), "{paged_after:?}");
    assert_eq!(bench.count_pages(), 1, "it has worked for two minutes, as before each outage");
}

#[test]
fn single_timeouts_and_pauses_of_a_minute_are_no_outage() {
    let noise = |_, second: u64| if second % 600 < 60 || second % 200 == 110 { Silent } else { Well };
    for role in ["FullNode", "Validator"] {
        assert_eq!(Bench::of(2, &json!({"role": role})).run_all(3_600, noise), None, "{role}");
    }
}

#[test]
fn outage_continues_with_pods_that_never_work() {
    let mut bench = Bench::full_nodes(2);
    let pages = [(); 4].map(|()| {
        bench.pods[0] = bench.new_pod(0);
        bench.run(170, |_| Silent).is_some()
    });
    assert_eq!(pages, [false, false, false, true]);
}

#[test]
fn pending_and_terminating_pods_are_outages() {
    let mut pending = Bench::full_nodes(2);
    pending.pods[0] = crate::pod::PodView { phase: "Pending".into(), node: None, ..pending.new_pod(0) };
    assert_eq!(pending.run(700, |_| NotAsked), OVERDUE);
    let mut terminating = Bench::full_nodes(2);
    terminating.pods[0].terminating = true;
    assert_eq!(terminating.run(700, |_| Well), OVERDUE);
}

#[test]
fn missing_pod_is_an_outage_only_if_it_is_wanted() {
    for (wanted, during_repair, due) in
        [(Some(true), false, OVERDUE), (Some(false), true, None), (None, false, None), (None, true, OVERDUE)]
    {
        let mut bench = Bench::full_nodes(3);
        bench.pods.pop();
        (bench.wanted, bench.repairing) = (wanted, during_repair);
        bench.run(100, |_| Well);
        bench.repairing = false;
        assert_eq!(bench.run(600, |_| Well).map(|second| second + 100), due, "{wanted:?} {during_repair}");
    }
}

#[test]
fn lag_that_shrinks_is_a_message_while_another_pod_serves() {
    let catching_up = |second: u64| Behind(5_000 - second / 5);
    let mut bench = Bench::full_nodes(2);
    assert_eq!(bench.run(3_600, catching_up), None);
    assert_eq!(bench.outage().page, Page::Notice);
    assert!(bench.run(400, |_| Behind(4_280)).is_some(), "it no longer gains");
    assert!(Bench::full_nodes(1).run(700, catching_up).is_some());
}

#[test]
fn lag_that_does_not_shrink_is_no_progress() {
    for answer in [
        (|second| Behind(100 + second % 3)) as fn(u64) -> Answer,
        |second| Behind(100 + second / 10),
        |_| Stuck(0),
    ] {
        assert!(Bench::full_nodes(2).run(630, answer).is_some());
    }
}

#[test]
fn download_in_an_init_container_is_a_message_and_the_node_then_has_its_warm_up() {
    let mut bench = Bench::full_nodes(2);
    bench.pods[0] = bench.new_pod(0);
    bench.pods[0].waiting_reason = "PodInitializing".into();
    assert_eq!(bench.run(3_600, |_| Silent), None);
    assert_eq!(bench.outage().page, Page::Notice);
    bench.pods[0].waiting_reason.clear();
    bench.pods[0].running_since = Some(bench.now().server);
    assert_eq!(bench.run(400, |_| Silent), Some(295));
}

#[test]
fn all_targets_down_is_one_page_also_during_a_repair() {
    let mut bench = Bench::full_nodes(3);
    bench.repairing = true;
    assert_eq!(bench.run_all(100, |_, _| Hung), Some(90));
    bench.repairing = false;
    bench.run_all(900, |_, _| Hung);
    let shared = bench.outages.shared().unwrap();
    assert_eq!((bench.count_pages(), shared.extent, shared.cause), (1, Extent::All, Cause::Hung));
    assert!(shared.text.starts_with("Hung (node-0, node-1, node-2): "), "{}", shared.text);
    bench.run(900, |_| Silent);
    assert_eq!(
        (bench.count_pages(), bench.outage().page.shared_key().is_some()),
        (1, true),
        "the last one keeps that page"
    );
    bench.run_all(100, |_, _| Hung);
    assert_eq!(bench.count_pages(), 2, "the next outage of all is another incident");
    bench.run(90, |_| Well);
    assert_eq!(bench.count_pages(), 0);
}

#[test]
fn many_outages_share_one_page() {
    let mut bench = Bench::full_nodes(14);
    bench.run_all(700, |pod, _| if pod < 12 { Silent } else { Well });
    assert_eq!((bench.count_pages(), bench.outages.shared().unwrap().extent), (1, Extent::Many));
}

#[test]
fn halt_of_the_chain_pages_for_no_pod() {
    let mut bench = Bench::full_nodes(3);
    bench.halted = true;
    assert_eq!(bench.run(900, |_| Silent), None);
    assert_eq!((bench.diagnosis().cause, bench.is_alerted()), (Cause::ChainHalted, true));
    bench.halted = false;
    assert!(bench.run(120, |_| Silent).is_some());
    assert_eq!(bench.outage().diagnosis.cause, Cause::Hung);
}

#[test]
fn missed_upgrade_is_one_page_for_the_policy() {
    let mut bench = Bench::full_nodes(3);
    bench.crash("Error", "panic: UPGRADE \"v2\" NEEDED at height: 100");
    assert_eq!(bench.run(700, |_| Silent), Some(0));
    assert_eq!((bench.count_pages(), bench.is_alerted()), (1, true));
    assert_eq!(bench.outages.shared().unwrap().cause, Cause::UpgradeNeeded);
}

#[test]
fn losing_all_pods_pages_and_never_having_any_does_not() {
    let mut bench = Bench::full_nodes(1);
    bench.pods.clear();
    assert_eq!(bench.run(200, |_| Well), Some(90));
    assert_eq!(bench.outages.shared().unwrap().extent, Extent::NoPods);
    assert_eq!(Bench::full_nodes(0).run(700, |_| Well), None);
}

#[test]
fn lone_pod_that_is_replaced_after_a_hang_is_not_lost() {
    let mut bench = Bench::full_nodes(1);
    assert_eq!(bench.run(180, |_| Silent), None);
    bench.pods.clear();
    assert_eq!(bench.run(200, |_| Well), Some(90));
}

#[test]
fn policy_that_only_observes_pages_unless_it_turns_that_off() {
    let observes = |pods| Bench::of(pods, &json!({"mode": "Observe"}));
    assert_eq!(observes(2).run(700, |_| Silent), Some(605));
    let is_off = json!({"mode": "Observe", "remediation": {"page": {"enabled": false}}});
    assert_eq!(Bench::of(2, &is_off).run(700, |_| Silent), None);
    assert_eq!(observes(2).run_all(100, |_, _| Silent), Some(90));
    assert!(observes(1).run(700, |_| NotAsked).is_some());
}

#[test]
fn rule_with_a_long_for_is_no_outage_before_it_fires() {
    let rules = json!({"rules": [{"name": "preset/silent", "signal": "reachable", "below": 1, "for": "30m"}]});
    assert_eq!(Bench::of(2, &rules).run(1_900, |_| Silent), Some(1_800));
}

#[test]
fn pods_that_stop_together_have_one_id_and_one_page_and_a_later_one_has_its_own() {
    let mut bench = Bench::full_nodes(7);
    bench.run_all(
        1_000,
        |pod, second| if [0, 60, 300].get(pod).is_some_and(|from| second >= *from) { Hung } else { Well },
    );
    let ids: Vec<_> = bench.outages.all().map(|(_, outage)| &outage.incident).collect();
    assert!(ids[0] == ids[1] && ids[1] != ids[2], "{ids:?}");
    assert_eq!(bench.count_pages(), 2);
}

#[test]
fn failed_pod_that_keeps_its_name_is_an_outage_and_its_restart_is_due() {
    let mut bench = Bench::full_nodes(3);
    bench.pods[0].owner =
        Some(crate::pod::Owner { kind: "CosmosFullNode".into(), name: "node".into(), uid: "owner".into() });
    (bench.pods[0].finished, bench.pods[0].phase, bench.pods[0].ready) = (true, "Failed".into(), false);
    bench.run(20, |_| NotAsked);
    assert!(!bench.has_trigger(), "its controller may replace it");
    bench.run(40, |_| NotAsked);
    assert!(bench.has_trigger());
    assert_eq!(bench.diagnosis().evidence, "its pod is Failed, and its controller has not replaced it");
}

#[test]
fn stray_polls_do_not_postpone_the_recovery_from_repeated_stalls() {
    let find_recovery = |strays: [u64; 2]| {
        let mut bench = Bench::full_nodes(3);
        for _ in 0..4 {
            let height = bench.height;
            bench.run(100, |_| Stuck(height));
            bench.run(40, |_| Well);
        }
        assert!(bench.outage().flaps());
        (0..300).step_by(5).find(|second| {
            bench.run(5, |_| if strays.contains(second) { Silent } else { Well });
            bench.snapshot.as_ref().unwrap().targets[0].is_healthy()
        })
    };
    let undisturbed = find_recovery([300; 2]).unwrap();
    for first in (0..40).step_by(5) {
        assert!(find_recovery([first, first + 20]).is_some_and(|at| at <= undisturbed + 10), "{first}");
    }
}
