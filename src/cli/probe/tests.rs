use super::*;

fn args(what: &str, address: &str) -> Args {
    Args {
        what: Some(what.into()),
        spec: None,
        address: address.into(),
        rest: None,
        chain: None,
        vote_account: None,
        watch: None,
        authorization_file: None,
        header_file: Vec::new(),
        timeout: 5,
        output: Output::Table,
    }
}

#[test]
fn family_and_role_are_parsed_in_any_spelling() {
    for (what, source) in [
        ("CometBFT", "cometbft"),
        ("cometbft/validator", "cometbft"),
        ("ethereum-execution", "execution"),
        ("EthereumConsensus/FullNode", "consensus"),
        ("ethereum-consensus/signer", "web3signer"),
        ("substrate", "substrate"),
        ("solana", "solana"),
        ("cometbft/relayer", "scrape"),
        ("EthereumExecution/Oracle", "chainlink"),
        ("metrics/hermes", "scrape"),
    ] {
        let subject = subject(&args(what, "10.0.0.7:1")).unwrap();
        assert_eq!(subject.source.kind.name(), source, "{what}");
        assert_eq!(subject.base, "http://10.0.0.7:1", "{what}");
    }
}

#[test]
fn host_without_a_port_gets_the_default_port() {
    for (what, address, base) in [
        ("cometbft", "localhost", "http://localhost:26657"),
        ("solana", "10.0.0.7", "http://10.0.0.7:8899"),
        ("cometbft", "[::1]", "http://[::1]:26657"),
        // As `kubectl get pod -o wide` prints it.
        ("cometbft", "fd00::7", "http://[fd00::7]:26657"),
        ("cometbft", "h:80", "http://h:80"),
        ("cometbft", "https://rpc.example.org", "https://rpc.example.org"),
        ("cometbft", "h/rpc", "http://h/rpc"),
    ] {
        assert_eq!(subject(&args(what, address)).unwrap().base, base, "{address}");
    }
}

#[test]
fn metrics_path_is_taken_from_the_address() {
    for (address, base, path) in [
        ("http://h:1", "http://h:1", "/metrics"),
        ("h:6060/debug/metrics/prometheus", "http://h:6060", "/debug/metrics/prometheus"),
    ] {
        let subject = subject(&args("metrics/EthereumExecution", address)).unwrap();
        assert_eq!(subject.base, base);
        let SourceKind::Scrape { path: at, .. } = subject.source.kind else { panic!("no page") };
        assert_eq!(at, path);
    }
}

#[test]
fn unknown_names_are_refused_with_the_known_ones() {
    let why = |what: &str, at: &str| subject(&args(what, at)).unwrap_err();
    assert!(why("nocoin", "h:1").contains("CometBFT, EthereumExecution"), "{}", why("nocoin", "h:1"));
    assert!(why("solana/king", "h:1").contains("FullNode"));
    assert!(why("metrics/x", "h:1").contains("Hermes"));
    assert!(why("other", "h:1").contains("names no source"));
    for address in ["ftp://h", "http://user:secret@h", "http://"] {
        assert!(why("solana", address).contains("is not an address"), "{address}");
    }
}
