//! Sites, an arbiter and a chain with a block every second. Operators and signers are the functions that production runs.

use std::{collections::BTreeMap, sync::Arc};

use fastrand::Rng;
use mainstay_resources::{FailoverMember, OrderOutcome};
use mainstay_signing::{
    Activation, Boot, Epoch, Height, HolderPod, Next, Observed, Phase, Pod, Record, Share,
    candidates::Candidate,
    decide,
    orders::{Kind, queue::Request},
    signing::{self, Act, Answer, Ask, Content, Disk, Event, Gate, Hrs, Limits, Me, Step},
    sites::{OwnSite, RecordPin, SiteReport, SiteWatch},
};

use super::{SITES, describe_members, rules::Rule};
use crate::{
    failover::randomized::{Cause, Ordered},
    seeds::RngExt,
};

pub const WINDOW: u64 = 60;
const MEMBERS: [&str; 3] = ["a", "b", "c"];

/// Of one site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// It forgets all but its orders.
    OperatorDown,
    OperatorCutOff,
    SignerCutOff,
    /// Its operator knows.
    NodeDown,
    /// Its operator does not know.
    VotesLost,
}

/// With compare-and-swap.
pub struct Arbiter {
    pub record: Record,
    version: u64,
    reports: BTreeMap<String, (u64, SiteReport)>,
}

pub struct Site {
    /// The indexes of the arbiters of its operator and its signer.
    pub arbiters: (usize, usize),
    pub name: &'static str,
    pub has_emergency_stop: bool,
    signer: Gate,
    pin: Option<RecordPin>,
    watch: SiteWatch,
    revoking_since: Option<(Epoch, u64)>,
    last_signer: Option<String>,
    orders: Vec<Request>,
    takeovers: Vec<u64>,
    /// Each with its end.
    faults: BTreeMap<Fault, u64>,
}

struct Write {
    arrives_at: u64,
    arbiter: usize,
    version: u64,
    record: Record,
}

pub struct World {
    pub rng: Rng,
    pub now: u64,
    pub sites: Vec<Site>,
    pub arbiters: [Arbiter; 2],
    pub without: Option<Rule>,
    pub share: Share,
    pub is_halted: bool,
    /// One in so many writes is late.
    pub late_writes: u64,
    pub conflicts: u64,
    pub missed_blocks: u64,
    head: u64,
    last_on_chain: u64,
    /// Who has signed at each height.
    owners: BTreeMap<u64, Boot>,
    members: Vec<FailoverMember>,
    writes: Vec<Write>,
}

fn start_signer(member: &str, disk: Disk, rng: &mut Rng) -> Gate {
    let pod = Arc::new(Pod { member: member.into(), uid: rng.u64(..).to_string(), node: String::new() });
    Gate::new(Me { pod, boot: Boot(rng.u128(..)) }, disk)
}

impl World {
    /// Member `a` has signed for a while.
    pub fn start(seed: u64, sites: usize) -> Self {
        let mut rng = Rng::with_seed(seed);
        let members = describe_members(MEMBERS.into_iter().take(sites));
        let sites = (0..sites)
            .map(|site| Site {
                arbiters: (0, 0),
                has_emergency_stop: false,
                name: SITES[site],
                signer: start_signer(MEMBERS[site], Disk::default(), &mut rng),
                pin: None,
                watch: SiteWatch::default(),
                revoking_since: None,
                last_signer: None,
                orders: Vec::new(),
                takeovers: Vec::new(),
                faults: BTreeMap::new(),
            })
            .collect();
        let arbiters = [0, 1].map(|index| Arbiter {
            record: Record::adopted(Epoch(0), Activation(index), Height(0)),
            version: 0,
            reports: BTreeMap::new(),
        });
        let mut world = Self {
            rng,
            now: 0,
            sites,
            arbiters,
            without: None,
            share: Share::Small,
            is_halted: false,
            late_writes: 0,
            conflicts: 0,
            missed_blocks: 0,
            head: 0,
            last_on_chain: 0,
            owners: BTreeMap::new(),
            members,
            writes: Vec::new(),
        };
        world.operate(0);
        world.deliver_writes();
        world.run(40 + seed % WINDOW);
        Self { missed_blocks: 0, ..world }
    }

    pub const fn count_failovers(&self) -> u64 {
        self.arbiters[0].record.term.epoch.0 - 1
    }

    pub fn find_holder(&self) -> Option<&str> {
        self.arbiters[0].record.holder().map(|holder| holder.pod.member.as_str())
    }

    pub fn begin(&mut self, site: usize, faults: &[Fault], seconds: u64) {
        self.sites[site].faults.extend(faults.iter().map(|fault| (*fault, self.now + seconds)));
    }

    pub fn replace_pod(&mut self, site: usize) {
        let Gate { me, disk, .. } = self.sites[site].signer.clone();
        self.sites[site].signer = start_signer(&me.pod.member, disk, &mut self.rng);
    }

    /// As after the manifests and values of the first site were applied to this one.
    pub fn copy_first_site(&mut self, site: usize) {
        (self.sites[site].name, self.sites[site].signer) =
            (SITES[0], start_signer(MEMBERS[0], Disk::default(), &mut self.rng));
    }

    pub fn order(&mut self, site: usize, to: Option<usize>) {
        let (kind, epoch) = (
            Kind::Switch(to.map(|to| MEMBERS[to].into())),
            self.arbiters[self.sites[site].arbiters.0].record.term.epoch,
        );
        self.sites[site].orders.push(Ordered::new(self.rng.u64(..), "user", kind, epoch, Cause::Ordered).request);
    }

    pub fn run(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now += 1;
            let first = self.rng.usize(..self.sites.len());
            for site in (first..self.sites.len()).chain(0..first) {
                self.operate(site);
                self.follow_record(site);
                self.vote(site);
            }
            self.deliver_writes();
            if !self.is_halted {
                self.head += 1;
                self.missed_blocks += u64::from(self.last_on_chain < self.head);
            }
        }
    }

    fn has(&self, site: usize, fault: Fault) -> bool {
        self.sites[site].faults.get(&fault).is_some_and(|end| self.now < *end)
    }

    fn write(&mut self, arbiter: usize, record: Record) {
        let arrives_at = self.now + if self.rng.one_in(self.late_writes) { self.rng.u64(..60) } else { 0 };
        self.writes.push(Write { arrives_at, arbiter, version: self.arbiters[arbiter].version, record });
    }

    fn deliver_writes(&mut self) {
        for write in self.writes.extract_if(.., |write| write.arrives_at <= self.now) {
            let arbiter = &mut self.arbiters[write.arbiter];
            if arbiter.version == write.version {
                (arbiter.record, arbiter.version) = (write.record, write.version + 1);
            }
        }
    }

    const fn limits(&self) -> Limits {
        Limits { window: WINDOW, jump: u64::MAX / 2, reach: Height(self.head + WINDOW) }
    }

    fn follow_record(&mut self, index: usize) {
        if self.has(index, Fault::SignerCutOff) {
            return;
        }
        let (asked, limits) =
            (Height(if self.has(index, Fault::NodeDown) { 0 } else { self.head + 1 }), self.limits());
        let site = &mut self.sites[index];
        let (arbiter, known) =
            (site.arbiters.1, site.pin.as_ref().filter(|_| self.without != Some(Rule::OneRecord)));
        let record = self.arbiters[arbiter].record.clone();
        let Some(pin) = RecordPin::follow(known, &arbiter.to_string(), &record) else { return };
        let (signer, acts) = signing::step(&site.signer, &Event::Seen { record, asked }, &limits);
        (site.signer, site.pin) = (signer, Some(pin));
        for act in acts {
            if let Act::Put(record) = act {
                self.write(arbiter, record);
            }
        }
    }

    /// A node also asks for the blocks that it has missed.
    fn vote(&mut self, site: usize) {
        if self.has(site, Fault::NodeDown) {
            return;
        }
        for height in [self.head.saturating_sub(self.rng.u64(..WINDOW)), self.head + 1] {
            let ask = Ask {
                at: Hrs { height: Height(height), round: 0, step: Step::Precommit },
                content: Content { what: [0; 32], when: 0 },
            };
            let (signer, Answer::Sign) =
                signing::decide(&self.sites[site].signer, &signing::Request::Sign(ask), &self.limits())
            else {
                continue;
            };
            self.conflicts += u64::from(*self.owners.entry(height).or_insert(signer.me.boot) != signer.me.boot);
            self.sites[site].signer = signer;
            if height > self.head && !self.has(site, Fault::VotesLost) {
                self.last_on_chain = height;
            }
        }
    }

    fn observe_own_site(&mut self, index: usize, record: &Record) -> Observed {
        let has_node = !self.has(index, Fault::NodeDown);
        let rank = if has_node && !self.has(index, Fault::SignerCutOff) { Ok(0) } else { Err(String::new()) };
        let (site, epoch) = (&mut self.sites[index], record.term.epoch);
        let pod = Arc::clone(&site.signer.me.pod);
        let known = site.revoking_since.filter(|(known, _)| *known == epoch);
        site.revoking_since =
            matches!(record.phase, Phase::Revoking { .. }).then(|| known.unwrap_or((epoch, self.now)));
        site.last_signer = record.holder().map(|holder| holder.pod.member.clone()).or(site.last_signer.take());
        Observed {
            record: Ok(Some(record.clone())),
            orders: site.orders.clone(),
            holder: match record.holder() {
                Some(holder) if holder.pod == pod => HolderPod::Running { waiting: String::new() },
                Some(holder) if holder.pod.member == pod.member => HolderPod::Replaced,
                _ => HolderPod::Gone,
            },
            members: vec![Candidate { pod, rank }],
            automatic: !site.has_emergency_stop,
            last_signer: site.last_signer.clone(),
            head: has_node.then_some(Height(self.head)),
            window: WINDOW,
            share: if has_node { self.share } else { Share::Unknown },
            waited: site.revoking_since.map_or(0, |(_, since)| (self.now - since) * 1_000),
            activation: Activation(self.rng.u128(..)),
            ..Observed::default()
        }
    }

    fn operate(&mut self, index: usize) {
        if self.has(index, Fault::OperatorDown) {
            (self.sites[index].watch, self.sites[index].revoking_since) = Default::default();
        }
        if self.has(index, Fault::OperatorDown) || self.has(index, Fault::OperatorCutOff) {
            return;
        }
        let (arbiter, group_uid) = (self.sites[index].arbiters.0, index.to_string());
        let record = self.arbiters[arbiter].record.clone();
        let mut seen = self.observe_own_site(index, &record);
        let (site, reports) = (&mut self.sites[index], &mut self.arbiters[arbiter].reports);
        site.watch.note_reports(
            reports.iter().map(|(site, (at, report))| (site.clone(), at.to_string(), report.clone())),
            self.now * 1_000,
        );
        if site.watch.is_name_taken(site.name, &group_uid) && self.without != Some(Rule::OneClusterPerName) {
            return;
        }
        let (report, own_view) = (
            SiteReport {
                has_emergency_stop: site.has_emergency_stop,
                ..SiteReport::new(&group_uid, &self.members, &seen)
            },
            self.without.map(|rule| (rule, seen.clone())),
        );
        site.takeovers.retain(|at| self.now - at < 3_600);
        let is_on_chain = Some(self.head < self.last_on_chain.max(record.floor.0) + 6);
        site.watch.complete(
            &mut seen,
            OwnSite { name: site.name, members: &self.members, is_on_chain, takeovers: site.takeovers.len() },
        );
        if let Some((rule, own_view)) = own_view {
            rule.remove(&mut seen, &own_view, &site.watch);
        }
        let decision = decide(&seen);
        let report = report.with_orders(&seen, &decision);
        if reports.get(site.name).is_none_or(|(at, last)| *last != report || self.now >= at + 5) {
            reports.insert(site.name.into(), (self.now, report));
        }
        site.orders.retain_mut(|order| {
            let Some(answer) = decision.answers.iter().find(|answer| answer.order == order.uid) else {
                return true;
            };
            order.status.insert(answer.status.clone()).outcome == Some(OrderOutcome::Accepted)
        });
        match decision.next {
            Next::Write(next) => self.write(arbiter, next),
            Next::TakeOver(_) => {
                site.takeovers.push(self.now);
                self.order(index, None);
            }
            _ => {}
        }
    }
}
