//! The kernel features that a launcher needs. Only Linux has them: elsewhere a launcher does not start.

use std::io;

/// Makes the kernel kill this process when its parent ends.
#[cfg(target_os = "linux")]
pub fn die_with_parent() -> io::Result<()> {
    Ok(rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?)
}

/// Makes orphaned descendants children of this process.
#[cfg(target_os = "linux")]
pub fn adopt() -> io::Result<()> {
    Ok(rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?)
}

#[cfg(not(target_os = "linux"))]
pub fn die_with_parent() -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "a launcher needs Linux"))
}

#[cfg(not(target_os = "linux"))]
pub fn adopt() -> io::Result<()> {
    die_with_parent()
}
