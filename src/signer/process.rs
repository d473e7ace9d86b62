//! The process of a remote signer.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use mainstay_core::encoding::{hex, to_lower_hex};
use mainstay_net::{BuildError, Client, address::Reach};
use mainstay_signing::split;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::{
    arbiter::{ArbiterError, PinFile, read_kubeconfig, watch_account},
    chain::Chain,
    counts::Counts,
    dial::dial,
    durable_guard::DurableGuard,
    follow::follow,
    key::{Key, KeyError},
    key_store::{KeyStore, Signer},
    kms::Kms,
    member::{Member, Pages, StartError, termination_signal},
    signature_log::SignatureLog,
    store::{Slots, StoreError},
};

/// The signer's configuration.
#[derive(Clone, Debug)]
pub struct Options {
    pub member: Member,
    pub key: KeySource,
    /// The folder of the state that must survive a restart.
    pub state: PathBuf,
    /// The socket that the node listens on.
    pub socket: PathBuf,
    pub rpc: String,
    /// The kubeconfig of the cluster with the signing record, unless that is the own one.
    pub arbiter: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub enum KeySource {
    File(PathBuf),
    /// The socket that tmkms dials.
    Kms(PathBuf),
}

#[derive(Debug, thiserror::Error)]
pub enum SignerError {
    #[error("failed to listen on {}: {error}; mount a writable emptyDir at its folder", path.display())]
    KmsSocket { path: PathBuf, error: io::Error },
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(transparent)]
    Arbiter(#[from] ArbiterError),
    #[error(
        "the identity {0} is not of the form CHAIN_ID.PUBLIC_KEY, with 64 hexadecimal digits in lower case: use the name of \
         this key's SigningIdentity, which `mainstay identity` prints"
    )]
    Name(String),
    #[error("the key {} has the public key {public}, but the identity is {identity}: this is another key", path.display())]
    OtherKey { path: PathBuf, public: String, identity: String },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("failed to use the state folder {}: {error}", path.display())]
    State { path: PathBuf, error: io::Error },
    #[error(transparent)]
    Client(#[from] BuildError),
    #[error(transparent)]
    Start(#[from] StartError),
}

/// How often the node's head is read.
const HEAD: Duration = Duration::from_secs(1);
/// How long a new process waits for the previous one, which still terminates, to unlock the state.
const DYING: Duration = Duration::from_secs(60);
/// How often it retries meanwhile.
const AGAIN: Duration = Duration::from_millis(100);

/// Runs a remote signer until a signal ends it.
pub async fn run(options: Options) -> Result<(), SignerError> {
    let (identity, counts) = (&options.member.identity, Counts::default());
    let named = split(identity).and_then(|(chain, key)| Some((chain, <[u8; 32]>::try_from(hex(key)?).ok()?)));
    let (chain, public) = named.ok_or_else(|| SignerError::Name(identity.clone()))?;
    match &options.key {
        KeySource::File(path) => {
            let key = Key::read(path)?;
            if *key.public() != public {
                let (path, public) = (path.clone(), to_lower_hex(key.public()));
                return Err(SignerError::OtherKey { path, public, identity: identity.clone() });
            }
            counts.key_store_ready.set(1);
            Box::pin(serve(&options, &chain, key, counts)).await
        }
        KeySource::Kms(path) => {
            let kms = Kms::listen(path, &chain, public, counts.key_store_ready.clone())
                .map_err(|error| SignerError::KmsSocket { path: path.clone(), error })?;
            tokio::select! {
                ended = Box::pin(serve(&options, &chain, &kms, counts)) => ended,
                () = kms.keep_connected() => Ok(()),
            }
        }
    }
}

async fn serve(options: &Options, chain: &str, key: impl KeyStore, counts: Counts) -> Result<(), SignerError> {
    let member = &options.member;
    let me = member.drawn()?;
    let boot = me.boot;
    let unusable = |error| SignerError::State { path: options.state.clone(), error };
    let mut signal = std::pin::pin!(termination_signal()?);
    // Lock the state before anything is read from it: another process may still change it.
    let slots = tokio::select! {
        slots = alone(&options.state, DYING) => slots?,
        () = &mut signal => return Ok(()),
    };
    let signature_log = SignatureLog::open(&options.state).map_err(unusable)?;
    let guard = DurableGuard::open(me, slots, signature_log, counts.clone(), wall).map_err(unusable)?;
    let guard = Arc::new(Mutex::new(guard));

    let (registry, listener) = match &options.arbiter {
        Some(path) => {
            let arbiter = kube::Client::try_from(read_kubeconfig(path).await?).map_err(StartError::from)?;
            tokio::spawn(watch_account(arbiter.clone(), member.name.clone(), counts.clone()));
            member.connect_to(arbiter).await?
        }
        None => member.connect().await?,
    };
    let registry = registry.with_pin(PinFile::open(&options.state, options.arbiter.is_some()).map_err(unusable)?);
    info!(identity = member.identity, boot = format!("{:032x}", boot.0), "the remote signer is running");

    let (stop, over) = (CancellationToken::new(), CancellationToken::new());
    // The node's RPC is on loopback, which the operator's own probes must not reach.
    let client = Client::new(Reach::Anywhere, &[])?;
    let mut own = Chain::new(client, &options.rpc, chain, *key.public());
    let signer = Signer::new(chain, key);
    let mut double_sign_guard = Arc::clone(&guard);
    let pages = Pages::serve(listener, &counts, &over);
    // Requests are answered until the process ends: a node without an answer freezes.
    let (answers, record) = (dial(&options.socket, &signer, &mut double_sign_guard, &counts, &over), async {
        follow(&guard, &registry, member.every, &counts, &stop).await;
        over.cancel();
    });
    let signals = async {
        signal.as_mut().await;
        info!("shutting down: releasing the unused reserved heights");
        stop.cancel();
    };
    tokio::join!(answers, record, signals, own.watch(&guard, HEAD, &counts, &over));
    pages.ended().await;
    Ok(())
}

/// Opens the slots in `folder` once no other process has them locked: a container may start while its predecessor
/// terminates.
pub async fn alone(folder: &Path, patience: Duration) -> Result<Slots, StoreError> {
    let begun = Instant::now();
    let mut said = false;
    loop {
        let taken = match Slots::open(folder) {
            Err(taken @ StoreError::Taken { .. }) if begun.elapsed() < patience => taken,
            opened => return opened,
        };
        if !said {
            warn!("{taken}; waiting up to {} s for it to end", patience.as_secs());
        }
        said = true;
        sleep(AGAIN).await;
    }
}

/// This machine's time for the signature log, in milliseconds since the Unix epoch.
#[expect(clippy::disallowed_methods, reason = "for the log only: no decision depends on it")]
fn wall() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Whether the content of a folder is lost with the pod.
pub fn is_in_memory(folder: &Path) -> bool {
    matches!(medium(folder).as_str(), "tmpfs" | "ramfs" | "overlay")
}

/// The type of the file system that a folder is on, as in `/proc/self/mounts`.
pub fn medium(folder: &Path) -> String {
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    let mut best = ("", "");
    for line in mounts.lines() {
        let mut words = line.split(' ').skip(1);
        if let (Some(at), Some(kind)) = (words.next(), words.next())
            && folder.starts_with(at)
            && at.len() >= best.0.len()
        {
            best = (at, kind);
        }
    }
    best.1.to_owned()
}
