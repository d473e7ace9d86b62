//! What one site remembers of the others. All times are milliseconds of its own monotonic clock: no clocks are compared.

use std::collections::BTreeMap;

use mainstay_resources::FailoverMember;

use super::{FailingSigner, OtherSites, REPORT_EVERY, SiteReport};
use crate::{
    Height, HolderPod, Observed, Phase, Pod, RecentCommits, Record, SEAL_WITHIN, Share, Term,
    candidates::Candidate,
    key_check::KeyCheck,
    orders::queue::{self, Wanted},
};

/// Longer than a change of the leader.
const SILENT_AFTER: u64 = 4 * REPORT_EVERY;
/// A report that is older has not come in time.
const LATE_AFTER: u64 = REPORT_EVERY + 2_000;
/// So many blocks show that the chain has not halted.
const BLOCKS: u64 = 2;

#[derive(Clone, Copy, Debug)]
pub struct OwnSite<'a> {
    pub name: &'a str,
    /// Those of all sites.
    pub members: &'a [FailoverMember],
    /// Whether its nodes show signatures of the current term.
    pub is_on_chain: Option<bool>,
    /// In the last hour.
    pub takeovers: usize,
}

#[derive(Clone, Debug)]
struct LastReport {
    version: String,
    changed_at: u64,
    report: SiteReport,
}

#[derive(Clone, Debug, Default)]
pub struct SiteWatch {
    reports: BTreeMap<String, LastReport>,
    read_at: u64,
    connected_since: Option<u64>,
    failing_since: Option<(Term, u64, Height)>,
    vacant_since: Option<(Term, u64)>,
}

impl SiteWatch {
    /// Takes all that the arbiter has: each with its site and its resourceVersion.
    pub fn note_reports(&mut self, reports: impl IntoIterator<Item = (String, String, SiteReport)>, now: u64) {
        // The others may not have reached the arbiter either.
        if self.connected_since.is_none() || now.saturating_sub(self.read_at) >= SILENT_AFTER {
            *self = Self { connected_since: Some(now), ..Self::default() };
        }
        let reports = reports.into_iter().map(|(site, version, report)| {
            let changed_at =
                self.reports.get(&site).filter(|last| last.version == version).map_or(now, |last| last.changed_at);
            (site, LastReport { version, changed_at, report })
        });
        (self.reports, self.read_at) = (reports.collect(), now);
    }

    /// Those that have reported once, and not for this long.
    pub fn list_silent_sites(&self, least: u64) -> impl Iterator<Item = &str> {
        self.reports
            .iter()
            .filter(move |(_, last)| self.read_at - last.changed_at >= least)
            .map(|(site, _)| site.as_str())
    }

    /// Whether another cluster reports under this name. Each would take the other's pods for replaced ones of its own.
    pub fn is_name_taken(&self, site: &str, group_uid: &str) -> bool {
        self.find_current(site).is_some_and(|report| report.group_uid != group_uid)
    }

    /// Whether the active signer is at another site, whose report has not come in time.
    pub fn is_late(&self, signer: &Pod, own: OwnSite<'_>) -> bool {
        self.find_site(signer, own).is_some_and(|site| {
            site != own.name
                && self.reports.get(site).is_none_or(|last| self.read_at - last.changed_at >= LATE_AFTER)
        })
    }

    /// How many other sites there are, if the nodes of each show the validators with this fingerprint.
    pub fn count_confirmations(&self, fingerprint: &str, own: OwnSite<'_>) -> Option<usize> {
        let others =
            own.members.iter().filter_map(|member| member.site.as_deref()).filter(|site| *site != own.name);
        let others: std::collections::BTreeSet<_> = others.collect();
        let confirms = |site: &&str| {
            self.find_current(site).is_some_and(|report| report.validators.as_deref() == Some(fingerprint))
        };
        others.iter().all(confirms).then_some(others.len())
    }

    fn find_current(&self, site: &str) -> Option<&SiteReport> {
        self.reports
            .get(site)
            .filter(|last| self.read_at - last.changed_at < SILENT_AFTER)
            .map(|last| &last.report)
    }

    fn list_others<'a>(&'a self, own: &'a str) -> impl Iterator<Item = (&'a str, &'a SiteReport)> {
        self.reports.iter().filter(move |(site, _)| *site != own).map(|(site, last)| (site.as_str(), &last.report))
    }

    /// Adds the other sites to what this one has observed itself.
    pub fn complete(&mut self, seen: &mut Observed, own: OwnSite<'_>) {
        let remote = own.members.iter().filter(|member| member.site.as_deref() != Some(own.name));
        seen.members.extend(remote.clone().map(|member| self.describe_member(member, own)));
        seen.members.sort_by_key(|one| own.members.iter().position(|member| member.name == one.member()));
        // Also from a silent site: that pod may still run.
        if let Some(why) = self
            .list_others(own.name)
            .find_map(|(site, report)| Some(format!("at site {site}, {}", report.key_elsewhere.as_ref()?)))
        {
            seen.key_in_pod.get_or_insert_with(|| why.clone());
            seen.key_elsewhere.get_or_insert(why);
        }
        let mut sites = OtherSites {
            members: remote.map(|member| member.name.clone()).collect(),
            connected_for: self.connected_since.map_or(0, |since| self.read_at - since),
            takeovers: own.takeovers,
            ..OtherSites::default()
        };
        if let Ok(Some(record)) = seen.record.clone() {
            match &record.phase {
                Phase::Active(holder) => {
                    let site = self.find_site(&holder.pod, own).map(str::to_owned);
                    if site.as_deref() != Some(own.name) {
                        // Only its own site can know that its pod is gone.
                        seen.holder = HolderPod::Running { waiting: String::new() };
                        let report = site.and_then(|site| self.find_current(&site));
                        // A person is at work there.
                        let (site_is_silent, is_stopped) =
                            (report.is_none(), report.is_some_and(|report| report.has_emergency_stop));
                        // Commits that lack the key, from a site whose report is late, need no further wait.
                        let is_lost = matches!(seen.commits, RecentCommits::Absent(absence) if absence.ends(record.ceiling, record.renewed_heights()))
                            && self.is_late(&holder.pod, own);
                        sites.failing_signer = self
                            .measure_failure(seen, &record, own)
                            .or(is_lost.then_some(0))
                            .filter(|_| !is_stopped)
                            .map(|lasted| FailingSigner { lasted, site_is_silent: site_is_silent || is_lost });
                    }
                }
                // A site whose node answers may know the voting power, and then no person is needed.
                Phase::Revoking { .. } if seen.share == Share::Unknown => {
                    seen.waited = seen.waited.saturating_sub(2 * SEAL_WITHIN);
                }
                Phase::Revoking { .. } => {}
                Phase::Fenced(_) => {
                    self.vacant_since
                        .take_if(|(term, _)| *term != record.term || seen.key_check != KeyCheck::Passed);
                    sites.vacant_for =
                        self.read_at - self.vacant_since.get_or_insert((record.term, self.read_at)).1;
                    sites.wanted = self.merge_orders(seen, &record, own.name);
                }
            }
        }
        seen.sites = Some(sites);
    }

    /// A report counts more than the spec, which may differ between sites while it is being changed.
    fn find_site<'a>(&'a self, pod: &Pod, own: OwnSite<'a>) -> Option<&'a str> {
        let reporting = self
            .list_others(own.name)
            .find(|(_, report)| report.members.iter().any(|member| member.pod_uid == pod.uid));
        reporting
            .map(|(site, _)| site)
            .or_else(|| own.members.iter().find(|member| member.name == pod.member)?.site.as_deref())
    }

    fn describe_member(&self, member: &FailoverMember, own: OwnSite<'_>) -> Candidate {
        let site = member.site.as_deref().unwrap_or_default();
        let reported =
            self.reports.get(site).and_then(|last| last.report.members.iter().find(|one| one.name == member.name));
        let rank = match (self.find_current(site), reported) {
            (None, _) => Err(format!("site {site} does not report")),
            (Some(report), _) if report.sites != super::report::list_sites(own.members) => {
                Err(format!("the group has other members at site {site}: apply the same one at all sites"))
            }
            (Some(report), Some(reported)) if report.has_emergency_stop && reported.rank.is_ok() => {
                Err(format!("site {site} has an emergency stop: give the order there"))
            }
            (_, None) => Err(format!("site {site} reports no pod of it")),
            (_, Some(reported)) => reported.rank.clone(),
        };
        let uid = reported.map_or_default(|reported| reported.pod_uid.clone());
        Candidate { pod: Pod { member: member.name.clone(), uid, node: String::new() }.into(), rank }
    }

    fn measure_failure(&mut self, seen: &Observed, record: &Record, own: OwnSite<'_>) -> Option<u64> {
        let head = seen.head?;
        // Unless commits renew its heights, a signer raises its ceiling when half of the window is left.
        let runs_out = record.renewed_heights() == 0 && head.plus(seen.window / 3) >= record.ceiling;
        let fails = own.is_on_chain == Some(false) || runs_out;
        let known = self.failing_since.filter(|(term, ..)| *term == record.term);
        self.failing_since = fails.then(|| known.unwrap_or((record.term, self.read_at, head)));
        let (_, since, first_head) = self.failing_since?;
        (head >= first_head.plus(BLOCKS)).then_some(self.read_at - since)
    }

    /// By the names of the sites, so that all choose the same member.
    fn merge_orders(&self, seen: &Observed, record: &Record, own: &str) -> Option<Wanted> {
        let reported = self.list_others(own).filter_map(|(site, report)| {
            let (epoch, wanted) = report.wanted.clone()?;
            (epoch == record.term.epoch).then_some((site, wanted))
        });
        let all: BTreeMap<_, _> =
            reported.chain(queue::wanted(&seen.orders, record.term.epoch).map(|wanted| (own, wanted))).collect();
        all.into_values()
            .reduce(|first, next| Wanted { named: [first.named, next.named].concat(), any: first.any || next.any })
    }
}
