//! Keeps rustls from reading the server name (SNI) that a client sends. Redis ignores the name. rustls
//! refuses one that is no strict host name, such as `localhost:6379`, and has no switch for that.
//!
//! [`NameHider`] gives the extension an unassigned number before rustls reads it. Both ends must hash the
//! same messages, so the cipher suites' hash puts the true number back, and so does the check of a client's
//! signature in TLS 1.2. If a step misses, the handshake fails.

use std::borrow::Cow;
use std::sync::LazyLock;

use rustls::crypto::hash::{Context, Hash, HashAlgorithm, Output};
use rustls::crypto::{CipherSuiteCommon, ring};
use rustls::{SupportedCipherSuite, Tls12CipherSuite, Tls13CipherSuite};

/// The low bytes of the extension's two numbers. The high ones are 0.
const SERVER_NAME: u8 = 0;
const HIDDEN: u8 = 0xff;
const CLIENT_HELLO: u8 = 1;
const HANDSHAKE_RECORD: u8 = 22;
const HEADER_BYTES: usize = 5;
/// A name that comes later in a ClientHello is left as it is.
const SEARCHED_BYTES_MAX: usize = 16 * 1024;

/// Hides the name in one ClientHello, wherever records and reads cut it.
#[derive(Default)]
pub struct NameHider {
    /// What has arrived of the current record's header.
    header: Vec<u8>,
    /// The bytes of that record that are still to come.
    left: usize,
    hello: Vec<u8>,
    is_done: bool,
}

impl NameHider {
    /// Changes the next bytes from the client.
    pub fn hide(&mut self, bytes: &mut [u8]) {
        if self.is_done {
            return;
        }
        let before = self.hello.len();
        let mut new: Vec<_> = bytes.iter_mut().filter(|byte| self.is_of_handshake(**byte)).collect();
        self.hello.extend(new.iter().map(|byte| **byte));
        let found = find_extension(&self.hello, SERVER_NAME);
        if let Some(byte) = found.and_then(|at| new.get_mut(at.checked_sub(before)?)) {
            **byte = HIDDEN;
        }
        self.is_done = found.is_some() || self.hello.len() > SEARCHED_BYTES_MAX;
    }

    /// Follows the records by one byte. Returns whether that belongs to a message of the handshake.
    fn is_of_handshake(&mut self, byte: u8) -> bool {
        if self.left > 0 {
            self.left -= 1;
            return self.header.first() == Some(&HANDSHAKE_RECORD);
        }
        if self.header.len() == HEADER_BYTES {
            self.header.clear();
        }
        self.header.push(byte);
        if let [_, _, _, high, low] = self.header[..] {
            self.left = u16::from_be_bytes([high, low]).into();
        }
        false
    }
}

/// Where the low byte of an extension's number stands in a ClientHello, which may be incomplete (RFC 8446,
/// 4.1.2). Other messages may follow it.
fn find_extension(messages: &[u8], number: u8) -> Option<usize> {
    let &[CLIENT_HELLO, high, middle, low, ..] = messages else { return None };
    let hello = messages.get(..4 + u32::from_be_bytes([0, high, middle, low]) as usize).unwrap_or(messages);
    let after_list = |at: usize, length_bytes: usize| {
        let length =
            hello.get(at..at + length_bytes)?.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte));
        Some(at + length_bytes + length)
    };
    // Type, length, version and random take 38 bytes. Session ID, cipher suites and compression methods
    // follow.
    let mut at = [1, 2, 1].into_iter().try_fold(38, after_list)? + 2;
    while *hello.get(at..at + 2)? != [0, number] {
        at = after_list(at + 2, 2)?;
    }
    Some(at + 1)
}

/// Messages of the handshake as the client has sent them. rustls always passes a ClientHello as the first.
pub(super) fn as_sent(message: &[u8]) -> Cow<'_, [u8]> {
    let mut sent = Cow::Borrowed(message);
    if let Some(at) = find_extension(message, HIDDEN) {
        sent.to_mut()[at] = SERVER_NAME;
    }
    sent
}

/// A hash function, or a hash under way, that sees messages as they were sent.
struct AsSent<T>(T);

impl Hash for AsSent<&'static dyn Hash> {
    fn start(&self) -> Box<dyn Context> {
        Box::new(AsSent(self.0.start()))
    }

    fn hash(&self, data: &[u8]) -> Output {
        self.0.hash(&as_sent(data))
    }

    fn output_len(&self) -> usize {
        self.0.output_len()
    }

    fn algorithm(&self) -> HashAlgorithm {
        self.0.algorithm()
    }
}

impl Context for AsSent<Box<dyn Context>> {
    fn fork_finish(&self) -> Output {
        self.0.fork_finish()
    }

    fn fork(&self) -> Box<dyn Context> {
        Box::new(AsSent(self.0.fork()))
    }

    fn finish(self: Box<Self>) -> Output {
        self.0.finish()
    }

    fn update(&mut self, data: &[u8]) {
        self.0.update(&as_sent(data));
    }
}

/// These cipher suites of ring, for connections with a [`NameHider`]. They also serve those without one.
pub(super) fn cipher_suites(chosen: &[SupportedCipherSuite]) -> Vec<SupportedCipherSuite> {
    // rustls wants them for the life of the process, so they are made once.
    static ALL: LazyLock<Vec<SupportedCipherSuite>> =
        LazyLock::new(|| ring::ALL_CIPHER_SUITES.iter().map(hashing_as_sent).collect());
    chosen.iter().filter_map(|one| ALL.iter().find(|it| it.suite() == one.suite())).copied().collect()
}

fn hashing_as_sent(suite: &SupportedCipherSuite) -> SupportedCipherSuite {
    let common = |of: &CipherSuiteCommon| CipherSuiteCommon {
        hash_provider: Box::leak(Box::new(AsSent(of.hash_provider))),
        ..*of
    };
    match *suite {
        SupportedCipherSuite::Tls12(it) => {
            SupportedCipherSuite::Tls12(Box::leak(Box::new(Tls12CipherSuite {
                common: common(&it.common),
                ..*it
            })))
        }
        SupportedCipherSuite::Tls13(it) => {
            SupportedCipherSuite::Tls13(Box::leak(Box::new(Tls13CipherSuite {
                common: common(&it.common),
                ..*it
            })))
        }
    }
}
