//! Takes DER apart and puts it together, for what `x509-cert` and ring refuse and OpenSSL reads.

use x509_cert::der::{AnyRef, Decode, Encode, Reader, Result, SliceReader, Tag};

pub(super) const INTEGER: u8 = 0x02;
pub(super) const OCTET_STRING: u8 = 0x04;
pub(super) const SEQUENCE: u8 = 0x30;
/// The encoding of the boolean `true`.
pub(super) const TRUE: &[u8] = &[1, 1, 0xff];

/// An element without its tag and length.
pub(super) fn content(element: &[u8]) -> Result<&[u8]> {
    Ok(AnyRef::from_der(element)?.value())
}

/// The elements that follow each other in these bytes, each with its tag and length.
pub(super) fn elements(bytes: &[u8]) -> Result<Vec<&[u8]>> {
    let (mut reader, mut all) = (SliceReader::new(bytes)?, Vec::new());
    while !reader.is_finished() {
        all.push(reader.tlv_bytes()?);
    }
    Ok(all)
}

/// The elements within a sequence, or within an explicit tag.
pub(super) fn children(element: &[u8]) -> Result<Vec<&[u8]>> {
    elements(content(element)?)
}

pub(super) fn encode(tag: u8, content: &[u8]) -> Result<Vec<u8>> {
    AnyRef::new(Tag::from_der(&[tag])?, content)?.to_der()
}
