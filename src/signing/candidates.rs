//! Which member signs next.

use std::sync::Arc;

use super::{Pod, Record};

/// A member with a pod.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Candidate {
    /// Its pod, which names it.
    pub pod: Arc<Pod>,
    /// How certain it is that it can sign, 0 being certain; or why it cannot.
    pub rank: Result<u8, String>,
}

impl Candidate {
    pub fn member(&self) -> &str {
        &self.pod.member
    }
}

/// Which member is to sign next.
#[derive(Clone, Debug, Default)]
pub struct Choice {
    /// The first of these that can sign.
    pub wanted: Vec<String>,
    /// Whether any other member may be taken, if none of them can.
    pub others: bool,
    /// Who signed last: preferred among equals, so that signing does not move without need.
    pub former: Option<String>,
}

impl Choice {
    /// The best of the candidates, which are in the order of preference; else why there is none.
    pub fn among<'c>(&self, candidates: &'c [Candidate]) -> Result<&'c Candidate, String> {
        let mut why = Vec::new();
        for name in &self.wanted {
            match candidates.iter().find(|candidate| candidate.member() == name) {
                Some(candidate) => match &candidate.rank {
                    Ok(_) => return Ok(candidate),
                    Err(problem) => why.push(format!("{name} cannot sign: {problem}")),
                },
                None => why.push(format!("there is no member {name} with a pod")),
            }
        }
        if !self.others {
            return Err(why.join("; "));
        }
        let fit = candidates.iter().filter_map(|candidate| Some((*candidate.rank.as_ref().ok()?, candidate)));
        let best = fit.min_by_key(|(rank, candidate)| (*rank, Some(candidate.member()) != self.former.as_deref()));
        best.map(|(_, candidate)| candidate).ok_or_else(|| {
            let problems = candidates.iter();
            let problems = problems.filter_map(|of| Some(format!("{}: {}", of.member(), of.rank.as_ref().err()?)));
            let why = problems.collect::<Vec<_>>().join("; ");
            if why.is_empty() { "no other member has a pod".into() } else { format!("no member can sign: {why}") }
        })
    }
}

/// Where a signer hands its files over with the key, and the last one did not: only the member that has them can continue.
pub fn require_signing_state(record: &Record, candidates: &mut [Candidate]) {
    let Some(last) = record.carried.as_deref().filter(|carried| carried.files.is_empty()) else { return };
    for candidate in candidates.iter_mut().filter(|one| one.pod.member != last.member && one.rank.is_ok()) {
        candidate.rank = Err(format!(
            "signing term {} ended without a seal or with too large a vote history, so the tower of {} was not handed \
             over: bring that member back, or begin a term with `mainstay adopt` and copy a tower there yourself",
            last.epoch.0, last.member
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Activation, Carried, Epoch, Height};

    fn candidate(member: &str, rank: Result<u8, &str>) -> Candidate {
        let pod = Pod { member: member.into(), uid: format!("uid-{member}"), node: "n".into() };
        Candidate { pod: Arc::new(pod), rank: rank.map_err(Into::into) }
    }

    fn taken(choice: &Choice, candidates: &[Candidate]) -> Result<String, String> {
        choice.among(candidates).map(|chosen| chosen.member().to_owned())
    }

    fn choice(wanted: &[&str], others: bool, former: Option<&str>) -> Choice {
        let wanted = wanted.iter().map(|name| (*name).to_owned()).collect();
        Choice { wanted, others, former: former.map(Into::into) }
    }

    #[test]
    fn known_health_is_preferred_then_the_former_signer() {
        let all = [candidate("a", Ok(1)), candidate("b", Ok(0)), candidate("c", Ok(0))];
        assert_eq!(taken(&choice(&[], true, None), &all).unwrap(), "b");
        assert_eq!(taken(&choice(&[], true, Some("c")), &all).unwrap(), "c");
        assert_eq!(taken(&choice(&[], true, Some("a")), &all).unwrap(), "b");
    }

    #[test]
    fn named_member_is_chosen_or_the_reason_given() {
        let all = [candidate("a", Err("it is catching up")), candidate("b", Ok(0))];
        let named = choice(&["a"], false, None);
        assert!(taken(&named, &all).unwrap_err().contains("a cannot sign: it is catching up"));
        assert_eq!(taken(&choice(&["a"], true, None), &all).unwrap(), "b");
        assert!(taken(&named, &all[1..]).unwrap_err().contains("no member a"));
        assert_eq!(taken(&choice(&[], true, None), &[]).unwrap_err(), "no other member has a pod");
    }

    #[test]
    fn tower_that_was_not_handed_over_keeps_signing_with_its_member() {
        let mut record = Record::adopted(Epoch(3), Activation(0), Height(1));
        let mut all = [candidate("a", Ok(0)), candidate("b", Ok(0))];
        require_signing_state(&record, &mut all);
        assert!(all.iter().all(|one| one.rank.is_ok()), "an operator has begun the term");
        let mut carried = Carried { epoch: Epoch(3), member: "b".into(), files: vec![("t".into(), vec![1])] };
        record.carried = Some(Arc::new(carried.clone()));
        require_signing_state(&record, &mut all);
        assert!(all.iter().all(|one| one.rank.is_ok()), "it was handed over");
        carried.files.clear();
        record.carried = Some(Arc::new(carried));
        require_signing_state(&record, &mut all);
        assert_eq!(taken(&choice(&[], true, None), &all).unwrap(), "b");
        assert!(all[0].rank.clone().unwrap_err().contains("the tower of b"));
    }
}
