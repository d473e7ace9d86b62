//! Reads and changes a network's ledger, the record behind all limits, by compare-and-swap.

use std::sync::atomic::{AtomicBool, Ordering};

use kube::{Api, Client};
use mainstay_core::plan::ledger::after_restore;
use mainstay_resources::{NetworkLedger, NetworkLedgerSpec};

use super::{
    Failed, Outcome, Verb,
    call::{call, find, posting},
};

/// The field manager.
const MANAGER: &str = "mainstay-ledger";
/// The most attempts at a swap after conflicts and unknown outcomes.
const ATTEMPTS: usize = 5;

/// Why a swap failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SwapError<E> {
    /// The current record does not allow the change.
    #[error("failed to change the ledger: {0}")]
    Refused(E),
    /// The API server refused the change, or did not answer.
    #[error(transparent)]
    Failed(Failed),
    /// Another process changed the ledger before every attempt.
    #[error("failed to change the ledger: conflicting changes in {ATTEMPTS} attempts")]
    Contended,
}

/// Reads the ledger of a network; an empty record if there is none.
pub async fn get(actuator: &Client, network: &str) -> Result<NetworkLedgerSpec, Failed> {
    let api: Api<NetworkLedger> = Api::all(actuator.clone());
    Ok(find("read the ledger", api.get(network)).await?.map_or_default(|ledger| ledger.spec))
}

/// A ledger as it was read or written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    pub spec: NetworkLedgerSpec,
    uid: String,
    /// Rises with each change, and falls only when the cluster is restored from a backup.
    generation: i64,
}

impl Stored {
    fn of(ledger: NetworkLedger) -> Self {
        let NetworkLedger { spec, metadata } = ledger;
        Self { spec, uid: metadata.uid.unwrap_or_default(), generation: metadata.generation.unwrap_or_default() }
    }

    /// Whether this is an earlier state of the same object.
    fn is_before(&self, other: &Self) -> bool {
        self.uid == other.uid && self.generation < other.generation
    }
}

/// Reads the ledger of a network and writes what `change` makes of it, if it has not changed since. After a conflict or an
/// unknown outcome it starts again, so `change` must be idempotent: it may get its own result. An unchanged record is not
/// written. Returns the current record.
pub async fn swap<E>(
    actuator: &Client,
    network: &str,
    change: impl Fn(&NetworkLedgerSpec) -> Result<NetworkLedgerSpec, E>,
) -> Result<NetworkLedgerSpec, SwapError<E>> {
    swap_stored(actuator, network, |stored| change(&stored.spec)).await.map(|stored| stored.spec)
}

/// The same, but a ledger that is older than `known` was restored from a backup, and first gets back what it lacks.
pub async fn repair_and_swap<E>(
    actuator: &Client,
    network: &str,
    known: &Stored,
    change: impl Fn(&NetworkLedgerSpec) -> Result<NetworkLedgerSpec, E>,
) -> Result<Stored, SwapError<E>> {
    let restored = AtomicBool::new(false);
    let repair = |stored: &Stored| {
        if !stored.is_before(known) {
            return change(&stored.spec);
        }
        restored.store(true, Ordering::Relaxed);
        change(&after_restore(&known.spec, &stored.spec))
    };
    let stored = swap_stored(actuator, network, repair).await?;
    if restored.into_inner() {
        tracing::warn!(
            network,
            "the ledger was restored from a backup: the actions that this process remembers were added again; \
             follow the runbook \"Restored backup\" for every failover group"
        );
    }
    Ok(stored)
}

/// A swap with a change that depends on which state was read.
async fn swap_stored<E>(
    actuator: &Client,
    network: &str,
    change: impl Fn(&Stored) -> Result<NetworkLedgerSpec, E>,
) -> Result<Stored, SwapError<E>> {
    let api: Api<NetworkLedger> = Api::all(actuator.clone());
    let (params, mut unclear) = (posting(MANAGER), None);
    for _ in 0..ATTEMPTS {
        let found = find("read the ledger", api.get(network)).await.map_err(SwapError::Failed)?;
        let exists = found.is_some();
        let mut ledger = found.unwrap_or_else(|| NetworkLedger::new(network, NetworkLedgerSpec::default()));
        let stored = Stored::of(ledger.clone());
        let next = change(&stored).map_err(SwapError::Refused)?;
        if next == ledger.spec {
            return Ok(stored);
        }
        ledger.spec = next;
        let write = async {
            if exists { api.replace(network, &params, &ledger).await } else { api.create(&params, &ledger).await }
        };
        match call("change the ledger", Verb::Write, write).await {
            Ok(written) => return Ok(Stored::of(written)),
            // It was changed or deleted meanwhile.
            Err(Failed { outcome: Outcome::Moved(_) | Outcome::Gone, .. }) => unclear = None,
            Err(failed @ Failed { outcome: Outcome::Unknown(_), .. }) => unclear = Some(failed),
            Err(failed) => return Err(SwapError::Failed(failed)),
        }
    }
    Err(unclear.map_or(SwapError::Contended, SwapError::Failed))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use serde_json::{Value, json};
    use tracing::instrument::WithSubscriber;

    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    fn stored(version: u32, installation: &str) -> Value {
        json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NetworkLedger",
            "metadata": {"name": "hub", "uid": "l1", "resourceVersion": version.to_string()},
            "spec": {"installation": installation},
        })
    }

    /// Claims the network for "us", unless it has another owner.
    fn claim(record: &NetworkLedgerSpec) -> Result<NetworkLedgerSpec, String> {
        match record.installation.as_str() {
            "" | "us" => Ok(NetworkLedgerSpec { installation: "us".into(), ..record.clone() }),
            other => Err(format!("belongs to {other}")),
        }
    }

    fn lines(fake: &Fake) -> Vec<String> {
        let path = "/apis/mainstay.dev/v1alpha1/networkledgers";
        fake.requests().iter().map(|request| request.line().replace(path, "")).collect()
    }

    #[tokio::test]
    async fn change_is_written_with_the_version_that_was_read() {
        let (client, fake) =
            Fake::answering([Answer::json(200, stored(3, "")), Answer::json(200, stored(4, "us"))]);
        assert_eq!(swap(&client, "hub", claim).await.unwrap().installation, "us");
        assert_eq!(lines(&fake), ["GET /hub", "PUT /hub"]);
        assert_eq!(fake.requests()[1].body["metadata"]["resourceVersion"], "3");
        assert_eq!(fake.requests()[1].body["spec"]["installation"], "us");
    }

    #[tokio::test]
    async fn first_change_creates_the_ledger() {
        let missing = || Answer::status(404, "NotFound");
        let (client, fake) = Fake::answering([
            missing(),
            Answer::status(409, "AlreadyExists"),
            Answer::json(200, stored(1, "")),
            Answer::json(200, stored(2, "us")),
        ]);
        assert_eq!(swap(&client, "hub", claim).await.unwrap().installation, "us");
        assert_eq!(lines(&fake), ["GET /hub", "POST ", "GET /hub", "PUT /hub"]);
        let (client, _) = Fake::answering([missing()]);
        assert_eq!(get(&client, "hub").await, Ok(NetworkLedgerSpec::default()));
    }

    #[tokio::test]
    async fn conflict_leads_to_a_new_decision() {
        let (client, fake) = Fake::answering([
            Answer::json(200, stored(3, "")),
            Answer::status(409, "Conflict"),
            Answer::json(200, stored(4, "them")),
        ]);
        let error = swap(&client, "hub", claim).await.unwrap_err();
        assert_eq!(error, SwapError::Refused("belongs to them".into()));
        assert_eq!(error.to_string(), "failed to change the ledger: belongs to them");
        assert_eq!(fake.requests().len(), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn lost_answer_is_detected_by_reading_again() {
        for lost in [Answer::Hang, Answer::Reset, Answer::status(504, "Timeout")] {
            let (client, fake) =
                Fake::answering([Answer::json(200, stored(3, "")), lost, Answer::json(200, stored(4, "us"))]);
            assert_eq!(swap(&client, "hub", claim).await.unwrap().installation, "us");
            assert_eq!(lines(&fake), ["GET /hub", "PUT /hub", "GET /hub"]);
        }
    }

    #[tokio::test]
    async fn swap_ends_after_the_last_attempt() {
        let round = || [Answer::json(200, stored(3, "")), Answer::status(409, "Conflict")];
        let (client, fake) = Fake::answering((0..9).flat_map(|_| round()));
        assert_eq!(swap(&client, "hub", claim).await, Err(SwapError::Contended));
        assert_eq!(fake.requests().len(), 2 * ATTEMPTS);
    }

    #[tokio::test]
    async fn refusal_by_the_api_server_is_not_retried() {
        let (client, fake) = Fake::answering([Answer::json(200, stored(3, "")), Answer::status(403, "Forbidden")]);
        let error = swap(&client, "hub", claim).await.unwrap_err();
        assert_eq!(error.to_string(), "failed to change the ledger: refused: message of 403");
        assert_eq!(fake.requests().len(), 2);
    }

    #[tokio::test]
    async fn unreadable_ledger_is_not_written() {
        let (client, fake) = Fake::answering([Answer::status(503, "ServiceUnavailable")]);
        let change = |record: &NetworkLedgerSpec| Ok::<_, Infallible>(record.clone());
        assert!(matches!(swap(&client, "hub", change).await, Err(SwapError::Failed(_))));
        assert_eq!(fake.requests().len(), 1);
    }

    #[tokio::test]
    async fn only_a_restored_ledger_is_repaired_with_a_warning() {
        let ledger = |uid: &str, generation: i64, actions: &Value| {
            json!({"metadata": {"name": "hub", "uid": uid, "generation": generation},
                "spec": {"installation": "us", "actions": actions}})
        };
        let actions = json!([{"policy": "p", "remediation": "r", "at": 1, "simulated": false}]);
        let known = Stored::of(serde_json::from_value(ledger("l1", 7, &actions)).unwrap());
        // The last one was deleted and created again.
        for (uid, generation, restored) in [("l1", 6, true), ("l1", 7, false), ("l1", 8, false), ("l2", 1, false)]
        {
            let answers = [ledger(uid, generation, &json!([])), ledger(uid, generation + 1, &actions)];
            let (client, fake) = Fake::answering(answers.map(|body| Answer::json(200, body)));
            let log = tempfile::NamedTempFile::new().unwrap();
            let subscriber = tracing_subscriber::fmt().with_writer(log.reopen().unwrap()).finish();
            repair_and_swap(&client, "hub", &known, claim).with_subscriber(subscriber).await.unwrap();
            let requests = fake.requests();
            let written = requests.get(1).map(|request| &request.body["spec"]["actions"]);
            assert_eq!(written, restored.then_some(&actions), "{uid} {generation}");
            let log = std::fs::read_to_string(log.path()).unwrap();
            assert_eq!(log.contains("restored from a backup"), restored, "{uid} {generation}: {log}");
        }
    }
}
