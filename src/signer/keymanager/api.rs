//! A client of the Eth2 Keymanager API, with the requests that a handover needs: list, import, delete.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    time::Duration,
};

use mainstay_core::signal::text::excerpt;
use reqwest::{Client, Method, Response, redirect, retry};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::certificate::{tls_failure, trust_only};

/// Timeout from the first byte sent to the last one read.
pub(super) const TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout of an import, which has to decrypt the key store: that is slow by design.
const UNLOCKING: Duration = Duration::from_secs(10);
/// Largest accepted answer (bytes).
const MOST: usize = 64 * 1024 * 1024;

/// One key manager and its API token.
pub struct Keymanager {
    client: Client,
    url: String,
    token: PathBuf,
}

/// An encrypted key and its password.
pub struct Keystore {
    /// The key store (EIP-2335).
    pub json: Zeroizing<String>,
    pub password: Zeroizing<String>,
}

/// The result of an import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Imported {
    Imported,
    /// The client had the key before.
    Duplicate,
}

/// The result of a deletion, as the client reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Deleted {
    /// The key was there, active or not. The value is its slashing protection history.
    Known(String),
    /// The client knows neither the key nor a history.
    NotFound,
}

#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    #[error("failed to read the token {}: {error}", path.display())]
    Token { path: PathBuf, error: std::io::Error },
    #[error("the key manager rejects the token (status {0})")]
    Unauthorized(u16),
    #[error("the key manager refused: {}", excerpt(.0.as_bytes()))]
    Refused(String),
    #[error("the answer does not match the Eth2 Keymanager API: {}", excerpt(.0.as_bytes()))]
    Odd(String),
    #[error("failed to reach the key manager: {0}")]
    Silent(String),
    /// Unlike a silent client, this one runs, and may have keys.
    #[error("TLS with the key manager failed: {0}")]
    Tls(String),
}

impl From<reqwest::Error> for ApiError {
    fn from(error: reqwest::Error) -> Self {
        tls_failure(&error).map_or_else(|| Self::Silent(error.without_url().to_string()), Self::Tls)
    }
}

#[derive(Deserialize)]
struct Listed {
    data: Vec<ListedKey>,
}

#[derive(Deserialize)]
struct ListedKey {
    validating_pubkey: String,
}

#[derive(Deserialize)]
struct Statuses {
    data: Vec<Status>,
    slashing_protection: Option<String>,
}

#[derive(Deserialize)]
struct Status {
    status: String,
    #[serde(default)]
    message: String,
}

impl Keymanager {
    /// The key manager at this URL, with its certificate if that is `https`. Without redirects, proxies and automatic retries.
    pub fn new(url: &str, token: &Path, certificate: Option<&Path>) -> Result<Self, String> {
        mainstay_net::tls::install();
        let builder = Client::builder().redirect(redirect::Policy::none()).retry(retry::never()).no_proxy();
        let builder = match (url.to_ascii_lowercase().starts_with("https:"), certificate) {
            (true, Some(path)) => builder.tls_backend_preconfigured(trust_only(path)?),
            (false, None) => builder.tls_certs_only([]),
            (true, None) => {
                return Err(format!("{url} needs its certificate: pass --keymanager-certificate FILE"));
            }
            (false, Some(_)) => return Err(format!("--keymanager-certificate needs a URL with https, not {url}")),
        };
        let client = builder.timeout(TIMEOUT).build().map_err(|error| error.to_string())?;
        Ok(Self {
            client,
            url: format!("{}/eth/v1/keystores", url.trim_end_matches('/')),
            token: token.to_owned(),
        })
    }

    /// The keys that the client has (hexadecimal digits in lower case, without `0x`).
    pub async fn list_keys(&self) -> Result<BTreeSet<String>, ApiError> {
        let listed: Listed = read(self.ask(Method::GET, None, TIMEOUT).await?).await?;
        Ok(listed.data.iter().map(|one| plain_key(&one.validating_pubkey)).collect())
    }

    /// Adds a key to the client, with its slashing protection history.
    pub async fn import(&self, key: &Keystore, history: Option<&str>) -> Result<Imported, ApiError> {
        let mut body = json!({"keystores": [key.json.as_str()], "passwords": [key.password.as_str()]});
        if let Some(history) = history {
            body["slashing_protection"] = json!(history);
        }
        let answer = self.ask(Method::POST, Some(body), UNLOCKING).await?;
        let status = one(read::<Statuses>(answer).await?.data)?;
        match status.status.as_str() {
            "imported" => Ok(Imported::Imported),
            "duplicate" => Ok(Imported::Duplicate),
            "error" => Err(ApiError::Refused(status.message)),
            other => Err(ApiError::Odd(format!("status {other}"))),
        }
    }

    /// Deletes a key from the client.
    pub async fn take_out(&self, key: &str) -> Result<Deleted, ApiError> {
        self.take_out_within(key, TIMEOUT).await
    }

    pub(super) async fn take_out_within(&self, key: &str, within: Duration) -> Result<Deleted, ApiError> {
        let body = json!({"pubkeys": [format!("0x{key}")]});
        let answer: Statuses = read(self.ask(Method::DELETE, Some(body), within).await?).await?;
        let status = one(answer.data)?;
        match (status.status.as_str(), answer.slashing_protection) {
            ("deleted" | "not_active", Some(history)) => Ok(Deleted::Known(history)),
            ("deleted" | "not_active", None) => {
                Err(ApiError::Odd(format!("{} without its history", status.status)))
            }
            ("not_found", _) => Ok(Deleted::NotFound),
            ("error", _) => Err(ApiError::Refused(status.message)),
            (other, _) => Err(ApiError::Odd(format!("status {other}"))),
        }
    }

    async fn ask(&self, method: Method, body: Option<Value>, within: Duration) -> Result<Response, ApiError> {
        let token = std::fs::read_to_string(&self.token).map(Zeroizing::new);
        // Read for each request: clients create a new token when they start.
        let token = token.map_err(|error| ApiError::Token { path: self.token.clone(), error })?;
        let mut request = self.client.request(method, &self.url).timeout(within).bearer_auth(token.trim());
        if let Some(body) = body {
            request = request.json(&body);
        }
        let answer = request.send().await?;
        match answer.status().as_u16() {
            200 => Ok(answer),
            code @ (401 | 403) => Err(ApiError::Unauthorized(code)),
            code => {
                let text = text(answer).await.unwrap_or_default();
                Err(ApiError::Refused(format!("{code}: {text}")))
            }
        }
    }
}

/// A public key as identities have it: in lower case, and without `0x`.
pub(super) fn plain_key(written: &str) -> String {
    written.to_ascii_lowercase().trim_start_matches("0x").to_owned()
}

fn one(mut all: Vec<Status>) -> Result<Status, ApiError> {
    match (all.pop(), all.is_empty()) {
        (Some(one), true) => Ok(one),
        _ => Err(ApiError::Odd("the answer is not about exactly one key".into())),
    }
}

async fn read<T: DeserializeOwned>(answer: Response) -> Result<T, ApiError> {
    serde_json::from_str(&text(answer).await?).map_err(|error| ApiError::Odd(error.to_string()))
}

async fn text(mut answer: Response) -> Result<String, ApiError> {
    let mut bytes = Vec::new();
    while let Some(chunk) = answer.chunk().await? {
        if bytes.len() + chunk.len() > MOST {
            return Err(ApiError::Odd(format!("more than {MOST} bytes")));
        }
        bytes.extend_from_slice(&chunk);
    }
    String::from_utf8(bytes).map_err(|error| ApiError::Odd(error.to_string()))
}
