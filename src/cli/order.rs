//! `mainstay init`, `adopt`, `failover` and `release`: orders about who signs, given with the user's own credentials. Each
//! creates a `SigningOrder` and prints its outcome.

use std::{path::PathBuf, process::ExitCode, time::Duration};

use kube::{Api, Client, api::PostParams, core::ObjectMeta};
use mainstay_resources::{
    AdoptOrder, FailoverGroup, InitOrder, OrderOutcome, ReleaseOrder, SigningIdentity, SigningOrder,
    SigningOrderSpec, SwitchOrder,
};
use mainstay_signer::adoption_floor::{Evidence, Heights, heights};
use mainstay_signing::{
    Activation, Epoch, Record,
    orders::{Kind, Order, Reply, fate, stands},
};

use super::{
    api_server::{self, Cluster},
    approve::who_am_i,
    failure::explain_denial,
    object_name::parse_name,
    terminal::{CliError, block_on, print},
    wait::{self, End, Limits, Stage, Waiting},
};

/// How long the outcome of an order is awaited by default.
const MOST: Duration = Duration::from_secs(180);

#[derive(Clone, Debug, clap::Args)]
pub struct Whose {
    /// The `FailoverGroup`, as NAME or fog/NAME: `kubectl get fog`
    #[arg(value_name = "GROUP", required = true)]
    group: Vec<String>,
    /// Its namespace; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    #[command(flatten)]
    waiting: Waiting,
}

/// What `init` and `adopt` leave out of the search for another user of the key.
#[derive(Debug, Default, clap::Args)]
struct Exemptions {
    /// A pod outside of the group that reports its key or does not answer, if you confirm that it does not sign with it;
    /// repeatable
    #[arg(long = "ignore-pod", value_name = "NAMESPACE/POD")]
    ignored_pods: Vec<String>,
    /// Let a member sign without reading the chain for other signatures of the key: for a chain that is halted, or that
    /// Mainstay cannot reach
    #[arg(long)]
    skip_chain_check: bool,
}

/// Arguments of `mainstay init`.
#[derive(Debug, clap::Args)]
pub struct InitArgs {
    #[command(flatten)]
    whose: Whose,
    /// Your confirmation that this key has never signed anything anywhere; it is stored with your name
    #[arg(long = "assert", value_name = "TEXT")]
    assertion: String,
    #[command(flatten)]
    exemptions: Exemptions,
}

/// Arguments of `mainstay adopt`.
#[derive(Debug, clap::Args)]
pub struct AdoptArgs {
    #[command(flatten)]
    whose: Whose,
    /// State of a previous signer: its state folder, its `signatures.log`, a `priv_validator_state.json`, or the state
    /// file of tmkms or horcrux; repeatable
    #[arg(long, value_name = "PATH")]
    state: Vec<PathBuf>,
    /// The chain's latest height (or slot), verified by you after the previous signer has stopped; the window of reserved heights is added to it
    #[arg(long, value_name = "HEIGHT")]
    head: Option<u64>,
    /// Instead of --head, for a validator that was in no group: a height that none of its signatures is above. `mainstay status`
    /// shows it once the validator's pod is gone
    #[arg(long, value_name = "HEIGHT", conflicts_with_all = ["head", "epoch", "pod"])]
    last_signed: Option<u64>,
    /// The highest signing term that any signer, log or operator knows of; required if there is a record (`kubectl get sid`)
    #[arg(long = "term", value_name = "TERM")]
    epoch: Option<i64>,
    /// The active signer's pod, if you confirm that it has stopped for good: the floor then follows from its state
    /// and not from its reserved heights
    #[arg(long, value_name = "UID")]
    pod: Option<String>,
    /// Your confirmation that no process with this key runs anywhere, and how you know; it is stored with your name
    #[arg(long = "assert", value_name = "TEXT")]
    assertion: String,
    #[command(flatten)]
    exemptions: Exemptions,
}

/// Arguments of `mainstay failover`.
#[derive(Clone, Debug, clap::Args)]
pub struct FailoverArgs {
    #[command(flatten)]
    whose: Whose,
    /// The member that is to sign; defaults to the first that is ready
    #[arg(long, value_name = "MEMBER")]
    to: Option<String>,
    /// Why; stored with the order
    #[arg(long, default_value = "")]
    reason: String,
    /// A pod outside of the group that reports its key, if you confirm that it does not sign with it; repeatable
    #[arg(long = "ignore-pod", value_name = "NAMESPACE/POD")]
    ignored_pods: Vec<String>,
}

/// Arguments of `mainstay release`.
#[derive(Debug, clap::Args)]
pub struct ReleaseArgs {
    #[command(flatten)]
    whose: Whose,
    /// The pod that has stopped. It must be the one that the failover waits for: `kubectl describe fog` shows it
    #[arg(long, value_name = "UID")]
    pod: String,
    /// The signing term in which it signed; defaults to that of the record
    #[arg(long = "term", value_name = "TERM")]
    epoch: Option<i64>,
    /// Your confirmation that the previous signer's pod has stopped for good, and how you know; it is stored with your name
    #[arg(long = "assert", value_name = "TEXT")]
    assertion: String,
}

/// One of the four commands, with its arguments.
pub enum OrderCommand<'a> {
    Init(&'a InitArgs),
    Adopt(&'a AdoptArgs),
    Failover(&'a FailoverArgs),
    Release(&'a ReleaseArgs),
}

pub fn run(what: &OrderCommand<'_>) -> Result<ExitCode, CliError> {
    // A closed stdout is no error: the order was created.
    let say = |text: &str| drop(print(text));
    block_on(async {
        let Cluster { client, namespace, .. } = api_server::connect(None).await?;
        submit(client, namespace, what, say).await
    })?
}

/// Creates the order, and waits for its outcome. `namespace` is that of the context; `say` takes the output.
pub async fn submit(
    client: Client,
    namespace: String,
    what: &OrderCommand<'_>,
    mut say: impl FnMut(&str),
) -> Result<ExitCode, CliError> {
    let (OrderCommand::Init(InitArgs { whose, .. })
    | OrderCommand::Adopt(AdoptArgs { whose, .. })
    | OrderCommand::Failover(FailoverArgs { whose, .. })
    | OrderCommand::Release(ReleaseArgs { whose, .. })) = what;
    let namespace = whose.namespace.clone().unwrap_or(namespace);
    let group = parse_name::<FailoverGroup>(&whose.group)?;
    let groups: Api<FailoverGroup> = Api::namespaced(client.clone(), &namespace);
    let found = groups.get(&group).await?;
    let object = read_identity(&client, &found).await?.ok_or_else(|| format!("this site cannot read the signing record at the arbiter: see `kubectl describe fog {group} -n {namespace}`, or give the order at another site"))?;
    let identity = found.spec.identity;
    let by = who_am_i(&client).await?;
    let spec = spec(what, &object, identity, by)?;
    say(&format!("{}\n", describe(&spec)));
    let orders: Api<SigningOrder> = Api::namespaced(client, &namespace);
    let mut order = SigningOrder::new("", spec);
    order.metadata = ObjectMeta { generate_name: Some(format!("{group}-")), ..ObjectMeta::default() };
    let order = orders.create(&PostParams::default(), &order).await.map_err(|error| match error {
        kube::Error::Api(status) if status.code == 422 => status.message.into(),
        error => explain_denial(error),
    })?;
    let name = order.metadata.name.unwrap_or_default();
    say(&format!("ordered: {name}\n"));
    if whose.waiting.is_declined() {
        return Ok(ExitCode::SUCCESS);
    }
    let limits = Limits { to_end: whose.waiting.timeout_or(MOST), to_begin: None };
    let end = wait::follow((&orders, &name), limits, assess, &mut say).await;
    if let End::Open(why) = &end {
        say(&format!("{why}: see `kubectl describe sord {name} -n {namespace}` and `kubectl get sid`\n"));
    }
    if end == End::Succeeded && matches!(what, OrderCommand::Init(_) | OrderCommand::Adopt(_)) {
        say(&format!(
            "a member signs unless another user of the key is found: see `kubectl describe fog {group} -n {namespace}`\n"
        ));
    }
    Ok(ExitCode::from(u8::from(end != End::Succeeded)))
}

/// `None` if it is at an arbiter that this site does not reach.
pub(super) async fn read_identity(
    client: &Client,
    group: &FailoverGroup,
) -> Result<Option<SigningIdentity>, kube::Error> {
    if group.has_sites() {
        return Ok(group.find_identity_at_arbiter());
    }
    Api::all(client.clone()).get(&group.spec.identity).await.map(Some)
}

fn assess(order: SigningOrder) -> (Stage, Option<String>) {
    let Some((outcome, reason)) = order.status.and_then(|status| Some((status.outcome?, status.reason))) else {
        return (Stage::NotBegun, None);
    };
    let stage = match outcome {
        OrderOutcome::Accepted => Stage::Running,
        OrderOutcome::Done => Stage::Ended(End::Succeeded),
        OrderOutcome::Refused => Stage::Ended(End::Failed),
    };
    (stage, Some(format!("{outcome:?}: {reason}")))
}

fn spec(
    what: &OrderCommand<'_>,
    object: &SigningIdentity,
    identity: String,
    by: String,
) -> Result<SigningOrderSpec, CliError> {
    let status = object.status.as_ref();
    let epoch = status.map_or(0, |status| status.epoch);
    let record = status.and_then(|status| Record::try_from(status).ok());
    let mut spec =
        SigningOrderSpec { identity, epoch, by, init: None, adopt: None, failover: None, release: None };
    match what {
        OrderCommand::Init(args) => {
            spec.epoch = 0;
            spec.init = Some(InitOrder {
                assertion: args.assertion.clone(),
                ignored_pods: check_pod_names(&args.exemptions.ignored_pods)?,
                skip_chain_check: args.exemptions.skip_chain_check,
            });
        }
        OrderCommand::Adopt(args) => {
            if status.is_some() && args.epoch.is_none() {
                let stands = record.as_ref().map_or_else(|| "it cannot be read".into(), stands);
                let why = format!(
                    "this identity has a record: {stands}. Name the signing term that you looked at, so that an outdated order is \
                     refused: --term {epoch}, or the highest term that any signer, log or operator knows of, if that is higher"
                );
                return Err(why.into());
            }
            spec.epoch = args.epoch.unwrap_or(epoch);
            let evidence = Evidence {
                states: args.state.clone(),
                head: args.head,
                last_signed: args.last_signed,
                pod: args.pod.clone(),
            };
            let Heights { floor, head } = heights(&evidence, object.spec.window, record.as_ref())?;
            spec.adopt = Some(AdoptOrder {
                floor,
                head: Some(head),
                pod_uid: args.pod.clone(),
                assertion: args.assertion.clone(),
                ignored_pods: check_pod_names(&args.exemptions.ignored_pods)?,
                skip_chain_check: args.exemptions.skip_chain_check,
            });
        }
        OrderCommand::Failover(args) => {
            let FailoverArgs { to, reason, ignored_pods, .. } = (*args).clone();
            spec.failover = Some(SwitchOrder { to, reason, ignored_pods: check_pod_names(&ignored_pods)? });
        }
        OrderCommand::Release(args) => {
            spec.epoch = args.epoch.unwrap_or(epoch);
            is_waited_for(record.as_ref(), spec.epoch, &args.pod)?;
            let (pod_uid, assertion) = (args.pod.clone(), args.assertion.clone());
            spec.release = Some(ReleaseOrder { pod_uid, assertion });
        }
    }
    Ok(spec)
}

fn check_pod_names(pods: &[String]) -> Result<Vec<String>, String> {
    match pods.iter().find(|pod| pod.split('/').filter(|part| !part.is_empty()).count() != 2) {
        Some(wrong) => Err(format!("--ignore-pod {wrong}: write NAMESPACE/POD")),
        None => Ok(pods.to_vec()),
    }
}

/// A confirmation about one pod is not valid for another, which may have become the signer meanwhile.
fn is_waited_for(record: Option<&Record>, epoch: i64, uid: &str) -> Result<(), String> {
    let epoch = Epoch(u64::try_from(epoch).unwrap_or(0));
    let order = Order { wish: Kind::Release(uid.into()), epoch, activation: Activation(0), accepted: false };
    match fate(record, &order) {
        Reply::Refused(why) => Err(why),
        Reply::Begin(_) | Reply::Take(_) | Reply::Wait | Reply::Done(_) => Ok(()),
    }
}

fn describe(spec: &SigningOrderSpec) -> String {
    let SigningOrderSpec { identity, epoch, by, init, adopt, failover, release } = spec;
    let what = match (init, adopt, failover, release) {
        (Some(_), ..) => "init: a new key that has never signed; the group may sign from height 1".to_owned(),
        (_, Some(adopt), ..) => {
            let pod = adopt.pod_uid.as_ref().map(|uid| format!("pod {uid} has stopped for good, and "));
            let pod = pod.unwrap_or_default();
            format!("adopt: {pod}a new signing term after {epoch} signs only above height {}", adopt.floor)
        }
        (.., Some(switch), _) => match &switch.to {
            Some(to) => format!("failover: {to} signs after term {epoch}"),
            None => format!("failover: the first member that is ready signs after term {epoch}"),
        },
        (.., Some(release)) => format!("release: pod {} of term {epoch} has stopped for good", release.pod_uid),
        _ => "nothing".into(),
    };
    format!("{identity}\n{what}\nby {by}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_resources::{SigningHolder, SigningIdentitySpec, SigningIdentityStatus, SigningPhase};

    /// Term 4, whose signer is pod u1.
    fn identity(phase: SigningPhase) -> SigningIdentity {
        let spec = SigningIdentitySpec {
            network: "n".into(),
            namespace: "ns".into(),
            group: "g".into(),
            window: 20,
            additional_keys: Vec::new(),
        };
        let holder = SigningHolder { member: "a".into(), pod_uid: "u1".into(), node: "n".into(), boot_id: None };
        let mut identity = SigningIdentity::new("hub.k", spec);
        identity.status = Some(SigningIdentityStatus {
            epoch: 4,
            activation: "0".repeat(32),
            phase,
            holder: Some(holder),
            floor: 100,
            ceiling: 120,
            claims: 1,
            ..SigningIdentityStatus::default()
        });
        identity
    }

    fn whose() -> Whose {
        Whose { group: vec!["val".into()], namespace: None, waiting: Waiting::default() }
    }

    fn ordered(what: &OrderCommand<'_>, object: &SigningIdentity) -> Result<SigningOrderSpec, String> {
        spec(what, object, "hub.k".into(), "ann".into()).map_err(|error| error.to_string())
    }

    /// The signer may have changed since the user looked.
    #[test]
    fn release_of_another_pod_is_refused() {
        let release = |pod: &str, epoch, phase| {
            let args = ReleaseArgs { whose: whose(), pod: pod.into(), epoch, assertion: "off".into() };
            ordered(&OrderCommand::Release(&args), &identity(phase))
                .map(|spec| (spec.epoch, spec.release.unwrap().pod_uid))
        };
        assert_eq!(release("u1", None, SigningPhase::Revoking), Ok((4, "u1".into())));
        assert_eq!(release("u1", Some(4), SigningPhase::Revoking), Ok((4, "u1".into())));
        for (pod, epoch, phase, words) in [
            (
                "u2",
                None,
                SigningPhase::Revoking,
                "no failover waits for the pod u2: signing term 4 is Revoking, and a (pod u1)",
            ),
            ("u1", None, SigningPhase::Active, "signing term 4 is Active, and a (pod u1)"),
            ("u1", Some(5), SigningPhase::Revoking, "no signing term 5 yet"),
        ] {
            let why = release(pod, epoch, phase).unwrap_err();
            assert!(why.contains(words), "{why}");
        }
    }

    #[test]
    fn adoption_of_a_record_must_name_its_term() {
        let adopt = |epoch, object: &SigningIdentity| {
            let (state, head, assertion) = (Vec::new(), Some(490), "off".to_owned());
            let args = AdoptArgs {
                whose: whose(),
                state,
                head,
                last_signed: None,
                epoch,
                pod: None,
                assertion,
                exemptions: Exemptions::default(),
            };
            ordered(&OrderCommand::Adopt(&args), object).map(|spec| (spec.epoch, spec.adopt.unwrap().floor))
        };
        let record = identity(SigningPhase::Active);
        let why = adopt(None, &record).unwrap_err();
        assert!(why.contains("signing term 4 is Active, and a (pod u1)") && why.contains("--term 4"), "{why}");
        assert_eq!(adopt(Some(4), &record), Ok((4, 511)));
        let mut new = record.clone();
        new.status = None;
        assert_eq!(adopt(None, &new), Ok((0, 511)));
        let mut broken = record;
        broken.status.as_mut().unwrap().holder = None;
        assert!(adopt(None, &broken).unwrap_err().contains("cannot be read"));
        assert_eq!(adopt(Some(4), &broken), Ok((4, 511)));
    }
}
