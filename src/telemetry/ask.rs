//! Requests to one endpoint within a time limit, and the errors of unusable answers.

use std::time::Duration;

use mainstay_core::signal::{Unknown, text::excerpt};
use mainstay_net::{Answer, BEGINNING, BODY_CAP, Client, Failure};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::{Value as Json, json};

use super::time_limit::{TimeLimit, TimeoutOf};

/// The largest answer with a long list (bytes).
const LIST_CAP: usize = 16 * BODY_CAP;

/// A base URL, and the timeout of its requests.
#[derive(Clone, Debug)]
pub struct Endpoint {
    client: Client,
    base: Result<String, Unknown>,
    pub(super) timeout: Duration,
    stale_after: Duration,
}

/// The requests of one poll.
pub(super) struct Session<'a> {
    client: Client,
    base: &'a str,
    pub limit: TimeLimit,
}

/// Why there is no usable answer.
#[derive(Clone, Debug)]
pub(super) enum AskError {
    Failed(Failure),
    /// The answer is invalid, unsupported or from the wrong chain.
    Unusable(Unknown),
}

impl Endpoint {
    /// `base` has no trailing slash.
    ///
    /// An endpoint with a forbidden address is never contacted, but reports the reason at every poll; otherwise its readings
    /// would stay at "not observed yet".
    pub fn new(client: Client, base: Result<String, Unknown>, timeout: Duration) -> Self {
        Self { client, base, timeout, stale_after: Duration::MAX }
    }

    /// For polls whose values are valid only this long. They ask a slow node less, so that no gap remains between them.
    pub(super) fn with_stale_after(self, stale_after: Duration) -> Self {
        Self { stale_after, ..self }
    }

    pub(super) fn base(&self) -> Option<&str> {
        self.base.as_deref().ok()
    }

    pub(super) fn session(&self) -> Result<Session<'_>, Unknown> {
        self.session_with(TimeoutOf::AllRequests)
    }

    pub(super) fn session_with(&self, timeout_of: TimeoutOf) -> Result<Session<'_>, Unknown> {
        let base = self.base.as_ref().map_err(Clone::clone)?;
        let limit = TimeLimit::new(self.timeout, self.stale_after, timeout_of);
        Ok(Session { client: self.client.for_one_poll(), base, limit })
    }
}

impl Session<'_> {
    fn url(&self, path: &str) -> String {
        format!("{}{path}", self.base)
    }

    /// The answer to a GET, whatever its status.
    pub async fn fetch(&self, path: &str) -> Result<Answer, AskError> {
        self.fetch_up_to(path, BODY_CAP).await
    }

    /// The same for an answer of up to `cap` bytes.
    pub async fn fetch_up_to(&self, path: &str, cap: usize) -> Result<Answer, AskError> {
        Ok(self.client.get(&self.url(path), self.limit.begin_request()?, cap).await?)
    }

    /// The same with a header that is no secret.
    pub async fn fetch_with(
        &self,
        path: &str,
        name: &'static str,
        value: &'static str,
    ) -> Result<Answer, AskError> {
        let mut headers = http::HeaderMap::new();
        headers.insert(name, http::HeaderValue::from_static(value));
        Ok(self.client.get_as(&self.url(path), &headers, self.limit.begin_request()?, BODY_CAP).await?)
    }

    /// The answer to a GET of nested JSON objects, for the sake of `field`. A large one ends before the later field `list`.
    pub async fn fetch_before(&self, path: &str, field: &str, list: &str) -> Result<Answer, AskError> {
        let (url, field, key) = (self.url(path), format!("\"{field}\""), format!("\"{list}\""));
        let find = |body: &[u8], key: &str| memchr::memmem::find(body, key.as_bytes());
        let is_enough = |body: &[u8]| find(body, &key).is_some_and(|at| find(&body[..at], &field).is_some());
        let mut answer =
            self.client.get_beginning(&url, self.limit.begin_request()?, LIST_CAP, &is_enough).await?;
        let body = &mut answer.body;
        if body.len() == BODY_CAP || (body.len() == BEGINNING && is_enough(body)) {
            let at = find(body, &key).ok_or(Failure::TooLarge(BODY_CAP))?;
            body.truncate(at + key.len());
            let count = |brace| memchr::memchr_iter(brace, body).count();
            let end = format!(":null{}", "}".repeat(count(b'{').saturating_sub(count(b'}'))));
            body.extend_from_slice(end.as_bytes());
        }
        Ok(answer)
    }

    /// The JSON document at a path. HTTP 404, 405 and 501 mean that it is not supported.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, AskError> {
        document_of(&self.fetch(path).await?)
    }

    /// The same for a list whose entries may be large.
    pub async fn get_list<T: DeserializeOwned>(&self, path: &str) -> Result<T, AskError> {
        document_of(&self.fetch_up_to(path, LIST_CAP).await?)
    }

    /// The same for a POST.
    pub async fn post<T: DeserializeOwned>(&self, path: &str, body: &Json) -> Result<T, AskError> {
        document_of(&self.send(path, body).await?)
    }

    /// The answer to a POST, whatever its status.
    pub async fn send(&self, path: &str, body: &Json) -> Result<Answer, AskError> {
        Ok(self.client.post(&self.url(path), body, self.limit.begin_request()?, BODY_CAP).await?)
    }

    /// See [`Client::get_headers`].
    pub async fn fetch_headers(&self, path: &str) -> Result<Answer, AskError> {
        Ok(self.client.get_headers(&self.url(path), self.limit.begin_request()?).await?)
    }

    /// The result of a JSON-RPC 2.0 call, and its latency.
    pub async fn timed<T: DeserializeOwned>(&self, method: &str, params: Json) -> Result<(T, Duration), AskError> {
        self.call_up_to(method, params, BODY_CAP).await
    }

    /// The result of a call that lists the whole network.
    pub async fn call_for_list<T: DeserializeOwned>(&self, method: &str, params: Json) -> Result<T, AskError> {
        Ok(self.call_up_to(method, params, 4 * BODY_CAP).await?.0)
    }

    async fn call_up_to<T: DeserializeOwned>(
        &self,
        method: &str,
        params: Json,
        cap: usize,
    ) -> Result<(T, Duration), AskError> {
        let question = rpc_call(method, &params);
        let Answer { status, body, latency } =
            self.client.post(self.base, &question, self.limit.begin_request()?, cap).await?;
        // Some servers send RPC errors with an HTTP error status; the RPC error says more.
        match outcome(&body) {
            Err(unsupported @ AskError::Unusable(Unknown::Unsupported)) => Err(unsupported),
            _ if status == 404 || status == 405 => Err(AskError::unsupported()),
            _ if status != 200 => Err(AskError::of_status(status, &body)),
            reported => Ok((reported?, latency)),
        }
    }

    /// The result of a JSON-RPC 2.0 call.
    pub async fn call<T: DeserializeOwned>(&self, method: &str, params: Json) -> Result<T, AskError> {
        Ok(self.timed(method, params).await?.0)
    }
}

impl AskError {
    pub fn unsupported() -> Self {
        Self::Unusable(Unknown::Unsupported)
    }

    pub fn invalid(why: &str) -> Self {
        Self::Unusable(Unknown::Invalid(excerpt(why.trim_end().as_bytes())))
    }

    /// An answer with an HTTP status of an error.
    pub fn of_status(status: u16, body: &[u8]) -> Self {
        let (body, status) = (body.trim_ascii(), format!("HTTP {status}"));
        let colon: &[u8] = if body.is_empty() { b"" } else { b": " };
        Self::Unusable(Unknown::Invalid(excerpt(&[status.as_bytes(), colon, body].concat())))
    }

    /// Whether this counts against the target.
    pub const fn is_silence(&self) -> bool {
        match self {
            Self::Failed(failure) => failure.is_silence(),
            Self::Unusable(_) => false,
        }
    }

    /// The reason for the signals without a value.
    pub fn unknown(&self) -> Unknown {
        match self {
            Self::Failed(failure) => failure.unknown(),
            Self::Unusable(why) => why.clone(),
        }
    }
}

impl From<Unknown> for AskError {
    fn from(why: Unknown) -> Self {
        Self::Unusable(why)
    }
}

impl From<Failure> for AskError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<AskError> for Unknown {
    fn from(error: AskError) -> Self {
        error.unknown()
    }
}

/// The body of a JSON-RPC 2.0 call.
pub(super) fn rpc_call(method: &str, params: &Json) -> Json {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
}

fn document_of<T: DeserializeOwned>(answer: &Answer) -> Result<T, AskError> {
    match answer.status {
        200 => document(&answer.body),
        404 | 405 | 501 => Err(AskError::unsupported()),
        status => Err(AskError::of_status(status, &answer.body)),
    }
}

/// Parses a JSON document.
pub(super) fn document<T: DeserializeOwned>(body: &[u8]) -> Result<T, AskError> {
    // Checked as a whole, because serde does not check the fields that it skips.
    let text = std::str::from_utf8(body).map_err(|error| AskError::invalid(&format!("not UTF-8: {error}")))?;
    serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
        if error.is_data() {
            AskError::invalid(&error.to_string())
        } else {
            AskError::invalid(&format!("not JSON: {}", text.trim_start()))
        }
    })
}

/// The result in a JSON-RPC answer. Errors are checked first: they may come with HTTP 200.
///
/// Only the wanted fields are kept, so that an answer as large as the cap does not need several times that memory.
pub(super) fn outcome<T: DeserializeOwned>(body: &[u8]) -> Result<T, AskError> {
    /// JSON-RPC 2.0: the method does not exist, or is not available.
    const METHOD_NOT_FOUND: i64 = -32601;
    #[derive(Deserialize)]
    struct Complaint<E> {
        error: Option<E>,
    }
    #[derive(Deserialize)]
    #[serde(bound = "T: DeserializeOwned")]
    struct Envelope<T> {
        // A result may be null: the requested object does not exist.
        #[serde(default, deserialize_with = "present")]
        result: Option<T>,
    }
    fn present<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<Option<T>, D::Error> {
        T::deserialize(deserializer).map(Some)
    }
    // Most answers are parsed only once. A key can also be spelled with escapes.
    let may_complain = memchr::memmem::find(body, b"\"error\"").is_some() || body.contains(&b'\\');
    let complaint =
        if may_complain { document::<Complaint<RpcError>>(body) } else { Ok(Complaint { error: None }) };
    if complaint.is_err()
        && let Ok(Complaint { error: Some(text) }) = document::<Complaint<String>>(body)
        && !text.is_empty()
    {
        return Err(AskError::invalid(&format!("RPC error: {text}")));
    }
    if let Ok(Complaint { error: Some(error) }) = complaint {
        let RpcError { code, message, data } = error;
        if code == METHOD_NOT_FOUND {
            return Err(AskError::unsupported());
        }
        let data = data.as_str().unwrap_or_default();
        return Err(AskError::invalid(format!("RPC error {code}: {message} {data}").trim_end()));
    }
    let envelope: Envelope<T> = document(body)?;
    envelope.result.ok_or_else(|| AskError::invalid("neither result nor error"))
}

/// The result of a GET of a `CometBFT` RPC. Sei sends it without the JSON-RPC envelope.
pub(super) fn uri_outcome<T: DeserializeOwned>(body: &[u8]) -> Result<T, AskError> {
    outcome(body).or_else(|error| document(body).map_err(|_| error))
}

#[derive(Deserialize)]
struct RpcError {
    #[serde(default)]
    code: i64,
    #[serde(default)]
    message: String,
    #[serde(default)]
    data: Json,
}

/// Percent-encodes a query value (RFC 3986): everything except unreserved characters.
pub(super) fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}
