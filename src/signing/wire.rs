//! The record as the status of a `SigningIdentity` stores it. Any other content is rejected: nothing is signed on a guess.

use std::{borrow::Cow, sync::Arc};

use mainstay_resources::{
    CarriedFile, ProofKind, SigningCarried, SigningHandover, SigningHolder, SigningIdentityStatus, SigningPhase,
    SigningProof, SigningRenewal, SigningTiming, TrustedValidator,
};

use super::{
    Activation, Boot, Carried, Epoch, HandOver, Height, Holder, LaunchedSigner, Phase, Pod, Proof, Record, Term,
    Timing,
    key_set::is_bls_key,
    renewal::{Renewal, TrustedValidators, Validator},
};

/// Why a status is not a valid record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("status.{field}: {why}: {}", advice(*later))]
pub struct Unreadable {
    pub field: Cow<'static, str>,
    pub why: Cow<'static, str>,
    /// Whether a later version of Mainstay may have written it: then it may forbid signatures.
    pub later: bool,
}

const fn advice(later: bool) -> &'static str {
    if later {
        "a later version of Mainstay may have written it, and only that one can adopt it: upgrade this one. If it is \
         damaged, an administrator deletes the SigningIdentity and creates it again; then adopt it"
    } else {
        "adopt the identity"
    }
}

const fn wrong<T>(field: &'static str, why: &'static str) -> Result<T, Unreadable> {
    Err(Unreadable { field: Cow::Borrowed(field), why: Cow::Borrowed(why), later: false })
}

impl From<&Record> for SigningIdentityStatus {
    fn from(record: &Record) -> Self {
        let (handover, timing) = match record.hand_over {
            HandOver::Gate => (SigningHandover::Gate, None),
            HandOver::Launcher(held, timing) => (held.into(), Some(timing)),
            HandOver::Label => (SigningHandover::Label, None),
            HandOver::Job => (SigningHandover::Job, None),
        };
        let (phase, holder, blocked, proof) = match &record.phase {
            Phase::Active(holder) => (SigningPhase::Active, Some(holder), None, None),
            Phase::Revoking { holder, blocked } => (SigningPhase::Revoking, Some(holder), *blocked, None),
            Phase::Fenced(proof) => (SigningPhase::Fenced, None, None, Some(proof)),
        };
        Self {
            epoch: written(record.term.epoch.0),
            activation: format!("{:032x}", record.term.activation.0),
            adopted: written(record.adopted.0),
            handover,
            timing: timing.map(|timing| SigningTiming {
                hold: written(timing.hold),
                drift: i32::from(timing.drift),
                margin: written(timing.margin),
            }),
            phase,
            holder: holder.map(|holder| named(&holder.pod, holder.boot)),
            blocked,
            proof: proof.map(proven),
            floor: written(record.floor.0),
            ceiling: written(record.ceiling.0),
            renewal: record.renewal.as_ref().map(renewal_out),
            claims: i64::from(record.claims),
            lowered: record.lowered,
            sealed: record.sealed.map(|height| written(height.0)),
            shut: record.shut,
            carried: record.carried.as_deref().map(carried_out),
            additional_keys: record.additional_keys.iter().cloned().collect(),
        }
    }
}

impl From<LaunchedSigner> for SigningHandover {
    fn from(held: LaunchedSigner) -> Self {
        match held {
            LaunchedSigner::Command => Self::Launcher,
            LaunchedSigner::Key => Self::Keymanager,
            LaunchedSigner::Identity => Self::SolanaIdentity,
        }
    }
}

fn renewal_out(Renewal { heights, trusted }: &Renewal) -> SigningRenewal {
    let validator = |one: &Validator| TrustedValidator {
        key: base16ct::lower::encode_string(&one.key),
        power: written(one.power),
    };
    SigningRenewal {
        heights: written(*heights),
        trusted_height: written(trusted.height.0),
        trusted_validators: trusted.validators.iter().map(validator).collect(),
    }
}

fn renewal_in(of: &SigningRenewal) -> Result<Renewal, Unreadable> {
    let validator = |one: &TrustedValidator| {
        let key = base16ct::lower::decode_vec(&one.key).ok().and_then(|key| key.try_into().ok());
        let Some(key) = key else {
            return wrong("renewal.trustedValidators", "has a key that is not 64 hexadecimal digits");
        };
        Ok(Validator { key, power: read("renewal.trustedValidators.power", one.power)? })
    };
    let trusted = TrustedValidators {
        height: Height(read("renewal.trustedHeight", of.trusted_height)?),
        validators: of.trusted_validators.iter().map(validator).collect::<Result<_, _>>()?,
    };
    Ok(Renewal { heights: read("renewal.heights", of.heights)?, trusted })
}

fn carried_out(carried: &Carried) -> SigningCarried {
    let file = |(name, data): &(String, Vec<u8>)| CarriedFile::of(name, data);
    SigningCarried {
        epoch: written(carried.epoch.0),
        member: carried.member.clone(),
        files: carried.files.iter().map(file).collect(),
    }
}

fn carried_in(of: &SigningCarried) -> Result<Arc<Carried>, Unreadable> {
    let files = of.files.iter().map(|file| (file.name.clone(), file.bytes().to_vec())).collect();
    Ok(Arc::new(Carried { epoch: Epoch(read("carried.epoch", of.epoch)?), member: of.member.clone(), files }))
}

/// No chain reaches numbers beyond what the API server can store.
fn written(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn named(pod: &Pod, boot: Option<Boot>) -> SigningHolder {
    SigningHolder {
        member: pod.member.clone(),
        pod_uid: pod.uid.clone(),
        node: pod.node.clone(),
        boot_id: boot.map(|boot| format!("{:032x}", boot.0)),
    }
}

fn proven(proof: &Proof) -> SigningProof {
    let (kind, pod) = match proof {
        Proof::SignerRefuses => (ProofKind::SignerRefuses, None),
        Proof::WindowFrozen => (ProofKind::WindowFrozen, None),
        Proof::AbsentFromCommits => (ProofKind::AbsentFromCommits, None),
        Proof::KubeletConfirmed(pod) => (ProofKind::KubeletConfirmed, Some(pod)),
        Proof::NodeOff(pod) => (ProofKind::NodeOff, Some(pod)),
        Proof::JobSucceeded => (ProofKind::JobSucceeded, None),
        Proof::Asserted => (ProofKind::Asserted, None),
    };
    SigningProof { kind, pod: pod.map(|pod| named(pod, None)) }
}

impl TryFrom<&SigningIdentityStatus> for Record {
    type Error = Unreadable;

    fn try_from(status: &SigningIdentityStatus) -> Result<Self, Unreadable> {
        let floor = Height(read("floor", status.floor)?);
        let ceiling = Height(read("ceiling", status.ceiling)?);
        let sealed = status.sealed.map(|height| read("sealed", height)).transpose()?.map(Height);
        if ceiling < floor {
            return wrong("ceiling", "is below the floor");
        }
        let term =
            Term { epoch: Epoch(read("epoch", status.epoch)?), activation: activation(&status.activation)? };
        let adopted = Epoch(read("adopted", status.adopted)?);
        if adopted > term.epoch {
            return wrong("adopted", "is greater than epoch");
        }
        let Ok(claims) = u32::try_from(status.claims) else {
            return wrong("claims", "is not a count");
        };
        if !status.additional_keys.iter().all(|key| is_bls_key(key)) {
            return wrong("additionalKeys", "has an entry that is not 96 hexadecimal digits");
        }
        Ok(Self {
            term,
            adopted,
            hand_over: hand_over(status)?,
            phase: phase(status)?,
            floor,
            ceiling,
            renewal: status.renewal.as_ref().map(renewal_in).transpose()?,
            claims,
            lowered: status.lowered,
            sealed,
            shut: status.shut,
            carried: status.carried.as_ref().map(carried_in).transpose()?,
            additional_keys: Arc::new(status.additional_keys.iter().cloned().collect()),
        })
    }
}

fn read(field: &'static str, number: i64) -> Result<u64, Unreadable> {
    u64::try_from(number).or(wrong(field, "is negative"))
}

fn hex(text: &str) -> Option<u128> {
    let digits = text.len() == 32 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    digits.then(|| u128::from_str_radix(text, 16).ok()).flatten()
}

fn activation(text: &str) -> Result<Activation, Unreadable> {
    hex(text).map_or_else(|| wrong("activation", "is not 32 hexadecimal digits"), |drawn| Ok(Activation(drawn)))
}

fn hand_over(status: &SigningIdentityStatus) -> Result<HandOver, Unreadable> {
    match (status.handover, &status.timing) {
        (SigningHandover::Gate, None) => Ok(HandOver::Gate),
        (SigningHandover::Label, None) => Ok(HandOver::Label),
        (SigningHandover::Job, None) => Ok(HandOver::Job),
        (SigningHandover::Launcher, Some(timing)) => held(LaunchedSigner::Command, timing),
        (SigningHandover::Keymanager, Some(timing)) => held(LaunchedSigner::Key, timing),
        (SigningHandover::SolanaIdentity, Some(timing)) => held(LaunchedSigner::Identity, timing),
        (SigningHandover::Gate | SigningHandover::Label | SigningHandover::Job, Some(_)) => {
            wrong("timing", "is for launchers only")
        }
        (SigningHandover::Launcher | SigningHandover::Keymanager | SigningHandover::SolanaIdentity, None) => {
            wrong("timing", "is missing")
        }
    }
}

fn held(what: LaunchedSigner, timing: &SigningTiming) -> Result<HandOver, Unreadable> {
    let hold = read("timing.hold", timing.hold)?;
    let margin = read("timing.margin", timing.margin)?;
    let Ok(drift) = u16::try_from(timing.drift) else {
        return wrong("timing.drift", "is not a number of thousandths");
    };
    Ok(HandOver::Launcher(what, Timing { hold, drift, margin }))
}

fn phase(status: &SigningIdentityStatus) -> Result<Phase, Unreadable> {
    let blocked = status.blocked;
    match (status.phase, &status.holder, &status.proof) {
        (SigningPhase::Active, Some(of), None) if blocked.is_none() => Ok(Phase::Active(holder(of)?)),
        (SigningPhase::Revoking, Some(of), None) => Ok(Phase::Revoking { holder: holder(of)?, blocked }),
        (SigningPhase::Fenced, None, Some(why)) if blocked.is_none() => Ok(Phase::Fenced(proof(why)?)),
        (_, _, _) => wrong("phase", "does not match holder, proof and blocked"),
    }
}

fn pod(of: &SigningHolder) -> Arc<Pod> {
    Arc::new(Pod { member: of.member.clone(), uid: of.pod_uid.clone(), node: of.node.clone() })
}

fn holder(of: &SigningHolder) -> Result<Holder, Unreadable> {
    let boot = match &of.boot_id {
        Some(text) => match hex(text) {
            Some(drawn) => Some(Boot(drawn)),
            None => return wrong("holder.bootId", "is not 32 hexadecimal digits"),
        },
        None => None,
    };
    if of.pod_uid.is_empty() {
        return wrong("holder.podUid", "is empty");
    }
    Ok(Holder { pod: pod(of), boot })
}

fn proof(of: &SigningProof) -> Result<Proof, Unreadable> {
    match (of.kind, &of.pod) {
        (ProofKind::SignerRefuses, None) => Ok(Proof::SignerRefuses),
        (ProofKind::WindowFrozen, None) => Ok(Proof::WindowFrozen),
        (ProofKind::AbsentFromCommits, None) => Ok(Proof::AbsentFromCommits),
        (ProofKind::KubeletConfirmed, Some(of)) => Ok(Proof::KubeletConfirmed(pod(of))),
        (ProofKind::NodeOff, Some(of)) => Ok(Proof::NodeOff(pod(of))),
        (ProofKind::JobSucceeded, None) => Ok(Proof::JobSucceeded),
        (ProofKind::Asserted, None) => Ok(Proof::Asserted),
        (_, _) => wrong("proof", "has a pod that its kind does not allow, or lacks one that it needs"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Event, Missing, Shut, step};

    type Spoil = fn(&mut SigningIdentityStatus);

    fn records() -> Vec<Record> {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        let fenced = Record::adopted(Epoch(3), Activation(u128::MAX), Height(100));
        let offer = |hand_over| Event::Offered { pod: Arc::clone(&pod), activation: Activation(7), hand_over };
        let launcher =
            HandOver::Launcher(LaunchedSigner::Command, Timing { hold: 10_000, drift: 10, margin: 500 });
        let files = vec![("tower.bin".to_owned(), vec![0, 1, 255])];
        let carried = Carried { epoch: Epoch(3), member: "a".into(), files };
        let mut all = vec![fenced.clone(), Record { carried: Some(Arc::new(carried)), ..fenced.clone() }];
        let validators = [Validator { key: [0xab; 32], power: 7 }].into();
        let renewal = Renewal { heights: 4, trusted: TrustedValidators { height: Height(90), validators } };
        all.push(Record { renewal: Some(renewal), ..fenced.clone() });
        all.push(Record {
            additional_keys: Arc::new(["ab".repeat(48), "cd".repeat(48)].into()),
            ..fenced.clone()
        });
        for way in [HandOver::Gate, launcher, HandOver::Label, HandOver::Job] {
            let mut active = step(&fenced, offer(way));
            all.push(active.clone());
            let holder = Holder { pod: Arc::clone(&pod), boot: Some(Boot(1)) };
            active.phase = Phase::Active(holder);
            (active.claims, active.ceiling) = (1, Height(120));
            let revoking = step(&active, Event::Wanted { epoch: Epoch(4) });
            let mut sealed = revoking.clone();
            sealed.sealed = Some(Height(110));
            let released = Event::Released { epoch: Epoch(4), uid: "u1".into() };
            let asserted = step(&revoking, released);
            all.extend([active, revoking, sealed, asserted]);
        }
        let proofs = [
            Proof::KubeletConfirmed(Arc::clone(&pod)),
            Proof::NodeOff(pod),
            Proof::WindowFrozen,
            Proof::AbsentFromCommits,
            Proof::JobSucceeded,
        ];
        for proof in proofs {
            all.push(Record {
                phase: Phase::Fenced(proof),
                shut: Some(Shut::Punished),
                lowered: true,
                ..fenced.clone()
            });
        }
        all
    }

    #[test]
    fn record_is_the_same_after_a_round_trip() {
        for record in records() {
            let status = SigningIdentityStatus::from(&record);
            let text = serde_json::to_string(&status).unwrap();
            let status: SigningIdentityStatus = serde_json::from_str(&text).unwrap();
            assert_eq!(Record::try_from(&status), Ok(record), "{text}");
        }
    }

    #[test]
    fn invalid_status_is_rejected() {
        let good = SigningIdentityStatus::from(&records()[4]);
        let bad: &[(&str, Spoil)] = &[
            ("floor", |status| status.floor = -1),
            ("ceiling", |status| status.ceiling = status.floor - 1),
            ("activation", |status| status.activation = "7".into()),
            ("activation", |status| status.activation = "+".repeat(32)),
            ("adopted", |status| status.adopted = status.epoch + 1),
            ("claims", |status| status.claims = -1),
            ("phase", |status| status.holder = None),
            ("phase", |status| status.blocked = Some(Missing::Proof)),
            ("holder.bootId", |status| status.holder.as_mut().unwrap().boot_id = Some("x".into())),
            ("holder.podUid", |status| status.holder.as_mut().unwrap().pod_uid.clear()),
            ("carried.epoch", |status| {
                status.carried = Some(SigningCarried { epoch: -1, member: String::new(), files: Vec::new() });
            }),
            ("additionalKeys", |status| status.additional_keys = vec!["../key".into()]),
            ("timing", |status| status.handover = SigningHandover::Launcher),
        ];
        for (field, spoil) in bad {
            let mut status = good.clone();
            spoil(&mut status);
            assert_eq!(Record::try_from(&status).expect_err(field).field, *field);
        }
    }
}
