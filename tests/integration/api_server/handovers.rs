//! Handovers without a signer process of Mainstay: the endpoint of an external signer moves, or the owner's job runs.

use std::time::Duration;

use mainstay_signing::{Phase, Record};
use mainstay_test_support::{
    requests::{MERGE, create, dry_run, get, send, wait_for_object, wait_for_rejection},
    wait::eventually,
};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, GROUP, KEY, NAMESPACE, member_set, pod_path},
    installation::install_admission_policies,
    operator::Operator,
    orders::INIT,
};

const JOBS: &str = "/apis/batch/v1/namespaces/validator/jobs";
const SIGNING: &str = "mainstay.dev/signing";

/// Two members with a handover method, and their operator.
struct Handover {
    _operator: Operator,
    example: Example,
}

impl Handover {
    async fn start(handover: &Value, object: &Value) -> Self {
        let values = json!({"failover": {"enabled": true}, "jobs": {"enabled": true, "unbounded": true}});
        let example = Example::install_for_operator(&values).await;
        install_admission_policies(&example.server, &values, &["-rotation", "-jobs", "-handover", "-endpoints"])
            .await;
        create(&example.server.client, object).await;
        let mut change = handover.clone();
        change["gate"] = Value::Null;
        example.patch(GROUP, &json!({"spec": {"automatic": true, "handover": change}})).await;
        let this = Self { _operator: example.server.start_failover_operator(), example };
        for member in ["a", "b"] {
            this.start_member(member).await;
        }
        this
    }

    /// Returns the uid of its pod.
    async fn start_member(&self, member: &str) -> String {
        let pod = self.example.create_pod(member).await;
        self.example.set_pod_phase(member, "Running").await;
        pod.uid
    }

    /// Waits until a member is the active signer of a term.
    async fn wait_until_active(&self, member: &str, epoch: u64) -> Record {
        let is_active = |record: &Record| {
            let claimed = matches!(&record.phase, Phase::Active(holder) if holder.pod.member == member && holder.boot.is_some());
            claimed && record.term.epoch.0 == epoch
        };
        self.example.wait_for_record(&format!("{member} signs in term {epoch}"), is_active).await
    }

    /// Waits until any condition of the group contains these words.
    async fn wait_for_words(&self, words: &str) {
        let has_words = |group: &Value| group["status"]["conditions"].to_string().contains(words);
        wait_for_object(&self.example.server.client, words, GROUP, has_words).await;
    }

    /// The label of a member's pod, and the pod's resourceVersion.
    async fn label(&self, member: &str) -> (String, u64) {
        let pod = get(&self.example.server.client, &pod_path(member)).await.unwrap();
        let value = pod["metadata"]["labels"][SIGNING].as_str().unwrap_or_default().to_owned();
        (value, pod["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap())
    }
}

#[tokio::test]
async fn signing_label_leaves_one_member_before_the_other_gets_it() {
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "signer", "namespace": NAMESPACE},
        "spec": {"selector": {"app": "val"}, "ports": [{"port": 1234}]}});
    let group = Handover::start(&json!({"label": {"service": "signer"}}), &service).await;
    group.example.begin_order(&INIT).await;
    group.wait_for_words("selects every member: add mainstay.dev/signing").await;
    assert_eq!((group.label("a").await.0, group.label("b").await.0), (String::new(), String::new()));

    let path = format!("/api/v1/namespaces/{NAMESPACE}/services/signer");
    group.example.patch(&path, &json!({"spec": {"selector": {SIGNING: "true"}}})).await;
    let first = group.wait_until_active("a", 1).await;
    assert_eq!((first.claims, group.label("a").await.0.as_str()), (1, "true"));
    assert_ne!(group.label("b").await.0, "true");
    // If a user sets the label on another member's pod, it is corrected.
    group.example.patch(&pod_path("b"), &json!({"metadata": {"labels": {SIGNING: "true"}}})).await;
    let is_corrected = |pod: &Value| pod["metadata"]["labels"][SIGNING] == "false";
    wait_for_object(&group.example.server.client, "the label is corrected", &pod_path("b"), is_corrected).await;

    group.example.order(&["failover", "--to", "b"]).await;
    group.wait_until_active("b", 2).await;
    let (from, to) = (group.label("a").await, group.label("b").await);
    assert_eq!((from.0.as_str(), to.0.as_str()), ("false", "true"));
    assert!(from.1 < to.1, "one pod lost the label before the other got it: {from:?} {to:?}");

    // A recreated pod signs in a new term.
    group.example.delete_by_force(&pod_path("b")).await;
    let uid = group.start_member("b").await;
    let third = group
        .example
        .wait_for_record("term 3 is claimed", |record| record.term.epoch.0 == 3 && record.claims == 1)
        .await;
    let (holder, label) = (&third.holder().unwrap().pod, group.label(&third.holder().unwrap().pod.member).await.0);
    assert!(holder.member != "b" || holder.uid == uid, "{holder:?}");
    assert_eq!(label, "true");

    // A term with another handover method can only be begun by a person.
    group.example.patch(GROUP, &json!({"spec": {"handover": {"label": null, "gate": {}}}})).await;
    group.example.begin_order(&["failover"]).await;
    group.wait_for_words("ended another way than handover says").await;
    if group.example.server.is_real() {
        label_changes_are_limited(&group).await;
    }
}

/// Admission control lets Mainstay's account change only its labels of a pod, and rejects them in pod templates.
async fn label_changes_are_limited(group: &Handover) {
    let (own, admin) = (group.example.server.operator_client(), &group.example.server.client);
    let change = async |labels: Value| {
        let path = format!("{}?dryRun=All", pod_path("a"));
        send(&own, "PATCH", &path, MERGE, &json!({"metadata": {"labels": labels}})).await
    };
    change(json!({SIGNING: "true"})).await.unwrap();
    for labels in [json!({SIGNING: "yes"}), json!({"app": "x"}), json!({SIGNING: "true", "other": "x"})] {
        let error = change(labels.clone()).await.expect_err("refused");
        assert!(
            error.contains("can change only the label mainstay.dev/in-rotation and mainstay.dev/signing"),
            "{labels}: {error}"
        );
    }
    let mut template = member_set("a");
    template["metadata"]["name"] = json!("val-c");
    dry_run(admin, &template).await.unwrap();
    template["spec"]["template"]["metadata"]["labels"][SIGNING] = json!("true");
    let error = dry_run(admin, &template).await.expect_err("refused");
    assert!(error.contains("remove it from the pod template"), "{error}");
}

/// The value of an environment variable of a job.
fn variable(job: &Value, name: &str) -> String {
    let env = job["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
    let found = env.iter().find(|entry| entry["name"] == name).unwrap_or_else(|| panic!("{name}: {job}"));
    found["value"].as_str().unwrap_or_default().to_owned()
}

impl Handover {
    /// Waits for the job of a phase of a term.
    async fn wait_for_job(&self, phase: &str, epoch: u64) -> Value {
        let is_it = |job: &&Value| {
            variable(job, "MAINSTAY_PHASE") == phase && variable(job, "MAINSTAY_EPOCH") == epoch.to_string()
        };
        eventually(&format!("the job {phase} of term {epoch} exists"), async || {
            self.example.get(JOBS).await["items"].as_array().unwrap().iter().find(is_it).cloned().ok_or("not yet")
        })
        .await
    }

    /// Writes the status that the Job controller would write.
    async fn finish_job(&self, job: &Value, succeeded: bool) {
        let now = "2026-01-01T00:00:00Z";
        let kinds = if succeeded { ["SuccessCriteriaMet", "Complete"] } else { ["FailureTarget", "Failed"] };
        let conditions = kinds.map(|kind| {
            json!({"type": kind, "status": "True", "reason": "Test", "message": "as the test wants it",
                "lastProbeTime": now, "lastTransitionTime": now})
        });
        let mut status = json!({"startTime": now, "conditions": conditions});
        if succeeded {
            status["completionTime"] = json!(now);
            status["succeeded"] = json!(1);
        }
        let path = format!("{JOBS}/{}/status", job["metadata"]["name"].as_str().unwrap());
        self.example.patch(&path, &json!({"status": status})).await;
    }
}

#[tokio::test]
async fn handover_jobs_end_one_term_and_begin_the_next() {
    let cron_job = json!({"apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": {"name": "handover", "namespace": NAMESPACE},
        "spec": {"schedule": "0 0 1 1 *", "suspend": true, "jobTemplate": {"spec": {"template": {"spec": {
            "restartPolicy": "Never", "containers": [{"name": "it", "image": "handover"}]}}}}}});
    let group = Handover::start(&json!({"job": {"cronJob": "handover", "within": "2m"}}), &cron_job).await;
    let init = group.example.begin_order(&INIT).await;
    let job = group.wait_for_job("activate", 1).await;
    assert_eq!((variable(&job, "MAINSTAY_FROM"), variable(&job, "MAINSTAY_TO")), (String::new(), "a".into()));
    assert_eq!(variable(&job, "MAINSTAY_IDENTITY"), KEY);
    assert!(
        group.example.record().await.unwrap().claims == 0,
        "the member signs only after the job has succeeded"
    );
    group.finish_job(&job, true).await;
    group.wait_until_active("a", 1).await;
    assert_eq!(group.example.wait_for_outcome(&init).await.0, "Done");

    // The job fails: the failover is blocked until a person confirms that the former signer has stopped.
    let order = group.example.begin_order(&["failover", "--to", "b"]).await;
    let job = group.wait_for_job("revoke", 1).await;
    assert_eq!((variable(&job, "MAINSTAY_FROM"), variable(&job, "MAINSTAY_TO")), ("a".into(), "b".into()));
    assert!(job["spec"]["activeDeadlineSeconds"].as_u64().unwrap() < 120);
    group.finish_job(&job, false).await;
    group.wait_for_words("as the test wants it").await;
    group.example.server.observe_for(Duration::from_secs(5)).await;
    let record = group.example.record().await.unwrap();
    assert!(matches!(record.phase, Phase::Revoking { blocked: Some(_), .. }), "{:?}", record.phase);
    let uid = record.holder().unwrap().pod.uid.clone();
    assert_ne!(uid, "");
    group.example.order(&["release", "--pod", &uid, "--assert", "I have looked"]).await;
    let job = group.wait_for_job("activate", 2).await;
    assert_eq!((variable(&job, "MAINSTAY_FROM"), variable(&job, "MAINSTAY_TO")), ("a".into(), "b".into()));
    group.finish_job(&job, true).await;
    group.wait_until_active("b", 2).await;
    assert_eq!(group.example.wait_for_outcome(&order).await.0, "Done");

    // The job succeeds, which proves that the former signer has stopped.
    let order = group.example.begin_order(&["failover", "--to", "a"]).await;
    let job = group.wait_for_job("revoke", 2).await;
    group.finish_job(&job, true).await;
    let job = group.wait_for_job("activate", 3).await;
    group.finish_job(&job, true).await;
    let third = group.wait_until_active("a", 3).await;
    assert_eq!(group.example.wait_for_outcome(&order).await.0, "Done");
    assert_eq!(third.hand_over, mainstay_signing::HandOver::Job);
    let jobs = get(&group.example.server.client, JOBS).await.unwrap();
    assert_eq!(jobs["items"].as_array().unwrap().len(), 5, "every job ran once");
    if group.example.server.is_real() {
        job_handover_needs_the_right_to_create_jobs(&group).await;
    }
}

async fn job_handover_needs_the_right_to_create_jobs(group: &Handover) {
    let account = group.example.account_client("val-a", None).await;
    let rules = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
        "metadata": {"name": "groups", "namespace": NAMESPACE},
        "rules": [{"apiGroups": ["mainstay.dev"], "resources": ["failovergroups"], "verbs": ["*"]}]});
    let binding = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
        "metadata": {"name": "groups", "namespace": NAMESPACE},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "groups"},
        "subjects": [{"kind": "ServiceAccount", "name": "val-a", "namespace": NAMESPACE}]});
    create(&group.example.server.client, &rules).await;
    create(&group.example.server.client, &binding).await;
    let change = json!({"spec": {"handover": {"job": {"cronJob": "other"}}}});
    let attempt = async || send(&account, "PATCH", &format!("{GROUP}?dryRun=All"), MERGE, &change).await;
    let error = wait_for_rejection("verb create on jobs", attempt).await;
    assert!(error.contains("or write another handover"), "{error}");
}
