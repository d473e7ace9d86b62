//! `mainstay stop` and `mainstay resume`: the emergency stop, with the caller's own credentials.
//!
//! It is an annotation on one `ConfigMap` of each installation and on its Lease, which outlasts a replacement of the chart's objects.
//! The operator process reads both before every action.

use std::{env, process::ExitCode};

use futures::future::{join, join_all};
use k8s_openapi::api::{coordination::v1::Lease, core::v1::ConfigMap};
use kube::{
    Api, Client, ResourceExt,
    api::{ListParams, Patch, PatchParams},
};
use mainstay_operator::cluster::{STOP_ANNOTATION, clients::DEADLINE};
use serde_json::json;

use super::{
    api_server::{self, ClusterChoice, complain},
    failure::has_code,
    namespaces::scope_api,
    program,
    terminal::{CliError, block_on, print},
};

#[derive(Debug, clap::Args)]
pub struct Scope {
    /// The namespace of the installation; defaults to the installation in `MAINSTAY_INSTALLATION` (namespace/name), or else
    /// to those in the namespace of the current context, or to the only one of the cluster
    #[arg(long, short)]
    namespace: Option<String>,
    /// Every installation of the cluster
    #[arg(long, short = 'A', conflicts_with = "namespace")]
    all_namespaces: bool,
}

#[derive(Debug, clap::Args)]
pub struct StopArgs {
    /// Why; shown in the status of every policy
    #[arg(long)]
    pub(super) why: String,
    #[command(flatten)]
    pub(super) scope: Scope,
}

/// `why`: `None` to resume. Exit code 0: all installations were changed; 2: at least one was not.
pub fn run(scope: &Scope, why: Option<&str>) -> Result<ExitCode, CliError> {
    let wanted = wanted(scope, env::var("MAINSTAY_INSTALLATION").ok().as_deref())?;
    let all = block_on(set(wanted, why))??;
    Ok(if all { ExitCode::SUCCESS } else { ExitCode::from(2) })
}

/// Labels of every `ConfigMap` of the chart: in older charts, that of the emergency stop has no label of its own.
pub const SELECTOR: &str = "app.kubernetes.io/name=mainstay";
/// Labels of the operator's pods and Deployments.
pub const OPERATOR_SELECTOR: &str = "app.kubernetes.io/name=mainstay,app.kubernetes.io/component=operator";
const SUFFIX: &str = "-stop";
/// Flux undoes what managers whose names begin with `kubectl` have changed (`kustomize-controller`, `apply`), and so would end
/// the stop.
const MANAGER: &str = "mainstay-stop";

/// Name of the installation, if this is the `ConfigMap` of its emergency stop.
pub fn stopped_by(config_map: &str) -> Option<&str> {
    config_map.strip_suffix(SUFFIX)
}

/// Why the emergency stop could not be started or ended.
#[derive(Debug, thiserror::Error)]
pub enum StopError {
    #[error("MAINSTAY_INSTALLATION is {0:?} and not namespace/name: correct it, or use --namespace")]
    Installation(String),
    #[error("failed to find the installations: {reason}\nwith kubectl: {1}", reason = api_server::reason(.0))]
    Find(kube::Error, String),
    #[error("no installation of Mainstay in {0}: name its namespace with --namespace, or use --all-namespaces")]
    NotFound(String),
    #[error("there are several installations ({0}): name one with --namespace, or use --all-namespaces")]
    Several(String),
}

/// Which installations to change.
#[derive(Debug, PartialEq, Eq)]
enum Wanted {
    All,
    /// All in a namespace; `None` is that of the current context.
    Namespace(Option<String>),
    /// This one, which needs no permission to list.
    One(Installation),
}

/// An installation, as `MAINSTAY_INSTALLATION` names it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Installation {
    namespace: String,
    name: String,
}

/// The arguments take precedence over the variable.
fn wanted(scope: &Scope, variable: Option<&str>) -> Result<Wanted, StopError> {
    let variable = variable.filter(|text| !text.is_empty());
    Ok(match (scope.all_namespaces, &scope.namespace, variable) {
        (true, ..) => Wanted::All,
        (_, Some(namespace), _) => Wanted::Namespace(Some(namespace.clone())),
        (.., None) => Wanted::Namespace(None),
        (.., Some(text)) => match text.split_once('/') {
            Some((namespace, name)) if !namespace.is_empty() && !name.is_empty() && !name.contains('/') => {
                Wanted::One(Installation { namespace: namespace.into(), name: name.into() })
            }
            _ => return Err(StopError::Installation(text.into())),
        },
    })
}

/// Starts (`Some(why)`) or ends (`None`) the stop of all wanted installations concurrently. Returns whether all were
/// changed.
async fn set(wanted: Wanted, why: Option<&str>) -> Result<bool, CliError> {
    let cluster = api_server::connect(Some(DEADLINE)).await?;
    let found = match wanted {
        Wanted::One(installation) => vec![installation],
        Wanted::All => find(&cluster.client, None, why).await?,
        Wanted::Namespace(Some(namespace)) => find(&cluster.client, Some(&namespace), why).await?,
        Wanted::Namespace(None) => find_nearest(&cluster.client, &cluster.namespace, why).await?,
    };
    // Each reports at once, without waiting for the others.
    let set_one = async |of: &Installation| of.set(&cluster.client, why).await.inspect_err(|text| complain(text));
    let reached = join_all(found.iter().map(set_one)).await;
    complain(&format!("the cluster is {}", cluster.url));
    Ok(reached.iter().all(Result::is_ok))
}

/// Those of the context's namespace, or else the only one of the cluster.
async fn find_nearest(
    client: &Client,
    namespace: &str,
    why: Option<&str>,
) -> Result<Vec<Installation>, StopError> {
    let here = find(client, Some(namespace), why).await;
    let is_forbidden = matches!(&here, Err(StopError::Find(error, _)) if has_code(error, 403));
    let error = match here {
        Ok(found) => return Ok(found),
        // The context's namespace is seldom that of the installation.
        Err(StopError::Find(error, _)) if !is_forbidden => {
            return Err(StopError::Find(error, kubectl_by_label("-A", why)));
        }
        Err(error) => error,
    };
    match find(client, None, why).await {
        Ok(found) if found.len() == 1 => Ok(found),
        Ok(found) => {
            let names: Vec<_> = found.iter().map(|of| format!("{}/{}", of.namespace, of.name)).collect();
            Err(StopError::Several(names.join(", ")))
        }
        Err(nowhere @ StopError::NotFound(_)) => Err(nowhere),
        Err(_) => Err(error),
    }
}

async fn find(
    client: &Client,
    namespace: Option<&str>,
    why: Option<&str>,
) -> Result<Vec<Installation>, StopError> {
    let maps = scope_api::<ConfigMap>(client, namespace);
    let place = namespace.map_or_else(|| "-A".into(), |namespace| format!("-n {namespace}"));
    let listed = maps.list_metadata(&ListParams::default().labels(SELECTOR)).await;
    let listed = listed.map_err(|error| StopError::Find(error, kubectl_by_label(&place, why)))?;
    let installation = |map: &_| {
        let name = stopped_by(&ResourceExt::name_any(map))?.to_owned();
        Some(Installation { namespace: ResourceExt::namespace(map)?, name })
    };
    let found: Vec<_> = listed.items.iter().filter_map(installation).collect();
    if found.is_empty() {
        let place = namespace.map_or_else(|| "the cluster".into(), |namespace| format!("namespace {namespace}"));
        return Err(StopError::NotFound(place));
    }
    Ok(found)
}

impl Installation {
    /// Prints its success. A closed stdout does not keep the other installations from being stopped.
    async fn set(&self, client: &Client, why: Option<&str>) -> Result<(), String> {
        let Self { namespace, name } = self;
        let map = format!("{name}{SUFFIX}");
        let patch = json!({"metadata": {"annotations": {STOP_ANNOTATION: why}}});
        let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
        let flags = ClusterChoice::current().format_flags();
        let (done, not_done) = match why {
            Some(_) => (
                format!(
                    "stopped; no pod is touched until `{} resume --namespace {namespace}{flags}`",
                    program::name()
                ),
                "NOT stopped",
            ),
            None => ("resumed".to_owned(), "still stopped"),
        };
        let params = PatchParams { field_manager: Some(MANAGER.into()), ..PatchParams::default() };
        let (leases, patch) = (Api::<Lease>::namespaced(client.clone(), namespace), Patch::Merge(patch));
        let on_lease = async {
            let Err(error) = leases.patch_metadata(name, &params, &patch).await else { return Ok(()) };
            // A user who may only change the ConfigMap can end a stop that is only there.
            let found = leases.get_metadata_opt(name).await.ok().flatten();
            let has_stop = found.is_some_and(|lease| lease.annotations().contains_key(STOP_ANNOTATION));
            if has_stop == why.is_some() { Ok(()) } else { Err(api_server::reason(&error)) }
        };
        match join(maps.patch_metadata(&map, &params, &patch), on_lease).await {
            (Ok(_), Err(reason)) if why.is_none() => {
                Err(format!("{namespace}/{name}: {not_done}, by its Lease: {reason}"))
            }
            (Ok(_), on_lease) => {
                drop(print(&format!("{namespace}/{name}: {done}\n")));
                if let Err(reason) = on_lease {
                    complain(&format!("a tool that replaces the ConfigMap {map} would end the stop: {reason}"));
                }
                Ok(())
            }
            (Err(kube::Error::Api(status)), _) if status.is_not_found() => Err(format!(
                "{namespace}/{name}: there is no ConfigMap {map}. Either no installation has this name (list them: \
                 kubectl get configmap -A -l {SELECTOR}), or its ConfigMap was deleted, and then it touches no pod \
                 until `helm upgrade` restores it"
            )),
            (Err(error), _) => {
                let (reason, by_hand) =
                    (api_server::reason(&error), kubectl(&format!("-n {namespace}"), &map, why));
                Err(format!("{namespace}/{name}: {not_done}: {reason}\nwith kubectl: {by_hand}"))
            }
        }
    }
}

/// The kubectl command with the same effect.
fn kubectl(place: &str, which: &str, why: Option<&str>) -> String {
    let change = match why {
        Some(why) => format!("--overwrite {STOP_ANNOTATION}='{}'", why.replace('\'', r"'\''")),
        None => format!("{STOP_ANNOTATION}-"),
    };
    // kubectl accepts `-A` only after its subcommand.
    let flags = ClusterChoice::current().format_flags();
    format!("kubectl{flags} annotate --field-manager={MANAGER} configmap {which} {place} {change}")
}

/// kubectl succeeds when a selector matches nothing.
fn kubectl_by_label(place: &str, why: Option<&str>) -> String {
    format!("{} | grep annotated", kubectl(place, &format!("-l {SELECTOR}"), why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn installation_is_taken_from_the_flags_or_the_variable() {
        let scope = |namespace: Option<&str>, all_namespaces| Scope {
            namespace: namespace.map(Into::into),
            all_namespaces,
        };
        let one = Installation { namespace: "ops".into(), name: "mainstay".into() };
        let of = |scope, variable| wanted(&scope, variable).map_err(|error| error.to_string());
        assert_eq!(of(scope(None, false), Some("ops/mainstay")), Ok(Wanted::One(one)));
        assert_eq!(of(scope(Some("a"), false), Some("ops/mainstay")), Ok(Wanted::Namespace(Some("a".into()))));
        assert_eq!(of(scope(None, true), Some("ops/mainstay")), Ok(Wanted::All));
        for none in [None, Some("")] {
            assert_eq!(of(scope(None, false), none), Ok(Wanted::Namespace(None)));
        }
        for wrong in ["mainstay", "ops/", "/mainstay", "a/b/c"] {
            assert!(of(scope(None, false), Some(wrong)).unwrap_err().contains("namespace/name"), "{wrong}");
        }
    }

    #[test]
    fn reason_with_a_quote_is_escaped_for_the_shell() {
        assert_eq!(
            kubectl("-n ops", "mainstay-stop", Some("don't")),
            r"kubectl annotate --field-manager=mainstay-stop configmap mainstay-stop -n ops --overwrite mainstay.dev/stop='don'\''t'"
        );
        assert_eq!(
            kubectl("-A", "-l app.kubernetes.io/name=mainstay", None),
            "kubectl annotate --field-manager=mainstay-stop configmap -l app.kubernetes.io/name=mainstay -A mainstay.dev/stop-"
        );
    }
}
