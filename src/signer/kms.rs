//! A key in another process that speaks the remote signer protocol, such as tmkms. That dials a socket of the signer, and takes
//! it for a node. Nothing that it answers is trusted: only its signatures are used, and only after they are verified.

use std::{
    fs, io,
    os::unix::fs::{FileTypeExt, PermissionsExt},
    path::Path,
    time::Duration,
};

use mainstay_core::{encoding::to_hex, signal::text::excerpt};
use prometheus_client::metrics::gauge::Gauge;
use prost::Message;
use ring::signature::{ED25519, UnparsedPublicKey};
use tendermint_proto::v0_38::{
    crypto::{PublicKey, public_key::Sum::Ed25519},
    types::{Proposal, Vote},
};
use tokio::{
    io::BufReader,
    net::{UnixListener, UnixStream},
    sync::Mutex,
    time::{Instant, sleep, timeout, timeout_at},
};
use tracing::{info, warn};

use super::{
    answer::{Approved, Signatures},
    frame,
    key::Signature,
    key_store::KeyStore,
    privval::{Malformed, as_node::Question},
};

/// A node before 0.38 waits three seconds for its signer. A `YubiHSM` needs 0.3 s for a vote and its extension.
pub const ANSWER_WITHIN: Duration = Duration::from_secs(2);
const PING_EVERY: Duration = Duration::from_secs(1);
/// tmkms also refuses what is allowed, such as a precommit for another block than that of its prevote.
const FAILS_AFTER: u32 = 3;
/// A standby is asked for no signature, so it could never show that its HSM is back.
const FAILURES_COUNT_FOR: Duration = Duration::from_secs(300);

type Connection = BufReader<UnixStream>;

#[derive(Debug)]
pub struct Kms {
    listener: UnixListener,
    chain: String,
    public: [u8; 32],
    link: Mutex<Link>,
    is_ready: Gauge,
}

#[derive(Debug, Default)]
struct Link {
    /// Only one that has shown the right key, and owes no answer.
    connection: Option<Connection>,
    /// The signatures that have failed since the last valid one, and the time of the last.
    failures: Option<(u32, Instant)>,
    logged: String,
}

impl Kms {
    /// `public`: the key that it has to have. `is_ready` is kept at 1 while it answers and signs.
    pub fn listen(socket: &Path, chain: &str, public: [u8; 32], is_ready: Gauge) -> io::Result<Self> {
        if fs::symlink_metadata(socket).is_ok_and(|former| former.file_type().is_socket()) {
            fs::remove_file(socket)?;
        }
        let listener = UnixListener::bind(socket)?;
        // It may run as another user. Only the two containers mount the folder.
        fs::set_permissions(socket, fs::Permissions::from_mode(0o666))?;
        Ok(Self { listener, chain: chain.into(), public, link: Mutex::default(), is_ready })
    }

    /// Accepts its connections and pings it. Never ends.
    pub async fn keep_connected(&self) {
        loop {
            let mut link = self.link.lock().await;
            if link.connection.is_some() {
                let pinged = link.ask(&Question::ping(), Instant::now() + ANSWER_WITHIN, |_| Ok(())).await;
                self.report(&mut link, pinged.err());
                drop(link);
                sleep(PING_EVERY).await;
                continue;
            }
            drop(link);
            let Ok(accepted) = timeout(10 * PING_EVERY, self.listener.accept()).await else {
                self.report(&mut *self.link.lock().await, Some("it has not connected to --kms-socket".into()));
                continue;
            };
            let checked = match accepted {
                Ok((stream, _)) => self.check_key(stream).await,
                Err(error) => Err(format!("failed to accept its connection: {error}")),
            };
            match checked {
                Ok(connection) => self.link.lock().await.connection = connection,
                Err(why) => {
                    self.report(&mut *self.link.lock().await, Some(why));
                    sleep(PING_EVERY / 10).await;
                }
            }
        }
    }

    async fn check_key(&self, stream: UnixStream) -> Result<Option<Connection>, String> {
        let mut new = Link { connection: Some(BufReader::new(stream)), ..Link::default() };
        let check = |content: &[u8]| match PublicKey::decode(content).map_err(describe_malformed)?.sum {
            Some(Ed25519(key)) if key == self.public => Ok(()),
            Some(Ed25519(key)) => Err(format!("it has another key than the identity: {:.64}", to_hex(&key))),
            _ => Err("its key is of another kind than ed25519".into()),
        };
        new.ask(&Question::public_key(&self.chain), Instant::now() + ANSWER_WITHIN, check).await?;
        Ok(new.connection)
    }

    fn read_signatures(&self, chain: &str, approved: &Approved<'_>, content: &[u8]) -> Result<Signatures, String> {
        let (message, extension) = match approved {
            Approved::Vote(_) => Vote::decode(content).map(|vote| (vote.signature, vote.extension_signature)),
            Approved::Proposal(_) => Proposal::decode(content).map(|proposal| (proposal.signature, Vec::new())),
        }
        .map_err(describe_malformed)?;
        let verify = |bytes: Vec<u8>, signature: &[u8]| {
            let is_valid = UnparsedPublicKey::new(&ED25519, self.public).verify(&bytes, signature).is_ok();
            Signature::try_from(signature).ok().filter(|_| is_valid).ok_or("it has not signed what was requested")
        };
        // tmkms signs extensions only with `sign_extensions`, and the node knows whether its chain needs them.
        let extension_bytes = approved.write_extension_bytes(chain).filter(|_| !extension.is_empty());
        Ok(Signatures {
            message: verify(approved.write_sign_bytes(chain), &message)?,
            extension: extension_bytes.map(|bytes| verify(bytes, &extension)).transpose()?,
        })
    }

    /// Logs a problem once, until all is well again.
    fn report(&self, link: &mut Link, problem: Option<String>) {
        let fails =
            link.failures.is_some_and(|(count, at)| count >= FAILS_AFTER && at.elapsed() < FAILURES_COUNT_FOR);
        let is_ready = link.connection.is_some() && !fails;
        if self.is_ready.set(is_ready.into()) == 0 && is_ready {
            info!("the key store answers, with the key of the identity");
        }
        match problem {
            Some(why) if why != link.logged => {
                warn!("the key store fails: {why}; see the log of its container");
                link.logged = why;
            }
            None if is_ready => link.logged.clear(),
            Some(_) | None => {}
        }
    }
}

impl Link {
    /// Closes the connection unless it gets a whole answer of the right kind in time: a late one would answer the next request.
    async fn ask<T>(
        &mut self,
        question: &Question,
        deadline: Instant,
        read: impl FnOnce(&[u8]) -> Result<T, String>,
    ) -> Result<T, String> {
        let (mut connection, mut message) = (self.connection.take().ok_or("it is not connected")?, Vec::new());
        let exchange = async {
            frame::write(&mut connection, &question.frame).await?;
            frame::read(&mut connection, &mut message).await
        };
        match timeout_at(deadline, exchange).await {
            Ok(Ok(true)) => {}
            Ok(Ok(false)) => return Err("it has closed the connection".into()),
            Ok(Err(broken)) => return Err(broken.to_string()),
            Err(_) => return Err(format!("it has not answered within {ANSWER_WITHIN:?}")),
        }
        let answer = question.read_answer(&message).map_err(describe_malformed)?;
        self.connection = Some(connection);
        read(&answer.map_err(|why| format!("it has refused: {}", excerpt(why.as_bytes())))?)
    }
}

fn describe_malformed(error: impl Into<Malformed>) -> String {
    format!("its answer is invalid: {}", error.into())
}

impl KeyStore for &Kms {
    fn public(&self) -> &[u8; 32] {
        &self.public
    }

    async fn sign_approved(&self, chain: &str, approved: &Approved<'_>) -> Result<Signatures, String> {
        let question = match approved {
            Approved::Vote(vote) => Question::vote(chain, vote),
            Approved::Proposal(proposal) => Question::proposal(chain, proposal),
        };
        // A ping that has the lock has an earlier deadline.
        let deadline = Instant::now() + ANSWER_WITHIN;
        let mut link = self.link.lock().await;
        let was_connected = link.connection.is_some();
        let signed = link.ask(&question, deadline, |content| self.read_signatures(chain, approved, content)).await;
        if was_connected {
            let before = link.failures.map_or(0, |(count, _)| count);
            link.failures = signed.is_err().then(|| (before.saturating_add(1), Instant::now()));
            self.report(&mut link, signed.as_ref().err().cloned());
        }
        signed.map_err(|why| format!("the key store fails: {why}"))
    }
}
