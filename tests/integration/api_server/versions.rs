//! C07: two versions at once. The signing record is written as a whole, so a version that does not know one of its fields
//! writes nothing: the field may forbid signing.

use std::time::Duration;

use mainstay_operator::cluster::signing::{read_identity, write_record};
use mainstay_signer::registry::{Identity, Registry, RegistryError};
use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Record};
use serde_json::{Value, json};

use crate::api_server::stage::{JSON, KEY, MERGE, Stage, get, send};

/// Installs a later definition, which allows any field in the record.
async fn widen(stage: &Stage) {
    let admin = &stage.server.client;
    let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/signingidentities.mainstay.dev";
    let mut object = get(admin, path).await.unwrap();
    let status = "/spec/versions/0/schema/openAPIV3Schema/properties/status";
    let loose = json!({"type": "object", "nullable": true, "x-kubernetes-preserve-unknown-fields": true});
    *object.pointer_mut(status).unwrap() = loose;
    send(admin, "PUT", path, JSON, &object).await.unwrap();
}

#[tokio::test]
async fn what_a_later_version_wrote_is_taken_away_by_no_earlier_one() {
    let stage = Stage::new().await;
    stage.grant().await;
    let own = stage.server.own_account();
    let a = stage.start("a").await;
    stage.operator(|_| Record::adopted(Epoch(0), Activation(1), Height(100))).await;
    let pod = a.clone().into();
    stage.step(Event::Offered { pod, activation: Activation(2), hand_over: HandOver::Gate }).await;
    let mut gate = stage.gate(&a, 7).await;
    gate.turn(101).await.unwrap();
    let (mine, theirs) = (Identity::new(stage.client_of(&a).await, KEY), read_identity(&own, KEY).await.unwrap());
    let seen = mine.read().await.unwrap();
    let record = seen.record.clone().unwrap();
    widen(&stage).await;

    let path = Stage::record_path();
    for (field, later) in [("foreign", json!(true)), ("holder", json!({"zone": "z"}))] {
        let mut tries = 300;
        let there = |object: &Value| object["status"].pointer(&pointer(field)).is_some();
        // The definition takes effect with a delay.
        while !there(&send(&own, "PATCH", &path, MERGE, &json!({"status": {field: later}})).await.unwrap()) {
            tries -= 1;
            assert!(tries > 0, "{field} is pruned");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        // A write after an earlier read conflicts, and a new read fails, so the field cannot be removed.
        assert!(matches!(mine.write(&seen, &record).await, Err(RegistryError::Conflict)));
        assert!(write_record(&own, theirs.as_ref().unwrap(), &record).await.is_err());
        let error = mine.read().await.unwrap_err();
        assert!(matches!(&error, RegistryError::Newer(why) if why.contains("unknown field")), "{error}");
        assert!(matches!(gate.turn(101).await, Err(RegistryError::Newer(_))));
        assert!(read_identity(&own, KEY).await.unwrap().unwrap().record.is_err());
        let now = stage.identity().await;
        assert!(there(&now), "{now}");
        let gone = if field == "holder" { json!({"zone": null}) } else { Value::Null };
        send(&own, "PATCH", &path, MERGE, &json!({"status": {field: gone}})).await.unwrap();
        assert_eq!(mine.read().await.unwrap().record, Some(record.clone()), "{field}");
    }
}

fn pointer(field: &str) -> String {
    if field == "holder" { "/holder/zone".into() } else { format!("/{field}") }
}
