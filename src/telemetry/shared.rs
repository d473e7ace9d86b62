//! Answers that serve all probes of a network in one namespace, so that one asks for all.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use mainstay_core::signal::Mono;
use parking_lot::Mutex;

use super::{
    cometbft::EndpointFacts,
    schedule::{Answered, Question},
};

/// While one probe asks anew, the others repeat the old answer for this long (milliseconds).
const CLAIMED_FOR: u64 = 2_000;

#[derive(Debug, Default)]
pub struct SharedAnswers {
    /// Each with the time until which a probe has taken on its renewal.
    answers: Mutex<Vec<(Answered, Mono)>>,
    /// By the URL of a reference's REST API.
    endpoints: Mutex<BTreeMap<String, Arc<Mutex<EndpointFacts>>>>,
    /// Milliseconds.
    block_time: AtomicU64,
}

impl SharedAnswers {
    pub fn new(block_time: u64) -> Arc<Self> {
        Arc::new(Self { block_time: block_time.into(), ..Self::default() })
    }

    pub fn set_block_time(&self, block_time: u64) {
        self.block_time.store(block_time, Relaxed);
    }

    pub(crate) fn block_time(&self) -> u64 {
        self.block_time.load(Relaxed).max(1)
    }

    /// The answer, unless there is none or it is the caller's turn to renew it. It is valid for `every` milliseconds.
    pub(crate) fn find_or_claim(&self, question: &Question, every: u64, now: Mono) -> Option<Answered> {
        let mut answers = self.answers.lock();
        let (last, claimed_until) = answers.iter_mut().find(|(last, _)| last.question == question)?;
        let age = now.since(last.at);
        if age < every || (now < *claimed_until && age < 2 * every) {
            return Some(last.clone());
        }
        *claimed_until = now.plus(CLAIMED_FOR);
        None
    }

    pub(crate) fn publish(&self, answered: Answered) {
        let mut answers = self.answers.lock();
        answers.retain(|(last, _)| last.question != answered.question);
        answers.push((answered, Mono(0)));
    }

    pub(crate) fn facts_of(&self, url: &str) -> Arc<Mutex<EndpointFacts>> {
        Arc::clone(self.endpoints.lock().entry(url.to_owned()).or_default())
    }
}
