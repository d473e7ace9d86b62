//! PURE. The node's side of the protocol, which the signer speaks to tmkms (0.15.0, `src/rpc.rs`).

use super::{
    message::{Proposal, Vote},
    wire::{Fields, Malformed, put_bytes, put_delimited, put_message},
};

/// A request with its length in front.
#[derive(Clone, Debug)]
pub struct Question {
    number: u64,
    pub frame: Vec<u8>,
}

/// The fields of an answer.
#[derive(Clone, Copy, Debug, Default)]
pub struct Answer<'a> {
    /// The vote, the proposal or the public key.
    pub content: &'a [u8],
    pub refusal: Option<&'a [u8]>,
}

impl Question {
    pub fn ping() -> Self {
        Self::new(7, &[])
    }

    pub fn public_key(chain: &str) -> Self {
        Self::new(1, &[chain.as_bytes()])
    }

    pub fn vote(chain: &str, vote: &Vote<'_>) -> Self {
        let unsigned = Vote { signature: &[], extension_signature: &[], ..vote.clone() };
        Self::new(3, &[&unsigned.write(), chain.as_bytes()])
    }

    pub fn proposal(chain: &str, proposal: &Proposal<'_>) -> Self {
        Self::new(5, &[&Proposal { signature: &[], ..proposal.clone() }.write(), chain.as_bytes()])
    }

    fn new(number: u64, fields: &[&[u8]]) -> Self {
        let (mut body, mut message, mut frame) = (Vec::new(), Vec::new(), Vec::new());
        (1..).zip(fields).for_each(|(number, field)| put_bytes(&mut body, number, field));
        put_message(&mut message, number, &body);
        put_delimited(&mut frame, &message);
        Self { number, frame }
    }

    /// Fails for the answer to another kind of request.
    pub fn read_answer<'a>(&self, message: &'a [u8]) -> Result<Answer<'a>, Malformed> {
        let body = find_field(message, self.number + 1)?.ok_or(Malformed::Missing(self.number + 1))?;
        let refusal = find_field(body, 2)?.map(|error| find_field(error, 2)).transpose()?;
        Ok(Answer {
            content: find_field(body, 1)?.unwrap_or_default(),
            refusal: refusal.map(Option::unwrap_or_default),
        })
    }
}

/// Empty for another kind than ed25519.
pub fn read_public_key(content: &[u8]) -> Result<&[u8], Malformed> {
    Ok(find_field(content, 1)?.unwrap_or_default())
}

fn find_field(message: &[u8], number: u64) -> Result<Option<&[u8]>, Malformed> {
    let mut fields = Fields::of(message);
    while let Some(field) = fields.read()? {
        if field.number == number {
            return field.bytes().map(Some);
        }
    }
    Ok(None)
}
