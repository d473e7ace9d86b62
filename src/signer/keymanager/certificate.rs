//! Trusts exactly one certificate of a key manager.
//!
//! Teku's is made by its owner with `keytool`: self-signed, without a subject alternative name, and valid for 90 days. The
//! usual checks would reject it, and its expiry would keep the signer from deleting keys. So neither name nor dates count:
//! the server must present this very certificate, and prove that it has its private key.

use std::{
    error::Error,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use rustls::{
    ClientConfig, DigitallySignedStruct, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject},
    server::ParsedCertificate,
};

/// The TLS configuration that trusts the first certificate in this PEM file.
pub(super) fn trust_only(path: &Path) -> Result<ClientConfig, String> {
    read_certificate(path)?;
    let provider = Arc::new(mainstay_net::tls::provider());
    let verifier =
        PinnedCertificate { path: path.to_owned(), algorithms: provider.signature_verification_algorithms };
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let builder = builder.map_err(|error| error.to_string())?.dangerous();
    let mut config = builder.with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth();
    // A resumed session would not be checked against a replaced file.
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Why TLS has failed, if that is the cause of an error.
pub(super) fn tls_failure(error: &(dyn Error + 'static)) -> Option<String> {
    match (error.downcast_ref::<rustls::Error>(), error.downcast_ref::<io::Error>()) {
        (Some(rustls::Error::General(why)), _) => Some(why.clone()),
        (Some(error), _) => Some(error.to_string()),
        // The `source` of an I/O error skips the error that it wraps.
        (None, Some(error)) => tls_failure(error.get_ref()?),
        (None, None) => tls_failure(error.source()?),
    }
}

fn read_certificate(path: &Path) -> Result<CertificateDer<'static>, String> {
    let wrong = |why: String| {
        format!(
            "failed to read an X.509 certificate of version 3 from {}: {why}; export it in PEM, as `keytool -exportcert -rfc` \
             does",
            path.display()
        )
    };
    let certificate = CertificateDer::from_pem_file(path).map_err(|error| wrong(error.to_string()))?;
    ParsedCertificate::try_from(&certificate).map_err(|error| wrong(error.to_string()))?;
    Ok(certificate)
}

#[derive(Debug)]
struct PinnedCertificate {
    path: PathBuf,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for PinnedCertificate {
    fn verify_server_cert(
        &self,
        presented: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        // Read for each connection: the client may restart with a renewed certificate while this process goes on.
        if read_certificate(&self.path).map_err(rustls::Error::General)? == *presented {
            return Ok(ServerCertVerified::assertion());
        }
        Err(rustls::Error::General(format!(
            "it presents another certificate than {}: export that of its key store there",
            self.path.display()
        )))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
