//! The condition behind a pod's readiness gate, and the format of its reason and message.
//!
//! One condition contains the state, the policy and the time, so that a single write changes all of them or none.

use crate::signal::Server;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Gate {
    /// No status yet: the pod is not ready.
    Unsaid,
    /// `True`: the pod is ready if its containers are.
    Open,
    /// `False`: the pod is not ready.
    Shut,
}

/// The condition's reason after Mainstay has opened the gate.
pub const IN: &str = "InRotation";
/// Its reason after Mainstay has closed the gate. A gate closed with any other reason is left alone.
pub const OUT: &str = "OutOfRotation";

/// The message of a gate that was opened before any policy changed it.
const UNTURNED: &str = "never taken out of rotation";

impl Gate {
    pub fn of(status: Option<&str>) -> Self {
        match status {
            Some("True") => Self::Open,
            Some("False") => Self::Shut,
            Some(_) | None => Self::Unsaid,
        }
    }
}

/// The condition's message: which policy (uid) changed the gate, and when. An empty `policy` means that none did.
pub fn reported(policy: &str, at: Server) -> String {
    if policy.is_empty() { UNTURNED.to_owned() } else { format!("turned by policy {policy} at {}", at.0) }
}

/// Reads policy and time from a condition; `None` if Mainstay did not write it or no policy has changed the gate.
pub fn teller(reason: &str, message: &str) -> Option<(String, Server)> {
    let ours = [IN, OUT].contains(&reason);
    let (policy, at) = message.strip_prefix("turned by policy ").filter(|_| ours)?.split_once(" at ")?;
    Some((policy.to_owned(), Server(at.parse().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_is_parsed_back_and_others_are_ignored() {
        let at = Server(1_800_000_000_000);
        let message = reported("0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10", at);
        for reason in [IN, OUT] {
            assert_eq!(teller(reason, &message), Some(("0d2d9ab5-9b4e-4a5f-8a57-4a1f7f1f7f10".into(), at)));
        }
        for (reason, message) in [
            ("Maintenance", message.as_str()),
            (OUT, ""),
            (OUT, "turned by policy p1"),
            (OUT, "turned by policy p1 at noon"),
            (IN, &reported("", at)),
        ] {
            assert_eq!(teller(reason, message), None, "{reason}: {message}");
        }
    }
}
