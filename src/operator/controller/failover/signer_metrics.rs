//! What the signer in a member's pod reports about itself.

use std::{net::SocketAddr, time::Duration};

use mainstay_core::pod::PodView;
use mainstay_net::Deadline;

use super::observe::Observation;
use crate::controller::{chain_nodes::address, context::Context};

/// The default of `mainstay signer --listen`.
const PORT: u16 = 9464;
const WITHIN: Duration = Duration::from_secs(2);
const PAGE_CAP: usize = 64 * 1024;

pub struct SignerMetrics(String);

impl SignerMetrics {
    pub async fn read(ctx: &Context, pod: &PodView) -> Option<Self> {
        let url = format!("http://{}/metrics", SocketAddr::from(address(pod, "gate", PORT)?));
        let answer = ctx.probes.get(&url, Deadline::within(WITHIN), PAGE_CAP).await.ok()?;
        String::from_utf8(answer.body).ok().map(Self)
    }

    /// Those of the active signer, with the name of its pod.
    pub async fn read_active<'a>(ctx: &Context, seen: &'a Observation) -> Option<(&'a str, Self)> {
        let (_, pod) = seen.pods.iter().find(|(_, pod)| seen.is_active(pod))?;
        Some((&pod.name, Self::read(ctx, pod).await?))
    }

    /// Since its process has started. `None` if the page is not that of a signer.
    pub fn count_unknown_requests(&self) -> Option<u64> {
        self.needs_a_person()?;
        let series = self.0.lines().filter(|line| line.starts_with("mainstay_gate_unknown_requests_total{"));
        Some(series.filter_map(|line| line.rsplit(' ').next()?.parse().ok()).fold(0, u64::saturating_add))
    }

    pub fn needs_a_person(&self) -> Option<bool> {
        self.find_flag("mainstay_gate_latched ")
    }

    pub fn lacks_the_record(&self) -> Option<bool> {
        self.find_flag("mainstay_gate_record_unreadable ")
    }

    pub fn has_wrong_account(&self) -> Option<bool> {
        self.find_flag("mainstay_gate_wrong_account ")
    }

    fn find_flag(&self, prefix: &str) -> Option<bool> {
        self.0.lines().find_map(|line| line.strip_prefix(prefix)).map(|value| value == "1")
    }
}
