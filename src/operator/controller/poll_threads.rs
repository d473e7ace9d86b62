//! Polls have threads of their own. A runtime serves its tasks in turn, so beside thousands of due polls every piece of an
//! answer of the API server would wait for all of them: when CPU is short, one list of the pods would take minutes.

use std::io;

use mainstay_net::Transport;
use tokio::runtime::{Builder, Runtime};

/// Dropping it ends its tasks without waiting for them.
#[derive(Debug)]
pub(super) struct PollThreads(Option<Runtime>);

impl PollThreads {
    /// In memory there are none, because the order of threads cannot be repeated.
    pub fn start(transport: &Transport) -> io::Result<Self> {
        Ok(Self(match transport {
            Transport::Sockets => Some(Builder::new_multi_thread().thread_name("polls").enable_all().build()?),
            Transport::InMemory(_) => None,
        }))
    }

    /// The tasks that `spawn` starts run on these threads.
    pub fn enter<T>(&self, spawn: impl FnOnce() -> T) -> T {
        let _entered = self.0.as_ref().map(Runtime::enter);
        spawn()
    }
}

impl Drop for PollThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, time::Duration};

    use super::*;

    #[tokio::test]
    async fn poll_that_keeps_its_thread_does_not_delay_other_tasks() {
        let threads = PollThreads::start(&Transport::Sockets).unwrap();
        let (release, released) = mpsc::channel();
        let poll = threads.enter(|| tokio::spawn(async move { released.recv_timeout(Duration::from_secs(30)) }));
        tokio::spawn(async move { release.send(()) });
        assert_eq!(poll.await.unwrap(), Ok(()));
    }
}
