//! `CometBFT`, Tendermint and the Cosmos SDK: their RPC (port 26657) and the Cosmos REST API (port 1317). A `scrape` source
//! reads their metrics.

mod abci_query;
mod commit;
mod common_block;
pub mod decode;
pub mod evidence;
mod governance;
mod key;
mod peers;
mod plan;
mod power;
mod proposers;
mod rest;
mod rpc;
mod slashing;
mod staking;
mod status;

pub(super) use abci_query::AbciQuery;
pub use commit::{Commit, commit_at};
pub use common_block::common_block;
pub use governance::governance;
pub use key::{SigningKey, key_address, signing_key};
pub use peers::{dial_peers, node_id};
pub use power::{Power, power, validators};
pub use proposers::proposals;
pub use rest::Rest;
pub(super) use rest::{EndpointFacts, chain as rest_chain};
pub use rpc::CometBft;
pub use slashing::{SLASHING_QUERY, allowed_misses, read_allowed_misses};
pub(super) use status::SyncInfo;
pub use status::height;
