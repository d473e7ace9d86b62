//! Whether the active signer's validator client lacks some of its keys. The others sign, so only that signer knows.

use std::{net::SocketAddr, time::Duration};

use mainstay_core::{pod::PodView, signal::Mono};
use mainstay_net::Deadline;

use super::observe::Observation;
use crate::controller::{chain_nodes::address, context::Context};

/// The default of `mainstay signer --listen`.
const PORT: u16 = 9464;
const WITHIN: Duration = Duration::from_secs(2);
const PAGE_CAP: usize = 64 * 1024;
/// The time between two requests (milliseconds).
const EVERY: u64 = 15_000;

/// What the signer of one signing term has reported.
#[derive(Clone, Debug, Default)]
pub struct MissingKeys {
    asked: Option<Mono>,
    last_answer: bool,
    /// The name of its pod, while keys are missing there.
    pub pod: Option<String>,
}

impl MissingKeys {
    /// Asks the active signer, if it is time. No answer changes nothing.
    pub async fn ask(&mut self, ctx: &Context, seen: &Observation) {
        let now = ctx.clock.mono();
        if self.asked.is_some_and(|asked| now.since(asked) < EVERY) {
            return;
        }
        self.asked = Some(now);
        let Some((_, pod)) = seen.pods.iter().find(|(_, pod)| seen.is_active(pod)) else { return };
        if let Some(answer) = lacks_keys(ctx, pod).await {
            self.note(&pod.name, answer);
        }
    }

    /// An answer counts when it is repeated: a key is not reported during each further attempt to import it.
    fn note(&mut self, pod: &str, answer: bool) {
        if std::mem::replace(&mut self.last_answer, answer) == answer {
            self.pod = answer.then(|| pod.to_owned());
        }
    }
}

async fn lacks_keys(ctx: &Context, pod: &PodView) -> Option<bool> {
    let url = format!("http://{}/metrics", SocketAddr::from(address(pod, "gate", PORT)?));
    let answer = ctx.probes.get(&url, Deadline::within(WITHIN), PAGE_CAP).await.ok()?;
    let page = String::from_utf8(answer.body).ok()?;
    page.lines().find_map(|line| line.strip_prefix("mainstay_gate_latched ")).map(|value| value == "1")
}
