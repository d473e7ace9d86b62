//! Commands that name objects in the cluster as kubectl does, and `explain` of them.

use serde_json::json;

use super::{
    fleet::{HEALTHY, HUNG, ObservedFleet, run_in_namespace},
    runner::Cli,
};

#[tokio::test(start_paused = true)]
async fn objects_are_named_as_in_kubectl() {
    let observed = ObservedFleet::start(1).await;
    let (step, ObservedFleet { cli, operator, .. }) = (observed.find_waiting(), observed);
    operator.kill();
    for kind in [
        "nhp/",
        "NHP ",
        "NodeHealthPolicy/",
        "nodehealthpolicies ",
        "nodehealthpolicy.mainstay.dev/",
        "nhp.v1alpha1.mainstay.dev ",
    ] {
        run_in_namespace(&cli, &format!("explain {kind}full-nodes"))
            .await
            .assert_prints(0, "3 targets: 2 healthy");
    }
    for (line, words) in [
        (format!("approve nrem/{step} --show"), "restart of pod full-nodes-1"),
        (format!("approve noderemediations {step} --show"), "restart of pod full-nodes-1"),
        (format!("replay nrem {step}"), "Replayed: same decision"),
        (format!("explain nrem/{step}"), "to approve it: mainstay approve nrem/"),
        (format!("request restart po {HUNG} --policy nhp/full-nodes --dry-run"), "kind: NodeRemediation"),
        (format!("request restart Pod/{HUNG} --dry-run -o json"), r#""name": "full-nodes""#),
    ] {
        run_in_namespace(&cli, &line).await.assert_prints(0, words);
    }
    for names in ["nhp full-nodes next", "nhp/full-nodes nhp/next", "nhp full-nodes nhp next"] {
        let output = run_in_namespace(&cli, &format!("canary {names}")).await;
        output.assert_complains(2, "no NodeHealthPolicy next in namespace chain");
    }
    run_in_namespace(&cli, "failover fog/val").await.assert_complains(2, r#""val" not found"#);
    run_in_namespace(&cli, "request restart unwatched-0").await.assert_complains(2, "no policy selects pod");
}

#[tokio::test]
async fn incident_is_named_by_its_remediation() {
    let (cli, report) = (Cli::without_cluster(), "report --journal examples/report/journal.json -o json");
    let month = cli.run_line(&format!("{report} --month 2026-11")).await.parse_json();
    let name = month["incidents"][0]["steps"][0]["remediation"].as_str().unwrap();
    for kind in ["", "nrem/", "nrem "] {
        let found = cli.run_line(&format!("{report} --incident {kind}{name}")).await.parse_json();
        assert_eq!(found["incident"], month["incidents"][0]);
    }
}

#[tokio::test]
async fn wrong_name_is_refused_with_advice_before_any_request() {
    for (line, words) in [
        ("approve pod/x", "takes a NodeRemediation, and not a Pod: write nrem/NAME"),
        ("approve nrem/", "is not the name of an object"),
        ("approve nrem/a/status", "is not the name of an object"),
        ("approve a b", "`a` is not a kind"),
        ("approve nrem a b", "is not one object"),
        ("approve nrem.example.org/a", "is not a kind"),
        ("failover nhp/x", "takes a FailoverGroup"),
        ("explain net/x", "a Network cannot be explained"),
        ("explain pod", "the name of the Pod is missing"),
        ("explain pods/missing.yaml", "No such file"),
        ("request restart x --timeout soon", "such as 90s or 5m"),
    ] {
        Cli::without_cluster().run_line(line).await.assert_complains(2, words);
    }
}

#[tokio::test(start_paused = true)]
async fn explain_says_why_a_pod_is_acted_on_or_not() {
    let ObservedFleet { cli, operator, fleet } = ObservedFleet::start(1).await;
    operator.kill();
    for pod in fleet.cluster.api.list("", "v1", "pods") {
        fleet
            .cluster
            .api
            .set_log(pod["metadata"]["uid"].as_str().unwrap(), "ERR deadlock password=hunter2".into());
    }
    let output = run_in_namespace(&cli, &format!("explain pod/{HUNG}")).await;
    output
        .assert_prints(0, "| ERR deadlock password=***")
        .assert_prints(0, "full-nodes-1 does not answer (hung process)")
        .assert_prints(0, "the restart waits for approval");
    assert!(!output.stdout.contains("AwaitingApproval"), "{output:?}");
    let output = run_in_namespace(&cli, &format!("explain pod/{HUNG} --verbose")).await;
    output.assert_prints(0, "full-nodes-1  Unhealthy").assert_prints(0, "restart: AwaitingApproval");
    let output = cli.run_line(&format!("explain pod {HEALTHY} -A")).await;
    output.assert_prints(0, "namespace chain\n").assert_prints(0, "full-nodes-0  Healthy\n  no rule fires");
    let output = run_in_namespace(&cli, "explain pod/unwatched-0").await;
    output.assert_prints(1, "app=unwatched").assert_prints(1, "policy full-nodes selects app=full-nodes");
    cli.run_line(&format!("explain pod/{HUNG}")).await.assert_complains(2, "in namespace default");

    let policy = &cli.read_data("explain nhp -A").await["items"][0];
    assert_eq!((&policy["mode"], &policy["counts"]["unhealthy"]), (&json!("Approve"), &json!(1)));
    assert_eq!(policy["targets"][0]["attempts"][0]["phase"], "AwaitingApproval");
    let pod = &cli.read_data(&format!("explain pod/{HEALTHY} -n chain")).await["items"][0];
    assert_eq!(pod["policies"][0]["targets"][0]["verdict"], "Healthy");
}
