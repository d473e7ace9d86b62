//! A steady flow of transfers of one coin each, counted on the two chains themselves.

use std::{path::PathBuf, time::Duration};

use mainstay_test_support::cluster::{
    control::{now, wait_at_most, wait_for},
    scenario::{PRESET_PATIENCE, get_json},
};
use serde_json::Value;

use crate::chains::{
    hermes::Upstream,
    process::{Process, program},
};
use crate::cluster::repeated::Repeated;

const REST: u16 = 1317;

pub struct Transfers {
    flow: Repeated,
    counts: Counts,
}

/// The addresses of a node of each chain, and the account that receives.
struct Counts {
    source: String,
    destination: String,
    account: String,
}

/// The keyring of a validator's home.
struct Wallet {
    chain: String,
    host: String,
    home: PathBuf,
}

impl Wallet {
    fn run(&self, args: &str) -> Value {
        let args = format!("{args} --home . --keyring-backend test --output json");
        let answer = Process::run(&program("wasmd"), &args.split(' ').collect::<Vec<_>>(), &self.home);
        serde_json::from_str(&answer).unwrap_or_else(|_| panic!("{answer}"))
    }

    /// Returns when the transaction is in a block.
    fn transact(&self, args: &str) {
        let Self { chain, host, .. } = self;
        let sent = self.run(&format!("tx {args} --node tcp://{host}:26657 --chain-id {chain} --gas 500000 --yes"));
        assert_eq!(sent["code"], 0, "{sent}");
        let path = format!("/tx?hash=0x{}", sent["txhash"].as_str().expect("a hash"));
        let result = wait_for("a block", || get_json((host, 26657), &path)["result"].get("tx_result").cloned());
        assert_eq!(result["code"], 0, "{result}");
    }
}

impl Transfers {
    /// The sender gets an account of its own: Hermes counts the sequence of its account itself.
    pub fn start([source, destination]: &[Upstream; 2]) -> Self {
        let wallet = Wallet { chain: source.chain.clone(), host: source.host.clone(), home: source.home.clone() };
        let account = wallet.run("keys add sender")["address"].as_str().expect("an address").to_owned();
        wallet.transact(&format!("bank send node0 {account} 1000000stake"));
        let hour = Duration::from_secs(3_600).as_nanos();
        let transfer = format!(
            "ibc-transfer transfer transfer channel-0 {account} 1stake --from sender --packet-timeout-timestamp {hour}"
        );
        Self {
            flow: Repeated::start(Duration::from_secs(2), move || wallet.transact(&transfer)),
            counts: Counts { source: source.host.clone(), destination: destination.host.clone(), account },
        }
    }

    /// Waits until as many have arrived as were sent so far, and two more. Returns the time (Unix milliseconds).
    pub fn wait_for_new_arrivals(&self) -> i64 {
        let wanted = self.counts.sent() + 2;
        let have_arrived = || (self.counts.arrived() >= wanted).then(now);
        wait_at_most(&format!("{wanted} transfers"), PRESET_PATIENCE, have_arrived).expect("relayed packets")
    }

    /// Ends the flow.
    pub fn assert_each_arrives_once(self) {
        let (sent, counts) = (self.flow.stop(), self.counts);
        let path = "/ibc/core/channel/v1/channels/channel-0/ports/transfer/packet_commitments";
        let are_done =
            || get_json((&counts.source, REST), path)["commitments"].as_array()?.is_empty().then_some(());
        wait_at_most("the last acknowledgement", PRESET_PATIENCE, are_done).expect("no pending packet");
        assert_eq!((counts.sent(), counts.arrived()), (sent, sent));
        println!("each of {sent} transfers has arrived once");
    }
}

impl Counts {
    fn sent(&self) -> usize {
        let left = self.read_balance(&self.source).expect("the sender's balance");
        1_000_000 - left
    }

    fn arrived(&self) -> usize {
        self.read_balance(&self.destination).unwrap_or(0)
    }

    fn read_balance(&self, host: &str) -> Option<usize> {
        let answer = get_json((host, REST), &format!("/cosmos/bank/v1beta1/balances/{}", self.account));
        answer["balances"][0]["amount"].as_str()?.parse().ok()
    }
}
