//! A relayer is judged by its chains. Its own metrics say that all is well.

mod chains;

use std::{ops::Range, time::Duration};

use mainstay_test_support::fleet::{NAMESPACE, stateful_set};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{MINUTE, SECOND, Scenario, condition, outcome, policy_with, text};
use chains::{Chains, IDS, TRUSTING_PERIOD};

const POD: &str = "hermes-0";

struct Relayer {
    scenario: Scenario,
    chains: Chains,
}

impl Relayer {
    /// With Mainstay running, and after the pod's warm-up.
    async fn start(channels: usize, source: Value, prepare: impl FnOnce(&mut chains::State)) -> Self {
        let mut scenario = Scenario::empty();
        let chains = Chains::serve(&scenario.fleet.cluster);
        prepare(&mut chains.state());
        for id in IDS {
            scenario.fleet.create(
                json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": id},
                "spec": {"family": "CometBFT", "chainId": id, "allowedNamespaces": [NAMESPACE],
                    "references": [{"name": "public", "url": format!("http://{id}.test")}]}}),
            );
        }
        let mut workload = stateful_set("hermes", 1);
        workload["spec"]["template"]["spec"]["containers"][0]["ports"] =
            json!([{"name": "rest", "containerPort": 3000}, {"name": "metrics", "containerPort": 3001}]);
        scenario.fleet.create(workload);
        let channels: Vec<_> = (0..channels).map(|number| format!("transfer/channel-{number}")).collect();
        let listed = IDS.map(|id| {
            json!({"network": id, "channels": channels, "account": "cosmos1relayer", "denom": "uatom", "minBalance": 10_000})
        });
        let spec = json!({"network": IDS[0], "joins": [IDS[1]], "telemetry": [source, {"name": "ibc", "ibc": {"chains": listed}}],
            "remediation": {"clearPackets": {}, "restart": {}, "page": {}}});
        scenario.fleet.create(policy_with("hermes", "Relayer", &spec));
        scenario.start_operator();
        scenario.wait_until_healthy(1).await;
        sleep(4 * MINUTE).await;
        Self { scenario, chains }
    }

    async fn plain() -> Self {
        Self::start(1, metrics(), |_| {}).await
    }

    /// Sends a packet every ten seconds, which arrives at once.
    fn start_traffic(&self) {
        let chains = self.chains.clone();
        tokio::spawn(async move {
            loop {
                sleep(10 * SECOND).await;
                chains.state().send(0).complete();
            }
        });
    }

    async fn assert_step_after(&self, step: &str, since: Duration, seconds: Range<u64>) {
        self.scenario.wait_until(step, || self.scenario.steps(POD).iter().any(|taken| taken == step)).await;
        self.assert_waited(since, seconds);
    }

    #[track_caller]
    fn assert_waited(&self, since: Duration, seconds: Range<u64>) {
        let waited = self.scenario.elapsed().saturating_sub(since).as_secs();
        assert!(seconds.contains(&waited), "{waited} s\n{}", self.scenario.describe());
    }

    #[track_caller]
    fn assert_left_alone(&self) {
        let Self { scenario, .. } = self;
        let counts =
            (scenario.fleet.count_healthy(), scenario.steps(POD).len(), scenario.fleet.cluster.notices().len());
        assert_eq!(counts, (1, 0, 0), "{}", scenario.describe());
    }

    fn has_announced_recovery(&self) -> bool {
        let notices = self.scenario.fleet.cluster.notices();
        notices
            .iter()
            .any(|notice| notice.body["state"] == "resolved" || notice.body.to_string().contains("works again"))
    }

    async fn assert_paged_with(&self, words: &str) {
        let page = self.scenario.wait_for_page("firing").await.to_string();
        assert!(page.contains(words), "{page}");
    }

    fn read_limitations(&self) -> String {
        text(&condition(&self.scenario.get("nodehealthpolicies", "hermes"), "Limited")["message"]).into()
    }
}

fn metrics() -> Value {
    json!({"name": "metrics", "scrape": {"port": "metrics"}})
}

#[tokio::test(start_paused = true)]
async fn stuck_packet_is_cleared_on_a_quiet_and_on_a_busy_channel_also_without_metrics() {
    for (is_busy, source) in
        [(false, metrics()), (true, metrics()), (false, json!({"name": "metrics", "hermes": {}}))]
    {
        let relayer = Relayer::start(1, source, |_| {}).await;
        if is_busy {
            relayer.start_traffic();
        }
        let sent_at = relayer.scenario.elapsed();
        relayer.chains.state().send(0);
        relayer.assert_step_after("clearPackets", sent_at, 45..65).await;
        relayer.chains.state().relay();
        relayer.scenario.wait_for_phase(POD, "clearPackets", "Succeeded").await;
        sleep(5 * MINUTE).await;
        relayer.scenario.assert_removed(&[]);
        relayer.scenario.assert_alerts(0);
    }
}

#[tokio::test(start_paused = true)]
async fn restart_follows_a_clearing_in_vain_and_succeeds_only_with_the_delivery() {
    let relayer = Relayer::plain().await;
    let sent_at = relayer.scenario.elapsed();
    relayer.chains.state().send(0);
    relayer.assert_step_after("restart", sent_at, 140..180).await;
    sleep(3 * MINUTE).await;
    let restart =
        relayer.scenario.remediations(POD).into_iter().find(|of| of["spec"]["action"]["restart"].is_object());
    assert_eq!((outcome(&restart.unwrap()).0, relayer.has_announced_recovery()), ("Verifying", false));
    relayer.chains.state().relay();
    relayer.scenario.wait_until_restarted(POD).await;
    relayer.scenario.assert_alerts(0);
}

#[tokio::test(start_paused = true)]
async fn restart_that_delivers_succeeds_although_the_wallet_runs_low() {
    let relayer = Relayer::plain().await;
    for _ in 0..20 {
        let balance = relayer.chains.state().balance;
        relayer.chains.state().balance = balance - balance / 200;
        sleep(MINUTE).await;
    }
    let targets = relayer.scenario.get("nodehealthpolicies", "hermes")["status"]["targets"].to_string();
    assert!(targets.contains("its wallet lasts for") && targets.contains("Suspect"), "{targets}");
    let sent_at = relayer.scenario.elapsed();
    relayer.chains.state().send(0);
    relayer.assert_step_after("restart", sent_at, 140..180).await;
    sleep(30 * SECOND).await;
    relayer.chains.state().relay();
    sleep(2 * MINUTE).await;
    let restart =
        relayer.scenario.remediations(POD).into_iter().find(|of| of["spec"]["action"]["restart"].is_object());
    assert_eq!(outcome(&restart.unwrap()).0, "Succeeded", "{}", relayer.scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn status_announces_the_restart_of_a_hang_for_its_short_wait() {
    let relayer = Relayer::plain().await;
    relayer.scenario.hang(POD);
    let mut announced = Vec::new();
    while relayer.scenario.steps(POD).is_empty() {
        let incident = relayer.scenario.get("nodehealthpolicies", "hermes")["status"]["incidents"][0].clone();
        let read = |field: &str| text(&incident[field]).parse::<jiff::Timestamp>().ok();
        if let Some((since, at)) = read("since").zip(read("nextAt")) {
            announced.push((at.duration_since(since).as_secs(), text(&incident["next"]).to_owned()));
        }
        sleep(SECOND).await;
    }
    let is_true = |(seconds, next): &(i64, String)| *seconds <= 30 || next.contains("sooner for a hang");
    assert!(!announced.is_empty() && announced.iter().all(is_true), "{announced:?}");
}

#[tokio::test(start_paused = true)]
async fn chain_that_makes_blocks_is_never_the_cause() {
    let relayer = Relayer::plain().await;
    relayer.chains.state().send(0);
    for _ in 0..300 {
        sleep(SECOND).await;
        let status = relayer.scenario.get("nodehealthpolicies", "hermes")["status"].to_string();
        assert!(!status.contains("makes no blocks"), "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn packet_that_no_step_delivers_is_paged_once_and_given_up_after_an_hour_of_other_traffic() {
    let relayer = Relayer::plain().await;
    relayer.start_traffic();
    relayer.chains.state().send(0).acknowledge();
    relayer.assert_paged_with("transfer/channel-0 of chain hub-1 (the acknowledgement of packet 1)").await;
    sleep(60 * MINUTE).await;
    relayer.scenario.assert_removed(&[POD]);
    relayer.scenario.assert_alerts(1);
    assert_eq!(relayer.scenario.fleet.count_healthy(), 1, "{}", relayer.scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn forwarded_packet_and_filtered_channel_and_idleness_are_no_fault() {
    let relayer = Relayer::plain().await;
    relayer.chains.state().send(0).is_received = true;
    relayer.chains.state().send(7);
    sleep(30 * MINUTE).await;
    relayer.assert_left_alone();
    assert!(!relayer.read_limitations().contains("metrics"), "{}", relayer.read_limitations());
}

#[tokio::test(start_paused = true)]
async fn packet_that_waits_for_a_halted_chain_costs_no_restart() {
    let relayer = Relayer::plain().await;
    let height = relayer.chains.state().height(1);
    relayer.chains.state().halted_at = Some(height);
    relayer.chains.state().send(0);
    sleep(15 * MINUTE).await;
    relayer.chains.state().halted_at = None;
    sleep(25 * SECOND).await;
    relayer.chains.state().relay();
    sleep(5 * MINUTE).await;
    relayer.scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn empty_wallet_is_paged_with_its_account_and_gets_no_restart() {
    let relayer = Relayer::plain().await;
    let emptied_at = relayer.scenario.elapsed();
    relayer.chains.state().balance = 9_999;
    relayer.chains.state().send(0);
    relayer.assert_paged_with("chain zone-1 (account cosmos1relayer has 9999 uatom, and needs 10000)").await;
    relayer.assert_waited(emptied_at, 20..60);
    sleep(30 * MINUTE).await;
    assert!(!relayer.has_announced_recovery(), "{}", relayer.scenario.describe());

    relayer.chains.state().balance = 5_000_000;
    relayer.assert_step_after("clearPackets", emptied_at, 1_800..2_000).await;
    sleep(15 * SECOND).await;
    relayer.chains.state().relay();
    relayer.scenario.wait_for_page("resolved").await;
    relayer.scenario.assert_removed(&[]);
    relayer.scenario.assert_alerts(1);
}

#[tokio::test(start_paused = true)]
async fn client_is_paged_days_before_its_expiry_and_an_expired_one_at_once() {
    let relayer = Relayer::plain().await;
    relayer.chains.state().client_age = Some(TRUSTING_PERIOD * 2 / 3);
    sleep(70 * MINUTE).await;
    relayer.scenario.assert_alerts(0);
    relayer.chains.state().client_age = Some(TRUSTING_PERIOD * 76 / 100);
    sleep(40 * MINUTE).await;
    relayer.assert_paged_with("chain zone-1 (client 07-tendermint-0, which expires in 57 h)").await;

    let mut relayer = Relayer::plain().await;
    relayer.chains.state().client_age = Some(TRUSTING_PERIOD + 1);
    relayer.chains.state().send(0);
    relayer.scenario.operators[0].kill();
    relayer.scenario.start_operator();
    let began = relayer.scenario.elapsed();
    relayer.assert_paged_with("(client 07-tendermint-0, which has expired)").await;
    relayer.assert_waited(began, 0..45);
    sleep(20 * MINUTE).await;
    relayer.scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn page_about_a_wallet_or_a_client_keeps_no_hang_from_its_restart() {
    let expire = |chains: &mut chains::State| chains.client_age = Some(TRUSTING_PERIOD * 8 / 10);
    let empty = |chains: &mut chains::State| {
        chains.balance = 9_999;
        chains.send(0);
    };
    for (prepare, words) in [(expire as fn(&mut _), "which expires in"), (empty, "and needs 10000")] {
        let relayer = Relayer::plain().await;
        prepare(&mut relayer.chains.state());
        sleep(60 * MINUTE).await;
        relayer.assert_paged_with(words).await;
        for hangs in 1..=3 {
            relayer.scenario.hang(POD);
            sleep(45 * SECOND).await;
            assert_eq!(
                relayer.scenario.steps(POD).iter().filter(|step| *step == "restart").count(),
                hangs,
                "{}",
                relayer.scenario.describe()
            );
            sleep(15 * MINUTE).await;
        }
        let steps = relayer.scenario.remediations(POD);
        let mut restarts = steps.iter().filter(|of| of["spec"]["action"]["restart"].is_object());
        assert!(restarts.all(|restart| outcome(restart).0 == "Succeeded"), "{}", relayer.scenario.describe());
        assert!(!relayer.has_announced_recovery(), "{}", relayer.scenario.describe());
    }
}

#[tokio::test(start_paused = true)]
async fn restart_of_mainstay_ends_no_page_about_a_packet_that_has_waited_for_hours() {
    for kept_blocks in [u64::MAX, 100] {
        let mut relayer = Relayer::start(1, metrics(), |chains| chains.kept_blocks = kept_blocks).await;
        relayer.chains.state().send(0);
        sleep(70 * MINUTE).await;
        relayer.scenario.operators[0].kill();
        relayer.scenario.start_operator();
        sleep(15 * MINUTE).await;
        assert!(!relayer.has_announced_recovery(), "{}", relayer.scenario.describe());
        relayer.chains.state().relay();
        relayer.scenario.wait_for_page("resolved").await;
    }
}

#[tokio::test(start_paused = true)]
async fn restart_of_mainstay_forgets_no_stuck_packet_also_on_a_pruned_node() {
    for kept_blocks in [u64::MAX, 100] {
        let mut relayer = Relayer::start(1, metrics(), |chains| chains.kept_blocks = kept_blocks).await;
        let sent_at = relayer.scenario.elapsed();
        relayer.chains.state().send(0);
        sleep(100 * SECOND).await;
        relayer.scenario.operators[0].kill();
        relayer.scenario.start_operator();
        relayer.assert_step_after("restart", sent_at, 140..270).await;
        assert!(!relayer.has_announced_recovery(), "{}", relayer.scenario.describe());
    }
}

#[tokio::test(start_paused = true)]
async fn status_says_when_only_the_metrics_judge() {
    let relayer = Relayer::plain().await;
    relayer.chains.state().down.insert(1);
    sleep(7 * MINUTE).await;
    let said = relayer.read_limitations();
    assert!(said.contains("Network/zone-1 cannot be read") && said.contains("only by its own metrics"), "{said}");
    assert_eq!((relayer.scenario.fleet.count_healthy(), relayer.scenario.steps(POD).len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn two_hundred_channels_with_undeliverable_packets_cost_two_requests_a_second_and_no_step() {
    let spread = |chains: &mut chains::State| (0..200).for_each(|channel| chains.add_old_packets(channel, 50));
    let on_one = |chains: &mut chains::State| chains.add_old_packets(0, 10_000);
    for prepare in [spread, on_one] {
        let relayer = Relayer::start(200, metrics(), prepare).await;
        relayer.start_traffic();
        sleep(45 * MINUTE).await;
        relayer.assert_left_alone();
        let sent_at = relayer.scenario.elapsed();
        relayer.chains.state().send(199);
        relayer.assert_step_after("clearPackets", sent_at, 45..360).await;
        for seconds in &relayer.chains.state().requests {
            assert!(seconds.windows(21).all(|of| of[20] - of[0] >= 10), "over 20 requests in ten seconds");
        }
    }
}
