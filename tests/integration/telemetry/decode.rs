//! Decodes recorded answers, invalid ones, and arbitrary bytes.

use mainstay_core::signal::{Unknown, Wall};
use mainstay_telemetry::cometbft::decode::{self, Status, complaint, peers};
use proptest::prelude::*;
use serde_json::json;

use crate::telemetry::{CHAIN, ERROR, NET_INFO, STATUS, WALL};

fn status(body: &[u8]) -> Result<Status, Unknown> {
    decode::status(body, CHAIN, WALL)
}

fn changed(from: &str, to: &str) -> Result<Status, Unknown> {
    assert!(STATUS.contains(from));
    status(STATUS.replace(from, to).as_bytes())
}

#[test]
fn head_of_the_peers_is_the_one_that_most_have() {
    assert_eq!(decode::peers_head(include_bytes!("cometbft/dump_consensus_state.json")), Ok(Some(9)));
    let head = |heights: &[u64]| {
        let known =
            heights.iter().map(|height| json!({"peer_state": {"round_state": {"height": height.to_string()}}}));
        let peers: Vec<_> = known.chain([json!({"node_address": "", "peer_state": null})]).collect();
        decode::peers_head(json!({"result": {"peers": peers}}).to_string().as_bytes())
    };
    assert_eq!(head(&[0]), Ok(None));
    assert_eq!(head(&[8, 1 << 62, 8, 0, 0]), Ok(Some(7)));
    assert_eq!(head(&[8, 900]), Ok(Some(7)));
}

#[test]
fn first_block_of_a_chain_is_known_by_its_height_or_its_empty_state() {
    let empty = "E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855";
    for (height, state, expected) in
        [(1, "AB", Some(true)), (5_200_791, empty, Some(true)), (5_200_792, "AB", Some(false)), (0, "", None)]
    {
        let fields = format!(r#""earliest_block_height":"{height}","earliest_app_hash":"{state}""#);
        assert_eq!(changed(r#""earliest_block_height":"1""#, &fields).unwrap().has_first_block, expected);
    }
}

#[test]
fn recorded_answers_are_decoded() {
    let expected = Status {
        chain: CHAIN.into(),
        version: "0.38.25".into(),
        head: 1_262_196,
        has_first_block: Some(true),
        hash: "790BA84C3545FCCC49A5C629CEE6EA58A6E875C3862175BDC11EE7AF54703501".into(),
        block_time_skew: Ok(2_499_238),
        syncing: false,
        signing: false,
        address: "5D6A51A8E9899C44079C6AF90618BA0369070E6E".into(),
        key: "A6DoBUypNtUAyEHWtQ9bFjfNg8Bo9CrnkUGl6k6OHN4=".into(),
    };
    assert_eq!(status(STATUS.as_bytes()), Ok(expected));
    assert_eq!(peers(NET_INFO.as_bytes()), Ok(1));
    assert!(changed("\"voting_power\":\"0\"", "\"voting_power\":\"12\"").unwrap().signing);
    assert!(changed("\"catching_up\":false", "\"catching_up\":true").unwrap().syncing);
}

#[test]
fn greatest_height_is_exact() {
    assert_eq!(changed("1262196", "9223372036854775807").unwrap().head, 9_223_372_036_854_775_807);
    assert_eq!(changed("1262196", "9007199254740993").unwrap().head, 9_007_199_254_740_993);
}

#[test]
fn node_of_another_chain_is_detected_despite_invalid_fields() {
    let wrong = changed("cosmoshub-2", "osmosis-1\u{202e}\\u0000").unwrap_err();
    assert_eq!(wrong, Unknown::WrongChain("osmosis-1\\u{202e}\\0".into()));
    let odd = br#"{"result":{"node_info":{"network":"osmosis-1"},"sync_info":7}}"#;
    assert_eq!(status(odd), Err(Unknown::WrongChain("osmosis-1".into())));
}

#[test]
fn malformed_answers_are_invalid() {
    let deep = |open: &str, count: usize| open.repeat(count);
    let bodies: Vec<Vec<u8>> = vec![
        b"".to_vec(),
        b"null".to_vec(),
        b"[]".to_vec(),
        b"\0\0\0\0".to_vec(),
        b"<!DOCTYPE html><html><body>Bad gateway</body></html>".to_vec(),
        b"\xff\xfe\xfd".to_vec(),
        b"{\"result\":{}}".to_vec(),
        b"{\"result\":null}".to_vec(),
        b"{\"error\":null}".to_vec(),
        ERROR.into(),
        deep("[", 100_000).into(),
        deep("{\"result\":", 100_000).into(),
        deep("{\"error\":", 100_000).into(),
        format!("{{\"result\":{{\"node_info\":{}", deep("[", 100_000)).into(),
        STATUS[..STATUS.len() / 2].into(),
        format!("{STATUS}{STATUS}").into(),
        STATUS.replace("aib-home-node", "a\0b").into(),
        [STATUS.replace("aib-home-node", "MARK").replace("MARK", "\u{1}").as_bytes(), b"\xff"].concat(),
    ];
    for body in &bodies {
        let reported = status(body);
        let Err(Unknown::Invalid(why)) = &reported else {
            panic!("{:?}: {reported:?}", &body[..body.len().min(60)])
        };
        assert!(why.chars().count() <= 200 && !why.contains(char::is_control), "{why}");
        assert!(matches!(peers(body), Err(Unknown::Invalid(_))) || body.starts_with(STATUS.as_bytes()));
    }
}

#[test]
fn malformed_numbers_are_invalid() {
    for number in [
        "\"-1\"",
        "\"+1\"",
        "\"1e6\"",
        "\"\"",
        "\" 1\"",
        "\"1.0\"",
        "\"NaN\"",
        "\"0x10\"",
        "\"9223372036854775808\"",
        "\"18446744073709551616\"",
        "\"١\"",
        "1262196",
        "1e400",
        "null",
        "true",
        "[]",
    ] {
        let reported = changed("\"1262196\"", number);
        assert!(matches!(reported, Err(Unknown::Invalid(_))), "{number}: {reported:?}");
    }
}

/// The parser skips unknown fields without recursion.
#[test]
fn deeply_nested_unknown_field_is_skipped() {
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    assert_eq!(
        changed("{\"tx_index\":\"on\",\"rpc_address\":\"tcp:0.0.0.0:26657\"}", &deep).unwrap().head,
        1_262_196
    );
}

/// The skew is measured, whichever clock is wrong, and never affects the other values.
#[test]
fn invalid_times_affect_only_the_skew() {
    for time in ["0001-01-01T00:00:00Z", "yesterday", "", "2019-13-01T00:00:00Z"] {
        let reported = changed("2019-08-01T11:52:22.818762194Z", time).unwrap();
        assert_eq!(reported.head, 1_262_196);
        assert!(matches!(reported.block_time_skew, Err(Unknown::Invalid(_))), "{time}: {reported:?}");
    }
    let behind = decode::status(STATUS.as_bytes(), CHAIN, Wall(WALL.0 - 3_600_000)).unwrap();
    assert_eq!(behind.block_time_skew, Ok(2_499_238 - 3_600_000_000));
    let nonsense = decode::status(STATUS.as_bytes(), CHAIN, Wall(i64::MIN)).unwrap();
    assert!(nonsense.block_time_skew.is_err());
}

#[test]
fn failed_call_has_its_rpc_error() {
    let printed = complaint(500, ERROR.as_bytes()).to_string();
    assert!(
        printed.starts_with("unusable answer: HTTP 500: RPC error -32603: Internal error height 1262197 must"),
        "{printed}"
    );
    assert_eq!(complaint(502, b"<html>\n"), Unknown::Invalid("HTTP 502: not JSON: <html>".into()));
    assert_eq!(complaint(503, STATUS.as_bytes()), Unknown::Invalid("HTTP 503".into()));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn arbitrary_bytes_are_invalid(body in proptest::collection::vec(any::<u8>(), 0..400)) {
        prop_assert!(status(&body).is_err());
        prop_assert!(peers(&body).is_err());
    }

    #[test]
    fn mutated_answers_never_panic(
        changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>(), 0..3_u8), 1..8),
        wall in any::<i64>(),
    ) {
        let mut body = STATUS.as_bytes().to_vec();
        for (index, byte, kind) in changes {
            let index = index.index(body.len());
            match kind {
                0 => body[index] = byte,
                1 => body.insert(index, byte),
                _ => drop(body.remove(index)),
            }
        }
        let reported = decode::status(&body, CHAIN, Wall(wall));
        if let Err(why) = reported {
            prop_assert!(why.to_string().chars().count() <= 230);
        }
    }
}
