//! Checks of nodes that have the key in a file, without a remote signer: their signatures, from their logs (kept outside the
//! pods) and from the chain's blocks, and that two processes never have the key at the same time.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::chown,
    path::Path,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use mainstay_test_support::cluster::{
    control::{apply, wait_for},
    scenario::http_get,
};
use serde_json::{Value, json};

use super::{
    frozen::processes,
    group::Group,
    oracle::{Line, conflicts},
};

/// The user of every pod.
const USER: Option<u32> = Some(65532);
/// The interval between two checks of the running processes.
const LOOK: Duration = Duration::from_millis(50);
/// Programs that have the key, or may get it: the supervisor copies it for its command.
const PROGRAMS: [&str; 4] = ["mainstay", "sh", "cometbft", "wasmd"];

/// Creates the folder that members share, and configures where their nodes find the key and the signing state.
pub fn prepare(homes: &Path, namespace: &str) {
    let shared = homes.join("shared");
    let state = shared.join("priv_validator_state.json");
    fs::create_dir_all(&shared).expect("a folder");
    fs::write(&state, "{\"height\": \"0\", \"round\": 0, \"step\": 0}\n").expect("a state");
    for path in [&shared, &state] {
        chown(path, USER, USER).expect("a file of the pods' user");
    }
    for member in ["a-0", "b-0"] {
        let config = homes.join(member).join("config");
        // The node must not use another key by mistake.
        fs::remove_file(config.join("priv_validator_key.json")).expect("a key");
        let text = fs::read_to_string(config.join("config.toml")).expect("a configuration");
        let lines = text.lines().map(|line| match line.split_once(" = ") {
            Some((name @ "priv_validator_key_file", _)) => format!("{name} = \"/key/key.json\""),
            Some((name @ "priv_validator_state_file", _)) => {
                format!("{name} = \"/shared/priv_validator_state.json\"")
            }
            _ => line.to_owned(),
        });
        fs::write(config.join("config.toml"), lines.collect::<Vec<_>>().join("\n")).expect("a configuration");
    }
    let scripts = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "scripts", "namespace": namespace},
        "data": {
            "sign.sh": include_str!("handovers/sign.sh"),
            "wait.sh": include_str!("handovers/wait.sh"),
            "handover.sh": include_str!("handovers/handover.sh"),
        },
    });
    apply(&scripts.to_string()).expect("scripts");
}

/// The signatures of all nodes, in order of time.
pub fn signatures(shared: &Path) -> Vec<Line> {
    let mut lines = Vec::new();
    for entry in fs::read_dir(shared).expect("a folder").flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let Some((member, epoch)) = name.strip_suffix(".log").and_then(|name| name.split_once('-')) else {
            continue;
        };
        let (text, epoch) = (fs::read_to_string(entry.path()).expect("a log"), epoch.parse().expect("an epoch"));
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        lines.extend(whole.lines().filter_map(|text| line(text, member, epoch)));
    }
    lines.sort_by_key(|line| line.at);
    lines
}

/// Parses a signature from a line of a node's log.
fn line(text: &str, member: &str, epoch: u64) -> Option<Line> {
    let within = |name: &str| text.split_once(name)?.1.split_once('}').map(|(words, _)| words);
    let (words, is_vote) = if text.contains("signed and pushed vote") {
        (within("Vote{")?, true)
    } else if text.contains("signed proposal") {
        (within("Proposal{")?, false)
    } else {
        return None;
    };
    let words: Vec<_> = words.split_whitespace().collect();
    let at: jiff::Timestamp = words.last()?.parse().ok()?;
    let mut place = words[usize::from(is_vote)].split('/');
    let (height, round) = (place.next()?.parse().ok()?, place.next()?.parse().ok()?);
    let (kind, block) = match (is_vote, place.next().unwrap_or_default()) {
        (true, kind) if kind.contains("(Prevote)") => ("prevote", words[2]),
        (true, _) => ("precommit", words[2]),
        (false, _) => ("proposal", words[1].trim_start_matches('(').split(':').next()?),
    };
    Some(Line {
        at: at.as_millisecond(),
        member: member.into(),
        pod_uid: String::new(),
        boot: format!("{member}-{epoch}"),
        epoch,
        activation: String::new(),
        height,
        round,
        kind: kind.into(),
        block: block.contains(|digit| digit != '0').then(|| block.into()),
        timestamp: at.as_nanosecond(),
    })
}

/// The start or end of a process with the key, as its script logs it: `start` or `stop`, the member, the signing term, the
/// first height or the highest signed one, and the machine's uptime (hundredths of a second).
#[derive(Debug)]
struct Entry {
    begins: bool,
    who: (String, u64),
    height: u64,
    at: u64,
}

fn journal(shared: &Path) -> Vec<Entry> {
    let text = fs::read_to_string(shared.join("journal")).unwrap_or_default();
    let number = |word: &str| word.parse().expect("a number");
    let entry = |line: &str| {
        let words: Vec<_> = line.split_whitespace().collect();
        Entry {
            begins: words[0] == "start",
            who: (words[1].into(), number(words[2])),
            height: number(words[3]),
            at: number(&words[4].replace('.', "")),
        }
    };
    text.lines().map(entry).collect()
}

/// Describes processes that began before an earlier one had ended, or at a height that was already signed.
fn overlaps(journal: &[Entry]) -> Vec<String> {
    let begins = journal.iter().enumerate().filter(|(_, entry)| entry.begins);
    let wrong = begins.flat_map(|(index, entry)| {
        let before = journal.iter().enumerate().filter(move |(other, of)| {
            let late = of.at > entry.at && of.who != entry.who && of.who.1 < entry.who.1;
            *other != index && (late || (*other < index && of.height >= entry.height))
        });
        before.map(move |(_, of)| format!("{entry:?} begins before {of:?}"))
    });
    wrong.collect()
}

/// Processes with the key, by member and signing term: those that were alone, and those that ran at the same time.
#[derive(Clone, Default)]
pub struct Seen {
    pub looks: usize,
    pub alone: BTreeMap<(String, String), usize>,
    pub together: Vec<BTreeSet<(String, String)>>,
}

/// Checks the machine's processes continuously.
pub struct Watch {
    seen: Arc<Mutex<Seen>>,
    end: Arc<AtomicBool>,
    task: Option<JoinHandle<()>>,
}

// === impl Watch ===

impl Watch {
    /// Checks for processes of a chain's members.
    pub fn over(chain: &str) -> Self {
        let (seen, end) = (Arc::new(Mutex::new(Seen::default())), Arc::new(AtomicBool::new(false)));
        let (mine, ends, chain) = (Arc::clone(&seen), Arc::clone(&end), format!("CHAIN={chain}"));
        let task = thread::spawn(move || {
            while !ends.load(Relaxed) {
                let now: BTreeSet<_> = processes().filter_map(|pid| of(pid, &chain)).collect();
                let mut seen = mine.lock().expect("a lock");
                seen.looks += 1;
                if now.len() > 1 {
                    seen.together.push(now);
                } else if let Some(one) = now.into_iter().next() {
                    *seen.alone.entry(one).or_default() += 1;
                }
                drop(seen);
                thread::sleep(LOOK);
            }
        });
        Self { seen, end, task: Some(task) }
    }

    pub fn seen(&self) -> Seen {
        self.seen.lock().expect("a lock").clone()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.end.store(true, Relaxed);
        drop(self.task.take().map(JoinHandle::join));
    }
}

/// Member and signing term of a process that may have the key, from its environment.
fn of(pid: u32, chain: &str) -> Option<(String, String)> {
    let name = fs::read_to_string(format!("/proc/{pid}/comm")).ok()?;
    PROGRAMS.contains(&name.trim()).then_some(())?;
    let environment = fs::read(format!("/proc/{pid}/environ")).ok()?;
    let environment = String::from_utf8_lossy(&environment);
    let mut words = environment.split('\0');
    words.clone().any(|word| word == chain).then_some(())?;
    let value = |name: &str| words.clone().find_map(|word| word.strip_prefix(name)).map(str::to_owned);
    let who = (value("MEMBER=")?, value("MAINSTAY_EPOCH=")?);
    words.next().map(|_| who)
}

// === impl Group ===

impl Group {
    /// Heights above this one whose blocks contain a signature of the key.
    fn committed(&self, above: u64) -> BTreeSet<u64> {
        let key = fs::read_to_string(self.homes.join("signer/priv_validator_key.json")).expect("a key");
        let key: Value = serde_json::from_str(&key).expect("a key");
        let top = self.wait_for_blocks(0);
        let signed = |height: &u64| {
            let text = http_get((&self.validator, 26657), &format!("/commit?height={height}")).expect("an answer");
            let commit: Value = serde_json::from_str(&text).expect("a commit");
            let signatures = commit["result"]["signed_header"]["commit"]["signatures"].clone();
            let signatures = signatures.as_array().expect("signatures").clone();
            signatures.iter().any(|one| one["validator_address"] == key["address"])
        };
        (above + 1..top).filter(signed).collect()
    }

    /// Waits for a block above this height with a signature of the key, and returns its height. After its start a node
    /// first signs past heights, whose blocks do not contain its signatures.
    pub fn signed_block(&self, above: u64) -> u64 {
        wait_for("a block with a signature", || self.committed(above).pop_first())
    }

    /// Checks all rules at the end of a scenario in which nodes have the key.
    pub fn check_with(&self, watch: &Watch) {
        self.wait_for_blocks(3);
        // Read the chain before the logs: signatures in a block are already logged, and new ones may follow meanwhile.
        let committed = self.committed(0);
        let (lines, journal) = (self.signatures(), journal(&self.shared()));
        assert_eq!(conflicts(&lines), [], "two blocks in one round, or two processes at one height");
        let known: BTreeSet<_> = lines.iter().map(|line| line.height).collect();
        let unknown: Vec<_> = committed.difference(&known).collect();
        assert!(unknown.is_empty(), "blocks have signatures at {unknown:?} that are in no log");
        assert_eq!(overlaps(&journal), Vec::<String>::new(), "{journal:#?}");
        let seen = watch.seen();
        assert_eq!(seen.together, [], "two processes had the key at once, in {} checks", seen.looks);
        let began = journal.iter().filter(|entry| entry.begins).count();
        assert!(began > 0 && seen.alone.len() == began, "{:?} of {began}", seen.alone);
        let writes = self.check_writes(0);
        println!(
            "{}: {} signatures at {} heights, {} of them in blocks; {began} processes had the key, one at a time in \
             {} checks; {writes} writes of the record",
            self.label,
            lines.len(),
            known.len(),
            committed.len(),
            seen.looks,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signatures_are_read_from_the_log_of_a_node() {
        let vote = |kind: &str, block: &str| {
            format!(
                "D[2026-11-26|19:00:00.123] signed and pushed vote module=consensus height=12 round=0 \
                 vote=\"Vote{{4:0A1B2C3D4E5F 12/01/SIGNED_MSG_TYPE_{}({kind}) {block} 56789ABCDEF0 000000000000 @ \
                 2026-11-26T19:00:00.123456789Z}}\"",
                kind.to_uppercase()
            )
        };
        let read = line(&vote("Prevote", "00AA00000000"), "a", 3).expect("a line");
        assert_eq!((read.height, read.round, read.kind.as_str(), read.epoch), (12, 1, "prevote", 3));
        assert_eq!((read.block.as_deref(), read.timestamp % 1_000_000_000), (Some("00AA00000000"), 123_456_789));
        let nil = line(&vote("Precommit", "000000000000"), "a", 3).expect("a line");
        assert_eq!((nil.kind.as_str(), nil.block), ("precommit", None));
        let proposal = "D[x] signed proposal module=consensus height=7 round=0 proposal=\"Proposal{7/0 (AB12:1:CD34, -1) \
                        56789ABCDEF0 @ 2026-11-26T19:00:00Z}\"";
        let read = line(proposal, "b", 1).expect("a line");
        assert_eq!((read.height, read.kind.as_str(), read.block.as_deref()), (7, "proposal", Some("AB12")));
        assert_eq!(line("I[x] received proposal Proposal{7/0 (AB12:1:CD34, -1) 5 @ x}", "b", 1), None);
    }

    #[test]
    fn journal_shows_two_processes_with_the_key_at_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let count = |text: &str| {
            fs::write(folder.path().join("journal"), text).expect("a journal");
            overlaps(&journal(folder.path())).len()
        };
        assert_eq!(count("start a 1 1 10.00\nstop a 1 9 12.50\nstart b 2 10 12.60\n"), 0);
        assert_eq!(count("start a 1 1 10.00\nstart b 2 10 12.60\n"), 0, "a killed process logs no end");
        assert_eq!(count("start a 1 1 10.00\nstart b 2 10 12.60\nstop a 1 9 12.70\n"), 1, "it ended later");
        assert_eq!(
            count("start a 1 1 10.00\nstop a 1 9 12.50\nstart b 2 9 12.60\n"),
            1,
            "its first height was already signed"
        );
    }
}
