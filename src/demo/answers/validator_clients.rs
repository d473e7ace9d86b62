//! PURE. The metrics of Ethereum validator clients. The first key has the longest pauses between two duties, and the
//! duties of further keys are spread evenly.

use super::{Node, beacon::SLOTS_PER_EPOCH};
use crate::chain::ValidatorClient;

/// The first and the last slot of an epoch follow each other, so that every second pause is the longest possible.
pub(super) const fn slot_of_duty(epoch: u64) -> u64 {
    epoch * SLOTS_PER_EPOCH + (epoch % 2) * (SLOTS_PER_EPOCH - 1)
}

/// Those of this process, up to a slot.
fn count_duties(node: &Node, last: u64) -> u64 {
    let first = node.symptoms.started_at + 1;
    let epochs = first / SLOTS_PER_EPOCH..=last / SLOTS_PER_EPOCH;
    let further = (last + 1).saturating_sub(first) * node.symptoms.further_keys / SLOTS_PER_EPOCH;
    epochs.filter(|epoch| (first..=last).contains(&slot_of_duty(*epoch))).count() as u64 + further
}

pub(super) fn page(node: &Node, client: ValidatorClient) -> String {
    let keys = if node.symptoms.lacks_key { 0 } else { 1 + node.symptoms.further_keys };
    let attestations = count_duties(node, node.symptoms.last_duty.unwrap_or(node.head));
    let (counter, gauges) = match client {
        ValidatorClient::Lighthouse => {
            let beacon_nodes = node.peers().min(1);
            let duties = keys * beacon_nodes;
            let mut gauges = format!(
                "vc_beacon_attester_count{{task=\"current_epoch\"}} {duties}\n\
                 vc_beacon_nodes_available_count {beacon_nodes}\n\
                 vc_beacon_nodes_synced_count {beacon_nodes}\n"
            );
            let refusals = count_duties(node, node.head).saturating_sub(attestations);
            if node.symptoms.refuses_to_sign && refusals > 0 {
                gauges = format!("{gauges}vc_signed_attestations_total{{status=\"slashable\"}} {refusals}\n");
            }
            (r#"vc_signed_attestations_total{status="success"}"#, gauges)
        }
        ValidatorClient::Prysm => (
            r#"validator_successful_attestations{pubkey="0x01"}"#,
            (1..=keys.max(1))
                .map(|key| {
                    format!("validator_statuses{{index=\"{key:#x}\",pubkey=\"{key:#04x}\"}} {}\n", 3 * keys.min(1))
                })
                .collect::<Vec<_>>()
                .concat(),
        ),
        ValidatorClient::Teku => (
            r#"validator_duties_performed_total{result="success",type="attestation"}"#,
            format!("validator_local_validator_counts{{status=\"active_ongoing\"}} {keys}.0\n"),
        ),
    };
    match attestations {
        0 => gauges,
        count => format!("{gauges}{counter} {count}\n"),
    }
}
