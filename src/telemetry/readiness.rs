//! The readiness endpoints that some execution clients serve beside their JSON-RPC.

use serde_json::Value as Json;

use super::ask::{AskError, Session, document};

/// Whether the client of this `web3_clientVersion` reports itself as ready. The body decides, not the status: a client
/// whose endpoint is turned off, or a proxy, may answer any GET with 200.
pub(super) async fn is_ready(session: &Session<'_>, version: &str) -> Result<bool, AskError> {
    let client = version.split('/').next().unwrap_or_default().to_lowercase();
    let (answer, field, ready) = match client.as_str() {
        "besu" => (session.fetch("/readiness").await?, "status", "UP"),
        "nethermind" => (session.fetch("/health").await?, "status", "Healthy"),
        "erigon" => (session.fetch_with("/health", "x-erigon-healthcheck", "synced").await?, "synced", "HEALTHY"),
        _ => return Err(AskError::unsupported()),
    };
    let health: Json = document(&answer.body).unwrap_or_default();
    health[field].as_str().map(|state| state == ready).ok_or_else(AskError::unsupported)
}
