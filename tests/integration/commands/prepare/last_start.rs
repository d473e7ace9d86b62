//! A validator does not start with less than it had signed at its last start, also without an order.

use super::{
    validators::{OLDER, SIGNED, validator},
    *,
};

const KEY: &str = "config/priv_validator_key.json";
const AT_ZERO: (&str, &str) = KEYS[2];
const REMOTE: &str = "priv_validator_laddr = \"tcp://0.0.0.0:26659\"\n";

fn started_once() -> Pod {
    let pod = validator("download");
    fs::remove_file(pod.path("orders/node-0")).unwrap();
    pod.add(&[(KEY, r#"{"address": "A1"}"#)]);
    assert_eq!(pod.start(), None);
    pod
}

#[test]
fn state_that_has_gone_back_or_vanished_blocks_every_start_until_it_returns() {
    let earlier_round = SIGNED.replace("\"round\": 1", "\"round\": 0");
    for (state, words) in [
        (Some(AT_ZERO.1), "is at 0, and was at 5000"),
        (Some(OLDER), "is at 4000"),
        (Some(&earlier_round), "earlier round"),
        (Some(""), "is empty or damaged"),
        (None, "is missing"),
    ] {
        let pod = started_once();
        fs::remove_dir_all(pod.path("home/data")).unwrap();
        pod.add(&[("backup/data/priv_validator_state.json", SIGNED)]);
        pod.add(state.map(|text| (STATE, text)).as_slice());
        pod.assert_not_started(words);
        pod.assert_not_started("--forget-height=5000");
        pod.add(&[(STATE, SIGNED)]);
        assert_eq!(pod.start(), None);
    }
}

#[test]
fn each_start_raises_what_is_required() {
    let pod = started_once();
    pod.add(&[(STATE, &SIGNED.replace("5000", "6000"))]);
    assert_eq!(pod.start(), None);
    pod.add(&[(STATE, SIGNED)]);
    pod.assert_not_started("was at 6000");
}

#[test]
fn order_does_not_hide_that_the_state_has_gone_back() {
    let pod = started_once();
    pod.add(&[(STATE, OLDER)]);
    pod.order(&json!({"method": "wipe", "signingState": "File"}));
    let before = pod.files("home");
    pod.assert_not_started("is at 4000");
    assert_eq!(pod.files("home"), before);
}

#[test]
fn reset_of_the_chain_is_confirmed_for_one_height() {
    let pod = started_once().with_arguments(&["--reset=data", "--forget-height=4999"]);
    pod.add(&[AT_ZERO]);
    pod.assert_not_started("is at 0");
    let pod = pod.with_arguments(&["--reset=data", "--forget-height=5000"]);
    assert_eq!(pod.start(), None);
    assert_eq!(pod.with_arguments(&["--reset=data"]).start(), None, "the flag may go at once");

    let pod = started_once().with_arguments(&["--reset=data", "--forget-height=5000"]);
    pod.add(&[(STATE, OLDER)]);
    assert_eq!(pod.start(), None);
    pod.add(&[AT_ZERO]);
    pod.assert_not_started("was at 4000");
}

#[test]
fn node_starts_after_its_key_has_moved_to_a_signer_and_not_when_it_returns_without_its_state() {
    for moved in [(CONFIG, REMOTE), (KEY, r#"{"address": "B2"}"#), (KEY, "")] {
        let pod = started_once();
        pod.add(&[moved, AT_ZERO]);
        assert_eq!((pod.start(), pod.start()), (None, None), "{moved:?}");
        pod.add(&[(CONFIG, SETTINGS), (KEY, r#"{"address": "A1"}"#)]);
        pod.assert_not_started("is at 0");
    }
}

#[test]
fn home_that_was_wiped_and_initialised_again_is_no_move_of_the_key() {
    let pod = started_once();
    pod.add(&[(KEY, r#"{"address": "B2"}"#), ("config/node_key.json", "another"), AT_ZERO]);
    pod.assert_not_started("is at 0");
}

#[test]
fn state_may_move_to_the_file_that_the_configuration_names() {
    for (file, state, starts) in
        [("state/own.json", SIGNED, true), ("state/own.json", OLDER, false), ("/not-mounted/own.json", "", true)]
    {
        let pod = started_once();
        fs::remove_file(pod.path(&format!("home/{STATE}"))).unwrap();
        pod.add(&[(CONFIG, &format!("priv_validator_state_file = \"{file}\"\n")), ("state/own.json", state)]);
        assert_eq!(pod.start_under(&[]).success(), starts, "{file} {state}");
    }
}

#[test]
fn record_that_is_damaged_or_cannot_be_written_lets_the_node_start() {
    let pod = started_once();
    pod.add(&[(".mainstay/last-start.json", "{")]);
    assert_eq!(pod.start(), None);
    fs::remove_dir_all(pod.path("home/.mainstay")).unwrap();
    pod.add(&[(".mainstay", "")]);
    assert_eq!(pod.start(), None);
}

#[test]
fn damaged_record_lets_no_node_start_without_a_signature() {
    let pod = started_once();
    pod.add(&[(".mainstay/last-start.json", ""), KEYS[2]]);
    pod.assert_not_started("delete that file");
    fs::remove_file(pod.path("home/.mainstay/last-start.json")).unwrap();
    assert_eq!(pod.start(), None);
}
