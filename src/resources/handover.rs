//! The kinds of handover that a `FailoverGroup` can have.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Duration;

/// How the key is handed over from one member to the next: exactly one kind.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Handover {
    /// Every member runs `mainstay signer` beside its node.
    pub gate: Option<GateHandover>,
    /// Every member starts its signing software with `mainstay signer -- COMMAND`: for signers without a remote signer
    /// socket.
    pub launcher: Option<LauncherHandover>,
    /// The key is in a remote signer that refuses a second signature for a height itself; a Service selects the active
    /// member. Experimental: tested with no real remote signer.
    pub label: Option<LabelHandover>,
    /// Every member runs `mainstay signer --keymanager` beside its Ethereum validator client.
    pub keymanager: Option<KeymanagerHandover>,
    /// Every member runs `mainstay signer --solana` beside its Solana validator (Agave).
    pub solana_identity: Option<SolanaHandover>,
    /// A suspended `CronJob` stops the previous signer and starts the next one.
    pub job: Option<JobHandover>,
}

/// One kind of handover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way<'a> {
    /// A remote signer beside each node.
    Gate,
    /// A launcher that starts and stops each signer.
    Launcher(&'a LauncherHandover),
    /// The label of a Service's endpoint.
    Label(&'a LabelHandover),
    /// The Keymanager API of Ethereum clients.
    Keymanager(&'a KeymanagerHandover),
    /// The admin RPC of Solana validators.
    SolanaIdentity(&'a SolanaHandover),
    /// A job of the user's.
    Job(&'a JobHandover),
}

impl Handover {
    /// The kind of handover; `None` if there is none, or more than one.
    #[must_use]
    pub fn way(&self) -> Option<Way<'_>> {
        let said = [
            self.gate.as_ref().map(|_| Way::Gate),
            self.launcher.as_ref().map(Way::Launcher),
            self.label.as_ref().map(Way::Label),
            self.keymanager.as_ref().map(Way::Keymanager),
            self.solana_identity.as_ref().map(Way::SolanaIdentity),
            self.job.as_ref().map(Way::Job),
        ];
        let mut said = said.into_iter().flatten();
        said.next().filter(|_| said.next().is_none())
    }

    /// Whether the pods of its members get a finalizer, which keeps the evidence that their containers have ended.
    #[must_use]
    pub const fn needs_latch(&self) -> bool {
        self.launcher.is_some() || self.keymanager.is_some() || self.solana_identity.is_some()
    }
}

/// It has no fields: the window is that of the identity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GateHandover {}

/// A signer that runs only while its member is the active signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.hold) || !self.hold.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.hold) >= duration('20s') && duration(self.hold) <= duration('10m'))").message("hold: between 20s, in which two reads of the record may fail and the command can still stop, and 10m").field_path(".hold"))]
pub struct LauncherHandover {
    /// How long its command keeps running while the API server cannot be reached. A failover away from a launcher that does
    /// not respond waits slightly longer than this, in addition to the proof that its pod has ended.
    #[serde(default = "default_hold")]
    pub hold: Duration,
}

/// A remote signer that refuses every second signature for a height: horcrux, cosmosigner, Web3Signer with one database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LabelHandover {
    /// The `Service` that selects `mainstay.dev/signing: "true"`, the label that only the active member's pod has.
    #[schemars(length(min = 1, max = 63))]
    pub service: String,
}

/// An Ethereum validator client that has the key only while its member is the active signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.hold) || !self.hold.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.hold) >= duration('20s') && duration(self.hold) <= duration('10m'))").message("hold: between 20s and 10m").field_path(".hold"))]
pub struct KeymanagerHandover {
    /// How long the client keeps the key while the API server cannot be reached.
    #[serde(default = "default_key_hold")]
    pub hold: Duration,
}

/// A Solana validator that has the staked identity only while its member is the active signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.hold) || !self.hold.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.hold) >= duration('20s') && duration(self.hold) <= duration('10m'))").message("hold: between 20s and 10m").field_path(".hold"))]
pub struct SolanaHandover {
    /// How long the validator keeps the identity while the API server cannot be reached.
    #[serde(default = "default_key_hold")]
    pub hold: Duration,
}

const fn default_key_hold() -> Duration {
    Duration::from_secs(300)
}

/// A handover by a job of the user's. Its success confirms that the previous signer never signs again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.within) || !self.within.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.within) >= duration('10s') && duration(self.within) <= duration('1h'))").message("within: between 10s and 1h").field_path(".within"))]
pub struct JobHandover {
    /// The suspended `CronJob`. It runs once to revoke and once to activate; the variable `MAINSTAY_PHASE` says which.
    #[schemars(length(min = 1, max = 52))]
    pub cron_job: String,
    /// Timeout of a run, after which an alert is sent.
    #[serde(default = "default_within")]
    pub within: Duration,
}

const fn default_within() -> Duration {
    Duration::from_secs(300)
}

const fn default_hold() -> Duration {
    Duration::from_secs(30)
}

impl Default for LauncherHandover {
    fn default() -> Self {
        Self { hold: default_hold() }
    }
}
