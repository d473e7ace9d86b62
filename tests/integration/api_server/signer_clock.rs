//! A signer compares its clock with that of the API server before it imports a watermark.

use mainstay_signer::registry::{Identity, Registry};

use crate::api_server::fixtures::{
    example::{Example, KEY},
    server::ApiServer,
};

#[tokio::test]
async fn signer_reads_the_time_of_the_api_server() {
    let example = Example::install(ApiServer::start().await).await;
    let pod = example.create_pod("a").await;
    let time = Identity::new(example.signer_client(&pod).await, KEY).read_time().await.expect("a time");
    let created: jiff::Timestamp =
        example.identity().await["metadata"]["creationTimestamp"].as_str().unwrap().parse().unwrap();
    assert!(time.abs_diff(created.as_millisecond().unsigned_abs()) < 300_000, "{time} is far from {created}");
}
