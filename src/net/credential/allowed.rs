//! The requests that may carry a credential. A policy chooses its requests, and must not spend or change anything with it.

use mainstay_core::client::list_clients;
use mainstay_resources::ClientSpec;
use serde_json::Value;

/// What the built-in sources call. All of them only read.
#[rustfmt::skip]
const METHODS: [&str; 33] = [
    "admin_conductorEnabled", "admin_sequencerActive",
    "eth_call", "eth_chainId", "eth_config", "eth_getBalance", "eth_getBlockByNumber", "eth_syncing", "net_peerCount",
    "web3_clientVersion", "opp2p_peerStats", "optimism_rollupConfig", "optimism_syncStatus", "optimism_version",
    "chain_getBlockHash", "chain_getFinalizedHead", "chain_getHeader", "system_chain", "system_health", "system_syncState",
    "system_version", "getBalance", "getBlock", "getBlockTime", "getEpochInfo", "getGenesisHash", "getHealth", "getIdentity",
    "getLeaderSchedule", "getRecentPerformanceSamples", "getSlot", "getVersion", "getVoteAccounts",
];

/// The same for paths. `CometBFT` also has GETs that write, such as `/dial_peers`.
#[rustfmt::skip]
const PATHS: [&str; 24] = [
    "/status", "/abci_info", "/abci_query", "/block", "/blockchain", "/commit", "/consensus_state", "/dump_consensus_state",
    "/net_info", "/num_unconfirmed_txs", "/validators", "/cosmos/*", "/atomone/gov/*", "/signal/v1/upgrade",
    "/eth/v1/beacon/*", "/eth/v1/config/*", "/eth/v1/node/*", "/eth/v1/validator/duties/proposer/*",
    "POST /eth/v1/validator/liveness/*", "/health", "/healthcheck", "/readiness", "/upcheck", "/metrics",
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedRequests {
    methods: Vec<String>,
    paths: Vec<String>,
}

impl AllowedRequests {
    /// With neither list, those of the built-in sources; otherwise only what is written.
    pub fn new(methods: Option<Vec<String>>, paths: Option<Vec<String>>) -> Result<Self, String> {
        if methods.is_none() && paths.is_none() {
            return Ok(Self::for_clients(list_clients().iter().map(|client| &client.spec)));
        }
        let (methods, paths) = (methods.unwrap_or_default(), paths.unwrap_or_default());
        if let Some(method) = methods.iter().find(|method| method.is_empty() || method.contains(['*', ' '])) {
            return Err(format!("`{}` is no method of JSON-RPC: write each in full", method.escape_debug()));
        }
        if let Some(path) =
            paths.iter().find(|path| !is_plain(path.trim_start_matches("POST ").trim_end_matches('*')))
        {
            return Err(format!(
                "`{}` is no path: write `/status`, `/rest/*` or `POST /rpc`",
                path.escape_debug()
            ));
        }
        Ok(Self { methods, paths })
    }

    /// Those of the built-in sources and of these clients.
    pub fn for_clients<'a>(clients: impl Iterator<Item = &'a ClientSpec>) -> Self {
        let mut allowed = Self { methods: METHODS.map(Into::into).into(), paths: PATHS.map(Into::into).into() };
        for (client, request) in
            clients.flat_map(|client| client.requests.iter().map(move |request| (client, request)))
        {
            let path = request.path.as_ref().unwrap_or(&client.api_path).split('?').next().unwrap_or_default();
            let path = path.split_once('{').map_or_else(|| path.to_owned(), |(start, _)| format!("{start}*"));
            allowed.paths.push(if request.method.is_some() { format!("POST {path}") } else { path });
            allowed.methods.extend(request.method.clone());
        }
        allowed
    }

    /// `path` has no query. With a body, the request is a POST.
    pub(super) fn has(&self, path: &str, body: Option<&[u8]>) -> bool {
        let is_listed = |verb: &str| {
            let mut listed = self.paths.iter().filter_map(|listed| listed.strip_prefix(verb));
            is_plain(path)
                && listed
                    .any(|listed| listed.strip_suffix('*').map_or(listed == path, |start| path.starts_with(start)))
        };
        match body.map(serde_json::from_slice) {
            None => is_listed(""),
            Some(Ok(Value::Object(call))) => {
                (path == "/" || is_listed("POST "))
                    && call.get("method").is_some_and(|called| self.methods.iter().any(|method| called == method))
            }
            // The indices of validators, and no batch of calls.
            Some(Ok(Value::Array(items))) => is_listed("POST ") && items.iter().all(Value::is_string),
            Some(_) => false,
        }
    }
}

/// Whether no server can take it for another path.
fn is_plain(path: &str) -> bool {
    path.starts_with('/')
        && !path.contains("..")
        && !path.contains("//")
        && path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_allow_only_what_reads() {
        let allowed = AllowedRequests::new(None, None).unwrap();
        let read = r#"{"method": "eth_chainId"}"#;
        for (path, body, expected) in [
            ("/status", None, true),
            ("/cosmos/gov/v1/proposals", None, true),
            ("/", Some(read), true),
            ("/eth/v1/validator/liveness/7", Some(r#"["1"]"#), true),
            ("/dial_peers", None, false),
            ("/", None, false),
            ("/dial_peers", Some(read), false),
            ("/cosmos/tx/v1beta1/txs", Some(read), false),
            ("/cosmos/../dial_peers", None, false),
            ("/cosmos/%2e%2e/dial_peers", None, false),
            ("/", Some(r#"{"method": "debug_setHead"}"#), false),
            ("/eth/v1/validator/liveness/7", Some(r#"[{"method": "stop"}]"#), false),
        ] {
            assert_eq!(allowed.has(path, body.map(str::as_bytes)), expected, "{path} {body:?}");
        }
    }

    #[test]
    fn written_methods_replace_all_defaults() {
        let allowed = AllowedRequests::new(Some(vec!["getblockcount".into()]), None).unwrap();
        assert!(allowed.has("/", Some(br#"{"method": "getblockcount"}"#)));
        assert!(!allowed.has("/", Some(br#"{"method": "eth_chainId"}"#)) && !allowed.has("/status", None));
    }
}
