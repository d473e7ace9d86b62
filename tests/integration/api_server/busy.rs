//! Commands at an API server that is busy, throttles or does not respond: they give up in time, and say what to do.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    path::PathBuf,
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use tempfile::TempDir;

/// Maximum duration of a command: its deadline of 10 s, and time to start on a busy machine.
const MOST: Duration = Duration::from_secs(14);

const BUSY: &str = "HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
const THROTTLED: &str = "HTTP/1.1 429 Too Many Requests\r\nretry-after: 1\r\ncontent-type: text/plain\r\n\
                         content-length: 18\r\nconnection: close\r\n\r\nToo many requests.";
const SILENT: &str = "";

/// A server that gives each of these answers once, and then repeats the last one.
struct Server {
    folder: TempDir,
}

/// The result of a command.
struct Ended {
    code: Option<i32>,
    took: Duration,
    /// When it wrote its first line to stderr.
    first_word: Option<Duration>,
    errors: String,
    output: String,
}

impl Server {
    fn start(answers: &'static [&'static str]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        thread::spawn(move || {
            let mut open = Vec::new();
            for (number, stream) in listener.incoming().flatten().enumerate() {
                let answer = answers.get(number).or(answers.last()).unwrap();
                if answer.is_empty() {
                    open.push(stream);
                } else {
                    respond(stream, answer);
                }
            }
        });
        let folder = TempDir::new().unwrap();
        let text = format!(
            "{{apiVersion: v1, kind: Config, current-context: c, contexts: [{{name: c, context: {{cluster: c, user: u}}}}], \
             clusters: [{{name: c, cluster: {{server: \"{url}\"}}}}], users: [{{name: u, user: {{token: t}}}}]}}"
        );
        std::fs::write(folder.path().join("kubeconfig"), text).unwrap();
        Self { folder }
    }

    fn kubeconfig(&self) -> PathBuf {
        self.folder.path().join("kubeconfig")
    }

    /// Runs a command, and kills it after `MOST`.
    fn run(&self, arguments: &[&str]) -> Ended {
        let begun = Instant::now();
        let mut child = Command::new(env!("CARGO_BIN_EXE_mainstay"))
            .args(arguments)
            .env("KUBECONFIG", self.kubeconfig())
            .env("MAINSTAY_INSTALLATION", "ops/mainstay")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stderr = BufReader::new(child.stderr.take().unwrap());
        let reader = thread::spawn(move || {
            let mut text = String::new();
            let first = stderr.read_line(&mut text).unwrap();
            let first = (first > 0).then(|| begun.elapsed());
            stderr.read_to_string(&mut text).unwrap();
            (first, text)
        });
        while child.try_wait().unwrap().is_none() && begun.elapsed() < MOST {
            thread::sleep(Duration::from_millis(20));
        }
        let took = begun.elapsed();
        let code = child.try_wait().unwrap().and_then(|status| status.code());
        let _ = child.kill();
        let mut output = String::new();
        child.stdout.take().unwrap().read_to_string(&mut output).unwrap();
        child.wait().unwrap();
        let (first_word, errors) = reader.join().unwrap();
        Ended { code, took, first_word, errors, output }
    }
}

fn respond(mut stream: TcpStream, answer: &str) {
    let mut request = [0; 16_384];
    let _ = stream.read(&mut request);
    let _ = stream.write_all(answer.as_bytes());
}

/// In an emergency, API servers are often busy.
#[test]
fn a_stop_at_a_busy_api_server_gives_up_in_time_and_names_kubectl() {
    let cases: [(&[&str], &str); 3] = [
        (&[BUSY], "503 Service Unavailable"),
        (&[THROTTLED], "429 Too Many Requests: Too many requests."),
        (&[SILENT], "no answer from http://127.0.0.1:"),
    ];
    thread::scope(|scope| {
        for (answers, reason) in cases {
            scope.spawn(move || {
                let ended = Server::start(answers).run(&["stop", "--why", "chain halt"]);
                let errors = &ended.errors;
                assert_eq!(ended.code, Some(2), "{reason}: after {:?}: {errors}", ended.took);
                let first = ended.first_word.unwrap();
                assert!(first < Duration::from_secs(4), "{reason}: no output for {first:?}");
                assert!(errors.starts_with("mainstay: waiting for the API server http://127.0.0.1:"), "{errors}");
                assert!(errors.contains(&format!("ops/mainstay: NOT stopped: {reason}")), "{errors}");
                let by_hand =
                    "kubectl annotate --field-manager=mainstay-stop configmap mainstay-stop -n ops --overwrite mainstay.dev/stop='chain halt'";
                assert!(errors.contains(by_hand), "{errors}");
            });
        }
    });
}

/// The message cannot name the installations, because the list is missing.
#[test]
fn installations_that_cannot_be_listed_are_stopped_with_kubectl() {
    let ended = Server::start(&[SILENT]).run(&["stop", "-A", "--why", "x"]);
    assert_eq!(ended.code, Some(2), "after {:?}: {}", ended.took, ended.errors);
    let by_hand = "kubectl annotate --field-manager=mainstay-stop configmap -l app.kubernetes.io/name=mainstay -A --overwrite mainstay.dev/stop='x'";
    assert!(ended.errors.contains(by_hand), "{}", ended.errors);
}

#[test]
fn a_stop_goes_through_when_the_api_server_recovers() {
    const DONE: &str = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\nconnection: close\r\n\r\n\
                        {\"apiVersion\":\"meta.k8s.io/v1\",\"kind\":\"PartialObjectMetadata\",\
                        \"metadata\":{\"name\":\"mainstay-stop\"}}";
    let ended = Server::start(&[THROTTLED, BUSY, DONE]).run(&["stop", "--why", "x"]);
    assert_eq!(ended.code, Some(0), "{}", ended.errors);
    assert!(ended.output.starts_with("ops/mainstay: stopped"), "{}", ended.output);
}

#[test]
fn no_command_waits_for_ever_for_a_silent_api_server() {
    let commands: [&[&str]; 9] = [
        &["go"],
        &["approve", "x"],
        &["ask", "restart", "pod-0", "--policy", "x"],
        &["explain", "nhp/x"],
        &["init", "group", "--assert", "new"],
        &["adopt", "group", "--assert", "stopped", "--head", "1"],
        &["failover", "group"],
        &["release", "group", "--pod", "u", "--assert", "off"],
        &["retire"],
    ];
    thread::scope(|scope| {
        for command in commands {
            scope.spawn(move || {
                let ended = Server::start(&[SILENT]).run(command);
                assert_eq!(ended.code, Some(2), "{command:?}: after {:?}: {}", ended.took, ended.errors);
                assert!(ended.errors.contains("within 10 s"), "{command:?}: {}", ended.errors);
            });
        }
    });
}
