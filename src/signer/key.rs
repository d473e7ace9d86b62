//! The key: `priv_validator_key.json` of `CometBFT` 0.38 (`privval/file.go`, `crypto/ed25519`), and its signatures.
//!
//! The file's text and the bytes decoded from it are wiped when their memory is freed. The key pair that `ring` makes of
//! them is not: it stays in memory for the life of the process, so a core dump or swapped memory contains the key. No error
//! and no `Debug` shows it.

use std::{
    fmt,
    fs::{File, Metadata},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use mainstay_core::encoding::{base64, to_hex};
use ring::signature::{Ed25519KeyPair, KeyPair};
use rustix::process::geteuid;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use zeroize::{Zeroize, Zeroizing};

use crate::file_access::read_secret;

pub type Signature = [u8; 64];

/// Largest accepted file; a usual one has about 350 bytes.
const MOST: usize = 4096;

pub struct Key {
    pair: Ed25519KeyPair,
    public: [u8; 32],
}

#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    #[error("failed to read the key {}: {error}", path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error("failed to write the key {}: {error}", path.display())]
    Write { path: PathBuf, error: io::Error },
    #[error(
        "refused to use the key {}: its mode is {mode:04o}, so users other than its owner can read or change it; \
         run `chmod 600` on it. Mount a Secret with defaultMode: 0440, or copy the key in an \
         init container to a volume of medium Memory, a priv_validator_key.json with `mainstay copy-key`",
        path.display()
    )]
    Exposed { path: PathBuf, mode: u32 },
    /// The owner can read and replace the file, whatever its mode is.
    #[error(
        "refused to use the key {}: it belongs to the user {owner}, and this process runs as {user}; run `chown {user}` on \
         it, or copy it as this user to a volume of medium Memory, a priv_validator_key.json with `mainstay copy-key`. \
         Files that belong to root, as in a Secret volume, are accepted",
        path.display()
    )]
    Foreign { path: PathBuf, owner: u32, user: u32 },
    #[error("failed to use the key {}: {why}", path.display())]
    Invalid { path: PathBuf, why: NotAKey },
}

/// Why a text is not a key. It never contains any part of the text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotAKey {
    /// Too large, or a folder or a device.
    #[error("it is not a regular file of at most {MOST} bytes")]
    File,
    #[error("line {line}, column {column}: not the JSON of a priv_validator_key.json")]
    Json { line: usize, column: usize },
    #[error("the key is of another kind than ed25519 (tendermint/PrivKeyEd25519)")]
    Kind,
    #[error("the private key is not 64 bytes in base 64")]
    Encoding,
    /// The second half of the private key is not the public key of the first.
    #[error("the two halves of the private key do not match")]
    Halves,
    #[error("pub_key does not match priv_key")]
    PubKey,
    #[error("address does not match priv_key")]
    Address,
}

#[derive(Deserialize)]
struct Stored<'a> {
    #[serde(borrow)]
    address: Option<&'a str>,
    #[serde(borrow)]
    pub_key: Option<Typed<'a>>,
    #[serde(borrow)]
    priv_key: Typed<'a>,
}

// Borrowed, so that no copy of the text is made. Go escapes no character of base 64.
#[derive(Deserialize)]
struct Typed<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    value: &'a str,
}

impl Key {
    /// Reads the key file at `path`. Its owner must be this user or root, and no other user may have access.
    pub fn read(path: &Path) -> Result<Self, KeyError> {
        Self::parse(&private(path)?).map_err(|why| KeyError::Invalid { path: path.to_owned(), why })
    }

    /// Copies the key file at `from` to `to` with mode 0600, and returns the key. An invalid key is not written; an existing
    /// file is replaced atomically.
    pub fn copy(from: &Path, to: &Path) -> Result<Self, KeyError> {
        let (file, metadata) = open(from)?;
        of_ours(from, metadata.uid(), geteuid().as_raw())?;
        let text = content(file, from)?;
        let key = Self::parse(&text).map_err(|why| KeyError::Invalid { path: from.to_owned(), why })?;
        crate::durable_file::replace(to, &text, 0o600)
            .map_err(|error| KeyError::Write { path: to.to_owned(), error })?;
        Ok(key)
    }

    /// Reads the text of a key file.
    pub fn parse(text: &[u8]) -> Result<Self, NotAKey> {
        // The parser's message may quote the text, so only the position is kept.
        let stored: Stored<'_> = serde_json::from_slice(text)
            .map_err(|error| NotAKey::Json { line: error.line(), column: error.column() })?;
        if stored.priv_key.kind != "tendermint/PrivKeyEd25519" {
            return Err(NotAKey::Kind);
        }
        let mut bytes = Zeroizing::new([0; 64]);
        if !base64(stored.priv_key.value, &mut bytes) {
            return Err(NotAKey::Encoding);
        }
        let (seed, half) = bytes.split_at(32);
        // CometBFT signs with the second half unchecked: if that is wrong, its signatures are invalid and can reveal the
        // key.
        let pair = Ed25519KeyPair::from_seed_and_public_key(seed, half);
        wipe_stack();
        let pair = pair.map_err(|_| NotAKey::Halves)?;
        let mut public = [0; 32];
        public.copy_from_slice(pair.public_key().as_ref());
        let key = Self { pair, public };
        // CometBFT ignores these two fields. A mismatch means that the file was edited by hand, and the intended key is
        // unclear.
        if let Some(Typed { kind, value }) = stored.pub_key {
            let mut named = [0; 32];
            if kind != "tendermint/PubKeyEd25519" || !base64(value, &mut named) || named != key.public {
                return Err(NotAKey::PubKey);
            }
        }
        if stored.address.is_some_and(|address| !address.eq_ignore_ascii_case(&key.address())) {
            return Err(NotAKey::Address);
        }
        Ok(key)
    }

    pub const fn public(&self) -> &[u8; 32] {
        &self.public
    }

    /// The validator's address: the first 20 bytes of the SHA-256 of the public key, in upper-case hexadecimal digits.
    pub fn address(&self) -> String {
        to_hex(&Sha256::digest(self.public)[..20])
    }

    /// Signs `message`. Deterministic: the same key and message always give the same signature (RFC 8032).
    pub fn sign(&self, message: &[u8]) -> Signature {
        let mut signature = [0; 64];
        signature.copy_from_slice(self.pair.sign(message).as_ref());
        signature
    }
}

/// The content of a file that only its owner can read. The buffer is wiped when it is dropped.
pub(super) fn private(path: &Path) -> Result<Zeroizing<Vec<u8>>, KeyError> {
    let (file, metadata) = open(path)?;
    let permissions = metadata.mode() & 0o7777;
    // The kubelet lets the pod's fsGroup read each file of a Secret, and only the containers that mount it see it.
    let is_mounted_secret = metadata.uid() == 0
        && rustix::fs::fstatvfs(&file)
            .is_ok_and(|mount| mount.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY));
    if permissions & (if is_mounted_secret { 0o037 } else { 0o077 }) != 0 {
        return Err(KeyError::Exposed { path: path.to_owned(), mode: permissions });
    }
    of_ours(path, metadata.uid(), geteuid().as_raw())?;
    content(file, path)
}

/// Opens a regular file. The metadata is that of the open file, not of the path, which may lead to another file by now.
fn open(path: &Path) -> Result<(File, Metadata), KeyError> {
    let failed = |error| KeyError::Read { path: path.to_owned(), error };
    let file = File::open(path).map_err(failed)?;
    let metadata = file.metadata().map_err(failed)?;
    if !metadata.is_file() {
        return Err(KeyError::Invalid { path: path.to_owned(), why: NotAKey::File });
    }
    Ok((file, metadata))
}

/// Whether `user` can trust a file of `owner`. Root can read and change every file anyway, and owns those of Secret and
/// projected volumes.
fn of_ours(path: &Path, owner: u32, user: u32) -> Result<(), KeyError> {
    if owner == user || owner == 0 || user == 0 {
        return Ok(());
    }
    Err(KeyError::Foreign { path: path.to_owned(), owner, user })
}

/// The content of a file. The buffer is wiped when it is dropped.
fn content(file: File, path: &Path) -> Result<Zeroizing<Vec<u8>>, KeyError> {
    let text = read_secret(file, MOST).map_err(|error| KeyError::Read { path: path.to_owned(), error })?;
    text.ok_or_else(|| KeyError::Invalid { path: path.to_owned(), why: NotAKey::File })
}

/// Overwrites the stack of functions that have returned: `ring` hashes the seed there and does not wipe it.
#[inline(never)]
fn wipe_stack() {
    let mut left = [0_u8; 16 * 1024];
    left.zeroize();
    std::hint::black_box(&left);
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({})", to_hex(&self.public))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_file_must_belong_to_the_user_or_root() {
        let path = Path::new("/key/priv_validator_key.json");
        for (owner, user) in [(65_532, 65_532), (0, 65_532), (0, 0), (65_532, 0)] {
            assert!(of_ours(path, owner, user).is_ok(), "{owner} {user}");
        }
        for (owner, user) in [(1_000, 65_532), (65_532, 1_000)] {
            let words = of_ours(path, owner, user).unwrap_err().to_string();
            assert!(words.contains("/key/priv_validator_key.json"), "{words}");
            let (whose, what) = (format!("the user {owner},"), format!("`chown {user}`"));
            assert!(
                words.contains(&whose) && words.contains(&what) && words.contains("mainstay copy-key"),
                "{words}"
            );
        }
    }
}
