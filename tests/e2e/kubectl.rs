//! Tests kubectl and `mainstay` commands with the API server of `mainstay demo`, as in a second terminal.
//!
//! `kubectl` has to be on the PATH.

use std::{
    env, fs,
    io::{BufRead, BufReader, Write},
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
};

use mainstay_demo::Stage;
use mainstay_resources::crds;
use mainstay_test_support::wait::eventually_blocking;

/// A process that ends with its test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        drop((self.0.kill(), self.0.wait()));
    }
}

/// A terminal with `KUBECONFIG` set.
#[derive(Clone)]
struct Terminal(PathBuf);

impl Terminal {
    fn output(&self, program: &str, arguments: &[&str], input: &str) -> Output {
        let mut command = Command::new(program);
        command.args(arguments).env("KUBECONFIG", &self.0).env("HOME", self.0.parent().expect("a folder"));
        let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = piped.spawn().unwrap_or_else(|error| panic!("{program}: {error}"));
        child.stdin.take().expect("piped").write_all(input.as_bytes()).expect("it reads");
        child.wait_with_output().expect("it ends")
    }

    /// The output of a command, which must succeed.
    fn run(&self, program: &str, arguments: &[&str], input: &str) -> String {
        let output = self.output(program, arguments, input);
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let said = text(&output.stdout) + &text(&output.stderr);
        assert!(output.status.success(), "{program} {arguments:?}: {said}");
        said
    }

    fn kubectl(&self, line: &str) -> String {
        self.apply(line, "")
    }

    fn apply(&self, line: &str, input: &str) -> String {
        let said = self.run("kubectl", &line.split_whitespace().collect::<Vec<_>>(), input);
        println!("$ kubectl {line}\n{said}");
        said
    }

    fn mainstay(&self, arguments: &[&str]) -> String {
        let said = self.run(env!("CARGO_BIN_EXE_mainstay"), arguments, "");
        println!("$ mainstay {arguments:?}\n{said}");
        said
    }

    /// Repeats a command until its output is as wanted.
    fn until(&self, line: &str, wanted: impl Fn(&str) -> bool) -> String {
        eventually_blocking(&format!("the output of `kubectl {line}` is as wanted"), || {
            let output = self.kubectl(line);
            if wanted(&output) { Ok(output) } else { Err(output) }
        })
    }
}

/// Runs a session of commands while the demonstration runs in another thread.
async fn with(session: impl FnOnce(&Terminal, &Stage) + Send + 'static) {
    let mut stage = Stage::set(env!("CARGO_BIN_EXE_mainstay").into(), crds::all(), None).await.expect("a stage");
    stage.healthy().await.expect("healthy nodes");
    let terminal = Terminal(stage.kubeconfig());
    tokio::task::block_in_place(|| session(&terminal, &stage));
}

const CONFIG: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: notes}\ndata: {a: \"1\"}\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "needs kubectl"]
async fn objects_are_read_written_and_deleted() {
    with(|terminal, _| {
        let policies = terminal.kubectl("get nhp");
        assert!(policies.starts_with("NAME") && policies.contains("TARGETS   HEALTHY"), "{policies}");
        assert_eq!(policies.lines().filter(|line| line.contains("Enforce")).count(), 5, "{policies}");
        assert!(terminal.kubectl("get all").contains("statefulset.apps/full-nodes"));
        assert!(terminal.kubectl("get pods -l app=geth -o wide").contains("geth-1"));
        assert_eq!(terminal.kubectl("get pods -l app=geth -o name"), "pod/geth-0\npod/geth-1\n");
        assert_eq!(terminal.kubectl("get nhp geth -o jsonpath={.spec.role}"), "FullNode");
        let described = terminal.kubectl("describe nhp full-nodes");
        assert!(described.contains("Role:") && described.contains("Conditions:"), "{described}");
        assert!(terminal.kubectl("describe pod geth-0").contains("machine-"));

        assert!(terminal.kubectl("annotate nhp geth team=nodes").contains("annotated"));
        assert!(terminal.kubectl("label pod geth-0 tier=one").contains("labeled"));
        assert_eq!(terminal.kubectl("get nhp geth -o jsonpath={.metadata.annotations.team}"), "nodes");

        assert!(terminal.apply("apply -f -", CONFIG).contains("created"));
        assert!(terminal.apply("apply -f -", CONFIG).contains("unchanged"));
        let changed = CONFIG.replace("a: \"1\"", "b: \"2\"");
        assert!(terminal.apply("apply -f -", &changed).contains("configured"));
        assert_eq!(terminal.kubectl("get cm notes -o jsonpath={.data}"), r#"{"b":"2"}"#);
        assert!(
            terminal.apply("apply --server-side --force-conflicts -f -", CONFIG).contains("serverside-applied")
        );
        assert!(terminal.kubectl("delete cm notes").contains("deleted"));
        let gone = terminal.output("kubectl", &["get", "cm", "notes"], "");
        assert!(String::from_utf8_lossy(&gone.stderr).contains("NotFound"), "{gone:?}");

        // A deleted pod is recreated, and a StatefulSet can be scaled.
        terminal.kubectl("delete pod geth-0");
        terminal.kubectl("scale statefulset geth --replicas=3");
        terminal.until("get nhp geth", |said| said.contains("3         3"));
        terminal.kubectl("wait --for=condition=Ready pod/geth-2 --timeout=30s");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "needs kubectl"]
async fn remediation_can_be_watched_stopped_and_approved() {
    with(|terminal, stage| {
        assert!(terminal.mainstay(&["explain", "nhp/full-nodes"]).contains("5 targets: 5 healthy"));
        assert!(terminal.mainstay(&["stop", "-A", "--why", "a drill"]).contains("stopped"));
        assert!(stage.machines.hang("full-nodes-1"));
        let held = terminal
            .until("get nhp full-nodes -o jsonpath={.status.targets}", |said| said.contains("EmergencyStop"));
        assert!(held.contains("a drill"), "{held}");
        assert!(terminal.kubectl("get nrem").contains("No resources found"));

        // From now on, steps need approval.
        terminal.kubectl(r#"patch nhp full-nodes --type=merge -p {"spec":{"mode":"Approve"}}"#);
        terminal.mainstay(&["resume", "-A"]);
        let mut watch = Command::new("kubectl")
            .args(["get", "nrem", "-w"])
            .env("KUBECONFIG", &terminal.0)
            .stdout(Stdio::piped())
            .spawn()
            .expect("a watch");
        terminal.until("get nrem", |said| said.contains("AwaitingApproval"));
        let name = terminal.kubectl("get nrem -o name");
        let name = name.trim().rsplit('/').next().expect("a name").to_owned();
        terminal.mainstay(&["approve", &name]);
        let mut lines = BufReader::new(watch.stdout.take().expect("piped")).lines().map_while(Result::ok);
        let healed = lines.by_ref().inspect(|line| println!("{line}")).any(|line| line.contains("Succeeded"));
        watch.kill().and_then(|()| watch.wait()).expect("the watch ends");
        assert!(healed);
        let events = terminal.kubectl("get events");
        assert!(events.contains("full-nodes-1"), "{events}");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
#[ignore = "needs kubectl"]
async fn quick_start_shows_the_health_of_existing_nodes() {
    with(|terminal, _| {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/quickstart.yaml");
        let mut text = fs::read_to_string(path).expect("the example");
        let own = [
            ("cosmoshub-4", "demo-1"),
            ("[cosmos]", "[demo]"),
            ("namespace: cosmos", "namespace: demo"),
            ("app: gaiad", "app: full-nodes"),
            ("port: 26657", "port: rpc"),
        ];
        for (from, to) in own {
            assert!(text.contains(from), "{from}");
            text = text.replace(from, to);
        }
        terminal.apply("apply -f -", &text);
        terminal.until("get nhp cosmoshub-nodes", |said| said.contains("5         5"));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs kubectl"]
async fn status_and_dashboard_show_the_cluster_with_the_rights_of_the_user() {
    with(|terminal, stage| {
        let folder = tempfile::tempdir().expect("a folder");
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_mainstay"), folder.path().join("kubectl-mainstay"))
            .expect("a link");
        let path = format!("PATH={}:{}", folder.path().display(), env::var("PATH").unwrap_or_default());
        let status = terminal.run("env", &[&path, "kubectl", "mainstay", "status"], "");
        assert!(status.starts_with("All 14 targets are healthy"), "{status}");

        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        command.args(["dashboard", "--port", "0"]).env("KUBECONFIG", stage.kubeconfig()).stdout(Stdio::piped());
        let mut dashboard = Running(command.spawn().expect("the dashboard"));
        let mut line = String::new();
        BufReader::new(dashboard.0.stdout.take().expect("piped")).read_line(&mut line).expect("its address");
        let address =
            line.split_whitespace().next().and_then(|url| url.strip_prefix("http://")).expect("an address");
        let get = |path: &str| {
            let mut stream = std::net::TcpStream::connect(address).expect("it listens");
            write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")
                .expect("a request");
            std::io::read_to_string(stream).expect("a page")
        };
        assert!(get("/").contains("All 14 targets are healthy"));
        assert!(get("/networks/cosmos").contains("mode Enforce"));
        assert!(get("/targets/demo/validators/validators-0").starts_with("HTTP/1.1 200"));
        assert!(get("/targets/demo/nothing/validators-0").starts_with("HTTP/1.1 404"));
    })
    .await;
}
