//! `mainstay dashboard`, with the objects alone: no pod of the operator answers.

use std::process::Stdio;

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::fleet::{HEALTHY, HUNG, ObservedFleet};

#[tokio::test(start_paused = true)]
async fn healthy_target_is_reached_and_a_missing_one_is_named() {
    let observed = ObservedFleet::start(1).await;
    let mut dashboard =
        observed.cli.command(&["dashboard", "--port", "0"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(dashboard.stdout.take().unwrap()).lines();
    let line = lines.next_line().await.unwrap().unwrap();
    let address = line.split(' ').next().unwrap();
    mainstay_net::tls::install();
    let get = async |path: &str| {
        let answer = reqwest::get(format!("{address}/api{path}")).await.unwrap();
        (answer.status().as_u16(), serde_json::from_str::<Value>(&answer.text().await.unwrap()).unwrap())
    };
    for (pod, health) in [(HEALTHY, "Healthy"), (HUNG, "Unhealthy")] {
        let (code, target) = get(&format!("/targets/chain/full-nodes/{pod}")).await;
        assert_eq!((code, target["health"].as_str()), (200, Some(health)), "{target}");
    }
    for pod in ["full-nodes-7", "unwatched-0"] {
        let (code, answer) = get(&format!("/targets/chain/full-nodes/{pod}")).await;
        assert!(
            code == 404 && answer["error"].as_str().unwrap().contains(&format!("has no target {pod}")),
            "{answer}"
        );
    }
    assert_eq!(get("/?q=nodes-0").await.1["found"]["targets"][0]["pod"], HEALTHY);
    let network = get("/").await.1["networks"][0]["name"].clone();
    let page = get(&format!("/networks/{}", network.as_str().unwrap())).await.1;
    let pods: Vec<_> = page["policies"][0]["targets"].as_array().unwrap().iter().map(|of| &of["pod"]).collect();
    assert_eq!(pods, [HUNG, HEALTHY, "full-nodes-2"]);
}
