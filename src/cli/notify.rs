//! `mainstay notify test`: sends a test notice to a configured sink.

use std::{collections::BTreeMap, env, path::PathBuf, process::ExitCode};

use jiff::Timestamp;
use mainstay_operator::{
    config::{Config, NamedSink},
    notify::{self, Notice, Severity},
};

use super::terminal::{CliError, block_on, print, warn};

#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    /// Send a test alert to one sink, and end it at once
    Test(TestArgs),
}

#[derive(Debug, clap::Args)]
struct TestArgs {
    /// The name of the sink in the configuration
    sink: String,
    /// The configuration file; defaults to the standard path
    #[arg(long, env = "MAINSTAY_CONFIG")]
    config: Option<PathBuf>,
}

/// Exit code 0: delivered; 1: not delivered.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let What::Test(args) = &args.what;
    let config = Config::load(args.config.as_deref())?;
    let Some(sink) = config.sinks.get(&args.sink).cloned() else {
        let names = config.sinks.keys().cloned().collect::<Vec<_>>().join(", ");
        return Err(format!(
            "`{}` is not a sink: write one of [{names}], or name another file with --config",
            args.sink
        )
        .into());
    };
    match block_on(test(&args.sink, &sink, &config))? {
        Ok(()) => {
            print(&format!("`{}` accepted the test alert and its end\n", args.sink))?;
            Ok(ExitCode::SUCCESS)
        }
        Err(why) => {
            warn(&format!("`{}` did not accept the test alert: {why}", args.sink));
            if sink.proxy.is_none()
                && ["HTTPS_PROXY", "https_proxy"].iter().any(|name| env::var_os(name).is_some())
            {
                warn("HTTPS_PROXY is not used for sinks: write the proxy into the sink's `proxyUrl`");
            }
            Ok(ExitCode::from(1))
        }
    }
}

async fn test(name: &str, sink: &NamedSink, config: &Config) -> Result<(), String> {
    let now = Timestamp::now();
    let notice = Notice {
        dedupe_key: format!("test/{name}/{}", now.as_millisecond()),
        title: format!("test of the sink {name}"),
        text: "Sent by `mainstay notify test`. No action is needed.".to_owned(),
        labels: BTreeMap::from([("sink".to_owned(), name.to_owned())]),
        ..Notice::blank(Severity::Page, now)
    };
    notify::test(config, sink, notice).await
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use axum::{Json, Router, extract::State, http::StatusCode, routing::post};
    use serde_json::Value;

    use super::*;

    type Received = Arc<Mutex<Vec<Value>>>;

    /// The test of a webhook that answers with this code, and what it received.
    async fn tested(code: StatusCode) -> (Result<(), String>, Vec<Value>) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/hook", listener.local_addr().unwrap());
        let received = Received::default();
        let take = async move |State(received): State<Received>, Json(notice): Json<Value>| {
            received.lock().unwrap().push(notice);
            code
        };
        let router = Router::new().route("/hook", post(take)).with_state(Arc::clone(&received));
        tokio::spawn(async { axum::serve(listener, router).await });
        let config =
            Config::parse("c".as_ref(), &format!("sinks: {{chat: {{webhook: {{url: '{url}'}}}}}}")).unwrap();
        let delivery = test("chat", &config.sinks["chat"], &config).await;
        let received = received.lock().unwrap().clone();
        (delivery, received)
    }

    #[tokio::test]
    async fn test_alert_is_sent_and_ended() {
        let (delivery, received) = tested(StatusCode::OK).await;
        assert_eq!(delivery, Ok(()));
        let states: Vec<_> = received.iter().map(|notice| notice["state"].as_str().unwrap()).collect();
        assert_eq!(states, ["firing", "resolved"]);
        assert_eq!(received[0]["dedupeKey"], received[1]["dedupeKey"]);
    }

    #[tokio::test]
    async fn refusal_of_the_sink_is_reported_at_once() {
        let (delivery, _) = tested(StatusCode::BAD_REQUEST).await;
        assert!(delivery.as_ref().is_err_and(|why| why.contains("400")), "{delivery:?}");
    }
}
