//! Two versions at once. The signing record is written as a whole, so a version that does not know one of its fields
//! writes nothing: the field may forbid signing.

use mainstay_operator::cluster::signing::{read_identity, write_record};
use mainstay_signer::registry::{Identity, Registry, RegistryError};
use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Record};
use mainstay_test_support::requests::{MERGE, patch, send};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, KEY, record_path},
    installation::allow_unknown_fields,
    server::ApiServer,
    signers::RemoteSigner,
};

#[tokio::test]
async fn record_with_an_unknown_field_is_not_overwritten() {
    let example = Example::install(ApiServer::start().await).await;
    let own = example.server.operator_client();
    let a = example.create_pod("a").await;
    example.write_record(|_| Record::adopted(Epoch(0), Activation(1), Height(100))).await;
    let pod = a.clone().into();
    example.apply_event(Event::Offered { pod, activation: Activation(2), hand_over: HandOver::Gate }).await;
    let mut signer = RemoteSigner::start(&example, &a, 7).await;
    signer.sync(101).await.unwrap();
    let (mine, theirs) =
        (Identity::new(example.signer_client(&a).await, KEY), read_identity(&own, KEY).await.unwrap());
    let seen = mine.read().await.unwrap();
    let record = seen.record.clone().unwrap();
    allow_unknown_fields(&example.server.client, "signingidentities", &["status"]).await;

    let path = record_path();
    for (field, later) in [("foreign", json!(true)), ("holder", json!({"zone": "z"}))] {
        let has_field = |object: &Value| object["status"].pointer(&pointer(field)).is_some();
        assert!(has_field(&patch(&own, &path, &json!({"status": {field: later}})).await), "{field} is pruned");
        // A write after an earlier read conflicts, and a new read fails, so the field cannot be removed.
        assert!(matches!(mine.write(&seen, &record).await, Err(RegistryError::Conflict)));
        assert!(write_record(&own, theirs.as_ref().unwrap(), &record).await.is_err());
        let error = mine.read().await.unwrap_err();
        assert!(matches!(&error, RegistryError::Newer(why) if why.contains("unknown field")), "{error}");
        assert!(matches!(signer.sync(101).await, Err(RegistryError::Newer(_))));
        assert!(read_identity(&own, KEY).await.unwrap().unwrap().record.is_err());
        let now = example.identity().await;
        assert!(has_field(&now), "{now}");
        let gone = if field == "holder" { json!({"zone": null}) } else { Value::Null };
        send(&own, "PATCH", &path, MERGE, &json!({"status": {field: gone}})).await.unwrap();
        assert_eq!(mine.read().await.unwrap().record, Some(record.clone()), "{field}");
    }
}

fn pointer(field: &str) -> String {
    if field == "holder" { "/holder/zone".into() } else { format!("/{field}") }
}
