//! How Mainstay identifies itself to an external address, and which certificates it trusts there.

use std::{collections::BTreeMap, fs::File, path::Path, path::PathBuf};

use mainstay_core::decode;
use reqwest::{
    Certificate, Url,
    header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue},
};
use serde::Deserialize;

/// Maximum length of a credential, and of a file with certificates (bytes).
const MAX_CREDENTIAL: u64 = 16 * 1024;
const MAX_CERTIFICATES: u64 = 1024 * 1024;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Access {
    /// A file whose content becomes the `Authorization` header.
    pub authorization_file: Option<PathBuf>,
    /// The same for a file that has only a token, such as that of a service account: `Bearer ` is added.
    pub bearer_token_file: Option<PathBuf>,
    /// Further headers, such as the tenant of Mimir.
    pub headers: BTreeMap<String, String>,
    /// Those with a key, each with the file that has its value.
    pub header_files: BTreeMap<String, PathBuf>,
    /// Certificate authorities in PEM, trusted in addition to those of the system.
    pub ca_file: Option<PathBuf>,
    /// The proxy of the sink.
    #[serde(skip)]
    pub proxy: Option<Url>,
}

impl Access {
    /// The headers of a request. Credentials are read each time, because they may rotate; they are never logged.
    pub fn headers(&self) -> Result<HeaderMap, String> {
        let mut headers = HeaderMap::new();
        for (name, value) in &self.headers {
            let name = HeaderName::try_from(name).map_err(|error| error.to_string())?;
            headers.insert(name, HeaderValue::try_from(value).map_err(|error| error.to_string())?);
        }
        for (name, file) in &self.header_files {
            let name = HeaderName::try_from(name).map_err(|error| error.to_string())?;
            let refuse = |why| format!("failed to read the header file {}: {why}", file.display());
            headers.insert(name, credential_of(file, "").map_err(refuse)?);
        }
        let credential = match (&self.authorization_file, &self.bearer_token_file) {
            (Some(file), _) => Some((file, "")),
            (None, Some(file)) => Some((file, "Bearer ")),
            (None, None) => None,
        };
        if let Some((file, scheme)) = credential {
            let value = credential_of(file, scheme);
            let refuse = |why| format!("failed to read the authorization file {}: {why}", file.display());
            headers.insert(AUTHORIZATION, value.map_err(refuse)?);
        }
        Ok(headers)
    }

    /// The certificate authorities of `caFile`. They are read once: a replaced file needs a restart.
    pub fn authorities(&self) -> Result<Vec<Certificate>, String> {
        let Some(file) = &self.ca_file else { return Ok(Vec::new()) };
        let refuse = |why: String| format!("failed to read caFile {}: {why}", file.display());
        let text = text(file, MAX_CERTIFICATES).map_err(refuse)?;
        match Certificate::from_pem_bundle(text.as_bytes()) {
            Ok(found) if !found.is_empty() => Ok(found),
            Ok(_) => Err(refuse("it has no certificate in PEM (-----BEGIN CERTIFICATE-----)".into())),
            Err(error) => Err(refuse(error.to_string())),
        }
    }
}

/// Reads a small text file.
pub fn text(file: &Path, most: u64) -> Result<String, String> {
    let file = File::open(file).map_err(|error| error.to_string())?;
    decode::read(file, most).map_err(|error| error.to_string())
}

fn credential_of(file: &Path, scheme: &str) -> Result<HeaderValue, String> {
    let text = text(file, MAX_CREDENTIAL)?;
    let text = text.trim();
    if text.is_empty() {
        return Err("it is empty".to_owned());
    }
    let mut value = HeaderValue::from_str(&format!("{scheme}{text}"))
        .map_err(|_| "it is not a valid header value".to_owned())?;
    value.set_sensitive(true);
    Ok(value)
}
