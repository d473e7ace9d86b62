//! Asks one port what it is. All requests only read.

use serde_json::{Value, json};

use super::{Pod, items, software::Software, text};

/// Blocks between the two headers from which the block time is measured.
const SPAN: u64 = 20;
/// The limit of a Network's `chainId`.
const LONGEST_CHAIN_ID: usize = 80;

/// Reaches the ports of pods.
pub trait Ports {
    fn ask(&self, pod: &Pod, port: u16, question: Question) -> impl Future<Output = Result<Reply, Silence>>;
}

/// A GET, or with a body a POST.
#[derive(Clone, Debug)]
pub struct Question {
    pub path: String,
    pub body: Option<Value>,
}

#[derive(Clone, Debug)]
pub struct Reply {
    pub status: u16,
    pub body: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Silence {
    Refused,
    /// No answer in time, or none in HTTP.
    NoAnswer,
    /// The port was not reached, which says nothing about it.
    NotAsked,
}

/// What a port has said about itself.
#[derive(Clone, Debug, Default)]
pub(crate) struct Answer {
    /// `None`: it speaks HTTP, and is none that Mainstay knows.
    pub software: Option<Software>,
    /// A relayer has several.
    pub chains: Vec<String>,
    /// In milliseconds.
    pub block_time: Option<u64>,
    /// Whether its key is one of the chain's validators.
    pub signs: Option<bool>,
    pub vote_account: Option<String>,
    pub version: String,
    /// A port forward reaches such a port, and Mainstay would not.
    pub listens_on_loopback: bool,
}

pub(crate) struct Session<'a, P> {
    pub ports: &'a P,
    pub pod: &'a Pod,
    pub port: u16,
    /// That of the API or of the metrics; empty for the usual one.
    pub path: &'a str,
}

type Asked<T> = Result<T, Silence>;

pub(crate) fn is_chain_id(text: &str) -> bool {
    (1..=LONGEST_CHAIN_ID).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ')
}

fn number(value: &Value) -> Option<u64> {
    let digits = text(value);
    value.as_u64().or_else(|| {
        digits.strip_prefix("0x").map_or_else(|| digits.parse().ok(), |hex| u64::from_str_radix(hex, 16).ok())
    })
}

impl Answer {
    fn of(software: Software, chain: &str) -> Self {
        let chains = is_chain_id(chain).then(|| chain.to_owned()).into_iter().collect();
        Self { software: Some(software), chains, ..Self::default() }
    }
}

impl<P: Ports> Session<'_, P> {
    /// Tries these APIs in turn; without any, reads the page of metrics.
    pub async fn identify(&self, apis: &[Software]) -> Asked<Answer> {
        if apis.is_empty() {
            let path = if self.path.is_empty() { "/metrics" } else { self.path }.to_owned();
            let page = self.ports.ask(self.pod, self.port, Question { path, body: None }).await?;
            return if page.status == 200 { Ok(read_metrics(&page.body)) } else { Err(Silence::NoAnswer) };
        }
        for (at, software) in apis.iter().enumerate() {
            let answer = match software {
                _ if apis[..at].contains(software) => None,
                Software::CometBft => self.ask_cometbft().await?,
                Software::Beacon => self.ask_beacon().await?,
                Software::Substrate => self.ask_substrate().await?,
                Software::OpNode => self.ask_op_node().await?,
                Software::Solana => self.ask_solana().await?,
                Software::Execution => self.ask_execution().await?,
                _ => self.ask_chainlink().await?,
            };
            if let Some(answer) = answer {
                return Ok(answer);
            }
        }
        Ok(Answer::default())
    }

    /// Null unless the answer is JSON.
    async fn send(&self, path: &str, body: Option<Value>) -> Asked<Value> {
        let path =
            if path.is_empty() && self.path.is_empty() { "/".to_owned() } else { format!("{}{path}", self.path) };
        let reply = self.ports.ask(self.pod, self.port, Question { path, body }).await?;
        Ok(serde_json::from_str(&reply.body).unwrap_or_default())
    }

    async fn call(&self, method: &str, params: Value) -> Asked<Value> {
        let answer =
            self.send("", Some(json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))).await?;
        Ok(answer["result"].clone())
    }

    /// For a question whose failure leaves only a detail unknown.
    async fn try_call(&self, method: &str, params: Value) -> Value {
        self.call(method, params).await.unwrap_or_default()
    }

    async fn ask_cometbft(&self) -> Asked<Option<Answer>> {
        let status = self.send("/status", None).await?;
        // Sei answers without the envelope of JSON-RPC.
        let status = status.get("result").unwrap_or(&status);
        let Some(head) = number(&status["sync_info"]["latest_block_height"]) else { return Ok(None) };
        let path = format!("/blockchain?minHeight={}&maxHeight={head}", head.saturating_sub(SPAN - 1).max(1));
        let blocks = self.send(&path, None).await.unwrap_or_default();
        let blocks = items(&blocks.get("result").unwrap_or(&blocks)["block_metas"]);
        let read = |block: Option<&Value>| {
            let header = &block?["header"];
            let time = text(&header["time"]).parse::<jiff::Timestamp>().ok()?.as_millisecond();
            // The time of the first block is that of the genesis file.
            Some((number(&header["height"]).filter(|height| *height > 1)?, u64::try_from(time).ok()?))
        };
        let oldest = blocks.iter().rev().find_map(|block| read(Some(block)));
        let address = text(&status["node_info"]["other"]["rpc_address"]);
        Ok(Some(Answer {
            block_time: measure(oldest, read(blocks.first())),
            // A node that catches up has the voting power of an old height.
            signs: number(&status["validator_info"]["voting_power"])
                .map(|power| power > 0)
                .filter(|signs| *signs || status["sync_info"]["catching_up"] != true),
            listens_on_loopback: address.contains("127.0.0.1") || address.contains("localhost"),
            ..Answer::of(Software::CometBft, text(&status["node_info"]["network"]))
        }))
    }

    async fn ask_beacon(&self) -> Asked<Option<Answer>> {
        let spec = self.send("/eth/v1/config/spec", None).await?;
        let spec = &spec["data"];
        let block_time = number(&spec["SECONDS_PER_SLOT"]).map(|seconds| seconds.saturating_mul(1000));
        let Some(block_time) = block_time.or_else(|| number(&spec["SLOT_DURATION_MS"])) else { return Ok(None) };
        let mut chain = spec["CONFIG_NAME"].clone();
        if !is_chain_id(text(&chain)) {
            chain = self.send("/eth/v1/beacon/genesis", None).await?["data"]["genesis_validators_root"].clone();
        }
        Ok(Some(Answer { block_time: Some(block_time), ..Answer::of(Software::Beacon, text(&chain)) }))
    }

    async fn ask_substrate(&self) -> Asked<Option<Answer>> {
        let chain = self.call("system_chain", json!([])).await?;
        let Some(chain) = chain.as_str() else { return Ok(None) };
        let roles = self.try_call("system_nodeRoles", json!([])).await;
        let signs = roles.as_array().map(|roles| roles.iter().any(|role| role == "Authority"));
        Ok(Some(Answer { signs, ..Answer::of(Software::Substrate, chain) }))
    }

    async fn ask_op_node(&self) -> Asked<Option<Answer>> {
        if !self.call("optimism_syncStatus", json!([])).await?["unsafe_l2"].is_object() {
            return Ok(None);
        }
        let config = self.try_call("optimism_rollupConfig", json!([])).await;
        let chain = number(&config["l2_chain_id"]).map(|id| id.to_string()).unwrap_or_default();
        let block_time = number(&config["block_time"]).map(|seconds| seconds.saturating_mul(1000));
        Ok(Some(Answer { block_time, ..Answer::of(Software::OpNode, &chain) }))
    }

    async fn ask_solana(&self) -> Asked<Option<Answer>> {
        let genesis = self.call("getGenesisHash", json!([])).await?;
        let Some(genesis) = genesis.as_str() else { return Ok(None) };
        let mut answer = Answer {
            block_time: Some(mainstay_core::fleet::SOLANA_SLOT),
            ..Answer::of(Software::Solana, genesis)
        };
        let identity = self.try_call("getIdentity", json!([])).await;
        if let Some(identity) = identity["identity"].as_str() {
            let accounts = self.try_call("getVoteAccounts", json!([{"keepUnstakedDelinquents": true}])).await;
            let mut all = items(&accounts["current"]).iter().chain(items(&accounts["delinquent"]));
            let own =
                all.find(|account| account["nodePubkey"] == identity).map(|account| text(&account["votePubkey"]));
            answer.signs = accounts.is_object().then_some(own.is_some());
            answer.vote_account = own.map(str::to_owned);
        }
        Ok(Some(answer))
    }

    async fn ask_execution(&self) -> Asked<Option<Answer>> {
        let Some(id) = number(&self.call("eth_chainId", json!([])).await?) else { return Ok(None) };
        let read = async |height: String| {
            let block = self.try_call("eth_getBlockByNumber", json!([height, false])).await;
            Some((number(&block["number"])?, number(&block["timestamp"])?.saturating_mul(1000)))
        };
        let newest = read("latest".into()).await;
        // Times are whole seconds, so a fast chain needs many blocks.
        let oldest =
            read(format!("{:#x}", newest.map_or(0, |(height, _)| height).saturating_sub(5 * SPAN).max(1))).await;
        Ok(Some(Answer {
            block_time: measure(oldest, newest),
            version: text(&self.try_call("web3_clientVersion", json!([])).await).to_ascii_lowercase(),
            ..Answer::of(Software::Execution, &id.to_string())
        }))
    }

    async fn ask_chainlink(&self) -> Asked<Option<Answer>> {
        let health = self.send("/health", None).await?;
        let checks: Vec<_> = items(&health["data"]).iter().filter(|check| check["type"] == "checks").collect();
        let chains = checks.iter().filter_map(|check| text(&check["id"]).strip_prefix("EVM.")?.split('.').next());
        let chains = list_distinct(chains.filter(|id| id.parse::<u64>().is_ok()));
        Ok((!checks.is_empty()).then(|| Answer { chains, ..Answer::of(Software::Chainlink, "") }))
    }
}

/// From the heights and times (milliseconds) of two blocks.
fn measure(oldest: Option<(u64, u64)>, newest: Option<(u64, u64)>) -> Option<u64> {
    let (oldest, newest) = oldest.zip(newest)?;
    newest.1.checked_sub(oldest.1)?.checked_div(newest.0.checked_sub(oldest.0)?)
}

fn list_distinct<'a>(chains: impl Iterator<Item = &'a str>) -> Vec<String> {
    let chains: std::collections::BTreeSet<_> = chains.filter(|chain| is_chain_id(chain)).collect();
    chains.into_iter().map(str::to_owned).collect()
}

/// Recognises software without an API by the beginnings of its metrics.
fn read_metrics(page: &str) -> Answer {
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
        return Answer::default();
    };
    let labels =
        |name: &'static str| lines(starts).filter_map(move |line| line.split_once(name)?.1.split('"').next());
    let software = match labels("agent=\"").next() {
        Some("validator") => Some(Software::HyperlaneValidator),
        Some("scraper") => None,
        _ => Some(software),
    };
    Answer { software, chains: list_distinct(labels("chain=\"")), ..Answer::default() }
}
