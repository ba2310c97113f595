//! From the value of a TAG field to its tags.

use super::case::lower_case;
use crate::schema::{Field, Tag};

/// Visits the tags of a value, repeated ones too. A value that is not split is not trimmed either.
pub fn each_tag(field: &Field, options: &Tag, value: &[u8], visit: &mut impl FnMut(&[u8])) {
    let mut found = |tag: &[u8]| match tag {
        [] if !field.flags.index_empty => {}
        _ if options.case_sensitive => visit(tag),
        _ => visit(&lower_case(tag)),
    };
    match options.separator {
        Some(separator) => value.split(|byte| *byte == separator).for_each(|tag| found(tag.trim_ascii())),
        None => found(value),
    }
}
