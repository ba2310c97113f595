//! Prometheus's text format.

use std::fmt::Write;

use crate::observability::figures::Value;

/// Names and values of labels.
pub(super) type Labels<'a> = [(&'a str, &'a str)];

/// A page of metrics. All samples of a metric must follow one another.
#[derive(Default)]
pub(super) struct Page {
    pub text: String,
    /// The metric whose samples are being written.
    name: String,
    /// Its description, until its first sample. A metric without samples is left out.
    head: String,
}

impl Page {
    /// Begins a metric. Its name and its description are given in parts.
    pub fn metric(&mut self, name: [&str; 2], kind: &str, help: &[&str]) -> &mut Page {
        self.name.clear();
        self.name.extend(name);
        self.head.clear();
        self.head.extend(["# HELP ", &self.name, " "].iter().chain(help).copied());
        self.head.extend(["\n# TYPE ", &self.name, " ", kind, "\n"]);
        self
    }

    /// Adds a sample, unless its value is absent or no number.
    pub fn sample<'a>(&mut self, labels: &Labels<'_>, value: impl Into<Value<'a>>) {
        self.sample_of("", labels, value);
    }

    /// Adds a sample whose name has a suffix, as the parts of a summary do.
    pub fn sample_of<'a>(&mut self, suffix: &str, labels: &Labels<'_>, value: impl Into<Value<'a>>) {
        match value.into() {
            Value::Whole(number) => self.begin(suffix, labels).push_str(itoa::Buffer::new().format(number)),
            // Writing to a string cannot fail.
            Value::Decimal(number, _) | Value::Percent(number) => {
                _ = write!(self.begin(suffix, labels), "{number}")
            }
            _ => return,
        }
        self.text.push('\n');
    }

    fn begin(&mut self, suffix: &str, labels: &Labels<'_>) -> &mut String {
        self.text.extend([&self.head, &self.name, suffix]);
        self.head.clear();
        for (at, (name, value)) in labels.iter().enumerate() {
            self.text.extend([if at == 0 { "{" } else { "," }, name, "=\""]);
            escape(&mut self.text, value);
            self.text.push('"');
        }
        self.text.push_str(if labels.is_empty() { " " } else { "} " });
        &mut self.text
    }
}

fn escape(text: &mut String, value: &str) {
    for letter in value.chars() {
        match letter {
            '\\' | '"' => text.extend(['\\', letter]),
            '\n' => text.push_str("\\n"),
            // Two values must not become the same.
            letter if letter.is_control() => _ = write!(text, "\\\\x{:02x}", u32::from(letter)),
            letter => text.push(letter),
        }
    }
}
