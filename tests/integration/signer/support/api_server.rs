//! The API server in memory with one `SigningIdentity`, for the real process of a signer. The test takes the part of the
//! operator.

use std::{sync::Arc, time::Duration};

use mainstay_apiserver::{ApiServer, Effect, Fault};
use mainstay_core::encoding::to_lower_hex;
use mainstay_resources::{SigningIdentityStatus, crds};
use mainstay_signer::registry::{Identity, Registry};
use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Pod, Record, step};
use mainstay_test_support::wait::{eventually, eventually_blocking};
use serde_json::json;
use tokio::{net::TcpListener, runtime::Runtime};

use crate::signer::{CHAIN, key};

/// The UID of the signer's pod.
pub const POD: &str = "uid-a";

pub struct Server {
    pub url: String,
    api: ApiServer,
    registry: Identity,
    runtime: Runtime,
}

impl Server {
    /// With a signing term for [`POD`], above `floor`.
    pub fn start(floor: u64) -> Self {
        let server = Self::unclaimed(floor);
        server.offer_to(POD, HandOver::Gate);
        server
    }

    /// Without an active signer.
    pub fn unclaimed(floor: u64) -> Self {
        let api = ApiServer::default();
        let definition = crds::all().into_iter().find(|crd| crd["spec"]["names"]["kind"] == "SigningIdentity");
        api.create(definition.unwrap()).unwrap();
        api.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity", "metadata": {"name": identity()},
            "spec": {"network": "n", "namespace": "ns", "group": "g", "window": 10}})).unwrap();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let (url, client) = runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}", listener.local_addr().unwrap());
            tokio::spawn(api.clone().serve(listener));
            (url.clone(), kube::Client::try_from(kube::Config::new(url.parse().unwrap())).unwrap())
        });
        let server = Self { url, api, registry: Identity::new(client, identity()), runtime };
        server.update(|_| Record::adopted(Epoch(0), Activation(1), Height(floor)));
        server
    }

    pub fn offer_to(&self, uid: &str, hand_over: HandOver) {
        let pod = Arc::new(Pod { member: "a".into(), uid: uid.into(), node: "n1".into() });
        self.step(&Event::Offered { pod, activation: Activation(2), hand_over });
    }

    pub fn step(&self, event: &Event) {
        self.update(|record| step(record.unwrap(), event.clone()));
    }

    fn update(&self, change: impl Fn(Option<&Record>) -> Record) {
        self.runtime.block_on(eventually("the signing record is written", async || {
            let seen = self.registry.read().await?;
            self.registry.write(&seen, &change(seen.record.as_ref())).await
        }));
    }

    pub fn record(&self) -> Record {
        let status = self.api.list("mainstay.dev", "v1alpha1", "signingidentities")[0]["status"].clone();
        Record::try_from(&serde_json::from_value::<SigningIdentityStatus>(status).unwrap()).unwrap()
    }

    /// Answers no further request until [`Self::recover`].
    pub fn hang(&self) {
        self.inject("", u32::MAX, Effect::Late(Duration::from_secs(3_600)));
    }

    pub fn recover(&self) {
        self.api.faults().clear();
    }

    /// Waits until the record was requested so many more times.
    pub fn wait_for_reads(&self, more: u32) {
        // A fault without an effect counts them.
        self.inject("GET", more, Effect::Clock(0));
        eventually_blocking("the signer reads its record", || {
            self.api.faults().are_over().then_some(()).ok_or("not yet")
        });
    }

    fn inject(&self, method: &'static str, times: u32, effect: Effect) {
        self.api.faults().inject(Fault { method, path: String::new(), after: 0, times, effect });
    }
}

/// The name of the `SigningIdentity` of the key in the vectors.
pub fn identity() -> String {
    format!("{CHAIN}.{}", to_lower_hex(key().public()))
}
