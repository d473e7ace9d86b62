//! The real process of a launcher and its command: start, end and cleanup.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    time::{Duration, Instant},
};

use mainstay_signing::{Epoch, Event, HandOver, Height, LaunchedSigner, Phase, Record, Timing};
use mainstay_test_support::{signing_records::LONG_HOLD, wait::eventually_blocking};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::signer::support::{
    api_server::{POD, Server, identity},
    signer_process::{ANY_PORT, SignerProcess, signer_command, startup_error},
};

/// For the tests in which the hold ends (milliseconds). They check that the command is killed, and not too early. That it
/// is killed on time is tested with the watchdog, which takes the time as an argument.
const SHORT_HOLD: u64 = 6_000;

const fn hand_over(hold: u64) -> HandOver {
    HandOver::Launcher(LaunchedSigner::Command, Timing { hold, drift: 0, margin: 0 })
}

/// Writes its PID and its environment to `started`, and runs until it is ended.
const RUNS_UNTIL_SIGTERM: &str = "echo $$ $MAINSTAY_EPOCH $MAINSTAY_FLOOR >> started; while :; do sleep 1; done";
/// Writes its PID to `started`, and ignores SIGTERM.
const IGNORES_SIGTERM: &str = "trap '' TERM; echo $$ >> started; while :; do sleep 1; done";

/// The folder of a launcher, in memory as the key requires.
struct SignerPod(TempDir);

impl SignerPod {
    fn new() -> Self {
        let pod = Self(tempfile::tempdir_in("/dev/shm").unwrap());
        fs::write(pod.path("secret"), "the key").unwrap();
        pod
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, server: &Server, script: &str) -> Command {
        let mut command = signer_command(&self.path("kubeconfig"), server, &identity(), ANY_PORT);
        // Only a command that ignores SIGTERM has to reach the end of its grace.
        let grace = if script.contains(IGNORES_SIGTERM) { "1" } else { "300" };
        command.current_dir(self.0.path()).args(["--grace", grace, "--key-from", "secret"]);
        command.arg("--key-to").arg(self.path("key")).args(["--", "sh", "-c", script]);
        command
    }

    fn start(&self, server: &Server, script: &str) -> SignerProcess {
        let log = fs::OpenOptions::new().append(true).create(true).open(self.path("log")).unwrap();
        SignerProcess::spawn(self.command(server, script).stdout(log.try_clone().unwrap()).stderr(log))
    }

    /// A launcher whose command runs, and the command's PID.
    fn running(&self, server: &Server, script: &str) -> (SignerProcess, u32) {
        self.running_with_hold(server, script, LONG_HOLD)
    }

    fn running_with_hold(&self, server: &Server, script: &str, hold: u64) -> (SignerProcess, u32) {
        server.offer_to(POD, hand_over(hold));
        let launcher = self.start(server, script);
        eventually_blocking("the command starts", || {
            self.words("started").pop().ok_or_else(|| fs::read_to_string(self.path("log")).unwrap())
        });
        (launcher, self.words("started")[0].parse().unwrap())
    }

    fn words(&self, name: &str) -> Vec<String> {
        let text = fs::read_to_string(self.path(name)).unwrap_or_default();
        // The last line may be incomplete.
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        whole.split_whitespace().map(Into::into).collect()
    }

    fn has_key(&self) -> bool {
        self.path("key").exists()
    }
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    eventually_blocking(what, || holds().then_some(()).ok_or("not yet"));
}

/// Injects a fault that ends the renewals of [`SHORT_HOLD`], and waits for the end of the command. Returns the time since
/// the fault.
fn wait_for_the_hold_to_end(server: &Server, command: u32, fault: impl FnOnce()) -> Duration {
    // The second of these reads was sent after this instant, and has renewed the hold before the third arrives.
    let before_renewal = Instant::now();
    server.wait_for_reads(3);
    fault();
    let injected = Instant::now();
    wait_until("the command is killed", || !runs(command));
    let held = before_renewal.elapsed();
    assert!(held >= Duration::from_millis(SHORT_HOLD), "killed too early: {held:?}");
    injected.elapsed()
}

/// Whether a process runs. Zombies do not.
fn runs(process: u32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with(['Z', 'X']))
}

/// The PID of the watchdog, which is the parent of the command.
fn watchdog(command: u32) -> u32 {
    let stat = fs::read_to_string(format!("/proc/{command}/stat")).unwrap();
    stat.rsplit_once(") ").unwrap().1.split_whitespace().nth(1).unwrap().parse().unwrap()
}

fn send(signal: Signal, process: u32) {
    kill_process(Pid::from_raw(process.try_into().unwrap()).unwrap(), signal).unwrap();
}

fn is_sealed(record: &Record) -> bool {
    record.sealed.is_some()
}

#[test]
fn command_runs_on_the_active_signer_only() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    server.offer_to("uid-b", hand_over(LONG_HOLD));
    let _launcher = pod.start(&server, RUNS_UNTIL_SIGTERM);
    server.wait_for_reads(10);
    assert!(pod.words("started").is_empty() && !pod.has_key());
    assert_eq!(server.record().claims, 0);
    // Fail over to this pod.
    server.step(&Event::Wanted { epoch: Epoch(1) });
    server.step(&Event::Released { epoch: Epoch(1), uid: "uid-b".into() });
    server.offer_to(POD, hand_over(LONG_HOLD));
    wait_until("the command starts", || !pod.words("started").is_empty());
    assert_eq!(pod.words("started")[1..], ["2", "100"], "its signing term and floor");
    assert_eq!(fs::read_to_string(pod.path("key")).unwrap(), "the key");
}

#[test]
fn command_is_killed_after_its_hold_without_an_api_server() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let (launcher, command) = pod.running_with_hold(&server, IGNORES_SIGTERM, SHORT_HOLD);
    wait_for_the_hold_to_end(&server, command, || server.hang());
    wait_until("the key is wiped", || !pod.has_key());
    // The signing term is sealed as soon as the API server answers.
    assert!(!is_sealed(&server.record()));
    server.recover();
    assert_eq!(launcher.wait(), Some(137));
    assert!(is_sealed(&server.record()));
    assert_eq!(pod.words("started").len(), 1);
}

#[test]
fn command_is_killed_after_its_hold_if_its_launcher_is_stopped() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let (launcher, command) = pod.running_with_hold(&server, IGNORES_SIGTERM, SHORT_HOLD);
    wait_for_the_hold_to_end(&server, command, || launcher.signal(Signal::STOP));
    launcher.signal(Signal::CONT);
    assert_eq!(launcher.wait(), Some(137));
    assert!(is_sealed(&server.record()) && !pod.has_key());
}

#[test]
fn command_and_descendants_end_with_a_killed_launcher() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    // With a descendant that leaves its process group and its parent.
    let script = format!("setsid sh -c 'echo $$ > descendant; while :; do sleep 1; done' & {IGNORES_SIGTERM}");
    let (launcher, command) = pod.running(&server, &script);
    wait_until("the descendant starts", || !pod.words("descendant").is_empty());
    let descendant = pod.words("descendant")[0].parse().unwrap();
    let watchdog = watchdog(command);
    drop(launcher);

    wait_until("all processes end", || !runs(command) && !runs(descendant) && !runs(watchdog));
    assert!(!pod.has_key());
    assert!(!is_sealed(&server.record()), "no process was left to seal it");
}

#[test]
fn command_ends_with_a_killed_watchdog_and_the_term_is_sealed() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let script = format!("setsid sh -c 'echo $$ > descendant; while :; do sleep 1; done' & {IGNORES_SIGTERM}");
    let (launcher, command) = pod.running(&server, &script);
    wait_until("the descendant starts", || !pod.words("descendant").is_empty());
    let descendant = pod.words("descendant")[0].parse().unwrap();
    send(Signal::KILL, watchdog(command));
    wait_until("all processes end", || !runs(command) && !runs(descendant));
    assert_eq!(launcher.wait(), Some(137));
    assert!(is_sealed(&server.record()) && !pod.has_key());
}

#[test]
fn stopped_watchdog_is_killed_with_its_command() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let (_launcher, command) = pod.running_with_hold(&server, IGNORES_SIGTERM, SHORT_HOLD);
    wait_for_the_hold_to_end(&server, command, || {
        send(Signal::STOP, watchdog(command));
        server.hang();
    });
}

#[test]
fn second_launcher_of_a_pod_starts_no_command() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let (first, command) = pod.running(&server, RUNS_UNTIL_SIGTERM);
    let assert_refused = || {
        let second = SignerPod::new();
        // It exits with an error, so that the container's restarts show the problem.
        assert_eq!(second.start(&server, RUNS_UNTIL_SIGTERM).wait(), Some(2));
        let log = fs::read_to_string(second.path("log")).unwrap();
        assert!(log.contains("delete the pod"), "{log}");
        assert!(second.words("started").is_empty() && server.record().claims == 1);
    };
    assert_refused();
    assert!(runs(command));
    // Nor after the first launcher was killed: the end of its command is not proven.
    drop(first);
    wait_until("the command ends", || !runs(command));
    assert_refused();
    assert!(!is_sealed(&server.record()));
}

#[test]
fn launcher_stops_its_command_and_seals_on_shutdown() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let script = "trap 'echo asked > asked; exit 7' TERM; echo $$ > started; while :; do sleep 1; done";
    let (launcher, command) = pod.running(&server, script);
    launcher.signal(Signal::TERM);
    assert_eq!(launcher.wait(), Some(7), "{}", fs::read_to_string(pod.path("log")).unwrap());

    assert!(!runs(command) && pod.words("asked") == ["asked"] && !pod.has_key());
    let record = server.record();
    assert_eq!((record.sealed, matches!(record.phase, Phase::Active(_))), (Some(Height(100)), true));
}

#[test]
fn command_exit_ends_the_signing_term_and_restart_gets_the_next() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let (launcher, _) = pod.running(&server, "echo $$ >> started; exit 3");
    assert_eq!(launcher.wait(), Some(3));
    assert!(is_sealed(&server.record()));
    server.step(&Event::Wanted { epoch: Epoch(1) });
    server.step(&Event::Found { proof: None, share: mainstay_signing::Share::Unknown, waited: 0 });
    server.offer_to(POD, hand_over(LONG_HOLD));
    let _next = pod.start(&server, RUNS_UNTIL_SIGTERM);
    wait_until("the command starts again", || pod.words("started").len() == 4);
    assert_eq!(pod.words("started")[2..], ["2", "100"]);
}

#[test]
fn revoked_signing_term_ends_the_command_and_is_sealed() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let (launcher, command) = pod.running(&server, RUNS_UNTIL_SIGTERM);
    server.step(&Event::Wanted { epoch: Epoch(1) });

    wait_until("the command ends", || !runs(command));
    assert_eq!(launcher.wait(), Some(143));

    let record = server.record();
    assert!(is_sealed(&record) && matches!(record.phase, Phase::Revoking { .. }));
}

#[test]
fn other_signals_are_forwarded_to_the_command() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    let script = "trap 'echo hup >> heard' HUP; trap 'echo usr1 >> heard' USR1; echo $$ > started; \
                  while :; do sleep 1; done";
    let (launcher, command) = pod.running(&server, script);
    launcher.signal(Signal::HUP);
    wait_until("the command gets the signal", || pod.words("heard") == ["hup"]);
    launcher.signal(Signal::USR1);
    wait_until("the command gets the signal", || pod.words("heard") == ["hup", "usr1"]);
    assert!(runs(command));
}

#[test]
fn failed_start_seals_the_term_and_key_is_not_written_to_a_disk() {
    let (server, pod) = (Server::unclaimed(100), SignerPod::new());
    server.offer_to(POD, hand_over(LONG_HOLD));
    let mut command = signer_command(&pod.path("kubeconfig"), &server, &identity(), ANY_PORT);
    command.args(["--", "/no/such/program"]);
    let launcher = SignerProcess::spawn(&mut command);
    assert_eq!(launcher.wait(), Some(2));
    assert!(is_sealed(&server.record()));
    let mut command = signer_command(&pod.path("kubeconfig"), &server, &identity(), ANY_PORT);
    command.args(["--key-from", "/from", "--key-to", "/proc/key", "--", "true"]);
    let text = startup_error(&mut command);
    assert!(text.contains("medium Memory"), "{text}");
}

mod measurements {
    use super::{Duration, IGNORES_SIGTERM, SHORT_HOLD, Server, SignerPod, wait_for_the_hold_to_end};

    #[test]
    #[ignore = "measures this machine: needs no other load"]
    fn command_is_gone_within_a_second_after_its_hold() {
        let (server, pod) = (Server::unclaimed(100), SignerPod::new());
        let (_launcher, command) = pod.running_with_hold(&server, IGNORES_SIGTERM, SHORT_HOLD);
        let took = wait_for_the_hold_to_end(&server, command, || server.hang());
        println!("gone {took:?} after the API server began to hang, with a hold of {SHORT_HOLD} ms");
        assert!(took <= Duration::from_millis(SHORT_HOLD + 1_000));
    }
}
