//! PURE. What the files of clients mean for a drill: which requests its nodes answer, and when blocks come.

use std::sync::Arc;

use mainstay_analysis::foresight::float;
use mainstay_core::policy::{ChainKind, ClientPlan, Source, SourceKind};
use mainstay_resources::{BlockTiming, Family};

use super::{
    MINUTE,
    format::{Drill, Network, Workload},
    validate::policy_of,
};

/// On demand, so many blocks come in a row on average, and then none for about so long.
const BURST: (u32, u64) = (10, 10 * MINUTE);

impl Network {
    pub fn find_client(&self) -> Option<&Arc<ClientPlan>> {
        self.client_plan.get_or_init(|| ClientPlan::validate(self.client.as_ref()?, None).ok()).as_ref()
    }

    pub fn kind(&self) -> ChainKind {
        ChainKind {
            family: self.family(),
            block_time: Some(self.block_time().as_millis()),
            client: self.find_client().cloned(),
        }
    }

    pub fn timing(&self) -> BlockTiming {
        self.blocks.or_else(|| self.find_client()?.spec.blocks).unwrap_or_default()
    }

    /// Up to `end`; none if they are regular.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "milliseconds")]
    pub fn draw_block_times(&self, end: u64, seed: u64) -> Vec<u64> {
        let (mut random, mut times, mut now) = (fastrand::Rng::with_seed(seed), Vec::new(), 0);
        while now < end && self.timing() != BlockTiming::Regular {
            let is_idle = self.timing() == BlockTiming::OnDemand && random.u32(..BURST.0) == 0;
            let mean = if is_idle { BURST.1 } else { self.block_time().as_millis() };
            now += (-(1.0 - random.f64()).ln() * float(mean)) as u64;
            times.push(now);
        }
        times
    }
}

impl Drill {
    /// The sources `api` and `work` of a workload, or else of a reference.
    pub(super) fn list_described_sources(&self, workload: Option<&Workload>) -> Vec<Source> {
        let Some(workload) = workload else {
            // The references of other families are asked by the API of their family.
            let client = self.network.find_client().filter(|_| self.network.family() == Family::Other);
            return client.and_then(|client| client.find_api_source()).into_iter().collect();
        };
        let sources = policy_of(self, workload).into_iter().flat_map(|policy| policy.sources);
        sources.filter(|source| matches!(source.kind, SourceKind::Api { .. } | SourceKind::Work { .. })).collect()
    }
}
