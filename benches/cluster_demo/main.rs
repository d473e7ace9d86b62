//! The demonstration on a real cluster: a full node of a real chain hangs, although its readiness probe succeeds, and
//! Mainstay repairs it. On success, the exit code is 0 and the last line `healed <pod> in <seconds> s (…)`. The cluster
//! keeps running.

#![allow(clippy::disallowed_methods)]

mod picture;

use std::{path::Path, process::ExitCode, time::Duration};

use mainstay_test_support::cluster::control::{
    all_healthy, apply, cluster, get, install, launcher, now, pid, remediations, signal, wait_at_most,
};
use picture::{Healing, draw};

const NAMESPACE: &str = "demo";
const SYSTEM: &str = "mainstay-system";
const VICTIM: &str = "full-1";

fn main() -> ExitCode {
    match demonstrate() {
        Ok(healed) => {
            println!("\n{healed}");
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprintln!("\nthe demonstration failed: {why}");
            ExitCode::FAILURE
        }
    }
}

fn demonstrate() -> Result<String, String> {
    let image = std::env::args().nth(1).ok_or("usage: demo IMAGE.tar")?;
    if std::env::var_os("KUBECONFIG").is_some() {
        eprintln!(
            "KUBECONFIG is set: the demonstration needs an image that your cluster can pull, so it stops here."
        );
        eprintln!("Unset KUBECONFIG for the local cluster, or install charts/mainstay with an image of your own.");
        std::process::exit(2);
    }
    say("a Kubernetes cluster");
    print!("{}", cluster(&["up"])?);
    cluster(&["load-image", &image])?;
    say("a CometBFT chain: 4 validators, 3 full nodes, a block a second");
    cluster(&["chain", "up", "--namespace", NAMESPACE, "--chain-id", "demo-1"])?;
    say("Mainstay, from its Helm chart, and the manifests in examples/");
    // The end-to-end tests leave definitions on the cluster that belong to no Helm release.
    install(SYSTEM, &[], true, &["--take-ownership"])?;
    let examples = mainstay_test_support::repository("examples");
    for file in ["full-nodes/network.yaml", "full-nodes/full-nodes.yaml", "validators/validators.yaml"] {
        let manifest = std::fs::read_to_string(examples.join(file)).map_err(|error| format!("{file}: {error}"))?;
        apply(&manifest)?;
    }
    wait_at_most("three healthy full nodes", Duration::from_secs(120), || {
        all_healthy(NAMESPACE, "full-nodes", 3)
    })?;
    wait_at_most("four healthy validators", Duration::from_secs(120), || all_healthy(NAMESPACE, "validators", 4))?;
    // The warm-up of the example: younger pods are not restarted.
    std::thread::sleep(Duration::from_secs(15));

    let before: Vec<_> = remediations(NAMESPACE).iter().map(|known| known["metadata"]["uid"].clone()).collect();
    signal(pid(NAMESPACE, VICTIM)?, "STOP")?;
    let stopped = now();
    say(&format!(
        "{VICTIM} hangs: its process is stopped, its port still accepts connections, its probe stays green"
    ));

    let mut reported = String::new();
    let done = wait_at_most("the repair", Duration::from_secs(240), || {
        let all = remediations(NAMESPACE);
        let mine = all.into_iter().find(|found| {
            found["spec"]["target"]["pod"] == VICTIM && !before.contains(&found["metadata"]["uid"])
        })?;
        let phase = mine["status"]["phase"].as_str().unwrap_or("Pending").to_owned();
        let message = mine["status"]["message"].as_str().unwrap_or("recorded");
        if phase != reported {
            say(&format!("+{:>5.1} s  {phase}: {message}", seconds(now() - stopped)));
            reported.clone_from(&phase);
        }
        ["Succeeded", "Failed", "Withdrawn", "Superseded"].contains(&phase.as_str()).then_some(mine)
    })?;
    if done["status"]["phase"] != "Succeeded" {
        return Err(format!("{}: {}", done["status"]["reason"], done["status"]["message"]));
    }
    let at = |value: &serde_json::Value| value.as_i64().unwrap_or(stopped) - stopped;
    let timeline = done["status"]["timeline"].as_array().cloned().unwrap_or_default();
    let healthy = timeline.iter().find(|entry| entry["phase"] == "Succeeded");
    let healthy: jiff::Timestamp =
        healthy.and_then(|entry| entry["at"].as_str()?.parse().ok()).ok_or("the remediation has no end")?;
    let pod = get(&["-n", NAMESPACE, "pod", VICTIM]);
    let since = |value: &serde_json::Value| {
        let time = value.as_str().and_then(|time| time.parse::<jiff::Timestamp>().ok());
        seconds(time.map_or(stopped, jiff::Timestamp::as_millisecond) - stopped)
    };
    let removed = seconds(at(&done["status"]["actedAt"]));
    let healing = Healing {
        breach: seconds(at(&done["spec"]["breachAt"])).max(0.0),
        detected: seconds(at(&done["spec"]["detectedAt"])),
        removed,
        // Kubernetes writes these two in whole seconds.
        made: since(&pod["metadata"]["creationTimestamp"]).max(removed),
        started: since(&pod["status"]["containerStatuses"][0]["state"]["running"]["startedAt"]).max(removed),
        healthy: seconds(healthy.as_millisecond() - stopped),
    };
    // The build folder, which contains `debug/examples/`.
    let file = launcher().ancestors().nth(3).unwrap_or(Path::new(".")).join("healing.svg");
    std::fs::write(&file, draw(VICTIM, &healing)).map_err(|error| format!("{}: {error}", file.display()))?;
    println!("\nThe picture:  {}", file.display());
    println!("Look around:  export KUBECONFIG={}", cluster(&["kubeconfig"])?.trim());
    println!("              {} kubectl get nhp,nrem,net -A", launcher().display());
    println!("Remove it:    make down");
    Ok(format!(
        "healed {VICTIM} in {:.1} s (detected {:.1}, acted {:.1}, healthy {:.1})",
        seconds(healthy.as_millisecond() - stopped),
        seconds(at(&done["spec"]["detectedAt"])),
        seconds(at(&done["status"]["actedAt"])),
        seconds(healthy.as_millisecond() - stopped),
    ))
}

fn say(what: &str) {
    println!("• {what}");
}

#[expect(clippy::cast_precision_loss, reason = "minutes of milliseconds")]
fn seconds(millis: i64) -> f64 {
    millis as f64 / 1000.0
}
