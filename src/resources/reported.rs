//! The words that Mainstay reports, and that scripts, dashboards and alert routes match.
//!
//! The schemas have them as strings, so that an older operator can read a word that it does not know. A variant may be added,
//! but never renamed or removed.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Phase, SigningBlock, SigningShut};

/// Defines enums whose variants are reported by their names, or by the word after `=`.
macro_rules! words {
    (@word $variant:ident) => { stringify!($variant) };
    (@word $variant:ident $word:literal) => { $word };
    ($($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident $(= $word:literal)?,)+ })+) => {$(
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $name {
            $($(#[$doc])* $variant,)+
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }

        impl $name {
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => words!(@word $variant $($word)?),)+
                }
            }

            /// `None` for a word of a later version.
            pub fn parse(word: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|known| known.name() == word)
            }
        }
    )+};
}

words! {
    /// The `type` of a condition.
    ConditionType {
        // Every kind.
        Ready,
        Invalid,
        // Networks.
        HeadKnown,
        ChainStalled,
        /// Not written. The key of the alert about `ChainStalled` has this name.
        Stalled,
        Diverged,
        Upgrading,
        ClockSkew,
        BlockTimeMismatch,
        Unbounded,
        // Witnesses and governance of a network.
        Witnessed,
        WitnessedOutage,
        WitnessContradiction,
        Proposals,
        VoteMissing,
        UpgradePlanned,
        UpgradeUnprepared,
        UpgradeAtRisk,
        Slashing,
        SlashingChanged,
        GovernanceUnknown,
        // Policies.
        Healthy,
        Acting,
        Down,
        Limited,
        TelemetryLost,
        Paused,
        Conflict,
        StormActive,
        SinksReady,
        MemoryExhausted,
        ReplicasReset,
        Backlog,
        SignalsMissing,
        SignaturesUnknown,
        PortMismatch,
        Optimistic,
        DiskWatched,
        RepairBlocked,
        Recurring,
        AheadOfTemplate,
        VolumesLeft,
        RollingOut,
        RolloutStopped,
        // Forecasts and anomalies, of policies and networks.
        RunningOut,
        Forecast,
        Anomalous,
        // Policies and failover groups.
        DoubleSigned,
        // Failover groups.
        Signing,
        Blocked,
        DuplicateKey,
        WideWindow,
        Renewing,
        Unlatched,
        Unlabelled,
    }

    /// The `reason` of a condition.
    ConditionReason {
        // Several kinds.
        Watching,
        Valid,
        Invalid,
        Unreadable,
        None,
        EvidenceOnChain,
        // Networks.
        Quorum,
        NoQuorum,
        HeadRests,
        HeadRises,
        OneChain,
        MinorityLeft,
        Undecided,
        HeightNear,
        InStep,
        ServersDiffer,
        MachineDiffers,
        AllDiffer,
        ChainFaster,
        ChainSlower,
        BoundsMissing,
        // Witnesses and governance of a network.
        StatementsRead,
        TwoStatements,
        VotingPeriod,
        DeadlineNear,
        ChainPlan,
        ImageMissing,
        ParametersRead,
        NewParameters,
        ReadFailed,
        // Policies.
        Conflict,
        AllHealthy,
        NotAllHealthy,
        NoPods,
        PodsLost,
        AllDown,
        ManyDown,
        Mode,
        NoStep,
        NoRepair,
        NoPage,
        NoBudget, NoChainData, NoReferences,
        NoRerouting,
        NeedsMainstay,
        NoSource,
        NoPartner,
        Scaled,
        NeverAnswered,
        OtherPortAnswers,
        Guarded,
        Remediating,
        Idle,
        Suspected,
        Seeing,
        NotPaused,
        Asked,
        Contested,
        Storm,
        Calm,
        NoSink,
        Configured,
        UnknownSink,
        Refused,
        NotAllowed,
        MemoryShare,
        NotGranted,
        PodsOutdated,
        PodFailed,
        NotSigning,
        Resized,
        ResyncFailed,
        // Forecasts and anomalies.
        LimitNear,
        LimitForecast,
        UnusualValues,
        PacketsWait,
        FaultReturns,
        // The states of a failover group.
        OldSchema,
        BrokenRecord,
        LaterRecord,
        NotBegun,
        RecordGone,
        Foreign,
        Punished,
        Held,
        NotClaimed,
        NotUp,
        Sealed,
        Stopped,
        HeadUnknown,
        Passed,
        Ahead,
        HolderGone,
        Activating,
        NotActivated,
        Sealing,
        Proof,
        ChainNeedsUs,
        Leaving,
        DuplicateKey,
        NobodyFit,
        LastEpoch,
        Changing,
        Left,
        CheckingKey,
        KeyUnchecked,
        Uninstalling,
        Uninstalled,
        // Other conditions of a failover group.
        Mismatch,
        Nothing,
        NotAsked,
        NotOnChain,
        ArbiterUnreachable,
        Frozen,
        NotTold,
        OnlyHere,
        Elsewhere,
        OtherKey,
        Fits,
        NearJail,
        Verified,
        Unverified,
        FinalizerGone,
        Latched,
        NoLabel,
        Labelled,
    }

    /// `status.reason` of a remediation, unless that is the name of a guard.
    RemediationReason {
        // In progress.
        Seated,
        Resumed,
        Accepted,
        // Succeeded.
        Healthy,
        /// The hang is over, and the pod still needs its owner.
        Answering,
        Paged,
        OutOfRotation,
        InRotation,
        HandedOver,
        Resized,
        Pulled,
        Serving,
        DryRun,
        // Failed.
        StillUnhealthy,
        /// The new process has worked, and hangs again.
        Relapsed,
        Unverified,
        JobFailed,
        NotConfirmed,
        OrderRefused,
        NotInTime,
        // Withdrawn.
        Expired,
        Rejected,
        Refused,
        NotDelivered,
        Uninstalled,
    }

    /// Why a target does not work.
    Cause {
        /// It does not answer.
        Hung,
        /// It answers, and its work stands still.
        Stalled,
        Behind,
        /// It answers with errors.
        Failing,
        /// It answers only now and then, like its siblings, and they recover without load.
        Overloaded,
        Starting,
        /// The peers or endpoints that it reads from fail.
        Upstream,
        /// Its signer or its execution client fails.
        Partner,
        MachineLost,
        DiskFull,
        OutOfMemory,
        DataCorrupt,
        /// Its blocks or its state are not the chain's.
        WrongState,
        UpgradeNeeded,
        /// It has not worked since it got another release.
        BadRelease,
        ChainHalted,
        Key,
        Wallet,
        Configuration,
        Unknown,
    }

    /// `activity` of an incident: what Mainstay does about it.
    Activity {
        Repairing,
        /// A step follows if the fault lasts.
        Waiting,
        Blocked,
        None,
    }

    /// `attention` of an incident: when a person has to act.
    Attention {
        None,
        /// Others do the work meanwhile.
        Later,
        Now,
    }

    /// `status.phase` of a failover group.
    GroupPhase {
        Active,
        Revoking,
        Fenced,
    }

    /// The `reason` of an Event.
    EventReason {
        // A remediation has entered this phase.
        Pending,
        AwaitingApproval,
        Acting,
        Verifying,
        Succeeded,
        Failed,
        Superseded,
        Withdrawn,
        DryRun,
        // Pods.
        InRotation,
        GateNotOpened,
        // Failover groups.
        DuplicateKey,
    }

    /// The `action` of an Event, unless that is the name of a step.
    EventAction {
        NoFailover,
        OpenReadinessGate = "open",
    }

    /// The last part of the key of an alert about a failover group.
    FailoverAlertKind {
        Proof,
        ChainNeedsUs,
        Foreign,
        Punished,
        Silent,
        Unlatched,
        DuplicateKey,
        KeyMissing,
        UnknownRequest,
        SignerCutOff,
        NotRestarted,
        NoStandby,
        ArbiterUnreachable,
        SiteLost,
        TakenOver,
        DoubleSigned,
        Uninstalled,
    }

    /// The name of a label of alerts and messages.
    AlertLabel {
        Installation = "installation",
        Network = "network",
        Namespace = "namespace",
        Policy = "policy",
        Group = "group",
        Pod = "pod",
        Slot = "slot",
    }
}

impl ConditionType {
    /// The condition of this type, whatever its status.
    pub fn find(self, conditions: &[Condition]) -> Option<&Condition> {
        conditions.iter().find(|condition| condition.type_ == self.name())
    }

    /// The condition of this type, if it is true.
    pub fn find_true(self, conditions: &[Condition]) -> Option<&Condition> {
        self.find(conditions).filter(|condition| condition.status == "True")
    }
}

/// A later version may know more causes.
impl<'de> Deserialize<'de> for Cause {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::parse(&String::deserialize(deserializer)?).unwrap_or(Self::Unknown))
    }
}

impl From<Phase> for EventReason {
    fn from(phase: Phase) -> Self {
        match phase {
            Phase::Pending => Self::Pending,
            Phase::AwaitingApproval => Self::AwaitingApproval,
            Phase::Acting => Self::Acting,
            Phase::Verifying => Self::Verifying,
            Phase::Succeeded => Self::Succeeded,
            Phase::Failed => Self::Failed,
            Phase::Superseded => Self::Superseded,
            Phase::Withdrawn => Self::Withdrawn,
            Phase::DryRun => Self::DryRun,
        }
    }
}

impl From<SigningBlock> for ConditionReason {
    fn from(why: SigningBlock) -> Self {
        match why {
            SigningBlock::Proof => Self::Proof,
            SigningBlock::ChainNeedsUs => Self::ChainNeedsUs,
        }
    }
}

impl From<SigningShut> for ConditionReason {
    fn from(why: SigningShut) -> Self {
        match why {
            SigningShut::Foreign => Self::Foreign,
            SigningShut::Punished => Self::Punished,
        }
    }
}

impl From<SigningBlock> for FailoverAlertKind {
    fn from(why: SigningBlock) -> Self {
        match why {
            SigningBlock::Proof => Self::Proof,
            SigningBlock::ChainNeedsUs => Self::ChainNeedsUs,
        }
    }
}

impl From<SigningShut> for FailoverAlertKind {
    fn from(why: SigningShut) -> Self {
        match why {
            SigningShut::Foreign => Self::Foreign,
            SigningShut::Punished => Self::Punished,
        }
    }
}
