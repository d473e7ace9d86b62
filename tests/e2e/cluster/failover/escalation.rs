//! The escalation of a policy orders a failover.

use mainstay_test_support::cluster::{
    control::{get, remediations, signal, wait_at_most, wait_for},
    scenario::Scenario,
};
use mainstay_test_support::wait::PATIENCE;
use serde_json::Value;

use super::members::Members;
use crate::cluster::sink::Sink;

/// The reasons of all remediations.
fn decisions(scenario: &Scenario) -> String {
    scenario.kubectl(&["get", "nrem", "-o", "jsonpath={.items[*].spec.decision}"])
}

#[test]
#[ignore = "needs the local cluster"]
fn hung_signer_fails_over_without_a_restart() {
    let sink = Sink::listen();
    let members = Members::with("escalation", &["--set-json", &sink.values()]);
    let scenario = &members.scenario;
    members.policy("Enforce", "{failover: {group: gated, within: 2m}, page: {}}");
    scenario.wait_until_healthy("members", 2);

    // The active signer's node hangs. Its remote signer runs, and seals the term.
    let next = members.record()["epoch"].as_i64().expect("an epoch") + 1;
    let (node, hung) = scenario.hang("member-a-0");
    let first = members.signing("b", hung);
    let over = wait_at_most("the failover to end", PATIENCE, || {
        let found = remediations(&scenario.namespace)
            .into_iter()
            .find(|one| !one["spec"]["action"]["failover"].is_null())?;
        found["metadata"]["finalizers"].is_null().then_some(found)
    })
    .unwrap_or_else(|why| panic!("{why}: {}", decisions(scenario)));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let name = text(&over["metadata"]["name"]);
    let decided: jiff::Timestamp = text(&over["metadata"]["creationTimestamp"]).parse().expect("a time");
    let took = first.at - decided.as_millisecond();
    println!(
        "hung node: decided after {} ms; b signed height {} after {took} ms more",
        decided.as_millisecond() - hung,
        first.height,
    );
    assert_eq!(
        (text(&over["status"]["phase"]), text(&over["status"]["reason"])),
        ("Succeeded".into(), "HandedOver".into())
    );
    assert_eq!(over["spec"]["target"]["pod"], "member-a-0");

    // There is one order, by Mainstay, with the name of its remediation.
    let orders =
        get(&["-n", &scenario.namespace, "signingorders"])["items"].as_array().cloned().unwrap_or_default();
    let orders: Vec<_> = orders.iter().filter(|order| !order["spec"]["failover"].is_null()).collect();
    assert_eq!(orders.len(), 1, "{orders:#?}");
    assert_eq!((text(&orders[0]["metadata"]["name"]), text(&orders[0]["spec"]["by"])), (name, "mainstay".into()));
    assert_eq!(orders[0]["status"]["outcome"], "Done");

    // There is no healthy standby any more, so an operator is paged, once. The standby's fault must not move the key again.
    let paged =
        || remediations(&scenario.namespace).iter().filter(|one| !one["spec"]["action"]["page"].is_null()).count();
    wait_for("a page", || (paged() == 1).then_some(()));
    signal(node, "CONT").expect("a signal");
    scenario.wait_until_healthy("members", 2);
    members.wait_for_blocks(10);
    let record = members.record();
    assert_eq!(
        (record["epoch"].as_i64(), record["holder"]["member"].as_str()),
        (Some(next), Some("b")),
        "there is no failback"
    );
    assert_eq!(paged(), 1);

    // Both hang. No member can take over, so the key does not move, and an operator is paged.
    let nodes = ["member-a-0", "member-b-0"].map(|pod| scenario.hang(pod).0);
    let refused = wait_for("the order to be refused", || {
        let of_b =
            |one: &Value| one["spec"]["target"]["pod"] == "member-b-0" && one["status"]["phase"] == "Failed";
        remediations(&scenario.namespace).into_iter().find(of_b)
    });
    println!("both hung: {}", refused["status"]);
    assert_eq!(refused["status"]["reason"], "OrderRefused");
    // One page about both makes the step `page` needless, so there may be no remediation for it.
    let names_signer = |page: &Value| text(&page["title"]).contains("member-b-0");
    wait_for("a page about the signer", || sink.received("page").iter().any(names_signer).then_some(()));
    for node in nodes {
        signal(node, "CONT").expect("a signal");
    }
    scenario.wait_until_healthy("members", 2);
    members.wait_for_blocks(10);
    assert_eq!(members.record()["epoch"].as_i64(), Some(next), "the key has not moved");
    assert_eq!(scenario.removals(), [], "no pod was restarted");
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    members.check();
}
