//! Which wallet a series of balances is about.

use crate::signal::text::identifier;

/// The most wallets of a target that are forecast one by one. Beyond that only the lowest balance is.
pub const MOST_WALLETS: usize = 128;

/// The labels by which Hermes, rly, Hyperlane and Chainlink name the chain, the coin and the account.
const LABELS: [&str; 8] =
    ["chain", "chain_id", "evmChainID", "denom", "token_symbol", "account", "address", "wallet_address"];

/// Safe to display. `label` has the value of a label of the series.
pub fn name_wallet<T: AsRef<str>>(label: impl Fn(&str) -> Option<T>) -> String {
    let parts = LABELS.into_iter().filter_map(label).map(|value| identifier(value.as_ref()));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}
