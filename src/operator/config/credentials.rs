//! Reads `credentials`: each is bound to the address of a reference, or to a port of the pods of some namespaces.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use http::HeaderName;
use mainstay_core::pod::PodView;
use mainstay_net::credential::{AllowedRequests, Credential, SecretHeader};
use serde::Deserialize;
use serde_json::Value;

use super::file::{OWN_HEADERS, Problem, absolute, address_at, at_most, named, problem, typed, unquote};

const MOST: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedCredential {
    pub credential: Arc<Credential>,
    /// `None` for that of a reference.
    pub pods: Option<PodBinding>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodBinding {
    namespaces: Vec<String>,
    labels: BTreeMap<String, String>,
    pub port: u16,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct RawCredential {
    url: Option<String>,
    namespaces: Vec<String>,
    match_labels: BTreeMap<String, String>,
    port: Option<Value>,
    url_file: Option<PathBuf>,
    authorization_file: Option<PathBuf>,
    bearer_token_file: Option<PathBuf>,
    header_files: BTreeMap<String, PathBuf>,
    methods: Option<Vec<String>>,
    paths: Option<Vec<String>>,
}

impl PodBinding {
    pub fn selects(&self, pod: &PodView) -> bool {
        self.namespaces.contains(&pod.namespace)
            && self.labels.iter().all(|(key, value)| pod.labels.get(key.as_str()) == Some(value))
    }
}

pub(super) fn read_all(value: Value) -> Result<Vec<NamedCredential>, Problem> {
    let all: BTreeMap<String, Value> = typed("credentials", value)?;
    at_most(MOST, "credentials", "credentials", all.len())?;
    all.into_iter().map(|(name, value)| read(named("credentials", &name)?, value)).collect()
}

fn read(name: String, value: Value) -> Result<NamedCredential, Problem> {
    let place = &format!("credentials.{name}");
    let raw: RawCredential = typed(place, value)?;
    let headers = read_headers(place, &raw)?;
    raw.url_file.iter().try_for_each(|file| absolute(place, "urlFile", file))?;
    if headers.is_empty() && raw.url_file.is_none() {
        return Err(problem(place, "write `urlFile`, `authorizationFile`, `bearerTokenFile` or `headerFiles`"));
    }
    let (url, pods) = match (raw.url, raw.port, raw.namespaces.is_empty()) {
        (Some(url), None, true) if raw.match_labels.is_empty() => {
            let place = &format!("{place}.url");
            let url = address_at(place, &url)?;
            if url.query().is_some() {
                return Err(problem(place, "write it as the Network does, and its query into `urlFile`"));
            }
            (Some(url), None)
        }
        (None, Some(port), false) if raw.url_file.is_none() => {
            let port = typed(&format!("{place}.port"), unquote(port))?;
            (None, Some(PodBinding { namespaces: raw.namespaces, labels: raw.match_labels, port }))
        }
        _ => {
            return Err(problem(
                place,
                "write either `url` for a reference, or `namespaces` and `port` for pods, which have no `urlFile`",
            ));
        }
    };
    let allowed = AllowedRequests::new(raw.methods, raw.paths).map_err(|why| problem(place, why))?;
    Ok(NamedCredential {
        credential: Arc::new(Credential { name, url, url_file: raw.url_file, headers, allowed }),
        pods,
    })
}

fn read_headers(place: &str, raw: &RawCredential) -> Result<Vec<SecretHeader>, Problem> {
    let mut files = Vec::new();
    files.extend(raw.authorization_file.iter().map(|file| ("authorizationFile", "authorization", "", file)));
    files.extend(raw.bearer_token_file.iter().map(|file| ("bearerTokenFile", "authorization", "Bearer ", file)));
    files.extend(raw.header_files.iter().map(|(name, file)| ("headerFiles", name.as_str(), "", file)));
    let mut taken = OWN_HEADERS.map(HeaderName::from_static).to_vec();
    let read = |(field, name, scheme, file): (&str, &str, &'static str, &PathBuf)| {
        absolute(place, field, file)?;
        let free = HeaderName::try_from(name).ok().filter(|name| !taken.contains(name));
        let name = free.ok_or_else(|| {
            problem(
                format!("{place}.{field}"),
                format!("`{}` is no header, or is set already: leave it out", name.escape_debug()),
            )
        })?;
        taken.push(name.clone());
        Ok(SecretHeader { name, scheme, file: file.clone() })
    };
    files.into_iter().map(read).collect()
}
