//! What the signer in a member's pod reports about itself.

use std::{net::SocketAddr, time::Duration};

use mainstay_core::pod::PodView;
use mainstay_net::Deadline;

use mainstay_core::signal::Mono;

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

    /// Whether it is of a release that verifies commits, and reaches its node.
    pub fn reads_commits(&self) -> bool {
        self.find_flag("mainstay_gate_reads_commits ") == Some(true)
    }

    pub fn has_wrong_account(&self) -> Option<bool> {
        self.find_flag("mainstay_gate_wrong_account ")
    }

    fn find_flag(&self, prefix: &str) -> Option<bool> {
        self.0.lines().find_map(|line| line.strip_prefix(prefix)).map(|value| value == "1")
    }
}

/// When the active signer was last asked for its metrics.
#[derive(Clone, Copy, Debug, Default)]
pub struct LastAsked(Option<Mono>);

impl LastAsked {
    /// Its metrics with the name of its pod, at most once in `every` milliseconds.
    pub async fn read<'a>(
        &mut self,
        ctx: &Context,
        seen: &'a Observation,
        every: u64,
    ) -> Option<(&'a str, SignerMetrics)> {
        let now = ctx.clock.mono();
        if self.0.is_some_and(|asked| now.since(asked) < every) {
            return None;
        }
        self.0 = Some(now);
        let (_, pod) = seen.pods.iter().find(|(_, pod)| seen.is_active(pod))?;
        Some((&pod.name, SignerMetrics::read(ctx, pod).await?))
    }
}
