//! One chain of Hermes' configuration (1.10 to 1.13, `CosmosSdkConfig`), which its API and its file have in the same form.

use std::{collections::BTreeSet, net::IpAddr};

use mainstay_core::policy::is_channel;
use mainstay_telemetry::identify::{Identity, is_chain_id};
use serde_json::{Value, json};

use crate::{
    Inventory, items,
    objects::{name_of, namespace_of},
    pairs::list_hosts,
    references::describe_reference,
    text,
};

/// Hermes' default of `max_gas`.
const MAX_GAS: f64 = 400_000.0;

#[derive(Clone, Debug)]
pub(crate) struct RelayedChain {
    pub id: String,
    rpc: String,
    /// That of its RPC, with a Service's name in place of its address.
    pub host: Option<String>,
    /// Its RPC, if Mainstay can reach that and it has no key.
    pub reference: Option<Value>,
    pub(super) channels: BTreeSet<String>,
    pub(super) account: Option<String>,
    pub(super) denom: Option<String>,
    /// Hermes offers this when it simulates a transaction, so the account needs as much. `None` if the price is not known.
    pub(super) fee: Option<i64>,
    filter: Value,
    has_metrics: bool,
}

/// A `*` stands for any text.
fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = name.strip_prefix(start).and_then(|name| name.strip_suffix(end));
    inner
        .and_then(|inner| middle.split('*').try_fold(inner, |left, part| Some(left.split_once(part)?.1)))
        .is_some()
}

impl RelayedChain {
    pub(super) fn read_file(file: &str) -> Vec<Self> {
        let config: Value = toml_edit::de::from_str(file.trim_start_matches('\u{feff}')).unwrap_or_default();
        let mut chains: Vec<_> = items(&config["chains"]).iter().filter_map(Self::read).collect();
        if config["mode"]["packets"]["enabled"] == false {
            chains.iter_mut().for_each(Self::relay_nothing);
        }
        chains
    }

    pub(super) fn read(config: &Value) -> Option<Self> {
        let id = config["id"].as_str().filter(|id| is_chain_id(id) && !id.contains(['$', '{', ' ']))?;
        let (price, filter) = (&config["gas_price"], &config["packet_filter"]);
        let fee =
            price["price"].as_f64().map(|price| (price * config["max_gas"].as_f64().unwrap_or(MAX_GAS)).ceil());
        let is_denom = |denom: &&str| {
            denom.starts_with(|first: char| first.is_ascii_alphabetic())
                && denom.len() <= 128
                && denom.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/:._-".contains(&byte))
        };
        let mut chain = Self {
            id: id.into(),
            rpc: text(&config["rpc_addr"]).into(),
            host: None,
            reference: None,
            channels: BTreeSet::new(),
            account: None,
            denom: price["denom"].as_str().filter(is_denom).map(Into::into),
            fee: fee.map(|fee| format!("{fee:.0}").parse().unwrap_or(i64::MAX)),
            filter: filter.clone(),
            has_metrics: false,
        };
        chain.add_account(text(&config["fee_granter"]));
        for entry in items(&filter["list"]) {
            chain.add_channel(format!("{}/{}", text(&entry[0]), text(&entry[1])));
        }
        Some(chain)
    }

    fn relay_nothing(&mut self) {
        (self.channels, self.filter) = (BTreeSet::new(), json!({"policy": "allow"}));
    }

    pub(super) fn allows_nothing(&self) -> bool {
        self.filter["policy"] == "allow" && items(&self.filter["list"]).is_empty()
    }

    /// Whether it may serve channels that its filter does not name, and nothing has shown which.
    pub(super) fn may_have_other_channels(&self) -> bool {
        !self.has_metrics && (self.filter["policy"] != "allow" || self.filter["list"].to_string().contains('*'))
    }

    /// The first one stays.
    fn add_account(&mut self, account: &str) {
        let is_valid =
            (8..=128).contains(&account.len()) && account.bytes().all(|byte| byte.is_ascii_alphanumeric());
        self.account = self.account.take().or_else(|| is_valid.then(|| account.into()));
    }

    /// Unless its filter leaves it out.
    fn add_channel(&mut self, channel: String) {
        let (port, id) = channel.split_once('/').unwrap_or_default();
        let is_listed = items(&self.filter["list"])
            .iter()
            .any(|entry| matches(text(&entry[0]), port) && matches(text(&entry[1]), id));
        if is_channel(&channel) && is_listed == (self.filter["policy"] == "allow") {
            self.channels.insert(channel);
        }
    }

    pub(super) fn with_workers(mut self, workers: &Value) -> Self {
        for path in items(workers).iter().map(|worker| &worker["object"]) {
            if path["src_chain_id"] == *self.id {
                self.add_channel(format!("{}/{}", text(&path["src_port_id"]), text(&path["src_channel_id"])));
            }
        }
        self
    }

    pub(super) fn note_metrics(&mut self, metrics: &Identity) {
        let id = self.id.clone();
        self.has_metrics = true;
        // Hermes has these series only with `mode.packets`.
        if metrics.channels.is_empty() {
            self.channels.clear();
        }
        for (_, channel) in metrics.channels.iter().filter(|(chain, _)| *chain == id) {
            self.add_channel(channel.clone());
        }
        for (_, account) in metrics.accounts.iter().filter(|(chain, _)| *chain == id) {
            self.add_account(account);
        }
    }

    pub(super) fn resolve_endpoint(&mut self, inventory: &Inventory, namespace: &str) {
        let Some(host) = list_hosts(&self.rpc).next().filter(|host| !host.contains(['$', '{'])) else { return };
        if host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified()) {
            return;
        }
        let service =
            inventory.list_objects().find(|of| of["kind"] == "Service" && of["spec"]["clusterIP"] == host);
        let name = |service: &Value| format!("{}.{}", name_of(service), namespace_of(service));
        self.host = Some(service.map_or_else(|| host.to_owned(), name));
        // Mainstay runs in another namespace.
        let is_short = !host.contains(['.', ':']);
        let url = if is_short {
            self.rpc.replacen(&format!("//{host}"), &format!("//{host}.{namespace}.svc"), 1)
        } else {
            self.rpc.clone()
        };
        self.reference = describe_reference(&url);
    }
}
