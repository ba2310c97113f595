//! JSON in replies, indented for a person. Only the space between tokens changes, so numbers and the order of keys
//! stay as the server has sent them.

use seawall_base::protocol::client::Value;

/// Indentation grows with the square of the depth, so deeper levels get no more of it.
const INDENTS_MAX: usize = 32;
const PUNCTUATION: [char; 6] = ['{', '}', '[', ']', ',', ':'];

/// The reply with each string that is a JSON object or array as a text, which is shown without quotes.
pub fn readable(reply: &Value) -> Value {
    let all = |values: &[Value]| values.iter().map(readable).collect();
    match reply {
        Value::Bulk(bytes) => match indented(bytes) {
            Some(text) => Value::Verbatim { format: *b"txt", text: text.into() },
            None => reply.clone(),
        },
        Value::Array(values) => Value::Array(all(values)),
        Value::Set(values) => Value::Set(all(values)),
        Value::Push(values) => Value::Push(all(values)),
        Value::Map(pairs) => Value::Map(pairs.iter().map(|(key, it)| (key.clone(), readable(it))).collect()),
        _ => reply.clone(),
    }
}

fn indented(bytes: &[u8]) -> Option<String> {
    let json = str::from_utf8(bytes).ok().filter(|it| it.starts_with(['{', '[']))?;
    serde_json::from_str::<serde::de::IgnoredAny>(json).ok()?;
    let (mut layout, mut rest) = (Layout::default(), tokens(json));
    while let Some(token) = rest.next() {
        layout.add(token, rest.clone());
    }
    Some(layout.text)
}

/// The text must be valid JSON.
fn tokens(mut json: &str) -> impl Iterator<Item = &str> + Clone {
    std::iter::from_fn(move || {
        let (token, rest) = json.split_at(token_length(json)?);
        json = rest.trim_ascii_start();
        Some(token.trim_ascii_end())
    })
}

fn token_length(json: &str) -> Option<usize> {
    let Some(string) = json.strip_prefix('"') else { return json.find(PUNCTUATION).map(|at| at.max(1)) };
    let mut is_escaped = false;
    let is_end = |byte| {
        let was_escaped = is_escaped;
        is_escaped = !was_escaped && byte == b'\\';
        !was_escaped && byte == b'"'
    };
    string.bytes().position(is_end).map(|at| at + 2)
}

#[derive(Default)]
struct Layout {
    text: String,
    depth: usize,
    /// Within an empty object or an array of scalars, such as a vector. These stay in one line.
    is_inline: bool,
}

impl Layout {
    fn add<'a>(&mut self, token: &str, mut rest: impl Iterator<Item = &'a str>) {
        match token {
            "{" => self.open(token, rest.next() == Some("}")),
            "[" => self.open(token, rest.find(|it| ["{", "[", "]"].contains(it)) == Some("]")),
            "}" | "]" => self.close(token),
            "," if !self.is_inline => {
                self.text.push(',');
                self.break_line();
            }
            "," | ":" => self.text.extend([token, " "]),
            _ => token.chars().for_each(|letter| self.add_letter(letter)),
        }
    }

    fn open(&mut self, bracket: &str, is_inline: bool) {
        self.text.push_str(bracket);
        (self.depth, self.is_inline) = (self.depth + 1, is_inline);
        self.break_line();
    }

    fn close(&mut self, bracket: &str) {
        self.depth -= 1;
        self.break_line();
        self.text.push_str(bracket);
        self.is_inline = false;
    }

    fn break_line(&mut self) {
        if !self.is_inline {
            self.text.extend(["\n", &"  ".repeat(self.depth.min(INDENTS_MAX))]);
        }
    }

    /// JSON allows DEL, the C1 controls and changes of direction in a string, and a terminal would obey them.
    fn add_letter(&mut self, letter: char) {
        if letter.is_ascii_graphic() || letter.escape_debug().len() == 1 {
            return self.text.push(letter);
        }
        self.text.extend(letter.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_strings_and_the_order_of_keys_stay() {
        let json = br#"{"z":1.10 ,"a":[1e999,-0,"]\\"],"z":[{ },[],"\",{"]} "#;
        let expected = r#"{
  "z": 1.10,
  "a": [1e999, -0, "]\\"],
  "z": [
    {},
    [],
    "\",{"
  ]
}"#;
        assert_eq!(indented(json).unwrap(), expected);
    }

    #[test]
    fn control_characters_are_escaped() {
        let json = "[\"\\u001b \u{7f}\u{9b}\u{202e}é\"]";
        assert_eq!(indented(json.as_bytes()).unwrap(), "[\"\\u001b \\u007f\\u009b\\u202eé\"]");
    }

    #[test]
    fn other_strings_are_left_alone() {
        for text in [&b""[..], b"1", b"\"a\"", b"{tag}", b"[1]]", b"[1,", b"[\"\x1b\"]", b"[\"\xff\"]"] {
            assert_eq!(indented(text), None);
        }
    }

    #[test]
    fn deep_nesting_takes_linear_space() {
        let json = "[".repeat(10_000) + &"]".repeat(10_000);
        assert!(indented(json.as_bytes()).unwrap().len() < 70 * json.len());
    }
}
