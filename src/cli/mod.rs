//! The command line: one file per command. Exit code 0: success; 1: findings; 2: wrong usage or unreadable input.

mod anomalies;
mod api_server;
mod approve;
mod canary;
mod check;
mod cluster_reader;
mod colour;
mod completion;
mod copy_key;
mod crds;
mod dashboard;
mod demo;
mod discover;
mod drill;
mod empty_services;
mod explain;
mod failure;
mod family;
mod files;
pub mod help;
mod identity;
mod keep;
mod keymanager;
mod leaders;
mod learn;
mod namespaces;
mod notify;
mod object_name;
mod old_data;
pub mod order;
mod output;
mod prepare;
mod probe;
mod program;
mod progress;
mod protect;
mod recording;
mod remediation;
mod replay;
mod report;
mod request;
pub mod retire;
pub mod run;
mod selection;
mod signatures;
mod signer;
mod simulate;
mod solana;
mod spec;
mod status;
pub mod stop;
mod store_history;
mod terminal;
mod version;
mod wait;
pub mod witness;

use std::process::ExitCode;

use clap::{ColorChoice, CommandFactory, FromArgMatches, Parser, Subcommand};

pub use failure::describe_failure;
use order::OrderCommand;
use terminal::CliError;

/// Self-healing for blockchain nodes on Kubernetes.
#[derive(Debug, Parser)]
#[command(name = "mainstay", version, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    /// When to use colours; auto: on a terminal, unless `NO_COLOR` is set or `TERM` is dumb
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto", help_heading = "Terminal")]
    color: ColorChoice,
    #[command(flatten)]
    cluster: api_server::ClusterChoice,
}

/// Their groups, order, examples and exit codes are in `help/table.rs`.
#[derive(Debug, Subcommand)]
enum Command {
    /// Find the blockchain nodes of a cluster or of manifests, and print Networks and policies for them
    Discover(discover::Args),
    /// Watch simulated nodes fail and recover, without a cluster; the first thing to try
    Demo(demo::Args),
    /// Show what needs attention in the cluster, and the state of each network
    Status(status::Args),
    /// Serve the status as web pages on this machine, with more detail
    Dashboard(dashboard::Args),
    /// Print the custom resource definitions
    Crds(crds::Args),
    /// Check manifests as the API server would, without a cluster
    Check(check::Args),
    /// Query one node and print its signals
    Probe(probe::Args),
    /// Explain why Mainstay acts on a pod or does not, one of its steps, or a policy with all its defaults
    Explain(explain::Args),
    /// Approve a step that waits for approval (mode Approve), under your own name
    Approve(approve::Args),
    /// Request one step on one target, whatever the mode of its policy; guards still apply
    Request(request::Args),
    /// List, put back or delete the data that a resync in place has set aside
    OldData(old_data::Args),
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
    /// Print a failover group for a running validator
    Protect(protect::Args),
    /// Store the slashing protection of a former validator client for the signers of its group
    StoreHistory(store_history::Args),
    /// Sign for one member of a `FailoverGroup` while it is the active signer; runs beside its node
    Signer(Box<signer::Args>),
    /// Run a command as its watchdog; started by a launcher only
    #[command(hide = true)]
    Keep(keep::Args),
    /// Start the emergency stop: no pod is touched until `resume`
    Stop(stop::StopArgs),
    /// End the emergency stop
    Resume(stop::Scope),
    /// Print the version of this program, and that of the operator in the cluster
    Version(version::Args),
    /// Print the script that completes commands and flags in a shell
    Completion(completion::Args),
    /// End remediations and alerts before an uninstall; the chart runs this by itself
    Retire(retire::Args),
}

/// Every command with its flags.
pub fn command() -> clap::Command {
    help::add_to(Cli::command(), program::name())
}

/// Runs the command that the arguments name.
pub fn main() -> ExitCode {
    let done = if program::is_completer() { completion::answer_kubectl() } else { run_command(parse_arguments()) };
    done.unwrap_or_else(|error| {
        if terminal::is_closed(&*error) {
            return ExitCode::SUCCESS;
        }
        terminal::warn(&describe_failure(&*error));
        ExitCode::from(2)
    })
}

/// Ends the process after help or a usage error.
fn parse_arguments() -> Cli {
    let matches = command()
        .color(colour::peek_choice())
        .get_matches_from(namespaces::move_flags_behind_command(std::env::args_os()));
    Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
}

fn run_command(Cli { command, color, cluster }: Cli) -> Result<ExitCode, CliError> {
    colour::apply(color);
    let is_chosen = !cluster.is_default();
    cluster.apply();
    match command {
        Command::Run(_) | Command::Signer(_) if is_chosen => {
            Err("this command runs in a pod, and takes no --context or --kubeconfig: set KUBECONFIG".into())
        }
        Command::Discover(args) => discover::run(&args),
        Command::Demo(args) => demo::run(&args),
        Command::Status(args) => status::run(&args),
        Command::Dashboard(args) => dashboard::run(&args),
        Command::Crds(args) => crds::run(&args),
        Command::Check(args) => check::run(&args),
        Command::Probe(args) => probe::run(&args),
        Command::Explain(args) => explain::run(&args),
        Command::Request(args) => request::run(&args),
        Command::Approve(args) => approve::run(&args),
        Command::OldData(args) => old_data::run(&args),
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
        Command::Init(args) => order::run(&OrderCommand::Init(&args)),
        Command::Adopt(args) => order::run(&OrderCommand::Adopt(&args)),
        Command::Failover(args) => order::run(&OrderCommand::Failover(&args)),
        Command::Release(args) => order::run(&OrderCommand::Release(&args)),
        Command::Identity(args) => identity::run(&args),
        Command::CopyKey(args) => copy_key::run(&args),
        Command::Protect(args) => protect::run(&args),
        Command::StoreHistory(args) => store_history::run(&args),
        Command::Signer(args) => signer::run(*args),
        Command::Keep(args) => keep::run(args),
        Command::Stop(args) => stop::run(&args.scope, Some(&args.why)),
        Command::Resume(scope) => stop::run(&scope, None),
        Command::Version(args) => version::run(&args),
        Command::Completion(args) => completion::run(&args),
        Command::Retire(args) => retire::run(&args),
    }
}

#[cfg(test)]
mod tests {
    /// clap reports a wrong definition only when the command is first used, and some commands run only in a pod.
    #[test]
    fn every_command_definition_is_valid() {
        super::command().debug_assert();
    }
}
