//! The process-wide cryptography provider of TLS.

use rustls::crypto::CryptoProvider;

/// rustls 0.23.48 deprecated ring for one reason: it has no post-quantum key exchange. It stays, because the signer needs
/// it anyway, and the alternative would be a second library of C code in the process that holds keys. `SECURITY.md` states
/// the limit.
#[expect(deprecated)]
pub fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Installs ring as the TLS provider; later calls do nothing. Without it the first TLS client would panic.
pub fn install() {
    // An error means that a provider is already installed, by an earlier call or by the embedding program.
    let _already_installed = provider().install_default();
}

#[cfg(test)]
mod tests {
    #[test]
    fn second_install_is_harmless() {
        super::install();
        super::install();
        assert!(rustls::crypto::CryptoProvider::get_default().is_some());
    }
}
