//! Paths that all servers read alike, for replication.

use crate::node::Step;

/// Redis drops the leading spaces of a quoted name, and has no escapes for control characters. Its older versions
/// misread the other escapes too.
pub(crate) fn is_portable_name(name: &[u8]) -> bool {
    !name.starts_with(b" ")
        && name.iter().all(|byte| *byte >= b' ' && *byte != b'\\')
        && !(name.contains(&b'"') && name.contains(&b'\''))
}

/// The JSONPath of a location, such as `$["a"][0]`, that means the same in all dialects.
///
/// Some names cannot be written so. The path ends before the first of them, and the number is how many steps it covers.
pub fn portable_path(steps: &[Step<'_>]) -> (Vec<u8>, usize) {
    let mut path = b"$".to_vec();
    for (covered, step) in steps.iter().enumerate() {
        match step {
            Step::Index(index) => push_index(&mut path, *index),
            Step::Name(name) if is_portable_name(name) => push_name(&mut path, name),
            Step::Name(_) => return (path, covered),
        }
    }
    (path, steps.len())
}

fn push_index(path: &mut Vec<u8>, index: usize) {
    path.push(b'[');
    path.extend_from_slice(itoa::Buffer::new().format(index).as_bytes());
    path.push(b']');
}

fn push_name(path: &mut Vec<u8>, name: &[u8]) {
    let quote = if name.contains(&b'"') { b'\'' } else { b'"' };
    path.extend([b'[', quote]);
    path.extend_from_slice(name);
    path.extend([quote, b']']);
}
