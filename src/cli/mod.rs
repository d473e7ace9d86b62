//! The command line: one file per command. Exit code 0: success; 1: findings; 2: wrong usage or unreadable input.

mod anomalies;
mod api_server;
mod approve;
mod canary;
mod check;
mod cluster_reader;
mod copy_key;
mod crds;
mod dashboard;
mod demo;
mod drill;
mod explain;
mod family;
mod identity;
mod keep;
mod keymanager;
mod leaders;
mod learn;
mod notify;
pub mod order;
mod prepare;
mod probe;
mod progress;
mod recording;
mod replay;
mod report;
mod request;
pub mod retire;
pub mod run;
mod signatures;
mod signer;
mod simulate;
mod solana;
mod spec;
mod status;
pub mod stop;
mod terminal;
pub mod witness;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

/// Self-healing for blockchain nodes on Kubernetes.
#[derive(Debug, Parser)]
#[command(name = "mainstay", version, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    cluster: api_server::ClusterChoice,
}

/// In the order in which users need them.
#[derive(Debug, Subcommand)]
enum Command {
    /// Watch simulated nodes fail and recover, without a cluster; the first thing to try
    Demo(demo::Args),
    /// Show what needs attention in the cluster, and the state of each network
    Status(status::Args),
    /// Serve the same as web pages on this machine, with more detail
    Dashboard(dashboard::Args),
    /// Print the custom resource definitions
    Crds(crds::Args),
    /// Check manifests as the API server would, without a cluster
    Check(check::Args),
    /// Query one node and print its signals
    Probe(probe::Args),
    /// Explain a policy with all its defaults, or why a policy in the cluster acts or does not act
    Explain(explain::Args),
    /// Approve a step that waits for approval (mode Approve), under your own name
    Approve(approve::Args),
    /// Request one step on one target, whatever the mode of its policy; guards still apply
    #[command(alias = "ask")]
    Request(request::Args),
    /// Repeat a recorded decision offline, and compare the result
    Replay(replay::Args),
    /// Show what a policy would do with recorded or synthetic telemetry
    Simulate(simulate::Args),
    /// Run the operator against simulated incidents, with the presets or your own policy
    Drill(drill::Args),
    /// Propose thresholds from the history of your nodes, and write them into a policy
    Learn(learn::Args),
    /// List the anomalies that the operator would have reported in recordings
    Anomalies(anomalies::Args),
    /// List where a changed policy, running as a dry run, decides otherwise than the current one
    Canary(canary::Args),
    /// Write the report of a month, or the post mortem of an incident
    Report(report::Args),
    /// Record who signed the latest blocks of a Cosmos chain, for `simulate --slashing` and `report`
    Signatures(signatures::Args),
    /// Observe a network from outside of any cluster, and publish signed statements
    Witness(witness::Args),
    /// Test where alerts and messages go
    Notify(notify::Args),
    /// Run the operator
    Run(run::Args),
    /// Replace the data of a node when the step `resync` orders it; runs as its init container
    Prepare(prepare::Args),
    /// Create the signing record of a new key that has never signed
    Init(order::InitArgs),
    /// Start a new signing term of a key that has signed before, above every height that it may have signed
    Adopt(order::AdoptArgs),
    /// Let another member of a `FailoverGroup` sign
    Failover(order::FailoverArgs),
    /// Confirm that the previous signer has stopped for good, where Mainstay has no proof of it
    Release(order::ReleaseArgs),
    /// Print the name of the `SigningIdentity` of a key
    Identity(identity::Args),
    /// Copy a key to a file that only its owner can read, as the signer requires
    CopyKey(copy_key::Args),
    /// Sign for one member of a `FailoverGroup` while it is the active signer; runs beside its node
    #[command(alias = "gate")]
    Signer(Box<signer::Args>),
    /// Run a command as its watchdog; started by a launcher only
    #[command(hide = true)]
    Keep(keep::Args),
    /// Start the emergency stop: no pod is touched until `resume`
    Stop(stop::StopArgs),
    /// End the emergency stop
    #[command(alias = "go")]
    Resume(stop::ResumeArgs),
    /// End remediations in progress before an uninstall; run by the chart
    #[command(hide = true)]
    Retire(retire::Args),
}

/// Every command with its flags.
pub fn command() -> clap::Command {
    <Cli as clap::CommandFactory>::command()
}

/// Runs the command that the arguments name.
pub fn main() -> ExitCode {
    let Cli { command, cluster } = Cli::parse();
    let is_chosen = !cluster.is_default();
    cluster.apply();
    let done = match command {
        Command::Run(_) | Command::Signer(_) if is_chosen => {
            Err("this command runs in a pod, and takes no --context or --kubeconfig: set KUBECONFIG".into())
        }
        Command::Demo(args) => demo::run(&args),
        Command::Status(args) => status::run(&args),
        Command::Dashboard(args) => dashboard::run(&args),
        Command::Crds(args) => crds::run(&args),
        Command::Check(args) => check::run(&args),
        Command::Probe(args) => probe::run(&args),
        Command::Explain(args) => explain::run(&args),
        Command::Request(args) => request::run(&args),
        Command::Approve(args) => approve::run(&args),
        Command::Replay(args) => replay::run(&args),
        Command::Simulate(args) => simulate::run(&args),
        Command::Drill(args) => drill::run(&args),
        Command::Learn(args) => learn::run(&args),
        Command::Anomalies(args) => anomalies::run(&args),
        Command::Canary(args) => canary::run(&args),
        Command::Report(args) => report::run(&args),
        Command::Signatures(args) => signatures::run(&args),
        Command::Witness(args) => witness::run(&args),
        Command::Notify(args) => notify::run(&args),
        Command::Run(args) => run::run(args),
        Command::Prepare(args) => prepare::run(&args),
        Command::Init(args) => order::init(&args),
        Command::Adopt(args) => order::adopt(&args),
        Command::Failover(args) => order::failover(&args),
        Command::Release(args) => order::release(&args),
        Command::Identity(args) => identity::run(&args),
        Command::CopyKey(args) => copy_key::run(&args),
        Command::Signer(args) => signer::run(*args),
        Command::Keep(args) => keep::run(args),
        Command::Stop(args) => stop::run_stop(&args),
        Command::Resume(args) => stop::run_resume(&args),
        Command::Retire(args) => retire::run(&args),
    };
    done.unwrap_or_else(|error| {
        if terminal::is_closed(&*error) {
            return ExitCode::SUCCESS;
        }
        terminal::warn(&error.to_string());
        ExitCode::from(2)
    })
}

#[cfg(test)]
mod tests {
    /// clap reports a wrong definition only when the command is first used, and some commands run only in a pod.
    #[test]
    fn every_command_definition_is_valid() {
        super::command().debug_assert();
    }
}
