//! The real process of a launcher and its command: start, end and cleanup.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    sync::atomic::Ordering,
    thread,
    time::{Duration, Instant},
};

use mainstay_signing::{Epoch, Event, HandOver, Height, LaunchedSigner, Phase, Record, Timing};
use tempfile::TempDir;

use crate::signer::rig::{ANYWHERE, Gate, POD, Server, gate, identity, refused};

const HOLD: u64 = 3_000;
const HAND_OVER: HandOver =
    HandOver::Launcher(LaunchedSigner::Command, Timing { hold: HOLD, drift: 0, margin: 0 });
/// Tolerance for a busy machine.
const SLACK: Duration = Duration::from_millis(400);

/// Writes its PID and its environment to `started`, and runs until it is ended.
const LASTING: &str = "echo $$ $MAINSTAY_EPOCH $MAINSTAY_FLOOR >> started; while :; do sleep 0.05; done";
/// Writes its PID to `started`, and ignores SIGTERM.
const STUBBORN: &str = "trap '' TERM; echo $$ >> started; while :; do sleep 0.05; done";

/// The folder of a launcher, in memory as the key requires.
struct Site(TempDir);

impl Site {
    fn new() -> Self {
        let site = Self(tempfile::tempdir_in("/dev/shm").unwrap());
        fs::write(site.path("secret"), "the key").unwrap();
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, server: &Server, script: &str) -> Command {
        let mut command = gate(&self.path("kubeconfig"), server.port, &identity(), ANYWHERE);
        command.current_dir(self.0.path()).args(["--grace", "1", "--key-from", "secret"]);
        command.arg("--key-to").arg(self.path("key")).args(["--", "sh", "-c", script]);
        command
    }

    fn start(&self, server: &Server, script: &str) -> Gate {
        let log = fs::OpenOptions::new().append(true).create(true).open(self.path("log")).unwrap();
        Gate::of(self.command(server, script).stdout(log.try_clone().unwrap()).stderr(log))
    }

    /// A launcher whose command runs, and the command's PID.
    fn running(&self, server: &Server, script: &str) -> (Gate, u32) {
        server.offer_to(POD, HAND_OVER);
        let launcher = self.start(server, script);
        within("it starts", Duration::from_secs(20), || !self.words("started").is_empty());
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

fn within(what: &str, time: Duration, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < time, "{what}: not within {time:?}");
        thread::sleep(Duration::from_millis(5));
    }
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

fn send(name: &str, process: u32) {
    assert!(Command::new("kill").args([&format!("-{name}"), &process.to_string()]).status().unwrap().success());
}

fn is_sealed(record: &Record) -> bool {
    record.sealed.is_some()
}

#[test]
fn command_runs_on_the_active_signer_only() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    server.offer_to("uid-b", HAND_OVER);
    let _launcher = site.start(&server, LASTING);
    within("it looks", Duration::from_secs(20), || server.asked.lock().unwrap().is_some());
    thread::sleep(Duration::from_secs(1));
    assert!(site.words("started").is_empty() && !site.has_key());
    assert_eq!(server.record().claims, 0);
    // Fail over to this pod.
    server.step(Event::Wanted { epoch: Epoch(1) });
    server.step(Event::Released { epoch: Epoch(1), uid: "uid-b".into() });
    server.offer_to(POD, HAND_OVER);
    within("it starts", Duration::from_secs(5), || !site.words("started").is_empty());
    assert_eq!(site.words("started")[1..], ["2", "100"], "its signing term and floor");
    assert_eq!(fs::read_to_string(site.path("key")).unwrap(), "the key");
}

#[test]
fn command_is_killed_in_time_without_an_api_server() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let (launcher, command) = site.running(&server, STUBBORN);
    thread::sleep(Duration::from_secs(1));
    assert!(runs(command));
    server.hangs.store(true, Ordering::Relaxed);
    within("it ends", Duration::from_secs(10), || !runs(command));
    // The time counts from before the request.
    let held = server.asked.lock().unwrap().unwrap().elapsed();
    println!("killed {held:?} after the last answered request");
    assert!(held <= Duration::from_millis(HOLD) + SLACK, "{held:?}");
    assert!(held >= Duration::from_millis(HOLD - 500), "killed too early: {held:?}");
    within("the key is wiped", Duration::from_secs(1), || !site.has_key());
    // The signing term is sealed as soon as the API server answers.
    assert!(!is_sealed(&server.record()));
    server.hangs.store(false, Ordering::Relaxed);
    assert_eq!(launcher.end().0, Some(137));
    assert!(is_sealed(&server.record()));
    assert_eq!(site.words("started").len(), 1);
}

#[test]
fn command_is_killed_in_time_if_its_launcher_is_stopped() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let (launcher, command) = site.running(&server, STUBBORN);
    launcher.signal("STOP");
    thread::sleep(Duration::from_millis(200));
    within("it ends", Duration::from_secs(10), || !runs(command));
    let held = server.asked.lock().unwrap().unwrap().elapsed();
    println!("killed {held:?} after the last request, with a stopped launcher");
    assert!(held <= Duration::from_millis(HOLD) + SLACK, "{held:?}");
    launcher.signal("CONT");
    assert_eq!(launcher.end().0, Some(137));
    assert!(is_sealed(&server.record()) && !site.has_key());
}

#[test]
fn command_and_descendants_end_with_a_killed_launcher() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    // With a descendant that leaves its process group and its parent.
    let script = format!("setsid sh -c 'echo $$ > stray; while :; do sleep 0.05; done' & {STUBBORN}");
    let (launcher, command) = site.running(&server, &script);
    within("the descendant starts", Duration::from_secs(5), || !site.words("stray").is_empty());
    let stray = site.words("stray")[0].parse().unwrap();
    let watchdog = watchdog(command);
    drop(launcher);
    // One second of grace after SIGTERM.
    within("all of it ends", Duration::from_secs(2), || !runs(command) && !runs(stray) && !runs(watchdog));
    assert!(!site.has_key());
    assert!(!is_sealed(&server.record()), "no process was left to seal it");
}

#[test]
fn command_ends_with_a_killed_watchdog_and_the_term_is_sealed() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let script = format!("setsid sh -c 'echo $$ > stray; while :; do sleep 0.05; done' & {STUBBORN}");
    let (launcher, command) = site.running(&server, &script);
    within("the descendant starts", Duration::from_secs(5), || !site.words("stray").is_empty());
    let stray = site.words("stray")[0].parse().unwrap();
    send("KILL", watchdog(command));
    within("all of it ends", Duration::from_secs(2), || !runs(command) && !runs(stray));
    assert_eq!(launcher.end().0, Some(137));
    assert!(is_sealed(&server.record()) && !site.has_key());
}

#[test]
fn stopped_watchdog_is_killed_with_its_command() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let (_launcher, command) = site.running(&server, STUBBORN);
    send("STOP", watchdog(command));
    server.hangs.store(true, Ordering::Relaxed);
    within("it ends", Duration::from_secs(10), || !runs(command));
    let held = server.asked.lock().unwrap().unwrap().elapsed();
    println!("killed {held:?} after the last request, with a stopped watchdog");
    assert!(held <= Duration::from_millis(HOLD + 1_000) + SLACK, "{held:?}");
}

#[test]
fn second_launcher_of_a_pod_starts_no_command() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let (first, command) = site.running(&server, LASTING);
    let second = Site::new();
    let other = second.start(&server, LASTING);
    thread::sleep(Duration::from_secs(2));
    assert!(runs(command) && second.words("started").is_empty());
    assert_eq!(server.record().claims, 1);
    // Nor after the first launcher was killed: the end of its command is not proven.
    drop(first);
    thread::sleep(Duration::from_millis(HOLD + 1_000));
    assert!(second.words("started").is_empty() && server.record().claims == 1);
    // It exits with an error, so that the container's restarts show the problem.
    assert_eq!(other.end().0, Some(2));
    let log = fs::read_to_string(second.path("log")).unwrap();
    assert!(log.contains("delete the pod"), "{log}");
    assert!(!is_sealed(&server.record()));
}

#[test]
fn launcher_stops_its_command_and_seals_on_shutdown() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let script = "trap 'echo asked > asked; exit 7' TERM; echo $$ > started; while :; do sleep 0.05; done";
    let (launcher, command) = site.running(&server, script);
    launcher.signal("TERM");
    let (code, took) = launcher.end();
    assert_eq!(code, Some(7), "{}", fs::read_to_string(site.path("log")).unwrap());
    println!("ended after {took:?}");
    assert!(!runs(command) && site.words("asked") == ["asked"] && !site.has_key());
    let record = server.record();
    assert_eq!((record.sealed, matches!(record.phase, Phase::Active(_))), (Some(Height(100)), true));
}

#[test]
fn command_exit_ends_the_signing_term_and_restart_gets_the_next() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let (launcher, _) = site.running(&server, "echo $$ >> started; sleep 0.3; exit 3");
    assert_eq!(launcher.end().0, Some(3));
    assert!(is_sealed(&server.record()));
    server.step(Event::Wanted { epoch: Epoch(1) });
    server.step(Event::Found { proof: None, share: mainstay_signing::Share::Unknown, waited: 0 });
    server.offer_to(POD, HAND_OVER);
    let _next = site.start(&server, LASTING);
    within("it starts again", Duration::from_secs(5), || site.words("started").len() == 4);
    assert_eq!(site.words("started")[2..], ["2", "100"]);
}

#[test]
fn revoked_signing_term_ends_the_command_and_is_sealed() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let (launcher, command) = site.running(&server, LASTING);
    server.step(Event::Wanted { epoch: Epoch(1) });
    let begun = Instant::now();
    within("it ends", Duration::from_secs(5), || !runs(command));
    assert_eq!(launcher.end().0, Some(143));
    println!("revoked, ended and sealed after {:?}", begun.elapsed());
    let record = server.record();
    assert!(is_sealed(&record) && matches!(record.phase, Phase::Revoking { .. }));
}

#[test]
fn other_signals_are_forwarded_to_the_command() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    let script = "trap 'echo hup >> heard' HUP; trap 'echo usr1 >> heard' USR1; echo $$ > started; \
                  while :; do sleep 0.05; done";
    let (launcher, command) = site.running(&server, script);
    launcher.signal("HUP");
    within("it hears", Duration::from_secs(5), || site.words("heard") == ["hup"]);
    launcher.signal("USR1");
    within("it hears", Duration::from_secs(5), || site.words("heard") == ["hup", "usr1"]);
    assert!(runs(command));
}

#[test]
fn failed_start_seals_the_term_and_key_is_not_written_to_a_disk() {
    let (server, site) = (Server::unclaimed(100), Site::new());
    server.offer_to(POD, HAND_OVER);
    let mut command = gate(&site.path("kubeconfig"), server.port, &identity(), ANYWHERE);
    command.args(["--", "/no/such/program"]);
    let launcher = Gate::of(&mut command);
    assert_eq!(launcher.end().0, Some(2));
    assert!(is_sealed(&server.record()));
    let mut command = gate(&site.path("kubeconfig"), server.port, &identity(), ANYWHERE);
    command.args(["--key-from", "/from", "--key-to", "/proc/key", "--", "true"]);
    let said = refused(&mut command);
    assert!(said.contains("medium Memory"), "{said}");
}
