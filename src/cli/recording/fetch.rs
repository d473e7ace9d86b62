//! Reads history from Prometheus, a day per request: it refuses more than 11,000 points of a series at once.

use std::{collections::BTreeSet, path::PathBuf};

use mainstay_analysis::{
    recording::{self, RecordingError, Samples},
    simulation::Recording,
};
use mainstay_net::{Client, address::Reach};
use mainstay_operator::config::Config;
use mainstay_telemetry::Prometheus;

use crate::cli::{
    progress::Progress,
    terminal::{CliError, warn},
};

const DAY: i64 = 86_400;

#[derive(Debug, clap::Args)]
pub struct Server {
    /// Read the history from the Prometheus-compatible server at this address
    #[arg(long, value_name = "URL", requires = "queries", conflicts_with = "config")]
    prometheus: Option<String>,
    /// Or from the server in this configuration of the operator, with its credentials
    #[arg(long, value_name = "FILE", requires = "queries")]
    config: Option<PathBuf>,
    /// What to read: a metric that Mainstay knows, or a signal and any query
    #[arg(long = "query", value_name = "[SIGNAL=]PROMQL")]
    pub queries: Vec<String>,
}

impl Server {
    /// So many days up to a Unix time.
    pub async fn fetch(&self, days: i64, until: i64, label: Option<&str>) -> Result<Recording, CliError> {
        let server = self.connect()?;
        let (now, mut samples, progress) = (until / 60 * 60, Samples::default(), Progress::show(String::new()));
        let mut warned = BTreeSet::new();
        let mut warn_once = |text: &str| {
            if warned.insert(text.to_owned()) {
                warn(text);
            }
        };
        for (signal, query) in self.queries.iter().map(|query| recording::with_signal(query)) {
            let before = samples.count_points();
            for day in 0..days {
                progress.update(format!("reading day {} of {days}", day + 1));
                let end = now - day * DAY;
                let answer = server.range(query, (end - DAY + 60, end), 60).await;
                let answer =
                    answer.map_err(|failure| format!("failed to read {query} from Prometheus: {failure}"))?;
                match recording::prometheus::read(query, &answer, signal, label, &mut warn_once) {
                    // Before the retention of the server, or in an outage.
                    Err(RecordingError::NoSeries(_)) => {}
                    Err(RecordingError::Answer { why, .. }) => {
                        return Err(format!(
                            "{query}: {why}; check the server's address, the query and the name of the signal"
                        )
                        .into());
                    }
                    read => samples.append(read?)?,
                }
            }
            if samples.count_points() == before {
                return Err(format!("{query}: the query found no series with valid values of its signal").into());
            }
        }
        Ok(recording::finish(samples)?)
    }

    fn connect(&self) -> Result<Prometheus, CliError> {
        if let Some(url) = &self.prometheus {
            let url = if url.contains("://") { url.clone() } else { format!("http://{url}") };
            return Ok(Prometheus::new(Client::new(Reach::Anywhere, &[])?, &url, http::HeaderMap::new()));
        }
        let configured = Config::load(self.config.as_deref())?.prometheus;
        let server =
            configured.ok_or("--query needs --prometheus URL, or --config with a section `prometheus`")?.server;
        let client =
            Client::over(mainstay_net::Transport::Sockets, Reach::Anywhere, &[], &server.access.authorities()?)?;
        Ok(Prometheus::new(client, server.url.as_str(), server.access.headers()?))
    }
}
