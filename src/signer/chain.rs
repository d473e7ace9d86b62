//! The chain as the member's own node reports it: its head, signatures of this key that this signer did not make, and the
//! commits that renew its heights. Safety depends only on the last, which [`LightClient`] verifies. The others detect another
//! signer with the same key, and confirm heights that are far above the reserved ones.

use std::time::Duration;

use mainstay_net::{BODY_CAP, Client, Deadline, Failure};
use mainstay_signing::{Height, Term};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::{
    commit::{self, Nothing},
    counts::Counts,
    durable_guard::{SharedGuard, lock},
    first_signature::Look,
    follow::rest,
    light_client::{LightClient, Unverified},
    store::Medium,
};

/// Timeout of a request. The node is on this machine.
const WITHIN: Duration = Duration::from_secs(3);
/// How many heights below the head are checked when a signing term begins.
const RECENT: u64 = 100;
/// How many commits are read at once, to limit the load on the node.
const AT_ONCE: usize = 20;
/// Shortest pause between two reads, also when the guard requests one early.
const PAUSE: Duration = Duration::from_millis(10);
/// The pause while a block is expected, so that its commit is read before the next height is signed: each height beside a twin
/// can cost the key.
const BEFORE_BLOCK: Duration = Duration::from_millis(100);

/// The RPC of the member's own node.
pub struct Chain {
    client: Client,
    url: String,
    network: String,
    public: [u8; 32],
    /// The height that is read next, and the signing term that it belongs to.
    next: (Term, u64),
    /// The latest block that was verified, and for which signing term.
    verified: (Term, Height),
}

/// Why the chain could not be read.
#[derive(Debug, thiserror::Error)]
pub enum Unseen {
    #[error("failed to query the node's RPC: {0}")]
    Failed(#[from] Failure),
    #[error("the answer of the node's RPC is unusable: {0}")]
    Nothing(#[from] Nothing),
    #[error(transparent)]
    Unverified(#[from] Unverified),
}

impl Chain {
    /// The RPC at `url`, of a node of the chain `network`, and the key to look for.
    pub fn new(client: Client, url: &str, network: impl Into<String>, public: [u8; 32]) -> Self {
        let (url, network) = (url.trim_end_matches('/').to_owned(), network.into());
        Self { client, url, network, public, next: (Term::default(), 0), verified: Default::default() }
    }

    /// Reads the chain every `every`, and when the guard requests it, until `stop`.
    pub async fn watch<M: Medium>(
        &mut self,
        guard: &SharedGuard<M>,
        every: Duration,
        counts: &Counts,
        stop: &CancellationToken,
    ) {
        let wanted = {
            let mut guard = lock(guard);
            guard.watched();
            guard.wanted()
        };
        let mut said = String::new();
        while !stop.is_cancelled() {
            let seen = stop.run_until_cancelled(self.look(guard)).await;
            counts.reads_commits.set(matches!(seen, Some(Ok(()))).into());
            match seen {
                Some(Err(unseen)) => {
                    if !matches!(unseen, Unseen::Unverified(_)) {
                        lock(guard).looked(Look::Away);
                    }
                    counts.rpc_errors.inc();
                    let words = unseen.to_string();
                    if words != said {
                        warn!(
                            "{words}; meanwhile, no commit renews its heights, and another signer with this key may go unnoticed"
                        );
                    }
                    said = words;
                }
                Some(Ok(())) if !said.is_empty() => {
                    info!("the node's commits can be read again");
                    said.clear();
                }
                Some(Ok(())) | None => {}
            }
            let pause = if lock(guard).expects_block() { BEFORE_BLOCK } else { every };
            stop.run_until_cancelled(rest(PAUSE, pause, &wanted)).await;
        }
    }

    /// Reads the head once, and the new commits at reserved heights.
    pub async fn look<M: Medium>(&mut self, guard: &SharedGuard<M>) -> Result<(), Unseen> {
        let head = commit::head(&self.network, &self.ask("/status").await?)?;
        lock(guard).head(Height(head));
        let verified = self.verify(guard, Height(head)).await;
        self.find_foreign_signatures(guard, head).await?;
        Ok(verified?)
    }

    async fn verify<M: Medium>(&mut self, guard: &SharedGuard<M>, head: Height) -> Result<(), Unverified> {
        let Some((term, trusted, depth)) = lock(guard).find_commits_to_verify() else { return Ok(()) };
        let known = if self.verified.0 == term { self.verified.1 } else { Height(0) };
        let client = LightClient { client: &self.client, node: &self.url, chain: &self.network, key: self.public };
        if head > known
            && let Some(verified) = client.read(Some(&trusted), known, depth).await?
        {
            self.verified = (term, verified.validators.height);
            lock(guard).note_verified(term, verified);
        }
        Ok(())
    }

    async fn find_foreign_signatures<M: Medium>(
        &mut self,
        guard: &SharedGuard<M>,
        head: u64,
    ) -> Result<(), Unseen> {
        let Some(hold) = lock(guard).own() else {
            lock(guard).looked(Look::Unread);
            return Ok(());
        };
        if self.next.0 != hold.term {
            self.next = (hold.term, hold.start.plus(1).0.max(head.saturating_sub(RECENT)));
        }
        // The first signature waits for these, so they are read without a limit.
        let at_once = if lock(guard).is_read(hold.term) { AT_ONCE } else { usize::MAX };
        // The commit of the head itself is only what this node has seen: it is not yet part of the chain.
        for height in (self.next.1..head.min(hold.ceiling.plus(1).0)).take(at_once) {
            match commit::precommit(
                &self.network,
                &self.public,
                &self.ask(&format!("/commit?height={height}")).await?,
            ) {
                Ok(Some(precommit)) => lock(guard).found(&precommit),
                Ok(None) => {}
                Err(nothing) => warn!(height, "the commit is unusable: {nothing}"),
            }
            self.next.1 = height + 1;
        }
        let all = self.next.1 >= head;
        lock(guard).looked(if all { Look::Read(hold.term) } else { Look::Unread });
        Ok(())
    }

    async fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        let url = format!("{}{path}", self.url);
        Ok(self.client.get(&url, Deadline::within(WITHIN), BODY_CAP).await?.body)
    }
}
