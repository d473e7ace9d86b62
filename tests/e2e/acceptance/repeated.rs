//! Work that is repeated in the background of a test.

use std::{
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread::{self, JoinHandle},
    time::Duration,
};

/// More than any test takes.
const MOST_TIMES: usize = 1_000;

/// It also ends when it is dropped.
pub struct Repeated {
    stop: Sender<()>,
    thread: JoinHandle<usize>,
}

impl Repeated {
    pub fn start(pause: Duration, work: impl Fn() + Send + 'static) -> Self {
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            let mut times = 0;
            while times < MOST_TIMES && stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                work();
                times += 1;
            }
            times
        });
        Self { stop, thread }
    }

    /// Returns how often the work was done.
    pub fn stop(self) -> usize {
        drop(self.stop);
        self.thread.join().expect("no failure in the background")
    }
}
