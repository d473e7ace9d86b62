//! PURE. The objects of a cluster, and every change of them: time and randomness are arguments.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Value, json};

use super::{
    apply::{self, Applier},
    events,
    fields::text,
    kinds::{DEFINITIONS, Kind, Kinds, NAMESPACES, PODS},
    merge::{Shape, lay},
    moment::{Moment, seconds, suffix, uid},
    object::{accept, check, copy, established, has_changed, identify, is_name, is_over, take},
    refusal::Refusal,
    store::{Key, Object, Store},
};

/// How unknown fields are treated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Unknown {
    #[default]
    Warn,
    Ignore,
    Refuse,
}

/// Options of a change.
#[derive(Clone, Debug, Default)]
pub(super) struct How {
    pub dry_run: bool,
    pub unknown: Unknown,
    pub manager: String,
    pub force: bool,
}

/// A collection, an object or a subresource.
#[derive(Clone, Debug)]
pub(super) struct Place {
    pub kind: Arc<Kind>,
    /// Empty for all namespaces, and for cluster-scoped kinds.
    pub namespace: String,
    /// Empty for the whole collection.
    pub name: String,
    /// `status`, `scale`, `eviction`; empty for the object itself.
    pub part: String,
}

/// A change to an object.
#[derive(Clone, Debug)]
pub(super) enum Patch {
    Merge(Value),
    Json(json_patch::Patch),
    Strategic(Value),
    Apply(Value),
}

/// Result of a change.
#[derive(Debug)]
pub(super) struct Done {
    pub object: Object,
    pub created: bool,
    pub deleted: bool,
    pub warnings: Vec<String>,
}

/// All objects and kinds.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub(super) store: Store,
    pub(super) kinds: Kinds,
    /// What the running container of each pod (uid) logs.
    pub(super) logs: BTreeMap<String, String>,
}

/// Metadata that clients cannot change.
const FIXED: [&str; 9] = [
    "uid",
    "name",
    "namespace",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "generation",
    "resourceVersion",
    "selfLink",
];

impl Place {
    pub fn new(kind: &Arc<Kind>, namespace: &str, name: &str) -> Self {
        Self { kind: Arc::clone(kind), namespace: namespace.into(), name: name.into(), part: String::new() }
    }

    pub fn of_object(kind: &Arc<Kind>, object: &Value) -> Self {
        Self::new(kind, text(&object["metadata"]["namespace"]), text(&object["metadata"]["name"]))
    }

    fn is_status(&self) -> bool {
        self.part == "status"
    }

    fn key(&self) -> Key {
        Key {
            resource: Arc::clone(&self.kind.resource),
            namespace: self.namespace.clone(),
            name: self.name.clone(),
        }
    }
}

impl Cluster {
    /// A new cluster with its default namespaces.
    pub(super) fn new(moment: Moment) -> Self {
        let mut cluster = Self { store: Store::default(), kinds: Kinds::new(), logs: BTreeMap::new() };
        if let Some(kind) = cluster.kinds.find("", "v1", NAMESPACES).cloned() {
            let mut moment = moment;
            for name in ["default", "kube-system", "kube-public", "kube-node-lease"] {
                moment = moment.again();
                let object = json!({"metadata": {"name": name}});
                drop(cluster.create(&kind, "", object, &How::default(), moment));
            }
        }
        cluster
    }

    pub(super) fn get(&self, at: &Place) -> Result<&Object, Refusal> {
        self.store.get(&at.key()).ok_or_else(|| Refusal::not_found(&at.kind, &at.name))
    }

    pub(super) fn create(
        &mut self,
        kind: &Arc<Kind>,
        namespace: &str,
        mut object: Value,
        how: &How,
        moment: Moment,
    ) -> Result<Done, Refusal> {
        identify(kind, namespace, &mut object)?;
        let metadata = &mut object["metadata"];
        for field in ["resourceVersion", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink"] {
            take(metadata, field);
        }
        if metadata["name"].as_str().is_none_or(str::is_empty) {
            let Some(start) = metadata["generateName"].as_str() else {
                let cause = ("metadata.name".into(), "Required value: name or generateName is required".into());
                return Err(Refusal::invalid(kind, "", &[cause]));
            };
            metadata["name"] = json!(format!("{start}{}", suffix(moment.random)));
        }
        let name = text(&metadata["name"]).to_owned();
        if !kind.resource.ends_with("rbac.authorization.k8s.io") && !is_name(&name) {
            let says = "Invalid value: a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, \
                        '-' or '.', and must start and end with an alphanumeric character";
            return Err(Refusal::invalid(kind, &name, &[("metadata.name".into(), says.into())]));
        }
        let at = Place::new(kind, namespace, &name);
        self.lives(&at.namespace)?;
        if self.store.get(&at.key()).is_some() {
            return Err(Refusal::exists(kind, &at.name));
        }
        metadata["uid"] = json!(uid(moment.random));
        metadata["creationTimestamp"] = json!(seconds(moment.now));
        if object["spec"].is_object() {
            object["metadata"]["generation"] = json!(1);
        }
        if kind.status {
            take(&mut object, "status");
        }
        if kind.is(NAMESPACES) {
            object["metadata"]["labels"]["kubernetes.io/metadata.name"] = json!(at.name);
            if object["spec"].is_null() {
                object["spec"] = json!({});
            }
            object["status"] = json!({"phase": "Active"});
        } else if kind.is(PODS) {
            object["status"] = json!({"phase": "Pending"});
        } else if kind.is(DEFINITIONS) {
            object["status"] = established(&object, moment.now);
        }
        let warnings = accept(&at, &mut object, None, how.unknown)?;
        let object = if how.dry_run { Arc::new(object) } else { self.put(&at, object) };
        Ok(Done { object, created: true, deleted: false, warnings })
    }

    pub(super) fn replace(&mut self, at: &Place, mut object: Value, how: &How) -> Result<Done, Refusal> {
        identify(&at.kind, &at.namespace, &mut object)?;
        let before = Arc::clone(self.get(at)?);
        if at.kind.definition.is_some() && !object["metadata"]["resourceVersion"].is_string() {
            let says = "Invalid value: 0x0: must be specified for an update";
            return Err(Refusal::invalid(&at.kind, &at.name, &[("metadata.resourceVersion".into(), says.into())]));
        }
        self.update(at, &before, object, how)
    }

    pub(super) fn patch(&mut self, at: &Place, patch: &Patch, how: &How, moment: Moment) -> Result<Done, Refusal> {
        let schema = at.kind.definition.as_ref().map(|definition| &definition.schema);
        let shape = schema.map_or(Shape::BuiltIn, Shape::Custom);
        let now = seconds(moment.now);
        let by = Applier { manager: &how.manager, status: at.is_status(), force: how.force, now: &now };
        let conflicts = |conflicts: Vec<String>| {
            let message = format!("Apply failed with {} conflicts: {}", conflicts.len(), conflicts.join("; "));
            Refusal::new(409, "Conflict", message)
        };
        let before = match (self.get(at), patch) {
            (Ok(before), _) => Arc::clone(before),
            (Err(_), Patch::Apply(config)) if !at.is_status() => {
                let mut object = json!({"apiVersion": at.kind.api_version(), "metadata": {"name": at.name}});
                apply::apply(&mut object, config, by, shape).map_err(conflicts)?;
                return self.create(&at.kind, &at.namespace, object, how, moment);
            }
            (Err(refusal), _) => return Err(refusal),
        };
        let mut next = (*before).clone();
        match patch {
            Patch::Merge(change) => json_patch::merge(&mut next, change),
            Patch::Json(change) => {
                json_patch::patch(&mut next, change)
                    .map_err(|error| Refusal::new(422, "Invalid", error.to_string()))?;
            }
            Patch::Strategic(_) if schema.is_some() => return Err(unsupported()),
            Patch::Strategic(change) => lay(&mut next, change, shape),
            Patch::Apply(config) => {
                for field in ["uid", "resourceVersion"] {
                    if let Some(wanted) = config["metadata"].get(field).filter(|wanted| !wanted.is_null()) {
                        next["metadata"][field] = wanted.clone();
                    }
                }
                apply::apply(&mut next, config, by, shape).map_err(conflicts)?;
            }
        }
        self.update(at, &before, next, how)
    }

    fn update(&mut self, at: &Place, before: &Object, mut next: Value, how: &How) -> Result<Done, Refusal> {
        check(at, before, &next["metadata"])?;
        for field in FIXED {
            copy(&before["metadata"], &mut next["metadata"], field);
        }
        if at.is_status() {
            let wanted = std::mem::replace(&mut next, (**before).clone());
            copy(&wanted, &mut next, "status");
            copy(&wanted["metadata"], &mut next["metadata"], "managedFields");
        } else if at.kind.status {
            copy(before, &mut next, "status");
        }
        let warnings = accept(at, &mut next, Some(before), how.unknown)?;
        if !at.is_status() && has_changed(before, &next) && next["metadata"]["generation"].is_number() {
            next["metadata"]["generation"] = json!(next["metadata"]["generation"].as_i64().unwrap_or(0) + 1);
        }
        let done = |object, deleted| Ok(Done { object, created: false, deleted, warnings });
        if next == **before {
            return done(Arc::clone(before), false);
        }
        if how.dry_run {
            return done(Arc::new(next), false);
        }
        let object = self.put(at, next);
        if is_over(&at.kind, &object) {
            return done(self.remove(at).unwrap_or(object), true);
        }
        done(object, false)
    }

    /// `options`: the `DeleteOptions` of the request.
    pub(super) fn delete(
        &mut self,
        at: &Place,
        options: &Value,
        how: &How,
        moment: Moment,
    ) -> Result<Done, Refusal> {
        let before = Arc::clone(self.get(at)?);
        check(at, &before, &options["preconditions"])?;
        // Only a kubelet can stop running containers.
        let runs = at.kind.is(PODS) && before["spec"]["nodeName"].is_string();
        let grace = [&options["gracePeriodSeconds"], &before["spec"]["terminationGracePeriodSeconds"]];
        let grace = if runs { grace.into_iter().find_map(Value::as_i64).unwrap_or(30) } else { 0 };
        let known = before["metadata"]["deletionGracePeriodSeconds"].as_i64();
        let done = |object, deleted| Ok(Done { object, created: false, deleted, warnings: Vec::new() });
        if how.dry_run || known.is_some_and(|known| known <= grace && known > 0) {
            return done(before, false);
        }
        let mut next = (*before).clone();
        let at_last = moment.now.checked_add(jiff::SignedDuration::from_secs(grace)).unwrap_or(moment.now);
        next["metadata"]["deletionTimestamp"] = json!(seconds(at_last));
        next["metadata"]["deletionGracePeriodSeconds"] = json!(grace);
        if at.kind.is(NAMESPACES) {
            next["status"]["phase"] = json!("Terminating");
        }
        if is_over(&at.kind, &next) {
            return done(self.remove(at).unwrap_or(before), true);
        }
        let same = known == Some(grace);
        done(if same { before } else { self.put(at, next) }, false)
    }

    pub(super) fn put(&mut self, at: &Place, object: Value) -> Object {
        if at.kind.is(DEFINITIONS) {
            self.kinds.define(&object);
        }
        if let Some((key, twin)) = events::twin(&at.key(), &object) {
            self.store.put(key, twin);
        }
        self.store.put(at.key(), object)
    }

    /// Removes an object despite its finalizers.
    pub(super) fn remove(&mut self, at: &Place) -> Option<Object> {
        let removed = self.store.remove(&at.key())?;
        if at.kind.is(DEFINITIONS)
            && let Some(kind) = self.kinds.remove(&removed)
        {
            let keys: Vec<_> = self.store.list(&kind.resource, "").map(|(key, _)| key.clone()).collect();
            for key in &keys {
                drop(self.store.remove(key));
            }
        }
        Some(removed)
    }

    /// Refuses new objects in a namespace that does not exist or is being deleted.
    fn lives(&self, namespace: &str) -> Result<(), Refusal> {
        let Some(kind) = self.kinds.find("", "v1", NAMESPACES).filter(|_| !namespace.is_empty()) else {
            return Ok(());
        };
        if self.get(&Place::new(kind, "", namespace))?["metadata"]["deletionTimestamp"].is_null() {
            return Ok(());
        }
        let why = format!("unable to create new content in namespace {namespace} because it is being terminated");
        Err(Refusal::new(403, "Forbidden", why))
    }
}

pub(super) fn unsupported() -> Refusal {
    let accepted = "application/json-patch+json, application/merge-patch+json, application/apply-patch+yaml";
    let message =
        format!("the body of the request was in an unknown format - accepted media types include: {accepted}");
    Refusal::new(415, "UnsupportedMediaType", message)
}
