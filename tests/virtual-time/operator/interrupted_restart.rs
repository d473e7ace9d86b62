//! The operator is killed around the eviction, loses its answer, or is stopped right before it.

use http::{Method, Uri};
use mainstay_apiserver::{Effect, Fault};
use mainstay_demo::virtual_time::Interference;
use serde_json::json;

use super::scenario::{FULL_NODES, SECOND, STOP, Scenario, emergency_stop, has_ended, outcome, patch};

const POD: &str = "full-nodes-1";
const CREATE: &str = "POST noderemediations";
const LOCK: &str = "PUT networkledgers";
const STATUS: &str = "PUT noderemediations/status";
const EVICT: &str = "POST pods/eviction";

/// The kind of a write to the journal, the ledger or a pod.
fn classify_write(method: &Method, uri: &Uri) -> Option<String> {
    let mut parts =
        uri.path().split('/').skip_while(|part| !["noderemediations", "networkledgers", "pods"].contains(part));
    let resource = parts.next().filter(|_| method != Method::GET)?;
    let subresource = parts.nth(1).map_or_default(|part| format!("/{part}"));
    Some(format!("{method} {resource}{subresource}"))
}

/// Hangs `POD`, and calls `interfere` at the `nth` write of a kind since the remediation is created.
async fn start(
    kind: &'static str,
    nth: usize,
    mut interfere: impl FnMut(kube::Client) -> Interference + Send + 'static,
) -> Scenario {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let (client, mut has_begun, mut seen) = (scenario.client(), false, 0);
    scenario.operators[0].intercept(move |request| {
        let write = classify_write(request.method(), request.uri())?;
        has_begun |= write == CREATE;
        let counts = has_begun && write == kind;
        seen += usize::from(counts);
        (counts && seen == nth).then(|| interfere(client.clone()))
    });
    scenario.hang(POD);
    scenario
}

async fn assert_restarted_once(scenario: &Scenario) {
    scenario.wait_until_restarted(POD).await;
    for remediation in scenario.remediations(POD) {
        let is_harmless = ["Succeeded", "Withdrawn"].contains(&outcome(&remediation).0);
        assert!(is_harmless && has_ended(&remediation), "{}", scenario.describe());
    }
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

async fn assert_next_operator_restarts_once(kind: &'static str, nth: usize, kill: Interference) {
    let mut scenario = start(kind, nth, move |_| kill).await;
    scenario.wait_until("the operator to be killed", || scenario.operators[0].has_ended()).await;
    scenario.start_operator();
    assert_restarted_once(&scenario).await;
}

#[tokio::test(start_paused = true)]
async fn restart_is_journaled_and_locked_before_the_eviction() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.hang(POD);
    assert_restarted_once(&scenario).await;
    let requests = scenario.api_requests();
    let writes = requests.iter().filter_map(|request| classify_write(&request.method, &request.uri));
    let writes: Vec<_> = writes.skip_while(|write| write != CREATE).collect();
    assert_eq!(writes, [CREATE, LOCK, STATUS, EVICT, STATUS, STATUS, LOCK, "PATCH noderemediations"]);
}

#[tokio::test(start_paused = true)]
async fn kill_after_the_journal_entry_leads_to_one_eviction() {
    assert_next_operator_restarts_once(CREATE, 1, Interference::KillAfter).await;
}

#[tokio::test(start_paused = true)]
async fn kill_before_the_eviction_leads_to_one_eviction() {
    assert_next_operator_restarts_once(EVICT, 1, Interference::KillBefore).await;
}

#[tokio::test(start_paused = true)]
async fn kill_after_the_eviction_repeats_nothing() {
    assert_next_operator_restarts_once(EVICT, 1, Interference::KillAfter).await;
}

#[tokio::test(start_paused = true)]
async fn kill_at_the_start_of_the_verification_repeats_nothing() {
    assert_next_operator_restarts_once(STATUS, 2, Interference::KillAfter).await;
}

#[tokio::test(start_paused = true)]
async fn lost_answer_to_the_eviction_repeats_nothing() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let faults = scenario.operators[0].api_faults();
    faults.inject(Fault {
        method: "POST",
        path: "/eviction".into(),
        after: 0,
        times: 1,
        effect: Effect::AnswerLost,
    });
    scenario.hang(POD);
    assert_restarted_once(&scenario).await;
    assert!(faults.are_over());
}

#[tokio::test(start_paused = true)]
async fn emergency_stop_between_the_lock_and_the_eviction_withdraws_the_restart() {
    let stop = |client| {
        tokio::spawn(async { patch(client, STOP, &emergency_stop(Some("drill"))).await });
        Interference::Delay(SECOND / 10)
    };
    let scenario = start(LOCK, 1, stop).await;
    let withdrawn = scenario.wait_for_phase(POD, "restart", "Withdrawn").await;
    assert_eq!(outcome(&withdrawn).1, "EmergencyStop");
    scenario.wait_until_blocked(FULL_NODES, POD, "EmergencyStop").await;
    scenario.assert_removed(&[]);

    scenario.patch(STOP, &emergency_stop(None)).await;
    assert_restarted_once(&scenario).await;
}
