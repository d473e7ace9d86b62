//! Signers are found whole, and each signing workload gets the advice that fits it.

use serde_json::{Value, json};

use super::{
    guess,
    guesses::{container, stateful_set},
    summarise,
};

const POD: &str = "/spec/template/spec";

fn run(name: &str, image: &str, script: &str, port: (&str, u16)) -> Value {
    stateful_set(name, &json!([container(image, script, &[port])]))
}

fn propose(objects: &[Value]) -> mainstay_discovery::Proposal {
    guess(&objects.iter().map(Value::to_string).collect::<Vec<_>>().join("\n---\n"))
}

/// The policy with its comments.
fn read_policy(objects: &[Value], name: &str) -> String {
    let yaml = propose(objects).format_yaml();
    let is_it = |document: &&str| document.contains(&format!("StatefulSet {name}:"));
    yaml.split("---\n").find(is_it).unwrap_or_else(|| panic!("{yaml}")).to_owned()
}

fn horcrux() -> Value {
    run(
        "cosigner",
        "horcrux",
        "horcrux start --home /home --debug-addr :2345 --nodes tcp://val:1234",
        ("debug", 2345),
    )
}

fn node() -> Value {
    run("val", "gaia", "gaiad start --priv_validator_laddr tcp://0.0.0.0:1234", ("rpc", 26657))
}

#[test]
fn advice_is_a_group_a_standby_or_nothing() {
    let client =
        |flags: &str| run("client", "lodestar", &format!("lodestar validator {flags}"), ("metrics", 5064));
    let signer = run("signer", "web3signer", "web3signer eth2", ("http", 9000));
    for (objects, name, expected) in [
        (vec![node()], "val", [true, false]),
        (vec![node(), horcrux()], "val", [false, false]),
        (vec![node(), horcrux()], "cosigner", [false, false]),
        (vec![signer], "signer", [false, false]),
        (vec![client("--importKeystores /keys")], "client", [true, false]),
        (vec![client("--externalSigner.url http://signer:9000 --externalSigner.fetch")], "client", [false, true]),
        (
            vec![client("--externalSigner.url http://signer:9000 --externalSigner.fetch --distributed")],
            "client",
            [false, false],
        ),
        (vec![client("--importKeystores /keys --distributed")], "client", [false, false]),
    ] {
        let policy = read_policy(&objects, name);
        assert_eq!(
            ["mainstay protect", "sharedSlashingProtection"].map(|advice| policy.contains(advice)),
            expected,
            "{policy}"
        );
        assert!(!policy.contains("FailoverGroup"), "{policy}");
    }
}

#[test]
fn signer_has_its_port_and_the_chain_of_its_node_and_is_found_through_an_init_container() {
    let found = summarise(&propose(&[node(), horcrux()]));
    let chains: Vec<_> = found.iter().map(|line| line.split(' ').nth(2)).collect();
    assert!(chains[0] == chains[1] && found[0].contains(":debug"), "{found:?}");

    let mut client = run("client", "lighthouse", "lighthouse vc", ("metrics", 5064));
    client.pointer_mut(POD).unwrap()["initContainers"] =
        json!([container("sync-keys", "sync --url http://signer:9000", &[])]);
    let found = summarise(&propose(&[client, run("signer", "web3signer", "web3signer eth2", ("http", 9000))]));
    assert!(found[0].ends_with("needs signer:Any"), "{found:?}");
}

#[test]
fn empty_dir_matters_only_if_it_has_the_record_of_signatures() {
    for (script, claim, matters) in [
        ("horcrux start --home /home", "/home/state", false),
        ("horcrux start --home /home", "/home/logs", true),
        ("lighthouse vc --datadir /home", "/home/validators", false),
        ("lighthouse vc --datadir /home --validators-dir /home/other", "/home/validators", true),
        ("lighthouse vc --datadir /home --disable-slashing-protection-web3signer", "/logs", false),
        ("lodestar validator --dataDir /home --validatorsDbDir /db", "/db", false),
        ("lodestar validator --dataDir /home --externalSigner.fetch", "/db", true),
    ] {
        let mut set = run("it", script.split(' ').next().unwrap(), script, ("metrics", 6001));
        let pod = set.pointer_mut(POD).unwrap();
        pod["volumes"] = json!([{"name": "home", "emptyDir": {}}]);
        pod["containers"][0]["volumeMounts"] =
            json!([{"name": "home", "mountPath": "/home"}, {"name": "claim", "mountPath": claim}]);
        assert_eq!(
            read_policy(&[set], "it").contains("record of what its key has signed"),
            matters,
            "{script}, {claim}"
        );
    }
}

#[test]
fn default_chain_is_not_taken_if_the_client_or_its_partner_speaks_against_it() {
    for (image, flags, of_beacon, is_mainnet) in [
        ("ethereum/client-go", "", "", true),
        ("ethereum/client-go", "--ropsten", "", false),
        ("ethereum/client-go", "", "--network new", false),
        ("etclabscore/core-geth", "", "", false),
        ("example/our-chain", "", "", false),
        ("ethereum/client-go", "init /genesis.json; geth", "", false),
    ] {
        let beacon = format!("lighthouse bn --execution-endpoint http://geth:8551 {of_beacon}");
        let objects = [
            run("geth", image, &format!("geth {flags}"), ("http", 8545)),
            run("beacon", "lighthouse", &beacon, ("http", 5052)),
        ];
        let found = summarise(&propose(&objects));
        assert!(found.iter().all(|line| line.contains(" unknown-") != is_mainnet), "{image} {flags}: {found:?}");
    }
}
