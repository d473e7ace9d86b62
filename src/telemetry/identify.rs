//! Asks a port what software it belongs to, and on which chain. All requests only read.

use std::collections::BTreeSet;

use mainstay_core::{
    chain::lower_median,
    client::{Software, items, text},
    signal::{Signal, text::identifier},
};
use serde_json::{Value, json};

use crate::{
    Expected, Source,
    ask::{AskError, Endpoint, Session, document, uri_outcome},
    exposition::{self, Format, Series},
    number::whole,
    requests::Requests,
};

const LONGEST_PAGE: usize = 16 << 20;
/// The headers of `CometBFT` from which the block time is measured.
const SPAN: u64 = 20;

/// The limit of a Network's `chainId`.
const LONGEST_CHAIN_ID: usize = 80;

/// What a port has said about itself.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    /// `None`: it speaks HTTP, and is none that Mainstay knows.
    pub software: Option<Software>,
    /// A relayer has several.
    pub chains: Vec<String>,
    /// In milliseconds.
    pub block_time: Option<u64>,
    /// Whether its key is one of the chain's validators.
    pub signs: Option<bool>,

    pub version: String,
    /// A port forward reaches such a port, and Mainstay would not.
    pub listens_on_loopback: bool,
    /// Those of Hermes, each with its chain. A channel has its port: `transfer/channel-0`.
    pub channels: BTreeSet<(String, String)>,
    pub accounts: BTreeSet<(String, String)>,
}

pub fn is_chain_id(text: &str) -> bool {
    (1..=LONGEST_CHAIN_ID).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ')
        && identifier(text) == text
}

impl Identity {
    /// Hermes creates these series for each channel that it serves. Others are labelled with the other end's chain.
    fn note_hermes(&mut self, series: &Series<'_>) {
        let (name, label) = (series.name(), |name: &str| series.labels.get(name).map(String::from));
        if name.contains("backlog_") || name.ends_with("send_packet_events_total") {
            let channel = label("port").zip(label("channel")).map(|(port, channel)| format!("{port}/{channel}"));
            self.channels.extend(label("chain").zip(channel));
        } else if name.ends_with("wallet_balance") {
            self.accounts.extend(label("chain").zip(label("account")));
        }
    }

    fn of(software: Software, chain: &str) -> Self {
        let chains = is_chain_id(chain).then(|| chain.to_owned()).into_iter().collect();
        Self { software: Some(software), chains, ..Self::default() }
    }
}

/// From the heights and times (milliseconds) of blocks. The median, because a halt may lie between two of them.
fn measure(mut blocks: Vec<(u64, u64)>) -> Option<u64> {
    blocks.sort_unstable();
    let mut times: Vec<_> = blocks
        .windows(2)
        .filter_map(|pair| pair[1].1.checked_sub(pair[0].1)?.checked_div(pair[1].0 - pair[0].0))
        .collect();
    lower_median(&mut times)
}

fn list_distinct<'a>(chains: impl Iterator<Item = &'a str>) -> Vec<String> {
    let chains: BTreeSet<_> = chains.filter(|chain| is_chain_id(chain)).collect();
    chains.into_iter().map(str::to_owned).collect()
}

/// Recognises software without an API by the beginnings of its metrics.
fn read_metrics(page: &str) -> Identity {
    let kinds: [(&[&str], Software); 7] = [
        (&["ws_events", "backlog_oldest_sequence", "workers{type="], Software::Hermes),
        (&["cosmos_relayer_"], Software::Rly),
        (&["hyperlane_"], Software::HyperlaneRelayer),
        (&["pyth_price_last_published_time"], Software::Pyth),
        (&["signing_signers_loaded_count", "eth2_slashingprotection_"], Software::Web3Signer),
        (&["signer_last_precommit_height"], Software::CometBftSigner),
        (
            &["vc_", "validator_client_node_counts", "validator_duties_performed", "validator_statuses"],
            Software::ValidatorClient,
        ),
    ];
    let lines = |starts: &'static [&str]| {
        page.lines().filter(move |line| starts.iter().any(|start| line.starts_with(start)))
    };
    let Some((starts, software)) = kinds.into_iter().find(|(starts, _)| lines(starts).next().is_some()) else {
        return Identity::default();
    };
    let labels =
        |name: &'static str| lines(starts).filter_map(move |line| line.split_once(name)?.1.split('"').next());
    let software = match labels("agent=\"").next() {
        Some("validator") => Some(Software::HyperlaneValidator),
        Some("scraper") => None,
        _ => Some(software),
    };
    let mut identity = Identity { software, chains: list_distinct(labels("chain=\"")), ..Identity::default() };
    if software == Some(Software::Hermes) {
        exposition::read(page.as_bytes(), Format::Text, &mut |series: &Series<'_>| identity.note_hermes(series));
    }
    identity
}

impl Endpoint {
    /// Asks the root of a port by the requests of a client. `None` if it gives no answer.
    pub async fn identify_client(self, client: &mainstay_core::policy::ClientPlan) -> Option<Identity> {
        let mut requests = Requests::new(self, Expected::any(), &client.find_api_source()?);
        let poll = requests.poll(&mainstay_net::SystemClock::start(), &[]).await;
        let chain = poll.reported.identity.as_ref().map_or("", |identity| &identity.chain);
        let found = poll.whole(Signal::Head).map(|_| Identity::of(Software::OtherNode, chain));
        (poll.whole(Signal::Reachable) != Some(0)).then(|| found.unwrap_or_default())
    }

    /// Tries these APIs in turn; without any, reads its address as a page of metrics. `None` if it gives no answer.
    pub async fn identify(&self, apis: &[Software]) -> Option<Identity> {
        let session = self.session().ok()?;
        if apis.is_empty() {
            let page = session.fetch_up_to("", LONGEST_PAGE).await.ok().filter(|page| page.status == 200)?;
            return Some(read_metrics(&String::from_utf8_lossy(&page.body)));
        }
        for (_, software) in apis.iter().enumerate().filter(|(at, software)| !apis[..*at].contains(software)) {
            let found = match software {
                Software::CometBft => session.identify_cometbft().await,
                Software::Beacon => session.identify_beacon().await,
                Software::Substrate => session.identify_substrate().await,
                Software::OpNode => session.identify_op_node().await,
                Software::Solana => session.identify_solana().await,
                Software::Execution => session.identify_execution().await,
                _ => session.identify_chainlink().await,
            };
            match found {
                Ok(Some(identity)) => return Some(identity),
                Err(error) if error.is_silence() => return None,
                _ => {}
            }
        }
        Some(Identity::default())
    }
}

impl Session<'_> {
    /// For a question whose failure leaves only a detail unknown.
    async fn try_call(&self, method: &str, params: Value) -> Value {
        self.call_for_list(method, params).await.unwrap_or_default()
    }

    async fn identify_cometbft(&self) -> Result<Option<Identity>, AskError> {
        let get = async |path: &str| uri_outcome::<Value>(&self.fetch(path).await?.body);
        let status = get("/status").await?;
        let Some(head) = whole(&status["sync_info"]["latest_block_height"]) else { return Ok(None) };
        let path = format!("/blockchain?minHeight={}&maxHeight={head}", head.saturating_sub(SPAN - 1).max(1));
        let blocks = get(&path).await.unwrap_or_default();
        let blocks = items(&blocks["block_metas"]);
        let read = |block: &Value| {
            let header = &block["header"];
            let time = text(&header["time"]).parse::<jiff::Timestamp>().ok()?.as_millisecond();
            // The time of the first block is that of the genesis file.
            Some((whole(&header["height"]).filter(|height| *height > 1)?, u64::try_from(time).ok()?))
        };
        let address = text(&status["node_info"]["other"]["rpc_address"]);
        Ok(Some(Identity {
            block_time: measure(blocks.iter().filter_map(read).collect()),
            // A node that catches up has the voting power of an old height.
            signs: whole(&status["validator_info"]["voting_power"])
                .map(|power| power > 0)
                .filter(|signs| *signs || status["sync_info"]["catching_up"] != true),
            listens_on_loopback: address.contains("127.0.0.1") || address.contains("localhost"),
            ..Identity::of(Software::CometBft, text(&status["node_info"]["network"]))
        }))
    }

    async fn identify_beacon(&self) -> Result<Option<Identity>, AskError> {
        let spec = self.get::<Value>("/eth/v1/config/spec").await?;
        let spec = &spec["data"];
        let block_time = whole(&spec["SECONDS_PER_SLOT"]).map(|seconds| seconds.saturating_mul(1000));
        let Some(block_time) = block_time.or_else(|| whole(&spec["SLOT_DURATION_MS"])) else { return Ok(None) };
        let mut chain = spec["CONFIG_NAME"].clone();
        if !is_chain_id(text(&chain)) {
            chain = self.get::<Value>("/eth/v1/beacon/genesis").await?["data"]["genesis_validators_root"].clone();
        }
        Ok(Some(Identity { block_time: Some(block_time), ..Identity::of(Software::Beacon, text(&chain)) }))
    }

    async fn identify_substrate(&self) -> Result<Option<Identity>, AskError> {
        let chain = self.call::<Value>("system_chain", json!([])).await?;
        let Some(chain) = chain.as_str() else { return Ok(None) };
        let roles = self.try_call("system_nodeRoles", json!([])).await;
        let signs = roles.as_array().map(|roles| roles.iter().any(|role| role == "Authority"));
        Ok(Some(Identity { signs, ..Identity::of(Software::Substrate, chain) }))
    }

    async fn identify_op_node(&self) -> Result<Option<Identity>, AskError> {
        if !self.call::<Value>("optimism_syncStatus", json!([])).await?["unsafe_l2"].is_object() {
            return Ok(None);
        }
        let config = self.try_call("optimism_rollupConfig", json!([])).await;
        let chain = whole(&config["l2_chain_id"]).map_or_default(|id| id.to_string());
        let block_time = whole(&config["block_time"]).map(|seconds| seconds.saturating_mul(1000));
        Ok(Some(Identity { block_time, ..Identity::of(Software::OpNode, &chain) }))
    }

    async fn identify_solana(&self) -> Result<Option<Identity>, AskError> {
        let genesis = self.call::<Value>("getGenesisHash", json!([])).await?;
        let Some(genesis) = genesis.as_str() else { return Ok(None) };
        let mut answer = Identity {
            block_time: Some(mainstay_core::keys::SOLANA_SLOT),
            ..Identity::of(Software::Solana, genesis)
        };
        let identity = self.try_call("getIdentity", json!([])).await;
        if let Some(identity) = identity["identity"].as_str() {
            let accounts = self.try_call("getVoteAccounts", json!([{"keepUnstakedDelinquents": true}])).await;
            let mut all = items(&accounts["current"]).iter().chain(items(&accounts["delinquent"]));
            answer.signs = accounts.is_object().then(|| all.any(|account| account["nodePubkey"] == identity));
        }
        Ok(Some(answer))
    }

    async fn identify_execution(&self) -> Result<Option<Identity>, AskError> {
        let Some(id) = whole(&self.call::<Value>("eth_chainId", json!([])).await?) else { return Ok(None) };
        let read = async |height: String| {
            let block = self.try_call("eth_getBlockByNumber", json!([height, false])).await;
            Some((whole(&block["number"])?, whole(&block["timestamp"])?.saturating_mul(1000)))
        };
        let mut blocks = Vec::from_iter(read("latest".into()).await);
        let head = blocks.first().map_or(0, |(height, _)| *height);
        // Times are whole seconds, so a fast chain needs many blocks.
        let apart = (head.saturating_sub(1) / 3).min(5 * SPAN);
        for part in 1..=3 {
            blocks.extend(read(format!("{:#x}", head - part * apart)).await);
        }
        Ok(Some(Identity {
            block_time: measure(blocks),
            version: text(&self.try_call("web3_clientVersion", json!([])).await).to_ascii_lowercase(),
            ..Identity::of(Software::Execution, &id.to_string())
        }))
    }

    async fn identify_chainlink(&self) -> Result<Option<Identity>, AskError> {
        // With a failing check, the status is not 200.
        let health: Value = document(&self.fetch("/health").await?.body)?;
        let checks: Vec<_> = items(&health["data"]).iter().filter(|check| check["type"] == "checks").collect();
        let chains = checks.iter().filter_map(|check| text(&check["id"]).strip_prefix("EVM.")?.split('.').next());
        let chains = list_distinct(chains.filter(|id| id.parse::<u64>().is_ok()));
        Ok((!checks.is_empty()).then(|| Identity { chains, ..Identity::of(Software::Chainlink, "") }))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn halt_among_the_last_blocks_does_not_change_the_block_time() {
        let blocks = (0..20).map(|height| (height, 5_000 * height + if height > 9 { 2_100_000 } else { 0 }));
        assert_eq!(super::measure(blocks.collect()), Some(5_000));
        assert_eq!(super::measure(vec![(7, 1), (7, 1)]), None);
    }
}
