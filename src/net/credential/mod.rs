//! Credentials for nodes and references. They are added to a request as it leaves, and taken out of its answer, so that no
//! other code ever has one.

mod allowed;
mod spellings;

use std::{
    collections::BTreeMap,
    fs::File,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

pub use allowed::AllowedRequests;
use http::{HeaderMap, HeaderName, HeaderValue};
use mainstay_core::decode;
use parking_lot::RwLock;
use reqwest::Url;

const LONGEST_FILE: u64 = 16 * 1024;

#[derive(Debug, PartialEq, Eq)]
pub struct Credential {
    pub name: String,
    /// The address of a reference as Networks have it; `None` for pods.
    pub url: Option<Url>,
    /// Has the same address with the key.
    pub url_file: Option<PathBuf>,
    pub headers: Vec<SecretHeader>,
    pub allowed: AllowedRequests,
}

#[derive(Debug, PartialEq, Eq)]
pub struct SecretHeader {
    pub name: HeaderName,
    /// What comes before the content of the file.
    pub scheme: &'static str,
    pub file: PathBuf,
}

/// Where each credential may go.
pub(crate) struct Bindings {
    all: Vec<Arc<Credential>>,
    of_pods: RwLock<BTreeMap<SocketAddr, Arc<Credential>>>,
}

/// What one request gets. It has no `Debug`, so that it cannot be logged.
pub(crate) struct Secrets {
    pub url: Url,
    pub headers: HeaderMap,
    keys: Vec<String>,
}

impl Bindings {
    pub fn new(all: Vec<Arc<Credential>>) -> Self {
        Self { all, of_pods: RwLock::default() }
    }

    pub fn bind(&self, of_pods: BTreeMap<SocketAddr, Arc<Credential>>) {
        *self.of_pods.write() = of_pods;
    }

    /// `None` if the request goes without a credential.
    pub fn find_secrets(&self, url: &str, body: Option<&[u8]>) -> Option<Result<Secrets, String>> {
        let url = Url::parse(url).ok()?;
        let of_references = self.all.iter().filter_map(|credential| {
            let bound = credential.url.as_ref().filter(|bound| bound.origin() == url.origin())?;
            let path = url.path().strip_prefix(bound.path().trim_end_matches('/'))?;
            (path.is_empty() || path.starts_with('/')).then(|| (Arc::clone(credential), path))
        });
        let (credential, path) = of_references.min_by_key(|(_, path)| path.len()).or_else(|| {
            let address = SocketAddr::new(
                url.host_str()?.trim_matches(['[', ']']).parse().ok()?,
                url.port_or_known_default()?,
            );
            Some((Arc::clone(self.of_pods.read().get(&address)?), url.path()))
        })?;
        // Some servers take the method of a call from the query.
        let is_allowed = credential.allowed.has(if path.is_empty() { "/" } else { path }, body)
            && (body.is_none() || url.query().is_none());
        is_allowed
            .then(|| credential.read(&url, path).map_err(|why| format!("credential {}: {why}", credential.name)))
    }
}

impl Credential {
    /// For each request, because the kubelet replaces the files when a key is rotated. `path` follows the bound address.
    fn read(&self, url: &Url, path: &str) -> Result<Secrets, String> {
        let mut secrets = Secrets { url: url.clone(), headers: HeaderMap::new(), keys: Vec::new() };
        if let Some(file) = &self.url_file {
            let is_bound = |secret: &Url| secret.origin() == url.origin() && !secret.authority().contains('@');
            let wrong =
                || format!("write into {} an address with the scheme and the host of `url`", file.display());
            let secret = Url::parse(&read_file(file)?).ok().filter(is_bound).ok_or_else(wrong)?;
            let queries: Vec<_> = secret.query().into_iter().chain(url.query()).collect();
            secrets.url.set_query(Some(queries.join("&")).filter(|query| !query.is_empty()).as_deref());
            secrets.url.set_path(&if path.len() <= 1 {
                secret.path().to_owned()
            } else {
                [secret.path().trim_end_matches('/'), path].concat()
            });
            // The error about an address that cannot be sent would quote it.
            secrets.url.as_str().parse::<http::Uri>().map_err(|_| wrong())?;
            secrets.keys = spellings::list_of_address(&secret, self.url.as_ref().map_or("", Url::path));
        }
        for SecretHeader { name, scheme, file } in &self.headers {
            let text = read_file(file)?;
            let mut value = HeaderValue::try_from([scheme, text.as_str()].concat())
                .map_err(|_| format!("write only one line into {}", file.display()))?;
            value.set_sensitive(true);
            secrets.headers.insert(name, value);
            secrets.keys.extend(spellings::list_of_header(&[scheme, text.as_str()].concat()));
        }
        Ok(secrets)
    }
}

impl Secrets {
    /// Providers quote the key in their errors, and errors are shown.
    pub fn mask(&self, answer: &[u8]) -> String {
        let spellings = self.keys.iter().flat_map(|key| [key.clone(), key.replace('/', "\\/")]);
        spellings.fold(String::from_utf8_lossy(answer).into_owned(), |answer, key| answer.replace(&key, "***"))
    }
}

fn read_file(file: &Path) -> Result<String, String> {
    let failed = |why: String| format!("failed to read {}: {why}", file.display());
    let opened = File::open(file).map_err(|error| failed(error.to_string()))?;
    let text = decode::read(opened, LONGEST_FILE).map_err(|error| failed(error.to_string()))?;
    Some(text.trim().to_owned()).filter(|text| !text.is_empty()).ok_or_else(|| failed("it is empty".into()))
}
