//! A webhook that records notifications.

use std::{
    collections::BTreeSet,
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex, PoisonError},
    thread,
};

use mainstay_test_support::cluster::control::own_address;
use serde_json::Value;

/// The webhook's server. It runs until the test's process ends.
#[derive(Clone)]
pub struct Sink {
    url: String,
    notices: Arc<Mutex<Vec<Value>>>,
}

impl Sink {
    /// Listens where pods reach it.
    pub fn listen() -> Self {
        let listener = TcpListener::bind((own_address(), 0)).expect("a port");
        let url = format!("http://{}/hook", listener.local_addr().expect("an address"));
        let notices = Arc::new(Mutex::new(Vec::new()));
        let known = Arc::clone(&notices);
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                if let Some(notice) = take(stream) {
                    known.lock().unwrap_or_else(PoisonError::into_inner).push(notice);
                }
            }
        });
        Self { url, notices }
    }

    /// The chart's value that configures it as the sink `test`.
    pub fn values(&self) -> String {
        format!(r#"config={{"sinks":{{"test":{{"webhook":{{"url":"{}"}}}}}}}}"#, self.url)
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
        let notices = self.notices.lock().unwrap_or_else(PoisonError::into_inner);
        notices.iter().filter(|notice| notice["severity"] == severity).cloned().collect()
    }
}

/// Reads and acknowledges one request.
fn take(mut stream: TcpStream) -> Option<Value> {
    let mut reader = BufReader::new(stream.try_clone().ok()?);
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
    stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").ok()?;
    serde_json::from_slice(&body).ok()
}
