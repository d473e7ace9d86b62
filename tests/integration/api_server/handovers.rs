//! Handovers without a signer process of Mainstay: the endpoint of an external signer moves, or the owner's job runs.

use std::{
    process::Child,
    time::{Duration, Instant},
};

use mainstay_resources::SigningIdentityStatus;
use mainstay_signing::{Phase, Record};
use serde_json::{Value, json};

use crate::api_server::{
    apiserver::Operator,
    stage::{JSON, MERGE, NAMESPACE, Stage, create, get, send, set, try_to},
};

const SOON: Duration = Duration::from_secs(120);
const GROUP: &str = "/apis/mainstay.dev/v1alpha1/namespaces/validator/failovergroups/val";
const POLICY: &str = "/apis/mainstay.dev/v1alpha1/namespaces/validator/nodehealthpolicies/val";
const JOBS: &str = "/apis/batch/v1/namespaces/validator/jobs";
const SIGNING: &str = "mainstay.dev/signing";

struct Handover {
    stage: Stage,
    _operator: Operator,
}

/// Waits until something is found.
async fn until<T>(what: &str, stage: &Stage, mut found: impl AsyncFnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = found().await {
            return found;
        }
        assert!(begun.elapsed() < SOON, "no {what}\n{}", stage.server.log());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn pod_path(member: &str) -> String {
    format!("/api/v1/namespaces/{NAMESPACE}/pods/val-{member}-0")
}

impl Handover {
    /// Two members with this handover method, and an operator process with the rights of the chart.
    async fn new(handover: &Value, objects: &[Value]) -> Self {
        let stage = Stage::new().await;
        stage.grant().await;
        let admin = &stage.server.client;
        for object in stage.server.rights(&json!({"failover": {"enabled": true}, "jobs": {"enabled": true}})) {
            let (kind, name) = (object["kind"].as_str().unwrap(), object["metadata"]["name"].as_str().unwrap());
            let ours = ["-rotation", "-jobs", "-handover", "-endpoints"].iter().any(|end| name.ends_with(end));
            if kind.starts_with("ValidatingAdmission") && ours {
                create(admin, &object).await;
            } else if kind == "ClusterRole" && object["metadata"]["annotations"]["helm.sh/hook"].is_null() {
                let path = format!("/apis/rbac.authorization.k8s.io/v1/clusterroles/{name}");
                send(admin, "PATCH", &path, MERGE, &json!({"rules": object["rules"]})).await.unwrap();
            }
        }
        for object in objects {
            create(admin, object).await;
        }
        // The nodes have no telemetry. Without a policy, their health does not count.
        send(admin, "DELETE", POLICY, JSON, &json!({})).await.unwrap();
        let mut change = handover.clone();
        change["gate"] = Value::Null;
        send(admin, "PATCH", GROUP, MERGE, &json!({"spec": {"automatic": true, "handover": change}}))
            .await
            .unwrap();
        let operator = stage.server.operator_of_groups("one");
        let this = Self { stage, _operator: operator };
        for member in ["a", "b"] {
            this.start(member).await;
        }
        this
    }

    async fn start(&self, member: &str) -> String {
        let pod = self.stage.start(member).await;
        let status = json!({"status": {"phase": "Running"}});
        self.patch(&format!("{}/status", pod_path(member)), &status).await;
        pod.uid
    }

    async fn patch(&self, path: &str, change: &Value) {
        send(&self.stage.server.client, "PATCH", path, MERGE, change).await.unwrap();
    }

    /// Starts an order as administrator, without waiting for its outcome.
    fn order(&self, arguments: &[&str]) -> Child {
        let all = [arguments, &["val", "-n", NAMESPACE]].concat();
        self.stage.server.mainstay(&all).spawn().unwrap()
    }

    fn init(&self) -> Child {
        self.order(&["init", "--assert", "the key was made today"])
    }

    async fn record(&self) -> Option<Record> {
        let status = self.stage.identity().await["status"].clone();
        let status: Option<SigningIdentityStatus> = serde_json::from_value(status).unwrap();
        status.map(|status| Record::try_from(&status).unwrap())
    }

    /// Waits until a member is the active signer of a term.
    async fn works(&self, member: &str, epoch: u64) -> Record {
        until(&format!("{member} in term {epoch}"), &self.stage, async || {
            self.record().await.filter(|record| {
                let here = matches!(&record.phase, Phase::Active(holder) if holder.pod.member == member && holder.boot.is_some());
                here && record.term.epoch.0 == epoch
            })
        })
        .await
    }

    /// Waits until a condition of the group contains these words.
    async fn says(&self, words: &str) {
        until(words, &self.stage, async || {
            let group = get(&self.stage.server.client, GROUP).await.unwrap();
            group["status"]["conditions"].to_string().contains(words).then_some(())
        })
        .await;
    }

    /// The label of a member's pod, and the pod's resourceVersion.
    async fn label(&self, member: &str) -> (String, u64) {
        let pod = get(&self.stage.server.client, &pod_path(member)).await.unwrap();
        let says = pod["metadata"]["labels"][SIGNING].as_str().unwrap_or_default().to_owned();
        (says, pod["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_endpoint_is_taken_from_one_before_the_other_gets_it() {
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "signer", "namespace": NAMESPACE},
        "spec": {"selector": {"app": "val"}, "ports": [{"port": 1234}]}});
    let group = Handover::new(&json!({"label": {"service": "signer"}}), &[service]).await;
    group.init().wait().unwrap();
    group.says("selects every member: add mainstay.dev/signing").await;
    assert_eq!((group.label("a").await.0, group.label("b").await.0), (String::new(), String::new()));

    let path = format!("/api/v1/namespaces/{NAMESPACE}/services/signer");
    group.patch(&path, &json!({"spec": {"selector": {SIGNING: "true"}}})).await;
    let first = group.works("a", 1).await;
    assert_eq!((first.claims, group.label("a").await.0.as_str()), (1, "true"));
    assert_ne!(group.label("b").await.0, "true");
    // If a user sets the label on another member's pod, it is corrected.
    group.patch(&pod_path("b"), &json!({"metadata": {"labels": {SIGNING: "true"}}})).await;
    until("correction", &group.stage, async || (group.label("b").await.0 == "false").then_some(())).await;

    assert!(group.order(&["failover", "--to", "b"]).wait().unwrap().success(), "{}", group.stage.server.log());
    group.works("b", 2).await;
    let (from, to) = (group.label("a").await, group.label("b").await);
    assert_eq!((from.0.as_str(), to.0.as_str()), ("false", "true"));
    assert!(from.1 < to.1, "one pod lost the label before the other got it: {from:?} {to:?}");

    // A recreated pod signs in a new term.
    let now = json!({"gracePeriodSeconds": 0});
    send(&group.stage.server.client, "DELETE", &pod_path("b"), JSON, &now).await.unwrap();
    let uid = group.start("b").await;
    let third = until("another term", &group.stage, async || {
        group.record().await.filter(|record| record.term.epoch.0 == 3 && record.claims == 1)
    })
    .await;
    let (holder, label) = (&third.holder().unwrap().pod, group.label(&third.holder().unwrap().pod.member).await.0);
    assert!(holder.member != "b" || holder.uid == uid, "{holder:?}");
    assert_eq!(label, "true");

    // A term with another handover method can only be begun by an operator.
    group.patch(GROUP, &json!({"spec": {"handover": {"label": null, "gate": {}}}})).await;
    let _order = Reaped(group.order(&["failover"]));
    group.says("ended another way than handover says").await;
    if group.stage.server.is_real() {
        label_changes_are_limited(&group).await;
    }
}

/// Admission control lets Mainstay's account change only its labels of a pod, and rejects them in pod templates.
async fn label_changes_are_limited(group: &Handover) {
    let (own, admin) = (group.stage.server.own_account(), &group.stage.server.client);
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
    let mut template = set("a");
    template["metadata"]["name"] = json!("val-c");
    try_to(admin, &template).await.unwrap();
    template["spec"]["template"]["metadata"]["labels"][SIGNING] = json!("true");
    let error = try_to(admin, &template).await.expect_err("refused");
    assert!(error.contains("remove it from the pod template"), "{error}");
}

/// A command whose result is not needed; killed when dropped.
struct Reaped(Child);

impl Drop for Reaped {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The value of an environment variable of a job.
fn variable(job: &Value, name: &str) -> String {
    let env = job["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
    let found = env.iter().find(|entry| entry["name"] == name).unwrap_or_else(|| panic!("{name}: {job}"));
    found["value"].as_str().unwrap_or_default().to_owned()
}

impl Handover {
    /// Waits for the job of a phase of a term.
    async fn job(&self, phase: &str, epoch: u64) -> Value {
        until(&format!("job {phase} {epoch}"), &self.stage, async || {
            let jobs = get(&self.stage.server.client, JOBS).await.unwrap();
            let mut jobs = jobs["items"].as_array().unwrap().iter();
            let is_it = |job: &&Value| {
                variable(job, "MAINSTAY_PHASE") == phase && variable(job, "MAINSTAY_EPOCH") == epoch.to_string()
            };
            jobs.find(is_it).cloned()
        })
        .await
    }

    /// Writes the status that the Job controller would write.
    async fn ends(&self, job: &Value, well: bool) {
        let now = "2026-01-01T00:00:00Z";
        let kinds = if well { ["SuccessCriteriaMet", "Complete"] } else { ["FailureTarget", "Failed"] };
        let conditions = kinds.map(|kind| {
            json!({"type": kind, "status": "True", "reason": "Test", "message": "as the test wants it",
                "lastProbeTime": now, "lastTransitionTime": now})
        });
        let mut status = json!({"startTime": now, "conditions": conditions});
        if well {
            status["completionTime"] = json!(now);
            status["succeeded"] = json!(1);
        }
        let path = format!("{JOBS}/{}/status", job["metadata"]["name"].as_str().unwrap());
        self.patch(&path, &json!({"status": status})).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_owner_s_job_ends_one_epoch_and_begins_the_next() {
    let cron_job = json!({"apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": {"name": "handover", "namespace": NAMESPACE},
        "spec": {"schedule": "0 0 1 1 *", "suspend": true, "jobTemplate": {"spec": {"template": {"spec": {
            "restartPolicy": "Never", "containers": [{"name": "it", "image": "handover"}]}}}}}});
    let group = Handover::new(&json!({"job": {"cronJob": "handover", "within": "2m"}}), &[cron_job]).await;
    let mut init = group.init();
    let job = group.job("activate", 1).await;
    assert_eq!((variable(&job, "MAINSTAY_FROM"), variable(&job, "MAINSTAY_TO")), (String::new(), "a".into()));
    assert_eq!(variable(&job, "MAINSTAY_IDENTITY"), crate::api_server::stage::KEY);
    assert!(group.record().await.unwrap().claims == 0, "the member signs only after the job has succeeded");
    group.ends(&job, true).await;
    group.works("a", 1).await;
    init.wait().unwrap();

    // The job fails: the failover is blocked until an operator confirms that the former signer has stopped.
    let mut order = group.order(&["failover", "--to", "b"]);
    let job = group.job("revoke", 1).await;
    assert_eq!((variable(&job, "MAINSTAY_FROM"), variable(&job, "MAINSTAY_TO")), ("a".into(), "b".into()));
    assert!(job["spec"]["activeDeadlineSeconds"].as_u64().unwrap() < 120);
    group.ends(&job, false).await;
    group.says("as the test wants it").await;
    tokio::time::sleep(Duration::from_secs(5)).await;
    let record = group.record().await.unwrap();
    assert!(matches!(record.phase, Phase::Revoking { blocked: Some(_), .. }), "{:?}", record.phase);
    let uid = record.holder().unwrap().pod.uid.clone();
    assert!(!uid.is_empty());
    let released = group.order(&["release", "--pod", &uid, "--assert", "I have looked"]).wait().unwrap();
    assert!(released.success(), "{}", group.stage.server.log());
    let job = group.job("activate", 2).await;
    assert_eq!((variable(&job, "MAINSTAY_FROM"), variable(&job, "MAINSTAY_TO")), ("a".into(), "b".into()));
    group.ends(&job, true).await;
    group.works("b", 2).await;
    order.wait().unwrap();

    // The job succeeds, which proves that the former signer has stopped.
    let mut order = group.order(&["failover", "--to", "a"]);
    let job = group.job("revoke", 2).await;
    group.ends(&job, true).await;
    let job = group.job("activate", 3).await;
    group.ends(&job, true).await;
    let third = group.works("a", 3).await;
    assert!(order.wait().unwrap().success());
    assert_eq!(third.hand_over, mainstay_signing::HandOver::Job);
    let jobs = get(&group.stage.server.client, JOBS).await.unwrap();
    assert_eq!(jobs["items"].as_array().unwrap().len(), 5, "every job ran once");
    if group.stage.server.is_real() {
        who_may_not_create_jobs_has_none_created(&group).await;
    }
}

async fn who_may_not_create_jobs_has_none_created(group: &Handover) {
    let account = group.stage.account("val-a", None).await;
    let rules = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
        "metadata": {"name": "groups", "namespace": NAMESPACE},
        "rules": [{"apiGroups": ["mainstay.dev"], "resources": ["failovergroups"], "verbs": ["*"]}]});
    let binding = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
        "metadata": {"name": "groups", "namespace": NAMESPACE},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "groups"},
        "subjects": [{"kind": "ServiceAccount", "name": "val-a", "namespace": NAMESPACE}]});
    create(&group.stage.server.client, &rules).await;
    create(&group.stage.server.client, &binding).await;
    let change = json!({"spec": {"handover": {"job": {"cronJob": "other"}}}});
    let begun = Instant::now();
    let error = loop {
        let refused =
            send(&account, "PATCH", &format!("{GROUP}?dryRun=All"), MERGE, &change).await.expect_err("refused");
        if refused.contains("verb create on jobs") || begun.elapsed() > SOON {
            break refused;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    };
    assert!(error.contains("or write another handover"), "{error}");
}
