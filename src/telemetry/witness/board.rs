//! PURE. The statements of the listed parties, and what a majority of them says. Times are Unix seconds.

use std::{collections::BTreeMap, fmt};

use mainstay_resources::{WitnessParty, Witnesses};

use super::{CHAIN, Claim, Signed, Statement};

/// No statement counts for longer, whatever it says.
const LONGEST: i64 = 120;
/// How far the clock of a witness may be ahead.
const AHEAD: i64 = 30;
/// A party has no vote for so long after a contradiction.
const EXCLUDED: i64 = 86_400;
/// Statements of a key about a subject that are kept to be compared with the copies of other parties.
const KEPT: usize = 12;
const MOST_LINES: usize = 600;
const LONGEST_LINE: usize = 1_024;

#[derive(Clone, Debug)]
pub struct Board {
    chain_id: String,
    listed: Witnesses,
    /// By key, subject and time.
    statements: BTreeMap<(String, String), BTreeMap<i64, (Statement, Signed)>>,
    /// By key: one of the statements, and both as the proof.
    contradictions: BTreeMap<String, (Statement, [Signed; 2])>,
}

/// The votes on one subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tally {
    pub subject: String,
    pub up: Vec<String>,
    pub down: Vec<String>,
    pub listed: usize,
}

impl Board {
    pub fn new(chain_id: &str, listed: &Witnesses) -> Self {
        Self {
            chain_id: chain_id.into(),
            listed: listed.clone(),
            statements: BTreeMap::new(),
            contradictions: BTreeMap::new(),
        }
    }

    pub const fn listed(&self) -> &Witnesses {
        &self.listed
    }

    pub fn party(&self, key: &str) -> Option<&WitnessParty> {
        self.listed.parties.iter().find(|party| party.keys.iter().any(|own| own.eq_ignore_ascii_case(key)))
    }

    fn subjects(&self) -> impl Iterator<Item = &str> {
        [CHAIN].into_iter().chain(self.listed.endpoints.iter().chain(&self.listed.heartbeats).map(String::as_str))
    }

    /// Takes the valid lines of a file. Only their signatures say whose they are.
    pub fn read(&mut self, file: &str, now: i64) {
        self.contradictions.retain(|_, (statement, _)| now - statement.time <= EXCLUDED);
        for line in
            file.trim_start_matches('\u{feff}').lines().take(MOST_LINES).filter(|line| line.len() <= LONGEST_LINE)
        {
            if let Ok(signed) = serde_json::from_str::<Signed>(line)
                && let Ok(statement) = serde_json::from_str(&signed.statement)
            {
                self.take(statement, signed, now);
            }
        }
        for kept in self.statements.values_mut() {
            while kept.len() > KEPT {
                kept.pop_first();
            }
        }
    }

    fn take(&mut self, statement: Statement, signed: Signed, now: i64) {
        let wanted = statement.chain_id == self.chain_id
            && (now - EXCLUDED..=now + AHEAD).contains(&statement.time)
            && self.party(&signed.key).is_some()
            && self.subjects().any(|subject| subject == statement.subject);
        if !wanted {
            return;
        }
        let key = signed.key.to_uppercase();
        let kept = self.statements.entry((key.clone(), statement.subject.clone())).or_default();
        match kept.get(&statement.time) {
            Some((known, _)) if *known == statement => {}
            _ if !signed.is_authentic() => {}
            // An older proof must not shorten the exclusion.
            Some(_) if self.contradictions.get(&key).is_some_and(|(known, _)| known.time >= statement.time) => {}
            Some((_, known)) => drop(self.contradictions.insert(key, (statement, [known.clone(), signed]))),
            None => drop(kept.insert(statement.time, (statement, signed))),
        }
    }

    /// The file of a witness. It has the statements of the others too, to detect a party that serves different
    /// statements to different readers.
    pub fn file(&self, now: i64) -> String {
        let newest = self.statements.values().filter_map(|kept| kept.values().next_back());
        let valid = newest.filter(|(statement, _)| is_valid(statement, now)).map(|(_, signed)| signed);
        valid.chain(self.contradictions.values().flat_map(|(_, proof)| proof)).map(Signed::line).collect()
    }

    fn claim(&self, party: &WitnessParty, subject: &str, now: i64) -> Option<Claim> {
        let keys = || party.keys.iter().map(|key| key.to_uppercase());
        let newest =
            keys().filter_map(|key| self.statements.get(&(key, subject.to_owned()))?.values().next_back());
        let (statement, _) = newest.max_by_key(|(statement, _)| statement.time)?;
        (is_valid(statement, now) && keys().all(|key| !self.contradictions.contains_key(&key)))
            .then_some(statement.claim)
    }

    pub fn tallies(&self, now: i64) -> Vec<Tally> {
        let parties = &self.listed.parties;
        let tally = |subject: &str| {
            let [up, down] = [Claim::Up, Claim::Down].map(|claim| {
                parties
                    .iter()
                    .filter(|party| self.claim(party, subject, now) == Some(claim))
                    .map(|party| party.name.clone())
                    .collect()
            });
            Tally { subject: subject.to_owned(), up, down, listed: parties.len() }
        };
        self.subjects().map(tally).collect()
    }

    /// The parties without any statement that counts.
    pub fn absent(&self, now: i64) -> Vec<&str> {
        let is_absent =
            |party: &&WitnessParty| self.subjects().all(|subject| self.claim(party, subject, now).is_none());
        self.listed.parties.iter().filter(is_absent).map(|party| party.name.as_str()).collect()
    }

    /// The absent parties, if the others are too few for any quorum.
    pub fn missing_for_quorum(&self, now: i64) -> Option<Vec<&str>> {
        Some(self.absent(now)).filter(|absent| 2 * absent.len() >= self.listed.parties.len())
    }

    pub fn contradictions(&self) -> Vec<String> {
        let parties = self.contradictions.keys().filter_map(|key| self.party(key));
        parties
            .map(|party| format!("{} signed contradicting statements, and has no vote for a day", party.name))
            .collect()
    }
}

fn is_valid(statement: &Statement, now: i64) -> bool {
    now <= statement.valid_until.min(statement.time + LONGEST)
}

impl Tally {
    /// Of all listed parties: otherwise a few could decide by silencing the others.
    pub fn majority(&self) -> Option<Claim> {
        let sides = [(Claim::Up, &self.up), (Claim::Down, &self.down)];
        sides
            .into_iter()
            .find(|(_, side)| self.listed >= 3 && 2 * side.len() > self.listed)
            .map(|(claim, _)| claim)
    }

    /// Whether a witness with this observation of its own alerts its party. Without a majority it trusts itself.
    pub fn alerts(&self, own: Option<Claim>) -> bool {
        self.majority().or(own) == Some(Claim::Down)
    }

    /// The title of the alert about an outage of the subject.
    pub fn outage(&self) -> String {
        let (subject, _, down) = self.words();
        format!("{subject} {down}")
    }

    /// The text of that alert. Without a quorum for the outage, it is this witness's own observation.
    pub fn describe_outage(&self) -> String {
        if self.down.len() > self.up.len() {
            return self.to_string();
        }
        format!("{} according to this witness, and no quorum says otherwise; {self}", self.outage())
    }

    fn words(&self) -> (&str, &'static str, &'static str) {
        match self.subject.as_str() {
            CHAIN => ("the chain", "makes blocks", "has halted"),
            address => (address, "answers", "is down"),
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, up, down) = self.words();
        let (claim, side, others) = if self.down.len() > self.up.len() {
            (down, &self.down, &self.up)
        } else {
            (up, &self.up, &self.down)
        };
        if side.is_empty() {
            return write!(f, "no party reports on {subject}");
        }
        write!(
            f,
            "{subject} {claim} according to {} of {} parties ({})",
            side.len(),
            self.listed,
            side.join(", ")
        )?;
        if !others.is_empty() {
            write!(f, " against {}", others.join(", "))?;
        }
        if self.majority().is_none() { f.write_str(", which is no quorum") } else { Ok(()) }
    }
}
