//! The steps that a policy can name. `plan/steps` says what each does.

use serde::{Deserialize, Serialize};

macro_rules! steps {
    ($($step:ident,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum Step {
            $($step,)*
        }

        impl Step {
            /// Every step, the gentlest first.
            pub const ALL: [Self; [$(Self::$step),*].len()] = [$(Self::$step),*];
        }
    };
}

steps! {
    SwitchUpstream,
    Reroute,
    Rejoin,
    DialPeers,
    ClearPackets,
    Grow,
    Memory,
    Upgrade,
    Pull,
    Rollback,
    Rollout,
    Restart,
    Move,
    Resync,
    Job,
    Failover,
    Standby,
    Page,
}
