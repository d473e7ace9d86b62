//! The settings of the guard `Duty`.

use mainstay_resources::{Duration, policy::DutyGuard};
use serde::{Deserialize, Serialize};

use super::Problem;

const LONGEST: u64 = 3_600_000;

/// How a restart avoids the proposals of a validator, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DutyLimits {
    pub clear_for: u64,
    pub wait_at_most: u64,
}

pub(super) fn validate(
    written: Option<&DutyGuard>,
    preset: Option<DutyLimits>,
) -> Result<Option<DutyLimits>, Problem> {
    let refuse = |help: &str| Err(Problem::new("spec.guard.duties", help));
    let Some(written) = written else { return Ok(preset) };
    let Some(preset) = preset else {
        return refuse(
            "set it in the policy of validators of CometBFT, EthereumConsensus or Solana: it also holds for what they need",
        );
    };
    let clear_for = written.clear_for.map_or(preset.clear_for, Duration::as_millis);
    let wait_at_most = written.wait_at_most.map_or(preset.wait_at_most, Duration::as_millis);
    if clear_for.max(wait_at_most) > LONGEST {
        return refuse("write at most 1h for clearFor and waitAtMost");
    }
    Ok(Some(DutyLimits { clear_for, wait_at_most }))
}
