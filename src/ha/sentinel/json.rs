//! Decisions as JSON, for the subscribers of `+report`.

use std::io;

use serde::{Serialize, Serializer};
use serde_json::ser::{CharEscape, CompactFormatter, Formatter};

use super::report::Details;

/// Details as a JSON object on one line, in their order.
pub(super) fn json(details: &Details) -> String {
    let mut bytes = Vec::new();
    let mut serializer = serde_json::Serializer::with_formatter(&mut bytes, NumericEscapes);
    // Neither step can fail: all names are strings, and the bytes stay in memory.
    let written = Object(details).serialize(&mut serializer);
    written.ok().and_then(|()| String::from_utf8(bytes).ok()).unwrap_or_default()
}

/// Serializes a list of details as an array of objects.
pub(super) fn serialize_objects<S: Serializer>(list: &[Details], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(list.iter().map(Object))
}

/// Details as a map. By themselves they would be a list of pairs.
struct Object<'a>(&'a Details);

impl Serialize for Object<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, detail)| (name, detail)))
    }
}

/// Writes every control character as `\u00XX`, which is the form that subscribers get.
struct NumericEscapes;

impl Formatter for NumericEscapes {
    fn write_char_escape<W: ?Sized + io::Write>(
        &mut self,
        writer: &mut W,
        escape: CharEscape,
    ) -> io::Result<()> {
        let escape = match escape {
            CharEscape::Backspace => CharEscape::AsciiControl(0x08),
            CharEscape::Tab => CharEscape::AsciiControl(b'\t'),
            CharEscape::LineFeed => CharEscape::AsciiControl(b'\n'),
            CharEscape::FormFeed => CharEscape::AsciiControl(0x0c),
            CharEscape::CarriageReturn => CharEscape::AsciiControl(b'\r'),
            other => other,
        };
        CompactFormatter.write_char_escape(writer, escape)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sentinel::Detail;

    #[test]
    fn details_are_one_object_on_one_line_in_their_order() {
        let details = vec![
            ("text", "\"a\" \\ / ü \x08\t\n\x0c\r\x1f".into()),
            ("epoch", Detail::Number(u64::MAX)),
            ("sentinels", Detail::List(vec![vec![("primary", "up".into())], Vec::new()])),
        ];
        let expected = concat!(
            r#"{"text":"\"a\" \\ / ü \u0008\u0009\u000a\u000c\u000d\u001f","#,
            r#""epoch":18446744073709551615,"sentinels":[{"primary":"up"},{}]}"#
        );
        assert_eq!(json(&details), expected);
    }
}
