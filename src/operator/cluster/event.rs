//! Writes Kubernetes Events (`events.k8s.io`). kube's recorder reads the machine's clock, so it cannot run in virtual time.

use std::{collections::BTreeMap, sync::Arc};

use k8s_openapi::{
    api::{
        core::v1::ObjectReference,
        events::v1::{Event, EventSeries},
    },
    apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta},
};
use kube::{
    Api, Client, ResourceExt,
    api::{Patch, PatchParams, PostParams},
};
use mainstay_core::signal::{
    Mono,
    text::{first_bytes, line},
};
use mainstay_net::Environment;
use mainstay_resources::reported::EventReason;
use parking_lot::Mutex;

use crate::cluster::clients::{DEADLINE, deadline};

/// The API server's limits (bytes).
const LONGEST_WORD: usize = 128;
const LONGEST_NOTE: usize = 1_024;
/// An Event that repeats within this time continues its series (milliseconds), as with client-go.
const SERIES_ENDS_AFTER: u64 = 360_000;
const CONTROLLER: &str = "mainstay.dev/operator";

/// Writes Events. There is one per process: it remembers them, so that a repeated Event is counted instead of created again.
#[derive(Clone)]
pub struct Events {
    client: Client,
    instance: String,
    environment: Environment,
    /// Each with the time of its last write.
    recent: Arc<Mutex<BTreeMap<SeriesKey, (Event, Mono)>>>,
}

/// Events with the same key are one series.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct SeriesKey {
    /// Kind, namespace, name and uid.
    object: [Option<String>; 4],
    warning: bool,
    reason: &'static str,
    action: String,
}

/// The object that an Event is about.
pub type Regarding = ObjectReference;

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
    pub fn new(actuator: Client, instance: String, environment: Environment) -> Self {
        Self { client: actuator, instance, environment, recent: Arc::default() }
    }

    /// Writes an Event about an object, and returns whether that succeeded. A failure is only logged.
    pub async fn report(&self, regarding: &ObjectReference, note: Note) -> bool {
        let ObjectReference { kind, namespace, name, uid, .. } = regarding;
        let object = [kind, namespace, name, uid].map(Clone::clone);
        let key =
            SeriesKey { object, warning: note.warning, reason: note.reason.name(), action: note.action.clone() };
        let now = self.environment.clock.mono();
        let earlier = {
            let mut recent = self.recent.lock();
            recent.retain(|_, (_, written)| now.since(*written) < SERIES_ENDS_AFTER);
            recent.get(&key).map(|(event, _)| event.clone())
        };
        let event =
            earlier.map_or_else(|| self.first_of_series(regarding, &note), |event| self.next_in_series(event));
        let api: Api<Event> = Api::namespaced(self.client.clone(), namespace.as_deref().unwrap_or("default"));
        let write = async {
            match event.series {
                Some(_) => api.patch(&event.name_any(), &PatchParams::default(), &Patch::Merge(&event)).await,
                None => api.create(&PostParams::default(), &event).await,
            }
        };
        if let Err(error) = deadline(DEADLINE, write).await {
            let name = name.as_deref().unwrap_or_default();
            tracing::warn!(%error, reason = key.reason, name, "could not write an Event");
            return false;
        }
        self.recent.lock().insert(key, (event, now));
        true
    }

    fn first_of_series(&self, regarding: &ObjectReference, note: &Note) -> Event {
        let name = format!("{}.{:x}", regarding.name.as_deref().unwrap_or("mainstay"), self.environment.random());
        Event {
            metadata: ObjectMeta {
                name: Some(name),
                namespace: regarding.namespace.clone(),
                ..ObjectMeta::default()
            },
            event_time: Some(MicroTime(self.environment.timestamp())),
            type_: Some(if note.warning { "Warning" } else { "Normal" }.into()),
            reason: Some(note.reason.name().into()),
            action: Some(first_bytes(&note.action, LONGEST_WORD).into()),
            note: Some(first_bytes(&line(&note.note), LONGEST_NOTE).into()),
            regarding: Some(regarding.clone()),
            reporting_controller: Some(CONTROLLER.into()),
            reporting_instance: Some(self.instance.clone()),
            ..Event::default()
        }
    }

    fn next_in_series(&self, event: Event) -> Event {
        let count = event.series.as_ref().map_or(1, |series| series.count).saturating_add(1);
        Event {
            series: Some(EventSeries { count, last_observed_time: MicroTime(self.environment.timestamp()) }),
            ..event
        }
    }
}

#[cfg(test)]
mod tests {
    use mainstay_core::signal::Wall;
    use mainstay_net::{Transport, VirtualClock};
    use serde_json::json;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    fn events(client: Client) -> Events {
        let environment = Environment::new(Arc::new(VirtualClock::start(Wall(0))), Transport::Sockets, 1);
        Events::new(client, "mainstay-0".into(), environment)
    }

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
        let events = events(client);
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
    async fn series_is_counted_until_it_pauses_for_six_minutes() {
        let (client, fake) = Fake::answering(vec![Answer::json(201, json!({"metadata": {}})); 4]);
        let events = events(client);
        for seconds in [0, 359, 359, 360] {
            tokio::time::sleep(std::time::Duration::from_secs(seconds)).await;
            assert!(events.report(&pod(), reported("Restart")).await);
        }
        let requests = fake.requests();
        let counts: Vec<_> = requests.iter().map(|request| request.body["series"]["count"].as_u64()).collect();
        assert_eq!(counts, [None, Some(2), Some(3), None]);
        assert_ne!(requests[0].body["metadata"]["name"], requests[3].body["metadata"]["name"]);
    }

    #[tokio::test(start_paused = true)]
    async fn failure_is_reported_without_an_error() {
        for answer in [Answer::Hang, Answer::Reset, Answer::status(403, "Forbidden")] {
            let (client, fake) = Fake::answering([answer]);
            assert!(!events(client).report(&pod(), reported("Nothing")).await);
            assert_eq!(fake.requests().len(), 1);
        }
    }
}
