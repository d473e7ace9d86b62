//! What is printed for Hermes.

use mainstay_discovery::{Inventory, Options, Pod, Ports, Proposal, Question, Reply, Silence, examine, propose};
use mainstay_test_support::discovery::read_objects;
use serde_json::{Value, json};

use super::guess;

const PAGE: &str = include_str!("../telemetry/metrics/hermes-1.13.2-first.txt");

/// With `hub-1` and `zone-1`; `hub` are further fields of the first.
struct Hermes {
    version: &'static str,
    hub: Value,
}

#[expect(clippy::unused_async_trait_impl, reason = "it answers when it is polled, like the real one")]
impl Ports for Hermes {
    async fn ask(&self, _: &Pod, port: u16, question: Question) -> Result<Reply, Silence> {
        let chain = |id: &str| {
            json!({"id": id, "rpc_addr": format!("https://rpc.{id}.example.org/"), "max_gas": 4_000_000,
                "gas_price": {"price": 0.0025, "denom": "uatom"}, "packet_filter": {"policy": "allowall"}})
        };
        let result = match (port, question.path.as_str()) {
            (3001, "/metrics") => return Ok(Reply { status: 200, body: PAGE.into() }),
            (3000, "/state") => json!({"chains": ["hub-1", "zone-1"], "workers": {"Packet": [
                {"object": {"src_chain_id": "zone-1", "src_port_id": "wasm.contract", "src_channel_id": "channel-9"}}]}}),
            (3000, "/version") => json!([{"name": "ibc-relayer", "version": self.version}]),
            (3000, "/chain/zone-1") => chain("zone-1"),
            (3000, "/chain/hub-1") => {
                let mut hub = chain("hub-1");
                hub.as_object_mut().unwrap().extend(self.hub.as_object().unwrap().clone());
                hub
            }
            _ => return Err(Silence::Refused),
        };
        Ok(Reply { status: 200, body: json!({"status": "success", "result": result}).to_string() })
    }
}

async fn ask(version: &'static str, hub: Value) -> Proposal {
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: hermes-0, labels: {app: hermes},
        ownerReferences: [{kind: StatefulSet, name: hermes, controller: true}]}, status: {phase: Running, podIP: 10.0.0.1},
        spec: {containers: [{name: hermes, image: hermes, args: [hermes, start],
            ports: [{name: rest, containerPort: 3000}, {name: metrics, containerPort: 3001}]}]}}";
    let inventory = Inventory::of(read_objects(pod), "chain");
    let examined = examine(&inventory.workloads[0], &Hermes { version, hub }).await;
    propose(&inventory, vec![examined], &Options::default()).unwrap()
}

/// Its spec, as it is printed.
fn find(proposal: &Proposal, kind: &str, name: &str) -> Value {
    let objects = read_objects(&proposal.format_yaml());
    assert_eq!(Value::from(objects.clone()), proposal.to_list()["items"]);
    let found = objects.iter().find(|object| object["kind"] == kind && object["metadata"]["name"] == name);
    found.map_or_default(|object| object["spec"].clone())
}

fn find_chains(proposal: &Proposal) -> Value {
    find(proposal, "NodeHealthPolicy", "hermes")["telemetry"][1]["ibc"]["chains"].clone()
}

#[tokio::test]
async fn chains_channels_and_accounts_come_from_the_api_and_the_metrics() {
    let proposal = ask("0.29.4", json!({})).await;
    let (policy, both) =
        (find(&proposal, "NodeHealthPolicy", "hermes"), ["transfer/channel-0", "transfer/channel-1"]);
    assert_eq!(
        find_chains(&proposal),
        json!([{"network": "hub-1", "channels": both, "account": "cosmos1relayer", "denom": "uatom", "minBalance": 10_000},
            {"network": "zone-1", "channels": [both[0], both[1], "wasm.contract/channel-9"]}])
    );
    assert_eq!(
        json!([policy["joins"], policy["remediation"]["clearPackets"]]),
        json!([["zone-1"], {"port": "rest"}])
    );
    assert_eq!(find(&proposal, "Network", "zone-1")["references"][0]["url"], "https://rpc.zone-1.example.org");
    assert!(policy["telemetry"][0]["scrape"].is_object());
    let line = "its wallet on zone-1 is not read: add `account: ADDRESS, denom: uatom, minBalance: 10000`";
    assert!(proposal.format_yaml().contains(line));
}

#[tokio::test]
async fn hermes_that_shows_a_gauge_once_is_not_scraped() {
    let policy = find(&ask("0.32.2", json!({})).await, "NodeHealthPolicy", "hermes");
    assert_eq!(policy["telemetry"][0], json!({"name": "metrics", "hermes": {"port": "rest"}}));
}

#[tokio::test]
async fn filtered_channels_are_left_out() {
    for (policy, list, channels) in [
        (
            "allow",
            json!([["transfer", "channel-1"], ["icahost", "channel-5"]]),
            json!(["icahost/channel-5", "transfer/channel-1"]),
        ),
        ("allow", json!([["ica*", "*"], ["t*ns*r", "*-0"]]), json!(["transfer/channel-0"])),
        ("deny", json!([["*", "channel-0"]]), json!(["transfer/channel-1"])),
    ] {
        let proposal = ask("0.29.4", json!({"packet_filter": {"policy": policy, "list": list}})).await;
        assert_eq!(find_chains(&proposal)[0]["channels"], channels, "{policy} {list}");
    }
}

#[tokio::test]
async fn account_is_the_one_that_pays() {
    let granted = ask("0.29.4", json!({"fee_granter": "cosmos1granter"})).await;
    assert_eq!(find_chains(&granted)[0]["account"], "cosmos1granter");
    let free = ask("0.29.4", json!({"gas_price": {"price": 0.0, "denom": "uatom"}})).await;
    assert_eq!(find_chains(&free)[0]["account"], Value::Null);
}

#[tokio::test]
async fn endpoint_with_a_key_or_on_loopback_is_no_reference() {
    for url in [
        "https://rpc.example.org/a1B2c3D4e5F6g7H8",
        "https://me:secret@rpc.example.org",
        "http://127.0.0.1:26657",
        "https://x.example.org/SECRET0123456789abcdef",
        "https://0123456789abcdef0123456789abcdef.example.org",
    ] {
        let printed = ask("0.29.4", json!({"rpc_addr": url})).await.format_yaml();
        assert!(
            !printed.contains(url.rsplit('/').next().unwrap()) && printed.contains("has no references"),
            "{printed}"
        );
    }
}

fn describe_workload(kind: &str, name: &str, replicas: u8, labels: &str, container: &str) -> String {
    format!(
        "{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {{replicas: {replicas}, selector: {{matchLabels: {labels}}},
        template: {{metadata: {{labels: {labels}}}, spec: {{volumes: [{{name: config, configMap: {{name: hermes}}}}], containers: [{container}]}}}}}}}}\n---\n"
    )
}

#[test]
fn manifests_show_the_upstream_and_the_standby() {
    let config = "[rest]\nenabled = true\nhost = '0.0.0.0'\nport = 3000\n[telemetry]\nenabled = true\nhost = '0.0.0.0'\nport = 3001\n\
        [[chains]]\nid = 'hub-1'\nrpc_addr = 'http://hub:26657'\n[chains.packet_filter]\npolicy = 'allow'\nlist = [['transfer', 'channel-4']]\n\
        [[chains]]\nid = 'zone-1'\nrpc_addr = 'http://zone:26657'\npacket_filter = {policy = 'allow', list = [['transfer', 'channel-2']]}\n";
    let hermes = "{name: hermes, image: hermes, command: [hermes, start], volumeMounts: [{name: config, mountPath: /config}]}";
    let node = "{name: node, image: gaia, command: [gaiad, start, --chain-id=hub-1], ports: [{name: rpc, containerPort: 26657}]}";
    for config in [config.to_owned(), format!("\u{feff}{}", config.replace('\n', "\r\n"))] {
        let fleet = [
            format!("{}\n---\n", json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "hermes"}, "data": {"config.toml": config}})),
            describe_workload("StatefulSet", "hub", 2, "{app: hub, role: fullnode}", node)
                .replace("{labels: {app: hub,", "{labels: {mainstay.dev/serving: 'true', app: hub,"),
            describe_workload("Deployment", "hermes", 1, "{app: hermes}", hermes),
        ]
        .concat();
        let proposal = guess(&fleet);
        let (policy, printed) = (find(&proposal, "NodeHealthPolicy", "hermes"), proposal.format_yaml());
        assert_eq!(policy["needs"], json!([{"policy": "hub", "match": "Serving"}]), "{printed}");
        assert_eq!(find(&proposal, "NodeHealthPolicy", "hub")["remediation"]["switchUpstream"], json!({}));
        assert_eq!(
            find(&proposal, "Service", "hub-upstream")["selector"],
            json!({"app": "hub", "role": "fullnode", "mainstay.dev/serving": "true"})
        );
        assert_eq!(find(&proposal, "Network", "zone-1")["references"][0]["url"], "http://zone.chain.svc:26657");
        assert_eq!(find_chains(&proposal)[1]["channels"], json!(["transfer/channel-2"]));
        assert!(
            printed.contains("to the Service hub-upstream") && printed.contains("patch nhp hermes"),
            "{printed}"
        );

        let of_validators = guess(&fleet.replace("fullnode", "validator"));
        assert_eq!(find(&of_validators, "Network", "hub-1")["references"], Value::Null);

        let proposal = guess(
            &(fleet
                + &describe_workload("Deployment", "hermes-standby", 1, "{app: hermes, standby: 'true'}", hermes)),
        );
        let policy = find(&proposal, "NodeHealthPolicy", "hermes");
        assert_eq!(policy["selector"], json!({"matchLabels": {"app": "hermes"}}));
        assert_eq!(policy["remediation"]["standby"]["secondary"], "hermes-standby");
        assert_eq!(find(&proposal, "NodeHealthPolicy", "hermes-standby"), Value::Null);
    }
}

#[test]
fn release_and_mode_of_a_manifest_decide_what_is_printed() {
    let print = |tag: &str, relays: bool| {
        let chain = |id| {
            format!(
                "[[chains]]\nid = '{id}'\nrpc_addr = 'http://{id}:26657'\npacket_filter = {{policy = 'allow', list = [['transfer', 'channel-1'], ['ica*', '*']]}}\n"
            )
        };
        let config = format!(
            "[mode.packets]\nenabled = {relays}\n[rest]\nenabled = true\nhost = '0.0.0.0'\n{}{}",
            chain("a-1"),
            chain("b-1")
        );
        let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "hermes"}, "data": {"config.toml": config}});
        let hermes = format!(
            "{{name: hermes, image: 'hermes:{tag}', command: [hermes, start], volumeMounts: [{{name: config, mountPath: /c}}]}}"
        );
        guess(&format!("{map}\n---\n{}", describe_workload("Deployment", "hermes", 1, "{app: hermes}", &hermes)))
            .format_yaml()
    };
    for (tag, relays, expected) in [
        ("1.10.4", true, [true, true, true, true]),
        ("v1.13.3", true, [false, true, true, true]),
        ("1.5.1", true, [true, false, true, true]),
        ("1.10.4", false, [true, true, false, false]),
    ] {
        let printed = print(tag, relays);
        let words = ["scrape", "clearPackets", "transfer/channel-1", "does not name all channels"];
        assert_eq!(words.map(|words| printed.contains(words)), expected, "{printed}");
    }
}
