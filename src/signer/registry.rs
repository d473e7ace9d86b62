//! The signing record, stored in the status of a `SigningIdentity`. Read from a quorum, written with the version that was
//! read.

use std::{future::Future, time::Duration};

use kube::{Api, Client, api::PostParams, core::ObjectMeta};
use mainstay_resources::{SigningIdentity, SigningIdentitySpec, SigningIdentityStatus};
use mainstay_signing::{ANSWER, Record, Unreadable};
use parking_lot::Mutex;

use crate::arbiter::PinFile;

/// Timeout of a request. The node is answered meanwhile.
const DEADLINE: Duration = Duration::from_millis(ANSWER);

/// An identity at one resource version.
#[derive(Clone, Debug)]
pub struct Seen {
    pub version: String,
    pub spec: SigningIdentitySpec,
    /// None until `mainstay init` or `adopt` begins it.
    pub record: Option<Record>,
}

impl Seen {
    /// How many heights a signer reserves ahead of the chain.
    pub fn window(&self) -> u64 {
        // With a window of zero the ceiling could never be raised. The API server rejects values below four.
        u64::try_from(self.spec.window).unwrap_or(0).max(1)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// The caller reads the record again.
    #[error("another writer has changed the signing record")]
    Conflict,
    #[error("there is no SigningIdentity {0}: an administrator has to create it")]
    Absent(String),
    #[error("the signing record is invalid: {0}")]
    Unreadable(#[from] Unreadable),
    /// Written by a later version, or by hand.
    #[error("the signing record was written by a later version of Mainstay: {0}; upgrade this one")]
    Newer(String),
    #[error(
        "the API server denied the request: {0}; the signer's service account needs `get` on its SigningIdentity and \
         `update` on its status. A member with a site needs --arbiter, with its own token"
    )]
    Forbidden(String),
    #[error("failed to reach the API server: {0}")]
    Failed(String),
    #[error(
        "this is another SigningIdentity than the one that this signer has followed: check --arbiter. If the former one is deleted, run `mainstay adopt --term {0}`"
    )]
    OtherRecord(u64),
    #[error("failed to store which SigningIdentity this signer follows: {0}")]
    Unpinned(std::io::Error),
}

/// Access to the signing record: the API server, or a substitute in tests.
pub trait Registry: Sync {
    /// Reads the record from a quorum.
    fn read(&self) -> impl Future<Output = Result<Seen, RegistryError>>;
    /// Writes a record with the version of `seen`, and returns the stored result.
    fn write(&self, seen: &Seen, record: &Record) -> impl Future<Output = Result<Seen, RegistryError>>;
    /// The time of its clock (Unix milliseconds), if that can be read quickly.
    fn read_time(&self) -> impl Future<Output = Option<u64>> {
        std::future::ready(None)
    }
}

/// The `SigningIdentity` of one key in the API server.
pub struct Identity {
    api: Api<SigningIdentity>,
    name: String,
    pin: Option<Mutex<PinFile>>,
}

impl Identity {
    pub fn new(client: Client, name: impl Into<String>) -> Self {
        Self { api: Api::all(client), name: name.into(), pin: None }
    }

    #[must_use]
    pub fn with_pin(self, pin: Option<PinFile>) -> Self {
        Self { pin: pin.map(Mutex::new), ..self }
    }

    fn seen(&self, object: SigningIdentity) -> Result<Seen, RegistryError> {
        let record = object.status.as_ref().map(Record::try_from).transpose()?;
        if let Some((pin, record)) = self.pin.as_ref().zip(record.as_ref()) {
            pin.lock().follow(&object.metadata.uid.unwrap_or_default(), record)?;
        }
        let version = object.metadata.resource_version;
        let version =
            version.ok_or_else(|| RegistryError::Failed(format!("{} has no resourceVersion", self.name)))?;
        Ok(Seen { version, spec: object.spec, record })
    }

    fn error(&self, error: kube::Error) -> RegistryError {
        match error {
            kube::Error::Api(status) if status.is_conflict() => RegistryError::Conflict,
            kube::Error::Api(status) if status.is_not_found() => RegistryError::Absent(self.name.clone()),
            kube::Error::Api(status) if status.is_forbidden() || status.code == 401 => {
                RegistryError::Forbidden(status.message)
            }
            kube::Error::SerdeError(error) => RegistryError::Newer(error.to_string()),
            error => RegistryError::Failed(error.to_string()),
        }
    }

    async fn call(
        &self,
        call: impl Future<Output = Result<SigningIdentity, kube::Error>>,
    ) -> Result<Seen, RegistryError> {
        match tokio::time::timeout(DEADLINE, call).await {
            Ok(answer) => self.seen(answer.map_err(|error| self.error(error))?),
            Err(_) => Err(RegistryError::Failed(format!("no answer within {} s", DEADLINE.as_secs()))),
        }
    }
}

/// The name by which the API server knows this signer. The question needs no permission, and stores nothing.
pub(crate) async fn read_user_name(client: &Client) -> Option<String> {
    let request = http::Request::post("/apis/authentication.k8s.io/v1/selfsubjectreviews")
        .header("content-type", "application/json")
        .body(b"{}".to_vec())
        .ok()?;
    let review: serde_json::Value = tokio::time::timeout(DEADLINE, client.request(request)).await.ok()?.ok()?;
    review["status"]["userInfo"]["username"].as_str().map(str::to_owned)
}

impl Registry for Identity {
    async fn read_time(&self) -> Option<u64> {
        // Every answer has the header, also a refusal.
        let request = http::Request::get("/version").body(Vec::new().into()).ok()?;
        let client = self.api.clone().into_client();
        let answer =
            tokio::time::timeout(std::time::Duration::from_secs(1), client.send(request)).await.ok()?.ok()?;
        let date = answer.headers().get(http::header::DATE)?.as_bytes();
        jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(date).ok()?.as_millisecond().try_into().ok()
    }

    async fn read(&self) -> Result<Seen, RegistryError> {
        // Without a resourceVersion: the newest, from a quorum. An older record would lock signing out for no reason.
        self.call(self.api.get(&self.name)).await
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, RegistryError> {
        let mut object = SigningIdentity::new(&self.name, seen.spec.clone());
        object.metadata = ObjectMeta {
            name: Some(self.name.clone()),
            resource_version: Some(seen.version.clone()),
            ..ObjectMeta::default()
        };
        object.status = Some(SigningIdentityStatus::from(record));
        self.call(self.api.replace_status(&self.name, &PostParams::default(), &object)).await
    }
}
