//! Keeps passwords out of reports. They are learnt from the commands that carry them, and then masked wherever they stand.
//!
//! To *redact* a command is to keep only its name. To *mask* a text is to replace each known password in it by `***`.
//! Both are needed, since a program may also print a password, or store it in a value.

use std::collections::BTreeSet;
use std::fmt;

use seawall_base::protocol::client::Value;

use crate::history::Exchange;
use crate::request;
use crate::session::Words;

const MASK: &[u8] = b"***";
/// No further passwords are learnt beyond this number, since masking takes time for each. The commands that carry
/// further ones are still not shown.
const SECRETS_MAX: usize = 64;
/// A shorter password is masked only as a whole word, since it is a part of many harmless ones.
const PART_BYTES_MIN: usize = 6;
/// A shorter piece of a password is not masked by itself.
const PIECE_BYTES_MIN: usize = 3;
/// Neither the arguments nor the replies of these commands are kept.
const CONFIDENTIAL: [&str; 6] = ["acl", "auth", "config", "hello", "migrate", "sentinel"];

/// The passwords of a run.
#[derive(Clone, Default)]
pub struct Secrets(BTreeSet<Vec<u8>>);

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

/// Whether a command's arguments or its reply may have a password.
pub(super) fn is_confidential(words: &Words) -> bool {
    CONFIDENTIAL.iter().any(|name| words[0].eq_ignore_ascii_case(name.as_bytes()))
}

impl Secrets {
    /// Masks this password from now on.
    pub fn add(&mut self, password: &[u8]) {
        if !password.is_empty() && self.0.len() < SECRETS_MAX {
            self.0.insert(password.to_vec());
            // Each language escapes these bytes in its own way, so the pieces between them are masked too.
            let pieces = password.split(|byte| !(b' '..=b'~').contains(byte) || br#""'\"#.contains(byte));
            self.0.extend(
                pieces.filter(|it| it.len() >= PIECE_BYTES_MIN).take(SECRETS_MAX).map(<[u8]>::to_vec),
            );
        }
    }

    /// Learns the passwords of a command. Returns what may be kept of it.
    pub(super) fn redact(&mut self, words: &Words) -> Words {
        if !is_confidential(words) {
            return words.clone();
        }
        let behind = |name: &str, distance: usize| {
            words.get(words.iter().position(|word| word.eq_ignore_ascii_case(name.as_bytes()))? + distance)
        };
        let passwords = match request::name(words) {
            "auth" => vec![words[1..].last()],
            "hello" => vec![behind("auth", 2)],
            "migrate" => vec![behind("auth", 1), behind("auth2", 2)],
            _ => ["requirepass", "masterauth", "primaryauth", "auth-pass"].map(|name| behind(name, 1)).into(),
        };
        // ACL SETUSER names a password as `>password`.
        let of_acl = words.iter().filter_map(|word| word.strip_prefix(b">"));
        for password in passwords.into_iter().flatten().map(Vec::as_slice).chain(of_acl) {
            self.add(password);
        }
        vec![words[0].clone(), MASK.to_vec()]
    }

    /// Replaces each known password in these bytes by `***`.
    pub(super) fn mask(&self, bytes: &[u8]) -> Vec<u8> {
        // In reverse order a password comes before those that are its beginning. Otherwise its end would stay visible.
        self.0.iter().rev().fold(bytes.to_vec(), |text, password| without(&text, password))
    }

    /// Masks the known passwords, and that of any URL.
    pub fn mask_text(&self, text: &str) -> String {
        let masked = String::from_utf8_lossy(&self.mask(text.as_bytes())).into_owned();
        let mut parts = masked.split("://");
        let first = parts.next().map(str::to_owned);
        let rest = parts.map(|part| without_login(part).unwrap_or_else(|| part.to_owned()));
        Vec::from_iter(first.into_iter().chain(rest)).join("://")
    }

    /// Masks the passwords in the arguments and the reply of an entry of a history.
    pub(super) fn mask_exchange(&self, mut exchange: Exchange) -> Exchange {
        if self.0.is_empty() {
            return exchange;
        }
        for word in exchange.commands.iter_mut().flat_map(|words| &mut words[1..]) {
            *word = self.mask(word);
        }
        if let Some((_, reply)) = &mut exchange.answer {
            self.mask_reply(reply);
        }
        exchange
    }

    /// Masks the passwords in all strings of a reply, also in nested ones.
    pub(super) fn mask_reply(&self, reply: &mut Value) {
        match reply {
            Value::Simple(text) | Value::Error(text) | Value::Bulk(text) | Value::Verbatim { text, .. } => {
                *text = self.mask(text);
            }
            Value::Array(all) | Value::Set(all) | Value::Push(all) => {
                all.iter_mut().for_each(|it| self.mask_reply(it))
            }
            Value::Map(pairs) => {
                pairs.iter_mut().flat_map(|(key, value)| [key, value]).for_each(|it| self.mask_reply(it))
            }
            _ => {}
        }
    }
}

/// Replaces one password in a text by `***`. A short one is replaced only where it is a whole word.
fn without(text: &[u8], password: &[u8]) -> Vec<u8> {
    let is_letter = |place: usize| {
        text.get(place).is_some_and(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte))
    };
    let is_meant = |at: &usize| {
        password.len() >= PART_BYTES_MIN || !is_letter(at.wrapping_sub(1)) && !is_letter(at + password.len())
    };
    let (mut out, mut from) = (Vec::new(), 0);
    for at in memchr::memmem::find_iter(text, password).filter(is_meant) {
        out.extend([&text[from..at], MASK].concat());
        from = at + password.len();
    }
    [&out, &text[from..]].concat()
}

/// Masks the password in the part of a URL behind `://`, as in `user:***@host`. `None` if it has no password.
fn without_login(rest: &str) -> Option<String> {
    let authority = rest.split(|letter: char| letter == '/' || letter.is_whitespace()).next()?;
    let end = authority.rfind('@')?;
    Some(format!("{}:***{}", authority[..end].split_once(':')?.0, &rest[end..]))
}
