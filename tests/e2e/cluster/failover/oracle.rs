//! Detects signatures that violate the protocol, from the logs of all signers (kept outside their pods) and from all
//! versions of the signing record. The chain's own evidence shows only few of them, because peers ignore late votes.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

pub use mainstay_signer::signature_log::Line;
use mainstay_signer::signature_log::files;
use mainstay_signing::{Activation, Epoch, Record, Term};

use super::conformance::Write;

/// A signature that violates the protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Violation {
    /// Two blocks at one height, round and type, which the chain punishes; or two timestamps of one block.
    Conflict { height: u64, round: u32, kind: String, signed: BTreeSet<(Option<String>, i128)> },
    /// A height that two processes signed, in different terms or in the same one.
    TwoOwners { height: u64, owners: BTreeSet<(u64, String, String)> },
    /// A signature in a term without a record.
    NoSuchEpoch { epoch: u64, height: u64 },
    /// A signature at or below the floor of its term, or above both the highest ceiling and all that commits can have renewed.
    OutsideTheWindow { epoch: u64, height: u64, floor: u64, ceiling: u64 },
    /// A signature above the last height that its term could have signed, according to the record at its end.
    AboveTheBound { epoch: u64, height: u64, bound: u64 },
}

/// The lines of one member's log, the oldest file first. An incomplete last line is ignored.
pub fn read(state: &Path) -> Vec<Line> {
    let mut text: Vec<_> = files(state).filter_map(|path| fs::read_to_string(path).ok()).collect();
    text.reverse();
    let text = text.concat();
    let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
    whole.lines().map(|line| serde_json::from_str(line).expect("a line")).collect()
}

/// The lowest and the highest height that each term has signed.
pub fn ranges(lines: &[Line]) -> BTreeMap<(u64, String, String), (u64, u64)> {
    let mut ranges = BTreeMap::new();
    for line in lines {
        let key = (line.epoch, line.activation.clone(), line.member.clone());
        let range = ranges.entry(key).or_insert((line.height, line.height));
        *range = (range.0.min(line.height), range.1.max(line.height));
    }
    ranges
}

/// The heights of a term: above the floor, and up to the highest ceiling. `bound` is the last one according to the record
/// at its end.
struct Owned {
    floor: u64,
    ceiling: u64,
    /// How far a process may go beyond one of its precommits.
    renewed: u64,
    bound: Option<u64>,
}

/// Checks the signatures against each other.
pub fn conflicts(lines: &[Line]) -> Vec<Violation> {
    let (mut signed, mut owners) = (BTreeMap::<_, BTreeSet<_>>::new(), BTreeMap::<_, BTreeSet<_>>::new());
    for line in lines {
        let at = (line.height, line.round, line.kind.clone());
        signed.entry(at).or_default().insert((line.block.clone(), line.timestamp));
        owners.entry(line.height).or_default().insert((line.epoch, line.activation.clone(), line.boot.clone()));
    }
    let conflicts = signed.into_iter().filter(|(_, signed)| signed.len() > 1);
    let conflicts =
        conflicts.map(|((height, round, kind), signed)| Violation::Conflict { height, round, kind, signed });
    let shared = owners.into_iter().filter(|(_, owners)| owners.len() > 1);
    conflicts.chain(shared.map(|(height, owners)| Violation::TwoOwners { height, owners })).collect()
}

/// Checks them against all writes of the record, too. The logs must be read before the writes: a signer reads the record
/// before it signs.
pub fn violations(lines: &[Line], writes: &[Write]) -> Vec<Violation> {
    let records: Vec<_> = writes.iter().map(|write| write.record.clone()).collect();
    against_records(lines, &records)
}

/// Checks them against the records, which are in the order of their writes.
fn against_records(lines: &[Line], records: &[Record]) -> Vec<Violation> {
    let owned = owned(records);
    let mut violations = conflicts(lines);
    let precommits: BTreeSet<_> =
        lines.iter().filter(|line| line.kind == "precommit").map(|line| (&line.boot, line.height)).collect();
    for Line { epoch, height, activation, boot, .. } in lines {
        let (epoch, height) = (*epoch, *height);
        let activation = u128::from_str_radix(activation, 16).map_or_default(Activation);
        let term = Term { epoch: Epoch(epoch), activation };
        let Some(Owned { floor, ceiling, renewed, bound }) = owned.get(&term) else {
            violations.push(Violation::NoSuchEpoch { epoch, height });
            continue;
        };
        let is_renewed =
            precommits.range((boot, height.saturating_sub(*renewed))..(boot, height)).next().is_some();
        if height <= *floor || height > *ceiling && !is_renewed {
            violations.push(Violation::OutsideTheWindow { epoch, height, floor: *floor, ceiling: *ceiling });
        }
        if let Some(bound) = bound.filter(|bound| height > *bound) {
            violations.push(Violation::AboveTheBound { epoch, height, bound });
        }
    }
    violations
}

fn owned(records: &[Record]) -> BTreeMap<Term, Owned> {
    let mut ranges = BTreeMap::<_, Owned>::new();
    for (index, record) in records.iter().enumerate() {
        let (floor, ceiling) = (record.floor.0, record.ceiling.0);
        let range = ranges.entry(record.term).or_insert(Owned { floor, ceiling, renewed: 0, bound: None });
        range.ceiling = range.ceiling.max(ceiling);
        range.renewed = range.renewed.max(record.renewed_heights());
        let next = records.get(index + 1).filter(|next| next.term != record.term);
        range.bound = next.map(|next| if record.needs_absence() { next.floor.0 } else { record.bound().0 });
    }
    ranges
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mainstay_signing::{Event, HandOver, Height, Holder, Phase, Pod, step};

    use super::*;

    fn line(epoch: u64, boot: &str, height: u64, kind: &str, block: Option<&str>) -> Line {
        Line {
            at: 0,
            member: "a".into(),
            pod_uid: "u".into(),
            boot: boot.into(),
            epoch,
            activation: format!("{epoch:032x}"),
            height,
            round: 0,
            kind: kind.into(),
            block: block.map(Into::into),
            timestamp: 0,
        }
    }

    /// Term 1 reserved 101 to 120 and was sealed at 110, term 2 reserves 111 to 130.
    fn records() -> Vec<Record> {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u".into(), node: "n".into() });
        let offer = |epoch| Event::Offered {
            pod: Arc::clone(&pod),
            activation: Activation(epoch),
            hand_over: HandOver::Gate,
        };
        let first = step(&Record::adopted(Epoch(0), Activation(9), Height(100)), offer(1));
        let mut raised = first.clone();
        raised.ceiling = Height(120);
        raised.phase = Phase::Active(Holder { pod: Arc::clone(&pod), boot: None });
        let mut sealed = step(&raised, Event::Wanted { epoch: Epoch(1) });
        sealed.sealed = Some(Height(110));
        let fenced =
            step(&sealed, Event::Found { proof: None, share: mainstay_signing::Share::Small, waited: u64::MAX });
        let second = step(&fenced, offer(2));
        let mut last = second.clone();
        last.ceiling = Height(130);
        vec![first, raised, sealed, fenced, second, last]
    }

    #[test]
    fn correct_logs_have_no_violations() {
        let lines = [
            line(1, "x", 101, "prevote", Some("b")),
            line(1, "x", 101, "precommit", None),
            line(1, "x", 101, "prevote", Some("b")),
            line(1, "x", 110, "prevote", Some("b")),
            line(2, "y", 111, "proposal", Some("c")),
            line(2, "y", 130, "prevote", None),
        ];
        assert_eq!(against_records(&lines, &records()), []);
    }

    #[test]
    fn two_blocks_at_one_height_and_step_conflict_even_within_one_process() {
        let lines = [line(1, "x", 105, "prevote", Some("b")), line(1, "x", 105, "prevote", None)];
        assert!(matches!(&conflicts(&lines)[..], [Violation::Conflict { height: 105, .. }]));
        let later = [lines[0].clone(), Line { timestamp: 1, ..lines[0].clone() }];
        assert!(matches!(&conflicts(&later)[..], [Violation::Conflict { .. }]), "at another time");
        let other = [lines[0].clone(), line(1, "x", 105, "precommit", None)];
        assert_eq!(conflicts(&other), [], "of another type");
        let other = [lines[0].clone(), Line { round: 1, ..lines[1].clone() }];
        assert_eq!(conflicts(&other), [], "of another round");
    }

    #[test]
    fn height_signed_in_two_terms_is_a_violation_even_for_the_same_block() {
        let same = |epoch, boot| line(epoch, boot, 111, "prevote", Some("b"));
        for pair in [[same(1, "x"), same(2, "y")], [same(1, "x"), same(1, "y")]] {
            assert!(matches!(&conflicts(&pair)[..], [Violation::TwoOwners { height: 111, .. }]), "{pair:?}");
        }
    }

    #[test]
    fn signature_outside_the_reserved_heights_is_a_violation() {
        let of = |epoch, height| against_records(&[line(epoch, "x", height, "prevote", None)], &records());
        assert!(matches!(of(1, 100)[..], [Violation::OutsideTheWindow { floor: 100, .. }]));
        assert!(matches!(
            of(1, 121)[..],
            [Violation::OutsideTheWindow { ceiling: 120, .. }, Violation::AboveTheBound { .. }]
        ));
        assert!(matches!(of(1, 111)[..], [Violation::AboveTheBound { bound: 110, .. }]));
        assert!(matches!(of(2, 110)[..], [Violation::OutsideTheWindow { .. }]));
        assert!(matches!(of(2, 131)[..], [Violation::OutsideTheWindow { .. }]));
        assert!(matches!(of(3, 131)[..], [Violation::NoSuchEpoch { epoch: 3, .. }]));
        let mut stranger = line(1, "x", 105, "prevote", None);
        stranger.activation = format!("{:032x}", 7);
        assert!(
            matches!(against_records(&[stranger], &records())[..], [Violation::NoSuchEpoch { .. }]),
            "of another activation"
        );
    }
}
