//! Guards for tests. None of them is safe for a real key.

use mainstay_signer::{
    DoubleSignGuard, SigningDecision, SigningRequest,
    privval::{Place, canonical::Signed},
};

/// Signs everything.
pub struct AlwaysSign;

impl DoubleSignGuard for AlwaysSign {
    fn decide(&mut self, _: &SigningRequest<'_>) -> SigningDecision {
        SigningDecision::Sign
    }
}

/// Refuses everything, and records the requests.
#[derive(Default)]
pub struct AlwaysRefuse {
    pub asked: Vec<Place>,
    pub sign_bytes: Vec<Vec<u8>>,
}

impl DoubleSignGuard for AlwaysRefuse {
    fn decide(&mut self, request: &SigningRequest<'_>) -> SigningDecision {
        self.asked.push(request.place);
        self.sign_bytes.push(request.sign_bytes.to_vec());
        SigningDecision::Refuse("no".into())
    }
}

/// Claims that every request repeats these sign-bytes.
pub struct AlwaysSignAgain(pub Vec<u8>);

impl DoubleSignGuard for AlwaysSignAgain {
    fn decide(&mut self, _: &SigningRequest<'_>) -> SigningDecision {
        SigningDecision::SignAgain(self.0.clone())
    }
}

/// Decides like `CometBFT`'s own file signer, in memory, and refuses with the reason `reason`.
#[derive(Default)]
pub struct LikeFileSigner {
    pub reason: String,
    last: Option<(Place, Vec<u8>)>,
}

impl DoubleSignGuard for LikeFileSigner {
    fn decide(&mut self, request: &SigningRequest<'_>) -> SigningDecision {
        let SigningRequest { place, sign_bytes, .. } = *request;
        if let Some((last, content)) = &self.last {
            if place == *last {
                let (then, now) = (Signed::read(content).unwrap(), Signed::read(sign_bytes).unwrap());
                return match then.content() == now.content() {
                    true if then.time == now.time => SigningDecision::Sign,
                    true => SigningDecision::SignAgain(content.clone()),
                    false => SigningDecision::Refuse(self.reason.clone()),
                };
            }
            if place < *last {
                return SigningDecision::Refuse(self.reason.clone());
            }
        }
        self.last = Some((place, sign_bytes.to_vec()));
        SigningDecision::Sign
    }
}
