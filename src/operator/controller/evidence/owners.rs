//! Which policy or failover group has which key, and so reports the evidence against it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use kube::ResourceExt;
use mainstay_core::{
    encoding::hex,
    fleet::{ChainPod, Fleet},
    policy::{Key, NetworkPlan},
};
use mainstay_resources::{FailoverGroup, Family};
use mainstay_signing::split;
use mainstay_telemetry::cometbft::key_address;

use crate::controller::{
    chain_nodes::{self, ChainNode},
    context::Context,
};

/// Pods that keep changing their keys, or evidence against ever new ones, must not fill the memory.
const MOST_KEYS: usize = 20_000;
const ADVICE: &str =
    "Two processes may sign with one key: stop all that have it, and find the second before any starts again";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Scope {
    pub namespace: String,
    pub network: String,
}

impl Scope {
    /// Those with a watched key.
    pub fn list(ctx: &Context) -> BTreeSet<Self> {
        let policies = ctx.fleet().list_signing_policies();
        let policies = policies.iter().map(|policy| (policy.id.namespace.clone(), policy.network.clone()));
        let groups = ctx.stores.list_groups().into_iter();
        let groups = groups.map(|group| (group.namespace().unwrap_or_default(), group.spec.network.clone()));
        let is_served = |scope: &Self| {
            let network = ctx.stores.networks.get("", &scope.network).filter(|_| !ctx.is_foreign(&scope.network));
            network.is_some_and(|network| network.spec.allowed_namespaces.contains(&scope.namespace))
        };
        policies.chain(groups).map(|(namespace, network)| Self { namespace, network }).filter(is_served).collect()
    }

    pub fn list_pods<'a>(&'a self, fleet: &'a Fleet, chain: &NetworkPlan) -> Vec<ChainPod<'a>> {
        let mut pods = fleet.pods_of_chain(chain, Some(&self.namespace));
        pods.retain(|watched| watched.policy.network == self.network);
        pods
    }

    pub fn list_nodes(&self, ctx: &Context, chain: &NetworkPlan) -> Vec<ChainNode> {
        let groups = self.list_groups(ctx);
        let members = groups.iter().flat_map(|group| &group.spec.members);
        let pods: Vec<_> =
            members.filter_map(|member| ctx.stores.pods.get(&self.namespace, &member.pod_name()?)).collect();
        chain_nodes::list(ctx, chain, &self.namespace, &pods.iter().map(AsRef::as_ref).collect::<Vec<_>>())
    }

    fn list_groups(&self, ctx: &Context) -> Vec<Arc<FailoverGroup>> {
        let mut groups = ctx.stores.list_groups();
        groups.retain(|of| {
            of.metadata.namespace.as_ref() == Some(&self.namespace) && of.spec.network == self.network
        });
        groups
    }
}

/// Keys are named as their chain does: by address, index or public key. One stays known when its pod is gone.
#[derive(Debug, Default)]
pub struct Owners {
    /// By key: the uids of its policies and groups, each with the words for its holder.
    keys: BTreeMap<String, BTreeMap<String, String>>,
    /// By key: findings that are not reported. The pod with that key may answer only later.
    accused: BTreeMap<String, String>,
}

impl Owners {
    /// Adds the keys that polls and manifests show now.
    pub fn learn(&mut self, ctx: &Context, scope: &Scope, chain: &NetworkPlan) {
        if self.keys.len().max(self.accused.len()) > MOST_KEYS {
            *self = Self::default();
        }
        for watched in scope.list_pods(&ctx.fleet(), chain) {
            if let Some(address) = watched.address() {
                self.add_pod(address, &watched.policy.id.uid, &watched.pod.name);
            }
            for key in watched.declared_keys() {
                self.add(key.to_lowercase(), &watched.policy.id.uid, "this policy".into());
            }
        }
        for group in scope.list_groups(ctx) {
            let name = &group.spec.identity;
            let identity = ctx.stores.failover.as_ref().and_then(|stores| stores.identities.get("", name));
            let Some((identity, (_, key))) = identity.zip(split(name)) else { continue };
            let of_term = identity.status.iter().flat_map(|status| &status.additional_keys);
            for key in identity.spec.additional_keys.iter().chain(of_term).map(String::as_str).chain([key]) {
                let key = match chain.family {
                    Family::CometBFT => key_address(&hex(key).unwrap_or_default()),
                    _ => format!("0x{key}"),
                };
                self.add(key, &group.uid().unwrap_or_default(), "this group".into());
            }
        }
    }

    pub fn add_pod(&mut self, address: &str, policy: &str, pod: &str) {
        // A node's answer gets into a message.
        if address.len() == 40 && hex(address).is_some() {
            self.add(address.into(), policy, format!("the pod {pod}"));
        }
    }

    fn add(&mut self, key: String, owner: &str, holder: String) {
        self.keys.entry(key).or_default().insert(owner.into(), holder);
    }

    pub fn list_keys(&self) -> Vec<String> {
        self.keys.keys().cloned().collect()
    }

    /// `finding`: a sentence that the key completes.
    pub fn accuse(&mut self, keys: Vec<String>, finding: &str) {
        for key in keys {
            self.accused.entry(key).or_insert_with(|| finding.into());
        }
    }

    /// Hands the findings about known keys to the reconcilers of their owners.
    pub fn report(&mut self, ctx: &Context, scope: &Scope) {
        let now = ctx.clock.mono();
        self.accused.retain(|key, finding| {
            let Some(owners) = self.keys.get(key) else { return true };
            tracing::error!(namespace = scope.namespace, network = scope.network, "{finding} the key {key}");
            let file = |uid: &String| {
                let message = format!("{finding} the key {key} of {}. {ADVICE}", owners[uid]);
                ctx.known.evidence.lock().insert(uid.clone(), (message, now));
            };
            let mut paged = Vec::new();
            for group in scope.list_groups(ctx) {
                let Some(uid) = group.uid().filter(|uid| owners.contains_key(uid)) else { continue };
                file(&uid);
                paged.extend(ctx.choose_sinks(&group.metadata, &group.spec.notify));
                ctx.queues.groups.push(Key::new(&scope.namespace, &group.name_any()), now);
            }
            for policy in owners.keys().filter_map(|uid| ctx.fleet().policy(uid)) {
                // The policy of a group's members does not page the same sinks again.
                if paged.is_empty() || policy.sinks.iter().any(|sink| !paged.contains(sink)) {
                    file(&policy.id.uid);
                    ctx.queues.policies.push(Key::of(&policy), now);
                }
            }
            false
        });
    }
}
