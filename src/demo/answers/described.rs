//! PURE. A client that only a file or a policy describes: it answers their requests with values at their pointers.

use axum::{
    http::HeaderMap,
    response::{IntoResponse, Response},
};
use mainstay_core::{
    policy::{Conversion, Pick, Request, SYNC_PROGRESS, Source, SourceKind, fill_in_height},
    signal::Signal,
};
use serde_json::{Value, json};

use super::{Node, counters};

/// `asked`: the path with its query. `None` if no source sends this request.
pub(crate) fn answer(sources: &[Source], node: &Node, asked: &str, body: &[u8]) -> Option<Response> {
    let question: Value = serde_json::from_slice(body).unwrap_or_default();
    let (mut document, mut page, mut is_in_headers) = (Value::Null, Vec::new(), false);
    for source in sources {
        match &source.kind {
            SourceKind::Work { metrics, .. } if source.options.path == asked => {
                page.extend(counters::list_lines(node, metrics));
            }
            SourceKind::Scrape { path, picks, .. } if path == asked => {
                page.extend(
                    picks.iter().map(|pick| counters::format_line(&pick.at, &pick.labels, &value(node, pick))),
                );
            }
            _ => {}
        }
        for request in source.list_requests() {
            let Some(height) = find_height(&request, &source.options.path, asked, &question) else { continue };
            let picks = request.picks.iter().filter(|pick| node.syncing || pick.signal != SYNC_PROGRESS);
            picks.for_each(|pick| insert(&mut document, &pick.at, value(node, pick)));
            request.chain_id.iter().for_each(|pointer| insert(&mut document, pointer, json!(node.chain_id())));
            request.hash.iter().for_each(|pointer| insert(&mut document, pointer, json!(node.hex_hash(height))));
            is_in_headers |= request.is_in_headers;
        }
    }
    if is_in_headers {
        let headers = document.as_object()?.iter().filter_map(|(name, value)| {
            Some((name.parse().ok()?, value.to_string().trim_matches('"').parse().ok()?))
        });
        return Some(headers.collect::<HeaderMap>().into_response());
    }
    Some(if document.is_null() { page.concat() } else { document.to_string() })
        .filter(|text| !text.is_empty())
        .map(IntoResponse::into_response)
}

/// The height with which a request becomes the one that was asked. The address of a reference has no `api_path`.
fn find_height(request: &Request, api_path: &str, asked: &str, question: &Value) -> Option<u64> {
    (request.call.as_ref().map(|call| call.method.as_str()) == question["method"].as_str()).then_some(())?;
    let (written, sent) = request
        .call
        .as_ref()
        .map_or((request.body.as_deref().unwrap_or("null"), question), |call| (&call.params, &question["params"]));
    let text = format!("0 {asked} {sent}");
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
    let mut numbers = words.filter_map(|word| {
        word.strip_prefix("0x").map_or_else(|| word.parse(), |digits| u64::from_str_radix(digits, 16)).ok()
    });
    numbers.find(|height| {
        request
            .path
            .as_ref()
            .map_or([api_path, "/"].contains(&asked), |path| fill_in_height(path, *height) == asked)
            && serde_json::from_str::<Value>(&fill_in_height(written, *height)).is_ok_and(|filled| filled == *sent)
    })
}

/// What a node writes so that the policy reads its state.
fn value(node: &Node, pick: &Pick) -> Value {
    let number = match pick.signal {
        Signal::Head | Signal::Finalized => node.head,
        Signal::Syncing => node.syncing.into(),
        Signal::Peers => node.peers(),
        Signal::WalletBalance => 8,
        Signal::Signing | Signal::SignerAnswers | Signal::ClientReady | Signal::Ready => 1,
        _ => 0,
    };
    match &pick.conversion {
        Conversion::AsIs => json!(number),
        Conversion::Decimals(places) => format!("{number}e{places}").parse().unwrap_or_default(),
        Conversion::Timestamp => json!(node.time(node.head)),
        Conversion::Length => (0..number).collect(),
        Conversion::Equals(text) if number != 0 => json!(text),
        Conversion::NotEquals(text) if number == 0 => json!(text),
        Conversion::Equals(text) | Conversion::NotEquals(text) => json!(format!("not {text}")),
    }
}

/// An index becomes the key of an object, which a pointer reads in the same way.
fn insert(mut place: &mut Value, pointer: &str, value: Value) {
    for key in pointer.split('/').skip(1) {
        if !place.is_object() {
            *place = json!({});
        }
        place = &mut place[key.replace("~1", "/").replace("~0", "~")];
    }
    if !place.is_object() {
        *place = value;
    }
}
