//! A group with one member at each of several sites. Each cluster, and the arbiter, gets its own part of the objects.

use itertools::Itertools as _;
use mainstay_core::client::text;
use serde_json::{Value, json};

use super::{Conversion, Software, group::Group};

/// In place of the name of a site.
const ARBITER: &str = "arbiter";

#[derive(Clone, Debug)]
pub struct Sites {
    /// The validator runs at the first.
    pub names: Vec<String>,
    /// The site whose objects are wanted, or the arbiter.
    pub part: String,
}

impl Sites {
    pub(super) fn find_obstacle(&self, software: Software) -> Option<String> {
        let Self { names, part } = self;
        let is_ambiguous = !names.iter().map(String::as_str).chain([ARBITER]).all_unique();
        Some(if software != Software::CometBft {
            "only CometBFT fails over across sites: Ethereum keys need a proof from the lost site that their client has stopped. Use Obol, SSV or Dirk, or one cluster over three zones".into()
        } else if is_ambiguous || !(2..=8).contains(&names.len()) {
            format!("--sites needs 2 to 8 different names, and not {ARBITER}")
        } else if part != ARBITER && !names.contains(part) {
            format!("--for {part} is no site: write {} or {ARBITER}", names.join(", "))
        } else {
            return None;
        })
    }

    pub(super) fn has_former_validator(&self) -> bool {
        self.names.first() == Some(&self.part)
    }

    /// Keeps the objects of the wanted part.
    pub(super) fn select(
        &self,
        group: &Group<'_>,
        mut objects: Vec<(&'static str, Value)>,
    ) -> Vec<(&'static str, Value)> {
        let is_arbiter = self.part == ARBITER;
        let own_set = self
            .names
            .iter()
            .zip(&group.members)
            .find(|(site, _)| **site == self.part)
            .map(|(_, member)| group.name_set(member));
        objects.retain(|(_, object)| match text(&object["kind"]) {
            "SigningIdentity" | "ClusterRole" | "ClusterRoleBinding" => is_arbiter,
            "ServiceAccount" if is_arbiter => true,
            "ServiceAccount" | "StatefulSet" => object["metadata"]["name"].as_str() == own_set.as_deref(),
            _ => !is_arbiter,
        });
        if is_arbiter {
            objects.insert(0, ("", group.validator.describe("Namespace", group.validator.namespace, json!({}))));
            for account in group.members.iter().map(|member| group.name_set(member)) {
                let token = json!({"type": "kubernetes.io/service-account-token", "metadata": {"annotations": {"kubernetes.io/service-account.name": account}}});
                objects.push((
                    "Kubernetes fills in the token. Deleting this Secret revokes it.",
                    group.validator.describe("Secret", &account, token),
                ));
            }
        }
        objects
    }

    pub(super) fn has_members(&self) -> bool {
        self.part != ARBITER
    }

    /// `notes`: those about the members.
    pub(super) fn list_notes(&self, group: &Group<'_>, mut notes: Vec<String>) -> Vec<String> {
        let (namespace, name) = (group.validator.namespace, group.validator.name);
        if !self.has_members() {
            let copy = |(site, member): (&String, &String)| {
                format!(
                    "copy the token in Secret {namespace}/{} to Secret {namespace}/{name}-arbiter of site {site}: docs/failover/regions.md",
                    group.name_set(member)
                )
            };
            return self.names.iter().zip(&group.members).map(copy).collect();
        }
        if !self.has_former_validator() {
            notes.push(format!("site {} also needs the Network, and the validator's ConfigMaps and Secrets, but never its workload", self.part));
        }
        notes
    }
}

pub(super) fn mount_arbiter(conversion: &mut Conversion, validator: &str) {
    conversion.signer_arguments.push("--arbiter=/mainstay/arbiter/kubeconfig".into());
    conversion
        .signer_mounts
        .push(json!({"name": "mainstay-arbiter", "mountPath": "/mainstay/arbiter", "readOnly": true}));
    conversion.volumes.push(json!({"name": "mainstay-arbiter", "secret": {"secretName": format!("{validator}-arbiter"), "defaultMode": 0o440}}));
}
