//! PURE. Processes a request.

use serde::Serialize;
use serde_json::{Value, json};

use super::{
    cluster::{Cluster, Done, Patch, Place},
    discovery, evict,
    moment::{Moment, seconds},
    refusal::Refusal,
    request::Request,
    store::{Key, Object},
    table::{Form, metadata, table},
    watch::Watch,
};

pub(super) enum Reply {
    Text { code: u16, body: String, warnings: Vec<String> },
    Watch(Watch),
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct List<'a> {
    kind: String,
    api_version: String,
    metadata: Value,
    items: Vec<&'a Value>,
}

fn encode(body: &impl Serialize) -> Result<String, Refusal> {
    serde_json::to_string(body).map_err(|error| Refusal::new(500, "InternalError", error.to_string()))
}

fn text(code: u16, body: &impl Serialize) -> Result<Reply, Refusal> {
    Ok(Reply::Text { code, body: encode(body)?, warnings: Vec::new() })
}

/// Processes a request. A list shows the state before the last `stale` changes.
pub(super) fn answer(
    cluster: &mut Cluster,
    request: &Request,
    moment: Moment,
    stale: u64,
) -> Result<Reply, Refusal> {
    let path: Vec<&str> = request.path.iter().map(String::as_str).collect();
    if request.method == "GET"
        && let Some(found) = discovery::answer(&cluster.kinds, &path)
    {
        return text(200, &found);
    }
    if let ["apis", group @ ("authentication.k8s.io" | "authorization.k8s.io"), _, kind] = path.as_slice() {
        return review(group, kind, request);
    }
    let place = Place::of(&cluster.kinds, &path)?;
    let how = request.how()?;
    let changed = |done: Done| {
        let body = encode(&request.form().render(&place.kind, &done.object, true, moment.now))?;
        Ok(Reply::Text { code: if done.created { 201 } else { 200 }, body, warnings: done.warnings })
    };
    match (request.method.as_str(), place.name.is_empty(), place.part.as_str()) {
        ("GET", true, _) if request.is("watch") => Ok(Reply::Watch(Watch::begin(cluster, &place, request)?)),
        ("GET", true, _) => list(cluster, &place, request, moment, stale),
        ("POST", true, _) => {
            changed(cluster.create(&place.kind, &place.namespace, request.object()?, &how, moment)?)
        }
        ("DELETE", true, _) => {
            let selection = request.selection(&place.kind)?;
            let found = cluster.store.list(&place.kind.resource, &place.namespace);
            let found: Vec<Key> =
                found.filter(|(_, object)| selection.matches(object)).map(|(key, _)| key.clone()).collect();
            let options = request.object()?;
            for Key { namespace, name, .. } in found {
                cluster.delete(&Place::new(&place.kind, &namespace, &name), &options, &how, moment)?;
            }
            text(200, &json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success"}))
        }
        ("GET", _, "" | "status") => {
            text(200, &request.form().render(&place.kind, cluster.get(&place)?, true, moment.now))
        }
        ("PUT", _, "" | "status" | "finalize") => changed(cluster.replace(&place, request.object()?, &how)?),
        ("PATCH", _, "" | "status" | "resize" | "ephemeralcontainers") => {
            changed(cluster.patch(&place, &request.patch()?, &how, moment)?)
        }
        ("DELETE", _, "") => {
            let done = cluster.delete(&place, &request.object()?, &how, moment)?;
            if !done.deleted {
                return changed(done);
            }
            let details = json!({"name": place.name, "group": place.kind.group, "kind": place.kind.plural,
                "uid": done.object["metadata"]["uid"]});
            let status = json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "details": details});
            text(200, &status)
        }
        ("GET", _, "log") => {
            let log = cluster.get(&place)?["metadata"]["uid"].as_str().and_then(|uid| cluster.logs.get(uid));
            Ok(Reply::Text { code: 200, body: log.cloned().unwrap_or_default(), warnings: Vec::new() })
        }
        ("POST", _, "eviction") => {
            let eviction = request.object()?;
            evict::check(cluster, &place)?;
            cluster.delete(&place, &eviction["deleteOptions"], &how, moment)?;
            text(
                201,
                &json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}),
            )
        }
        // The token has no effect: every client is an administrator.
        ("POST", _, "token") => {
            let mut granted = request.object()?;
            let until = moment.now.checked_add(jiff::SignedDuration::from_hours(1)).unwrap_or(moment.now);
            granted["status"] = json!({"token": place.name, "expirationTimestamp": seconds(until)});
            text(201, &granted)
        }
        (method @ ("GET" | "PUT" | "PATCH"), _, "scale") => {
            if method != "GET" {
                let replicas = &request.object()?["spec"]["replicas"];
                let scaled = Patch::Merge(json!({"spec": {"replicas": replicas}}));
                cluster.patch(&place, &scaled, &how, moment)?;
            }
            text(200, &scale(cluster.get(&place)?))
        }
        _ => Err(Refusal::new(
            405,
            "MethodNotAllowed",
            "the server does not allow this method on the requested resource",
        )),
    }
}

fn list(
    cluster: &Cluster,
    place: &Place,
    request: &Request,
    moment: Moment,
    stale: u64,
) -> Result<Reply, Refusal> {
    let selection = request.selection(&place.kind)?;
    let newest = cluster.store.version();
    // All pages show the state at the time of the first one.
    let (mut version, mut after) = (newest.saturating_sub(stale), None);
    if let Some((at, key)) = request.text("continue").split_once('/') {
        let (namespace, name) = key.split_once('/').unwrap_or_default();
        version = at.parse().map_err(|_| Refusal::bad_request("continue key is not valid"))?;
        after = Some((namespace.to_owned(), name.to_owned()));
    } else if let Some(wanted) = request.number("resourceVersion")?.filter(|wanted| *wanted > 0) {
        if wanted > newest {
            return Err(too_large(wanted, newest));
        }
        if request.text("resourceVersionMatch") == "Exact" {
            version = wanted;
        }
    }
    let past = (version < newest).then(|| cluster.store.list_at(&place.kind.resource, &place.namespace, version));
    let past = match past {
        Some(None) => return Err(Refusal::expired(version)),
        past => past.flatten(),
    };
    let objects: Box<dyn Iterator<Item = (&Key, &Object)>> = match &past {
        Some(past) => Box::new(past.iter()),
        None => Box::new(cluster.store.list(&place.kind.resource, &place.namespace)),
    };
    let begun =
        |key: &Key| after.as_ref().is_none_or(|(namespace, name)| (&key.namespace, &key.name) > (namespace, name));
    let mut found = objects.filter(|(key, object)| begun(key) && selection.matches(object));
    let limit = request.number("limit")?.filter(|limit| *limit > 0).and_then(|limit| usize::try_from(limit).ok());
    let page: Vec<_> = found.by_ref().take(limit.unwrap_or(usize::MAX)).collect();
    let mut head = json!({"resourceVersion": version.to_string()});
    let left = found.count();
    if let Some((Key { namespace, name, .. }, _)) = page.last().filter(|_| left > 0) {
        head["continue"] = json!(format!("{version}/{namespace}/{name}"));
        head["remainingItemCount"] = json!(left);
    }
    let items = page.iter().map(|(_, object)| &***object);
    let (kind, api_version) = (format!("{}List", place.kind.name), place.kind.api_version());
    match request.form() {
        Form::Whole => text(200, &List { kind, api_version, metadata: head, items: items.collect() }),
        Form::Table => text(200, &table(&place.kind, items, (&head, true), moment.now)),
        Form::Metadata => {
            let items: Vec<_> = items.map(metadata).collect();
            let (kind, version) = ("PartialObjectMetadataList", "meta.k8s.io/v1");
            text(200, &json!({"kind": kind, "apiVersion": version, "metadata": head, "items": items}))
        }
    }
}

pub(super) fn too_large(wanted: u64, newest: u64) -> Refusal {
    let message = format!("Too large resource version: {wanted}, current: {newest}");
    let cause = json!({"reason": "ResourceVersionTooLarge", "message": "Too large resource version"});
    Refusal::new(504, "Timeout", message).with(json!({"causes": [cause], "retryAfterSeconds": 1}))
}

fn scale(object: &Value) -> Value {
    let metadata = &object["metadata"];
    let metadata = json!({"name": metadata["name"], "namespace": metadata["namespace"], "uid": metadata["uid"],
        "resourceVersion": metadata["resourceVersion"], "creationTimestamp": metadata["creationTimestamp"]});
    json!({"kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": metadata,
        "spec": {"replicas": object["spec"]["replicas"]},
        "status": {"replicas": object["status"]["replicas"].as_u64().unwrap_or(0)}})
}

/// Every client is an administrator.
fn review(group: &str, kind: &str, request: &Request) -> Result<Reply, Refusal> {
    let mut object = request.object()?;
    object["status"] = match kind {
        "selfsubjectreviews" => json!({"userInfo": {"username": "admin", "groups": ["system:masters"]}}),
        "selfsubjectaccessreviews" => json!({"allowed": true}),
        _ => return Err(Refusal::no_such_path()),
    };
    object["apiVersion"] = json!(format!("{group}/v1"));
    text(201, &object)
}
