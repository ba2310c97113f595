//! Why a request is refused.

/// The whole text of an error reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error(pub String);

impl<T: Into<String>> From<T> for Error {
    fn from(text: T) -> Error {
        Error(text.into())
    }
}

/// A user's bytes within an error: short, and on one line.
pub fn shown(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(128)]);
    text.chars().map(|it| if it.is_control() { ' ' } else { it }).collect()
}
