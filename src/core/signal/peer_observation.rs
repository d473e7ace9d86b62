//! An observation of a target, as one replica of an installation sends it to another.

use serde::{Deserialize, Serialize};

use super::{Mono, Reading, text::first_chars};

/// Maximum length of text from another process (characters).
const LONGEST: usize = 160;

/// Whether a replica reaches a target now. Contains ages instead of instants, because each process has its own clock.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PeerObservation {
    /// `reachable` is 1.
    Reaches {
        /// Age of the observation (milliseconds).
        age: u64,
    },
    /// `reachable` is 0, while other probes of the same replica succeed.
    Silent {
        /// Age of the observation (milliseconds).
        age: u64,
    },
    Unknown {
        why: String,
    },
}

impl PeerObservation {
    /// Converts a reading of `reachable`.
    pub fn of(reading: &Reading, now: Mono) -> Self {
        match reading {
            Reading::Known(sample) => {
                let age = now.since(sample.observed_at);
                match sample.value.whole() {
                    Some(1) => Self::Reaches { age },
                    Some(0) => Self::Silent { age },
                    _ => Self::Unknown { why: format!("reachable is {}", sample.value) },
                }
            }
            Reading::Unknown(why) => Self::Unknown { why: status_line(&why.to_string()) },
        }
    }

    /// Parses a response from the network, which may come from any process.
    pub fn read(text: &[u8]) -> Result<Self, String> {
        match serde_json::from_slice(text) {
            Ok(Self::Unknown { why }) => Ok(Self::Unknown { why: status_line(&why) }),
            Ok(said) => Ok(said),
            Err(error) => Err(format!("invalid answer: {}", status_line(&error.to_string()))),
        }
    }
}

/// One line of limited length, for use in a status.
fn status_line(text: &str) -> String {
    first_chars(text, LONGEST).replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::{
        super::{Sample, Unknown, Value},
        *,
    };

    fn said(value: Value) -> PeerObservation {
        let sample = Sample { value, asked_at: Mono(10), observed_at: Mono(20) };
        PeerObservation::of(&Reading::Known(sample), Mono(50))
    }

    #[test]
    fn only_known_readings_give_a_definite_observation() {
        assert_eq!(said(Value::Whole(1)), PeerObservation::Reaches { age: 30 });
        assert_eq!(said(Value::Whole(0)), PeerObservation::Silent { age: 30 });
        assert!(matches!(said(Value::Whole(2)), PeerObservation::Unknown { .. }));
        let unknown = PeerObservation::of(&Reading::Unknown(Unknown::NoWitness), Mono(50));
        assert!(
            matches!(unknown, PeerObservation::Unknown { why } if why.starts_with("no answer, but no other probe"))
        );
    }

    #[test]
    fn valid_observations_are_parsed_and_others_are_refused() {
        for peer_observation in [
            PeerObservation::Reaches { age: 7 },
            PeerObservation::Silent { age: u64::MAX },
            PeerObservation::Unknown { why: "not observed yet".into() },
        ] {
            let text = serde_json::to_vec(&peer_observation).unwrap();
            assert_eq!(PeerObservation::read(&text), Ok(peer_observation), "{}", String::from_utf8_lossy(&text));
        }
        assert_eq!(
            serde_json::to_string(&PeerObservation::Reaches { age: 7 }).unwrap(),
            r#"{"reaches":{"age":7}}"#
        );
        let deep = "[".repeat(60_000);
        for garbage in [
            "",
            "null",
            "{}",
            r#""silent""#,
            r#"{"silent":{}}"#,
            r#"{"silent":{"age":-1}}"#,
            r#"{"silent":{"age":1e99}}"#,
            r#"{"silent":{"age":1},"reaches":{"age":1}}"#,
            r#"{"confirms":{"age":1}}"#,
            r#"{"silent":{"age":1}} and more"#,
            "<html>",
            &deep,
        ] {
            let why = PeerObservation::read(garbage.as_bytes()).unwrap_err();
            assert!(why.chars().count() < 240 && !why.contains('\n'), "{garbage}: {why}");
        }
        assert!(PeerObservation::read(&[0xff, 0xfe]).is_err());
    }

    #[test]
    fn long_text_is_cut_and_stays_on_one_line() {
        let text = serde_json::json!({"unknown": {"why": "a\nb\u{1b}[31m".repeat(9_000)}}).to_string();
        let Ok(PeerObservation::Unknown { why }) = PeerObservation::read(text.as_bytes()) else {
            panic!("{text}")
        };
        assert_eq!(why.chars().count(), LONGEST);
        assert!(why.starts_with("a b [31ma b"), "{why}");
    }
}
