//! Shows on a terminal what a command is busy with, once that takes a second.

use std::{
    io::{self, Write},
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use mainstay_core::signal::text::line;

use super::terminal::takes_escapes;

const EVERY: Duration = Duration::from_secs(1);

/// The line disappears when this is dropped.
pub struct Progress(Option<(Sender<String>, JoinHandle<()>)>);

impl Progress {
    pub fn show(mut activity: String) -> Self {
        let start = || {
            let (sender, activities) = mpsc::channel();
            let thread = thread::spawn(move || {
                let (begun, mut shown) = (Instant::now(), 0);
                loop {
                    match activities.recv_timeout(EVERY) {
                        Ok(next) => activity = next,
                        Err(RecvTimeoutError::Timeout) => {}
                        Err(RecvTimeoutError::Disconnected) => break,
                    }
                    if begun.elapsed().as_secs() > shown {
                        shown = begun.elapsed().as_secs();
                        replace_line(&format!("{} ({shown} s)", line(&activity)));
                    }
                }
                if shown > 0 {
                    replace_line("");
                }
            });
            (sender, thread)
        };
        Self(takes_escapes(&io::stderr()).then(start))
    }

    /// Removes the line while something else is written, which would leave its end standing.
    pub fn suspend<T>(&self, write: impl FnOnce() -> T) -> T {
        let _drawing_waits = io::stderr().lock();
        if self.0.is_some() {
            replace_line("");
        }
        write()
    }

    pub fn update(&self, activity: String) {
        if let Some((sender, _)) = &self.0 {
            // The thread ends only after the sender.
            let _ = sender.send(activity);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.0.take() {
            drop(sender);
            let _ = thread.join();
        }
    }
}

/// The cursor returns to the beginning, so that a warning overwrites the line.
fn replace_line(text: &str) {
    let _ = write!(io::stderr(), "\r\x1b[K{text}\r");
}
