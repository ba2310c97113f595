//! Commands within a snapshot.
//!
//! Valkey 9.2 can make the snapshot of a full resync without a fork. A write to a key that the snapshot has already passed is
//! then put into it as a command, in RESP. Such a snapshot is right only if the commands are run in their place.

use seawall_base::protocol::request::OwnedRequest;
use seawall_base::text::number::parse_i64;

use crate::dump::Reader;

/// A loader that was [asked to](super::Loader::with_commands) returns each command as an AUX field of this name.
pub const COMMAND: &[u8] = b"inline-command";
/// A length has at most this many digits.
const DIGITS_MAX: usize = 18;

/// The command in the value of such a field.
pub fn command_of(value: &[u8]) -> Option<OwnedRequest> {
    let mut request = OwnedRequest::with_capacity(4, value.len());
    read(&mut Reader::new(value), |word| request.push(word)).map(|_| request)
}

/// Reads a command, and returns its bytes.
pub(super) fn read<'a>(from: &mut Reader<'a>, mut each_word: impl FnMut(&[u8])) -> Option<&'a [u8]> {
    let start = from.rest();
    for _ in 0..length(from, b'*').filter(|count| *count > 0)? {
        let length = length(from, b'$')?;
        each_word(from.raw(length)?);
        from.array().filter(|end| end == b"\r\n")?;
    }
    Some(&start[..start.len() - from.rest().len()])
}

/// Reads a line such as `$5`.
fn length(from: &mut Reader<'_>, kind: u8) -> Option<usize> {
    from.byte().filter(|found| *found == kind)?;
    let count = from.rest().iter().take(DIGITS_MAX).take_while(|byte| byte.is_ascii_digit()).count();
    let digits = from.raw(count + 2)?.strip_suffix(b"\r\n")?;
    usize::try_from(parse_i64(digits)?).ok()
}
