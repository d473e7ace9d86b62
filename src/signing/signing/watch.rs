//! How a remote signer reacts to the record, and what it writes into it.

use super::{Gate, Hold, Known, Limits, Lockout, Part};
use crate::{HandOver, Height, Phase, Record, Shut, renewal::Absence};

#[expect(clippy::large_enum_variant, reason = "one exists at a time, and mostly has a record")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The API server returned the record, by a quorum read or in the answer to a write. There is only one request at a
    /// time, so the record that is seen last is the newest.
    Seen {
        record: Record,
        /// The highest height that the node has requested, without invalid requests.
        asked: Height,
    },
    /// The canonical commit of this height has the key. This must be true, as must the next: safety depends on both.
    Committed(Height),
    Absent(Absence),
    /// The process is shutting down gracefully.
    Stop,
    /// The chain has a signature of the key above the floor that this signer did not make.
    ForeignSignature,
}

/// What to do, in this order. A failed act ends the list; if it was `Persist`, it ends the process too.
#[expect(clippy::large_enum_variant, reason = "one exists at a time, and mostly has a record")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Act {
    /// Make the disk of the returned state durable.
    Persist,
    /// Write this record with the resourceVersion of the one that was seen. The answer is seen like a read; without an
    /// answer, the record is read again.
    Put(Record),
    Page(Lockout),
}

/// Handles an event. The returned state is valid immediately, before any act is done.
#[must_use]
pub fn step(gate: &Gate, event: &Event, limits: &Limits) -> (Gate, Vec<Act>) {
    let mut next = gate.clone();
    let mut acts = Vec::new();
    match event {
        Event::Seen { record, asked } => {
            learn(&mut next, record, &mut acts);
            next.part = part(&next, record);
            let put = wish(&mut next, record, *asked, limits);
            if next.disk != gate.disk {
                acts.insert(0, Act::Persist);
            }
            acts.extend(put.map(Act::Put));
        }
        Event::Committed(height) => {
            // Above its last signature, the key in a commit is that of a successor.
            if let Some(hold) =
                gate.hold().filter(|hold| hold.start < *height && *height <= gate.signed_at_most(hold))
            {
                let ceiling = hold.ceiling.max(height.plus(hold.renewed_heights));
                next.part = Part::Holding(Hold { ceiling, ..hold });
            }
        }
        Event::Absent(absence) => {
            if let Part::AwaitingAbsence(hold) = gate.part
                && absence.ends(hold.ceiling, hold.renewed_heights)
            {
                next.part = Part::Holding(Hold { start: absence.through, ceiling: absence.through, ..hold });
            }
        }
        Event::Stop => next.stopping = true,
        Event::ForeignSignature if next.disk.locked_out.is_none() => {
            next.disk.locked_out = Some(Lockout::Foreign);
            acts.extend([Act::Persist, Act::Page(Lockout::Foreign)]);
        }
        Event::ForeignSignature => {}
    }
    (next, acts)
}

/// Remembers the most advanced record. An older one locks signing out until an operator adopts the identity.
fn learn(gate: &mut Gate, record: &Record, acts: &mut Vec<Act>) {
    let known = gate.disk.known;
    if gate.disk.locked_out.is_some() && known.is_some_and(|known| record.adopted > known.epoch) {
        gate.disk.locked_out = None;
    }
    if known.is_some_and(|known| known.exceeds(record)) {
        if gate.disk.locked_out.is_none() {
            acts.push(Act::Page(Lockout::Restored));
        }
        gate.disk.locked_out = gate.disk.locked_out.or(Some(Lockout::Restored));
    } else {
        gate.disk.known = Some(Known::of(record));
    }
}

fn part(gate: &Gate, record: &Record) -> Part {
    let term = record.term;
    if gate.disk.locked_out == Some(Lockout::Restored) {
        return Part::Done(term);
    }
    let renewed_heights = record.renewed_heights();
    match gate.part {
        Part::Holding(hold) if hold.term == term && is_mine(gate, record) => {
            Part::Holding(Hold { ceiling: hold.ceiling.max(record.ceiling), renewed_heights, ..hold })
        }
        Part::AwaitingAbsence(hold) if hold.term == term && is_mine(gate, record) => gate.part,
        // The ceiling that its own claim wrote: no other process raises it from there.
        Part::Bidding { term: of, claims, needs_absence }
            if of == term && is_mine(gate, record) && record.claims > claims =>
        {
            let hold = Hold { term, start: record.ceiling, ceiling: record.ceiling, renewed_heights };
            if needs_absence { Part::AwaitingAbsence(hold) } else { Part::Holding(hold) }
        }
        Part::Bidding { term: of, claims, .. } if of == term && record.claims == claims => gate.part,
        Part::Bidding { term: of, .. }
        | Part::AwaitingAbsence(Hold { term: of, .. })
        | Part::Holding(Hold { term: of, .. })
        | Part::Done(of)
            if of == term =>
        {
            Part::Done(term)
        }
        Part::Idle | Part::Bidding { .. } | Part::AwaitingAbsence(_) | Part::Holding(_) | Part::Done(_) => {
            Part::Idle
        }
    }
}

/// Whether the record names this very process as the active signer.
fn is_mine(gate: &Gate, record: &Record) -> bool {
    let holder = record.holder();
    let named = holder.is_some_and(|of| of.pod.uid == gate.me.pod.uid && of.boot == Some(gate.me.boot));
    named && may_own(record)
}

/// Whether a remote signer may own heights in this term at all. A seal binds every process of it.
fn may_own(record: &Record) -> bool {
    record.hand_over == HandOver::Gate && record.sealed.is_none()
}

/// The record that it wants to write, if it differs.
fn wish(gate: &mut Gate, record: &Record, asked: Height, limits: &Limits) -> Option<Record> {
    let mut next = record.clone();
    match gate.disk.locked_out {
        Some(Lockout::Restored) => return None,
        // The key is used elsewhere, whichever member signs: it is disabled for all of them, with a seal or without one.
        Some(Lockout::Foreign) => next.shut = next.shut.max(Some(Shut::Foreign)),
        None => {}
    }
    if may_own(record) {
        own(gate, record, asked, limits, &mut next)?;
    }
    (next != *record).then_some(next)
}

/// Writes its own changes of the term into `next`. `None` if the number of claims is at its limit.
fn own(gate: &mut Gate, record: &Record, asked: Height, limits: &Limits, next: &mut Record) -> Option<()> {
    match (&record.phase, gate.hold()) {
        // It stops signing first, durably: from then on the sealed height is true, whenever the write arrives.
        (Phase::Revoking { .. }, Some(hold)) => seal(gate, &hold, next),
        (Phase::Active(_), Some(hold)) if next.shut.is_some() => {
            seal(gate, &hold, next);
        }
        (Phase::Active(_), Some(hold)) if gate.stopping => {
            gate.disk.silent = Some(gate.key(hold.term));
            next.ceiling = gate.signed_at_most(&hold);
            next.lowered = true;
        }
        (Phase::Active(_), Some(hold)) => next.ceiling = raised(&hold, asked, limits).unwrap_or(record.ceiling),
        (Phase::Active(holder), None) if may_claim(gate, record) && holder.pod.uid == gate.me.pod.uid => {
            // Only a claim that is based on the version which it has seen last can still be accepted.
            let needs_absence = record.needs_absence();
            gate.part = Part::Bidding { term: record.term, claims: record.claims, needs_absence };
            let mut holder = holder.clone();
            holder.boot = Some(gate.me.boot);
            next.phase = Phase::Active(holder);
            next.claims = record.claims.checked_add(1)?;
            next.lowered = false;
        }
        (_, _) => {}
    }
    Some(())
}

/// Only the active signer seals: no other process knows what it signed, and the frozen ceiling is in the record already.
fn seal(gate: &mut Gate, hold: &Hold, next: &mut Record) {
    gate.disk.silent = Some(gate.key(hold.term));
    next.sealed = Some(gate.signed_at_most(hold));
}

fn may_claim(gate: &Gate, record: &Record) -> bool {
    let shut = gate.stopping || record.shut.is_some() || gate.disk.locked_out.is_some();
    !shut && !matches!(gate.part, Part::Done(_) | Part::AwaitingAbsence(_))
}

/// The next ceiling, once less than half of the window is left above the requested height.
fn raised(hold: &Hold, asked: Height, limits: &Limits) -> Option<Height> {
    let sensible = asked <= hold.ceiling.plus(limits.jump) && asked <= limits.reach;
    // Commits leave a sound signer exactly half of the shortest renewal, and it should then write nothing.
    let window = limits.window.saturating_sub(u64::from(hold.renewed_heights > 0));
    let near = asked.plus(window / 2) >= hold.ceiling;
    let next = asked.plus(limits.window);
    (sensible && near && next > hold.ceiling).then_some(next)
}
