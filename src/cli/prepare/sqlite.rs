//! Whether tables of an `SQLite` database have rows, by its file format (<https://sqlite.org/fileformat2.html>). The library
//! would write to a slashing database on opening it, to recover its log.

use std::{fs, io, path::Path};

use super::files;

/// Empty tables take a few pages (bytes).
const LARGEST_EMPTY: u64 = 8 << 20;
const TABLE_LEAF: u8 = 13;
/// The lengths of the headers of the database, its write-ahead log, and a frame of that.
const HEADER: usize = 100;
const LOG_HEADER: usize = 32;
const FRAME_HEADER: usize = 24;

/// Every version of a page in the write-ahead log counts, committed or not.
pub(super) fn has_rows(path: &Path, is_wanted: fn(&str) -> bool) -> io::Result<bool> {
    let mut log = path.canonicalize()?.into_os_string();
    log.push("-wal");
    if fs::metadata(path)?.len() + fs::metadata(&log).map_or(0, |file| file.len()) > LARGEST_EMPTY {
        return Ok(true);
    }
    let (database, log) = (fs::read(path)?, files::ignore_absence(fs::read(log))?.unwrap_or_default());
    find_rows(&database, &log, is_wanted).ok_or_else(|| io::Error::other("it is no intact slashing database"))
}

fn find_rows(database: &[u8], log: &[u8], is_wanted: fn(&str) -> bool) -> Option<bool> {
    let size = match number(database.strip_prefix(b"SQLite format 3\0")?.get(..2)?) {
        1 => 1 << 16,
        size @ 512.. => size,
        _ => return None,
    };
    let frames = log.get(LOG_HEADER..).unwrap_or_default().chunks_exact(FRAME_HEADER + size);
    let logged = frames.map(|frame| (number(&frame[..4]), &frame[FRAME_HEADER..]));
    let pages: Vec<(usize, &[u8])> = (1..).zip(database.chunks_exact(size)).chain(logged).collect();
    let tables = pages.iter().flat_map(|(number, page)| list_cells(*number, page)).filter_map(read_table);
    let roots: Vec<_> = tables.filter(|(name, _)| is_wanted(name)).map(|(_, root)| root).collect();
    let is_whole = !roots.is_empty() && roots.iter().all(|root| pages.iter().any(|(number, _)| number == root));
    let is_empty = |page: &[u8]| page[0] == TABLE_LEAF && page[3..5] == [0, 0];
    is_whole.then(|| pages.iter().any(|(number, page)| roots.contains(number) && !is_empty(page)))
}

fn list_cells(page_number: usize, page: &[u8]) -> impl Iterator<Item = &[u8]> {
    let header = &page[if page_number == 1 { HEADER } else { 0 }..];
    let count = if header[0] == TABLE_LEAF { number(&header[3..5]) } else { 0 };
    header[8..].as_chunks::<2>().0.iter().take(count).filter_map(|offset| page.get(number(offset)..))
}

/// The name and the root page, if the cell is the row of a table in the schema.
fn read_table(mut cell: &[u8]) -> Option<(&str, usize)> {
    let (_length, _row) = (take_varint(&mut cell)?, take_varint(&mut cell)?);
    let mut types = cell;
    let mut values = cell.get(take_varint(&mut types)?..)?;
    let mut column = || match take_varint(&mut types)? {
        integer @ 1..=4 => values.split_off(..integer),
        text @ 13.. => values.split_off(..(text - 13) / 2),
        _ => None,
    };
    let (kind, name, _, root) = (column()?, column()?, column()?, column()?);
    (kind == b"table").then_some((str::from_utf8(name).ok()?, number(root)))
}

fn take_varint(bytes: &mut &[u8]) -> Option<usize> {
    let last = bytes.iter().take(4).position(|byte| byte & 0x80 == 0)?;
    Some(bytes.split_off(..=last)?.iter().fold(0, |sum, byte| sum << 7 | usize::from(byte & 0x7f)))
}

fn number(big_endian: &[u8]) -> usize {
    big_endian.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte))
}
