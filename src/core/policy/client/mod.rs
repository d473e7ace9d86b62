//! A client after validation, with what it takes from a shipped one.

mod metric_query;
mod requests;
#[cfg(test)]
mod tests;
mod work;

use std::sync::Arc;

use mainstay_resources::ClientSpec;
pub use metric_query::{LabelValue, MetricQuery, Term};
pub use requests::{Request, fill_in_height};
use serde_json::json;
pub use work::{Counter, WorkMetrics};

use super::{Policy, Problem, validate_sources::path};
use crate::client::{Names, collect_names, find_client, list_clients};

const PLACE: &str = "spec.client";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ClientPlan {
    pub spec: ClientSpec,
    pub requests: Vec<Request>,
    pub work: Option<WorkMetrics>,
}

impl ClientPlan {
    /// `of_network`: a policy may name the client of its Network, as it names a shipped one.
    pub fn validate(written: &ClientSpec, of_network: Option<&Self>) -> Result<Arc<Self>, Problem> {
        let base = of_network.map(|client| &client.spec).filter(|spec| spec.name == written.name);
        let base =
            base.or_else(|| Some(&find_client(&written.name)?.spec)).filter(|_| written.requests.is_empty());
        if base.is_none() && written.requests.is_empty() && written.work.is_none() {
            let described =
                list_clients().iter().filter(|client| !client.requests.is_empty() || client.work.is_some());
            let ids: Vec<_> = described.map(|client| client.id.as_str()).collect();
            return Err(Problem::new(
                format!("{PLACE}.name"),
                format!("write one of {}, or give your own client its requests", ids.join(", ")),
            ));
        }
        let mut fields = json!(base);
        // Field by field; a list is replaced as a whole.
        json_patch::merge(&mut fields, &json!(written));
        let spec: ClientSpec =
            serde_json::from_value(fields).map_err(|error| Problem::new(PLACE, error.to_string()))?;
        if spec.port.is_none()
            && (!spec.requests.is_empty() || (spec.work.is_some() && spec.metrics_port.is_none()))
        {
            return Err(Problem::new(format!("{PLACE}.port"), "write the usual port of its API or its metrics"));
        }
        for (field, written) in [("apiPath", &spec.api_path), ("metricsPath", &spec.metrics_path)] {
            if !written.is_empty() {
                path(written, "").map_err(|problem| Problem::new(format!("{PLACE}.{field}"), problem.help))?;
            }
        }
        let work = spec.work.as_ref().map(WorkMetrics::validate).transpose()?;
        Ok(Arc::new(Self { requests: requests::validate(&spec.requests)?, work, spec }))
    }

    pub fn shipped(name: &str) -> Result<Arc<Self>, Problem> {
        Self::validate(&ClientSpec { name: name.into(), ..ClientSpec::default() }, None)
    }
}

impl Policy {
    /// Whether a node answers with this error while it starts. A policy that names no client may be for any, so there the
    /// words of all count, but not their codes.
    pub fn is_answer_of_a_start(&self, error: &str) -> bool {
        static OF_ALL: Names = Names::new(|| collect_names(|client| &client.starting));
        let error = error.to_lowercase();
        let is_part = |words: &str| error.contains(&words.to_lowercase());
        match &self.client {
            Some(client) => client.spec.starting.iter().any(|words| is_part(words)),
            None => OF_ALL.iter().any(|words| !words.contains(char::is_numeric) && is_part(words)),
        }
    }
}
