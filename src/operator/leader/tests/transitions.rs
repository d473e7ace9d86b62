//! Single transitions.

use crate::leader::{Answer, Candidate, Effect, Event, Input, Lease, Mono, Timing, step};

/// A candidate with its own clock and its last effect.
struct Person {
    candidate: Candidate,
    now: u64,
    wants: Effect,
}

fn person(name: &str) -> Person {
    let mut person =
        Person { candidate: Candidate::new(name, Timing::default()), now: 1_000_000, wants: Effect::Done };
    person.report(Input::Woke);
    person
}

fn lease(version: u64, holder: Option<&str>) -> Lease {
    Lease { uid: "u".into(), version: version.to_string(), holder: holder.map(Into::into), duration: 15_000 }
}

fn replace(version: u64, holder: Option<&str>) -> Effect {
    Effect::Replace { version: version.to_string(), holder: holder.map(Into::into) }
}

impl Person {
    fn report(&mut self, input: Input) -> &mut Self {
        let (next, wants) = step(self.candidate.clone(), Event { now: Mono(self.now), dice: 0, input });
        self.candidate = next;
        self.wants = wants;
        self
    }
    fn hears(&mut self, answer: Answer) -> &mut Self {
        self.report(Input::Answered(answer))
    }
    fn sees(&mut self, version: u64, holder: Option<&str>) -> &mut Self {
        self.hears(Answer::Lease(lease(version, holder)))
    }
    fn after(&mut self, millis: u64) -> &mut Self {
        self.now += millis;
        self
    }
    fn wakes(&mut self) -> &mut Self {
        self.report(Input::Woke)
    }
    fn leads(&self) -> bool {
        self.candidate.term().contains(Mono(self.now))
    }
    /// Starts to lead, at version 2.
    fn leading(mut self) -> Self {
        self.sees(1, None).sees(2, Some("a"));
        assert!(self.leads());
        self
    }
}

#[test]
fn free_lease_is_taken_at_once() {
    let mut a = person("a");
    assert_eq!(a.wants, Effect::Read);
    a.sees(1, None);
    assert_eq!(a.wants, replace(1, Some("a")));
    assert!(!a.leads(), "the write is not confirmed yet");
    a.after(50).sees(2, Some("a"));
    assert!(a.leads());
    assert_eq!(a.wants, Effect::Wait(2_000));
}

#[test]
fn expiry_of_another_lease_is_measured_by_the_local_clock() {
    let mut b = person("b");
    b.sees(7, Some("a"));
    for _ in 0..7 {
        assert_eq!(b.wants, Effect::Wait(2_000));
        b.after(2_000).wakes().sees(7, Some("a"));
    }
    assert_eq!(b.wants, Effect::Wait(1_000), "the rest of the lease");
    b.after(1_000).wakes().sees(7, Some("a"));
    assert_eq!(b.wants, replace(7, Some("b")));
}

#[test]
fn renewal_by_the_holder_restarts_the_wait() {
    let mut b = person("b");
    b.sees(7, Some("a")).after(14_999).wakes().sees(8, Some("a")).after(14_999).wakes().sees(8, Some("a"));
    assert_eq!(b.wants, Effect::Wait(1));
}

#[test]
fn longer_lease_duration_is_respected_up_to_a_limit() {
    for (theirs, ours) in [(0, 15_000), (5_000, 15_000), (30_000, 30_000), (u64::MAX, 60_000)] {
        let mut b = person("b");
        let foreign = Lease { duration: theirs, ..lease(7, Some("a")) };
        b.hears(Answer::Lease(foreign.clone())).after(ours - 1).wakes().hears(Answer::Lease(foreign.clone()));
        assert_eq!(b.wants, Effect::Wait(1));
        b.after(1).wakes().hears(Answer::Lease(foreign));
        assert_eq!(b.wants, replace(7, Some("b")));
    }
}

#[test]
fn leader_renews_without_reading_and_counts_from_the_request() {
    let mut a = person("a").leading();
    a.after(2_000).wakes();
    assert_eq!(a.wants, replace(2, Some("a")));
    a.after(2_900).sees(3, Some("a")).after(10_000 - 2_900 - 1);
    assert!(a.leads());
    a.after(1);
    assert!(!a.leads(), "counted from the request, not from the response");
}

#[test]
fn lost_response_does_not_extend_the_term() {
    let mut a = person("a").leading();
    a.after(2_000).wakes().after(3_000).hears(Answer::Unknown);
    assert_eq!(a.wants, Effect::Wait(2_000));
    a.after(2_000).wakes();
    assert_eq!(a.wants, Effect::Read);
    a.sees(3, Some("a"));
    assert!(a.leads(), "7 s after the last confirmed renewal");
    assert_eq!(a.wants, replace(3, Some("a")));
    a.after(3_000).hears(Answer::Unknown);
    assert!(!a.leads(), "10 s after it, whatever the lease object says");
    a.after(2_000).wakes().sees(4, Some("a")).sees(5, Some("a"));
    assert!(a.leads());
}

#[test]
fn refused_write_is_followed_by_a_read() {
    let mut b = person("b");
    b.sees(1, None).hears(Answer::Refused);
    assert_eq!(b.wants, Effect::Wait(2_000));
    b.after(2_000).wakes().sees(2, Some("a"));
    assert_eq!(b.wants, Effect::Wait(2_000));
    assert!(!b.leads());
}

#[test]
fn leader_stops_after_its_lease_was_taken() {
    let mut a = person("a").leading();
    a.after(2_000).wakes().hears(Answer::Refused).after(2_000).wakes().sees(3, Some("b"));
    assert_eq!(a.wants, Effect::Wait(2_000));
    a.after(6_000);
    assert!(!a.leads());
}

#[test]
fn new_lease_is_on_probation() {
    let mut a = person("a");
    a.hears(Answer::Absent);
    assert_eq!(a.wants, Effect::Create);
    a.sees(1, Some("a"));
    for version in 2..=8 {
        assert!(!a.leads(), "another replica may still lead under the deleted lease");
        a.after(2_000).wakes().sees(version, Some("a"));
    }
    a.after(1_000);
    assert!(a.leads());
}

#[test]
fn lease_of_a_create_with_lost_response_is_on_probation() {
    let mut a = person("a");
    a.hears(Answer::Absent).after(3_000).hears(Answer::Unknown).after(2_000).wakes().sees(1, Some("a"));
    a.sees(2, Some("a")).after(1);
    assert!(!a.leads());
}

#[test]
fn lease_of_a_delayed_create_is_on_probation() {
    let mut a = person("a");
    a.hears(Answer::Absent).hears(Answer::Unknown).after(2_000).wakes().sees(1, Some("b"));
    a.after(2_000).wakes().hears(Answer::Lease(Lease { uid: "v".into(), ..lease(5, Some("a")) }));
    a.hears(Answer::Lease(Lease { uid: "v".into(), ..lease(6, Some("a")) }));
    assert!(!a.leads());
}

#[test]
fn recreated_lease_starts_a_new_probation() {
    let mut a = person("a").leading();
    a.after(2_000).wakes().hears(Answer::Refused).after(2_000).wakes().hears(Answer::Absent);
    assert_eq!(a.wants, Effect::Create);
    assert!(a.leads(), "no other replica can lead before this deadline");
    a.hears(Answer::Lease(Lease { uid: "v".into(), ..lease(9, Some("a")) }));
    assert!(!a.leads());
}

#[test]
fn leaving_leader_releases_the_lease() {
    let mut a = person("a").leading();
    a.report(Input::Leave);
    assert!(!a.leads());
    assert_eq!(a.wants, replace(2, None));
    a.sees(3, None);
    assert_eq!(a.wants, Effect::Done);
}

#[test]
fn release_is_retried_a_limited_number_of_times() {
    let mut a = person("a").leading();
    a.report(Input::Leave).hears(Answer::Unknown);
    assert_eq!(a.wants, Effect::Read);
    a.sees(2, Some("a"));
    assert_eq!(a.wants, replace(2, None));
    a.hears(Answer::Unknown);
    assert_eq!(a.wants, Effect::Done);
}

#[test]
fn leaving_candidate_does_not_release_other_leases() {
    let mut b = person("b");
    b.sees(7, Some("a")).report(Input::Leave);
    assert_eq!(b.wants, Effect::Done);

    let mut on_probation = person("a");
    on_probation.hears(Answer::Absent).sees(1, Some("a")).report(Input::Leave);
    assert_eq!(on_probation.wants, Effect::Done, "the next candidate would lead at once with a free lease");
}

#[test]
fn retries_have_bounded_jitter() {
    for dice in [0, 1, 499, 500, 501, u64::MAX] {
        let event = Event { now: Mono(1), dice, input: Input::Answered(Answer::Unknown) };
        let (_, wants) = step(Candidate::new("a", Timing::default()), event);
        assert!(matches!(wants, Effect::Wait(2_000..=2_500)), "{wants:?}");
    }
}

#[test]
fn every_replica_detects_a_missing_leader() {
    let is_led = |person: &Person| Mono(person.now) < person.candidate.led_until();
    let mut standby = person("b");
    assert!(!is_led(&standby));
    standby.sees(1, Some("a"));
    assert!(is_led(&standby));
    standby.after(10_000).sees(2, Some("a")).after(14_999);
    assert!(is_led(&standby), "the lease was renewed");
    assert!(!is_led(standby.after(1)), "the renewals stopped, or the lease is unreadable");
    let mut leader = person("a").leading();
    assert!(is_led(&leader));
    assert!(!is_led(leader.after(10_000)), "it cannot renew");
}
