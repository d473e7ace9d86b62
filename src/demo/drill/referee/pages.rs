//! PURE. Judges each page: which replicas it is about, whether it is their first, and whether it is true.
//!
//! A page about a policy or a network is about all its replicas. It is a false alarm if none of them has a fault. Its
//! cause is wrong, also as a guess, if neither the drill's `causes` nor the kind of fault has it. It
//! is repeated if all that it is about has been paged in this incident, which lasts as long as the fault.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::reported::Cause;

use crate::drill::report::{Diagnosis, PageFault};

/// These say what a replica does, and not why.
const SYMPTOMS: [Cause; 6] =
    [Cause::Hung, Cause::Stalled, Cause::Behind, Cause::Failing, Cause::Starting, Cause::Unknown];

/// What can have an incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    /// The index of its node.
    Replica(usize),
    Chain,
}

#[derive(Default)]
struct Incident {
    is_paged: bool,
    /// Those that its simulated faults prove.
    causes: Vec<Cause>,
}

impl Incident {
    fn has(&self, cause: Option<Cause>) -> bool {
        cause.is_some_and(|cause| self.causes.contains(&cause))
    }
}

#[derive(Default)]
pub(super) struct Pages {
    incidents: BTreeMap<Subject, Incident>,
    /// What each firing page is about, by its key.
    firing: BTreeMap<String, BTreeSet<Subject>>,
    /// That of the worst first page.
    diagnosis: Option<Diagnosis>,
}

impl Pages {
    /// Begins an incident, or adds to it.
    pub fn note_incident(&mut self, subject: Subject, causes: impl IntoIterator<Item = Cause>) {
        let known = &mut self.incidents.entry(subject).or_default().causes;
        for cause in causes {
            if !known.contains(&cause) {
                known.push(cause);
            }
        }
    }

    pub fn end_incident(&mut self, subject: Subject) {
        self.incidents.remove(&subject);
    }

    pub fn is_firing(&self, key: &str) -> bool {
        self.firing.contains_key(key)
    }

    pub fn is_firing_for(&self, subject: Subject) -> bool {
        self.firing.values().any(|subjects| subjects.contains(&subject))
    }

    pub const fn diagnosis(&self) -> Option<Diagnosis> {
        self.diagnosis
    }

    pub fn resolve(&mut self, key: &str) {
        self.firing.remove(key);
    }

    /// A page with the key of a firing one is an update: it has to be true, and wakes no person.
    /// `expected`: the `causes` of the drill.
    pub fn judge(
        &mut self,
        key: &str,
        subjects: BTreeSet<Subject>,
        cause: Option<Cause>,
        expected: &[Cause],
    ) -> Option<PageFault> {
        let is_update = self.is_firing(key);
        let (mut has_incident, mut is_first, mut is_proven) = (false, false, false);
        // `expected` is one list for all replicas, so it also has the causes of the others.
        let is_of_any = self.incidents.values().any(|incident| incident.has(cause));
        let mut is_of_another = false;
        for (subject, incident) in self.incidents.iter_mut().filter(|(subject, _)| subjects.contains(subject)) {
            has_incident = true;
            let has_own_cause = incident.causes.iter().any(|own| !matches!(own, Cause::Upstream | Cause::Partner));
            let is_new = *subject != Subject::Chain && !incident.is_paged;
            is_of_another |= is_new && is_of_any && has_own_cause && !incident.has(cause);
            // An update with the cause of some replicas says nothing of a later fault that all share.
            if !is_update || *subject != Subject::Chain || incident.has(cause) {
                is_first |= !std::mem::replace(&mut incident.is_paged, true);
            }
            is_proven |= incident.has(cause);
        }
        self.firing.insert(key.to_owned(), subjects);
        let is_expected = !is_of_another && cause.is_some_and(|cause| expected.contains(&cause));
        let is_symptom = cause.is_none_or(|cause| SYMPTOMS.contains(&cause));
        let diagnosis = match (is_expected && has_incident, is_symptom) {
            (true, false) => Diagnosis::Cause,
            (true, true) => Diagnosis::Symptom,
            (false, _) => Diagnosis::Missing,
        };
        // That it suffers from another replica is true, and the page about that one has to say why.
        let is_consequence = is_proven && !is_expected && matches!(cause, Some(Cause::Upstream | Cause::Partner));
        if !is_consequence && (is_first || self.diagnosis.is_none()) {
            self.diagnosis = self.diagnosis.max(Some(diagnosis));
        }
        if !is_update && (!has_incident || expected.is_empty()) {
            Some(PageFault::FalseAlarm)
        } else if !(is_expected || is_symptom || is_proven) {
            Some(PageFault::WrongCause)
        } else {
            (!is_update && !is_first).then_some(PageFault::Repeated)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Cause::*, Subject::Replica, *};

    /// The replicas 0 and 1 are down, and 1 has lost its machine.
    fn with_two_incidents() -> Pages {
        let mut pages = Pages::default();
        pages.note_incident(Replica(0), []);
        pages.note_incident(Replica(1), [MachineLost]);
        pages
    }

    fn page(pages: &mut Pages, key: &str, replicas: &[usize], cause: Cause) -> Option<PageFault> {
        pages.judge(key, replicas.iter().copied().map(Replica).collect(), Some(cause), &[DiskFull, Unknown])
    }

    #[test]
    fn worst_first_page_of_any_replica_counts() {
        for (cause, diagnosis) in
            [(DiskFull, Diagnosis::Cause), (Unknown, Diagnosis::Symptom), (Hung, Diagnosis::Missing)]
        {
            let mut pages = with_two_incidents();
            for (key, replica, cause) in [("a", 0, DiskFull), ("b", 1, cause), ("b", 1, DiskFull)] {
                assert_eq!(page(&mut pages, key, &[replica], cause), None);
            }
            assert_eq!(pages.diagnosis(), Some(diagnosis));
        }
    }

    #[test]
    fn page_about_one_replica_is_none_about_its_sibling() {
        let mut pages = with_two_incidents();
        page(&mut pages, "a", &[0], DiskFull);
        assert_eq!([0, 1].map(|index| pages.is_firing_for(Replica(index))), [true, false]);
        pages.resolve("a");
        assert!(!pages.is_firing_for(Replica(0)));
    }

    #[test]
    fn page_is_wrong_about_a_working_replica_or_with_the_cause_of_another() {
        let mut pages = with_two_incidents();
        assert_eq!(page(&mut pages, "a", &[0], DiskFull), None);
        assert_eq!(page(&mut pages, "a", &[0], MachineLost), Some(PageFault::WrongCause));
        assert_eq!(page(&mut pages, "b", &[1], MachineLost), None);
        assert_eq!(page(&mut pages, "c", &[2], DiskFull), Some(PageFault::FalseAlarm));
    }

    #[test]
    fn expected_cause_of_one_replica_is_none_for_a_sibling_with_its_own() {
        for (replicas, fault) in [(&[1][..], Some(PageFault::WrongCause)), (&[0, 1], None)] {
            let mut pages = with_two_incidents();
            pages.note_incident(Replica(0), [DiskFull]);
            assert_eq!(
                (page(&mut pages, "a", replicas, DiskFull), pages.diagnosis()),
                (fault, Some(Diagnosis::Missing))
            );
        }
    }

    #[test]
    fn page_is_repeated_unless_it_has_a_new_incident() {
        let mut pages = with_two_incidents();
        assert_eq!(page(&mut pages, "a", &[0], DiskFull), None);
        assert_eq!(page(&mut pages, "policy", &[0, 1, 2], DiskFull), None);
        assert_eq!(page(&mut pages, "b", &[1], DiskFull), Some(PageFault::Repeated));
        pages.resolve("a");
        assert_eq!(page(&mut pages, "a", &[0], DiskFull), Some(PageFault::Repeated));
        pages.resolve("a");
        pages.end_incident(Replica(0));
        pages.note_incident(Replica(0), []);
        assert_eq!(page(&mut pages, "a", &[0], DiskFull), None);
    }
}
