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
            Self::fund(*chain, address);
        }
        account
    }

    pub fn fund(chain: Chain, address: &str) {
        let _lock = chain.lock();
        Self(chain.home()).transact(chain, &format!("bank send node0 {address} {FIRST_BALANCE}stake"));
    }

    /// Leaves less than the fee of one transaction.
    pub fn drain(&self, chain: Chain, name: &str, address: &str) {
        let path = format!("/cosmos/bank/v1beta1/balances/{address}/by_denom?denom=stake");
        let read =
            || get_json((&chain.address(0), 1317), &path)["balance"]["amount"].as_str()?.parse::<usize>().ok();
        let (amount, other) = (wait_for("a balance", read) - 7, self.run("keys add other"));
        self.transact(
            chain,
            &format!("bank send {name} {} {amount}stake", other["address"].as_str().expect("an address")),
        );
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
