//! etcd, the API server, the controllers and the scheduler: their flags and files.
use crate::network::Network;
use crate::run::{Context, Result, line, output, write};
use crate::state_dir::StateDir;
use crate::supervise::Component;
use crate::tools::prebuilt;
use serde_json::json;
use std::fmt::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

/// Where the control plane listens.
#[derive(Clone, Debug)]
pub struct Endpoints {
    /// etcd for clients.
    pub etcd: SocketAddr,
    /// etcd for its peers, of which there are none.
    pub etcd_peer: SocketAddr,
    /// The address the API server binds.
    pub bind: SocketAddr,
    /// The address that it advertises.
    pub advertise: SocketAddr,
    /// Addresses of Services.
    pub services: String,
}

impl Endpoints {
    /// The default ports, which are free in the cluster's own namespaces.
    pub fn inside(network: Network) -> Self {
        let at = |ip, port| SocketAddr::new(std::net::IpAddr::V4(ip), port);
        Self {
            etcd: at(Ipv4Addr::LOCALHOST, 2379),
            etcd_peer: at(Ipv4Addr::LOCALHOST, 2380),
            bind: at(Ipv4Addr::UNSPECIFIED, 6443),
            advertise: at(network.inside(), 6443),
            services: network.services(),
        }
    }

    /// Free ports on loopback. All are bound at once, so that they differ.
    pub fn loopback(network: Network) -> Result<Self> {
        let listen = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).context("looking for a free port");
        let (a, b, c) = (listen()?, listen()?, listen()?);
        let address = |listener: &TcpListener| listener.local_addr().context("looking for a free port");
        Ok(Self {
            etcd: address(&a)?,
            etcd_peer: address(&b)?,
            bind: address(&c)?,
            advertise: address(&c)?,
            services: network.services(),
        })
    }
}

/// The users of the API server: name, user, groups. Components have only the roles that Kubernetes defines for them.
const USERS: [(&str, &str, &str); 4] = [
    ("admin", "admin", "system:masters"),
    ("kube-controller-manager", "system:kube-controller-manager", ""),
    ("kube-scheduler", "system:kube-scheduler", ""),
    ("kube-proxy", "system:kube-proxy", ""),
];

/// One line per answered request. Only signing records are logged with their content, because a test replays them.
const AUDIT_POLICY: &str = "apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: RequestResponse
  omitManagedFields: true
  verbs: [create, update, patch]
  resources: [{group: mainstay.dev, resources: [signingidentities/status]}]
- level: Metadata
";

/// Writes tokens, kubeconfigs and the audit policy.
pub fn write_files(folder: &StateDir, endpoints: &Endpoints, nodes: u32) -> Result<()> {
    let mut users: Vec<(String, String, &str)> =
        USERS.iter().map(|&(name, user, groups)| (name.into(), user.into(), groups)).collect();
    users.extend((1..=nodes).map(|n| (format!("kubelet-{n}"), format!("system:node:node{n}"), "system:nodes")));
    let mut tokens = String::new();
    let inside = SocketAddr::new([127, 0, 0, 1].into(), endpoints.bind.port());
    for (name, user, groups) in &users {
        let token = random_token()?;
        let _ = writeln!(tokens, "{token},{user},{name},\"{groups}\"");
        let (file, server) = if name == "admin" {
            ("kubeconfig".into(), endpoints.advertise)
        } else {
            (format!("{name}.kubeconfig"), inside)
        };
        write_kubeconfig(folder, &file, server, &token)?;
    }
    write_secret(&folder.at("tokens.csv"), &tokens)?;
    write(&folder.at("audit-policy.yaml"), AUDIT_POLICY)
}

fn random_token() -> Result<String> {
    let token = output(&mut line("openssl rand -hex 24"))?;
    Ok(token.trim().to_owned())
}

fn write_kubeconfig(folder: &StateDir, file: &str, server: SocketAddr, token: &str) -> Result<()> {
    // Embedded, so that a copy of the file works elsewhere.
    let authority = output(line("openssl base64 -A -in ca.crt").current_dir(folder.at("pki")))?;
    let config = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "mainstay",
        "clusters": [{"name": "mainstay", "cluster": {
            "server": format!("https://{server}"), "certificate-authority-data": authority.trim()}}],
        "users": [{"name": "mainstay", "user": {"token": token}}],
        "contexts": [{"name": "mainstay", "context": {"cluster": "mainstay", "user": "mainstay"}}],
    });
    write_secret(&folder.at(file), &format!("{config:#}\n"))
}

fn write_secret(path: &Path, text: &str) -> Result<()> {
    use std::os::unix::fs::PermissionsExt;
    write(path, text)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))
        .context(format_args!("protecting {}", path.display()))
}

/// etcd. Without fsync: nothing here outlives the machine.
pub fn etcd(folder: &StateDir, program: PathBuf, endpoints: &Endpoints) -> Component {
    let (client, peer) = (format!("http://{}", endpoints.etcd), format!("http://{}", endpoints.etcd_peer));
    let args = [
        format!("--data-dir={}", folder.at("etcd").display()),
        format!("--listen-client-urls={client}"),
        format!("--advertise-client-urls={client}"),
        format!("--listen-peer-urls={peer}"),
        format!("--initial-advertise-peer-urls={peer}"),
        format!("--initial-cluster=default={peer}"),
        "--unsafe-no-fsync".into(),
    ];
    Component { name: "etcd".into(), program, args: args.into(), listens: Some(endpoints.etcd) }
}

/// The API server. `bare` is the one without controllers and nodes.
pub fn apiserver(folder: &StateDir, program: PathBuf, endpoints: &Endpoints, bare: bool) -> Component {
    let pki = |name: &str| folder.at("pki").join(name).display().to_string();
    let mut args = vec![
        format!("--etcd-servers=http://{}", endpoints.etcd),
        format!("--bind-address={}", endpoints.bind.ip()),
        format!("--secure-port={}", endpoints.bind.port()),
        format!("--tls-cert-file={}", pki("apiserver.crt")),
        format!("--tls-private-key-file={}", pki("apiserver.key")),
        format!("--client-ca-file={}", pki("ca.crt")),
        format!("--service-account-key-file={}", pki("service-accounts.pub")),
        format!("--service-account-signing-key-file={}", pki("service-accounts.key")),
        "--service-account-issuer=https://kubernetes.default.svc".into(),
        format!("--service-cluster-ip-range={}", endpoints.services),
        format!("--token-auth-file={}", folder.at("tokens.csv").display()),
        "--authorization-mode=Node,RBAC".into(),
        "--allow-privileged=true".into(),
        // Beta, and so off by default.
        "--feature-gates=MutatingAdmissionPolicy=true".into(),
        "--runtime-config=admissionregistration.k8s.io/v1beta1=true".into(),
        format!("--audit-policy-file={}", folder.at("audit-policy.yaml").display()),
        format!("--audit-log-path={}", folder.at("audit.log").display()),
        // Measurements read this file, so it must not be rotated. The default is 100 MB.
        "--audit-log-maxsize=4096".into(),
    ];
    if bare {
        // No controller creates the default service accounts, and a loopback address cannot be an endpoint.
        args.push("--disable-admission-plugins=ServiceAccount".into());
        args.push("--endpoint-reconciler-type=none".into());
    } else {
        args.push(format!("--advertise-address={}", endpoints.advertise.ip()));
        args.push(format!("--kubelet-client-certificate={}", pki("kubelet-client.crt")));
        args.push(format!("--kubelet-client-key={}", pki("kubelet-client.key")));
        // There is no DNS for the names of nodes.
        args.push("--kubelet-preferred-address-types=InternalIP".into());
        args.push("--enable-admission-plugins=NodeRestriction".into());
    }
    let local = SocketAddr::new([127, 0, 0, 1].into(), endpoints.bind.port());
    Component { name: "kube-apiserver".into(), program, args, listens: Some(local) }
}

/// The controllers and the scheduler.
pub fn controllers(folder: &StateDir) -> Result<Vec<Component>> {
    let pki = |name: &str| folder.at("pki").join(name).display().to_string();
    let kubeconfig = |name: &str| format!("--kubeconfig={}", folder.at(&format!("{name}.kubeconfig")).display());
    let manager = vec![
        kubeconfig("kube-controller-manager"),
        "--bind-address=127.0.0.1".into(),
        "--leader-elect=false".into(),
        "--use-service-account-credentials=true".into(),
        format!("--service-account-private-key-file={}", pki("service-accounts.key")),
        format!("--root-ca-file={}", pki("ca.crt")),
    ];
    let scheduler =
        vec![kubeconfig("kube-scheduler"), "--bind-address=127.0.0.1".into(), "--leader-elect=false".into()];
    [("kube-controller-manager", manager), ("kube-scheduler", scheduler)]
        .into_iter()
        .map(|(name, args)| Ok(Component { name: name.into(), program: prebuilt(name)?, args, listens: None }))
        .collect()
}
