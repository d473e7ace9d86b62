//! A webhook that records notifications.

use std::{
    collections::BTreeSet,
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use mainstay_test_support::cluster::control::{own_address, state};
use serde_json::Value;

/// The webhook's server. It runs until the test's process ends, and keeps what it gets in the cluster's state folder.
#[derive(Clone)]
pub struct Sink {
    address: SocketAddr,
    file: PathBuf,
    /// Only the notices about this namespace, or the Network of that name, count.
    namespace: Option<String>,
    /// The number of notices that the file had before.
    earlier: usize,
}

impl Sink {
    /// Listens where pods reach it.
    pub fn listen() -> Self {
        let listener = TcpListener::bind((own_address(), 0)).expect("a port");
        let sink = Self::at(listener.local_addr().expect("an address"), None);
        let file = sink.file.clone();
        thread::spawn(move || serve(&listener, &file));
        sink
    }

    /// The sink of an installation that several tests share. One of their processes has the port, and another takes it over.
    pub fn share(port: u16, namespace: &str) -> Self {
        let sink = Self::at((own_address(), port).into(), Some(namespace.into()));
        let (address, file) = (sink.address, sink.file.clone());
        thread::spawn(move || {
            loop {
                match TcpListener::bind(address) {
                    Ok(listener) => serve(&listener, &file),
                    Err(_) => thread::sleep(Duration::from_millis(200)),
                }
            }
        });
        sink
    }

    fn at(address: SocketAddr, namespace: Option<String>) -> Self {
        let file = state().join(format!("notices-{}.log", address.port()));
        Self { address, earlier: fs::read_to_string(&file).unwrap_or_default().lines().count(), file, namespace }
    }

    /// With all that was ever sent about another namespace.
    pub fn about(&self, namespace: &str) -> Self {
        Self { namespace: Some(namespace.into()), earlier: 0, ..self.clone() }
    }

    /// The chart's value that configures it as the sink `test`.
    pub fn values(&self) -> String {
        format!(r#"config={{"sinks":{{"test":{{"webhook":{{"url":"http://{}/hook"}}}}}}}}"#, self.address)
    }

    /// The keys of all pages, without repeated deliveries.
    pub fn alerts(&self) -> BTreeSet<String> {
        self.received("page").iter().map(|notice| notice["dedupeKey"].to_string()).collect()
    }

    /// Whether a page was resolved.
    pub fn is_over(&self) -> Option<()> {
        self.received("page").iter().any(|notice| notice["state"] == "resolved").then_some(())
    }

    /// The notifications of one severity.
    pub fn received(&self, severity: &str) -> Vec<Value> {
        let text = fs::read_to_string(&self.file).unwrap_or_default();
        let notices = text.lines().skip(self.earlier).filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let is_own = |labels: &Value| {
            self.namespace.as_ref().is_none_or(|own| labels["namespace"] == *own || labels["network"] == *own)
        };
        notices.filter(|notice| notice["severity"] == severity && is_own(&notice["labels"])).collect()
    }
}

fn serve(listener: &TcpListener, file: &Path) {
    let mut file = fs::File::options().create(true).append(true).open(file).expect("a file");
    for mut stream in listener.incoming().flatten() {
        if let Some(notice) = read_request(&stream) {
            file.write_all(format!("{notice}\n").as_bytes()).expect("room for a notice");
            drop(stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n"));
        }
    }
}

fn read_request(stream: &TcpStream) -> Option<Value> {
    let mut reader = BufReader::new(stream);
    let mut length = 0;
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).ok()?;
        if line.trim().is_empty() {
            break;
        }
        if let Some((name, value)) = line.split_once(':')
            && name.eq_ignore_ascii_case("content-length")
        {
            length = value.trim().parse().ok()?;
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;
    serde_json::from_slice(&body).ok()
}
