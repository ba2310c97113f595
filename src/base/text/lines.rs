//! Text files in the forms in which people save them: with byte order marks, in UTF-16, and with any kind of
//! line break.
//!
//! Files that are not in UTF-16 are not converted: a password in them need not be UTF-8.

use std::borrow::Cow;

/// The reason why a file cannot be read as text: a sentence that also says what to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unreadable(pub &'static str);

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
const UTF_32: Unreadable = Unreadable("The file is encoded in UTF-32. Save it as UTF-8");
const DAMAGED: Unreadable = Unreadable("The file contains invalid UTF-16. Save it as UTF-8");

/// Converts UTF-16 to UTF-8. Other texts are returned unchanged.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, [u8]>, Unreadable> {
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err(UTF_32),
        [0xff, 0xfe, text @ ..] => utf_16(text, u16::from_le_bytes),
        [0xfe, 0xff, text @ ..] => utf_16(text, u16::from_be_bytes),
        // There is no byte order mark. But files of directives and comments begin with two ASCII characters,
        // which show the encoding.
        [a, 0, b, 0, ..] if *a > 0 && *b > 0 => utf_16(bytes, u16::from_le_bytes),
        [0, a, 0, b, ..] if *a > 0 && *b > 0 => utf_16(bytes, u16::from_be_bytes),
        _ => Ok(Cow::Borrowed(bytes)),
    }
}

fn utf_16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<Cow<'_, [u8]>, Unreadable> {
    let (units, rest) = bytes.as_chunks::<2>();
    let text = char::decode_utf16(units.iter().map(|pair| unit(*pair))).collect::<Result<String, _>>();
    match text {
        Ok(text) if rest.is_empty() => Ok(Cow::Owned(text.into_bytes())),
        _ => Err(DAMAGED),
    }
}

/// The lines of a text, without their line breaks: LF, CR, or CR LF with any number of CRs, which some tools
/// produce. A byte order mark at the start of any line is removed, because concatenated files have them in
/// the middle.
pub fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let end = text.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
        rest = end.map(|end| &text[end + end_length(&text[end..])..]);
        let line = &text[..end.unwrap_or(text.len())];
        Some(line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line))
    })
}

/// The text with LF as the only line break, for parsers that accept no other. `None` if the bytes are not a
/// text.
pub fn plain(bytes: &[u8]) -> Option<String> {
    let text = decode(bytes).ok()?;
    let lines: Vec<&[u8]> = lines(&text).collect();
    String::from_utf8(lines.join(&b'\n')).ok()
}

/// The length of the line break at the start of `text`, in bytes.
fn end_length(text: &[u8]) -> usize {
    let returns = text.iter().take_while(|byte| **byte == b'\r').count();
    if text.get(returns) == Some(&b'\n') { returns + 1 } else { 1 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Vec<String> {
        let text = decode(bytes).expect("it is readable");
        lines(&text).map(|line| String::from_utf8(line.to_vec()).expect("it is UTF-8")).collect()
    }

    #[test]
    fn every_line_end_ends_one_line() {
        for text in ["a\nb\n\nc", "a\r\nb\r\n\r\nc", "a\rb\r\rc", "a\r\r\nb\r\r\n\r\r\nc"] {
            assert_eq!(read(text.as_bytes()), ["a", "b", "", "c"], "{text:?}");
        }
    }

    #[test]
    fn marks_and_utf_16_are_read() {
        assert_eq!(read("\u{feff}# é\n\u{feff}b".as_bytes()), ["# é", "b"]);
        for (mark, unit) in [(0xfeff, u16::to_le_bytes as fn(u16) -> [u8; 2]), (0xfeff, u16::to_be_bytes)] {
            let text: Vec<u8> = "# é 🦀\r\nb".encode_utf16().flat_map(unit).collect();
            assert_eq!(read(&text), ["# é 🦀", "b"]);
            assert_eq!(read(&[unit(mark).as_slice(), &text].concat()), ["# é 🦀", "b"]);
        }
    }

    #[test]
    fn plain_text_has_one_kind_of_line_end() {
        assert_eq!(plain(b"\xff\xfea\0\r\0b\0\r\0\n\0").as_deref(), Some("a\nb\n"));
        assert_eq!(plain(b"\xe9"), None);
    }

    #[test]
    fn what_cannot_be_read_is_named() {
        assert_eq!(decode(b"\xff\xfea"), Err(DAMAGED));
        assert_eq!(decode(b"\xff\xfe\x00\xd8"), Err(DAMAGED));
        assert_eq!(decode(b"\xff\xfe\x00\x00a\x00\x00\x00"), Err(UTF_32));
        assert_eq!(decode(b"\xe9\x00\xff"), Ok(Cow::Borrowed(&b"\xe9\x00\xff"[..])));
    }
}
