//! The signing record in the API server of another cluster.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

use kube::{
    Client,
    config::{KubeConfigOptions, Kubeconfig, KubeconfigError},
};
use mainstay_signing::{Record, sites::RecordPin};

use crate::{
    counts::Counts,
    file_access::if_found,
    registry::{RegistryError, read_user_name},
};

/// A token may be replaced at any time.
const ACCOUNT_EVERY: Duration = Duration::from_secs(20);

#[derive(Debug, thiserror::Error)]
#[error("failed to use --arbiter {}: {why}; mount a kubeconfig of the arbiter there", path.display())]
pub struct ArbiterError {
    path: PathBuf,
    why: Box<KubeconfigError>,
}

/// There is no fallback to the own cluster: a record that was left there would be a second one.
pub async fn read_kubeconfig(path: &Path) -> Result<kube::Config, ArbiterError> {
    let failed = |why| ArbiterError { path: path.into(), why: Box::new(why) };
    kube::Config::from_custom_kubeconfig(
        Kubeconfig::read_from(path).map_err(failed)?,
        &KubeConfigOptions::default(),
    )
    .await
    .map_err(failed)
}

/// The token of another member reads the record too, and would fail only at a failover.
pub(crate) async fn watch_account(arbiter: Client, member: String, counts: Counts) {
    loop {
        if let Some(user) = read_user_name(&arbiter).await {
            let is_wrong = user.starts_with("system:serviceaccount:") && !user.ends_with(&format!("-{member}"));
            if counts.wrong_account.set(is_wrong.into()) == 0 && is_wrong {
                tracing::warn!(
                    "--arbiter has the token of {user}: copy that of the account GROUP-{member} instead"
                );
            }
        }
        tokio::time::sleep(ACCOUNT_EVERY).await;
    }
}

/// A file of its own, so that earlier releases still read the state beside it.
#[derive(Debug)]
pub struct PinFile {
    path: PathBuf,
    pin: Option<RecordPin>,
}

impl PinFile {
    /// `None` for a signer that has never had an arbiter.
    pub fn open(state: &Path, has_arbiter: bool) -> io::Result<Option<Self>> {
        let path = state.join("record-pin.json");
        let pin = if_found(fs::read(&path))?.map(|text| serde_json::from_slice(&text)).transpose();
        let pin = pin.map_err(|why| {
            io::Error::other(format!("record-pin.json is damaged ({why}): check --arbiter, then delete that file"))
        })?;
        Ok((has_arbiter || pin.is_some()).then_some(Self { path, pin }))
    }

    pub(crate) fn follow(&mut self, uid: &str, record: &Record) -> Result<(), RegistryError> {
        let known = self.pin.as_ref();
        let next = RecordPin::follow(known, uid, record)
            .ok_or_else(|| RegistryError::OtherRecord(known.map_or(0, |pin| pin.epoch.0)))?;
        if known != Some(&next) {
            self.store(&next).map_err(RegistryError::Unpinned)?;
            self.pin = Some(next);
        }
        Ok(())
    }

    fn store(&self, pin: &RecordPin) -> io::Result<()> {
        crate::durable_file::replace(&self.path, &serde_json::to_vec(pin)?, 0o666)
    }
}

#[cfg(test)]
mod tests {
    use mainstay_signing::{Activation, Epoch, Height};

    use super::*;

    #[test]
    fn another_record_needs_a_later_adoption_also_after_a_start_without_the_flag() {
        let state = tempfile::tempdir().unwrap();
        let open = |has_arbiter| PinFile::open(state.path(), has_arbiter).unwrap();
        let adopted = |epoch| Record::adopted(Epoch(epoch), Activation(1), Height(9));
        assert!(open(false).is_none());
        open(true).unwrap().follow("first", &adopted(4)).unwrap();

        assert!(matches!(open(false).unwrap().follow("second", &adopted(4)), Err(RegistryError::OtherRecord(4))));
        open(false).unwrap().follow("second", &adopted(5)).unwrap();
        assert!(open(true).unwrap().follow("first", &adopted(4)).is_err());
    }
}
