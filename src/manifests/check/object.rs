//! Checks one object: its schema, then its rules, then the operator process's own validation.

use std::sync::LazyLock;

use itertools::Itertools as _;
use mainstay_apiserver::{Definition, without_nulls};
use mainstay_core::{client::text, policy};
use mainstay_resources::{
    FailoverGroup, Family, GROUP, Network, NodeHealthPolicy, SigningIdentity, VERSION, crds,
};
use mainstay_signing::{plain_name, split};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Families, Finding, Weight, address_keys};
use crate::Document;

/// The kinds of `mainstay.dev`. Built once: compiling the rules of the definitions takes far longer than checking an object.
static KINDS: LazyLock<Vec<(String, Definition)>> = LazyLock::new(|| {
    let read = |spec: &Value| (text(&spec["names"]["kind"]).to_owned(), Definition::new(&spec["versions"][0]));
    crds::all().iter().map(|crd| read(&crd["spec"])).collect()
});

/// An object of `mainstay.dev`. Its typed form is set once no error was found.
pub struct Object {
    file: String,
    document: Document,
    pub policy: Option<(NodeHealthPolicy, policy::Policy)>,
    pub network: Option<Network>,
    pub group: Option<FailoverGroup>,
    pub identity: Option<SigningIdentity>,
}

impl Object {
    fn kind(&self) -> &str {
        text(&self.document.value["kind"])
    }

    fn name(&self) -> &str {
        text(&self.document.value["metadata"]["name"])
    }

    /// As the API server would store it.
    fn parse<T: DeserializeOwned>(&self) -> Result<T, Finding> {
        let parsed = serde_json::from_value(without_nulls(self.document.value.clone()));
        parsed.map_err(|error| self.error("", error.to_string()))
    }

    pub fn is_invalid_network(&self, name: &str) -> bool {
        self.network.is_none() && self.kind() == "Network" && self.name() == name
    }

    /// For an object of another API group, the error is its kind.
    pub fn new(file: &str, document: Document) -> Result<Self, String> {
        let version = text(&document.value["apiVersion"]);
        // A misspelled group would otherwise count as that of another API, and pass.
        if version.split_once('/').is_some_and(|(group, _)| group == GROUP || group.starts_with("mainstay")) {
            let file = file.to_owned();
            return Ok(Self { file, document, policy: None, network: None, group: None, identity: None });
        }
        let kind = text(&document.value["kind"]);
        Err(if kind.is_empty() { "an object without a kind".into() } else { kind.to_owned() })
    }

    /// Name and family, if the object is a network.
    pub fn network_family(&self) -> Option<(String, policy::ChainKind)> {
        let family: Family = serde_json::from_value(self.document.value["spec"]["family"].clone()).ok()?;
        let kind = self.parse::<Network>().map_or_else(|_| family.into(), |network| (&network.spec).into());
        (self.kind() == "Network").then(|| (self.name().to_owned(), kind))
    }

    /// Finds everything that would be refused.
    pub(super) fn check(&mut self, families: &Families) -> Vec<Finding> {
        let value = &self.document.value;
        if text(&value["apiVersion"]) != format!("{GROUP}/{VERSION}") {
            return vec![self.error("apiVersion", format!("unknown version: write {GROUP}/{VERSION}"))];
        }
        let Some((_, definition)) = KINDS.iter().find(|(kind, _)| kind == self.kind()) else {
            let known = KINDS.iter().map(|(kind, _)| kind).join(", ");
            return vec![self.error("kind", format!("unknown kind: write one of {known}"))];
        };
        let mut findings: Vec<_> = self.name_problem().into_iter().collect();
        let problems = definition.problems(value, None).into_iter();
        findings.extend(problems.map(|(path, mut message)| {
            if message.ends_with("integer or string: \"number\"") {
                message += "; Kubernetes takes a decimal here only in quotes, such as \"0.9\", or a share as 90%";
            }
            self.error(&path, message)
        }));
        if findings.is_empty() {
            findings.extend(self.compile(families).err());
        }
        findings
    }

    pub fn finding(&self, weight: Weight, path: &str, message: impl Into<String>) -> Finding {
        Finding {
            weight,
            file: self.file.clone(),
            line: self.document.line(path),
            object: format!("{}/{}", self.kind(), self.name()),
            path: path.to_owned(),
            message: message.into(),
        }
    }

    fn error(&self, path: &str, message: impl Into<String>) -> Finding {
        self.finding(Weight::Error, path, message)
    }

    fn name_problem(&self) -> Option<Finding> {
        let message = match self.name() {
            _ if self.document.value["metadata"]["generateName"].is_string() => return None,
            "" => "Required value: name or generateName is required",
            name if name.len() > 253 || !name.split('.').all(is_label) => {
                "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.'"
            }
            _ => return None,
        };
        Some(self.error("metadata.name", message))
    }

    /// The operator process's own validation. Stores the typed object for the warnings.
    fn compile(&mut self, families: &Families) -> Result<(), Finding> {
        match self.kind() {
            "NodeHealthPolicy" => {
                let object: NodeHealthPolicy = self.parse()?;
                let policy = policy::validate(&object, families.of(&object.spec.network));
                self.policy = Some((object, policy.map_err(|problem| self.error(&problem.place, problem.help))?));
            }
            "Network" => {
                let object: Network = self.parse()?;
                policy::validate_network(&object).map_err(|problem| match problem {
                    policy::NetworkProblem::Client(problem) => self.error(&problem.place, problem.help),
                    problem => self.error("", problem.to_string()),
                })?;
                if let Some(field) = address_keys::find(&object.spec) {
                    return Err(self.error(&field, address_keys::REFUSAL));
                }
                self.network = Some(object);
            }
            "FailoverGroup" => {
                let object: FailoverGroup = self.parse()?;
                if let Some(why) = mainstay_signing::invalid_member(&object.spec) {
                    return Err(self.error("spec.members", why));
                }
                self.group = Some(object);
            }
            "SigningIdentity" => {
                let object: SigningIdentity = self.parse()?;
                let name = object.metadata.name.as_deref();
                if name.and_then(split).is_none() {
                    let message = name.and_then(plain_name).map_or(NAMED_AFTER_ITS_KEY.into(), |plain| {
                        format!(
                            "a key has only one valid name, and this chain id needs no encoding: write {plain}"
                        )
                    });
                    return Err(self.error("metadata.name", message));
                }
                self.identity = Some(object);
            }
            _ => {}
        }
        Ok(())
    }
}

/// The admission policy of the chart has the same message.
const NAMED_AFTER_ITS_KEY: &str = "the name of a SigningIdentity is CHAIN_ID.PUBLIC_KEY, the key with 64 hexadecimal \
                                   digits (of BLS keys 96) in lower case: `mainstay identity FILE --chain CHAIN_ID` \
                                   prints that of a priv_validator_key.json";

fn is_label(label: &str) -> bool {
    let inner = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    !label.is_empty() && label.bytes().all(inner) && !label.starts_with('-') && !label.ends_with('-')
}

#[cfg(test)]
mod tests {
    use crate::check::check;

    #[test]
    fn two_members_in_one_pod_are_refused() {
        let text = format!(
            "apiVersion: mainstay.dev/v1alpha1\nkind: FailoverGroup\nmetadata: {{name: val, namespace: cosmos}}\n\
             spec: {{network: hub, identity: hub-4.{}, handover: {{gate: {{}}}}, \
             members: [{{name: a, statefulSet: val}}, {{name: b, pod: val-0}}]}}\n",
            "0a".repeat(32)
        );
        let said = check(&[("g.yaml".into(), text)], None).to_string();
        assert!(said.contains("spec.members: the member b has the name or the pod of another one"), "{said}");
    }

    #[test]
    fn identity_name_must_match_its_key() {
        let said = |name: &str| {
            let text = format!(
                "apiVersion: mainstay.dev/v1alpha1\nkind: SigningIdentity\nmetadata: {{name: {name}}}\n\
                 spec: {{network: hub, namespace: cosmos, group: val}}\n"
            );
            check(&[("i.yaml".into(), text)], None).to_string()
        };
        let key = "0a".repeat(32);
        assert!(said(&format!("hub-4.{key}")).ends_with("no errors, 0 warnings\n"));
        for name in ["hub-4", &key, &format!("hub-4.{}", &key[1..])] {
            let said = said(name);
            assert!(
                said.contains("metadata.name: the name of a SigningIdentity is CHAIN_ID.PUBLIC_KEY"),
                "{said}"
            );
        }
        assert!(said(&format!("0x64656d6f5f31.{key}")).ends_with("no errors, 0 warnings\n"), "demo_1");
        let twice = said(&format!("0x64656d6f2d31.{key}"));
        assert!(
            twice.contains(&format!(
                "a key has only one valid name, and this chain id needs no encoding: write demo-1.{key}"
            )),
            "{twice}"
        );
    }

    #[test]
    fn invalid_metadata_and_unknown_fields_are_errors() {
        let text = "\
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata:
  name: hub
  labels: {a: 1}
  lables: {}
spec: {family: CometBFT, chainId: hub-4, allowedNamespaces: [x], bogus: null, blockTime: null}
";
        assert_eq!(
            check(&[("n.yaml".into(), text.into())], None).to_string(),
            "n.yaml:5: Network/hub: metadata.labels.a: must be of type string: \"integer\"\n\
             n.yaml:6: Network/hub: metadata.lables: unknown field \"metadata.lables\": valid fields are annotations, \
             creationTimestamp, deletionGracePeriodSeconds, deletionTimestamp, finalizers, generateName, generation, \
             labels, managedFields, name, namespace, ownerReferences, resourceVersion, selfLink, uid\n\
             n.yaml:7: Network/hub: spec.bogus: unknown field \"spec.bogus\": valid fields are allowedNamespaces, \
             blockTime, blocks, budget, chainId, client, declaredUpgrades, family, governance, hostNetworkNamespaces, \
             maxConcurrent, references, stalledAfter, upgrades, witnesses\n\
             1 object checked: 3 findings, 0 warnings\n"
        );
    }
}
