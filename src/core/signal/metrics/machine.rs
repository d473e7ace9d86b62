//! `node_exporter` 1.x: metrics of the machine. It omits virtual file systems by default; the fullest of the others counts.

use super::{Combine, How, Metric, Signal};

/// Files that the kubelet mounts into every container from the machine's own disk.
pub const OF_THE_MACHINE: &[&str] = &["/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/dev/termination-log"];
/// Images, which are always full. Whether a mount is read-only does not show that: a sidecar mounts the chain's disk so.
const IMMUTABLE: &[&str] = &["erofs", "squashfs", "iso9660"];

pub(super) const METRICS: &[Metric] = &[
    Metric::new(Signal::DiskUsedRatio, "node_filesystem_avail_bytes")
        .without(&[("mountpoint", OF_THE_MACHINE), ("fstype", IMMUTABLE)])
        .by(Combine::Max)
        .how(How::UsedOf("node_filesystem_size_bytes")),
    Metric::new(Signal::MemoryUsedRatio, "node_memory_MemAvailable_bytes")
        .by(Combine::Max)
        .how(How::UsedOf("node_memory_MemTotal_bytes")),
    Metric::new(Signal::ClockOffset, "node_timex_offset_seconds").by(Combine::Max),
];
