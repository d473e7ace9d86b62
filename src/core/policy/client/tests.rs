use super::*;

fn validate(fields: &str) -> Result<Arc<ClientPlan>, Problem> {
    ClientPlan::validate(&serde_yaml::from_str(fields).unwrap(), None)
}

#[test]
fn every_shipped_client_is_valid() {
    for client in list_clients() {
        assert_eq!(ClientPlan::shipped(&client.id).unwrap().requests.len(), client.requests.len());
    }
}

#[test]
fn written_fields_replace_the_shipped_ones_and_the_others_stay() {
    let client = validate("{name: Parachain, metricsPort: 9616, work: {within: 2m}}").unwrap();
    let work = client.work.as_ref().unwrap();
    assert_eq!(
        (client.spec.port, client.spec.metrics_port, work.longest_pause(6_000), work.counters.len()),
        (Some(9944), Some(9616), 120_000, 1)
    );
    let own = validate("{name: bitcoin, port: 1, requests: [{signals: [{signal: head, pointer: /h}]}]}").unwrap();
    assert_eq!(own.spec.blocks, None);
}

#[test]
fn wrong_request_is_refused_with_its_place() {
    for (request, help) in [
        ("{path: '@other.test/', chainId: /id}", "begins with a slash"),
        ("{path: /a/%2E./admin, chainId: /id}", "without .."),
        ("{path: '/b/{Height}', hash: /id}", "braces only"),
        ("{method: latest, hash: /result}", "has {height}"),
        ("{method: id, chainId: mainnet}", "where the value is"),
        ("{method: id, chainId: /id}", "begin with /result"),
        ("{method: block, params: '[{hexHeight}]', hash: /result}", "JSON list"),
        ("{method: stop}", "reads nothing"),
        ("{signals: [{signal: head, pointer: /other}]}", "same value"),
    ] {
        let problem = validate(&format!(
            "{{name: own, port: 1, requests: [{{signals: [{{signal: head, pointer: /h}}]}}, {request}]}}"
        ))
        .unwrap_err();
        assert!(
            problem.place.starts_with("spec.client.requests[1]") && problem.help.contains(help),
            "{request}: {problem}"
        );
    }
    assert!(validate("{name: bitcion}").unwrap_err().help.contains("bitcoin, charon"));
}

#[test]
fn query_has_labels_values_and_alternatives_and_nothing_else() {
    let query = MetricQuery::parse(r#" a { x = "1, or }", peer=own } == 2 or b"#).unwrap();
    let labels =
        vec![("x".into(), LabelValue::Text("1, or }".into())), ("peer".into(), LabelValue::SameAs("own".into()))];
    assert_eq!(query.0[0], Term { metric: "a".into(), labels, equals: Some(2) });
    assert_eq!(query.0[1].metric, "b");
    for wrong in ["", "rate(a[1m])", "a{x!=\"1\"}", "a{x=~\"1\"}", "a > 0", "a or ", "a{", "a{x=\"1}"] {
        assert_eq!(MetricQuery::parse(wrong), None, "{wrong}");
    }
}
