//! Access to files that may be absent, or may hold a key.

use std::{
    fs::File,
    io::{self, Read},
};

use zeroize::Zeroizing;

/// `None` if the file or folder does not exist.
pub fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

/// The content of a file, wiped when it is dropped; `None` if it has more than `most` bytes.
pub fn read_secret(mut file: File, most: usize) -> io::Result<Option<Zeroizing<Vec<u8>>>> {
    // Allocated at its full size: a buffer that grows leaves copies of the key in memory.
    let mut text = Zeroizing::new(vec![0; most + 1]);
    let mut length = 0;
    while length <= most {
        match file.read(&mut text[length..]) {
            Ok(0) => {
                text.truncate(length);
                return Ok(Some(text));
            }
            Ok(more) => length += more,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}
