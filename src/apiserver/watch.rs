//! PURE. One watch: the version up to which the client has all events, and the next events.

use std::{sync::Arc, time::Duration};

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{
    answer::too_large,
    cluster::{Cluster, Place},
    kinds::Kind,
    refusal::Refusal,
    request::Request,
    select::Selection,
    store::{Change, Object},
    table::Form,
};

/// Marks the end of the initial objects of a watch.
const INITIAL_END: &str = "k8s.io/initial-events-end";
const LONGEST: Duration = Duration::from_mins(30);

pub(super) struct Watch {
    kind: Arc<Kind>,
    namespace: String,
    selection: Selection,
    form: Form,
    /// All events up to this version have been sent.
    seen: u64,
    /// The initial objects, which are sent before any change.
    first: Vec<Object>,
    announces_end: bool,
    has_head: bool,
    pub bookmarks: bool,
    /// How long the server keeps it open.
    pub lasts: Duration,
}

impl Watch {
    pub fn begin(cluster: &Cluster, place: &Place, request: &Request) -> Result<Self, Refusal> {
        let newest = cluster.store.version();
        let from = request.number("resourceVersion")?.filter(|from| *from > 0);
        if let Some(from) = from.filter(|from| *from > newest) {
            return Err(too_large(from, newest));
        }
        let selection = request.selection(&place.kind)?;
        let announces_end = request.is("sendInitialEvents");
        let all =
            (from.is_none() || announces_end).then(|| cluster.store.list(&place.kind.resource, &place.namespace));
        let all = all.into_iter().flatten().map(|(_, object)| object);
        Ok(Self {
            first: all.filter(|object| selection.matches(object)).cloned().collect(),
            seen: if announces_end { newest } else { from.unwrap_or(newest) },
            kind: Arc::clone(&place.kind),
            namespace: place.namespace.clone(),
            form: request.form(),
            bookmarks: request.is("allowWatchBookmarks"),
            lasts: request.number("timeoutSeconds")?.map_or(LONGEST, Duration::from_secs).min(LONGEST),
            has_head: false,
            selection,
            announces_end,
        })
    }

    /// The new events, one per line; empty if nothing has changed.
    pub fn events(&mut self, cluster: &Cluster, now: Timestamp) -> Result<String, Refusal> {
        let mut lines = String::new();
        for object in std::mem::take(&mut self.first) {
            self.line(&mut lines, "ADDED", &object, now);
        }
        if std::mem::take(&mut self.announces_end) {
            lines += &self.bookmark(true);
        }
        let changes = cluster.store.since(self.seen).ok_or_else(|| Refusal::expired(self.seen))?;
        for Change { key, before, object, deleted, .. } in changes {
            if !key.is_in(&self.kind.resource, &self.namespace) {
                continue;
            }
            let was = before.as_ref().is_some_and(|before| self.selection.matches(before));
            let is = !deleted && self.selection.matches(object);
            let event = match (was, is) {
                (false, true) => "ADDED",
                (true, true) => "MODIFIED",
                (true, false) => "DELETED",
                (false, false) => continue,
            };
            self.line(&mut lines, event, object, now);
        }
        self.seen = cluster.store.version();
        Ok(lines)
    }

    fn line(&mut self, lines: &mut String, event: &str, object: &Value, now: Timestamp) {
        let head = !std::mem::replace(&mut self.has_head, true);
        *lines += &format_event(event, &self.form.render(&self.kind, object, head, now));
    }

    /// Reports the version up to which the client has all events.
    pub fn bookmark(&self, initial: bool) -> String {
        let mut metadata = json!({"resourceVersion": self.seen.to_string()});
        if initial {
            metadata["annotations"] = json!({INITIAL_END: "true"});
        }
        let object = json!({"kind": self.kind.name, "apiVersion": self.kind.api_version(), "metadata": metadata});
        format_event("BOOKMARK", &object)
    }
}

/// The last event of a failed watch.
pub(super) fn failure(refusal: &Refusal) -> String {
    format_event("ERROR", &refusal.body())
}

/// `type` comes first, as from the real API server: a client can then decode the object without a buffer.
fn format_event(event: &str, object: &Value) -> String {
    format!("{{\"type\":\"{event}\",\"object\":{object}}}\n")
}
