//! Three processes of Agave: a leader with nearly all stake, a validator with a little, and a node that does not vote.

use std::{env, fs, io::Write, path::Path, process::Command, thread, time::Duration};

use mainstay_test_support::cluster::control::{all_healthy, now, pid, run};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::json;

use super::fleet::{Fleet, MINUTE, Rpc};

const WARM_UP: i64 = 30 * MINUTE;
const START: &str = "agave-validator --ledger /data/ledger --identity /data/identity.json --log - --full-rpc-api \
                     --enable-rpc-transaction-history --allow-private-addr --no-poh-speed-test --no-os-network-limits-test \
                     --no-wait-for-vote-to-start-leader --no-port-check --no-snapshots --no-snapshot-fetch --no-genesis-fetch \
                     --disable-banking-trace --bind-address $(IP) --rpc-bind-address 0.0.0.0 --gossip-port 8001 --rpc-port 8899";
/// `RocksDB` brings a second jemalloc. Unless `new` comes from libstdc++, Agave's own crashes on the pointers of that one.
const VARIABLES: [(&str, &str); 3] =
    [("LD_PRELOAD", "libstdc++.so.6"), ("LD_LIBRARY_PATH", "/usr/bin"), ("RUST_LOG", "warn")];

fn run_tool(fleet: &Fleet, name: &str, arguments: &str) {
    let program = Path::new(&env::var("PROGRAM_AGAVE").expect("the need agave-image")).join(name);
    run(Command::new(program).args(arguments.split(' ')).current_dir(fleet.find_path("")), None).expect(name);
}

/// Returns the public key.
fn create_key(fleet: &Fleet, file: &str) -> String {
    let seed: [u8; 32] = std::array::from_fn(|_| fastrand::u8(..));
    let pair = Ed25519KeyPair::from_seed_unchecked(&seed).expect("a key");
    let bytes = [&seed, pair.public_key().as_ref()].concat();
    fleet.write(file, json!(bytes).to_string());
    bs58::encode(pair.public_key()).into_string()
}

/// Returns the vote account of the validator.
fn start_chain(fleet: &Fleet) -> String {
    let [leader, validator, node] = ["leader", "validator", "rpc"]
        .map(|set| ["key", "vote", "stake"].map(|key| create_key(fleet, &format!("{set}-0/{key}.json"))));
    let [identity, vote, stake] = validator;
    let account = json!({"balance_lamports": 500_000_000_000_u64, "stake_lamports": 10_000_000_000_u64,
        "identity_account": identity, "vote_account": vote, "stake_account": stake});
    fleet.write("accounts.yaml", json!({"validator_accounts": [account]}).to_string());
    // Slots take twice the usual time, so that three processes keep up on two cores.
    let genesis = format!(
        "--ledger genesis --cluster-type development --hashes-per-tick sleep --ticks-per-slot 16 \
         --target-tick-duration 50000 --validator-accounts-file accounts.yaml --bootstrap-validator {} \
         --bootstrap-validator-stake-lamports 10000000000000 --faucet-pubkey {} --faucet-lamports 1000000000",
        leader.join(" "),
        node[0],
    );
    let create = |set: &str, flags: &str| {
        // The pods pass their warm-up waiting for this pipe. So the chain stays short, which a new pod has to replay.
        run(Command::new("mkfifo").arg(fleet.find_path(&format!("{set}-0/identity.json"))), None).expect("a pipe");
        let mut set = fleet.describe_set(set, 1, &format!("{START} {flags}"));
        let variables = set["spec"]["template"]["spec"]["containers"][0]["env"].as_array_mut().expect("variables");
        variables.extend(VARIABLES.map(|(name, value)| json!({"name": name, "value": value})));
        // As the first process of a container, it ignores SIGTERM.
        set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(1);
        fleet.start(vec![set]);
    };
    create("leader", &format!("--vote-account {}", leader[1]));
    fleet.wait_until("the leader has an address", || fleet.find_address("leader-0").is_some());
    let entrypoint = format!("--entrypoint {}:8001", fleet.find_address("leader-0").expect("an address"));
    create("validator", &format!("{entrypoint} --vote-account {vote}"));
    create("rpc", &format!("{entrypoint} --no-voting"));
    // The start and the first fault take the rest.
    for minute in 1..=WARM_UP / MINUTE - 4 {
        thread::sleep(Duration::from_secs(60));
        fleet.note(&format!("{minute} min of the warm-up have passed"));
    }
    run_tool(fleet, "solana-genesis", &genesis);
    release(fleet, "leader-0");
    fleet.wait_until("the chain runs", || read_slot(fleet, "leader-0") > Some(0));
    calm_scheduler(fleet);
    release(fleet, "validator-0");
    release(fleet, "rpc-0");
    vote
}

/// Gives a waiting pod its ledger and its identity.
fn release(fleet: &Fleet, pod: &str) {
    let [ledger, key, identity] =
        ["ledger", "key.json", "identity.json"].map(|file| fleet.find_path(pod).join(file));
    run(Command::new("cp").arg("-r").args([&fleet.find_path("genesis"), &ledger]), None).expect("a ledger");
    run(Command::new("chown").args(["-R", "65532:65532"]).arg(&ledger), None).expect("an owner");
    let mut pipe = fs::OpenOptions::new().write(true).open(&identity).expect("a pipe");
    fs::rename(key, &identity).expect("an identity");
    pipe.write_all(&fs::read(identity).expect("a key")).expect("a reader");
}

/// This thread spins while its validator leads.
fn calm_scheduler(fleet: &Fleet) {
    let leader = pid(&fleet.scenario.namespace, "leader-0").expect("a process");
    for task in fs::read_dir(format!("/proc/{leader}/task")).expect("threads").flatten() {
        if fs::read_to_string(task.path().join("comm")).is_ok_and(|name| name.trim() == "solBnkTxSched") {
            run(Command::new("chrt").args(["-i", "-p", "0"]).arg(task.file_name()), None).expect("a priority");
        }
    }
}

fn read_slot(fleet: &Fleet, pod: &str) -> Option<u64> {
    fleet.call(pod, "getSlot", &json!([{"commitment": "processed"}])).as_u64()
}

fn wait_until_at_head(fleet: &Fleet, pod: &str) {
    fleet.wait_until(&format!("{pod} follows the chain"), || {
        read_slot(fleet, "leader-0").zip(read_slot(fleet, pod)).is_some_and(|(head, own)| own + 2 >= head)
    });
}

/// Whether the leader sees the credits of the account rise within 15 s.
fn earns_credits(fleet: &Fleet, account: &str) -> bool {
    let read = || {
        let accounts = fleet.call(
            "leader-0",
            "getVoteAccounts",
            &json!([{"votePubkey": account, "commitment": "processed"}]),
        );
        let epochs =
            ["current", "delinquent"].iter().find_map(|list| accounts[list][0]["epochCredits"].as_array());
        epochs.expect("the vote account").last().and_then(|epoch| epoch[1].as_u64())
    };
    let before = read();
    thread::sleep(Duration::from_secs(15));
    read() > before
}

#[test]
#[ignore = "needs `scripts/acceptance programs`"]
fn validator_without_votes_and_hung_node_are_restarted() {
    let fleet = &Fleet::new("agave", Rpc { port: 8899, path: "/", headers: "" });
    let warm_at = now() + WARM_UP;
    let account = start_chain(fleet);
    wait_until_at_head(fleet, "rpc-0");
    wait_until_at_head(fleet, "validator-0");
    fleet.wait_until("the validator earns credits", || earns_credits(fleet, &account));
    let before = fleet.list_containers();
    fleet.enforce(
        &fleet.discover(),
        &[("leader", "Validator", 1), ("validator", "Validator", 1), ("rpc", "FullNode", 1)],
    );
    // On a busy machine its votes may pause for some seconds.
    let wait_for_sound_validator = || {
        fleet.wait_until("the validator earns credits, and Mainstay knows it", || {
            let status = &fleet.read("nhp", "validator")["status"];
            let mut conditions = status["conditions"].as_array().into_iter().flatten();
            let is_unknown = conditions
                .any(|condition| condition["type"] == "SignaturesUnknown" && condition["status"] == "True");
            !is_unknown
                && earns_credits(fleet, &account)
                && all_healthy(&fleet.scenario.namespace, "validator", 1).is_some()
        });
    };

    // Mainstay needs a minute and a half to be sure, which end with the warm-up.
    fleet.wait_until("the warm-up ends soon", || now() >= warm_at - 2 * MINUTE);
    wait_for_sound_validator();
    assert_eq!(fleet.list_containers(), before);
    run_tool(fleet, "agave-validator", "--ledger validator-0/ledger authorized-voter remove-all");
    fleet.note("the validator has no voter");
    fleet.wait_until("its credits stand still", || !earns_credits(fleet, &account));
    // Only its votes show the fault.
    wait_until_at_head(fleet, "validator-0");
    fleet.wait_for_restart("validator-0");

    fleet.hang("rpc-0");
    fleet.wait_until("the validator's credits rise again", || earns_credits(fleet, &account));
    fleet.wait_for_restart("rpc-0");
    wait_until_at_head(fleet, "rpc-0");
    wait_for_sound_validator();
    fleet.finish(&before, &["validator-0", "rpc-0"], Some("validator-0"));
}
