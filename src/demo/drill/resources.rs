//! PURE. The disk and the memory of a node, and whether its faults exhaust them.

use mainstay_analysis::foresight::float;
use mainstay_resources::Size;

use super::{
    MINUTE,
    fault::{Crash, Fault},
    node::ActiveFault,
};

/// The share of its disk that a node uses without a fault (percent).
const USUALLY_USED: u64 = 40;

/// In bytes; 0 for what its pod does not have.
#[derive(Clone, Debug, Default)]
pub(super) struct Resources {
    /// The capacity at the start, to which faults refer.
    first_capacity: u64,
    pub capacity: u64,
    used: u64,
    pub memory_limit: u64,
}

impl Resources {
    pub fn set_capacity(&mut self, capacity: Size) {
        if self.first_capacity == 0 {
            (self.first_capacity, self.used) = (capacity.0, capacity.0 / 100 * USUALLY_USED);
        }
        self.capacity = capacity.0;
    }

    /// They stay beside the new ones, if there is room for both.
    pub fn keep_old_data(&mut self) {
        self.used = Some(2 * self.used).filter(|both| *both < self.capacity).unwrap_or(self.used);
    }

    /// Lets `elapsed` milliseconds pass.
    pub fn advance(&mut self, faults: &[ActiveFault<'_>], elapsed: u64) {
        for active in faults {
            if let Fault::DiskFills { used, per_hour } = active.event.fault {
                let percent = self.first_capacity / 100;
                let growth = (percent * u64::from(per_hour) / (60 * MINUTE)).saturating_mul(elapsed);
                self.used = self.used.max(percent * u64::from(used)).saturating_add(growth).min(self.capacity);
            }
        }
    }

    pub fn used_share(&self) -> f64 {
        float(self.used) / float(self.capacity.max(1))
    }

    pub fn lacks_memory(&self, faults: &[ActiveFault<'_>]) -> bool {
        faults.iter().any(|of| matches!(of.event.fault, Fault::NeedsMemory { size } if size.0 > self.memory_limit))
    }

    /// How the container ends after each start, for lack of either.
    pub fn find_crash(&self, faults: &[ActiveFault<'_>]) -> Option<Crash> {
        if self.capacity > 0 && self.used >= self.capacity {
            return Some(Crash {
                message: "write 000123.log: no space left on device".into(),
                ..Crash::default()
            });
        }
        let after = Some(mainstay_resources::Duration::from_secs(30));
        self.lacks_memory(faults).then(|| Crash {
            exit_code: 137,
            reason: "OOMKilled".into(),
            message: String::new(),
            after,
        })
    }
}
