//! Gives a running client its key or identity only while its member is the active signer. The time limits are those of a
//! launcher's command (`mainstay_signing::signing::Launcher`); a [`SigningBackend`] knows how to add the key to the client and
//! remove it.

use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tracing::info;

pub use super::supervise::TermState;
use super::{
    boot_clock::boot_time,
    counts::Counts,
    member::{Member, Pages, StartError, termination_signal},
    registry::Registry,
    supervise::{Supervised, supervise},
};
use mainstay_signing::{Boot, LaunchedSigner, Record, signing::Launcher};

/// How long a process that shuts down tries to seal its signing term, in addition to the time for removing the key.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Adds a key or an identity to a client, and removes it again. "The key" below means either. An error is a message for the
/// log: the step is tried again.
pub trait SigningBackend {
    /// Name of the backend in log messages.
    const NAME: &'static str;
    /// The handover that this backend serves.
    const KEPT: LaunchedSigner;
    /// What a removal has observed so far.
    type Removal: Default;

    /// How long before the end of its time the key is removed, and how long its absence is observed (milliseconds).
    fn times(&self) -> (u64, u64);

    /// Takes note of a record that was read. Returns whether it has all that it needs to sign in that term.
    fn follow(&mut self, _record: &Record, _now: u64) -> bool {
        true
    }

    /// Prepares the client. Returns whether the key may be added now.
    fn prepare(&mut self, term: &mut TermState, now: u64) -> impl Future<Output = Result<bool, String>>;

    fn add(&mut self) -> impl Future<Output = Result<(), String>>;

    /// Checks that the client still has the key.
    fn check(&mut self, now: u64) -> impl Future<Output = Result<(), String>>;

    /// Removes a key that this signer has not added.
    fn keep_out(&mut self) -> impl Future<Output = Result<(), String>>;

    /// Continues the removal, by force if it is `late`. Returns whether it is certain that the client does not have the key.
    fn remove(
        &mut self,
        removal: &mut Self::Removal,
        late: bool,
        now: u64,
    ) -> impl Future<Output = Result<bool, String>>;

    /// Whether an active signer in this state needs an operator.
    fn is_stuck(&self, _has_key: bool) -> bool {
        false
    }

    /// Whether it wants to compare its clock with that of the API server now.
    fn wants_server_time(&self, _now: u64) -> bool {
        false
    }

    /// `time`: in Unix milliseconds; `None` if it could not be read.
    fn note_server_time(&mut self, _time: Option<u64>, _now: u64) {}

    /// Adds to the seal what the next member needs.
    fn sealed(&self, seal: Record) -> Record {
        seal
    }
}

/// Where the key is.
#[derive(Debug)]
enum Stage<R> {
    /// Not in the client, as far as is known.
    Out,
    /// In the client, or being added.
    In,
    /// Being removed since this time (milliseconds).
    Leaving(u64, R),
}

/// Runs a backend until a signal ends it, or its signing term is sealed.
pub async fn run<T: SigningBackend>(member: &Member, mut backend: T) -> Result<(), StartError> {
    let boot = member.drawn()?.boot;
    let (registry, listener) = member.connect().await?;
    let counts = Counts::default();
    let asked = termination_signal()?;
    info!(identity = member.identity, boot = format!("{:032x}", boot.0), "the signer for {} is running", T::NAME);

    let (stop, over) = (CancellationToken::new(), CancellationToken::new());
    let pages = Pages::serve(listener, &counts, &over);
    let stopping = stop.clone();
    tokio::spawn(async move {
        asked.await;
        stopping.cancel();
    });
    let ended = stand(member, &registry, boot, counts, &mut backend, &stop).await;
    over.cancel();
    pages.ended().await;
    ended
}

/// Ends after `stop`, after the signing term is sealed, or with [`StartError::Lost`].
pub async fn stand<R: Registry, T: SigningBackend>(
    member: &Member,
    registry: &R,
    boot: Boot,
    counts: Counts,
    backend: &mut T,
    stop: &CancellationToken,
) -> Result<(), StartError> {
    let term = TermState { launcher: Launcher::new(member.me(boot), T::KEPT), record: None, counts };
    supervise(registry, member.every, term, &mut KeyedClient { backend, stage: Stage::Out, is_fit: true }, stop)
        .await
}

struct KeyedClient<'a, T: SigningBackend> {
    backend: &'a mut T,
    stage: Stage<T::Removal>,
    /// Whether the backend could sign in the term that was read last.
    is_fit: bool,
}

impl<T: SigningBackend> Supervised for KeyedClient<'_, T> {
    const NAME: &'static str = T::NAME;

    fn follow(&mut self, record: &Record) -> bool {
        self.is_fit = self.backend.follow(record, boot_time());
        self.is_fit
    }

    async fn compare_clocks(&mut self, registry: &impl Registry) {
        if self.backend.wants_server_time(boot_time()) {
            self.backend.note_server_time(registry.read_time().await, boot_time());
        }
    }

    async fn act(&mut self, term: &mut TermState) -> Result<(), String> {
        let now = boot_time();
        let may = term.launcher.may_run(now.saturating_add(self.backend.times().0));
        let done = step(self.backend, term, &mut self.stage, may, now).await;
        let has_key = matches!(self.stage, Stage::In);
        term.show(has_key, !self.is_fit || may && self.backend.is_stuck(has_key));
        done
    }

    fn is_idle(&self) -> bool {
        matches!(self.stage, Stage::Out)
    }

    fn shutdown_timeout(&self) -> Option<Duration> {
        let (grace, settle) = self.backend.times();
        Some(Duration::from_millis(grace + settle) + SHUTDOWN_TIMEOUT)
    }

    fn sealed(&self, seal: Record) -> Record {
        self.backend.sealed(seal)
    }
}

async fn step<T: SigningBackend>(
    backend: &mut T,
    term: &mut TermState,
    stage: &mut Stage<T::Removal>,
    may: bool,
    now: u64,
) -> Result<(), String> {
    if matches!(stage, Stage::In) && !may {
        info!("the signing term ends: removing the key from the client");
        *stage = Stage::Leaving(now, T::Removal::default());
    }
    match stage {
        Stage::Out if may && backend.prepare(term, now).await? => {
            // Set before the first attempt: an unanswered request may still have been carried out.
            (term.launcher.runs, *stage) = (true, Stage::In);
            backend.add().await
        }
        Stage::Out => backend.keep_out().await,
        Stage::In => backend.check(now).await,
        Stage::Leaving(..) if may => {
            // The permission to sign had expired, and was renewed in the same signing term.
            *stage = Stage::In;
            backend.add().await
        }
        Stage::Leaving(since, removal) => {
            let late = now.saturating_sub(*since) >= backend.times().0;
            if backend.remove(removal, late, now).await? {
                info!("the client no longer has the key: this signing term has ended");
                (term.launcher.runs, *stage) = (false, Stage::Out);
                term.launcher = term.launcher.retired();
            }
            Ok(())
        }
    }
}
