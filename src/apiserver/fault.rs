//! Faults that are injected between a client and the API server.

use std::time::Duration;

use parking_lot::Mutex;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The response is delayed.
    Late(Duration),
    /// The connection is closed before the request is processed.
    Lost,
    /// The request is processed, and the connection is closed before the response.
    AnswerLost,
    /// The request is processed twice, and the client gets the second response.
    Repeated,
    /// The server refuses with this status (429, 500, 503, 504) and a Retry-After in seconds, if any.
    Refused(u16, Option<u32>),
    /// The version of a list or a watch is too old: 410, also during a watch.
    Expired,
    /// The connection of a watch is closed in the middle of its next event.
    Cut,
    /// A list shows the state before this number of changes.
    Stale(u64),
    /// The header `Date` is ahead by this number of seconds (behind: negative).
    Clock(i64),
}

#[derive(Clone, Debug)]
pub struct Fault {
    /// `GET`, `PATCH`…; `WATCH`; `WRITE` for all that may change an object; empty for all.
    pub method: &'static str,
    /// A part of the path; empty for all.
    pub path: String,
    /// Number of matching requests that are processed normally first.
    pub after: u32,
    /// Number of requests with the fault.
    pub times: u32,
    pub effect: Effect,
}

/// The pending faults.
#[derive(Debug, Default)]
pub struct Faults(Mutex<Vec<Fault>>);

impl Faults {
    /// Adds a fault. All faults that match a request apply to it.
    pub fn inject(&self, fault: Fault) {
        self.0.lock().push(fault);
    }

    pub fn clear(&self) {
        self.0.lock().clear();
    }

    /// Whether every fault was applied to all of its requests.
    pub fn are_over(&self) -> bool {
        self.0.lock().is_empty()
    }

    pub(super) fn take(&self, method: &str, path: &str) -> Vec<Effect> {
        let mut all = self.0.lock();
        let writes = !["GET", "WATCH"].contains(&method);
        let fits = |fault: &&mut Fault| {
            let is_it = ["", method].contains(&fault.method) || (writes && fault.method == "WRITE");
            is_it && path.contains(&fault.path)
        };
        let found = all.iter_mut().filter(fits).filter_map(|fault| {
            if fault.after > 0 {
                fault.after -= 1;
                return None;
            }
            fault.times = fault.times.saturating_sub(1);
            Some(fault.effect)
        });
        let found = found.collect();
        all.retain(|fault| fault.times > 0);
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_applies_to_its_requests_and_ends() {
        let faults = Faults::default();
        let fault = Fault { method: "GET", path: "/pods".into(), after: 1, times: 2, effect: Effect::Lost };
        faults.inject(fault.clone());
        faults.inject(Fault { method: "WRITE", after: 0, times: 1, ..fault });
        assert_eq!(faults.take("GET", "/api/v1/nodes"), []);
        for expected in [&[][..], &[Effect::Lost], &[Effect::Lost], &[]] {
            assert_eq!(faults.take("GET", "/api/v1/pods"), expected);
        }
        assert!(!faults.are_over());
        assert_eq!(faults.take("PATCH", "/api/v1/pods/x"), [Effect::Lost]);
        assert!(faults.are_over());
    }
}
