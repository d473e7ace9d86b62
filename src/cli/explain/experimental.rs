//! Warnings about handover methods that were tested with no real client.

use mainstay_resources::{FailoverGroup, Way};

use crate::cli::terminal::in_lines;

/// The warning about a group, if its handover is experimental.
pub fn warning(group: FailoverGroup) -> Option<String> {
    let group = in_lines(group);
    let Way::Label(_) = group.spec.handover.way()? else { return None };
    let name = group.metadata.name.unwrap_or_default();
    Some(format!("FailoverGroup {name}: handover label is experimental: it was tested with no real remote signer"))
}

/// The warnings about all groups in a YAML text.
pub fn warnings(text: &str) -> Vec<String> {
    mainstay_manifests::objects(text, "FailoverGroup").into_iter().filter_map(warning).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_experimental_handovers_have_a_warning() {
        let example = include_str!("../../../examples/validator-failover/group.yaml");
        let of = |handover| warnings(&example.replace("gate: {}", handover)).concat();
        assert_eq!(of("gate: {}") + &of("keymanager: {}"), "");
        assert_eq!(of("solanaIdentity: {}"), "");
        assert!(of("label: {service: s}").contains("handover label is experimental"));
    }
}
