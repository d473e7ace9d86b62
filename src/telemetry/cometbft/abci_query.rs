//! The answer of `abci_query`, by which the RPC passes a query on to the application.

use serde::Deserialize;

use crate::number::Decimal;

#[derive(Deserialize)]
pub(crate) struct AbciQuery {
    pub response: AbciResponse,
}

#[derive(Deserialize)]
pub(crate) struct AbciResponse {
    #[serde(default)]
    pub code: u32,
    #[serde(default)]
    pub log: String,
    /// A protobuf message in base 64.
    pub value: Option<String>,
    pub height: Option<Decimal>,
}
