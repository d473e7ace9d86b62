//! Asks the other replicas of this installation whether they reach a target that does not answer this one.

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use futures::future::join_all;
use mainstay_core::{
    facts::{PeerReport, PeerView},
    pod::PodView,
    signal::PeerObservation,
};
use mainstay_net::{Client, Deadline, address::resolve_port};
use mainstay_resources::policy::PortName;

use super::context::Context;

/// The container port that serves peer observations, as named in the chart.
const PORT: &str = "http";
/// Limits of a request to another replica: time, and bytes of the answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
const MOST: usize = 64 * 1024;

/// The other replicas, looked up once per reconcile. One that fails to answer is not asked again: with hundreds of silent
/// targets, the reconcile of a policy would otherwise take minutes.
#[derive(Debug, Default)]
pub(super) struct Others {
    found: Option<Result<Vec<PodView>, String>>,
    mute: BTreeMap<String, String>,
}

impl Others {
    /// Their observations of a pod (uid) under a policy (uid).
    pub async fn say(&mut self, ctx: &Context, policy: &str, pod: &str) -> PeerView {
        if self.found.is_none() {
            let found = ctx.list_other_replicas().await;
            self.found = Some(found.map_err(|error| error.to_string()));
        }
        self.reported(&ctx.probes, policy, pod).await
    }

    async fn reported(&mut self, client: &Client, policy: &str, pod: &str) -> PeerView {
        let replicas = match &self.found {
            Some(Ok(replicas)) => replicas,
            Some(Err(why)) => return PeerView::Unfound(why.clone()),
            None => return PeerView::Unread,
        };
        let said = join_all(replicas.iter().map(|replica| async {
            let reported = match self.mute.get(&replica.name) {
                Some(why) => Err(why.clone()),
                None => ask(client, replica, policy, pod).await,
            };
            PeerReport { replica: replica.name.clone(), reported }
        }));
        let said = said.await;
        for PeerReport { replica, reported } in &said {
            if let Err(why) = reported {
                self.mute.insert(replica.clone(), why.clone());
            }
        }
        PeerView::Asked(said)
    }
}

async fn ask(client: &Client, replica: &PodView, policy: &str, pod: &str) -> Result<PeerObservation, String> {
    PeerObservation::read(&get(client, replica, &format!("/vantage/{policy}/{pod}")).await?)
}

/// One request, bounded in time and size: another process may have the address by now.
pub(super) async fn get(client: &Client, replica: &PodView, path: &str) -> Result<Vec<u8>, String> {
    let ip = replica.ip.as_deref().and_then(|ip| ip.parse().ok()).ok_or("it has no IP address")?;
    let port = resolve_port(&PortName::Name(PORT.into()), &replica.ports).map_err(|why| why.to_string())?;
    let url = format!("http://{}{path}", SocketAddr::new(ip, port));
    let answer =
        client.get(&url, Deadline::within(ANSWER_WITHIN), MOST).await.map_err(|failure| failure.to_string())?;
    match answer.status {
        200 => Ok(answer.body),
        // Such as 404 from an earlier version without this endpoint.
        status => Err(format!("it answers with HTTP {status}")),
    }
}

#[cfg(test)]
mod tests;
