//! Two operators that both lead are killed at the writes of a failover.

use axum::body::Bytes;
use http::{Method, Request, StatusCode, Uri};
use mainstay_demo::{
    FLEET,
    signer::conflict,
    virtual_time::{Interference, Replica},
};
use mainstay_test_support::fleet::NAMESPACE;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{SECOND, Scenario, name, policy_with};

/// The phase that each write of the operator gives the signing record, and the number of terms that it adds.
const WRITES: [(&str, u64); 3] = [("Revoking", 0), ("Fenced", 0), ("Active", 1)];

/// The demonstration's validator with a standby, under the preset.
pub fn add_failover_group(scenario: &Scenario) {
    let manifests = FLEET.replace("namespace: demo", &format!("namespace: {NAMESPACE}"));
    for document in serde_yaml::Deserializer::from_str(&manifests) {
        let object = Value::deserialize(document).expect("a manifest");
        let is_needed = match object["kind"].as_str() {
            Some("Node") => object["metadata"]["labels"]["for"] != "nodes",
            Some("StatefulSet") => name(&object).starts_with("signer-"),
            kind => matches!(kind, Some("SigningIdentity" | "FailoverGroup" | "SigningOrder")),
        };
        if is_needed {
            scenario.fleet.create(object);
        }
    }
    scenario.fleet.create(policy_with("signer", "Validator", &json!({"mode": "Observe"})));
}

/// Phase and term, if the request writes the signing record.
fn read_write(method: &Method, uri: &Uri, body: &[u8]) -> Option<(String, u64)> {
    let is_write = method == Method::PUT && uri.path().contains("/signingidentities/");
    let object: Value = is_write.then(|| serde_json::from_slice(body).ok())??;
    Some((object["status"]["phase"].as_str()?.to_owned(), object["status"]["epoch"].as_u64()?))
}

/// The term of the newest signature, if this member made it.
fn signing_term(scenario: &Scenario, member: &str) -> Option<u64> {
    scenario.fleet.cluster.machines.signatures().pop().filter(|last| last.member == member).map(|last| last.epoch)
}

/// Replaces all operators by two that both lead.
async fn start_two_leaders(
    scenario: &mut Scenario,
    interceptor: impl Fn(&Request<Bytes>) -> Option<Interference> + Clone + Send + 'static,
) {
    for operator in &scenario.operators {
        operator.kill();
    }
    scenario.start_operator().intercept(interceptor.clone());
    scenario.start_second_leader(interceptor);
    scenario.wait_for_leaders(2).await;
}

#[tokio::test(start_paused = true)]
async fn two_leaders_that_are_killed_at_any_write_of_a_failover_cause_no_double_signature() {
    let mut scenario = Scenario::empty();
    add_failover_group(&scenario);
    start_two_leaders(&mut scenario, |_| None).await;
    let mut term = scenario.wait_for("a signature", || signing_term(&scenario, "a")).await;
    let identity = scenario.fleet.list("signingidentities").remove(0);

    for ((phase, added), to) in WRITES.into_iter().zip(["b", "a", "b"]) {
        let write = Some((phase.to_owned(), term + added));
        let fatal = write.clone();
        let kill = move |request: &Request<Bytes>| {
            (read_write(request.method(), request.uri(), request.body()) == fatal)
                .then_some(Interference::KillAfter)
        };
        start_two_leaders(&mut scenario, kill).await;
        scenario.wait_until_healthy(2).await;
        scenario.fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
            "metadata": {"name": format!("leave-term-{term}"), "namespace": NAMESPACE},
            "spec": {"identity": name(&identity), "epoch": term, "by": "ann", "failover": {"to": to}}}));
        let leaders = &scenario.operators[scenario.operators.len() - 2..];
        scenario.wait_until(&format!("a kill at {phase}"), || leaders.iter().any(Replica::has_ended)).await;
        // The other one may be killed too, by a write that comes too late.
        sleep(3 * SECOND).await;
        let mut accepted = scenario.api_requests();
        accepted
            .retain(|of| of.status == Some(StatusCode::OK) && read_write(&of.method, &of.uri, &of.body) == write);
        assert_eq!(accepted.len(), 1, "{phase}: {accepted:?}");

        start_two_leaders(&mut scenario, |_| None).await;
        let next = scenario.wait_for(&format!("{to} to sign"), || signing_term(&scenario, to)).await;
        assert_eq!(next, term + 1, "after a kill at {phase}");
        term = next;
    }
    sleep(30 * SECOND).await;
    assert_eq!(signing_term(&scenario, "b"), Some(term));
    assert_eq!(conflict(&scenario.fleet.cluster.machines.signatures()), None);
    scenario.assert_removed(&[]);
    scenario.finish();
}
