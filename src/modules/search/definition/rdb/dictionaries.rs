//! The dictionaries of FT.DICTADD. Each word has a score, which means nothing here.

use std::rc::Rc;

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;

use super::format::{load_list, load_name, save_list, save_name};
use crate::definition::saved::Dictionaries;

/// The module type of dictionaries. They stand after the keys; before them the type may stand without items.
pub const DICTIONARIES_TYPE: &str = "scdtype00";
/// The only version.
pub const DICTIONARIES_VERSION: u16 = 1;

/// Writes all dictionaries.
pub fn save_dictionaries(dictionaries: &Dictionaries, out: &mut Fields<'_>) {
    save_list(out, dictionaries.iter(), |out, (name, words)| {
        save_name(out, name);
        save_list(out, words.iter(), |out, word| {
            save_name(out, word);
            out.double(1.0);
        });
    });
}

/// Reads all dictionaries. `None` if the version is unknown, or the items are malformed.
pub fn load_dictionaries(version: u16, from: &mut Reader<'_>) -> Option<Dictionaries> {
    if version != DICTIONARIES_VERSION {
        return None;
    }
    let word = |from: &mut Reader<'_>| load_name(from).filter(|_| from.double().is_some());
    let mut all: Dictionaries =
        load_list(from, |from| Some((load_name(from)?, Rc::new(load_list(from, word)?))))?;
    all.retain(|_, words| !words.is_empty());
    Some(all)
}
