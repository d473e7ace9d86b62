//! `mainstay signer`: the signer of one member, beside its node.

use std::{ffi::OsString, path::PathBuf, process::ExitCode, time::Duration};

use mainstay_signer::{
    keymanager::supervisor as key_supervisor,
    launcher::{PAUSE, STOP, key_file::Placement, supervisor},
    member::Member,
    process::{self, KeySource, Options, SignerError},
    solana::supervisor as identity_supervisor,
};

use super::{
    keymanager, solana,
    terminal::{CliError, log},
};

/// It runs in the pod of its node, as a native sidecar.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name of the `SigningIdentity`: the chain id, a dot, and the public key in hexadecimal digits
    #[arg(long)]
    identity: String,
    /// Name of this member in its `FailoverGroup`
    #[arg(long)]
    member: String,
    /// The key: a `priv_validator_key.json` that only its owner may read
    #[arg(long, value_name = "FILE", required_unless_present_any = ["kms_socket", "command", "keymanager", "solana"], conflicts_with_all = ["kms_socket", "command", "keymanager", "solana"])]
    key: Option<PathBuf>,
    /// Instead of a key: the socket to listen on for this member's tmkms, which has to dial nothing else
    #[arg(long, value_name = "PATH", conflicts_with_all = ["command", "keymanager", "solana"])]
    kms_socket: Option<PathBuf>,
    /// Folder of the signing state, which must outlive the pod: on a persistent volume
    #[arg(long, value_name = "DIR", required_unless_present = "command", conflicts_with = "command")]
    state: Option<PathBuf>,
    /// The socket that the node listens on, its `priv_validator_laddr`
    #[arg(long, value_name = "PATH", default_value = "/gate/privval.sock")]
    socket: PathBuf,
    /// The RPC of this member's own node, where signatures of the key by other signers are searched for
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:26657")]
    rpc: String,
    /// For a member with a site: the kubeconfig of the arbiter, which has the signing record
    #[arg(long, value_name = "FILE", conflicts_with_all = ["command", "keymanager", "solana"])]
    arbiter: Option<PathBuf>,
    /// Address for health and metrics; a port alone means all IPv6 and IPv4 addresses
    #[arg(long, default_value = ":9464")]
    listen: String,
    /// How often the record is read (milliseconds)
    #[arg(long, value_name = "MILLISECONDS", default_value_t = 500, value_parser = clap::value_parser!(u64).range(100..=10_000))]
    every: u64,
    /// The uid of this pod, from the downward API
    #[arg(long, env = "POD_UID")]
    pod_uid: String,
    /// The Kubernetes node of this pod, from the downward API
    #[arg(long, env = "NODE_NAME")]
    node: String,
    /// Allow the state in memory or in the container's file system: for tests only
    #[arg(long)]
    state_may_vanish: bool,
    /// Log in JSON, one object per line
    #[arg(long, env = "MAINSTAY_LOG_JSON")]
    log_json: bool,
    /// For a COMMAND: the key as mounted from a Secret; it is copied before the command starts
    #[arg(long, value_name = "FILE", requires = "command", requires = "key_to")]
    key_from: Option<PathBuf>,
    /// For a COMMAND: where it reads the key, on a volume of medium Memory; wiped after the command has ended
    #[arg(long, value_name = "FILE", requires = "command", requires = "key_from")]
    key_to: Option<PathBuf>,
    /// For a COMMAND: how long it may take to stop (seconds); it receives SIGTERM this long before its permission to sign
    /// expires
    #[arg(long, value_name = "SECONDS", requires = "command", default_value_t = STOP / 1_000, value_parser = clap::value_parser!(u64).range(1..=300))]
    grace: u64,
    #[command(flatten)]
    keymanager: keymanager::Args,
    #[command(flatten)]
    solana: solana::Args,
    /// Run this command only while this member is the active signer: for signers without a remote signer socket
    #[arg(last = true, value_name = "COMMAND", conflicts_with_all = ["keymanager", "solana"])]
    command: Vec<OsString>,
}

/// Runs until it receives a termination signal, or until its command has ended.
pub fn run(args: Args) -> Result<ExitCode, CliError> {
    log(args.log_json);
    // One thread: the node sends one request at a time, and every thread costs memory.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    mainstay_net::tls::install();
    // For all but the remote signer: their shortest permission to sign assumes this interval.
    let member = args.member(PAUSE);
    if args.keymanager.keymanager.is_some() {
        let state = args.lasting()?;
        runtime.block_on(key_supervisor::run(args.keymanager.options(member, state)))?;
    } else if args.solana.solana.is_some() {
        let state = args.lasting()?;
        runtime.block_on(identity_supervisor::run(args.solana.options(member, state)))?;
    } else if args.command.is_empty() {
        runtime.block_on(process::run(args.signer()?))?;
    } else {
        let key = args.key_from.zip(args.key_to).map(|(from, to)| Placement { from, to });
        let options = supervisor::Options { member, command: args.command, key, grace: args.grace * 1_000 };
        return Ok(ExitCode::from(runtime.block_on(supervisor::run(options))?));
    }
    Ok(ExitCode::SUCCESS)
}

impl Args {
    /// Reads the record at least every `most` milliseconds.
    fn member(&self, most: u64) -> Member {
        Member {
            identity: self.identity.clone(),
            name: self.member.clone(),
            pod_uid: self.pod_uid.clone(),
            node: self.node.clone(),
            listen: self.listen.clone(),
            every: Duration::from_millis(self.every.min(most)),
        }
    }

    fn signer(self) -> Result<Options, SignerError> {
        // The parser requires both if there is no command.
        let state = self.lasting()?;
        let member = self.member(u64::MAX);
        let key = self.kms_socket.map_or_else(|| KeySource::File(self.key.unwrap_or_default()), KeySource::Kms);
        Ok(Options { member, key, state, socket: self.socket, rpc: self.rpc, arbiter: self.arbiter })
    }

    /// The folder of the signing state, if it is on a persistent volume.
    fn lasting(&self) -> Result<PathBuf, SignerError> {
        let state = self.state.clone().unwrap_or_default();
        if !self.state_may_vanish && process::is_in_memory(&state) {
            let error = std::io::Error::other(
                "the signing state must outlive the pod and the container: mount a persistent volume there",
            );
            return Err(SignerError::State { path: state, error });
        }
        Ok(state)
    }
}
