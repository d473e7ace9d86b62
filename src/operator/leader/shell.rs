//! Sends the requests of a candidate to the API server.

use std::{future::Future, pin::pin, sync::Arc, time::Duration};

use k8s_openapi::{
    api::coordination::v1 as coordination,
    apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta},
};
use kube::{Api, Client, Config, api::PostParams};
use mainstay_net::{Clock, Environment, Transport};
use tokio::{sync::watch, task::JoinHandle, time};

use super::{Answer, Candidate, Effect, Event, Input, Lease, Mono, Term, Timing, step};
use crate::cluster::clients::{client_builder, repeat_throttled};

/// Why leader election could not start.
#[derive(Debug, thiserror::Error)]
pub enum LeadError {
    #[error("failed to create the client for leader election: {0}")]
    Client(#[source] kube::Error),
}

/// Shows whether this process leads. Cheap to clone.
#[derive(Clone)]
pub struct Leadership {
    term: watch::Receiver<Term>,
    /// Until when a replica is known to lead.
    led_until: watch::Receiver<Mono>,
    clock: Arc<dyn Clock>,
    reported: bool,
}

/// A client for the election, with short timeouts. It repeats only what the API server has refused unread.
pub fn client(mut config: Config, transport: &Transport) -> Result<Client, LeadError> {
    // By default kube retries a failed write up to 15 times, when the decision behind it is outdated.
    config.default_retry = false;
    let call = Duration::from_millis(Timing::default().call);
    config.connect_timeout = Some(call);
    config.read_timeout = Some(call);
    // Otherwise the idle time before a request counts against its answer.
    config.reset_reader_on_write = true;
    Ok(repeat_throttled(client_builder(config, transport).map_err(LeadError::Client)?.build()))
}

/// Takes part in the election until `leave`, then releases the lease.
///
/// `client` must not repeat a request that may have been applied (see [`client`]). `name` is the Lease's, in `namespace`. `leave` may complete only when every
/// guarded action has ended and none will start. If the task ends earlier, the caller must exit, because the lease is no
/// longer renewed.
pub fn campaign(
    client: Client,
    namespace: &str,
    name: &str,
    identity: &str,
    timing: Timing,
    environment: &Environment,
    leave: impl Future<Output = ()> + Send + 'static,
) -> (Leadership, JoinHandle<()>) {
    let (publish, term) = watch::channel(Term::default());
    let (publish_led, led_until) = watch::channel(Mono(0));
    let client = LeaseClient {
        leases: Api::namespaced(client, namespace),
        name: name.to_owned(),
        identity: identity.to_owned(),
        timing,
        environment: environment.clone(),
        last: None,
    };
    let task = tokio::spawn(run(client, (publish, publish_led), leave));
    (Leadership { term, led_until, clock: Arc::clone(&environment.clock), reported: false }, task)
}

async fn run(
    mut client: LeaseClient,
    (publish, publish_led): (watch::Sender<Term>, watch::Sender<Mono>),
    leave: impl Future<Output = ()>,
) {
    let mut leave = pin!(leave);
    let mut leaving = false;
    let mut candidate = Candidate::new(&client.identity, client.timing);
    let mut input = Input::Woke;
    loop {
        let (now, dice) = (client.environment.clock.mono(), client.environment.random());
        let (next, effect) = step(candidate, Event { now, dice, input });
        candidate = next;
        let term = candidate.term();
        publish.send_if_modified(|known| std::mem::replace(known, term) != term);
        publish_led.send_replace(candidate.led_until());
        input = match effect {
            Effect::Done => return,
            Effect::Wait(_) if leaving => Input::Leave,
            Effect::Wait(millis) => tokio::select! {
                biased;
                () = &mut leave => { leaving = true; Input::Leave }
                () = time::sleep(Duration::from_millis(millis)) => Input::Woke,
            },
            call => Input::Answered(client.carry(call).await),
        };
    }
}

struct LeaseClient {
    leases: Api<coordination::Lease>,
    name: String,
    identity: String,
    timing: Timing,
    environment: Environment,
    /// The object as last read or written, so that a write keeps the fields of others.
    last: Option<coordination::Lease>,
}

impl LeaseClient {
    async fn carry(&mut self, effect: Effect) -> Answer {
        // A 404 means that the lease is gone for a replacement, but that the namespace is for a creation.
        let (writes, replaces) = (!matches!(effect, Effect::Read), matches!(effect, Effect::Replace { .. }));
        let call = async {
            match effect {
                Effect::Create => self.leases.create(&PostParams::default(), &self.fresh()).await.map(Some),
                Effect::Replace { version, holder } => {
                    let wanted = self.rewritten(version, holder);
                    self.leases.replace(&self.name, &PostParams::default(), &wanted).await.map(Some)
                }
                Effect::Read | Effect::Wait(_) | Effect::Done => self.leases.get_opt(&self.name).await,
            }
        };
        // Bound before the match, because the call borrows `self`.
        let outcome = time::timeout(Duration::from_millis(self.timing.call), call).await;
        match outcome {
            Ok(Ok(Some(lease))) => match slim(&lease) {
                Some(slim) => {
                    self.last = Some(lease);
                    Answer::Lease(slim)
                }
                None => Answer::Unknown,
            },
            Ok(Ok(None)) => Answer::Absent,
            Ok(Err(kube::Error::Api(status)))
                if (writes && status.code == 409) || (replaces && status.code == 404) =>
            {
                Answer::Refused
            }
            Ok(Err(error)) => {
                tracing::warn!(lease = %self.name, %error, "failed to reach the leader lease");
                Answer::Unknown
            }
            Err(_) => {
                tracing::warn!(lease = %self.name, "timeout of a request for the leader lease");
                Answer::Unknown
            }
        }
    }

    fn fresh(&self) -> coordination::Lease {
        let metadata = ObjectMeta { name: Some(self.name.clone()), ..ObjectMeta::default() };
        self.signed(coordination::Lease { metadata, spec: None }, Some(self.identity.clone()))
    }

    fn rewritten(&self, version: String, holder: Option<String>) -> coordination::Lease {
        let mut lease = self.last.clone().unwrap_or_else(|| self.fresh());
        lease.metadata.resource_version = Some(version);
        self.signed(lease, holder)
    }

    /// The times are informational: no candidate compares them with its clock.
    fn signed(&self, mut lease: coordination::Lease, holder: Option<String>) -> coordination::Lease {
        let spec = lease.spec.get_or_insert_default();
        let now = MicroTime(self.environment.timestamp());
        if spec.holder_identity != holder {
            if holder.is_some() {
                spec.acquire_time = Some(now.clone());
                spec.lease_transitions = Some(spec.lease_transitions.unwrap_or(0).saturating_add(1));
            }
            spec.holder_identity = holder;
        }
        spec.renew_time = Some(now);
        spec.lease_duration_seconds = Some(i32::try_from(self.timing.lease.div_ceil(1000)).unwrap_or(i32::MAX));
        lease
    }
}

fn slim(lease: &coordination::Lease) -> Option<Lease> {
    let spec = lease.spec.as_ref();
    let seconds = spec.and_then(|spec| spec.lease_duration_seconds).unwrap_or(0);
    Some(Lease {
        uid: lease.metadata.uid.clone()?,
        version: lease.metadata.resource_version.clone()?,
        holder: spec.and_then(|spec| spec.holder_identity.clone()).filter(|holder| !holder.is_empty()),
        duration: u64::try_from(seconds).unwrap_or(0) * 1000,
    })
}

impl Leadership {
    /// Whether this process leads at `now`. Check right before each action.
    ///
    /// True only until the renew deadline after the last confirmed renewal was *sent*, so it becomes false by itself when
    /// the API server, the network or the election task fails.
    pub fn leads(&self, now: Mono) -> bool {
        self.term.borrow().contains(now)
    }

    /// Whether any replica is known to lead at `now`.
    pub fn is_led(&self, now: Mono) -> bool {
        now < *self.led_until.borrow()
    }

    /// Waits until leadership differs from the last value that this handle returned (initially `false`), and returns it.
    pub async fn changed(&mut self) -> bool {
        loop {
            let now = self.clock.mono();
            let term = *self.term.borrow_and_update();
            let leads = term.contains(now);
            if leads != self.reported {
                self.reported = leads;
                return leads;
            }
            let turn = if leads { term.until.since(now) } else { term.from.since(now) };
            let by_itself = leads || (turn > 0 && term.from < term.until);
            tokio::select! {
                biased;
                Ok(()) = self.term.changed() => {}
                () = time::sleep(Duration::from_millis(turn)), if by_itself => {}
                // The election has ended, so the value is final.
                else => std::future::pending().await,
            }
        }
    }
}
