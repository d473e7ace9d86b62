//! A client's container: a real process, and a fake kubelet that restarts it.

use std::{
    os::unix::process::CommandExt,
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    thread,
    time::Duration,
};

use mainstay_signer::client::processes;
use mainstay_test_support::wait::eventually_blocking;
use rustix::process::{Pid, Signal, kill_process};

pub struct Container {
    pub name: String,
    stop: Arc<AtomicBool>,
    starts: Arc<AtomicU32>,
    kubelet: Option<thread::JoinHandle<()>>,
}

impl Container {
    /// Starts the container, and waits for its first process. `start` and `ended` are called when its process starts and ends.
    pub fn start(start: impl Fn() + Send + 'static, ended: impl Fn() + Send + 'static) -> Self {
        let mut command = Command::new("sleep");
        command.arg("1000");
        Self::run(command, start, ended)
    }

    /// The same with a real program.
    pub fn run(
        mut command: Command,
        start: impl Fn() + Send + 'static,
        ended: impl Fn() + Send + 'static,
    ) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("fake-{}-{number}", std::process::id());
        let program = name.clone();
        let (stop, starts) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU32::new(0)));
        let (halted, counted) = (Arc::clone(&stop), Arc::clone(&starts));
        let kubelet = thread::spawn(move || {
            while !halted.load(Ordering::Relaxed) {
                counted.fetch_add(1, Ordering::Relaxed);
                start();
                let mut process: Child = command.arg0(&program).stdin(Stdio::null()).spawn().expect("a client");
                while process.try_wait().unwrap().is_none() {
                    if halted.load(Ordering::Relaxed) {
                        process.kill().unwrap();
                    }
                    thread::sleep(Duration::from_millis(20));
                }
                ended();
                thread::sleep(Duration::from_millis(200));
            }
        });
        eventually_blocking("the process is visible", || processes(&name).unwrap().pop().ok_or("not yet"));
        Self { name, stop, starts, kubelet: Some(kubelet) }
    }

    pub fn signal(&self, signal: Signal) {
        for process in processes(&self.name).unwrap() {
            kill_process(Pid::from_raw(process.pid).unwrap(), signal).unwrap();
        }
    }

    pub fn starts(&self) -> u32 {
        self.starts.load(Ordering::Relaxed)
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        drop(self.kubelet.take().map(thread::JoinHandle::join));
    }
}
