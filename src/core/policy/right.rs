//! The rights that the chart grants only on request.

/// A permission that the chart grants only on request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    Logs,
    Grow,
    Memory,
    Move,
    Resync,
    Snapshots,
    Upgrade,
    ContainerRestart,
}

impl Right {
    pub const ALL: [Self; 8] = [
        Self::Logs,
        Self::Grow,
        Self::Memory,
        Self::Move,
        Self::Resync,
        Self::Snapshots,
        Self::Upgrade,
        Self::ContainerRestart,
    ];

    /// As `--granted` has it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Logs => "logs",
            Self::Grow => "grow",
            Self::Memory => "memory",
            Self::Move => "move",
            Self::Resync => "resync",
            Self::Snapshots => "snapshots",
            Self::Upgrade => "upgrade",
            Self::ContainerRestart => "containerRestart",
        }
    }

    pub fn explain_absence(self) -> String {
        let parent = if self == Self::Snapshots { "resync." } else { "" };
        format!("Mainstay lacks the permission: install the chart with {parent}{}.enabled=true", self.name())
    }
}
