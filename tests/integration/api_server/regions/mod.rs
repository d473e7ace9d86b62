//! Failover across sites with real API servers, operators, signers and `CometBFT`, 100 ms apart and with a block a second.

mod chain;
mod cluster;
mod network;
mod setup;
mod site;

use std::{fs, path::PathBuf};

use mainstay_test_support::{
    requests::{JSON, MERGE, condition, create, delete_by_force, get, patch, path_of, send, wait_for_object},
    wait::until,
};
use serde_json::{Value, json};
use setup::{Regions, WINDOW};

use super::fixtures::control_plane::connect;

async fn start_signing(released_signer: Option<PathBuf>) -> Regions {
    let regions = Regions::start(&["arbiter"], released_signer).await;
    regions.wait_until_fit().await;
    regions.order(0, "init val --assert new").await;
    regions.wait_until_healthy().await;
    regions
}

/// `case` gets the sites of the active signer and of the standby. It may cost `most` blocks.
async fn check(regions: &mut Regions, name: &str, most: u64, case: impl AsyncFnOnce(&mut Regions, usize, usize)) {
    let ((active, standby), since) = (regions.find_roles().await, regions.chain.read_head().await);
    regions.forget_notices();
    case(regions, active, standby).await;
    regions.wait_until_healthy().await;
    regions.wait_for_signatures(regions.find_roles().await.0, 3).await;
    let misses = regions.chain.count_misses(since).await;
    println!("{name}: {misses} blocks missed");
    assert_eq!(regions.count_shared_heights(), 0, "{name}");
    assert!(misses <= most, "{name}: {misses} blocks missed");
}

/// Until only commits keep the key signing.
async fn wait_for_renewal(regions: &Regions) {
    regions
        .wait_for_status(0, "commits renew its heights", |group| {
            group["status"]["arbiter"]["record"]["renewal"].is_object()
        })
        .await;
    while regions.read_record().await["ceiling"].as_u64() > Some(regions.chain.read_head().await) {
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    }
}

async fn fail_over_and_back(regions: &mut Regions) {
    for name in ["ordered", "ordered back"] {
        check(regions, name, 10, async |regions, _, standby| {
            regions.order(0, "failover val").await;
            regions.wait_for_signatures(standby, 3).await;
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `make suite NAME=regions`"]
async fn other_site_signs_when_one_fails() {
    let regions = &mut start_signing(None).await;
    for site in &regions.sites {
        let (_, status) = site.cluster.command("status").await;
        assert!(status.contains("a at east: ") && status.contains("b at west: "), "{status}");
    }
    wait_for_renewal(regions).await;
    fail_over_and_back(regions).await;
    check(regions, "both sites order at once", 10, async |regions, _, _| {
        let term = regions.read_record().await["epoch"].as_u64().unwrap();
        let (east, west) = tokio::join!(
            regions.sites[0].cluster.command("failover val --to b"),
            regions.sites[1].cluster.command("failover val --to a")
        );
        assert!(east.0 != west.0, "{east:?} {west:?}");
        assert_eq!(regions.read_record().await["epoch"], term + 1);
    })
    .await;
    check(regions, "a site dies", 12, async |regions, active, standby| {
        let site = &mut regions.sites[active];
        (site.operator, site.signer, site.node) = (None, None, None);
        site.cluster.control_plane.kill();
        regions.wait_for_signatures(standby, 3).await;
        regions.wait_for_page("SiteLost").await;
        let site = &mut regions.sites[active];
        site.cluster.control_plane.restart().await;
        site.start_pod(&regions.chain).await;
        site.start_operator().await;
    })
    .await;
    check(regions, "a site loses only the arbiter", 0, async |regions, active, _| {
        regions.sites[active].to_arbiter.set_cut(true);
        regions.wait_for_signatures(active, 40).await;
        regions.sites[active].to_arbiter.set_cut(false);
    })
    .await;
    check(regions, "a node dies", WINDOW, async |regions, active, standby| {
        regions.sites[active].node = None;
        regions.wait_for_signatures(standby, 3).await;
        regions.sites[active].start_pod(&regions.chain).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `make suite NAME=regions`"]
async fn signer_stays_when_an_operator_or_an_api_server_fails() {
    let regions = &mut start_signing(None).await;
    wait_for_renewal(regions).await;
    let term = regions.read_record().await["epoch"].take();
    check(regions, "only its operator dies", 5, async |regions, active, _| {
        regions.sites[active].operator = None;
        regions.wait_for_page("SiteLost").await;
        regions.sites[active].start_operator().await;
    })
    .await;
    check(regions, "only its API server dies", 5, async |regions, active, _| {
        regions.sites[active].cluster.control_plane.kill();
        regions.wait_for_page("SiteLost").await;
        regions.sites[active].cluster.control_plane.restart().await;
    })
    .await;
    check(regions, "the arbiter is away beyond the window", 0, async |regions, active, _| {
        regions.arbiters[0].control_plane.kill();
        let head = regions.chain.read_head().await;
        regions.wait_for_page("ArbiterUnreachable").await;
        assert!(
            regions.sites[active]
                .cluster
                .command("status")
                .await
                .1
                .contains("cannot fail over without its arbiter")
        );
        regions.wait_for_signatures(active, 3).await;
        while regions.chain.read_head().await < head + WINDOW + 10 {
            tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        }
        regions.arbiters[0].control_plane.restart().await;
        regions.wait_for_signatures(active, 40).await;
    })
    .await;
    assert_eq!(regions.read_record().await["epoch"], term);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `make suite NAME=regions`"]
async fn policy_with_a_reference_fails_over_before_the_other_site_does() {
    let regions = &mut start_signing(None).await;
    let references =
        json!({"spec": {"references": [{"name": "public", "url": regions.chain.offer_reference().await}]}});
    check(regions, "a node dies beside a reference", 30, async |regions, active, standby| {
        let client = regions.sites[active].cluster.client.clone();
        patch(&client, "/apis/mainstay.dev/v1alpha1/networks/demo", &references).await;
        regions.wait_for_signatures(active, 60).await;
        regions.sites[active].node = None;
        regions.wait_for_signatures(standby, 3).await;
        let has_failed_over = |step: &Value| {
            step["spec"]["action"]["failover"].is_object() && step["status"]["phase"] == "Succeeded"
        };
        wait_for_object(&client, "the step succeeds", "/apis/mainstay.dev/v1alpha1/noderemediations", |journal| {
            journal["items"].as_array().unwrap().iter().any(has_failed_over)
        })
        .await;
        regions.sites[active].start_pod(&regions.chain).await;
    })
    .await;
}

fn connect_with_token(regions: &Regions, site: usize, secret: &str) -> kube::Client {
    connect(
        &regions.arbiters[0].control_plane.url,
        &fs::read_to_string(regions.sites[site].cluster.folder.join(secret).join("token")).unwrap(),
    )
}

async fn assert_accounts_write_only_their_own(regions: &Regions) {
    let mut identity = get(&regions.arbiters[0].client, &regions.identity).await.unwrap();
    identity["status"]["ceiling"] = json!(identity["status"]["ceiling"].as_u64().unwrap() + 1);
    let standby = connect_with_token(regions, regions.find_roles().await.1, "val-arbiter");
    let refusal =
        send(&standby, "PUT", &format!("{}/status", regions.identity), JSON, &identity).await.unwrap_err();
    assert!(refusal.contains("is not the active signer"), "{refusal}");

    let (west, lease) = (
        connect_with_token(regions, 1, "mainstay-arbiter"),
        "/apis/coordination.k8s.io/v1/namespaces/mainstay-system/leases/validator.val.east",
    );
    let refusal =
        send(&west, "PATCH", lease, MERGE, &json!({"spec": {"holderIdentity": "west"}})).await.unwrap_err();
    assert!(refusal.contains("only its own reports"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `make suite NAME=regions`"]
async fn mistakes_with_tokens_and_records_sign_nothing_twice() {
    let regions = &mut start_signing(None).await;
    assert_accounts_write_only_their_own(regions).await;
    wait_for_renewal(regions).await;
    let (backup, objects) = (regions.read_record().await, regions.protect("arbiter"));
    // Without a write, the backup would be the record.
    fail_over_and_back(regions).await;
    check(regions, "a site has an identity of its own", 5, async |regions, _, standby| {
        let client = &regions.sites[standby].cluster.client;
        create(client, objects.iter().find(|object| object["kind"] == "SigningIdentity").unwrap()).await;
        regions
            .wait_for_status(standby, "it refuses the group", |group| {
                condition(group, "Invalid").contains("two records")
            })
            .await;
        delete_by_force(client, &regions.identity).await;
    })
    .await;
    check(regions, "the groups differ", 5, async |regions, active, standby| {
        let (site, mut members) =
            (&regions.sites[standby], regions.sites[standby].read_group().await["spec"]["members"].take());
        let original = json!({"spec": {"members": members}});
        members[active]["name"] = json!("c");
        patch(&site.cluster.client, site::GROUP, &json!({"spec": {"members": members}})).await;
        regions
            .wait_for_status(active, "that is reported", |group| group.to_string().contains("has other members"))
            .await;
        let (is_well, status) = regions.sites[active].cluster.command("status").await;
        assert!(!is_well && status.contains("has a member that cannot sign"), "{status}");
        patch(&site.cluster.client, site::GROUP, &original).await;
    })
    .await;
    check(regions, "the standby has the token of the other member", 5, async |regions, active, standby| {
        for owner in [active, standby] {
            let (account, site) = (format!("val-{}", regions.sites[owner].member()), &mut regions.sites[standby]);
            site.cluster
                .copy_token(&regions.arbiters[0], &site.to_arbiter.address, "validator", &account, "val-arbiter")
                .await;
            site.start_pod(&regions.chain).await;
            regions
                .wait_for_status(active, "its account is known", |group| {
                    group.to_string().contains("of another account") == (owner == active)
                })
                .await;
        }
    })
    .await;
    check(regions, "the signer's token ends", 30, async |regions, active, standby| {
        let (arbiter, site) = (&regions.arbiters[0], &regions.sites[active]);
        let secret = objects.iter().filter(|object| object["kind"] == "Secret").nth(active).unwrap();
        delete_by_force(&arbiter.client, &path_of(secret)).await;
        regions
            .wait_for_status(standby, "its member is unfit", |group| {
                group["status"]["members"][active]["message"].to_string().contains("cannot use the record")
            })
            .await;
        regions.wait_for_signatures(active, WINDOW.try_into().unwrap()).await;
        create(&arbiter.client, secret).await;
        site.cluster
            .copy_token(
                arbiter,
                &site.to_arbiter.address,
                "validator",
                &format!("val-{}", site.member()),
                "val-arbiter",
            )
            .await;
    })
    .await;
    check(regions, "the record is restored from a backup", 4 * WINDOW, async |regions, _, _| {
        let mut identity = get(&regions.arbiters[0].client, &regions.identity).await.unwrap();
        let term = std::mem::replace(&mut identity["status"], backup)["epoch"].as_u64().unwrap();
        send(
            &connect_with_token(regions, 0, "mainstay-arbiter"),
            "PUT",
            &format!("{}/status", regions.identity),
            JSON,
            &identity,
        )
        .await
        .unwrap();
        regions
            .wait_for_status(0, "both signers are locked out", |group| {
                group["status"]["members"].to_string().matches("locked out").count() == 2
            })
            .await;
        regions
            .order(
                0,
                &format!(
                    "adopt val --term {} --head {} --assert stopped",
                    term + 1,
                    regions.chain.read_head().await
                ),
            )
            .await;
    })
    .await;
}

/// The control: without it, a test that cannot see a second signature would pass too.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `make suite NAME=regions`"]
async fn sites_with_a_record_each_sign_twice() {
    let regions = Regions::start(&["first", "second"], None).await;
    for site in [0, 1] {
        regions.wait_for_member(site, site).await;
    }
    // Both begin at one height, so that neither signer finds the other's votes first.
    let adopt = format!("adopt val --head {} --assert stopped", regions.chain.read_head().await);
    tokio::join!(regions.order(0, &adopt), regions.order(1, &adopt));
    until("a height is signed at both sites", || regions.count_shared_heights() > 0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `make suite NAME=upgrade`"]
async fn released_signer_fails_over_and_is_rolled_out_without_a_missed_block() {
    let regions = &mut start_signing(Some(super::upgrade::released_binary())).await;
    fail_over_and_back(regions).await;
    assert_eq!(regions.read_record().await["renewal"], Value::Null, "the released signer could not read it");
    check(regions, "its rollout", 0, async |regions, _, _| {
        for site in
            [0, 1].into_iter().filter(|site| regions.sites[*site].released_signer.is_some()).collect::<Vec<_>>()
        {
            if regions.find_roles().await.0 == site {
                regions.order(0, "failover val").await;
            }
            regions.sites[site].released_signer = None;
            regions.sites[site].start_pod(&regions.chain).await;
            regions.wait_until_healthy().await;
        }
        wait_for_renewal(regions).await;
    })
    .await;
}
