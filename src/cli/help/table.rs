//! The groups of commands, in the order in which users need them, with examples and exit codes. `docs/commands.md` is
//! generated from this and from the flags.

use super::{Group, Topic};

const ERROR: &str = "wrong usage, or an error";
const UNREADABLE_INPUT: &str = "wrong usage, or the input cannot be read";
const UNREADABLE_CLUSTER: &str = "wrong usage, or the cluster cannot be read";
const STEP_FAILED: &str = "the step was withdrawn, superseded or deleted, or it failed; with --wait or --timeout \
                           also if it is still open";
const ORDER: [&str; 3] = [
    "the order was carried out; with --no-wait, it was created",
    "the operator refused it, or it was not finished in time",
    "no order was created",
];

pub const GROUPS: &[Group] = &[
    Group {
        heading: "Get started",
        commands: &[
            Topic {
                name: "discover",
                examples: &[
                    ("Write Networks and policies for the whole cluster", "mainstay discover > policies.yaml"),
                    ("Begin to observe one namespace", "mainstay discover -n cosmos | kubectl apply -f -"),
                    (
                        "Let failing pods leave the Services that you have",
                        "mainstay discover --services | kubectl replace -f -",
                    ),
                    (
                        "From a chart, without a cluster",
                        "helm template geth ./geth | mainstay discover -n ethereum -f -",
                    ),
                ],
                exit_codes: ["nodes were found", "nothing was found", ERROR],
            },
            Topic {
                name: "demo",
                examples: &[
                    ("Watch a hung node being repaired", "mainstay demo"),
                    (
                        "A halted chain, where nothing may be restarted; exit afterwards",
                        "mainstay demo --scenario halt --once",
                    ),
                    ("Nodes without policies, to try `discover`", "mainstay demo --without-policies"),
                ],
                exit_codes: [
                    "you ended it, or the scenario ended as expected",
                    "",
                    "the scenario did not end as expected, or an error",
                ],
            },
            Topic {
                name: "check",
                examples: &[
                    ("Every manifest in and below a folder", "mainstay check deploy/"),
                    ("A policy whose Network is in another file", "mainstay check -f network.yaml -f policy.yaml"),
                    ("In a pipeline", "kustomize build . | mainstay check - -o json"),
                ],
                exit_codes: ["no errors; there may be warnings", "a manifest would be refused", UNREADABLE_INPUT],
            },
        ],
    },
    Group {
        heading: "See what happens",
        commands: &[
            Topic {
                name: "status",
                examples: &[
                    ("What needs attention", "mainstay status"),
                    ("Keep one namespace on the screen", "mainstay status -n cosmos --watch"),
                    ("For a script", "mainstay status -A -o json | jq .attention"),
                ],
                exit_codes: [
                    "nothing needs attention",
                    "something does, or nothing is watched",
                    UNREADABLE_CLUSTER,
                ],
            },
            Topic {
                name: "explain",
                examples: &[
                    ("Why a pod is, or is not, being repaired", "mainstay explain pod/gaia-1 -n cosmos"),
                    (
                        "A policy in the cluster, with every guard of its next steps",
                        "mainstay explain nhp hub-rpc -n cosmos --verbose",
                    ),
                    ("Every policy of the cluster", "mainstay explain nhp -A"),
                    ("One step", "mainstay explain nrem/gaia-1-3f2a90c1d4 -n cosmos"),
                    (
                        "The policies of a folder, with every default written out",
                        "mainstay explain deploy/ -o yaml",
                    ),
                ],
                exit_codes: [
                    "it was explained",
                    "the files have errors or no policy, or no policy selects the pod",
                    "wrong usage, or the file or object cannot be read",
                ],
            },
            Topic {
                name: "dashboard",
                examples: &[
                    ("Serve the pages on 127.0.0.1:8081", "mainstay dashboard"),
                    ("One namespace, on a free port", "mainstay dashboard -n cosmos --port 0"),
                ],
                exit_codes: ["you ended it", "", ERROR],
            },
            Topic {
                name: "probe",
                examples: &[
                    ("The signals of a node", "mainstay probe cometbft http://10.0.0.7:26657"),
                    ("Again and again", "mainstay probe ethereum-execution 10.0.0.7:8545 --watch"),
                    (
                        "What the sources of a policy would read",
                        "mainstay probe --spec policy.yaml 10.0.0.7 -o yaml",
                    ),
                ],
                exit_codes: [
                    "the node answered",
                    "it did not, is on another chain, or lacks a value that --spec names",
                    ERROR,
                ],
            },
        ],
    },
    Group {
        heading: "Step in",
        commands: &[
            Topic {
                name: "approve",
                examples: &[
                    ("Look at the evidence first", "mainstay approve nrem/gaia-1-3f2a90c1d4 -n cosmos --show"),
                    (
                        "Approve, and see how the step ends",
                        "mainstay approve nrem/gaia-1-3f2a90c1d4 -n cosmos --comment 'disk checked'",
                    ),
                    ("Reject", "mainstay approve gaia-1-3f2a90c1d4 -n cosmos --reject"),
                ],
                exit_codes: [
                    "the step succeeded, or was rejected as you asked; also if it is still open (approvals \
                     are missing, no operator runs, it takes long), unless --wait or --timeout is given",
                    STEP_FAILED,
                    "no approval was recorded",
                ],
            },
            Topic {
                name: "request",
                examples: &[
                    ("Restart a pod, and see how the step ends", "mainstay request restart pod/gaia-1 -n cosmos"),
                    (
                        "In a script that relies on the result",
                        "mainstay request job gaia-1 --policy hub-rpc -n cosmos --timeout 2h",
                    ),
                    ("Only record the request", "mainstay request reroute gaia-1 -n cosmos --wait=false"),
                ],
                exit_codes: [
                    "the step succeeded, or was recorded as a dry run; also if it is still open (approvals \
                     are missing, no operator runs, it takes long), unless --wait or --timeout is given",
                    STEP_FAILED,
                    "no request was created",
                ],
            },
            Topic {
                name: "old-data",
                examples: &[
                    ("See what the volume of a pod keeps", "mainstay old-data list gaia-1 -n cosmos"),
                    ("Undo a resync; this restarts the pod", "mainstay old-data restore gaia-1 -n cosmos"),
                    ("Free the room after a resync that failed", "mainstay old-data delete gaia-1 -n cosmos"),
                ],
                exit_codes: [
                    "they were listed, are back, or will be deleted",
                    "the init container refused to put them back, or has not done so in time",
                    ERROR,
                ],
            },
            Topic {
                name: "stop",
                examples: &[
                    ("Touch no pod from now on", "mainstay stop --why 'chain halt'"),
                    (
                        "Every installation of another cluster",
                        "mainstay stop -A --context production --why maintenance",
                    ),
                ],
                exit_codes: ["every installation is stopped", "", "at least one is not"],
            },
            Topic {
                name: "resume",
                examples: &[("Let Mainstay act again", "mainstay resume")],
                exit_codes: ["every installation was resumed", "", "at least one was not"],
            },
        ],
    },
    Group {
        heading: "Try and tune policies",
        commands: &[
            Topic {
                name: "drill",
                examples: &[
                    ("Which incidents would your policies survive?", "mainstay drill --policy deploy/"),
                    ("One incident, with its timeline", "mainstay drill hung-only-node"),
                    ("The same in the dashboard, step by step", "mainstay drill hung-only-node --dashboard"),
                    ("The catalogue", "mainstay drill --list"),
                ],
                exit_codes: ["every drill passed", "a drill failed", UNREADABLE_INPUT],
            },
            Topic {
                name: "simulate",
                examples: &[
                    ("A fault that returns after each restart", "mainstay simulate policy.yaml --scenario wedged"),
                    (
                        "Last week, with a picture",
                        "mainstay simulate policy.yaml network.yaml --recording week.csv --svg week.svg",
                    ),
                    (
                        "Who would be jailed under other parameters",
                        "mainstay simulate --slashing window=2048,min-signed=80% signatures.csv",
                    ),
                ],
                exit_codes: ["it was simulated", "the manifests have errors", UNREADABLE_INPUT],
            },
            Topic {
                name: "learn",
                examples: &[
                    (
                        "Add thresholds from a recording to a policy",
                        "mainstay learn recording.csv --policy policy.yaml > learned.yaml",
                    ),
                    (
                        "From three weeks in Prometheus",
                        "mainstay learn --prometheus http://prometheus:9090 --days 21 --query \
                         peers=cometbft_p2p_peers",
                    ),
                ],
                exit_codes: ["something was learned", "", "nothing was learned, or the input cannot be read"],
            },
            Topic {
                name: "anomalies",
                examples: &[("For a spreadsheet", "mainstay anomalies recording.csv -o csv")],
                exit_codes: ["the recordings were read, with or without anomalies", "", UNREADABLE_INPUT],
            },
            Topic {
                name: "canary",
                examples: &[(
                    "Compare a policy with its changed copy in mode DryRun",
                    "mainstay canary nhp/hub-rpc nhp/hub-rpc-next -n cosmos",
                )],
                exit_codes: ["no difference", "they decide differently", UNREADABLE_CLUSTER],
            },
        ],
    },
    Group {
        heading: "Look back",
        commands: &[
            Topic {
                name: "report",
                examples: &[
                    ("The last complete month", "mainstay report"),
                    ("What Mainstay did in the last week", "mainstay report --days 7"),
                    (
                        "One month of one network, as data",
                        "mainstay report --month 2026-11 --network cosmoshub -o json",
                    ),
                    (
                        "The post mortem of the incident that had this step",
                        "mainstay report --incident nrem/gaia-1-3f2a90c1d4",
                    ),
                ],
                exit_codes: ["it was written", "", ERROR],
            },
            Topic {
                name: "replay",
                examples: &[
                    ("A decision in the cluster", "mainstay replay nrem/gaia-1-3f2a90c1d4 -n cosmos"),
                    ("One that was saved", "mainstay replay remediation.yaml"),
                ],
                exit_codes: [
                    "the same decision",
                    "another decision",
                    "wrong usage, or there is no readable decision",
                ],
            },
            Topic {
                name: "signatures",
                examples: &[(
                    "Record the last 30,000 blocks",
                    "mainstay signatures http://10.0.0.7:26657 --blocks 30000 > signatures.csv",
                )],
                exit_codes: ["blocks were recorded", "", ERROR],
            },
        ],
    },
    Group {
        heading: "Signing keys of validators",
        commands: &[
            Topic {
                name: "identity",
                examples: &[(
                    "The name for the manifest of a key",
                    "mainstay identity priv_validator_key.json --chain cosmoshub-4",
                )],
                exit_codes: ["it was printed", "", UNREADABLE_INPUT],
            },
            Topic {
                name: "protect",
                examples: &[
                    ("For a CometBFT validator", "mainstay protect statefulset/val -n cosmos"),
                    (
                        "For Lodestar's validator client",
                        "mainstay protect statefulset/client -n ethereum --public-keys keys.txt",
                    ),
                ],
                exit_codes: ["the group was printed", "something is in the way, and nothing was printed", ERROR],
            },
            Topic {
                name: "init",
                examples: &[(
                    "For a key that was just made",
                    "mainstay init fog/val -n cosmos --assert 'made today, and never used'",
                )],
                exit_codes: ORDER,
            },
            Topic {
                name: "adopt",
                examples: &[(
                    "For a key that has signed elsewhere",
                    "mainstay adopt fog/val -n cosmos --state priv_validator_state.json --head 21440118 \
                         --assert 'old host is wiped'",
                )],
                exit_codes: ORDER,
            },
            Topic {
                name: "failover",
                examples: &[(
                    "Before maintenance of the active signer",
                    "mainstay failover fog/val -n cosmos --to b --reason 'kernel update'",
                )],
                exit_codes: ORDER,
            },
            Topic {
                name: "release",
                examples: &[(
                    "Only if you are certain that the pod signs no more",
                    "mainstay release fog/val -n cosmos --pod 6f1c2a9e-0b7d-4c55-9a31-2e8d7c4b1f60 --term \
                         4 --assert 'powered off'",
                )],
                exit_codes: ORDER,
            },
        ],
    },
    Group {
        heading: "Set up",
        commands: &[
            Topic {
                name: "version",
                examples: &[
                    ("Of this program and of the operator", "mainstay version"),
                    ("Without a cluster", "mainstay version --client -o json"),
                ],
                exit_codes: [
                    "the client's version was printed, with or without the operator's",
                    "",
                    "wrong usage",
                ],
            },
            Topic {
                name: "completion",
                examples: &[
                    ("For bash", "mainstay completion bash > ~/.local/share/bash-completion/completions/mainstay"),
                    ("For zsh, into a folder of $fpath", "mainstay completion zsh > ~/.zfunc/_mainstay"),
                    ("For fish", "mainstay completion fish > ~/.config/fish/completions/mainstay.fish"),
                    (
                        "For the plugin, which the completion of kubectl asks under this name",
                        "ln -s \"$(command -v kubectl-mainstay)\" ~/.local/bin/kubectl_complete-mainstay",
                    ),
                ],
                exit_codes: ["the script was printed", "", "wrong usage"],
            },
            Topic {
                name: "crds",
                examples: &[
                    ("Install or update the definitions", "mainstay crds | kubectl apply --server-side -f -"),
                    ("One file for each kind", "mainstay crds --out crds"),
                ],
                exit_codes: ["they were written", "", ERROR],
            },
            Topic {
                name: "retire",
                examples: &[(
                    "Before an uninstall without Helm's hook",
                    "mainstay retire --installation mainstay-system/mainstay",
                )],
                exit_codes: ["Mainstay can be removed", "", "it refused because of a failover group, or an error"],
            },
            Topic {
                name: "notify",
                examples: &[(
                    "Send a test alert to the sink `oncall`",
                    "mainstay notify test oncall --config config.yaml",
                )],
                exit_codes: ["the sink accepted it", "it did not", UNREADABLE_INPUT],
            },
            Topic {
                name: "witness",
                examples: &[
                    (
                        "Create the key, and print its public half",
                        "mainstay witness --key witness.key --print-key",
                    ),
                    (
                        "Observe, and publish statements",
                        "mainstay witness network.yaml --key witness.key --publish /var/www/hub.jsonl",
                    ),
                ],
                exit_codes: ["it was ended, or the key was printed", "", ERROR],
            },
        ],
    },
    Group {
        heading: "Run in pods",
        commands: &[
            Topic {
                name: "run",
                examples: &[(
                    "As the chart starts it",
                    "mainstay run --config /etc/mainstay/config.yaml --namespaces cosmos,ethereum",
                )],
                exit_codes: ["it has ended on a signal", "", ERROR],
            },
            Topic {
                name: "signer",
                examples: &[(
                    "Beside a CometBFT node; the capitals come from the pod's environment",
                    "mainstay signer --identity \"$IDENTITY\" --member a --key /keys/key.json --state \
                         /state --pod-uid \"$POD_UID\" --node \"$NODE_NAME\"",
                )],
                exit_codes: [
                    "it has ended on a signal",
                    "",
                    "wrong usage, or an error; with a COMMAND, the code of that command is passed on",
                ],
            },
            Topic {
                name: "store-history",
                examples: &[(
                    "In the job that protect prints",
                    "mainstay store-history interchange.json --config-map client-history",
                )],
                exit_codes: ["it was stored", "", ERROR],
            },
            Topic {
                name: "copy-key",
                examples: &[(
                    "In an init container of a signer",
                    "mainstay copy-key /secret/priv_validator_key.json /keys/key.json",
                )],
                exit_codes: ["it was copied", "", ERROR],
            },
            Topic {
                name: "prepare",
                examples: &[(
                    "In an init container of a CometBFT node",
                    "mainstay prepare --home /home/gaia --reset data --state-sync config/config.toml",
                )],
                exit_codes: ["the node may start", "", ERROR],
            },
        ],
    },
];
