//! This cluster as one site of a group. It has its own copy of the group and its own orders, so that its status, its alerts
//! and its users need no arbiter. Only the signing record and the reports are there.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::future::try_join_all;
use kube::{Client, ResourceExt};
use mainstay_core::{
    facts::Stop,
    pod::PodView,
    signal::{Mono, Server},
};
use mainstay_net::Transport;
use mainstay_resources::{FailoverGroup, SigningOrder};
use mainstay_signing::{
    Decision, Height, Observed, Phase,
    sites::{OwnSite, REPORT_EVERY, SiteReport, SiteWatch},
    status::{State, Status},
};

use super::{
    Controller, absence,
    memory::Watched,
    observe::{self, Observation},
    signer_metrics::SignerMetrics,
};
use crate::{
    cluster::{
        self, Failed,
        clients::{Clients, ConnectError, MonoClock},
        signing::{Identity, read_identity},
        sites,
    },
    controller::context::Context,
};

/// The arbiter is not watched (milliseconds).
pub const READ_EVERY: u64 = 1_000;

pub struct Site {
    pub name: String,
    pub arbiter: Client,
}

#[derive(Clone, Debug, Default)]
pub struct SiteMemory {
    pub watch: SiteWatch,
    /// Its reason, for ten minutes.
    pub recent_takeover: Option<String>,
    reported: Option<(SiteReport, Mono)>,
    /// Why signers could not take over, by the uids of their pods.
    unfit_signers: BTreeMap<String, &'static str>,
    signers_asked: Option<Mono>,
    /// What becomes of signing without the arbiter, by the record that was read last.
    without_arbiter: Option<String>,
}

/// Why this cluster cannot be a site of the group.
pub fn find_mismatch(of: &Controller, group: &FailoverGroup) -> Option<String> {
    let Some(Site { name, .. }) = &of.site else {
        return Some("its members have sites, and Mainstay has no arbiter: set failover.site and failover.arbiter in its chart".into());
    };
    if group.spec.members.iter().all(|member| member.site.as_ref() != Some(name)) {
        return Some(format!(
            "no member is at this site, {name}: correct their sites, or failover.site in the chart"
        ));
    }
    let (identity, identities) = (&group.spec.identity, &of.ctx.stores.failover.as_ref()?.identities);
    if !identities.is_ready() {
        return Some(
            "the SigningIdentities of this cluster have not been listed yet: if this lasts, check the API server"
                .into(),
        );
    }
    (identities.get("", identity).is_some() || identities.unreadable("", identity).is_some()).then(|| {
        format!("this cluster has a SigningIdentity {identity} of its own, and two records of one key would sign twice: see docs/failover/regions.md#move-a-group")
    })
}

impl Site {
    pub fn connect(
        name: String,
        arbiter: kube::Config,
        transport: &Transport,
        clock: &MonoClock,
    ) -> Result<Self, ConnectError> {
        Ok(Self { name, arbiter: Clients::connect(arbiter, transport, clock)?.actuator })
    }

    /// Reads the identity, and after it the reports.
    pub(super) async fn read(
        &self,
        ctx: &Context,
        group: &FailoverGroup,
        memory: &mut SiteMemory,
    ) -> Result<Identity, Status> {
        let unreachable = |error: Failed| {
            let end = memory.without_arbiter.as_deref().unwrap_or("signing may stop");
            Status::new(
                State::ArbiterUnreachable,
                format!(
                    "site {} cannot use the arbiter ({error}). Unless the active signer or another site reaches it, no member can take over, and {end}",
                    self.name
                ),
            )
        };
        let identity = read_identity(&self.arbiter, &group.spec.identity).await.map_err(unreachable)?;
        let names: BTreeSet<_> = group.spec.members.iter().filter_map(|member| member.site.clone()).collect();
        let reads = names.iter().map(|site| sites::read_report(&self.arbiter, group, site));
        let reports = try_join_all(reads).await.map_err(unreachable)?;
        let reports = names
            .into_iter()
            .zip(reports)
            .filter_map(|(site, read)| read.map(|(version, report)| (site, version, report)));
        memory.watch.note_reports(reports, ctx.clock.mono().0);
        memory.without_arbiter =
            identity.as_ref().and_then(Identity::readable).map(|record| match record.renewed_heights() {
                0 => format!("signing stops after height {}", record.ceiling.0),
                heights => format!("signing stops once {} blocks in a row are missed", heights - 1),
            });
        if memory.watch.is_name_taken(&self.name, &group.uid().unwrap_or_default()) {
            return Err(Status::new(
                State::Invalid,
                format!(
                    "another cluster reports as site {}: give each its own failover.site. If this group was just created again, wait 20 s",
                    self.name
                ),
            ));
        }
        identity.ok_or_else(|| {
            Status::new(
                State::Invalid,
                format!(
                    "the arbiter has no SigningIdentity {}: an administrator has to create it there",
                    group.spec.identity
                ),
            )
        })
    }

    /// Adds the other sites to the facts, and returns what this one has to report.
    pub(super) async fn complete(
        &self,
        ctx: &Context,
        group: &FailoverGroup,
        pods: &[(String, PodView)],
        facts: &mut Observed,
        memory: &mut Watched,
    ) -> Result<SiteReport, Failed> {
        memory.sites.ask_signers(ctx, pods).await;
        for member in &mut facts.members {
            if let Some(why) = memory.sites.unfit_signers.get(&member.pod.uid) {
                member.rank = Err((*why).into());
            }
        }
        let mut report = SiteReport::new(&group.uid().unwrap_or_default(), &group.spec.members, facts);
        report.has_emergency_stop =
            cluster::read_stop(&ctx.clients.actuator, &ctx.installation.stop).await? != Stop::Go;

        facts.automatic = group.spec.automatic && !report.has_emergency_stop;
        facts.head = observe::find_polled_head(ctx, group).map(Height);
        // A new order does not wait for nodes.
        if facts.head.is_none() && facts.orders.iter().all(|order| order.status.is_some()) {
            facts.head = observe::read_head(ctx, pods).await;
        }
        let list_since = |span: u64| {
            list_takeovers(ctx, group).filter(move |order| {
                order
                    .creation_timestamp()
                    .is_some_and(|at| ctx.now().server.since(Server(at.0.as_millisecond())) < span)
            })
        };
        let (takeovers, newest) =
            (list_since(3_600_000).count(), list_since(600_000).max_by_key(|order| order.spec.epoch));
        memory.sites.recent_takeover = newest.and_then(|order| Some(order.spec.failover.as_ref()?.reason.clone()));
        let own = OwnSite {
            name: &self.name,
            members: &group.spec.members,
            is_on_chain: memory.signatures.are_on_chain,
            takeovers,
        };
        report.validators = memory.renewal.fingerprint();
        let confirmations =
            report.validators.as_ref().and_then(|of| memory.sites.watch.count_confirmations(of, own));
        facts.renewal = memory.renewal.find_offer(confirmations);
        if let Ok(Some(record)) = &facts.record
            && let Phase::Active(holder) = &record.phase
        {
            if record.needs_absence() && memory.sites.watch.is_late(&holder.pod, own) {
                facts.commits = absence::read(ctx, group, pods, record, &mut memory.absence).await;
            } else {
                memory.absence = None;
            }
        }
        memory.sites.watch.complete(facts, own);
        if facts.sites.as_ref().is_some_and(|sites| sites.failing_signer.is_some()) {
            // A key without voting power signs at no site.
            facts.share = observe::read_share(ctx, &group.spec.identity, pods, 1).await;
        }
        Ok(report)
    }

    pub(super) async fn report(
        &self,
        ctx: &Context,
        group: &FailoverGroup,
        seen: &Observation,
        decision: &Decision,
        memory: &mut SiteMemory,
    ) -> Result<(), Failed> {
        let Some(report) = seen.report.clone() else { return Ok(()) };
        let (report, now) = (report.with_orders(&seen.facts, decision), ctx.now());
        if memory.reported.as_ref().is_none_or(|(last, at)| *last != report || now.mono.since(*at) >= REPORT_EVERY)
        {
            sites::write_report(&self.arbiter, group, &self.name, &report, now.wall.timestamp()).await?;
            memory.reported = Some((report, now.mono));
        }
        Ok(())
    }
}

impl SiteMemory {
    /// A signer has its own token and its own way to the arbiter, and a standby's failure would otherwise show only when it is needed.
    async fn ask_signers(&mut self, ctx: &Context, pods: &[(String, PodView)]) {
        if self.signers_asked.is_some_and(|at| ctx.clock.mono().since(at) < REPORT_EVERY) {
            return;
        }
        let before = std::mem::take(&mut self.unfit_signers);
        for (_, pod) in pods {
            let why = match SignerMetrics::read(ctx, pod).await {
                Some(metrics) if metrics.lacks_the_record() == Some(true) => {
                    "its signer cannot use the record at the arbiter: see its log"
                }
                Some(metrics) if metrics.has_wrong_account() == Some(true) => {
                    "its signer has the token of another account: see its log"
                }
                Some(metrics) if metrics.needs_a_person() == Some(true) => "its signer is locked out: see its log",
                // A missing answer does not end what it has said.
                None if before.contains_key(&pod.uid) => before[&pod.uid],
                _ => continue,
            };
            self.unfit_signers.insert(pod.uid.clone(), why);
        }
        self.signers_asked = Some(ctx.clock.mono());
    }
}

fn list_takeovers(ctx: &Context, group: &FailoverGroup) -> impl Iterator<Item = Arc<SigningOrder>> {
    let orders = ctx.stores.failover.iter().flat_map(|stores| stores.orders.list());
    orders.filter(|order| {
        order.owner_references().iter().any(|owner| Some(&owner.uid) == group.metadata.uid.as_ref())
    })
}

/// Until the cache has the order, a second one gets the same name and is not created.
pub async fn take_over(
    ctx: &Context,
    group: &FailoverGroup,
    seen: &Observation,
    reason: String,
) -> Result<(), Failed> {
    let epoch = seen.record().and_then(|record| i64::try_from(record.term.epoch.0).ok()).unwrap_or_default();
    let attempt = list_takeovers(ctx, group).filter(|order| order.spec.epoch == epoch).count() + 1;
    let name = format!("{}-takeover-{epoch}-{attempt}", group.name_any());
    tracing::warn!(order = name, reason, "taking over from another site");
    sites::order_takeover(&ctx.clients.actuator, group, &name, epoch, reason).await
}
