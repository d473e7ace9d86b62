//! The watermark with which an Ethereum key is imported: one attestation and one block at or above all that it has signed.
//!
//! A pause between two members excludes double votes, but no surround vote: a vote with a lower source and a later target
//! is slashable at any later time. So the client has to know the highest source. After a seal, that is what the former
//! client exported. Otherwise only the clock limits it.
//!
//! Both travel in the record as [`Carried`] files, which earlier releases pass on unread.

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use sha2::{Digest, Sha256};

use super::{Carried, Epoch, Height, Record, Term};

const CLOCK_FILE: &str = "beacon-clock.json";
const WATERMARKS_FILE: &str = "watermarks.json";
/// The size of a carried file that the API server accepts (bytes).
const LARGEST_FILE: usize = 64 * 1024;

/// The epochs of an attestation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "[u64; 2]", into = "[u64; 2]")]
pub struct Vote {
    pub source: u64,
    pub target: u64,
}

/// The highest source and target of a key's attestations, and the highest slot of its blocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Watermark {
    pub vote: Option<Vote>,
    pub slot: Option<u64>,
}

/// The constants of a beacon chain that turn a time into a slot and an epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BeaconClock {
    pub genesis_validators_root: String,
    /// Unix seconds.
    pub genesis_time: u64,
    pub slot_millis: u64,
    pub slots_per_epoch: u64,
}

/// What a seal hands over.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SealedWatermarks {
    genesis_validators_root: Option<String>,
    /// By [`digest`]. A key whose signatures are not all known is left out.
    keys: BTreeMap<String, (Option<Vote>, Option<u64>)>,
}

/// What a signer knows of the signatures of its keys, in the term that it has read last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TermWatermarks {
    term: Option<Term>,
    clock: Option<BeaconClock>,
    genesis_validators_root: Option<String>,
    has_new_keys: bool,
    /// By [`digest`]: at or above all that the key has signed.
    complete: BTreeMap<String, Watermark>,
    /// The keys that the client was given and has not exported since, each with the watermark of its import.
    imported: BTreeMap<String, Watermark>,
}

impl From<[u64; 2]> for Vote {
    fn from([source, target]: [u64; 2]) -> Self {
        Self { source, target }
    }
}

impl From<Vote> for [u64; 2] {
    fn from(vote: Vote) -> Self {
        [vote.source, vote.target]
    }
}

impl Watermark {
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        let both = self.vote.zip(other.vote);
        let highest = both.map(|(one, other)| Vote {
            source: one.source.max(other.source),
            target: one.target.max(other.target),
        });
        Self { vote: highest.or(self.vote).or(other.vote), slot: self.slot.max(other.slot) }
    }

    pub fn covers(self, other: Self) -> bool {
        self.merge(other) == self
    }

    /// The entries that raise a client's own history to this watermark. They never repeat or surround one of that history:
    /// Prysm 7.1.6 would blacklist the key for it, and Nimbus 24.9 and Lodestar 1.22 would refuse the import.
    #[must_use]
    pub fn above(self, client: Self) -> Self {
        let merged = self.merge(client);
        let free_target = client.vote.map_or(0, |vote| vote.target.saturating_add(1));
        let vote = merged.vote.filter(|_| merged.vote != client.vote);
        Self {
            vote: vote.map(|vote| Vote { target: vote.target.max(free_target), ..vote }),
            slot: merged.slot.filter(|_| merged.slot != client.slot),
        }
    }
}

impl BeaconClock {
    pub fn of(record: &Record) -> Option<Self> {
        read_file(record.carried.as_deref()?, CLOCK_FILE)
    }

    /// The record with this clock, unless it has one.
    pub fn add_to(&self, record: &Record) -> Option<Record> {
        if Self::of(record).is_some() {
            return None;
        }
        let member = record.holder()?.pod.member.clone();
        let empty = Carried { epoch: record.term.epoch, member, files: Vec::new() };
        let mut carried = record.carried.as_deref().cloned().unwrap_or(empty);
        carried.files.retain(|(name, _)| name == WATERMARKS_FILE);
        carried.files.push(write_file(CLOCK_FILE, self)?);
        Some(Record { carried: Some(Arc::new(carried)), ..record.clone() })
    }

    /// At or above all that can have been signed by this time (Unix milliseconds).
    fn watermark_at(&self, time: u64) -> Option<Watermark> {
        let slot = time.saturating_sub(self.genesis_time.saturating_mul(1_000)).checked_div(self.slot_millis)?;
        let target = slot.checked_div(self.slots_per_epoch)?;
        Some(Watermark { vote: Some(Vote { source: target.saturating_sub(1), target }), slot: Some(slot) })
    }
}

/// Whether the term after this fenced one has watermarks only if the chain's clock is known.
pub fn needs_clock(fenced: &Record) -> bool {
    let of_this_term = fenced.carried.as_deref().filter(|carried| carried.epoch == fenced.term.epoch);
    let sealed = of_this_term.and_then(|carried| read_file::<SealedWatermarks>(carried, WATERMARKS_FILE));
    sealed.is_none_or(|sealed| sealed.keys.is_empty()) && !follows_init(fenced, fenced.term.epoch)
}

/// Whether `before` is the term of an `init`, which says that the keys have never signed.
fn follows_init(record: &Record, before: Epoch) -> bool {
    record.adopted == before && record.floor == Height(0)
}

impl TermWatermarks {
    pub fn follow(&mut self, record: &Record) {
        if self.term != Some(record.term) {
            *self = Self { term: Some(record.term), ..Self::default() };
            let before = record.term.epoch.0.checked_sub(1);
            self.has_new_keys = before.is_some_and(|before| follows_init(record, Epoch(before)));
            let sealed = record.inherited().and_then(|carried| read_file(carried, WATERMARKS_FILE));
            if let Some(SealedWatermarks { genesis_validators_root, keys }) = sealed {
                self.genesis_validators_root = genesis_validators_root;
                self.complete =
                    keys.into_iter().map(|(key, (vote, slot))| (key, Watermark { vote, slot })).collect();
            }
        }
        if self.clock.is_none() {
            self.clock = BeaconClock::of(record);
        }
    }

    /// Of the chain, if the record or a client has named it.
    pub fn genesis_validators_root(&self) -> Option<&str> {
        self.clock
            .as_ref()
            .map(|clock| &*clock.genesis_validators_root)
            .or(self.genesis_validators_root.as_deref())
    }

    /// The watermark for the import of a key, which counts as given to the client from now on. `known` is what histories
    /// say of it, and `stopped_by` a time after which nothing has signed with it (Unix milliseconds). `None` if its
    /// signatures cannot be limited: then it must not be imported.
    pub fn begin_import(&mut self, key: &str, known: Watermark, stopped_by: u64) -> Option<Watermark> {
        let key = digest(key);
        let earlier = self.imported.get(&key).copied();
        let by_clock = || self.clock.as_ref()?.watermark_at(stopped_by);
        let of_new_key = (self.has_new_keys && earlier.is_none()).then(Watermark::default);
        let watermark = self.complete.get(&key).copied().or_else(by_clock).or(of_new_key)?;
        let watermark = watermark.merge(known).merge(earlier.unwrap_or_default());
        self.complete.remove(&key);
        self.imported.insert(key, watermark);
        Some(watermark)
    }

    /// Takes note of what the client exported when a key was deleted. A history without the watermark of its import was
    /// lost in between, and proves nothing.
    pub fn note_export(&mut self, key: &str, exported: Watermark, genesis_validators_root: &str) {
        self.genesis_validators_root.get_or_insert_with(|| genesis_validators_root.to_owned());
        let key = digest(key);
        if self.imported.get(&key).is_some_and(|imported| exported.covers(*imported)) {
            self.imported.remove(&key);
            self.complete.insert(key, exported);
        } else if let Some(complete) = self.complete.get_mut(&key) {
            *complete = complete.merge(exported);
        }
    }

    /// Adds the watermarks of the term's `keys` to its seal. Those of other keys are dropped: they may sign elsewhere now.
    pub fn add_to_seal<'a>(&self, seal: Record, keys: impl IntoIterator<Item = &'a String>) -> Record {
        let Some(member) = seal.holder().map(|holder| holder.pod.member.clone()) else { return seal };
        let complete = keys.into_iter().filter_map(|key| self.complete.get_key_value(&digest(key)));
        let watermarks = SealedWatermarks {
            genesis_validators_root: self.genesis_validators_root().map(str::to_owned),
            keys: complete.map(|(key, watermark)| (key.clone(), (watermark.vote, watermark.slot))).collect(),
        };
        let clock = self.clock.as_ref().and_then(|clock| write_file(CLOCK_FILE, clock));
        let files = write_file(WATERMARKS_FILE, &watermarks).into_iter().chain(clock).collect();
        Record { carried: Some(Arc::new(Carried { epoch: seal.term.epoch, member, files })), ..seal }
    }
}

/// A short name of a key, so that the watermarks of a thousand fit into one file.
fn digest(key: &str) -> String {
    base16ct::lower::encode_string(&Sha256::digest(key)[..8])
}

fn read_file<T: DeserializeOwned>(carried: &Carried, name: &str) -> Option<T> {
    serde_json::from_slice(&carried.files.iter().find(|(file, _)| file == name)?.1).ok()
}

fn write_file(name: &str, content: &impl Serialize) -> Option<(String, Vec<u8>)> {
    serde_json::to_vec(content).ok().filter(|bytes| bytes.len() <= LARGEST_FILE).map(|bytes| (name.into(), bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Activation, Event, HandOver, LaunchedSigner, Next, Observed, Phase, Pod, Proof, Timing,
        candidates::Candidate, decide, status::State, step,
    };

    const HANDOVER: HandOver = HandOver::Launcher(LaunchedSigner::Key, Timing { hold: 100, drift: 0, margin: 0 });

    fn mainnet() -> BeaconClock {
        let genesis_validators_root = "0x4b36".into();
        BeaconClock {
            genesis_validators_root,
            genesis_time: 1_606_824_023,
            slot_millis: 12_000,
            slots_per_epoch: 32,
        }
    }

    fn vote(source: u64, target: u64) -> Watermark {
        Watermark { vote: Some(Vote { source, target }), slot: None }
    }

    fn pod() -> Arc<Pod> {
        Arc::new(Pod { member: "a".into(), uid: "u".into(), node: "n".into() })
    }

    fn adopted(floor: u64) -> Record {
        Record::adopted(Epoch(0), Activation(0), Height(floor))
    }

    fn next_term(record: &Record) -> Record {
        let fenced = Record { phase: Phase::Fenced(Proof::SignerRefuses), ..record.clone() };
        step(&fenced, Event::Offered { pod: pod(), activation: Activation(1), hand_over: HANDOVER })
    }

    fn following(record: &Record) -> TermWatermarks {
        let mut watermarks = TermWatermarks::default();
        watermarks.follow(record);
        watermarks
    }

    /// The Merge was in slot 4,700,013 of epoch 146,875.
    const MERGE: u64 = 1_663_224_179_000;
    const AT_THE_MERGE: Watermark =
        Watermark { vote: Some(Vote { source: 146_874, target: 146_875 }), slot: Some(4_700_013) };

    /// Records of earlier releases have these names.
    #[test]
    fn key_is_named_by_the_start_of_its_sha256_in_lower_case() {
        assert_eq!(digest("abc"), "ba7816bf8f01cfea");
    }

    #[test]
    fn seal_hands_over_the_exports_of_a_thousand_keys_and_other_keys_get_the_clock() {
        let keys: Vec<_> = (0..1_000).map(|number| format!("{number:096x}")).collect();
        let first = mainnet().add_to(&next_term(&adopted(5))).unwrap();
        let mut former = following(&first);
        let exported = AT_THE_MERGE.merge(vote(146_880, 146_890));
        for key in &keys {
            assert_eq!(former.begin_import(key, Watermark::default(), MERGE), Some(AT_THE_MERGE));
            // The client has lost the history of the first key.
            former.note_export(key, if *key == keys[0] { vote(7, 146_890) } else { exported }, "0x4b36");
        }
        let mut next = following(&next_term(&former.add_to_seal(first, &keys)));
        let later = MERGE + 100 * 384_000;
        let mut source =
            |key: &str| next.begin_import(key, Watermark::default(), later).unwrap().vote.unwrap().source;
        assert_eq!(
            [&keys[0], &keys[1], &keys[999], "added"].map(&mut source),
            [146_974, 146_880, 146_880, 146_974]
        );
    }

    #[test]
    fn watermarks_are_not_taken_from_the_seal_before_that_of_an_earlier_release() {
        let (first, key) = (next_term(&adopted(0)), String::from("aa"));
        let mut former = following(&first);
        former.begin_import(&key, Watermark::default(), MERGE).unwrap();
        former.note_export(&key, vote(3, 4), "0x4b36");
        let second = next_term(&former.add_to_seal(first, [&key]));
        assert_eq!(following(&second).begin_import(&key, Watermark::default(), MERGE), Some(vote(3, 4)));
        assert!(needs_clock(&second));
        assert_eq!(following(&next_term(&second)).begin_import(&key, Watermark::default(), MERGE), None);
    }

    #[test]
    fn only_a_new_key_is_imported_without_a_clock_or_a_seal_and_only_once() {
        let import = |watermarks: &mut TermWatermarks| watermarks.begin_import("aa", Watermark::default(), MERGE);
        assert_eq!(import(&mut following(&next_term(&adopted(5)))), None);
        let mut new = following(&next_term(&adopted(0)));
        assert_eq!([import(&mut new), import(&mut new)], [Some(Watermark::default()), None]);
    }

    #[test]
    fn import_repeats_no_entry_of_the_client() {
        let client = Watermark { slot: Some(9), ..vote(5, 8) };
        assert_eq!(client.above(client), Watermark::default());
        assert_eq!(vote(4, 8).above(client), Watermark::default());
        assert_eq!(vote(6, 7).above(client), vote(6, 9));
        assert_eq!(vote(4, 12).above(client), vote(5, 12));
        assert_eq!(client.above(Watermark::default()), client);
    }

    #[test]
    fn term_after_an_unsealed_one_begins_only_with_the_clock_and_gets_it() {
        let seen = |record: &Record, beacon_clock| Observed {
            record: Ok(Some(record.clone())),
            members: vec![Candidate { pod: pod(), rank: Ok(0) }],
            next_hand_over: HANDOVER,
            beacon_clock,
            ..Observed::default()
        };
        let write = |record: &Record, clock| match decide(&seen(record, clock)).next {
            Next::Write(next) => next,
            other => panic!("{other:?}"),
        };
        let Next::Wait(status) = decide(&seen(&adopted(5), None)).next else { panic!("a term has begun") };
        assert!(status.state == State::NoneFit && status.message.contains("beacon node"), "{status:?}");
        assert!(write(&adopted(0), None).holder().is_some());
        let offered = write(&adopted(5), Some(mainnet()));
        assert_eq!(BeaconClock::of(&write(&offered, Some(mainnet()))), Some(mainnet()));
    }
}
