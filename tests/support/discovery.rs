//! The fleets of `tests/integration/discovery`, and what `discover` makes of them.

use std::fs;

use mainstay_discovery::Proposal;
use serde_json::Value;

use crate::repository;

pub fn read_fleet(name: &str) -> String {
    fs::read_to_string(repository(&format!("tests/integration/discovery/fleets/{name}.yaml"))).unwrap()
}

pub fn read_objects(manifests: &str) -> Vec<Value> {
    let (documents, error) = mainstay_manifests::documents(manifests);
    assert_eq!(error, None, "{manifests}");
    documents.into_iter().map(|document| document.value).collect()
}

/// One line for each policy: its name, family, chain, role, source with its port, and needs.
pub fn summarise(proposal: &Proposal) -> Vec<String> {
    let objects = read_objects(&proposal.format_yaml());
    assert_eq!(Value::from(objects.clone()), proposal.to_list()["items"], "YAML and JSON differ");
    let describe = |policy: &Value| {
        let spec = &policy["spec"];
        assert_eq!(spec["mode"], "Observe");
        let is_its_network = |of: &&Value| of["kind"] == "Network" && of["metadata"]["name"] == spec["network"];
        let network = objects.iter().find(is_its_network).map_or(&Value::Null, |network| &network["spec"]);
        let mut words = [&policy["metadata"]["name"], &network["family"], &network["chainId"], &spec["role"]]
            .map(Value::to_string)
            .to_vec();
        for source in spec["telemetry"].as_array().into_iter().flatten() {
            let (kind, fields) =
                source.as_object().unwrap().iter().find(|(_, fields)| fields.is_object()).unwrap();
            words.push(format!("{kind}:{}", fields["port"]));
        }
        for need in spec["needs"].as_array().into_iter().flatten() {
            words.push(format!("needs {}:{}", need["policy"], need["match"]));
        }
        words.join(" ").replace('"', "")
    };
    objects.iter().filter(|object| object["kind"] == "NodeHealthPolicy").map(describe).collect()
}
