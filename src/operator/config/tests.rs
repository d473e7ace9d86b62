use std::{io::Write, path::Path, time::Duration};

use serde_json::{Value, json};

use super::{Access, Config, ConfigError, NamedSink, Severity, Sink, file::ACCESS_FIELDS};

fn parse(text: &str) -> Result<Config, ConfigError> {
    Config::parse(Path::new("c.yaml"), text)
}

fn refusal(text: &str) -> String {
    parse(text).expect_err(text).to_string()
}

const FULL: &str = "
concurrency: 3
sinks:
  oncall: {alertmanager: {url: 'http://alertmanager:9093/base/'}}
  chat: {webhook: {url: 'https://hooks.example.org/T0/secret', authorizationFile: /run/chat}}
heartbeat: {every: 90s, sinks: [oncall]}
";

#[test]
fn empty_file_yields_the_defaults() {
    for text in ["", "# nothing yet\n", "{}", "---\n"] {
        assert_eq!(parse(text).unwrap(), Config::default(), "{text}");
    }
}

#[test]
fn full_file_is_parsed() {
    let config = parse(FULL).unwrap();
    assert_eq!(config.concurrency, 3);
    assert!(
        matches!(&config.sinks["oncall"].sink, Sink::Alertmanager { replicas, .. } if replicas[0].url.path() == "/base/")
    );
    assert!(matches!(&config.sinks["chat"].sink, Sink::Webhook(at) if at.access.authorization_file.is_some()));
    let heartbeat = config.heartbeat.unwrap();
    assert_eq!((heartbeat.every, heartbeat.sinks), (Duration::from_secs(90), vec!["oncall".to_owned()]));
}

#[test]
fn heartbeat_interval_defaults_to_one_minute() {
    let text = "sinks: {a: {webhook: {url: 'http://a'}}}\nheartbeat: {sinks: [a]}";
    assert_eq!(parse(text).unwrap().heartbeat.unwrap().every, Duration::from_secs(60));
}

#[test]
fn debug_output_omits_secret_paths() {
    let printed = format!("{:?}", parse(FULL).unwrap());
    assert!(printed.contains("https://hooks.example.org") && !printed.contains("secret"), "{printed}");
}

/// A sink with this endpoint.
fn webhook(endpoint: &str) -> String {
    format!("sinks: {{a: {{webhook: {{{endpoint}}}}}}}")
}

#[test]
fn errors_name_the_file_the_place_and_the_fix() {
    let beat = |heartbeat: &str| format!("sinks: {{a: {{webhook: {{url: 'http://a'}}}}}}\nheartbeat: {heartbeat}");
    let cases = [
        (
            "sink: {}".to_owned(),
            "top level: unknown field `sink`, expected one of `concurrency`, `sinks`, `heartbeat`",
        ),
        ("[1]".to_owned(), "top level: "),
        ("concurrency: 0".to_owned(), "concurrency: write a whole number from 1 to 64"),
        ("concurrency: many".to_owned(), "concurrency: invalid type"),
        ("sinks: {Pager: {}}".to_owned(), "sinks: `Pager` is not a name: write 1 to 63 of a-z, 0-9 and -"),
        ("sinks: {a: {}}".to_owned(), "sinks.a: write exactly one of"),
        (
            "sinks: {a: {webhook: {url: 'http://a'}, alertmanager: {url: 'http://a'}}}".to_owned(),
            "sinks.a: write exactly one of",
        ),
        (
            "sinks: {a: {mail: {}}}".to_owned(),
            "sinks.a: unknown field `mail`, expected one of `namespaces`, `minSeverity`, `reminders`, `proxyUrl`, `webhook`",
        ),
        (webhook("uri: x"), "sinks.a.webhook: unknown field `uri`, expected `url` or `urlFile`"),
        (webhook("authorizationFile: /x"), "sinks.a.webhook: write either `url` or `urlFile`"),
        (
            webhook("url: hooks.example.org"),
            "sinks.a.webhook.url: relative URL without a base: write an address such as",
        ),
        (webhook("url: 'file:///etc/passwd'"), "sinks.a.webhook.url: write an address that begins with https://"),
        (webhook("url: 'https://me:pw@a'"), "sinks.a.webhook.url: credentials are not allowed in the address"),
        (webhook("url: 'https://me@a'"), "sinks.a.webhook.url: credentials are not allowed in the address"),
        (webhook("url: 'https://a/#b'"), "sinks.a.webhook.url: write the address without its #fragment"),
        (
            webhook("url: 'http://a', authorizationFile: token"),
            "sinks.a.webhook.authorizationFile: write an absolute path",
        ),
        (
            "sinks: {a: {alertmanager: {url: 'http://a/api/v2/alerts'}}}".to_owned(),
            "sinks.a.alertmanager.url: write Alertmanager's base address",
        ),
        (beat("{every: 1h1h, sinks: [a]}"), "heartbeat.every: `1h1h` is not a duration"),
        (beat("{every: 60, sinks: [a]}"), "heartbeat.every: invalid type"),
        (beat("{every: 0s, sinks: [a]}"), "heartbeat.every: `0s` is not a duration"),
        (beat("{every: 4s, sinks: [a]}"), "heartbeat.every: write a duration from 5s to 24h"),
        (beat("{every: 999999h, sinks: [a]}"), "heartbeat.every: write a duration from 5s to 24h"),
        (beat("{sinks: []}"), "heartbeat.sinks: write the name of at least one sink"),
        (beat("{sinks: [b]}"), "heartbeat.sinks: `b` is not a sink: write one of [a]"),
        (beat("{}"), "heartbeat: missing field `sinks`"),
    ];
    for (text, words) in cases {
        let refusal = refusal(&text);
        assert!(refusal.starts_with("invalid configuration c.yaml: "), "{refusal}");
        assert!(refusal.contains(words), "{text}: {refusal}");
    }
}

#[test]
fn access_of_addresses_is_parsed_and_checked() {
    let config = parse(
        "
sinks:
  chat: {namespaces: [cosmos], webhook: {urlFile: /run/chat, headers: {X-Team: a}}}
prometheus:
  url: https://thanos-querier.openshift-monitoring:9091
  bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
  caFile: /etc/ca.crt
  headers: {X-Scope-OrgID: validators}",
    );
    let config = config.unwrap();
    let NamedSink { sink, namespaces, .. } = &config.sinks["chat"];
    assert_eq!(namespaces.as_deref(), Some(&["cosmos".to_owned()][..]));
    assert!(
        matches!(sink, Sink::SecretWebhook(file, access) if file.ends_with("chat") && access.headers.len() == 1)
    );
    let access = config.prometheus.unwrap().server.access;
    assert!(access.ca_file.is_some() && access.bearer_token_file.is_some());
    for (text, why) in [
        ("url: 'http://a', urlFile: /a", "write either `url` or `urlFile`"),
        ("url: 'http://a', authorizationFile: /a, bearerTokenFile: /b", "write either `authorizationFile` or"),
        ("url: 'http://a', headers: {Authorization: x}", "write the value of Authorization into a file"),
        ("url: 'http://a', headers: {Host: x}", "`Host` is set by Mainstay"),
        (r#"url: 'http://a', headers: {X: "a\nb"}"#, "`X` or its value is not valid"),
        ("urlFile: chat", "sinks.a.webhook.urlFile: write an absolute path"),
    ] {
        assert!(refusal(&webhook(text)).contains(why), "{text}: {}", refusal(&webhook(text)));
    }
    assert!(
        refusal("sinks: {a: {namespaces: [], webhook: {url: 'http://a'}}}").contains("at least one namespace")
    );
}

#[test]
fn credentials_are_read_at_each_use() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("token");
    let access = Access { bearer_token_file: Some(file.clone()), ..Access::default() };
    assert!(access.headers().unwrap_err().contains("failed to read the authorization file"));
    for token in ["first", "second"] {
        std::fs::write(&file, format!("{token}\n")).unwrap();
        let value = access.headers().unwrap().remove("authorization").unwrap();
        assert_eq!((value.to_str().unwrap(), value.is_sensitive()), (format!("Bearer {token}").as_str(), true));
    }
    let with_key = Access { header_files: [("X-Api-Key".into(), file.clone())].into(), ..Access::default() };
    let value = with_key.headers().unwrap().remove("x-api-key").unwrap();
    assert_eq!((value.to_str().unwrap(), value.is_sensitive()), ("second", true));
    let authorities = Access { ca_file: Some(file), ..Access::default() }.authorities();
    assert!(authorities.unwrap_err().contains("no certificate in PEM"));
}

#[test]
fn duplicate_key_is_rejected() {
    let refusal = refusal("sinks: {a: {webhook: {url: 'http://a'}}, a: {webhook: {url: 'http://b'}}}");
    assert!(refusal.starts_with("failed to parse the configuration c.yaml as YAML: "), "{refusal}");
    assert!(refusal.contains("duplicate"), "{refusal}");
}

#[test]
fn invalid_yaml_is_rejected_with_its_line() {
    let refusal = refusal("sinks:\n  a: [\n");
    assert!(refusal.contains("line"), "{refusal}");
}

#[test]
fn explicitly_named_file_must_exist() {
    let error = Config::load(Some(Path::new("/nonexistent/mainstay.yaml"))).unwrap_err();
    assert!(
        error.to_string().starts_with("failed to read the configuration /nonexistent/mainstay.yaml: "),
        "{error}"
    );
}

#[test]
fn file_above_the_size_limit_is_rejected() {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(FULL.as_bytes()).unwrap();
    assert_eq!(Config::load(Some(file.path())).unwrap(), parse(FULL).unwrap());
    file.write_all(&vec![b'#'; 1024 * 1024]).unwrap();
    let error = Config::load(Some(file.path())).unwrap_err();
    assert!(error.to_string().contains("longer than 1048576 bytes"), "{error}");
}

#[test]
fn chat_services_read_their_secrets_from_files() {
    let text = "
dashboardUrl: https://mainstay.example.org
sinks:
  slack: {slack: {urlFile: /c/slack}, minSeverity: page, reminders: 30m}
  discord: {discord: {urlFile: /c/discord}, reminders: never}
  telegram: {telegram: {tokenFile: /c/telegram, chat: -100123, topic: 7}}
  pager: {pagerduty: {routingKeyFile: /c/pager, url: 'https://events.eu.pagerduty.com'}}
  team: {alertmanager: {url: 'http://a', severities: {page: critical}}}
";
    let config = Config::parse(Path::new("c"), text).unwrap();
    assert_eq!(config.dashboard_url.unwrap().host_str(), Some("mainstay.example.org"));
    let sink = |name: &str| &config.sinks[name];
    assert_eq!(sink("slack").sink, Sink::Slack("/c/slack".into()));
    assert_eq!(
        (sink("slack").min_severity, sink("slack").reminders),
        (Severity::Page, Some(Duration::from_mins(30)))
    );
    assert!(sink("discord").reminders.unwrap() > Duration::from_hours(365 * 24));
    let Sink::Telegram(telegram) = &sink("telegram").sink else { panic!("{:?}", sink("telegram")) };
    assert_eq!((telegram.url.as_str(), telegram.topic), ("https://api.telegram.org/", Some(7)));
    assert_eq!(sink("pager").min_severity, Severity::Page);
    let Sink::Alertmanager { severities, .. } = &sink("team").sink else { panic!("{:?}", sink("team")) };
    assert_eq!(severities[&Severity::Page], "critical");
}

#[test]
fn invalid_chat_service_is_refused() {
    for (sink, refused) in [
        ("slack: {url: 'https://a'}", "sinks.a.slack: unknown field `url`, expected `urlFile`"),
        ("slack: {urlFile: a}", "sinks.a.slack.urlFile: write an absolute path"),
        ("telegram: {tokenFile: /a, chat: team}", "sinks.a.telegram.chat: write the number of the chat"),
        (
            "pagerduty: {routingKeyFile: /a}, minSeverity: notify",
            "sinks.a.minSeverity: PagerDuty gets only alerts",
        ),
        ("slack: {urlFile: /a}, reminders: 1s", "sinks.a.reminders: write a duration from 5m to 168h, or `never`"),
        (
            "alertmanager: {url: 'http://a'}, reminders: 1h",
            "sinks.a.reminders: Alertmanager sends its own reminders",
        ),
        (
            "slack: {urlFile: /a}, minSeverity: high",
            "sinks.a: unknown variant `high`, expected one of `heartbeat`",
        ),
    ] {
        let said = refusal(&format!("sinks: {{a: {{{sink}}}}}"));
        assert!(said.contains(refused), "{sink}: {said}");
    }
    let heartbeat = refusal("sinks: {a: {slack: {urlFile: /a}}}\nheartbeat: {sinks: [a]}");
    assert!(heartbeat.contains("`a` would get a message every 60 s"), "{heartbeat}");
}

#[test]
fn numbers_in_quotes_are_numbers() {
    let read = |quote: &str| {
        let text = "{concurrency: ~4~, sinks: {chat: {telegram: {tokenFile: /token, chat: ~-1001~, topic: ~7~}}}}";
        Config::parse("config.yaml".as_ref(), &text.replace('~', quote)).unwrap()
    };
    assert_eq!(read("'"), read(""));
}

#[test]
fn unbound_credential_and_unknown_default_sink_are_refused() {
    for (text, words) in [
        ("defaultSinks: [oncall]", "`oncall` is not a sink"),
        ("credentials: {a: {bearerTokenFile: /a}}", "write either `url`"),
        ("credentials: {a: {namespaces: [a], port: 1, urlFile: /a}}", "write either `url`"),
        ("credentials: {a: {url: 'https://a.test'}}", "write `urlFile`"),
        ("credentials: {a: {url: 'https://a.test', urlFile: /a, methods: ['*']}}", "write each in full"),
        ("credentials: {a: {url: 'https://a.test', headerFiles: {Host: /a}}}", "is set already"),
    ] {
        let error = Config::parse("config.yaml".as_ref(), text).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

/// Helm would refuse a field that only the operator knows, and the operator would not start with one that only Helm knows.
#[test]
fn chart_knows_the_same_fields_of_sinks_and_credentials() {
    let schema: Value = serde_json::from_str(include_str!("../../../charts/mainstay/values.schema.json")).unwrap();
    let compare = |schema: &Value, config: Value, more: &[&str]| {
        let mut of_chart: Vec<_> = schema["properties"].as_object().unwrap().keys().collect();
        let error = refusal(&config.to_string());
        // The error lists every field in backticks, after the unknown one.
        let mut of_operator: Vec<_> = error.split('`').skip(3).step_by(2).chain(more.iter().copied()).collect();
        of_chart.sort_unstable();
        of_operator.sort_unstable();
        assert_eq!(of_chart, of_operator, "{config}");
    };
    let find_entry = |list: &str| &schema["properties"]["config"]["properties"][list]["additionalProperties"];
    for list in ["sinks", "credentials"] {
        compare(find_entry(list), json!({list: {"a": {"unknown": 1}}}), &[]);
    }
    for kind in ["webhook", "alertmanager", "slack", "discord", "telegram", "pagerduty"] {
        let access = if ["webhook", "alertmanager"].contains(&kind) { &ACCESS_FIELDS[..] } else { &[] };
        compare(&find_entry("sinks")["properties"][kind], json!({"sinks": {"a": {kind: {"unknown": 1}}}}), access);
    }
}
