//! Puts a key into each field, label and error of each answer of every source. No poll may have it, because all that
//! Mainstay shows of a node comes from its polls.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use mainstay_core::policy::{Reference, Source as Asked};
use mainstay_net::Client;
use mainstay_resources::policy::PortName;
use mainstay_telemetry::{AnySource, Expected, Source};
use mainstay_test_support::secrets::{FORMS, Key, list_errors, list_variants};

use crate::telemetry::{
    ERROR, clock,
    fake_node::asked,
    fuzz::{BASE, Parser, parsers, valid_answer},
};

async fn poll_with_keys(Parser { name, family, kind, page }: Parser, seed: u64) -> usize {
    // The status and the body for each question that has come up.
    let answers = Arc::new(Mutex::new(BTreeMap::<String, (u16, String)>::new()));
    let (served, of) = (Arc::clone(&answers), kind.clone());
    let canned = move |url: &str, body: &[u8]| {
        let question = asked(url.strip_prefix(BASE).unwrap_or(url), body);
        let read = || page.map(str::to_owned).or_else(|| valid_answer(&of, family, &question));
        let mut answers = served.lock().unwrap();
        let (status, body) =
            answers.entry(question.clone()).or_insert_with(|| (200, read().unwrap_or(ERROR.into())));
        (*status, body.clone().into_bytes())
    };
    let (client, source) = (Client::canned(Arc::new(canned)).unwrap(), Asked::new("x", kind, 5_000, 30_000));
    let references = [Reference { name: "x".into(), url: BASE.into(), rest: Some(BASE.into()) }];
    let poll = async |chain: Expected| {
        let base = |_: &PortName| Ok(BASE.to_owned());
        let mut source = AnySource::with(&source, &client, family, &references, chain, &base).unwrap();
        format!("{:?}", source.poll(&clock(), &[2, 1_262_195, 22_000_000, 302_000_000]).await)
    };
    poll(Expected::any()).await;
    let (key, valid) = (Key::new(seed), answers.lock().unwrap().clone());
    let (mut random, mut masked) = (fastrand::Rng::with_seed(seed), 0);
    for (question, (_, answer)) in &valid {
        let variants =
            list_variants(answer, || key.spell(random.usize(..FORMS))).into_iter().map(|body| (200, body));
        for changed in variants.chain(list_errors(&key.spell(random.usize(..FORMS)))) {
            answers.lock().unwrap().insert(question.clone(), changed);
            let shown = poll(Expected::any()).await + &poll(Expected::exactly("another")).await;
            key.assert_absent(&shown, &format!("with seed {seed}, the poll of {name} after {question}"));
            masked += usize::from(shown.contains("***"));
        }
        answers.lock().unwrap().clone_from(&valid);
    }
    masked
}

#[tokio::test]
async fn key_in_any_text_of_any_source_is_in_no_poll() {
    for first_seed in [0, 101] {
        let mut masked = 0;
        for (parser, seed) in parsers().into_iter().zip(first_seed..) {
            masked += poll_with_keys(parser, seed).await;
        }
        assert!(masked > 100, "only {masked} keys have reached a poll");
    }
}
