//! One target: its incident if it has one, its signals, and its earlier incidents.

use mainstay_analysis::incidents::Incident;
use serde::Serialize;

use super::{incidents, policies::PolicySummary};
use crate::dashboard::facts::{Details, Filter, Lookup, Problem, Source, State, infer_health, list_of_policy};

const MOST_INCIDENTS: usize = 10;
/// Instead of the health of a pod that is being replaced, or was.
pub const GONE: &str = "Gone";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Target {
    pub pod: String,
    pub policy: PolicySummary,
    pub health: String,
    pub attention: Option<Problem>,
    pub details: Option<Details>,
    /// Why there are no details.
    pub note: Option<String>,
    pub incidents: Vec<Incident>,
}

impl Target {
    pub async fn of(
        source: &dyn Source,
        state: &State,
        (namespace, name): (&str, &str),
        pod: &str,
    ) -> Result<Self, String> {
        if !is_a_name(pod) {
            return Err(format!("No pod can have the name {pod}."));
        }
        let policy = state
            .find_policy(namespace, name)
            .ok_or_else(|| format!("Namespace {namespace} has no policy {name}."))?;
        let open_steps = state.list_open_steps();
        let has_pod = |pods: &[String]| pods.iter().any(|of| of == pod);
        let attention =
            list_of_policy(state, policy, &open_steps).into_iter().find(|problem| has_pod(&problem.pods));
        let filter = Filter { network: policy.spec.network.clone(), ..Filter::default() };
        // Pods of a Deployment have the name of their replica, and two changing suffixes.
        let replaces = |former: &String| {
            former
                .rsplit_once('-')
                .zip(pod.rsplit_once('-'))
                .is_some_and(|(a, b)| a.0 == b.0 && b.1.len() == 5 && a.1.len() == 5)
        };
        let own = incidents::list_newest(state, &filter).filter(|of| {
            let has_step = || of.steps.iter().any(|step| step.pod == pod);
            of.namespace == namespace
                && (has_pod(&of.pods) || has_step() || (of.policy == name && of.pods.iter().any(replaces)))
        });
        let incidents: Vec<_> = own.take(MOST_INCIDENTS).cloned().collect();
        let (health, details, note) = match source.target(namespace, name, pod).await {
            Lookup::Found(details) => (details.health.clone(), Some(*details), None),
            Lookup::WithoutValues(why) => (infer_health(policy, pod).0.to_owned(), None, Some(why)),
            Lookup::Unreadable(why) => {
                let listed = policy.status.iter().flat_map(|status| &status.targets).find(|of| of.pod == pod);
                (listed.map_or("Unknown", |of| &of.verdict).to_owned(), None, Some(why))
            }
            Lookup::Absent
                if attention.is_some() || incidents.iter().any(|of| of.policy == name && has_pod(&of.pods)) =>
            {
                (
                    GONE.to_owned(),
                    None,
                    Some("This pod does not exist now: it is being replaced, or was.".to_owned()),
                )
            }
            Lookup::Absent => {
                return Err(format!(
                    "Policy {namespace}/{name} has no target {pod}: no such pod exists, or the policy does not select it."
                ));
            }
        };
        Ok(Self {
            pod: pod.to_owned(),
            policy: PolicySummary::of(state, policy),
            health,
            attention,
            details,
            note,
            incidents,
        })
    }
}

/// The name is from the address, and becomes a part of requests and of commands to copy.
fn is_a_name(pod: &str) -> bool {
    pod.starts_with(|first: char| first.is_ascii_alphanumeric())
        && pod.chars().all(|of| of.is_ascii_alphanumeric() || "-.".contains(of))
}
