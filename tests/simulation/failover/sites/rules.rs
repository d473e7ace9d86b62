//! Each rule of failover across sites, with a case that goes wrong without it.

use mainstay_signing::{
    Epoch, Height, Observed, Phase, Share,
    orders::queue,
    sites::{FailingSigner, SiteWatch},
};

use super::{
    CUT_OFF, LOST,
    world::{Fault, World},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    OneRecord,
    OneClusterPerName,
    RemotePodIsNeverGone,
    SilenceIsNoFault,
    HaltIsNoFault,
    WaitAfterAnOutage,
    OwnSiteGoesFirst,
    FewTakeovers,
    BelowAThird,
    OrdersAreShared,
    TurnEnds,
}

impl Rule {
    /// Changes the facts so that the decision is that of an operator without this rule.
    pub fn remove(self, seen: &mut Observed, own_view: &Observed, watch: &SiteWatch) {
        let (Some(sites), Ok(Some(record))) = (&mut seen.sites, &seen.record) else { return };
        let lost = Some(FailingSigner { lasted: 0, site_is_silent: true });
        match self {
            Self::RemotePodIsNeverGone => seen.holder = own_view.holder.clone(),
            Self::SilenceIsNoFault if watch.list_silent_sites(20_000).next().is_some() => {
                sites.failing_signer = lost;
            }
            Self::HaltIsNoFault if seen.head >= Some(Height(record.ceiling.0.saturating_sub(seen.window / 3))) => {
                sites.failing_signer = lost;
            }
            Self::WaitAfterAnOutage => sites.connected_for = u64::MAX,
            Self::OwnSiteGoesFirst => sites.failing_signer = sites.failing_signer.and(lost),
            Self::FewTakeovers => sites.takeovers = 0,
            Self::BelowAThird if matches!(record.phase, Phase::Active(_)) => seen.share = Share::Small,
            Self::OrdersAreShared => sites.wanted = queue::wanted(&seen.orders, record.term.epoch),
            Self::TurnEnds => sites.vacant_for = 0,
            _ => {}
        }
    }
}

fn assert_needed(rule: Rule, goes_well: impl Fn(&mut World) -> bool) {
    let count_failures = |without| {
        (0..20)
            .filter(|seed| {
                let mut world = World::start(*seed, 2);
                world.without = without;
                !goes_well(&mut world)
            })
            .count()
    };
    assert_eq!(count_failures(None), 0, "with {rule:?}");
    assert_ne!(count_failures(Some(rule)), 0, "without {rule:?}");
}

fn keeps_its_signer(world: &mut World) -> bool {
    world.run(200);
    world.count_failovers() == 0 && matches!(world.arbiters[0].record.phase, Phase::Active(_))
}

#[test]
fn site_that_is_led_to_another_record_does_not_sign_twice() {
    assert_needed(Rule::OneRecord, |world| {
        // An older one would be taken for a restored backup.
        world.arbiters[1].record.term.epoch = Epoch(9);
        world.sites[1].arbiters = (1, 1);
        world.run(60);
        world.conflicts == 0
    });
}

#[test]
fn two_clusters_with_one_name_begin_no_terms() {
    assert_needed(Rule::OneClusterPerName, |world| {
        world.copy_first_site(1);
        keeps_its_signer(world)
    });
}

#[test]
fn healthy_sites_begin_no_terms() {
    assert_needed(Rule::RemotePodIsNeverGone, keeps_its_signer);
}

#[test]
fn signer_stays_without_its_operator() {
    assert_needed(Rule::SilenceIsNoFault, |world| {
        world.begin(0, &[Fault::OperatorDown], 200);
        keeps_its_signer(world)
    });
}

#[test]
fn signer_stays_during_a_halt() {
    assert_needed(Rule::HaltIsNoFault, |world| {
        world.begin(0, &CUT_OFF, 300);
        while world.arbiters[0].record.ceiling.0 > world.now + 20 {
            world.run(1);
        }
        world.is_halted = true;
        keeps_its_signer(world)
    });
}

#[test]
fn signer_stays_if_it_reaches_the_arbiter_a_little_later() {
    assert_needed(Rule::WaitAfterAnOutage, |world| {
        world.begin(0, &CUT_OFF, 125);
        world.begin(1, &CUT_OFF, 100);
        keeps_its_signer(world)
    });
}

#[test]
fn signer_stays_after_a_pause() {
    assert_needed(Rule::OwnSiteGoesFirst, |world| {
        world.begin(0, &[Fault::VotesLost], 20);
        keeps_its_signer(world)
    });
}

#[test]
fn key_that_signs_at_no_site_moves_six_times_an_hour() {
    assert_needed(Rule::FewTakeovers, |world| {
        for site in [0, 1] {
            world.begin(site, &[Fault::VotesLost], 900);
        }
        world.run(900);
        world.count_failovers() == 6
    });
}

#[test]
fn key_with_a_third_of_the_power_is_not_revoked() {
    assert_needed(Rule::BelowAThird, |world| {
        world.share = Share::Third;
        world.begin(0, &LOST, 300);
        keeps_its_signer(world)
    });
}

#[test]
fn order_at_either_site_moves_the_key_within_seconds() {
    assert_needed(Rule::OrdersAreShared, |world| {
        let site = world.rng.usize(..2);
        world.order(site, Some(1));
        world.run(60);
        world.find_holder() == Some("b") && world.missed_blocks < 10
    });
}

#[test]
fn signing_resumes_if_the_chosen_site_is_lost() {
    assert_needed(Rule::TurnEnds, |world| {
        world.order(0, Some(1));
        world.begin(1, &LOST, 300);
        world.run(100);
        world.missed_blocks < 30
    });
}
