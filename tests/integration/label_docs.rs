//! Generates `docs/labels.md`, and compares its names with those in the source and the chart.

use std::{collections::BTreeSet, fmt::Write as _, fs};

use mainstay_test_support::repository;

use crate::docs::assert_current;

const PREFIX: &str = "mainstay.dev/";

/// Under each heading: the name without its prefix, what it is, who writes it, and its meaning.
const SECTIONS: &[(&str, &[[&str; 4]])] = &[
    (
        "What you set",
        &[
            ["ignore", "label or annotation of a pod", "you", "`true`: the pod is observed, and never touched"],
            [
                "site-report",
                "annotation of a Lease at an arbiter",
                "Mainstay",
                "the members and orders of one site, for the other sites",
            ],
            [
                "replaces",
                "annotation of a `FailoverGroup`",
                "`mainstay protect`",
                "the workload whose key it takes over: until `adopt`, its pod is no reason for a page, and \
                 [afterwards it is refused](failover/second-signer.md#the-fence)",
            ],
            [
                "filled-defaults",
                "annotation of a policy",
                "`mainstay explain -o yaml`",
                "the limits that it has copied from the preset. Until you change one, it [counts only what has not helped](guards.md#what-counts-against-a-limit)",
            ],
            ["member", "label of a pod", "`mainstay protect`", "the member, for the selector of its StatefulSet"],
            [
                "expect-duties",
                "annotation of a pod",
                "you",
                "`false`: this validator is meant to have lost its duties",
            ],
            [
                "in-rotation",
                "label of a pod",
                "you, then the operator",
                "`true` in the pod template and in the selector of a Service. The operator sets it to `false` \
                 while the pod is out of rotation; if the policy asks for it, it also adds the label",
            ],
            [
                "in-rotation",
                "readiness gate and condition of a pod",
                "you declare it, the operator sets it",
                "instead of the label: the pod is ready only while the condition is `True`",
            ],
            [
                "proxy-of",
                "label of a pod",
                "you, or `discover --proxy`",
                "the name of a policy: this proxy closes its connections to a pod of that policy that has left the rotation",
            ],
            [
                "signer",
                "label of a pod",
                "you",
                "any value: the pod is a member of a failover group. Admission control checks its workload, \
                 and it counts as a signer",
            ],
            [
                "signer",
                "finalizer of a pod",
                "you add it, the operator removes it",
                "keeps the pod of a signer, so that its status can prove that it has stopped",
            ],
            [
                "shard",
                "label of a `Network`",
                "you",
                "the shard that manages the network. The chart puts the same label on the pods of that shard",
            ],
            [
                "stop",
                "annotation of the ConfigMap `NAME-stop`",
                "`mainstay stop`, or you",
                "the emergency stop; its value is the reason",
            ],
        ],
    ),
    (
        "What your Services select",
        &[
            [
                "serving",
                "label of a pod",
                "the operator",
                "`true` on the one healthy node that relayers, oracles and validator clients are to use",
            ],
            [
                "signing",
                "label of a pod",
                "the operator",
                "`true` on the active member of a failover group with the handover `label`. Keep it out of \
                 pod templates",
            ],
        ],
    ),
    (
        "What your Jobs can read",
        &[
            ["target", "annotation of a Job and its pods", "the operator", "the name of the unhealthy pod"],
            [
                "slot",
                "annotation of a Job and its pods",
                "the operator",
                "its replica, which stays the same when the pod is recreated",
            ],
            [
                "remediation",
                "annotation of a Job and its pods",
                "the operator",
                "the uid of the `NodeRemediation` that runs it",
            ],
            [
                "handover",
                "annotation of a Job and its pods",
                "the operator",
                "for a handover between signers: identity, signing term, activation and phase",
            ],
        ],
    ),
    (
        "What Mainstay records",
        &[
            [
                "policy",
                "label of a `NodeRemediation`",
                "the operator",
                "the policy that proposed it, for `kubectl get nrem -l`; requests of users have none",
            ],
            ["incident", "label of a `NodeRemediation`", "the operator", "the id of its incident"],
            [
                "remediation",
                "finalizer of a `NodeRemediation`",
                "the operator",
                "keeps it until its phase is final and its concurrency lock is released",
            ],
            [
                "old-volume-released",
                "annotation of a `NodeRemediation`",
                "the operator",
                "when the old volume of a resync got its reclaim policy back",
            ],
            [
                "rotated-by",
                "annotation of a pod",
                "the operator",
                "the uid of the policy that last changed its rotation",
            ],
            [
                "pinned-images",
                "annotation of a pod",
                "the operator",
                "the images of containers that were [restarted alone](data.md#restart-only-the-container), before and after",
            ],
            ["rotated-at", "annotation of a pod", "the operator", "when that was (Unix milliseconds)"],
            [
                "serving-since",
                "annotation of a pod",
                "the operator",
                "when it became the serving node (Unix milliseconds)",
            ],
            [
                "serving-until",
                "annotation of a pod",
                "the operator",
                "when another took its place (Unix milliseconds)",
            ],
            [
                "grown-at",
                "annotation of a claim",
                "the operator",
                "when the step `grow` last raised its request (Unix milliseconds)",
            ],
            [
                "resync",
                "annotation of a staging claim, and of both volumes of a swap",
                "the operator",
                "the uid of the `NodeRemediation` of the resync",
            ],
            [
                "reclaim-policy",
                "annotation of a volume",
                "the operator",
                "its reclaim policy before the operator set it to `Retain`",
            ],
            [
                "replaced-by",
                "annotation of a volume",
                "the operator",
                "the name of the volume that took its place",
            ],
            [
                "uninstalled-at",
                "annotation of the ConfigMap `NAME-alerts`",
                "the chart's uninstall Job",
                "when the uninstall began (Unix milliseconds)",
            ],
            [
                "schema",
                "annotation of the CRDs, and of the admission policy for approvals",
                "the chart, `mainstay crds`",
                "the number of their schema. With older CRDs than its own, the operator only observes",
            ],
            ["operator", "`reportingController` of an Event", "the operator", "marks the Events of Mainstay"],
        ],
    ),
];

/// On no object: versions of the API, the context of a witness's signature, and the label of pods in a simulation.
const OTHER_NAMES: [&str; 4] = ["v1", "v1alpha1", "witness", "simulated"];

#[test]
fn reference_of_labels_is_current() {
    let mut page =
        "# Labels, annotations and finalizers\n\nGenerated, and compared with the source and the chart. \
                    `NAME` is the name of the installation, by default `mainstay`.\n"
            .to_owned();
    for (heading, rows) in SECTIONS {
        let _ =
            writeln!(page, "\n## {heading}\n\n| name | what it is | written by | meaning |\n|---|---|---|---|");
        for [name, what, writer, meaning] in *rows {
            let _ = writeln!(page, "| `{PREFIX}{name}` | {what} | {writer} | {meaning} |");
        }
    }
    assert_current("labels.md", &page);
}

#[test]
fn reference_has_the_names_of_the_source_and_the_chart() {
    let (mut used, mut paths) = (BTreeSet::new(), vec![repository("src"), repository("charts")]);
    while let Some(path) = paths.pop() {
        if let Ok(entries) = fs::read_dir(&path) {
            paths.extend(entries.map(|entry| entry.expect("an entry").path()));
        }
        for rest in fs::read_to_string(&path).unwrap_or_default().split(PREFIX).skip(1) {
            let name = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').next().unwrap_or_default();
            // kubectl removes an annotation whose name ends with a dash.
            used.insert(name.trim_end_matches('-').to_owned());
        }
    }
    used.retain(|name| {
        name.starts_with(|c: char| c.is_ascii_lowercase()) && !OTHER_NAMES.contains(&name.as_str())
    });
    let listed: BTreeSet<_> = SECTIONS.iter().flat_map(|(_, rows)| *rows).map(|row| row[0].to_owned()).collect();
    let differing: Vec<_> = used.symmetric_difference(&listed).collect();
    assert!(differing.is_empty(), "only in the source, or only in SECTIONS of {}: {differing:?}", file!());
}
