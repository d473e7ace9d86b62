use super::*;

#[test]
fn duties_are_lost_until_the_key_returns_or_a_spare_has_it() {
    let mut duties = ExpectedDuties::default();
    let lost = [None, Some("a"), None, Some("b"), Some("a"), None].map(|key| duties.note("val-0", key));
    assert_eq!(lost, [false, false, true, true, false, true]);
    let mut of_next_process = ExpectedDuties::default();
    of_next_process.restore(&duties.list());
    assert!(of_next_process.note("val-0", None));
    duties.note("spare-0", Some("a"));
    assert!(!duties.note("val-0", None));
}

#[test]
fn sampled_backlog_of_rly_is_only_as_old_as_its_last_delivery() {
    use crate::signal::{Signal, Value, metrics::DELIVERIES};
    let fields = serde_json::json!({"role": "Relayer", "telemetry": [{"name": "metrics", "scrape": {"port": 5184, "reads": "Rly"}}]});
    let policy = crate::fleet::testing::policy("relayer", mainstay_resources::Family::CometBFT, &fields);
    let mut work = RoleWork::new(&policy);
    let ages = [(0, 7), (300, 7), (500, 8), (530, 8)].map(|(second, deliveries)| {
        let values = [(Signal::RelayBacklog, 1), (Signal::RelayBacklogAge, second), (DELIVERIES, deliveries)];
        let values = values.map(|(signal, value)| (signal, Ok(Value::Whole(value)))).into();
        let poll = Poll { observed_at: Mono(86_400_000 + second * 1000), values, ..Poll::default() };
        let derived = work.note_poll(&poll, &policy.sources[0].kind, &policy, &|_| None);
        derived.last().unwrap_or(&poll).value(Signal::RelayBacklogAge).unwrap().as_ref().unwrap().micros().unwrap()
            / 1_000_000
    });
    assert_eq!(ages, [0, 300, 0, 30]);
}
