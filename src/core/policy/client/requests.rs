//! The requests of a client.

use mainstay_resources::ClientRequest;
use serde::{Deserialize, Serialize};

use super::PLACE;
use crate::{
    policy::{
        Call, Pick, Problem, Source, SourceKind,
        validate_sources::{is_list_or_object, path, picks},
    },
    signal::Signal,
};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Request {
    /// `None`: that of the API.
    pub path: Option<String>,
    pub call: Option<Call>,
    pub body: Option<String>,
    pub is_in_headers: bool,
    pub picks: Vec<Pick>,
    /// JSON pointers.
    pub chain_id: Option<String>,
    pub hash: Option<String>,
}

pub fn fill_in_height(text: &str, height: u64) -> String {
    text.replace("{height}", &height.to_string()).replace("{hexHeight}", &format!("{height:#x}"))
}

impl Request {
    pub fn reads(&self, signal: Signal) -> bool {
        self.picks.iter().any(|pick| pick.signal == signal)
    }

    fn has_height(&self) -> bool {
        let mut texts = self.path.iter().chain(&self.body).chain(self.call.iter().map(|call| &call.params));
        texts.any(|text| fill_in_height(text, 0) != *text)
    }

    fn validate(written: &ClientRequest, place: &str) -> Result<Self, Problem> {
        let refuse = |help: &str| Err(Problem::new(place, help));
        let ClientRequest { path: own_path, method, params, body, in_headers, signals, chain_id, hash } =
            written.clone();
        if (params.is_some() && method.is_none()) || (body.is_some() && method.is_some()) {
            return refuse("write a method with its params, or a body");
        }
        if in_headers == Some(true) && (method.is_some() || body.is_some()) {
            return refuse("inHeaders goes with a GET");
        }
        if !params.iter().chain(&body).all(|text| is_list_or_object(&fill_in_height(text, 1))) {
            return refuse(
                r#"write params or body as a JSON list or object in a string, such as '[{height}]' or '["{hexHeight}", false]'"#,
            );
        }
        if let Some(filled) =
            own_path.as_ref().map(|text| fill_in_height(text, 1).to_lowercase().replace("%2e", "."))
        {
            path(&filled, place)?;
            // It would leave the address of a reference.
            if filled.contains("..") || filled.contains(['\\', '{', '}']) {
                return refuse(
                    "write a path without .. and backslashes, and with braces only in {height} or {hexHeight}",
                );
            }
        }
        if signals.iter().any(|signal| signal.metric.is_some()) {
            return refuse("give each signal a pointer; metrics belong into work, or into a source scrape");
        }
        let call = method.map(|method| Call { method, params: params.unwrap_or_else(|| "[]".into()) });
        let request = Self {
            path: own_path,
            call,
            body,
            is_in_headers: in_headers == Some(true),
            picks: picks(&signals, place)?,
            chain_id,
            hash,
        };
        let pointers: Vec<_> =
            request.picks.iter().map(|pick| &pick.at).chain(&request.chain_id).chain(&request.hash).collect();
        let is_outside_result = |pointer: &&String| pointer.split('/').nth(1) != Some("result");
        if pointers.is_empty() {
            refuse("it reads nothing: write signals, chainId or hash")
        } else if pointers.iter().any(|pointer| !pointer.is_empty() && !pointer.starts_with('/')) {
            refuse("chainId and hash say where the value is in the answer, such as /result/hash")
        } else if request.call.is_some() && pointers.iter().any(is_outside_result) {
            refuse("pointers into the answer of a method begin with /result")
        } else if request.hash.is_some() && (pointers.len() > 1 || !request.has_height()) {
            refuse(
                "a request with hash has {height} or {hexHeight} in its path, params or body, and reads nothing else",
            )
        } else {
            Ok(request)
        }
    }
}

pub(super) fn validate(written: &[ClientRequest]) -> Result<Vec<Request>, Problem> {
    let mut requests = Vec::<Request>::new();
    for (index, written) in written.iter().enumerate() {
        let place = format!("{PLACE}.requests[{index}]");
        let request = Request::validate(written, &place)?;
        if index == 0 && (!request.reads(Signal::Head) || request.has_height()) {
            return Err(Problem::new(place, "the first request reads the signal head, and has no {height}"));
        }
        let reads_the_same = |earlier: &Request| {
            request.picks.iter().any(|pick| earlier.reads(pick.signal))
                || (request.hash.is_some() && earlier.hash.is_some())
                || (request.chain_id.is_some() && earlier.chain_id.is_some())
        };
        if requests.iter().any(reads_the_same) {
            return Err(Problem::new(place, "an earlier request reads the same value: remove one of them"));
        }
        requests.push(request);
    }
    Ok(requests)
}

impl Source {
    /// Those of `api` and `httpJson`.
    pub fn list_requests(&self) -> Vec<Request> {
        match &self.kind {
            SourceKind::Api { requests, .. } => requests.clone(),
            SourceKind::HttpJson { path, picks, .. } => {
                let (call, chain_id) = (self.options.call.clone(), self.options.chain_id.clone());
                vec![Request {
                    path: Some(path.clone()),
                    call,
                    picks: picks.clone(),
                    chain_id,
                    ..Request::default()
                }]
            }
            _ => Vec::new(),
        }
    }
}
