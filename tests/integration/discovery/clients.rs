//! The data files of the clients: each is recognised, and has its row in the manual.

use std::fmt::Write;

use mainstay_core::client::{PodSetup, Signs, list_clients};
use serde_json::json;

use super::{
    guess,
    guesses::{container, join, stateful_set},
    summarise,
};

#[test]
fn every_client_gets_its_policy_or_is_named_with_its_reason() {
    for client in list_clients() {
        assert!(
            !client.read_from.is_empty()
                && client.refines.iter().all(|name| list_clients().iter().any(|other| other.name == *name)),
            "{client:?}"
        );
        let ports = Vec::from_iter(client.port.map(|port| ("main", port)));
        let set =
            stateful_set("a", &json!([container("own-build", &format!("{} start", client.programs[0]), &ports)]));
        let proposal = guess(&join(std::slice::from_ref(&set)));
        let policies = summarise(&proposal);
        let is_described = client.kind.map_or_else(
            || policies.is_empty() && proposal.format_table().contains(client.remark.as_ref().unwrap()),
            |kind| {
                policies[0].contains(&format!(" {:?} ", kind.family()))
                    && policies[0].ends_with(":main") == client.port.is_some()
            },
        );
        assert!(is_described, "{}: {policies:?}", client.name);
        assert_eq!(
            PodSetup::read(&set["spec"]["template"]["spec"]).signing.is_some(),
            client.signs == Signs::Always,
            "{}",
            client.name
        );
    }
}

mod docs {
    use super::{Signs, Write, list_clients};

    #[test]
    fn page_of_clients_is_current() {
        let mut page = "# Clients\n\nGenerated from `src/core/client/clients/`, which has one file for each. [`discover`](discover.md) also \
                        recognises other\nsoftware of these kinds by its answers.\n\n\
                        | client | is watched as | port | signs | read from |\n|---|---|--:|---|---|\n".to_owned();
        for client in list_clients() {
            let kind = client.kind.map_or("nothing", |kind| kind.name());
            let remark = client.remark.as_ref().map(|remark| format!("; {remark}")).unwrap_or_default();
            let port = client.port.map(|port| port.to_string()).unwrap_or_default();
            let signs = match client.signs {
                Signs::Always => "always",
                Signs::Possibly => "possibly",
                Signs::ByKeysInItsData => "with keys in its data",
                Signs::BySetting => "by a setting",
                Signs::OnlyByFlag => "only by a flag",
            };
            writeln!(page, "| {} | {kind}{remark} | {port} | {signs} | {} |", client.name, client.read_from)
                .unwrap();
        }
        crate::docs::assert_current("clients.md", &page);
    }
}
