//! A fleet with its operators: what a person does to it, and what the API server has seen.

use std::{collections::BTreeSet, fs, time::Duration};

use crate::{
    fleet::{Fleet, NAMESPACE, policy, stateful_set},
    repository,
};
use axum::body::Bytes;
use http::{Method, Request, Uri};
use mainstay_apiserver::{ApiServer, Object};
use mainstay_demo::{
    Condition,
    virtual_time::{ApiRequest, Interference, Replica},
};
use serde_json::{Value, json};
use tokio::time::sleep;

pub const SECOND: Duration = Duration::from_secs(1);
pub const MINUTE: Duration = Duration::from_secs(60);
/// `for` of the presets' rules `silent`, `stalled` and `behind`.
pub const RULE_FOR: Duration = Duration::from_mins(3);
/// `guard.warmUp` of the presets.
pub const WARM_UP: Duration = Duration::from_mins(5);
/// Two polls of the presets with their timeouts, and the requests of one step.
pub const REACTION: Duration = Duration::from_secs(15);
/// Every policy is evaluated several times within it, so that a wrong action would happen.
pub const SEVERAL_EVALUATIONS: Duration = Duration::from_mins(2);
/// Longer than any cooldown of a scenario, in virtual time.
const PATIENCE: Duration = Duration::from_mins(45);

pub const FULL_NODES: &str = "full-nodes";
pub const POLICIES: &str = "/apis/mainstay.dev/v1alpha1/namespaces/chain/nodehealthpolicies";
pub const PODS: &str = "/api/v1/namespaces/chain/pods";
pub const STOP: &str = "/api/v1/namespaces/mainstay-system/configmaps/mainstay-stop";

/// What the chart grants with its default values.
const PERMISSIONS: &str = "tests/e2e/chart/snapshots/e2e__chart__rights__permissions_match_the_reviewed_list.snap";
/// Resources that the chart grants only with the values for failover, jobs, readiness gates, logs or upgrades.
const OPTIONAL: [&str; 9] = [
    "pods/ephemeralcontainers",
    "failovergroups",
    "signingidentities",
    "signingorders",
    "namespaces",
    "cronjobs",
    "jobs",
    "pods/status",
    "pods/log",
];

/// An eviction or deletion of a pod that the API server has accepted from an operator.
#[derive(Debug)]
pub struct Removal {
    pub pod: String,
    pub at: Duration,
    pub request: ApiRequest,
}

pub struct Scenario {
    pub fleet: Fleet,
    /// All that were started, also those that have ended.
    pub operators: Vec<Replica>,
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn name(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}

/// Phase and reason of a remediation.
pub fn outcome(remediation: &Value) -> (&str, &str) {
    (text(&remediation["status"]["phase"]), text(&remediation["status"]["reason"]))
}

/// The step of a remediation, such as `restart`.
pub fn step(remediation: &Value) -> &str {
    remediation["spec"]["action"].as_object().and_then(|action| action.keys().next()).expect("an action")
}

/// A condition of an object, or null.
pub fn condition(object: &Value, kind: &str) -> Value {
    let mut all = object["status"]["conditions"].as_array().into_iter().flatten();
    all.find(|condition| condition["type"] == kind).cloned().unwrap_or_default()
}

/// Whether a remediation is over and has no finalizer.
pub fn has_ended(remediation: &Value) -> bool {
    ["Succeeded", "Failed", "Withdrawn", "Superseded"].contains(&outcome(remediation).0)
        && remediation["metadata"]["finalizers"].as_array().is_none_or(Vec::is_empty)
}

/// The policy for the `StatefulSet` `name`, with these fields of its spec. The preset has all others.
pub fn policy_with(name: &str, role: &str, fields: &Value) -> Value {
    let mut object = policy(name, role);
    for (field, value) in fields.as_object().expect("fields") {
        object["spec"][field] = value.clone();
    }
    object
}

/// Whether a request goes to a pod whose name starts with `prefix`.
pub fn goes_to(api: &ApiServer, uri: &Uri, prefix: &str) -> bool {
    let has_address = |pod: &Object| pod["status"]["podIP"].as_str() == uri.host();
    api.list("", "v1", "pods").iter().any(|pod| name(pod).starts_with(prefix) && has_address(pod))
}

/// Leads the requests for the installation's Lease to another one.
pub fn redirect_lease(uri: &Uri) -> Option<Interference> {
    let (from, to) = ("/namespaces/mainstay-system/leases", "/namespaces/default/leases");
    uri.path().contains(from).then_some(Interference::Redirect { from, to })
}

/// Two leaders overwrite each other's status of policies and networks as fast as the API server answers. This delay keeps
/// that cheap, and leaves the writes of the journal and the ledger as they are.
pub fn delay_status(request: &Request<Bytes>) -> Option<Interference> {
    let is_status = request.method() == Method::PATCH && request.uri().path().ends_with("/status");
    is_status.then_some(Interference::Delay(2 * SECOND))
}

/// Sends a JSON merge patch as the administrator.
pub async fn patch(client: kube::Client, path: &str, change: &Value) {
    let request = Request::patch(path).header("content-type", "application/merge-patch+json");
    let request = request.body(change.to_string().into_bytes()).expect("a request");
    client.request_text(request).await.unwrap_or_else(|error| panic!("PATCH {path}: {error}"));
}

pub fn emergency_stop(reason: Option<&str>) -> Value {
    json!({"metadata": {"annotations": {"mainstay.dev/stop": reason}}})
}

impl Scenario {
    /// Without pods, policies or operators.
    pub fn empty() -> Self {
        Self { fleet: Fleet::new(1), operators: Vec::new() }
    }

    /// Healthy full nodes under one operator. `fields` are those of [`policy_with`].
    pub async fn of_full_nodes(replicas: usize, fields: &Value) -> Self {
        let mut scenario = Self::empty();
        scenario.add_full_nodes(replicas, fields);
        scenario.start_operator();
        scenario.wait_until_healthy(replicas).await;
        scenario
    }

    pub fn add_full_nodes(&self, replicas: usize, fields: &Value) {
        self.fleet.create(stateful_set(FULL_NODES, replicas));
        self.fleet.create(policy_with(FULL_NODES, "FullNode", fields));
    }

    /// Two observed validators, which report the head of the chain while most full nodes hang.
    pub fn add_observed_validators(&self) {
        self.fleet.create(stateful_set("validators", 2));
        self.fleet.create(policy_with("validators", "Validator", &json!({"mode": "Observe"})));
    }

    /// Starts one in the pod `mainstay-N`, where N is its index in `operators`.
    pub fn start_operator(&mut self) -> &Replica {
        let index = self.operators.len();
        self.operators.push(self.fleet.cluster.start_operator(&format!("mainstay-{index}")).expect("an operator"));
        &self.operators[index]
    }

    /// With these lines beside the usual sink in its configuration.
    pub fn start_configured_operator(&mut self, lines: &str) -> &Replica {
        use mainstay_demo::virtual_time::{SINK, SINK_URL, options};
        let text = format!("sinks: {{{SINK}: {{webhook: {{url: '{SINK_URL}'}}}}}}\n{lines}");
        let config = mainstay_operator::config::Config::parse("config.yaml".as_ref(), &text).unwrap();
        self.operators.push(self.fleet.cluster.start_operator_with(options("mainstay-0"), config, 0).unwrap());
        self.operators.last().unwrap()
    }

    /// Starts an operator whose requests for the Lease reach another one, so that it leads beside the first.
    /// `interceptor` decides about its other requests.
    pub fn start_second_leader(
        &mut self,
        mut interceptor: impl FnMut(&Request<Bytes>) -> Option<Interference> + Send + 'static,
    ) {
        self.start_operator()
            .intercept(move |request| redirect_lease(request.uri()).or_else(|| interceptor(request)));
    }

    /// The indexes of the running operators that report that they lead.
    pub async fn leaders(&self) -> Vec<usize> {
        let mut leaders = Vec::new();
        for (index, operator) in self.operators.iter().enumerate().filter(|(_, operator)| !operator.has_ended()) {
            let (_, metrics) = operator.get("/metrics").await.expect("metrics");
            if metrics.lines().any(|line| line == "mainstay_leader 1") {
                leaders.push(index);
            }
        }
        leaders
    }

    pub async fn wait_for_leaders(&self, count: usize) -> Vec<usize> {
        for _ in 0..60 {
            let leaders = self.leaders().await;
            if leaders.len() == count {
                return leaders;
            }
            sleep(SECOND).await;
        }
        panic!("not {count} leaders after a minute: {:?}", self.leaders().await)
    }

    pub fn elapsed(&self) -> Duration {
        self.fleet.cluster.elapsed()
    }

    pub async fn read_page(&self, path: &str) -> Value {
        let (code, body) = self.operators[0].get(&format!("/api{path}")).await.expect("a page");
        assert!(code.is_success(), "{path}: {body}");
        serde_json::from_str(&body).expect("JSON")
    }

    pub async fn read_metric(&self, series: &str) -> String {
        let (_, metrics) = self.operators[0].get("/metrics").await.expect("metrics");
        metrics.lines().find_map(|line| line.strip_prefix(series)).expect(series).trim().to_owned()
    }

    pub fn list_incidents(&self) -> Vec<Value> {
        let policy = self.get("nodehealthpolicies", FULL_NODES);
        policy["status"]["incidents"].as_array().cloned().unwrap_or_default()
    }

    pub fn client(&self) -> kube::Client {
        self.fleet.cluster.client().expect("a client")
    }

    pub async fn patch(&self, path: &str, change: &Value) {
        patch(self.client(), path, change).await;
    }

    pub async fn edit_policy(&self, policy: &str, fields: &Value) {
        self.patch(&format!("{POLICIES}/{policy}"), &json!({"spec": fields})).await;
    }

    /// Requests the preset's restart of a full node, as `mainstay request` does.
    pub fn request_restart(&self, pod: &str, request: &str, network: &str) {
        let policy = self.get("nodehealthpolicies", FULL_NODES)["metadata"].clone();
        self.fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
            "metadata": {"name": request, "namespace": NAMESPACE},
            "spec": {"network": network, "attempt": 1, "requestedBy": "dora",
                "policy": {"name": FULL_NODES, "uid": policy["uid"], "generation": policy["generation"]},
                "target": {"slot": pod, "pod": pod, "uid": self.pod(pod)["metadata"]["uid"]},
                "action": {"restart": {"method": "Eviction", "within": "10m", "clear": "10s"}}}}));
    }

    pub async fn delete(&self, path: &str) {
        let request = Request::delete(path).body(Vec::new()).expect("a request");
        self.client().request_text(request).await.unwrap_or_else(|error| panic!("DELETE {path}: {error}"));
    }

    /// Changes the condition of a node, given the height of the chain.
    pub fn set_node(&self, pod: &str, condition: impl Fn(u64) -> Condition) {
        assert!(self.fleet.cluster.machines.set(pod, |_, height, _| condition(height)), "{pod} does not run");
    }

    pub fn hang(&self, pod: &str) {
        self.set_node(pod, |_| Condition::Hung);
    }

    /// These pods hang, and so do their replacements.
    pub fn keep_hanging(&self, pods: &'static [&str]) {
        let machines = self.fleet.cluster.machines.clone();
        tokio::spawn(async move {
            loop {
                for pod in pods {
                    machines.hang(pod);
                }
                sleep(SECOND / 2).await;
            }
        });
    }

    /// Its head stays where it is.
    pub fn stall(&self, pod: &str) {
        self.set_node(pod, Condition::Stuck);
    }

    pub fn recover(&self, pod: &str) {
        self.set_node(pod, |_| Condition::Well);
    }

    /// One of Mainstay's objects, or null.
    pub fn get(&self, plural: &str, wanted: &str) -> Object {
        self.fleet.list(plural).into_iter().find(|object| name(object) == wanted).unwrap_or_default()
    }

    /// A pod, or null.
    pub fn pod(&self, wanted: &str) -> Object {
        self.fleet.pods().into_iter().find(|pod| name(pod) == wanted).unwrap_or_default()
    }

    /// The entry of a pod in a policy's status, or null.
    pub fn target(&self, policy: &str, pod: &str) -> Value {
        let policy = self.get("nodehealthpolicies", policy);
        let mut targets = policy["status"]["targets"].as_array().into_iter().flatten();
        targets.find(|target| target["pod"] == pod).cloned().unwrap_or_default()
    }

    /// The remediations of a pod of this name, oldest first.
    pub fn remediations(&self, pod: &str) -> Vec<Object> {
        let mut all = self.fleet.list("noderemediations");
        all.retain(|of| of["spec"]["target"]["pod"] == pod);
        all.sort_by_key(|of| {
            (text(&of["metadata"]["creationTimestamp"]).to_owned(), of["spec"]["attempt"].as_i64())
        });
        all
    }

    pub fn steps(&self, pod: &str) -> Vec<String> {
        self.remediations(pod).iter().map(|of| step(of).to_owned()).collect()
    }

    /// The spec of the network's ledger.
    pub fn ledger(&self) -> Value {
        self.fleet.list("networkledgers").first().map_or_default(|ledger| ledger["spec"].clone())
    }

    /// The number of concurrency locks in use.
    pub fn count_locks(&self) -> usize {
        self.ledger()["seats"].as_array().map_or(0, Vec::len)
    }

    /// The notifications of severity `page`.
    pub fn pages(&self) -> Vec<Value> {
        let bodies = self.fleet.cluster.notices().into_iter().map(|notice| notice.body);
        bodies.filter(|body| body["severity"] == "page").collect()
    }

    /// Checks the number of alerts, each of which may be sent repeatedly.
    #[track_caller]
    pub fn assert_alerts(&self, count: usize) {
        let pages = self.pages();
        let keys: BTreeSet<_> = pages.iter().map(|page| text(&page["dedupeKey"])).collect();
        assert_eq!(keys.len(), count, "{pages:#?}");
    }

    /// The requests of all operators, in the order of their arrival.
    pub fn api_requests(&self) -> Vec<ApiRequest> {
        let mut all: Vec<_> = self.operators.iter().flat_map(Replica::api_requests).collect();
        all.sort_by_key(|request| request.at);
        all
    }

    pub fn removals(&self) -> Vec<Removal> {
        let removal = |request: ApiRequest| {
            let pod = request.uri.path().strip_prefix(PODS)?.strip_prefix('/')?;
            let pod = if request.method == Method::DELETE { pod } else { pod.strip_suffix("/eviction")? };
            // Without a status, the answer was lost after the request was processed.
            let is_accepted = request.status.is_none_or(|status| status.is_success());
            let pod = pod.to_owned();
            is_accepted.then_some(Removal { pod, at: request.at, request })
        };
        self.api_requests().into_iter().filter_map(removal).collect()
    }

    /// Checks that exactly these pods were removed, in any order.
    #[track_caller]
    pub fn assert_removed(&self, pods: &[&str]) {
        let mut removed: Vec<_> = self.removals().into_iter().map(|removal| removal.pod).collect();
        removed.sort();
        assert_eq!(removed, pods, "{}", self.describe());
    }

    /// The same, and that each was ready again before the next removal.
    #[track_caller]
    pub fn assert_removed_one_after_the_other(&self, pods: &[&str]) {
        self.assert_removed(pods);
        self.removals().windows(2).for_each(|pair| self.assert_ready_between(&pair[0], &pair[1]));
    }

    /// The first is ready again before any other is removed.
    #[track_caller]
    pub fn assert_removed_after_a_trial(&self, pods: &[&str]) {
        self.assert_removed(pods);
        let removals = self.removals();
        removals[1..].iter().for_each(|later| self.assert_ready_between(&removals[0], later));
    }

    #[track_caller]
    fn assert_ready_between(&self, first: &Removal, next: &Removal) {
        let began = self.fleet.cluster.now() - self.elapsed();
        let ready = condition(&self.pod(&first.pod), "Ready");
        let since: jiff::Timestamp = text(&ready["lastTransitionTime"]).parse().expect("a time");
        assert_eq!(ready["status"], "True");
        assert!(began + first.at < since && since <= began + next.at, "ready since {since}: {first:?}, {next:?}");
    }

    /// Checks what holds at the end of every scenario: no lock is left, and the chart permits every request.
    #[track_caller]
    pub fn finish(&self) {
        assert_eq!(self.count_locks(), 0, "{}", self.describe());
        let granted = fs::read_to_string(repository(PERMISSIONS)).expect("the reviewed permissions");
        let requests = self.api_requests();
        let denied = requests.iter().filter(|request| !is_permitted(request, &granted));
        let denied: BTreeSet<_> = denied.map(|request| format!("{} {}", request.method, request.uri)).collect();
        assert_eq!(denied, BTreeSet::new(), "the chart does not permit these requests");
    }

    /// The first value of `find`, which is called every virtual second.
    pub async fn wait_for<T>(&self, what: &str, mut find: impl FnMut() -> Option<T>) -> T {
        let deadline = self.elapsed() + PATIENCE;
        loop {
            if let Some(found) = find() {
                return found;
            }
            assert!(self.elapsed() < deadline, "gave up waiting for {what}\n{}", self.describe());
            sleep(SECOND).await;
        }
    }

    pub async fn wait_until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        self.wait_for(what, || holds().then_some(())).await;
    }

    /// Waits until all policies together report this number of healthy targets.
    pub async fn wait_until_healthy(&self, targets: usize) {
        self.wait_until(&format!("{targets} healthy targets"), || self.fleet.count_healthy() == targets as u64)
            .await;
    }

    /// Waits until a guard blocks the next step for a pod, and returns its message.
    pub async fn wait_until_blocked(&self, policy: &str, pod: &str, guard: &str) -> String {
        self.wait_for(&format!("{guard} to block {pod}"), || {
            let target = self.target(policy, pod);
            (target["guard"] == guard).then(|| text(&target["guardMessage"]).to_owned())
        })
        .await
    }

    /// Waits for the newest remediation of a pod with this step to be in a phase; if that is an end, without a finalizer.
    pub async fn wait_for_phase(&self, pod: &str, wanted: &str, phase: &str) -> Object {
        self.wait_for(&format!("a {wanted} of {pod} in the phase {phase}"), || {
            let newest = self.remediations(pod).into_iter().rfind(|of| step(of) == wanted)?;
            let is_running = ["AwaitingApproval", "Verifying"].contains(&phase);
            (outcome(&newest).0 == phase && (is_running || has_ended(&newest))).then_some(newest)
        })
        .await
    }

    /// Waits until a restart has succeeded, and checks that another pod has the name now.
    pub async fn wait_until_restarted(&self, pod: &str) -> Object {
        let restart = self.wait_for_phase(pod, "restart", "Succeeded").await;
        assert_ne!(self.pod(pod)["metadata"]["uid"], restart["spec"]["target"]["uid"], "{pod} was not replaced");
        restart
    }

    pub async fn wait_for_page(&self, state: &str) -> Value {
        self.wait_for(&format!("a page that is {state}"), || {
            self.pages().into_iter().find(|page| page["state"] == state)
        })
        .await
    }

    /// The state, for the message of a failure.
    pub fn describe(&self) -> String {
        let policies = self.fleet.list("nodehealthpolicies");
        let policies = policies
            .iter()
            .map(|of| format!("{}: {} {}", name(of), of["status"]["counts"], of["status"]["targets"]));
        let remediations = self.fleet.list("noderemediations");
        let remediations = remediations.iter().map(|of| {
            let (created, message) = (&of["metadata"]["creationTimestamp"], &of["status"]["message"]);
            format!("{created} {} of {}: {:?} {message}", step(of), of["spec"]["target"]["pod"], outcome(of))
        });
        let pages = self.pages();
        let pages = pages.iter().map(|page| format!("page: {} {}", page["state"], page["title"]));
        let lines: Vec<_> = policies.chain(remediations).chain(pages).collect();
        format!("after {:?}:\n{}", self.elapsed(), lines.join("\n"))
    }
}

/// Whether `granted`, with lines such as `*: create pods/eviction`, has the permission for a request.
fn is_permitted(request: &ApiRequest, granted: &str) -> bool {
    let parts: Vec<_> = request.uri.path().split('/').skip(1).collect();
    let (group, rest) = match &parts[..] {
        ["api", _, rest @ ..] => (String::new(), rest),
        ["apis", group, _, rest @ ..] => (format!(".{group}"), rest),
        // Such as `/version`, which every account may read.
        _ => return true,
    };
    let (namespace, rest) = match rest {
        ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
        rest => ("*", rest),
    };
    let Some(plural) = rest.first() else { return true };
    let subresource = rest.get(2).map_or_default(|part| format!("/{part}"));
    if OPTIONAL.contains(plural) || OPTIONAL.contains(&format!("{plural}{subresource}").as_str()) {
        return true;
    }
    // The Lease of a second leader stands in for the installation's.
    let namespace = if *plural == "leases" && namespace == "default" { "mainstay-system" } else { namespace };
    let verb = match request.method.as_str() {
        "GET" if request.uri.query().is_some_and(|query| query.contains("watch=true")) => "watch",
        "GET" if rest.len() == 1 => "list",
        "GET" => "get",
        "POST" => "create",
        "PUT" => "update",
        "PATCH" => "patch",
        _ => "delete",
    };
    let needed = format!("{verb} {plural}{group}{subresource}");
    let named = format!("{needed} {}", rest.get(1).unwrap_or(&""));
    let mut grants = granted.lines().filter_map(|line| line.split_once(": "));
    grants.any(|(place, grant)| ["*", namespace].contains(&place) && (grant == needed || grant == named))
}
