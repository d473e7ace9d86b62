//! An API server on loopback for one test: the real one with etcd if `KUBEBUILDER_ASSETS` is set, otherwise the one in
//! memory. There are no kubelets and no controllers.

use std::{
    env,
    ffi::OsStr,
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use kube::{Client, Config};
use mainstay_apiserver::ApiServer as InMemory;
use mainstay_local_cluster::go_runtime;
use mainstay_test_support::chart::manifests;
use ring::{rand::SystemRandom, signature};
use tempfile::TempDir;
use tokio::runtime::{self, Runtime};

const TOKEN: &str = "only-for-this-test";
const OWN_TOKEN: &str = "mainstay-of-this-test";
const PLAIN_TOKEN: &str = "mainstay-without-a-group";

pub struct ApiServer {
    /// A client with all rights.
    pub client: Client,
    url: String,
    programs: Programs,
    directory: TempDir,
}

/// The API server is first, because it must end before etcd.
enum Programs {
    Real(Box<[Process; 2]>),
    InMemory(Option<Runtime>),
}

pub type Operator = Process;

/// A child process; killed when dropped.
pub struct Process(Child, Command);

impl Process {
    pub fn start(mut command: Command) -> Self {
        let child = command.stdin(Stdio::null()).spawn();
        Self(child.unwrap_or_else(|error| panic!("failed to start {command:?}: {error}")), command)
    }

    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Kills it, and starts it again.
    pub fn restart(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
        self.0 = self.1.spawn().unwrap();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Drop for Programs {
    fn drop(&mut self) {
        if let Self::InMemory(runtime) = self {
            runtime.take().unwrap().shutdown_background();
        }
    }
}

impl ApiServer {
    pub async fn start() -> Self {
        match env::var_os("KUBEBUILDER_ASSETS") {
            Some(assets) => Self::real(&PathBuf::from(assets)).await,
            None => Self::in_memory(),
        }
    }

    /// Whether roles and admission policies are enforced.
    pub fn is_real(&self) -> bool {
        matches!(self.programs, Programs::Real(..))
    }

    /// The chart's manifests with these values; empty if roles and admission policies are not enforced.
    pub fn rights(&self, values: &serde_json::Value) -> Vec<serde_json::Value> {
        if self.is_real() { manifests(values) } else { Vec::new() }
    }

    /// It has its own thread, because a test may block while it waits for a command.
    fn in_memory() -> Self {
        let runtime = runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        runtime.spawn(async { InMemory::default().serve(listener.try_into().unwrap()).await });
        let client = connect(&url, TOKEN);
        Self { client, url, programs: Programs::InMemory(Some(runtime)), directory: TempDir::new().unwrap() }
    }

    /// Starts etcd and the API server, and waits until they are ready.
    async fn real(assets: &Path) -> Self {
        let directory = TempDir::new().unwrap();
        let [client_port, peer_port, secure_port] = free_ports();
        let store = format!("http://127.0.0.1:{client_port}");
        let peer = format!("http://127.0.0.1:{peer_port}");
        let etcd = component(
            assets,
            directory.path(),
            "etcd",
            &[
                &format!("--data-dir={}", directory.path().join("data").display()),
                &format!("--listen-client-urls={store}"),
                &format!("--advertise-client-urls={store}"),
                &format!("--listen-peer-urls={peer}"),
                &format!("--initial-advertise-peer-urls={peer}"),
                &format!("--initial-cluster=default={peer}"),
                "--unsafe-no-fsync",
            ],
        );
        let (private, public) = (directory.path().join("sa.key"), directory.path().join("sa.pub"));
        write_keys(&private, &public);
        let tokens = directory.path().join("tokens.csv");
        let own = "system:serviceaccount:mainstay-system:mainstay";
        fs::write(
            &tokens,
            format!("{TOKEN},admin,admin,system:masters\n{OWN_TOKEN},{own},mainstay,system:masters\n{PLAIN_TOKEN},{own},mainstay\n"),
        )
        .unwrap();
        let audit = directory.path().join("audit.yaml");
        let rules = format!(
            "omitStages: [RequestReceived, ResponseStarted]\nrules: [{{level: Metadata, users: ['{own}']}}]"
        );
        fs::write(&audit, format!("apiVersion: audit.k8s.io/v1\nkind: Policy\n{rules}")).unwrap();
        let apiserver = component(
            assets,
            directory.path(),
            "kube-apiserver",
            &[
                &format!("--etcd-servers={store}"),
                "--bind-address=127.0.0.1",
                &format!("--secure-port={secure_port}"),
                &format!("--cert-dir={}", directory.path().join("certs").display()),
                &format!("--service-account-signing-key-file={}", private.display()),
                &format!("--service-account-key-file={}", public.display()),
                "--service-account-issuer=https://kubernetes.default.svc",
                &format!("--token-auth-file={}", tokens.display()),
                &format!("--audit-policy-file={}", audit.display()),
                &format!("--audit-log-path={}", directory.path().join("audit.log").display()),
                "--audit-log-maxsize=2000",
                "--authorization-mode=RBAC",
                "--service-cluster-ip-range=10.0.0.0/24",
                "--disable-admission-plugins=ServiceAccount",
                "--endpoint-reconciler-type=none",
            ],
        );
        let url = format!("https://127.0.0.1:{secure_port}");
        let client = connect(&url, TOKEN);
        let mut this = Self { client, url, programs: Programs::Real(Box::new([apiserver, etcd])), directory };
        this.ready().await;
        this
    }

    /// Kills the real API server, and waits until the next one is ready.
    pub async fn restart(&mut self) {
        if let Programs::Real(programs) = &mut self.programs {
            programs[0].restart();
        }
        self.ready().await;
    }

    /// The requests of Mainstay's service account to the real API server, one JSON object a line.
    pub fn audit(&self) -> String {
        fs::read_to_string(self.directory.path().join("audit.log")).unwrap_or_default()
    }

    /// Starts an operator process with all rights, under the name of Mainstay's service account.
    pub fn replica(&self, name: &str, arguments: &[&str]) -> Operator {
        self.start_operator(name, OWN_TOKEN, &[&["--identity", name], arguments].concat())
    }

    /// Starts an operator process with all rights, for all namespaces.
    pub fn operator(&self) -> Operator {
        self.start_operator("mainstay", TOKEN, &[])
    }

    /// The same with a configuration file.
    pub fn operator_with(&self, config: &serde_json::Value) -> Operator {
        let path = self.directory.path().join("config.yaml");
        fs::write(&path, config.to_string()).unwrap();
        self.start_operator("mainstay", TOKEN, &["--config", &path.display().to_string()])
    }

    /// Starts an operator process for failover groups, with only the rights of its service account.
    pub fn operator_of_groups(&self, replica: &str) -> Operator {
        self.start_operator(replica, PLAIN_TOKEN, &["--failover", "--node-off", "--identity", replica])
    }

    /// The same with a configuration file.
    pub fn operator_of_groups_with(&self, config: &serde_json::Value) -> Operator {
        let path = self.directory.path().join("config.yaml");
        fs::write(&path, config.to_string()).unwrap();
        let arguments = ["--failover", "--node-off", "--config", &path.display().to_string()];
        self.start_operator("mainstay", PLAIN_TOKEN, &arguments)
    }

    /// Starts the operator process of another build, for failover groups with only the rights of its service account.
    pub fn operator_of(&self, program: &str, arguments: &[&str]) -> Operator {
        let token = if arguments.contains(&"--failover") { PLAIN_TOKEN } else { TOKEN };
        self.start_program(program.as_ref(), "mainstay", token, arguments)
    }

    fn start_operator(&self, name: &str, token: &str, arguments: &[&str]) -> Operator {
        // Measurements use a release build.
        let program = env::var_os("MAINSTAY_PROGRAM").unwrap_or_else(|| env!("CARGO_BIN_EXE_mainstay").into());
        self.start_program(&program, name, token, arguments)
    }

    fn start_program(&self, program: &OsStr, name: &str, token: &str, arguments: &[&str]) -> Operator {
        let log = self.directory.path().join(format!("{name}.operator.log"));
        let log = fs::File::options().create(true).append(true).open(log).unwrap();
        let mut command = Command::new(program);
        command
            .arg("run")
            .args(arguments)
            .env("MAINSTAY_LISTEN", "127.0.0.1:0")
            .env("KUBECONFIG", self.kubeconfig(name, token));
        command.stdout(log.try_clone().unwrap()).stderr(log);
        Process::start(command)
    }

    /// A `mainstay` command, run as administrator.
    pub fn mainstay(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        command.args(arguments).env("KUBECONFIG", self.kubeconfig("admin", TOKEN)).stdin(Stdio::null());
        command
    }

    fn kubeconfig(&self, name: &str, token: &str) -> PathBuf {
        let path = self.directory.path().join(format!("{name}.kubeconfig"));
        let text = format!(
            "{{apiVersion: v1, kind: Config, current-context: c, contexts: [{{name: c, context: {{cluster: c, user: u}}}}], \
             clusters: [{{name: c, cluster: {{server: \"{}\", insecure-skip-tls-verify: true}}}}], \
             users: [{{name: u, user: {{token: {token}}}}}]}}",
            self.url
        );
        fs::write(&path, text).unwrap();
        path
    }

    /// A client with a token that this API server has issued.
    pub fn client_of(&self, token: &str) -> Client {
        connect(&self.url, token)
    }

    /// A client with the name of Mainstay's service account, limited only by admission policies.
    pub fn own_account(&self) -> Client {
        connect(&self.url, OWN_TOKEN)
    }

    /// The logs of all operator processes.
    pub fn log(&self) -> String {
        let files = fs::read_dir(self.directory.path()).unwrap().map(|file| file.unwrap().path());
        let mut logs: Vec<_> = files.filter(|file| file.to_string_lossy().ends_with(".operator.log")).collect();
        logs.sort_by_key(|log| fs::metadata(log).and_then(|of| of.modified()).ok());
        logs.iter().map(|log| fs::read_to_string(log).unwrap_or_default()).collect()
    }

    /// Waits until an operator process has logged these words: it may do so just after the write that a test has seen.
    pub async fn logs(&self, words: &str) {
        let begun = Instant::now();
        while !self.log().contains(words) {
            assert!(begun.elapsed() < Duration::from_secs(30), "never logged {words:?}\n{}", self.log());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    async fn ready(&mut self) {
        let mut ended = None;
        for _ in 0..480 {
            let Programs::Real(programs) = &mut self.programs else { return };
            ended = programs[0].0.try_wait().unwrap();
            if ended.is_some() {
                break;
            }
            let request = http::Request::get("/readyz").body(Vec::new()).unwrap();
            if self.client.request_text(request).await.is_ok() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
        let said = ["kube-apiserver", "etcd"].map(|name| {
            let path = self.directory.path().join(format!("{name}.log"));
            format!("{name}:\n{}", fs::read_to_string(path).unwrap_or_else(|error| error.to_string()))
        });
        // The logs are also empty if the disk is full: this write shows it.
        let disk = fs::write(self.directory.path().join("room"), vec![0; 65536]);
        panic!("kube-apiserver is not ready (exit: {ended:?}; write to the disk: {disk:?})\n{}", said.join("\n"));
    }
}

fn connect(url: &str, token: &str) -> Client {
    let mut config = Config::new(url.parse().unwrap());
    config.accept_invalid_certs = true;
    config.auth_info.token = Some(token.to_owned().into());
    let _ = rustls::crypto::ring::default_provider().install_default();
    Client::try_from(config).unwrap()
}

/// Starts a program from `assets`, or else from the PATH. Its output goes to a file.
pub fn spawn(assets: &Path, directory: &Path, name: &str, arguments: &[&str]) -> Process {
    Process::start(logged(assets, directory, name, arguments))
}

/// Only the control plane is tuned: benchmarks compare with Prometheus at its defaults.
fn component(assets: &Path, directory: &Path, name: &str, arguments: &[&str]) -> Process {
    let mut command = logged(assets, directory, name, arguments);
    command.envs(go_runtime::SERVER);
    Process::start(command)
}

fn logged(assets: &Path, directory: &Path, name: &str, arguments: &[&str]) -> Command {
    let program = Some(assets.join(name)).filter(|path| path.exists()).unwrap_or_else(|| name.into());
    let log = fs::File::create(directory.join(format!("{name}.log"))).unwrap();
    let mut command = Command::new(program);
    command.args(arguments).stdout(log.try_clone().unwrap()).stderr(log);
    command
}

pub fn free_ports<const N: usize>() -> [u16; N] {
    std::array::from_fn(|_| mainstay_test_support::ports::free_port())
}

/// Writes a new key pair for service account tokens, as PEM.
fn write_keys(private: &Path, public: &Path) {
    let (algorithm, random) = (&signature::ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
    let pkcs8 = signature::EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
    let pair = signature::EcdsaKeyPair::from_pkcs8(algorithm, pkcs8.as_ref(), &random).unwrap();
    // SubjectPublicKeyInfo: id-ecPublicKey on prime256v1, then the point.
    let mut info = b"\x30\x59\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x03\x42\x00".to_vec();
    info.extend(signature::KeyPair::public_key(&pair).as_ref());
    fs::write(private, pem("PRIVATE KEY", pkcs8.as_ref())).unwrap();
    fs::write(public, pem("PUBLIC KEY", &info)).unwrap();
}

fn pem(label: &str, der: &[u8]) -> String {
    let text = serde_json::to_value(k8s_openapi::ByteString(der.to_vec())).unwrap();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", text.as_str().unwrap())
}
