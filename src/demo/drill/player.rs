//! A drill that stands still between two commands, so that its dashboard can be looked at.
//!
//! The drill runs on a thread of its own, in virtual time. The pages are served in real time, and their reads are sent there.

use std::{
    sync::{Arc, mpsc},
    thread,
};

use futures::{FutureExt as _, channel::oneshot, future::BoxFuture};
use mainstay_operator::dashboard::{Filter, FoundTargets, Lookup, PolicyDetails, Source, State};

use super::{Drill, report::Entry, run::Run};
use crate::{DemoError, virtual_time};

type Read = Box<dyn FnOnce(Arc<dyn Source>) -> BoxFuture<'static, ()> + Send>;

enum Command {
    Read(Read),
    /// Milliseconds.
    Advance(u64, oneshot::Sender<Result<Position, String>>),
}

/// The drill ends when this is dropped.
pub struct Player(mpsc::Sender<Command>);

/// Where a drill stands.
#[derive(Debug)]
pub struct Position {
    /// From its first fault.
    pub seconds: u64,
    pub is_at_the_end: bool,
    /// What has happened since the last position.
    pub news: Vec<Entry>,
}

impl Player {
    pub fn start(drill: Drill, seed: u64) -> Self {
        let (sender, commands) = mpsc::channel();
        thread::spawn(move || virtual_time::run(obey(&drill, seed, &commands)));
        Self(sender)
    }

    /// Plays so many milliseconds. The first call also plays the time before the first fault.
    pub async fn advance(&self, millis: u64) -> Result<Position, String> {
        let (sender, answer) = oneshot::channel();
        drop(self.0.send(Command::Advance(millis, sender)));
        answer.await.unwrap_or_else(|_| Err("the drill has ended unexpectedly".into()))
    }

    /// `None` while the drill has no operator.
    async fn read<T, F>(&self, read: impl FnOnce(Arc<dyn Source>) -> F + Send + 'static) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let (sender, answer) = oneshot::channel();
        let read: Read = Box::new(|source| read(source).map(|result| drop(sender.send(result))).boxed());
        self.0.send(Command::Read(read)).ok()?;
        answer.await.ok()
    }
}

async fn obey(drill: &Drill, seed: u64, commands: &mpsc::Receiver<Command>) {
    let (mut run, mut returned) = (Run::new(drill, seed), 0);
    // Waiting blocks the runtime on purpose: that stops the clock.
    for command in commands {
        match (command, &mut run) {
            (Command::Read(read), Ok(run)) => {
                if let Some(source) = run.dashboard() {
                    read(source).await;
                }
            }
            (Command::Advance(millis, answer), Ok(run)) => {
                drop(answer.send(advance(run, millis, &mut returned).await.map_err(|error| error.to_string())));
            }
            (Command::Advance(_, answer), Err(error)) => drop(answer.send(Err(error.to_string()))),
            (Command::Read(_), Err(_)) => {}
        }
    }
}

/// `returned`: the entries of the timeline that were returned before.
async fn advance(run: &mut Run<'_>, millis: u64, returned: &mut usize) -> Result<Position, DemoError> {
    let goal = run.played().unwrap_or(0).saturating_add(millis);
    while run.played().is_none_or(|played| played < goal) && !run.is_at_the_end() {
        run.play_a_second().await?;
    }
    let news = run.timeline()[*returned..].to_vec();
    *returned += news.len();
    Ok(Position { seconds: run.played().unwrap_or(0) / 1000, is_at_the_end: run.is_at_the_end(), news })
}

impl Source for Player {
    fn state(&self) -> BoxFuture<'_, Arc<State>> {
        Box::pin(async {
            let state = self.read(async |source| source.state().await).await;
            let absent = || State {
                banners: vec!["Mainstay does not run at this moment of the drill.".into()],
                ..State::default()
            };
            Arc::new(State { is_paused: true, ..state.map_or_else(absent, Arc::unwrap_or_clone) })
        })
    }

    fn find<'a>(&'a self, filter: &'a Filter, most: usize) -> BoxFuture<'a, FoundTargets> {
        let filter = filter.clone();
        self.read(move |source| async move { source.find(&filter, most).await })
            .map(Option::unwrap_or_default)
            .boxed()
    }

    fn policy<'a>(&'a self, namespace: &'a str, name: &'a str) -> BoxFuture<'a, PolicyDetails> {
        let [namespace, name] = [namespace, name].map(str::to_owned);
        self.read(move |source| async move { source.policy(&namespace, &name).await })
            .map(Option::unwrap_or_default)
            .boxed()
    }

    fn target<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Lookup> {
        let [namespace, policy, pod] = [namespace, policy, pod].map(str::to_owned);
        let read = self.read(move |source| async move { source.target(&namespace, &policy, &pod).await });
        read.map(|found| found.unwrap_or(Lookup::Absent)).boxed()
    }
}
