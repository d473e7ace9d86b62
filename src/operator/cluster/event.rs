//! Writes Kubernetes Events (`events.k8s.io`).

use k8s_openapi::api::core::v1::ObjectReference;
use kube::{
    Client,
    runtime::events::{Event, EventType, Recorder, Reporter},
};
use mainstay_core::signal::text::{first_bytes, line};
use mainstay_resources::reported::EventReason;

use crate::cluster::clients::{DEADLINE, deadline};

/// The API server's limits (bytes).
const LONGEST_WORD: usize = 128;
const LONGEST_NOTE: usize = 1_024;

/// Writes Events. There is one per process: it remembers them, so that a repeated Event is counted instead of created again.
#[derive(Clone)]
pub struct Events {
    recorder: Recorder,
}

/// The content of an Event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// Whether the Event is a warning.
    pub warning: bool,
    pub reason: EventReason,
    /// What was done about it. Events with the same reason and action are counted as one, which keeps the *first* note. So
    /// the action must contain what distinguishes two incidents, such as the number of the attempt.
    pub action: String,
    /// A sentence with the evidence.
    pub note: String,
}

impl Events {
    /// `instance` is the name of the operator's pod.
    pub fn new(actuator: Client, instance: Option<String>) -> Self {
        let reporter = Reporter { controller: "mainstay.dev/operator".into(), instance };
        Self { recorder: Recorder::new(actuator, reporter) }
    }

    /// Writes an Event about an object, and returns whether that succeeded. A failure is only logged.
    pub async fn report(&self, regarding: &ObjectReference, reported: Note) -> bool {
        let Note { warning, reason, action, note } = reported;
        let event = Event {
            type_: if warning { EventType::Warning } else { EventType::Normal },
            reason: reason.name().to_owned(),
            action: first_bytes(&action, LONGEST_WORD).to_owned(),
            note: Some(first_bytes(&line(&note), LONGEST_NOTE).to_owned()),
            secondary: None,
        };
        match deadline(DEADLINE, self.recorder.publish(&event, regarding)).await {
            Ok(()) => true,
            Err(error) => {
                let name = regarding.name.as_deref().unwrap_or_default();
                tracing::warn!(%error, reason = event.reason, name, "could not write an Event");
                false
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    fn pod() -> ObjectReference {
        ObjectReference {
            namespace: Some("cosmos".into()),
            name: Some("val-0".into()),
            ..ObjectReference::default()
        }
    }

    fn reported(action: &str) -> Note {
        let note = "ä".repeat(2_000);
        Note { warning: true, reason: EventReason::Failed, action: action.into(), note }
    }

    #[tokio::test]
    async fn second_incident_is_a_separate_event() {
        let made = || Answer::json(201, json!({"metadata": {}}));
        let (client, fake) = Fake::answering([made(), made(), made()]);
        let events = Events::new(client, Some("mainstay-0".into()));
        for action in ["RestartAttempt1", "RestartAttempt2", "RestartAttempt2"] {
            assert!(events.report(&pod(), reported(action)).await);
        }
        let lines: Vec<_> = fake.requests().iter().map(|request| request.method.clone()).collect();
        assert_eq!(lines, ["POST", "POST", "PATCH"]);
        let body = &fake.requests()[0].body;
        assert_eq!((&body["reason"], &body["action"]), (&json!("Failed"), &json!("RestartAttempt1")));
        assert_eq!(body["note"].as_str().unwrap().len(), LONGEST_NOTE);
    }

    #[tokio::test(start_paused = true)]
    async fn failure_is_reported_without_an_error() {
        for answer in [Answer::Hang, Answer::Reset, Answer::status(403, "Forbidden")] {
            let (client, fake) = Fake::answering([answer]);
            assert!(!Events::new(client, None).report(&pod(), reported("Nothing")).await);
            assert_eq!(fake.requests().len(), 1);
        }
    }
}
