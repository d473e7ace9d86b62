//! Litecoin Core on a chain of its own, with the password that `install.sh` has given Mainstay.

use std::{fs, process::Command, time::Duration};

use mainstay_test_support::cluster::control::run;
use serde_json::json;

use super::{
    fleet::{Fleet, Rpc},
    followers::{Program, break_and_heal},
};

const RPC: Rpc = Rpc { port: 9332, path: "/", headers: "Authorization: Basic d2F0Y2g6dGVzdC1vbmx5\r\n" };
const START: &str = "litecoind -regtest -datadir=/data -server -disablewallet -dnsseed=0 -upnp=0 -listenonion=0 -port=9333 \
                     -rpcport=9332 -rpcbind=0.0.0.0 -rpcallowip=10.0.0.0/8 -dbcache=16 -printtoconsole";
/// It is read after the RPC has opened.
const BAN_LIST: &str = "node-2/regtest/banlist.dat";

struct Litecoind;

impl Program for Litecoind {
    const PEER_PORT: u16 = 9333;
    const BLOCK_TIME: Duration = Duration::from_secs(30);
    const HEAD_METHOD: &str = "getblockcount";
    const STARTING: &str = "Loading banlist";

    fn make_block(fleet: &Fleet) {
        fleet.call("node-0", "generatetodescriptor", &json!([1, "raw(51)"]));
    }

    fn hold_start(fleet: &Fleet) {
        fs::remove_file(fleet.find_path(BAN_LIST)).expect("a list");
        run(Command::new("mkfifo").arg("--mode=666").arg(fleet.find_path(BAN_LIST)), None).expect("a pipe");
    }

    fn release_start(fleet: &Fleet) {
        fleet.write(BAN_LIST, "");
    }
}

#[test]
#[ignore = "needs `scripts/acceptance programs`"]
fn slow_start_is_awaited_and_stall_and_hang_are_healed() {
    let fleet = Fleet::new("litecoind", RPC);
    let peer = format!("connect={}", fleet.route("seed", "node-0", Litecoind::PEER_PORT));
    for (pod, peer) in [("node-0", ""), ("node-1", &peer), ("node-2", &peer)] {
        fleet.write(
            &format!("{pod}/litecoin.conf"),
            format!("rpcuser=watch\nrpcpassword=test-only\n[regtest]\n{peer}\n"),
        );
    }
    fleet.start(vec![fleet.describe_set("node", 3, START)]);
    break_and_heal::<Litecoind>(&fleet);
}
