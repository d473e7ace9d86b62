//! The connection to the node: the node listens on a Unix socket, and the signer connects to it.

use std::{io, path::Path, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncWrite, BufReader},
    net::UnixStream,
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::{
    answer::Outcome,
    counts::Counts,
    double_sign_guard::DoubleSignGuard,
    frame::{self, Broken},
    key_store::{KeyStore, Signer},
    privval::{Malformed, Unknown},
};

/// The pause between two attempts. A starting node waits three seconds for its signer and then exits
/// (`defaultTimeoutAcceptSeconds` of `privval/signer_listener_endpoint.go`).
pub const EVERY: Duration = Duration::from_millis(100);

/// After so many refusals by the same file it is removed. A node that starts refuses between `bind` and `listen`.
const DEAD_AFTER: u8 = 3;

/// The inode and the time of change of a socket that refuses connections, and how often it has.
#[derive(Default)]
struct Refusals((u64, i64, i64), u8);

impl Refusals {
    fn remove_if_dead(&mut self, socket: &Path) -> io::Result<()> {
        use std::os::unix::fs::{FileTypeExt, MetadataExt};
        let file = std::fs::symlink_metadata(socket)?;
        let id = (file.ino(), file.ctime(), file.ctime_nsec());
        *self = Self(id, if id == self.0 { self.1.saturating_add(1) } else { 1 });
        if self.1 == DEAD_AFTER && file.file_type().is_socket() {
            std::fs::remove_file(socket)?;
        }
        Ok(())
    }
}

/// Serves the node that listens on `socket`, one connection at a time, until `stop`.
///
/// A node leaves the file of its socket behind, and cannot start again until that is removed.
pub async fn dial<A: DoubleSignGuard>(
    socket: &Path,
    signer: &Signer<impl KeyStore>,
    double_sign_guard: &mut A,
    counts: &Counts,
    stop: &CancellationToken,
) {
    let (mut said, mut refusals) = (None, Refusals::default());
    // A node may repeat an unknown request without end, and each one costs the connection.
    let mut is_quiet = false;
    while !stop.is_cancelled() {
        match UnixStream::connect(socket).await {
            Ok(stream) => {
                said = None;
                if !is_quiet {
                    info!(socket = %socket.display(), "connected to the node");
                }
                let ended = converse(stream, signer, double_sign_guard, counts, stop).await;
                is_quiet = matches!(ended, Err(Broken::Malformed(Malformed::UnknownRequest(_))));
                match ended {
                    Err(_) if is_quiet => {}
                    Ok(()) => info!("the connection to the node ended"),
                    Err(broken) => warn!(%broken, "closed the connection to the node"),
                }
            }
            // Logged once for each kind of error: there are ten attempts a second.
            Err(error) => {
                if said != Some(error.kind()) {
                    unreachable(socket, &error);
                }
                said = Some(error.kind());
                if error.kind() == io::ErrorKind::ConnectionRefused
                    && let Err(error) = refusals.remove_if_dead(socket)
                {
                    warn!(socket = %socket.display(), %error, "failed to remove the socket of a node that has ended");
                }
            }
        }
        stop.run_until_cancelled(tokio::time::sleep(EVERY)).await;
    }
}

/// Answers the requests on `stream` in order until it ends or `stop`. An answer in progress is completed first.
pub async fn converse<S, A>(
    stream: S,
    signer: &Signer<impl KeyStore>,
    double_sign_guard: &mut A,
    counts: &Counts,
    stop: &CancellationToken,
) -> Result<(), Broken>
where
    S: AsyncRead + AsyncWrite + Unpin,
    A: DoubleSignGuard,
{
    counts.connections.inc();
    let (mut stream, mut message, mut answer) = (BufReader::new(stream), Vec::new(), Vec::new());
    let exchange = async {
        while let Some(read) = stop.run_until_cancelled(frame::read(&mut stream, &mut message)).await {
            if !read? {
                break;
            }
            answer.clear();
            let outcome = signer.answer(&message, double_sign_guard, &mut answer).await;
            if matches!(outcome, Ok(Outcome::Unfit) | Err(_))
                && let Some(request) = Unknown::find(&message)
            {
                report_unknown(request, counts);
            }
            counts.answered(outcome?);
            frame::write(&mut stream, &answer).await?;
        }
        Ok(())
    };
    exchange.await.inspect_err(|broken| counts.gave_up(broken))
}

/// Logs the first of each kind, the second, the fourth, and so on.
fn report_unknown(request: Unknown, counts: &Counts) {
    let count = counts.count_unknown(request);
    if count.is_power_of_two() {
        warn!(%request, count, "refused a request of an unknown type, so the validator may miss its proposals: see docs/failover/runbooks.md#unknownrequest");
    }
}

fn unreachable(socket: &Path, error: &io::Error) {
    use io::ErrorKind::{ConnectionRefused, NotFound};
    match error.kind() {
        // The node has not started yet, or has left its socket behind.
        ConnectionRefused | NotFound => debug!(socket = %socket.display(), "no node listens on the socket"),
        _ => warn!(socket = %socket.display(), %error, "failed to reach the node"),
    }
}
