//! Reads and writes the signing record of an identity, and answers signing orders. Writes carry the version that was read.

use kube::{
    Api, Client, Resource,
    api::{DynamicObject, ListParams, ObjectMeta, Patch, PatchParams},
};
use mainstay_resources::{
    SigningIdentity, SigningIdentitySpec, SigningIdentityStatus, SigningOrder, SigningOrderStatus,
};
use mainstay_signing::{Record, Unreadable, key_set::IdentityKeys};
use serde_json::{Value, json};

use super::{
    Failed, Outcome, Verb,
    call::{call, find, posting, untyped},
    objects::{items, text},
    outcome::bounded,
};

/// A `SigningIdentity` as it was read.
#[derive(Clone, Debug)]
pub struct Identity {
    pub name: String,
    pub uid: String,
    version: String,
    /// The spec, or the field that this version cannot read, and why.
    pub spec: Result<SigningIdentitySpec, String>,
    /// The signing record; `None` until an operator starts one.
    pub record: Result<Option<Record>, Unreadable>,
}

impl Identity {
    /// The signing record, if it exists and can be read.
    pub fn readable(&self) -> Option<&Record> {
        self.record.as_ref().ok()?.as_ref()
    }
}

/// Reads an identity; `None` if it does not exist.
pub async fn read_identity(actuator: &Client, name: &str) -> Result<Option<Identity>, Failed> {
    // Spec and status are decoded separately, so that an unreadable part affects only the group that the identity names.
    let api = untyped::<SigningIdentity>(actuator, None);
    Ok(find("read a signing identity", api.get(name)).await?.map(|object| found(name, object)))
}

/// Reads the keys of all identities from a quorum, also of those that this version cannot read completely.
pub async fn read_identity_keys(actuator: &Client) -> Result<Vec<IdentityKeys>, Failed> {
    let api = untyped::<SigningIdentity>(actuator, None);
    let all =
        call("read the keys of all signing identities", Verb::Read, api.list(&ListParams::default())).await?;
    let keys = |part: &Value| items(&part["additionalKeys"]).map(|key| text(key).to_owned()).collect();
    let keys_of = |object: DynamicObject| {
        let (spec, status) = (&object.data["spec"], &object.data["status"]);
        IdentityKeys {
            identity: object.metadata.name.unwrap_or_default(),
            group: format!("{}/{}", text(&spec["namespace"]), text(&spec["group"])),
            listed: keys(spec),
            of_term: keys(status),
            term_is_over: status["phase"] == "Fenced",
        }
    };
    Ok(all.items.into_iter().map(keys_of).collect())
}

/// Writes a record if the identity has not changed since `read`. Returns the stored identity.
pub async fn write_record(actuator: &Client, read: &Identity, record: &Record) -> Result<Identity, Failed> {
    const DOING: &str = "write the record of a signing identity";
    let api: Api<SigningIdentity> = Api::all(actuator.clone());
    let spec =
        read.spec.clone().map_err(|why| Failed { doing: DOING, outcome: Outcome::Refused(bounded(&why)) })?;
    let mut object = SigningIdentity::new(&read.name, spec);
    object.metadata = ObjectMeta {
        name: Some(read.name.clone()),
        uid: Some(read.uid.clone()),
        resource_version: Some(read.version.clone()),
        ..ObjectMeta::default()
    };
    object.status = Some(SigningIdentityStatus::from(record));
    let params = posting("mainstay-failover");
    Ok(identity(&read.name, call(DOING, Verb::Write, api.replace_status(&read.name, &params, &object)).await?))
}

pub(super) fn identity(name: &str, object: SigningIdentity) -> Identity {
    Identity {
        name: name.to_owned(),
        uid: object.metadata.uid.unwrap_or_default(),
        version: object.metadata.resource_version.unwrap_or_default(),
        record: object.status.as_ref().map(Record::try_from).transpose(),
        spec: Ok(object.spec),
    }
}

fn found(name: &str, mut object: DynamicObject) -> Identity {
    let mut part = |name: &str| object.data.get_mut(name).map_or_default(serde_json::Value::take);
    let (spec, status) = (part("spec"), part("status"));
    let spec = serde_path_to_error::deserialize(spec);
    let status: Result<Option<SigningIdentityStatus>, _> = serde_path_to_error::deserialize(status);
    let record = match status {
        Ok(status) => status.as_ref().map(Record::try_from).transpose(),
        Err(why) => {
            let (field, why) = (why.path().to_string().into(), bounded(&why.inner().to_string()));
            // Messages of serde. The API server drops fields that the CRD does not define, so unknown ones come from a later
            // version.
            let later = why.starts_with("unknown field") || why.starts_with("unknown variant");
            Err(Unreadable { field, why: why.into(), later })
        }
    };
    Identity {
        name: name.to_owned(),
        uid: object.metadata.uid.unwrap_or_default(),
        version: object.metadata.resource_version.unwrap_or_default(),
        record,
        spec: spec.map_err(|why| bounded(&format!("spec.{}: {}", why.path(), why.inner()))),
    }
}

/// Reads an order; `None` if it does not exist. The cache may have it from before it was answered.
pub async fn read_order(actuator: &Client, namespace: &str, name: &str) -> Result<Option<SigningOrder>, Failed> {
    let api: Api<SigningOrder> = Api::namespaced(actuator.clone(), namespace);
    find("read a signing order", api.get(name)).await
}

/// Answers an order if it has not changed since it was read, so that of two replicas only one answer is stored. Returns the
/// stored order.
pub async fn answer_order(
    actuator: &Client,
    order: &SigningOrder,
    says: &SigningOrderStatus,
) -> Result<SigningOrder, Failed> {
    let ObjectMeta { namespace, name, uid, resource_version, .. } = &order.metadata;
    let (namespace, name) = (namespace.as_deref().unwrap_or_default(), name.as_deref().unwrap_or_default());
    let api: Api<SigningOrder> = Api::namespaced(actuator.clone(), namespace);
    let patch = Patch::Apply(json!({
        "apiVersion": SigningOrder::api_version(&()), "kind": SigningOrder::kind(&()),
        "metadata": {"namespace": namespace, "name": name, "uid": uid, "resourceVersion": resource_version},
        "status": says,
    }));
    let params = PatchParams::apply("mainstay-failover").force().validation_strict();
    call("answer a signing order", Verb::Write, api.patch_status(name, &params, &patch)).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fake::{Answer, Fake};
    use mainstay_resources::{OrderOutcome, SigningOrderSpec, SwitchOrder};
    use mainstay_signing::{Activation, Epoch, Height};

    fn object(version: &str, record: Option<&Record>) -> serde_json::Value {
        json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity",
            "metadata": {"name": "hub.k", "uid": "i1", "resourceVersion": version},
            "spec": {"network": "hub", "namespace": "cosmos", "group": "val", "window": 20},
            "status": record.map(SigningIdentityStatus::from),
        })
    }

    #[tokio::test]
    async fn record_is_written_with_the_version_that_was_read() {
        let record = Record::adopted(Epoch(1), Activation(2), Height(3));
        let (client, fake) =
            Fake::answering([Answer::json(200, object("7", None)), Answer::json(200, object("8", Some(&record)))]);
        let read = read_identity(&client, "hub.k").await.unwrap().unwrap();
        assert_eq!(read.record, Ok(None));
        let written = write_record(&client, &read, &record).await.unwrap();
        assert_eq!(written.record, Ok(Some(record)));
        let [_, request] = fake.requests().try_into().unwrap();
        assert_eq!(request.line(), "PUT /apis/mainstay.dev/v1alpha1/signingidentities/hub.k/status");
        assert_eq!(
            (&request.body["metadata"]["resourceVersion"], &request.body["metadata"]["uid"]),
            (&json!("7"), &json!("i1"))
        );
        assert_eq!(request.body["status"]["epoch"], 1);
    }

    /// An unreadable part affects neither the other part nor other identities.
    #[tokio::test]
    async fn unreadable_part_is_reported_with_its_field() {
        let record = Record::adopted(Epoch(1), Activation(2), Height(3));
        let (mut wide, mut odd) = (object("7", Some(&record)), object("7", Some(&record)));
        wide["spec"]["window"] = json!("many");
        odd["status"]["phase"] = json!("Sometimes");
        let (client, fake) = Fake::answering([Answer::json(200, wide), Answer::json(200, odd)]);
        let wide = read_identity(&client, "hub.k").await.unwrap().unwrap();
        assert!(wide.spec.as_ref().unwrap_err().starts_with("spec.window: "), "{wide:?}");
        assert_eq!(wide.readable(), Some(&record));
        let refused = write_record(&client, &wide, &record).await.unwrap_err().outcome;
        assert!(matches!(refused, Outcome::Refused(_)) && fake.requests().len() == 1);
        let odd = read_identity(&client, "hub.k").await.unwrap().unwrap();
        assert_eq!(odd.spec.unwrap().window, 20);
        assert!(odd.record.unwrap_err().to_string().starts_with("status.phase: "));
    }

    /// Unknown fields and variants come from a later version; other errors are damage.
    #[tokio::test]
    async fn unknown_fields_are_attributed_to_a_later_version() {
        type Spoil = fn(&mut serde_json::Value);
        let spoils: [(Spoil, bool); 5] = [
            (|status| status["shared"] = json!(true), true),
            (|status| status["phase"] = json!("Sometimes"), true),
            (|status| status["phase"] = json!(7), false),
            (|status| status["floor"] = json!(-1), false),
            (|status| drop(status.as_object_mut().unwrap().remove("proof")), false),
        ];
        for (spoil, later) in spoils {
            let mut object = object("7", Some(&Record::adopted(Epoch(1), Activation(2), Height(3))));
            spoil(&mut object["status"]);
            let (client, _) = Fake::answering([Answer::json(200, object.clone())]);
            let why = read_identity(&client, "hub.k").await.unwrap().unwrap().record.unwrap_err();
            assert_eq!(why.later, later, "{object}: {why}");
        }
    }

    #[tokio::test]
    async fn conflicting_write_is_reported() {
        let record = Record::adopted(Epoch(1), Activation(2), Height(3));
        let (client, _) = Fake::answering([Answer::json(200, object("7", None)), Answer::status(409, "Conflict")]);
        let read = read_identity(&client, "hub.k").await.unwrap().unwrap();
        assert_eq!(write_record(&client, &read, &record).await.unwrap_err().outcome.label(), "moved");
    }

    /// Otherwise a replica that was disconnected could reopen an order that another has carried out.
    #[tokio::test]
    async fn order_is_answered_with_the_version_that_was_read() {
        let spec = SigningOrderSpec {
            identity: "hub.k".into(),
            epoch: 4,
            by: "ann".into(),
            init: None,
            adopt: None,
            failover: Some(SwitchOrder { to: None, reason: String::new(), ignored_pods: Vec::new() }),
            release: None,
        };
        let mut order = SigningOrder::new("x", spec);
        order.metadata.namespace = Some("cosmos".into());
        order.metadata.uid = Some("o1".into());
        order.metadata.resource_version = Some("7".into());
        let later = json!({"metadata": {"name": "x", "resourceVersion": "8"}, "spec": order.spec});
        let (client, fake) = Fake::answering([Answer::json(200, later), Answer::status(409, "Conflict")]);
        let says = SigningOrderStatus { outcome: Some(OrderOutcome::Done), ..SigningOrderStatus::default() };
        let answered = answer_order(&client, &order, &says).await.unwrap();
        assert_eq!(answered.metadata.resource_version.as_deref(), Some("8"));
        let [request] = fake.requests().try_into().unwrap();
        assert_eq!(request.line(), "PATCH /apis/mainstay.dev/v1alpha1/namespaces/cosmos/signingorders/x/status");
        let metadata = &request.body["metadata"];
        assert_eq!((&metadata["resourceVersion"], &metadata["uid"]), (&json!("7"), &json!("o1")));
        assert_eq!(answer_order(&client, &order, &says).await.unwrap_err().outcome.label(), "moved");
    }
}
