//! What makes the signatures that the guard has approved: a key in memory, or [another process](super::kms).

use super::{
    answer::{Approved, Outcome, Signatures, Validator},
    double_sign_guard::DoubleSignGuard,
    key::Key,
    privval::{Decoded, Malformed},
};

pub trait KeyStore {
    fn public(&self) -> &[u8; 32];

    /// Returns only valid signatures of exactly these sign-bytes. An error is sent to the node as a refusal.
    fn sign_approved(
        &self,
        chain: &str,
        approved: &Approved<'_>,
    ) -> impl Future<Output = Result<Signatures, String>>;
}

impl KeyStore for Key {
    fn public(&self) -> &[u8; 32] {
        self.public()
    }

    #[expect(clippy::unused_async_trait_impl, reason = "nothing may be signed before the future is polled")]
    async fn sign_approved(&self, chain: &str, approved: &Approved<'_>) -> Result<Signatures, String> {
        Ok(Signatures {
            message: self.sign(&approved.write_sign_bytes(chain)),
            extension: approved.write_extension_bytes(chain).map(|bytes| self.sign(&bytes)),
        })
    }
}

/// Signs with one key for one chain.
#[derive(Debug)]
pub struct Signer<K = Key> {
    validator: Validator,
    key: K,
}

impl<K: KeyStore> Signer<K> {
    pub fn new(chain: impl Into<String>, key: K) -> Self {
        Self { validator: Validator { chain: chain.into(), public_key: *key.public() }, key }
    }

    /// Appends the answer to `message`, with its length in front, to `out`.
    pub async fn answer<A: DoubleSignGuard>(
        &self,
        message: &[u8],
        double_sign_guard: &mut A,
        out: &mut Vec<u8>,
    ) -> Result<Outcome, Malformed> {
        let message = Decoded::read(message)?;
        let (outcome, approved) = self.validator.decide(message.to_request()?, double_sign_guard, out);
        let Some(approved) = approved else { return Ok(outcome) };
        let signed = self.key.sign_approved(&self.validator.chain, &approved).await;
        Ok(approved.reply(outcome, &signed, out))
    }
}
