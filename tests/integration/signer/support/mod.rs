//! Fakes of what surrounds a signer, and ways to run one.

pub mod agave;
pub mod api_server;
pub mod client_pod;
pub mod container;
pub mod faulty_registry;
pub mod fields;
pub mod guards;
pub mod key_store;
pub mod node;
pub mod signed_chain;
pub mod signer_process;
pub mod solana_pod;
pub mod solana_validator;
pub mod stepped_signer;
pub mod validator_client;
pub mod volume;

use std::time::Duration;

use mainstay_test_support::wait::PATIENCE;

/// The pause of a signing backend between two reads of its record.
pub const READ_INTERVAL: Duration = Duration::from_millis(50);
/// After so many reads a signing backend would have added its key, or sealed its term: they take more than twice the time
/// for which it observes a removal.
pub const ENOUGH_READS: u64 = 20;
/// In tests of the hold, how long after its last read a signing backend begins to remove the key. The rest of the hold is
/// grace, and longer than the patience of a test: a removal that the test sees is one within the hold.
pub const REMOVAL_AFTER: u64 = 3_000;

/// Ends a test that runs beside a signer only if the signer does not end first.
pub async fn wait_for_the_signer_to_end() {
    tokio::time::sleep(PATIENCE).await;
}
