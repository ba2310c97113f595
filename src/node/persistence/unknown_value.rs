//! The error of a load that has met a sound value of a type that this server lacks.

use std::{fmt, io};

use seawall_data::persistence::rdb::Broken;

#[derive(Clone, Debug)]
pub(crate) struct UnknownValue {
    pub db: u64,
    pub key: Vec<u8>,
    text: String,
}

impl UnknownValue {
    /// The cause of an error, if it is such a value.
    pub fn of(error: &io::Error) -> Option<&UnknownValue> {
        error.get_ref()?.downcast_ref()
    }
}

impl fmt::Display for UnknownValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::error::Error for UnknownValue {}

/// The error for RDB data that cannot be read. `db` is the database of their last keys.
pub(crate) fn load_error(broken: Broken, db: u64) -> io::Error {
    let text = broken.to_string();
    match broken.key_of_unknown_type() {
        Some(key) => io::Error::new(io::ErrorKind::InvalidData, UnknownValue { db, key: key.to_vec(), text }),
        None => io::Error::new(io::ErrorKind::InvalidData, text),
    }
}
