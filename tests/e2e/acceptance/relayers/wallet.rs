//! Accounts on the shared chains of wasmd.

use std::path::PathBuf;

use mainstay_test_support::cluster::{control::wait_for, scenario::get_json};
use serde_json::Value;

use crate::{
    acceptance::chains::Chain,
    chains::process::{Process, program},
};

pub const FIRST_BALANCE: usize = 1_000_000;

/// The keyring in a folder.
#[derive(Clone)]
pub struct Wallet(pub PathBuf);

impl Wallet {
    fn run(&self, args: &str) -> Value {
        let args = format!("{args} --home . --keyring-backend test --output json");
        let answer = Process::run(&program("wasmd"), &args.split(' ').collect::<Vec<_>>(), &self.0);
        serde_json::from_str(&answer).unwrap_or_else(|_| panic!("{answer}"))
    }

    /// With coins from the validator of each of these chains. Returns its `address` and its `mnemonic`.
    pub fn add_account(&self, name: &str, chains: &[Chain]) -> Value {
        let account = self.run(&format!("keys add {name}"));
        let address = account["address"].as_str().expect("an address");
        for chain in chains {
            let _lock = chain.lock();
            Self(chain.home()).transact(*chain, &format!("bank send node0 {address} {FIRST_BALANCE}stake"));
        }
        account
    }

    /// Returns when the transaction is in a block.
    pub fn transact(&self, chain: Chain, args: &str) {
        let (id, host) = (chain.name, &chain.address(0));
        let sent = self.run(&format!("tx {args} --node tcp://{host}:26657 --chain-id {id} --gas 500000 --yes"));
        assert_eq!(sent["code"], 0, "{sent}");
        let path = format!("/tx?hash=0x{}", sent["txhash"].as_str().expect("a hash"));
        let result = wait_for("a block", || get_json((host, 26657), &path)["result"].get("tx_result").cloned());
        assert_eq!(result["code"], 0, "{result}");
    }
}
