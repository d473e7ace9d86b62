//! What the operator and the init container `mainstay prepare` say to each other. Either may be the older one, so both
//! ignore fields that they do not know.

use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Size;

/// The `ConfigMap` of a namespace that has an order under the name of each pod whose data are to be replaced.
pub const RESYNC_ORDERS: &str = "mainstay-resync";
/// The name of the init container.
pub const PREPARE_CONTAINER: &str = "mainstay-prepare";
/// The method that needs no command of the owner.
pub const RESET: &str = "reset";
/// What an owner can do if new data would lack a node's history.
pub const KEEP_OR_DISCARD: &str = "use a copy of an archive, or write discardHistory: true";

/// `settings`: their names.
pub fn explain_history_doubt(settings: &str) -> String {
    format!("by {settings}, it may keep a history that new data lack")
}

/// Where a node that signs records what it has signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum SigningState {
    /// At its remote signer.
    Remote,
    /// In a file among its data, which a resync has to keep.
    File,
}

/// `evidence`: the file or the setting.
pub fn explain_signing(evidence: &str) -> String {
    format!("{evidence} shows that this node signs: repair it yourself, and keep its signing state")
}

/// What to do at the next start of a pod.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResyncOrder {
    /// Uid of the remediation. An order is carried out once.
    pub id: String,
    /// [`RESET`], or the name of a command of the init container.
    pub method: String,
    /// It is not begun after this time (Unix seconds).
    pub expires: i64,
    /// Only for the init container of 0.2.0, which deletes the old data after this time even if the resync has failed.
    pub keep_old_seconds: i64,
    pub trusted_block: Option<TrustedBlock>,
    /// The id of the old data that are wanted back. The method does not count then.
    pub put_back: Option<String>,
    /// Whether the old data may be sound, so that `--delete-if-full` does not apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub trial: bool,
    /// Whether the pod's spec shows that they may have a history, so that `--delete-if-full` does not apply either.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_have_history: bool,
    /// Whether the policy gives up the history of [`ResyncReport::history_doubt`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub discard_history: bool,
    /// For a node that signs. Without it, such a node refuses the order.
    pub signing_state: Option<SigningState>,
}

impl ResyncOrder {
    pub fn new(id: String, method: String, expires: i64) -> Self {
        const CENTURY: i64 = 100 * 365 * 24 * 3_600;
        Self {
            id,
            method,
            expires,
            keep_old_seconds: CENTURY,
            trusted_block: None,
            put_back: None,
            trial: false,
            may_have_history: false,
            discard_history: false,
            signing_state: None,
        }
    }

    /// No policy can name its method, so the init container of 0.2.0 refuses it.
    pub fn to_put_back(id: String, old_data: String, expires: i64) -> Self {
        Self { put_back: Some(old_data), ..Self::new(id, "putBack".into(), expires) }
    }

    /// An id becomes the name of a folder.
    pub fn is_id(text: &str) -> bool {
        (1..=64).contains(&text.len())
            && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
    }
}

/// Allows the deletion of the old data of one order. Without it they stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Confirmation {
    /// Unix seconds.
    pub delete_after: i64,
    /// Whether a user asks for it. Else the operator has seen the node work with its new data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_user: bool,
}

impl Confirmation {
    /// Its key in [`RESYNC_ORDERS`]. The name of a pod has no underscore.
    pub fn key(id: &str) -> String {
        format!("confirmed_{id}")
    }
}

/// A block of a `CometBFT` chain, from which state sync verifies a later snapshot.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TrustedBlock {
    pub height: u64,
    pub hash: String,
    /// The RPC addresses of healthy pods that have it.
    pub servers: Vec<String>,
    /// Unix seconds.
    pub time: Option<i64>,
    /// For a node whose trust period is too short for this block; the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub newer: Vec<TrustedBlock>,
}

/// The termination message of the init container: the result of its order, and what the volume showed at that start.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResyncReport {
    /// That of the order; empty without one.
    pub id: String,
    /// Why the data were not replaced.
    pub failure: Option<String>,
    /// The file or setting which shows that the node signs.
    pub signs: Option<String>,
    /// Where its signing state is, or would be. `None` if something shows one that the init container cannot keep, and from
    /// those before 0.4.0.
    pub signing_state: Option<SigningState>,
    /// The setting which shows that it is an archive.
    pub archive: Option<String>,
    /// The settings by which it may keep more than new data would have.
    pub history_doubt: Option<String>,
    /// What could not be read, so that it may sign or be an archive.
    pub doubt: Option<String>,
    /// All that it offers. `None` from the init container of 0.2.0, which reports only the first two fields.
    pub methods: Option<Vec<MethodReport>>,
    /// The oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub old_data: Vec<OldData>,
}

/// Whether an order with one method would work, apart from its signing state.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MethodReport {
    pub name: String,
    pub refusal: Option<String>,
    /// The free space that is missing. It changes while the pod runs, so an order is still worth a try.
    pub lacks: Option<Size>,
    /// A folder or file that is not there. That too may change: a node makes them at its first start.
    pub missing: Option<String>,
    /// Whether it needs as much free space as the data take.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub doubles: bool,
}

impl MethodReport {
    pub fn explain_lack(&self) -> Option<String> {
        let help = "grow the volume, or see --new-size and --delete-if-full";
        let room =
            self.lacks.map(|size| format!("the disk lacks {size} of free space to keep the old data: {help}"));
        self.missing.clone().or(room)
    }
}

/// What one order has set aside.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OldData {
    /// That of the order.
    pub id: String,
    /// Unix seconds. 0.2.0 recorded neither this nor the size.
    pub since: Option<i64>,
    pub size: Option<Size>,
    /// Unix seconds; `None` without a [`Confirmation`].
    pub delete_after: Option<i64>,
}

impl ResyncReport {
    pub fn find_method(&self, name: &str) -> Option<&MethodReport> {
        self.methods.iter().flatten().find(|method| method.name == name)
    }

    /// Why it would be refused unless the policy has `discardHistory`.
    pub fn find_history_refusal(&self, method: &str) -> Option<String> {
        let settings = self.history_doubt.as_ref().filter(|_| method == RESET)?;
        Some(format!("{}: {KEEP_OR_DISCARD}", explain_history_doubt(settings)))
    }

    /// Why an order with this method would be refused, whatever room the volume has.
    pub fn find_refusal(&self, method: &str) -> Option<String> {
        if let (Some(evidence), None) = (&self.signs, self.signing_state) {
            return Some(explain_signing(evidence));
        }
        if let Some(doubt) = &self.doubt {
            return Some(format!("it is unknown whether this node signs or is an archive: {doubt}"));
        }
        if let Some(setting) = self.archive.as_ref().filter(|_| method == RESET) {
            return Some(format!("an archive node would lose its history: {setting}"));
        }
        match self.find_method(method) {
            Some(found) => found.refusal.clone(),
            None if self.methods.is_none() => None,
            None if method == RESET => Some("it knows no folder to empty: add --reset".into()),
            None => Some(format!("it has no command {method}: add --run {method}=COMMAND")),
        }
    }
}
