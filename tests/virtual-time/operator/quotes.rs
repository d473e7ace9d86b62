//! Where the lines of a log go, and what is left of a secret in them.

#![allow(clippy::unwrap_used)]

use serde_json::json;
use tokio::time::sleep;

use super::scenario::{MINUTE, Scenario, text};

/// Each has `Zq9`, `c0ffee`, `walnut` or `201` only in its secret.
const SECRETS: [&str; 14] = [
    "0xc0ffee4f3edf983ac636a65a842ce7c78d9aa706d3b113bce9c46f30d7d21715",
    "bm90IGEgZq9cmVhbCBr/ZXkgYnV0IGxv+bmcgZW5vdWdoIQ==",
    "5Zq9HueCGU8rMjxEXxiPuD5BDku4MkFqeZyd4dZ1jvhTVqvbTLvy",
    "eyJhbGciOiJIUzI1NiJ9.eyJpYXQiOjF9.Zq9abc",
    "Authorization: Bearer Zq9.short",
    "legal winner thank year wave sausage worth useful walnut winner thank yellow",
    "postgres://node:p@ssZq9@db:5432/chain",
    "https://rpc.example.org/v3/Zq9short",
    "wss://rpc.example.org?apikey=Zq9",
    r#"{\"password\":\"two Zq9 words\"}"#,
    "--keystore-password Zq9",
    "API_TOKEN=Zq9",
    "[12,201,3,44,5,66,7,88,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31,32]",
    "user:Zq9@tcp(db:3306)/chain",
];

/// Returns what the sink got, and all objects and pages.
async fn stall_with_secrets(wants_lines: bool) -> (String, String) {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({"remediation": {"page": {}}}));
    if wants_lines {
        scenario.start_operator()
    } else {
        scenario.start_configured_operator("")
    };
    scenario.wait_until_healthy(3).await;
    let (api, [first, last]) =
        (&scenario.fleet.cluster.api, [&SECRETS[..7], &SECRETS[7..]].map(|half| half.join(" ; ")));
    for (pod, log) in [
        ("full-nodes-0", "ERR usual noise at 7".to_owned()),
        (
            "full-nodes-1",
            format!("ERR usual noise at 8\nERR gremlin {first}\nINF idle\nINF \u{1b}[31mlast\u{7} {last}"),
        ),
    ] {
        api.set_log(text(&scenario.pod(pod)["metadata"]["uid"]), log);
    }
    scenario.stall("full-nodes-1");
    let page = scenario.wait_for_page("firing").await;
    sleep(MINUTE).await;
    let own = ["nodehealthpolicies", "noderemediations", "networkledgers", "networks"]
        .map(|kind| scenario.fleet.list(kind));
    let others = [
        api.list("", "v1", "configmaps"),
        api.list("", "v1", "events"),
        api.list("events.k8s.io", "v1", "events"),
        api.list("coordination.k8s.io", "v1", "leases"),
    ];
    let state = scenario.operators[0].source.state().await;
    (text(&page["text"]).to_owned(), format!("{own:?}{others:?}{state:?}"))
}

#[tokio::test(start_paused = true)]
async fn sink_that_asks_gets_the_first_unusual_error_and_the_last_line_without_secrets() {
    let (page, stored) = stall_with_secrets(true).await;
    let quote = page.split_once("Log of full-nodes-1:\n").unwrap().1;
    assert!(
        quote.starts_with("| ERR gremlin") && quote.contains("\n| INF last") && !quote.contains('…'),
        "{quote}"
    );
    for words in ["Zq9", "c0ffee", "walnut", "201", "usual noise", "\u{1b}", "\u{7}"] {
        assert!(!quote.contains(words), "{words}: {quote}");
    }
    assert!(stored.contains("full-nodes-1") && !stored.contains("gremlin") && !stored.contains("Log of"));
}

#[tokio::test(start_paused = true)]
async fn other_sinks_get_no_line() {
    let (page, _) = stall_with_secrets(false).await;
    assert!(page.contains("full-nodes-1") && !page.contains("gremlin"), "{page}");
}
