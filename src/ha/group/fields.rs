//! Text of the form `name=value name=value`. Hellos, notes, headers and group.state use it, so that a later version
//! can add fields.

use std::str::FromStr;

/// A text of fields. No value contains white space.
#[derive(Debug)]
pub(super) struct Fields<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Fields<'a> {
    /// The fields that follow the word `kind`.
    pub fn after(kind: &str, text: &'a [u8]) -> Option<Fields<'a>> {
        let text = str::from_utf8(text).ok()?.strip_prefix(kind)?.strip_prefix(' ')?;
        Some(Fields(text.split_ascii_whitespace().filter_map(|field| field.split_once('=')).collect()))
    }

    pub fn text(&self, name: &str) -> Option<&'a str> {
        self.0.iter().find(|(other, _)| *other == name).map(|(_, value)| *value)
    }

    /// `None` if the field is missing or malformed.
    pub fn get<T: FromStr>(&self, name: &str) -> Option<T> {
        self.text(name)?.parse().ok()
    }
}

/// ` name=value`, or nothing without a value.
pub(super) fn optional(name: &str, value: Option<impl std::fmt::Display>) -> String {
    value.map(|value| format!(" {name}={value}")).unwrap_or_default()
}

/// The items with commas between them.
pub(super) fn joined<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(",")
}

/// Reads what [`joined`] has written.
pub(super) fn split<T: FromStr, C: FromIterator<T>>(text: &str) -> Result<C, T::Err> {
    text.split(',').filter(|item| !item.is_empty()).map(str::parse).collect()
}
