//! Injected bugs in what is written to configuration files.

pub(super) fn without_replicas(_: &str, bytes: &[u8]) -> Vec<u8> {
    without_lines(bytes, b"sentinel known-replica ")
}

pub(super) fn without_primary(_: &str, bytes: &[u8]) -> Vec<u8> {
    without_lines(bytes, b"replicaof ")
}

pub(super) fn misspell_vote(_: &str, bytes: &[u8]) -> Vec<u8> {
    let mut forged = bytes.to_vec();
    if let Some(at) = memchr::memmem::find(bytes, b" lastVoteEpoch ") {
        forged[at + 1] = b'p';
    }
    forged
}

/// Turns the lines that begin like this into comments, so that the length stays the same.
fn without_lines(bytes: &[u8], start: &[u8]) -> Vec<u8> {
    let forge =
        |line: &[u8]| if line.starts_with(start) { [b"#", &line[1..]].concat() } else { line.to_vec() };
    bytes.split_inclusive(|byte| *byte == b'\n').flat_map(forge).collect()
}
