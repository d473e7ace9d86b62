//! An Ethereum validator client whose keys are in Web3Signer leaves a lost machine like a relayer. No other does.

use mainstay_demo::drill::{Outcome, Report};

use super::run;

const REMOTE: &str = "lodestar, validator, --externalSigner.url=http://signer:9000, --externalSigner.fetch";
const NEEDS: &str = "needs: [{policy: signer}],";
const STEPS: [&str; 2] = ["standby: {primary: client, secondary: spare}", "move: {}"];

fn lose_machine(args: &str, needs: &str, step: &str) -> Report {
    run(&format!(
        "network: {{family: EthereumConsensus, references: 2}}, workloads: [{{name: signer, role: Signer, pods: 2}},
         {{name: client, role: Validator, client: lighthouse, keys: 100, owner: Deployment, args: [{args}],
           policy: {{sharedSlashingProtection: true, {needs} remediation: {{restart: {{}}, {step}, page: {{}}}}}}}}],
         events: [{{fault: machineLost, targets: [client-0]}}], expect: repair, causes: [MachineLost], for: 270s"
    ))
}

#[test]
fn client_without_keys_attests_from_another_machine() {
    for (step, within) in STEPS.into_iter().zip([90, 260]) {
        let report = lose_machine(REMOTE, NEEDS, step);
        let is_in_time = report.times.recovery.is_some_and(|at| at <= within);
        assert!(
            report.outcome == Outcome::Repaired && is_in_time && !format!("{report:?}").contains("Failed: "),
            "{step}: {report:#?}"
        );
    }
}

#[test]
fn client_that_may_have_a_key_or_whose_signer_is_not_watched_stays_and_is_paged() {
    for (args, needs, reason) in [
        (&*format!("{REMOTE}, --importKeystores=/keys"), NEEDS, "keys of its own"),
        (&format!("{REMOTE}, --rcConfig=/a.yaml"), NEEDS, "cannot read"),
        ("lodestar, validator", NEEDS, "no flag or variable shows"),
        (REMOTE, "", "no pod of its Web3Signer is watched"),
    ] {
        for step in STEPS {
            let report = lose_machine(args, needs, step);
            let is_explained = format!("{report:?}").contains(reason);
            assert!(
                report.times.recovery.is_none() && report.pages.len() == 1 && is_explained,
                "{step}: {report:#?}"
            );
        }
    }
}
