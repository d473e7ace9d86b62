//! What the members share: the identity, the group, its policy, and their rights.

use mainstay_core::client::{items, text};
use mainstay_resources::{Duration, REPLACES};
use serde_json::{Value, json};

use super::{Choices, Keys, Software, Validator, member::SIGNER, repairs::Repairs};
use crate::{
    objects::{allows_namespace, name_of},
    selector::{Labels, selects},
};

/// A `StatefulSet` and a `CronJob` may have 52 characters, and the longest ending has eight.
const LONGEST_NAME: usize = 44;
const LEAST_WINDOW: u64 = 4;
/// The kinds that must not take members for pods of the former validator.
const SELECTING: [&str; 3] = ["NodeHealthPolicy", "PodDisruptionBudget", "Service"];

pub(super) struct Group<'a> {
    pub validator: &'a Validator<'a>,
    pub identity: String,
    pub members: Vec<String>,
    /// Those that all members have.
    pub labels: Labels,
    keys: &'a Keys,
    network: &'a Value,
    sites: Option<&'a super::Sites>,
}

fn find_selector(object: &Value) -> Value {
    match (text(&object["kind"]), &object["spec"]) {
        ("NetworkPolicy", spec) => spec["podSelector"].clone(),
        ("Service", spec) if spec["selector"].is_object() => json!({"matchLabels": spec["selector"]}),
        (_, spec) => spec["selector"].clone(),
    }
}

fn is_selected_by(object: &Value, labels: &Labels) -> bool {
    let selector = find_selector(object);
    selector.is_object() && selects(&selector, labels)
}

/// The objects of a kind that select the validator's pod.
pub(super) fn list_selecting<'a>(validator: &Validator<'a>, kind: &str) -> impl Iterator<Item = &'a Value> {
    validator.list(kind).filter(|object| is_selected_by(object, &validator.labels()))
}

pub(super) fn find_policy<'a>(validator: &Validator<'a>) -> Option<&'a Value> {
    list_selecting(validator, "NodeHealthPolicy").next()
}

pub(super) fn find_network<'a>(
    validator: &Validator<'a>,
    keys: &Keys,
    named: Option<&str>,
) -> Result<&'a Value, String> {
    let family = if validator.software == Software::CometBft { "CometBFT" } else { "EthereumConsensus" };
    let (namespace, named) =
        (validator.namespace, named.or_else(|| find_policy(validator)?["spec"]["network"].as_str()));
    // A validator client does not say its chain in an answer.
    let public_chain = |name: &str| crate::chains::resolve(mainstay_resources::Family::EthereumConsensus, name);
    let settings = validator.read_settings();
    let configured = settings.find(&["network"]).and_then(|setting| public_chain(&setting.value));
    let fits = |network: &&Value| {
        let spec = &network["spec"];
        spec["family"] == family
            && allows_namespace(network, namespace)
            && keys.chain_id.as_ref().is_none_or(|id| spec["chainId"] == *id)
            && public_chain(text(&spec["chainId"])).zip(configured.as_ref()).is_none_or(|(its, own)| its == *own)
            && named.is_none_or(|name| network["metadata"]["name"] == name)
    };
    match validator.list("Network").filter(fits).collect::<Vec<_>>()[..] {
        [network] => Ok(network),
        [] => Err(format!(
            "no Network{} of its chain allows namespace {namespace}: add that to its allowedNamespaces, or apply what `mainstay discover -n {namespace}` prints",
            named.map_or_default(|name| format!(" {name}"))
        )),
        _ => Err("several Networks could be its own: name one with --network".into()),
    }
}

/// The validator's, without those by which something would select the members too.
fn choose_labels(validator: &Validator<'_>) -> Result<Labels, String> {
    let mut labels = validator.labels();
    labels.retain(|name, _| !name.starts_with("mainstay.dev/"));
    let selecting = SELECTING.into_iter().flat_map(|kind| validator.list(kind)).chain([validator.workload]);
    for object in selecting.filter(|object| is_selected_by(object, &validator.labels())) {
        let selector = find_selector(object);
        labels.retain(|name, _| {
            selector["matchLabels"][name].is_null()
                && items(&selector["matchExpressions"]).iter().all(|rule| rule["key"] != *name)
        });
        if object["kind"] != "Service" && selects(&selector, &labels) {
            return Err(format!(
                "{} {} would select the members too: let it select by a label",
                text(&object["kind"]),
                name_of(object)
            ));
        }
    }
    labels.insert(SIGNER.into(), validator.name.into());
    Ok(labels)
}

pub(super) fn describe_role(
    validator: &Validator<'_>,
    kind: &str,
    name: &str,
    rules: &Value,
    accounts: &[String],
) -> [Value; 2] {
    let describe = |name| json!({"kind": "ServiceAccount", "name": name, "namespace": validator.namespace});
    let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": kind, "name": name});
    let binding = json!({"roleRef": role, "subjects": accounts.iter().map(describe).collect::<Value>()});
    [
        validator.describe(kind, name, json!({"rules": rules})),
        validator.describe(&format!("{kind}Binding"), name, binding),
    ]
}

impl<'a> Group<'a> {
    pub fn plan(validator: &'a Validator<'a>, keys: &'a Keys, choices: &'a Choices) -> Result<Self, String> {
        let network = find_network(validator, keys, choices.network.as_deref())?;
        let key = keys.public.first().ok_or("it has no key")?;
        let chain = text(&network["spec"]["chainId"]);
        if chain.starts_with(crate::membership::UNKNOWN_CHAIN) {
            return Err(format!(
                "Network {} has no real chain id, so the signer would refuse every vote: write that of the genesis into its chainId",
                name_of(network)
            ));
        }
        let identity = mainstay_signing::identity_name(chain, key);
        let members = ('a'..='z')
            .take(choices.sites.as_ref().map_or(choices.members.into(), |sites| sites.names.len()))
            .map(String::from)
            .collect();
        let labels = choose_labels(validator)?;
        let group = Self { validator, identity, members, labels, keys, network, sites: choices.sites.as_ref() };
        group.check_names().map(|()| group)
    }

    /// Applying the result must replace nothing but an earlier result.
    fn check_names(&self) -> Result<(), String> {
        let Validator { name, namespace, .. } = *self.validator;
        if name.len() > LONGEST_NAME {
            return Err(format!(
                "its name has more than {LONGEST_NAME} characters, and those of the members would be too long: rename it"
            ));
        }
        let find = |kind: &str, name: &str| self.validator.get(kind, name);
        let is_foreign = |object: &&Value| find_selector(object)["matchLabels"][SIGNER] != name;
        let sets = self.members.iter().filter_map(|member| find("StatefulSet", &self.name_set(member)));
        let shared = SELECTING
            .into_iter()
            .chain(["NetworkPolicy"])
            .filter_map(|kind| find(kind, &self.name_shared_objects()));
        let taken = sets
            .chain(shared)
            .find(is_foreign)
            .or(find("FailoverGroup", name).filter(|group| group["spec"]["identity"] != self.identity))
            .or(find("SigningIdentity", &self.identity).filter(|identity| {
                identity["spec"]["group"] != name || identity["spec"]["namespace"] != namespace
            }));
        taken.map_or(Ok(()), |object| {
            Err(format!(
                "{} {} exists for something else, and would be replaced: remove it if it is not in use",
                text(&object["kind"]),
                name_of(object)
            ))
        })
    }

    pub fn name_set(&self, member: &str) -> String {
        format!("{}-{member}", self.validator.name)
    }

    pub fn name_shared_objects(&self) -> String {
        self.name_set("members")
    }

    pub fn selector(&self) -> Value {
        json!({"matchLabels": {SIGNER: self.validator.name}})
    }

    /// In milliseconds.
    fn block_time(&self) -> u64 {
        text(&self.network["spec"]["blockTime"]).parse().map_or(6_000, Duration::as_millis).max(1)
    }

    /// As many blocks as fit into this time (milliseconds), and at most a tenth of the misses for which the chain jails.
    fn choose_window(&self, time: u64, most: u64) -> u64 {
        let below_jail = self.keys.allowed_misses.map_or(most, |misses| (misses / 10).max(LEAST_WINDOW));
        (time / self.block_time()).clamp(20, most).min(below_jail)
    }

    pub fn describe(&self, source: &Value, repairs: &Repairs) -> Vec<(&'static str, Value)> {
        let (validator, network, shared) =
            (self.validator, &self.network["metadata"]["name"], self.name_shared_objects());
        let (&Validator { name, namespace, .. }, policy) = (validator, self.describe_policy(source, repairs));
        let mut identity = json!({"network": network, "namespace": namespace, "group": name});
        let members: Vec<_> = self
            .members
            .iter()
            .map(|member| json!({"name": member, "statefulSet": self.name_set(member)}))
            .collect();
        let mut group =
            json!({"network": network, "identity": self.identity, "members": members, "automatic": true});
        if validator.software == Software::CometBft {
            // Two minutes of blocks: the signer then outlasts a minute without the API server.
            (identity["window"], group["handover"]) =
                (json!(self.choose_window(120_000, 200)), json!({"gate": {}}));
        } else {
            (identity["additionalKeys"], group["handover"]) =
                (json!(self.keys.public[1..]), json!({"keymanager": {}}));
        }
        if let Some(sites) = self.sites {
            // Ten minutes of blocks: when the arbiter fails, a person has at least five.
            identity["window"] = json!(self.choose_window(600_000, 1_000));
            for (index, site) in sites.names.iter().enumerate() {
                group["members"][index]["site"] = json!(site);
            }
        }
        if let Some(sinks) = policy.get("notify") {
            group["notify"] = sinks.clone();
        }
        let replaces = format!("{}/{name}", text(&validator.workload["kind"]).to_ascii_lowercase());
        // A revert in Git that deleted the group would take its fence along, and start the former validator.
        let kept = json!({"annotations": {"argocd.argoproj.io/sync-options": "Prune=false",
            "helm.sh/resource-policy": "keep", "kustomize.toolkit.fluxcd.io/prune": "disabled"}});
        let mut group = json!({"metadata": kept, "spec": group});
        if self.sites.is_none_or(super::Sites::has_former_validator) {
            group["metadata"]["annotations"][REPLACES] = json!(replaces);
        }
        let allow = |resource: &str, verb: &str| json!({"apiGroups": ["mainstay.dev"], "resources": [resource], "resourceNames": [self.identity], "verbs": [verb]});
        let rules = json!([allow("signingidentities", "get"), allow("signingidentities/status", "update")]);
        let accounts: Vec<_> = self.members.iter().map(|member| self.name_set(member)).collect();
        let [role, binding] =
            describe_role(validator, "ClusterRole", &format!("{namespace}.{name}.signer"), &rules, &accounts);
        let with_spec = |kind: &str, spec: Value| validator.describe(kind, &shared, json!({"spec": spec}));
        let identity =
            validator.describe("SigningIdentity", &self.identity, json!({"metadata": kept, "spec": identity}));
        let budget =
            json!({"maxUnavailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow", "selector": self.selector()});
        let service = json!({"clusterIP": "None", "publishNotReadyAddresses": true, "selector": {SIGNER: name}});
        vec![
            ("The key. No member signs before `mainstay adopt`.", identity),
            ("All that a signer may do.", role),
            ("", binding),
            (
                "It keeps the former validator from starting again, so only a person deletes it.",
                validator.describe("FailoverGroup", name, group),
            ),
            (
                "A fault costs a failover and a restart. Only those that do not help count against the budget.",
                with_spec("NodeHealthPolicy", policy),
            ),
            ("", with_spec("PodDisruptionBudget", budget)),
            ("", with_spec("Service", service)),
        ]
    }

    /// The rules, sources, needs and sinks of the validator's own policy stay.
    fn describe_policy(&self, source: &Value, repairs: &Repairs) -> Value {
        let former = find_policy(self.validator).map_or(&Value::Null, |policy| &policy["spec"]);
        let keep = |from: &Value| Value::Object(from.as_object().cloned().unwrap_or_default());
        let (mut spec, mut steps) = (keep(former), keep(&former["remediation"]));
        // A handover of Ethereum keys pauses them for longer than a restart takes.
        let is_quick = self.validator.software == Software::CometBft;
        (steps["restart"], steps["page"]) = (keep(&steps["restart"]), keep(&steps["page"]));
        steps["failover"] = json!({"group": self.validator.name, "first": is_quick});
        repairs.add_steps(&mut spec, &mut steps);
        (spec["remediation"], spec["selector"]) = (steps, self.selector());
        // A budget for one pod would also count the failovers.
        spec.get_mut("guard").and_then(Value::as_object_mut).map(|guard| guard.remove("budget"));
        (spec["network"], spec["role"], spec["mode"]) =
            (self.network["metadata"]["name"].clone(), json!("Validator"), json!("Enforce"));
        if items(&spec["telemetry"]).is_empty() {
            spec["telemetry"] = json!([source]);
        }
        for source in spec["telemetry"].as_array_mut().into_iter().flatten() {
            // A miss is seen only after a poll, which by default would skip blocks of a fast chain.
            if source["cometbft"].is_object() && source["every"].is_null() && self.block_time() < 5_000 {
                source["every"] = json!(Duration::from_millis(self.block_time().max(1_000)));
            }
        }
        spec
    }

    /// The objects that select the validator and no member.
    pub fn list_left_behind(&self, kind: &'static str) -> impl Iterator<Item = &'a Value> {
        list_selecting(self.validator, kind).filter(|object| !is_selected_by(object, &self.labels))
    }

    pub fn list_notes(&self) -> Vec<String> {
        let label = format!("{SIGNER}={}", self.validator.name);
        let services = self.list_left_behind("Service").map(|service| {
            format!("Service {} will lead to no member: if it should, let it select {label}", name_of(service))
        });
        let mut notes: Vec<_> = services.collect();
        if self.validator.software == Software::CometBft {
            if self.keys.allowed_misses.is_none() {
                notes.push("the chain's limit for jail is unknown: if the group reports `Renewing: False`, keep the window below a tenth of the blocks that a validator may miss".into());
            }
            notes.push("genesis, config.toml and data have to come from the pod's ConfigMaps, its init containers or its peers".into());
            notes.push("each member makes its own node id: add it to private_peer_ids of your sentries".into());
        }
        notes
    }
}
