//! The process-wide cryptography provider of TLS.

/// Installs ring as the TLS provider; later calls do nothing. Without it the first TLS client would panic.
pub fn install() {
    // An error means that a provider is already installed, by an earlier call or by the embedding program.
    let _already_installed = rustls::crypto::ring::default_provider().install_default();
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
