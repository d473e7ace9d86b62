//! The addresses behind one host name.
//!
//! Replicas of Alertmanager share their notification log and silences, but not their alerts: each must get every alert, not
//! through a load balancer (Alertmanager 0.34, `docs/high_availability.md`). A headless Service resolves to all of them.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use mainstay_net::Transport;
use reqwest::{Client, Url};
use tokio::sync::Mutex;

use super::http::{SinkClientError, client};
use crate::config::{Access, Endpoint};

/// Maximum number of addresses per name; no Alertmanager cluster has more.
const MOST: usize = 16;

pub(super) struct Replicas {
    /// The name whose addresses are all reached.
    all: Option<Url>,
    access: Access,
    /// Resolves the name at each new connection.
    plain: Client,
    /// One client per address if each must be reached; kept for its open connections.
    each: Option<Mutex<BTreeMap<IpAddr, Client>>>,
}

impl Replicas {
    /// One request to any address of the name.
    pub(super) fn one(plain: bool, access: &Access) -> Result<Self, SinkClientError> {
        let any = client(plain, access, |plain| plain)?;
        Ok(Self { all: None, access: access.clone(), plain: any, each: None })
    }

    /// One request to every address of the name.
    pub(super) fn all(of: &Endpoint) -> Result<Self, SinkClientError> {
        let url = &of.url;
        let one = Self::one(url.scheme() == "http", &of.access)?;
        let is_name = url.host_str().is_some_and(|host| host.trim_matches(['[', ']']).parse::<IpAddr>().is_err());
        Ok(Self { all: Some(url.clone()), each: is_name.then(Mutex::default), ..one })
    }

    /// Whether every address gets a request, as for Alertmanager.
    pub(super) const fn are_all(&self) -> bool {
        self.all.is_some()
    }

    /// A client for each current address of the name.
    pub(super) async fn clients(&self, transport: &Transport, timeout: Duration) -> Result<Vec<Client>, String> {
        let (Some(each), Some(url), Transport::Sockets) = (&self.each, &self.all, transport) else {
            return Ok(vec![self.plain.clone()]);
        };
        let host = url.host_str().unwrap_or_default();
        let port = url.port_or_known_default().unwrap_or(80);
        let found = tokio::time::timeout(timeout, tokio::net::lookup_host((host, port))).await;
        let found = match found {
            Ok(Ok(found)) => found.map(|address| address.ip()).take(MOST),
            Ok(Err(error)) => return Err(format!("failed to resolve {host}: {error}")),
            Err(_) => return Err(format!("failed to resolve {host} in time")),
        };
        let mut known = each.lock().await;
        let mut next = BTreeMap::new();
        for ip in found {
            let client = match known.remove(&ip) {
                Some(client) => client,
                // TLS and the Host header still use the name.
                None => client(url.scheme() == "http", &self.access, |new| {
                    new.resolve(host, SocketAddr::new(ip, port))
                })
                .map_err(|error| error.to_string())?,
            };
            next.insert(ip, client);
        }
        *known = next;
        Ok(known.values().cloned().collect())
    }
}
