//! `mainstay demo`: the real operator process, an API server in memory, and simulated nodes on loopback.
//! [`virtual_time`] has the same without processes and sockets, and [`drill`] runs incidents on that.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

mod answers;
mod chain;
mod described;
pub mod drill;
mod event_log;
mod machine;
mod scenario;
mod shortened_waits;
pub mod signer;
mod stage;
mod symptoms;
mod trials;
pub mod virtual_time;
mod votes;

use std::{env, io};

pub use chain::Condition;
pub use described::Described;
use event_log::{Outcome, print};
pub use machine::{Machines, serve_node};
use mainstay_analysis::incidents::conditions::describe_effect;
use mainstay_apiserver::Refusal;
use mainstay_resources::reported::ConditionType;
use scenario::{End, HELP, SCENARIOS, Scenario, Typed};
use serde_json::Value;
pub use stage::{FLEET, Stage};
use tokio::{signal::unix, sync::mpsc::unbounded_channel};
pub use trials::Shortage;

/// Timeout of a scenario (seconds).
const ENDS_WITHIN: f64 = 180.0;
/// How long Mainstay must take no action in scenarios that need none (seconds).
const QUIET: f64 = 12.0;

/// The names of the scenarios.
pub const NAMES: [&str; SCENARIOS.len()] = {
    let (mut names, mut at) = ([""; SCENARIOS.len()], 0);
    while at < names.len() {
        names[at] = SCENARIOS[at].0;
        at += 1;
    }
    names
};

#[derive(Debug, thiserror::Error)]
pub enum DemoError {
    #[error("failed to set up the demonstration: {0}")]
    Setup(#[from] io::Error),
    #[error("the API server in memory refuses an object: {}", .0.message)]
    Refused(Box<Refusal>),
    #[error("failed to read the manifests of the demonstration: {0}")]
    Manifests(#[from] serde_yaml::Error),
    #[error(transparent)]
    Drill(#[from] drill::FormatError),
    #[error("no scenario is named {0}: see `mainstay demo --help`")]
    Scenario(String),
    #[error("the operator process ended ({0}); its log ends with:\n{1}")]
    Operator(String, String),
    #[error("these nodes cannot be simulated: {0}")]
    Described(String),
    /// A timeout.
    #[error("{0}; the log of the operator process ends with:\n{1}")]
    Late(String, String),
    /// Mainstay did not do what the scenario expects.
    #[error("the scenario did not end as expected: {0}")]
    Ending(String),
    #[error("the demonstration was interrupted")]
    Interrupted,
}

/// How the demonstration is shown.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Whether it ends with its scenario.
    pub once: bool,
    /// Whether it prints the guards and the phases of each step.
    pub verbose: bool,
}

/// Runs a scenario, and then, unless `once` is set, continues until the user quits. `definitions`: the custom resource
/// definitions.
pub async fn run(
    scenario: &str,
    options: Options,
    definitions: Vec<Value>,
    described: Option<Described>,
) -> Result<(), DemoError> {
    until_signal(report(scenario, options, definitions, described), options.once).await
}

/// Runs nodes that Mainstay does not watch yet, until the user quits.
pub async fn run_without_policies(definitions: Vec<Value>, verbose: bool) -> Result<(), DemoError> {
    let work = async {
        let mut stage = Stage::set_without_policies(env::current_exe()?, definitions).await?;
        stage.log.is_verbose = verbose;
        print("A simulated cluster runs blockchain nodes and Mainstay, without any policy.");
        print(&format!("\nIn a browser: http://{}", stage.addresses().await?.dashboard));
        print(&format!("\nIn a second terminal:\n  export KUBECONFIG={}", stage.kubeconfig().display()));
        print(&format!("\n{HELP}"));
        stage.go_on().await
    };
    until_signal(work, false).await
}

async fn until_signal(work: impl Future<Output = Result<(), DemoError>>, once: bool) -> Result<(), DemoError> {
    let mut terminated = unix::signal(unix::SignalKind::terminate())?;
    let mut hung_up = unix::signal(unix::SignalKind::hangup())?;
    // Handles signals, so that the operator process and all files are removed.
    tokio::select! {
        ended = work => return ended,
        _ = tokio::signal::ctrl_c() => {}
        _ = terminated.recv() => {}
        _ = hung_up.recv() => {}
    }
    if once { Err(DemoError::Interrupted) } else { Ok(()) }
}

async fn report(
    scenario: &str,
    Options { once, verbose }: Options,
    definitions: Vec<Value>,
    described: Option<Described>,
) -> Result<(), DemoError> {
    print(
        "Mainstay repairs simulated blockchain nodes on this machine. It installs nothing and needs no network.",
    );
    if described.is_some() {
        print("The full nodes answer the requests in your file. Rules and times are those of the demonstration.");
    }
    let scenario = &Scenario::find(scenario)?;
    print(&shortened_waits::describe(scenario.policy())?);
    let mut stage = Stage::set(env::current_exe()?, definitions, described).await?;
    stage.log.is_verbose = verbose;
    if !once {
        let at = stage.addresses().await?;
        print(&format!("\nIn a browser: http://{}   for Prometheus: http://{}/metrics", at.dashboard, at.http));
        print("\nIn a second terminal, with kubectl or mainstay:");
        print(&format!("  export KUBECONFIG={}", stage.kubeconfig().display()));
        print("  kubectl get nhp,nrem -w\n");
    }
    stage.healthy().await?;
    if scenario.end == End::HandedOver {
        stage.signs().await?;
    }
    if let End::Announced(shortage) = scenario.end {
        stage.forecast(shortage)?;
    }
    stage.log.begin();
    stage.log.say(&scenario.says);
    scenario.begin(&stage.machines);
    let ended = stage.ends(scenario).await?;
    print(&format!("\n{ended}"));
    if !once {
        print(&format!("\nThe demonstration continues. {HELP}"));
        stage.go_on().await?;
    }
    Ok(())
}

impl Stage {
    async fn signs(&mut self) -> Result<(), DemoError> {
        while self.machines.signatures().is_empty() {
            self.turn().await?;
            if self.log.seconds() > ENDS_WITHIN {
                return Err(DemoError::Late("no signer signs".into(), self.log()));
            }
        }
        Ok(())
    }

    /// Waits for the end of a scenario, and returns a description of it.
    async fn ends(&mut self, scenario: &Scenario) -> Result<String, DemoError> {
        let mut blamed_at = None;
        loop {
            self.turn().await?;
            if scenario.returns && self.log.outcome.acted {
                scenario.begin(&self.machines);
            }
            let late = self.log.seconds() > QUIET;
            let Outcome { healed, acted, held, paged } = self.log.outcome.clone();
            let ended = match scenario.end {
                End::Healed => healed,
                End::Paged => paged,
                End::Announced(shortage) => {
                    let (used, threshold) =
                        (100.0 * self.machines.used("validators-1"), 100.0 * shortage.threshold());
                    if used >= threshold {
                        return Err(DemoError::Ending("no forecast came before the fixed threshold".into()));
                    }
                    paged
                        .filter(|alert| alert.contains(describe_effect(ConditionType::RunningOut)))
                        .map(|_| format!("announced at {used:.0} %; the fixed threshold is {threshold:.0} %"))
                }
                End::HandedOver => self.handed_over()?,
                End::Held | End::Quiet | End::ChainBlamed if acted => {
                    return Err(DemoError::Ending(
                        "a pod was restarted, although this scenario needs no restart".into(),
                    ));
                }
                End::Held => held.filter(|_| late).map(|held| format!("no pod was restarted: {held}")),
                End::ChainBlamed => {
                    let cause = self.halted_path().await.filter(|_| self.log.health().1 < self.log.health().2);
                    // A wrong restart would come after the relayer has become unhealthy.
                    let now = self.log.seconds();
                    cause.filter(|_| now - *blamed_at.get_or_insert(now) > QUIET)
                }
                End::Quiet => late.then(|| "no pod was restarted, as expected".into()),
            };
            if let Some(ended) = ended {
                return Ok(ended);
            }
            if self.log.seconds() > ENDS_WITHIN {
                return Err(DemoError::Late("the scenario did not end in time".into(), self.log()));
            }
        }
    }

    /// What the dashboard says about the relayer, once that is a halted chain.
    async fn halted_path(&self) -> Option<String> {
        let url = format!("http://{}/api/paths", self.addresses().await.ok()?.dashboard);
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().ok()?;
        let paths: Value = client.get(url).send().await.ok()?.json().await.ok()?;
        let cause = paths[0]["cause"].as_str().filter(|cause| cause.starts_with("No new blocks on ethereum."))?;
        Some(format!("no pod was restarted; the dashboard says: {cause}"))
    }

    /// Describes what the two members signed, once the second one has made a few signatures.
    fn handed_over(&self) -> Result<Option<String>, DemoError> {
        const ENOUGH: usize = 3;
        let signatures = self.machines.signatures();
        if let Some(conflict) = signer::conflict(&signatures) {
            return Err(DemoError::Ending(conflict));
        }
        let Some(first) = signatures.first() else { return Ok(None) };
        let later = signatures.iter().position(|signature| signature.epoch != first.epoch);
        let Some((at, next)) = later.and_then(|at| Some((at, signatures.get(at)?))) else { return Ok(None) };
        Ok((signatures.len() >= at + ENOUGH).then(|| {
            format!(
                "signer-{} signed heights {} to {}, and signer-{} signs from {} on: no height was signed twice, in {:.1} s",
                first.member, first.height, signatures[at - 1].height, next.member, next.height, self.log.seconds()
            )
        }))
    }

    /// Executes typed commands until the user quits.
    async fn go_on(&mut self) -> Result<(), DemoError> {
        let (sender, mut lines) = unbounded_channel();
        // A separate thread, because reading the terminal blocks. It ends with the process.
        std::thread::spawn(move || {
            for line in io::stdin().lines().map_while(Result::ok) {
                if sender.send(line).is_err() {
                    return;
                }
            }
        });
        loop {
            tokio::select! {
                Some(line) = lines.recv() => {
                    match scenario::command(&self.machines, &line) {
                        Typed::Quit => return Ok(()),
                        Typed::Answer(answer) => print(&answer),
                        Typed::Fault(said) => {
                            self.log.begin();
                            self.log.say(&said);
                        }
                    }
                }
                turned = self.turn() => turned?,
            }
        }
    }
}
