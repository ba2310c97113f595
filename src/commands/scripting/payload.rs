//! The payload of FUNCTION DUMP: libraries encoded as in an RDB file, then the [footer].

use seawall_data::dump::{Expansion, Reader, VERSION_MIN, Writer, footer};
use seawall_engine::Failure;

/// The byte that precedes each library.
const LIBRARY: u8 = 245;

const WRONG: Failure = Failure::fixed("ERR DUMP payload version or checksum are wrong");
const NOT_READ: Failure = Failure::fixed("ERR failed loading functions");

/// Encodes libraries as one payload. With `compress`, long texts are compressed.
pub fn write<'a>(libraries: impl Iterator<Item = &'a [u8]>, compress: bool) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), compress);
    for text in libraries {
        writer.out.push(LIBRARY);
        writer.packed(text);
    }
    footer::seal(&mut writer.out, VERSION_MIN);
    writer.out
}

/// Decodes the libraries of a payload. Compressed ones may grow by `budget_bytes` in all.
pub(super) fn read(payload: &[u8], budget_bytes: usize) -> Result<Vec<Vec<u8>>, Failure> {
    let mut reader = Reader::new(footer::open(payload).ok_or(WRONG)?).within(Expansion::of(budget_bytes));
    let mut libraries = Vec::new();
    while let Some(kind) = reader.byte() {
        if kind != LIBRARY {
            return Err(Failure::fixed("ERR given type is not a function"));
        }
        let text = reader.text().ok_or_else(|| reader.excess().map_or(NOT_READ, |_| Failure::OVER_BUDGET))?;
        libraries.push(text.into_owned());
    }
    Ok(libraries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_again() {
        let texts: [&[u8]; 3] = [b"#!lua name=a\n", &[7; 100], &[8; 20_000]];
        for compress in [false, true] {
            let read = read(&write(texts.iter().copied(), compress), usize::MAX).unwrap();
            assert_eq!(read, texts.map(<[u8]>::to_vec));
        }
    }
}
