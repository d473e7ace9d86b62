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
        // A validator of Sui has no API, and shows its head in its metrics.
        let has_no_api = client.work.as_ref().is_some_and(|work| work.head.is_some());
        let ports =
            Vec::from_iter(client.metrics_port.filter(|_| has_no_api).or(client.port).map(|port| ("main", port)));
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
    use mainstay_core::client::{Client, Software, Trial};

    use super::{Signs, Write, list_clients};

    const INTRODUCTION: &str = "# Clients

Generated from `src/core/client/clients/`, which has one file for each. [`discover`](discover.md) also recognises other
software of these kinds by its answers.

Signatures, votes and [counters](signals/work.md) count for validators and signers, which are not re-routed. The repairs are
those of the presets; [others](limits.md#repairs-by-role) need your consent.

| client | is watched as | is judged by | is repaired by | tried on | port | signs | read from |
|---|---|---|---|---|--:|---|---|
";

    fn describe_judgement(client: &Client, kind: Software) -> String {
        let has_hash = client.requests.iter().any(|request| request.hash.is_some());
        let of_kind = match kind {
            Software::CometBft => "answers, head, forks, signatures",
            Software::Solana => "answers, head, forks, votes and their credits",
            Software::OtherNode if !has_hash => "answers, head",
            Software::Substrate | Software::Execution | Software::Beacon | Software::OtherNode => {
                "answers, head, forks"
            }
            Software::OpNode => "answers, head, derivation",
            Software::ValidatorClient => "answers, attestations",
            Software::CometBftSigner if client.port.is_none() => "the signatures of its validator",
            Software::CometBftSigner | Software::DistributedValidator | Software::HyperlaneValidator => "answers",
            Software::Web3Signer => "answers, its health check",
            Software::Hermes | Software::Rly | Software::HyperlaneRelayer => "answers, events, backlog",
            Software::Chainlink | Software::Pyth => "answers, updates of its feed",
        };
        format!("{of_kind}{}", if client.work.is_some() { ", counters" } else { "" })
    }

    fn describe_repairs(client: &Client, kind: Software) -> &'static str {
        if client.work.as_ref().is_some_and(|work| work.quorum.is_some()) {
            "restart, within its quorum"
        } else if kind.is_node() {
            "re-routing, restart"
        } else {
            "restart"
        }
    }

    #[test]
    fn page_of_clients_is_current() {
        let mut page = INTRODUCTION.to_owned();
        for client in list_clients() {
            let kind = client.kind.map_or("nothing", |kind| kind.name());
            let remark = client.remark.as_ref().map_or_default(|remark| format!("; {remark}"));
            let port = client.port.map_or_default(|port| port.to_string());
            let signs = match client.signs {
                Signs::Always => "always",
                Signs::Possibly => "possibly",
                Signs::ByKeysInItsData => "with keys in its data",
                Signs::BySetting => "by a setting",
                Signs::OnlyByFlag => "only by a flag",
            };
            let judged = client.kind.map_or_default(|kind| describe_judgement(client, kind));
            let repaired = client.kind.map_or("", |kind| describe_repairs(client, kind));
            let tried = match client.tried_on {
                Trial::RealProgram => "the real program",
                Trial::RecordedAnswers => "recorded answers",
                Trial::Simulation => "a signer simulated from its source, with real Lodestar",
                Trial::Nothing => "only read from its source",
            };
            writeln!(
                page,
                "| {} | {kind}{remark} | {judged} | {repaired} | {tried} | {port} | {signs} | {} |",
                client.name, client.read_from
            )
            .unwrap();
        }
        crate::docs::assert_current("clients.md", &page);
    }
}
