//! The signer for a key manager behind TLS, with a certificate like Teku's.

use std::{fs, path::PathBuf, sync::Arc};

use mainstay_signer::{
    backend::SigningBackend,
    keymanager::{
        api::{ApiError, Keymanager},
        supervisor::Supervisor,
    },
};
use mainstay_signing::LaunchedSigner;
use mainstay_test_support::{repository, signing_records::Records};
use rustls::{
    ServerConfig, SupportedProtocolVersion,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    sign::{CertifiedKey, SingleCertAndKey},
    version::{TLS12, TLS13},
};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use crate::signer::support::{
    client_pod::ClientPod,
    validator_client::{Client, locked},
    wait_for_the_signer_to_end,
};

fn file(name: &str) -> PathBuf {
    repository(&format!("tests/integration/signer/certificates/{name}"))
}

/// A pod whose key manager presents a certificate and signs with a key. Its signer trusts a copy of `teku.pem`.
async fn pod_with_tls(certificate: &str, key: &str, version: &'static SupportedProtocolVersion) -> ClientPod {
    let mut pod = ClientPod::new();
    let provider = Arc::new(mainstay_net::tls::provider());
    let key = provider.key_provider.load_private_key(PrivateKeyDer::from_pem_file(file(key)).unwrap()).unwrap();
    let presented = CertifiedKey::new(vec![CertificateDer::from_pem_file(file(certificate)).unwrap()], key);
    let config = ServerConfig::builder_with_provider(provider).with_protocol_versions(&[version]).unwrap();
    let config = config.with_no_client_auth().with_cert_resolver(Arc::new(SingleCertAndKey::from(presented)));
    let (acceptor, listener) =
        (TlsAcceptor::from(Arc::new(config)), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let plain = pod.options.keymanager.replace("http://", "");
    pod.options.keymanager = format!("https://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            let (handshake, plain) = (acceptor.accept(listener.accept().await.unwrap().0), plain.clone());
            tokio::spawn(async move {
                tokio::io::copy_bidirectional(&mut handshake.await?, &mut TcpStream::connect(plain).await?).await
            });
        }
    });
    let trusted = pod.folder.path().join("certificate.pem");
    fs::copy(file("teku.pem"), &trusted).unwrap();
    pod.options.certificate = Some(trusted);
    pod
}

fn manager(pod: &ClientPod) -> Result<Keymanager, String> {
    Keymanager::new(&pod.options.keymanager, &pod.options.token, pod.options.certificate.as_deref())
}

#[tokio::test]
async fn key_is_added_and_removed_over_tls_with_a_self_signed_certificate() {
    for version in [&TLS12, &TLS13] {
        let pod = pod_with_tls("teku.pem", "teku.key", version).await;
        let records = Records::offered_to(LaunchedSigner::Key, "u");
        manager(&pod).unwrap().list_keys().await.unwrap();
        let ended = pod.run_signer_during(&records, async || {
            pod.until("the key is added", Client::has_key).await;
            records.revoke();
            wait_for_the_signer_to_end().await;
        });
        assert!(ended.await && records.record().sealed.is_some() && !locked(&pod.client).has_key());
    }
}

#[tokio::test]
async fn server_with_another_certificate_or_without_its_key_gets_no_request() {
    for version in [&TLS12, &TLS13] {
        for (certificate, words) in [("other.pem", "another certificate than"), ("teku.pem", "BadSignature")] {
            let pod = pod_with_tls(certificate, "other.key", version).await;
            let answer = manager(&pod).unwrap().list_keys().await;
            assert!(matches!(&answer, Err(ApiError::Tls(why)) if why.contains(words)), "{answer:?}");
            // A standby must not take this for a client that is down.
            assert!(Supervisor::new(&pod.options).unwrap().keep_out().await.unwrap_err().contains(words));
            assert_eq!(locked(&pod.client).calls.len(), 0);
        }
    }
}

#[tokio::test]
async fn renewed_certificate_is_trusted_without_a_restart() {
    let pod = pod_with_tls("other.pem", "other.key", &TLS13).await;
    let manager = manager(&pod).unwrap();
    manager.list_keys().await.unwrap_err();
    fs::copy(file("other.pem"), pod.options.certificate.as_ref().unwrap()).unwrap();
    manager.list_keys().await.unwrap();
}

#[test]
fn certificate_and_url_are_checked_at_the_start() {
    for (url, certificate, words) in [
        ("https://127.0.0.1:1", None, "pass --keymanager-certificate"),
        ("http://127.0.0.1:1", Some("teku.pem"), "needs a URL with https"),
        ("https://127.0.0.1:1", Some("teku.key"), "keytool -exportcert -rfc"),
        ("https://127.0.0.1:1", Some("absent.pem"), "absent.pem"),
    ] {
        let why = Keymanager::new(url, &file("token"), certificate.map(file).as_deref()).err().expect(words);
        assert!(why.contains(words), "{why}");
    }
}
