//! Guards for tests. None of them is safe for a real key.

use mainstay_signer::{
    DoubleSignGuard, ProposalRequest, SigningDecision, VoteRequest,
    privval::{Place, canonical::Signed},
};

/// Signs everything.
pub struct AlwaysSign;

impl DoubleSignGuard for AlwaysSign {
    fn vote(&mut self, _: &VoteRequest<'_>) -> SigningDecision {
        SigningDecision::Sign
    }

    fn proposal(&mut self, _: &ProposalRequest<'_>) -> SigningDecision {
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
    fn vote(&mut self, request: &VoteRequest<'_>) -> SigningDecision {
        self.asked.push(request.place);
        self.sign_bytes.push(request.sign_bytes.to_vec());
        SigningDecision::Refuse("no".into())
    }

    fn proposal(&mut self, request: &ProposalRequest<'_>) -> SigningDecision {
        self.asked.push(request.place);
        self.sign_bytes.push(request.sign_bytes.to_vec());
        SigningDecision::Refuse("no".into())
    }
}

/// Claims that every request repeats these sign-bytes.
pub struct AlwaysSignAgain(pub Vec<u8>);

impl DoubleSignGuard for AlwaysSignAgain {
    fn vote(&mut self, _: &VoteRequest<'_>) -> SigningDecision {
        SigningDecision::SignAgain(self.0.clone())
    }

    fn proposal(&mut self, _: &ProposalRequest<'_>) -> SigningDecision {
        SigningDecision::SignAgain(self.0.clone())
    }
}

/// Decides like `CometBFT`'s own file signer, in memory, and refuses with the reason `reason`.
#[derive(Default)]
pub struct LikeFileSigner {
    pub reason: String,
    last: Option<(Place, Vec<u8>)>,
}

impl LikeFileSigner {
    fn decide(&mut self, place: Place, sign_bytes: &[u8]) -> SigningDecision {
        if let Some((last, content)) = &self.last {
            if place == *last {
                let (then, now) = (Signed::read(content).unwrap(), Signed::read(sign_bytes).unwrap());
                return match then.says_the_same(&now) {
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

impl DoubleSignGuard for LikeFileSigner {
    fn vote(&mut self, request: &VoteRequest<'_>) -> SigningDecision {
        self.decide(request.place, request.sign_bytes)
    }

    fn proposal(&mut self, request: &ProposalRequest<'_>) -> SigningDecision {
        self.decide(request.place, request.sign_bytes)
    }
}
