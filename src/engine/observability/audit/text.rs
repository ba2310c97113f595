//! The fields of a record, in JSON. Each function appends to a record that has begun.

use seawall_base::time::UnixTime;

use super::events::{Context, Event};
use crate::clients::session::Session;

const TEXT_BYTES_MAX: usize = 1024;

/// For each byte, whether it may stand in a string as it is.
static IS_PLAIN: [bool; 256] = {
    let (mut table, mut byte) = ([false; 256], b' ');
    while byte < 0x7f {
        table[byte as usize] = byte != b'"' && byte != b'\\';
        byte += 1;
    }
    table
};

/// Appends the inside of a string.
#[inline(always)]
pub(super) fn escape(out: &mut Vec<u8>, text: &[u8]) {
    let is_plain = |is_plain, byte: &u8| is_plain & IS_PLAIN[usize::from(*byte)];
    match text.len() <= TEXT_BYTES_MAX && text.iter().fold(true, is_plain) {
        true => out.extend_from_slice(text),
        false => escape_slowly(out, text),
    }
}

/// JSON has no bytes, so one that is not UTF-8 becomes `\xNN`. A text that then has `\x` gets its own backslashes doubled.
/// So different texts never look alike, and ordinary ones stay as they are.
#[cold]
fn escape_slowly(out: &mut Vec<u8>, whole: &[u8]) {
    let text = shortened(whole);
    let has_codes = str::from_utf8(text).map_or(true, |text| text.contains("\\x"));
    for chunk in text.utf8_chunks() {
        escape_letters(out, chunk.valid(), has_codes);
        chunk.invalid().iter().for_each(|byte| out.extend(format!("\\\\x{byte:02x}").bytes()));
    }
    if text.len() < whole.len() {
        out.extend(format!("... ({} more bytes)", whole.len() - text.len()).bytes());
    }
}

/// It does not cut within a character, which has at most three bytes after its first.
fn shortened(text: &[u8]) -> &[u8] {
    let is_boundary = |at: &usize| text.get(*at).is_none_or(|byte| byte & 0xc0 != 0x80);
    let end = (TEXT_BYTES_MAX - 3..=TEXT_BYTES_MAX).rfind(is_boundary).unwrap_or(TEXT_BYTES_MAX);
    &text[..text.len().min(end)]
}

/// It escapes more than JSON demands, because some readers also end a line at U+0085, U+2028 and U+2029.
fn escape_letters(out: &mut Vec<u8>, text: &str, doubles_backslashes: bool) {
    for letter in text.chars() {
        match letter {
            '\\' if doubles_backslashes => out.extend([b'\\'; 4]),
            '"' | '\\' => out.extend([b'\\', letter as u8]),
            _ if letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}') => {
                let digit = |shift: u32| b"0123456789abcdef"[(letter as usize >> shift) & 15];
                out.extend([b'\\', b'u', digit(12), digit(8), digit(4), digit(0)]);
            }
            _ => out.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
}

#[inline(always)]
fn name(out: &mut Vec<u8>, name: &str) {
    out.extend_from_slice(b",\"");
    out.extend_from_slice(name.as_bytes());
    out.extend_from_slice(b"\":");
}

fn string(out: &mut Vec<u8>, text: &[u8]) {
    out.push(b'"');
    escape(out, text);
    out.push(b'"');
}

#[inline]
pub(super) fn field(out: &mut Vec<u8>, field: &str, text: impl AsRef<[u8]>) {
    name(out, field);
    string(out, text.as_ref());
}

#[inline]
pub(super) fn number(out: &mut Vec<u8>, field: &str, number: u64) {
    name(out, field);
    out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}

pub(super) fn time(out: &mut Vec<u8>, name: &str, time: UnixTime) {
    let utc = chrono::DateTime::from_timestamp_micros(time.0).unwrap_or_default();
    field(out, name, utc.to_rfc3339_opts(chrono::SecondsFormat::Millis, true));
}

/// An array of the first texts. If there are more than `most`, the field `more_FIELD` counts the others.
pub(super) fn list<'a>(
    out: &mut Vec<u8>,
    field: &str,
    mut texts: impl Iterator<Item = &'a [u8]>,
    most: usize,
) {
    name(out, field);
    out.push(b'[');
    for (at, text) in texts.by_ref().take(most).enumerate() {
        out.extend((at > 0).then_some(b','));
        string(out, text);
    }
    out.push(b']');
    if let more @ 1.. = texts.count() {
        number(out, &format!("more_{field}"), more as u64);
    }
}

/// Who has done what, and where.
pub(super) struct Subject<'a> {
    pub event: Event,
    pub user: &'a [u8],
    pub address: &'a str,
    pub session: &'a Session,
    pub context: Context,
    pub command: &'a str,
}

impl Subject<'_> {
    pub fn write(&self, out: &mut Vec<u8>) {
        field(out, "event", self.event.name());
        field(out, "user", self.user);
        field(out, "address", self.address);
        field(out, "client_name", &self.session.name);
        number(out, "db", self.session.db as u64);
        field(out, "context", self.context.name());
        field(out, "command", self.command);
    }
}

/// The beginning of the next line: its number, the time and the run ID. Mostly only a few of its digits change.
#[derive(Debug, Default)]
pub(super) struct Stamp {
    pub run_id: String,
    text: Vec<u8>,
    time: UnixTime,
    number_end: usize,
    millis_end: usize,
}

impl Stamp {
    /// `number` must be one more than at the last call.
    #[inline(always)]
    pub fn next(&mut self, number: u64, time: UnixTime) -> &[u8] {
        if !(self.increment() && (time == self.time || self.set_millis(time))) {
            self.rewrite(number, time);
        }
        &self.text
    }

    /// False if the number needs another digit.
    #[inline(always)]
    fn increment(&mut self) -> bool {
        for digit in self.text[..self.number_end].iter_mut().rev() {
            match *digit {
                b'0'..=b'8' => {
                    *digit += 1;
                    return true;
                }
                b'9' => *digit = b'0',
                _ => break,
            }
        }
        false
    }

    /// False if the time is in another second.
    fn set_millis(&mut self, time: UnixTime) -> bool {
        let digits = [100, 10, 1].map(|unit| b'0' + (time.millis().rem_euclid(1000) / unit % 10) as u8);
        self.text[self.millis_end - 3..self.millis_end].copy_from_slice(&digits);
        std::mem::replace(&mut self.time, time).seconds() == time.seconds()
    }

    #[cold]
    fn rewrite(&mut self, number: u64, time: UnixTime) {
        self.text = format!("{{\"seq\":{number}").into_bytes();
        (self.number_end, self.time) = (self.text.len(), time);
        self::time(&mut self.text, "time", time);
        self.millis_end = self.text.len() - "Z\"".len();
        field(&mut self.text, "run_id", &self.run_id);
    }
}
