//! Searches the whole memory of this process for remains of a key file.

use std::{
    fs::{self, File},
    hint::black_box,
    io::{Read, Seek, SeekFrom, Write},
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

use mainstay_signer::Key;
use mainstay_test_support::own_process::run_in_own_process;
use ring::signature::{Ed25519KeyPair, KeyPair};
use zeroize::{Zeroize, Zeroizing};

const MASK: u8 = 0x5a;
/// How much memory is read at once (bytes).
const STEP: usize = 1 << 16;

/// Writes a new key file and leaves no copy of its content in memory. Returns the key's seed and text, masked.
fn write(path: &Path) -> (Vec<u8>, Vec<u8>) {
    let mut bytes = Zeroizing::new([0_u8; 64]);
    File::open("/dev/urandom").unwrap().read_exact(&mut bytes[..32]).unwrap();
    let pair = Ed25519KeyPair::from_seed_unchecked(&bytes[..32]).unwrap();
    bytes[32..].copy_from_slice(pair.public_key().as_ref());
    let text = Zeroizing::new(encode(&bytes[..]));
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).unwrap();
    file.write_all(br#"{"priv_key": {"type": "tendermint/PrivKeyEd25519", "value": ""#).unwrap();
    file.write_all(&text).unwrap();
    file.write_all(br#""}}"#).unwrap();
    // The second half of the seed, because the allocator overwrites the first two words of freed memory, and a part of the
    // text.
    let masked = |bytes: &[u8]| bytes.iter().map(|byte| byte ^ MASK).collect();
    (masked(&bytes[16..32]), masked(&text[..40]))
}

fn encode(bytes: &[u8]) -> Vec<u8> {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = Vec::with_capacity(88);
    for chunk in bytes.chunks(3) {
        let byte = |index: usize| u32::from(chunk.get(index).copied().unwrap_or_default());
        let bits = byte(0) << 16 | byte(1) << 8 | byte(2);
        for digit in 0..4 {
            let known = digit <= chunk.len();
            text.push(if known { DIGITS[(bits >> (18 - 6 * digit)) as usize & 63] } else { b'=' });
        }
    }
    text
}

#[inline(never)]
fn wipe_stack() {
    let mut left = [0_u8; 16 * 1024];
    left.zeroize();
    black_box(&left);
}

/// Searches all writable memory of this process. Its buffers are allocated in advance: a later allocation could overwrite
/// the freed memory that it has to search.
struct MemorySearch {
    memory: File,
    maps: String,
    window: Vec<u8>,
}

impl MemorySearch {
    fn new() -> Self {
        let memory = File::open("/proc/self/mem").unwrap();
        Self { memory, maps: String::with_capacity(1 << 20), window: vec![0; STEP + 64] }
    }

    /// Counts the occurrences of the unmasked bytes.
    fn find(&mut self, masked: &[u8]) -> usize {
        let Self { memory, maps, window } = self;
        let window = &mut window[..STEP + masked.len() - 1];
        maps.clear();
        File::open("/proc/self/maps").unwrap().read_to_string(maps).unwrap();
        let mut found = 0;
        for line in maps.lines() {
            let (range, rest) = line.split_once(' ').unwrap();
            if !rest.starts_with("rw") {
                continue;
            }
            let (from, to) = range.split_once('-').unwrap();
            let (from, to) = (u64::from_str_radix(from, 16).unwrap(), u64::from_str_radix(to, 16).unwrap());
            for start in (from..to).step_by(STEP) {
                // This buffer is part of the searched memory, so its last content must not be found.
                window.fill(0);
                let length = window.len().min(usize::try_from(to - start).unwrap());
                if memory.seek(SeekFrom::Start(start)).is_ok() && memory.read_exact(&mut window[..length]).is_ok()
                {
                    // A plain loop: this reads every byte of the process in a build without optimisation.
                    let (first, rest) = masked.split_first().unwrap();
                    let mut at = 0;
                    while at + masked.len() <= length {
                        if window[at] == first ^ MASK {
                            let here = &window[at + 1..at + masked.len()];
                            found +=
                                usize::from(here.iter().zip(rest).all(|(byte, masked)| byte ^ MASK == *masked));
                        }
                        at += 1;
                    }
                }
            }
        }
        found
    }
}

/// In a process of its own, which has little memory to search.
#[test]
fn content_of_the_key_file_is_wiped_from_memory() {
    run_in_own_process(module_path!(), "content_of_the_key_file_is_wiped_from_memory", |_| {}, search_for_the_key);
}

fn search_for_the_key() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("priv_validator_key.json");
    let mut search = MemorySearch::new();
    let (seed, text) = write(&path);
    // Remove what this test itself has left on the stack through `ring`.
    wipe_stack();
    assert_eq!((search.find(&seed), search.find(&text)), (0, 0), "(seed, text) before");
    let key = Key::read(&path).unwrap();
    black_box(key.sign(b"a message"));
    assert_eq!((search.find(&seed), search.find(&text)), (0, 0), "(seed, text)");

    // Prove that the search finds remains.
    let left = fs::read(&path).unwrap();
    assert!(search.find(&text) >= 1);
    let copy: Vec<u8> = seed.iter().map(|byte| byte ^ MASK).collect();
    assert!(search.find(&seed) >= 1);
    black_box((left, copy, key));
}
