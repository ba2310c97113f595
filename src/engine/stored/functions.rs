//! What saves and loads do with the function libraries as a whole.

use super::keys::checksum_of;
use crate::{Engine, Existing, Failure, Libraries};

/// The source texts, which are all that is stored of a library.
pub(super) fn texts(libraries: &Libraries) -> Vec<Vec<u8>> {
    libraries.iter().map(|(_, library)| library.text.to_vec()).collect()
}

/// Compiles the libraries of a file. It stops at the first that fails.
pub(super) fn adopt(engine: &mut Engine, texts: &[Vec<u8>]) -> Result<(), Failure> {
    for text in texts {
        engine.load_library(text, Existing::Stays)?;
    }
    Ok(())
}

pub(super) fn checksum(libraries: &Libraries) -> u64 {
    libraries.iter().map(|(_, library)| checksum_of(&library.text)).fold(0, u64::wrapping_add)
}
