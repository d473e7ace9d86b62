//! Transfers of one coin each, counted on the two chains themselves.

use std::time::Duration;

use mainstay_test_support::cluster::{
    control::{wait_at_most, wait_for},
    scenario::{PRESET_PATIENCE, get_json},
};
use serde_json::Value;

use super::wallet::{FIRST_BALANCE, Wallet};
use crate::acceptance::{
    chains::{Chain, DESTINATION, SOURCE},
    repeated::Repeated,
};

const REST: u16 = 1317;

#[derive(Clone)]
pub struct Transfers {
    wallet: Wallet,
    channel: String,
    /// It sends on one chain, and receives on the other.
    account: String,
}

impl Transfers {
    /// The sender gets an account of its own: Hermes counts the sequence of its account itself.
    pub fn new(wallet: Wallet, channel: &str) -> Self {
        let account = wallet.add_account("sender", &[SOURCE])["address"].as_str().expect("an address").into();
        Self { wallet, channel: channel.into(), account }
    }

    pub fn send(&self) {
        let (Self { wallet, channel, account }, hour) = (self, Duration::from_secs(3_600).as_nanos());
        let transfer = format!("{channel} {account} 1stake --from sender --packet-timeout-timestamp {hour}");
        wallet.transact(SOURCE, &format!("ibc-transfer transfer transfer {transfer}"));
    }

    pub fn start_flow(&self) -> Repeated {
        let own = self.clone();
        Repeated::start(Duration::from_secs(8), move || own.send())
    }

    /// Waits until all that were sent so far have arrived, and `more`.
    pub fn wait_for_arrivals(&self, more: usize) {
        let wanted = self.count_sent() + more;
        let have_arrived = || (self.count_arrivals() >= wanted).then_some(());
        wait_at_most(&format!("{wanted} transfers"), PRESET_PATIENCE, have_arrived).expect("relayed packets");
    }

    fn count_sent(&self) -> usize {
        FIRST_BALANCE - self.read_balance(SOURCE)
    }

    pub fn list_commitments(&self) -> Option<Vec<Value>> {
        let path = format!("/ibc/core/channel/v1/channels/{}/ports/transfer/packet_commitments", self.channel);
        get_json((&SOURCE.address(0), REST), &path)["commitments"].as_array().cloned()
    }

    pub fn count_arrivals(&self) -> usize {
        self.read_balance(DESTINATION)
    }

    pub fn assert_each_arrives_once(&self, sent: usize) {
        let are_done = || self.list_commitments()?.is_empty().then_some(());
        wait_at_most("the last acknowledgement", PRESET_PATIENCE, are_done).expect("no pending packet");
        assert_eq!((self.count_sent(), self.count_arrivals()), (sent, sent));
    }

    fn read_balance(&self, chain: Chain) -> usize {
        let path = format!("/cosmos/bank/v1beta1/balances/{}", self.account);
        let coins = wait_for("a balance", || get_json((&chain.address(0), REST), &path).get("balances").cloned());
        coins[0]["amount"].as_str().map_or(0, |amount| amount.parse().expect("a number"))
    }
}
