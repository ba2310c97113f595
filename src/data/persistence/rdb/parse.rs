//! Parses the bytes of an RDB file into parts.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::parts::{Part, Used};
use super::{BLESSED, COMMAND, HEADER_BYTES, code};
use super::{command, metadata};
use crate::dump::module::{LETTERS, ModuleAux, ModuleId};
use crate::dump::{
    self, Begun, Building, Fault, Form, Format, Limits, Loaded, Numbering, Reader, Templates, VERSION_8_10,
    VERSION_VALKEY_9, Version,
};
use crate::types::{BlockRules, Object};

/// The first version with a checksum at the end.
const CHECKSUM_SINCE: Version = 5;
/// Values of modules, in the encoding of release candidates of Redis 4.0.
const FORM_MODULE_OLD: u8 = 6;
/// Hashes with expiring fields, in encodings of release candidates of Redis 7.4. Valkey uses the first number
/// for another encoding.
const FORM_HASH_OLD: [u8; 2] = [22, 23];
/// Types of values are numbered upwards from 0, and opcodes downwards from 255.
const FORM_MAX: u8 = 127;
/// Each error about a type that this server lacks has one of these texts.
pub(super) const UNKNOWN_TYPE: &str = "unknown opcode or value type";
pub(super) const UNSUPPORTED: &str = "which is not supported";
const COMMAND_REFUSED: &str = "a command between the keys, as Valkey writes it in a forkless full resync";

/// Parses parts. Between calls it keeps what it has read of an incomplete value.
pub(super) struct Parser {
    limits: Limits,
    /// Version of the file; 0 until the header is read.
    version: Version,
    numbering: Numbering,
    /// Whether the field [`BLESSED`] has been returned for the entry at which the reader stands.
    has_told_blessing: bool,
    current: Option<Current>,
    templates: Templates,
    /// The names of the modules whose auxiliary data was skipped.
    pub skipped_modules: BTreeSet<String>,
    /// The modules whose auxiliary data is not skipped.
    pub kept_modules: Vec<&'static str>,
    /// Whether the caller runs the commands between the keys.
    pub returns_commands: bool,
    pub empty_keys: u64,
    /// Keys with a wrong number that could be corrected from their data, and the name of that number.
    pub corrected: Vec<(Vec<u8>, &'static str)>,
}

/// An entry whose value is not complete yet.
#[derive(Debug)]
struct Current {
    key: Vec<u8>,
    format: Format,
    building: Building,
    about: About,
}

/// What precedes the key and value of an entry.
#[derive(Clone, Copy, Debug)]
struct About {
    expiry_ms: Option<i64>,
    used: Used,
    is_blessed: bool,
    /// Metadata of a module that must not be ignored.
    metadata: Option<metadata::Class>,
}

/// A successful read.
pub(super) enum Got<'a> {
    Part(Part<'a>),
    /// The end of the file, with the checksum if the version has one.
    End(Option<u64>),
}

/// Why a read gave nothing.
pub(super) enum Stop {
    /// At least this number of further bytes is needed.
    Missing(u64),
    /// The file is damaged or not supported, `left` bytes before the end of the input.
    Broken { left: usize, key: Option<Vec<u8>>, what: String },
}

impl Stop {
    /// Converts the reader's fault. `what` names what could not be read.
    #[cold]
    fn of(from: &Reader<'_>, what: &str) -> Stop {
        match from.fault() {
            Fault::Missing(bytes) => Stop::Missing(bytes),
            Fault::Beyond(bytes) => Stop::at(
                from,
                format!(
                    "{what} is {bytes} bytes longer than the rest of the file: the file is truncated, or a \
                     length is wrong"
                ),
            ),
            Fault::Wrong | Fault::Empty => Stop::at(from, format!("{what} is invalid")),
        }
    }

    #[cold]
    fn at(from: &Reader<'_>, what: String) -> Stop {
        Stop::Broken { left: from.rest().len(), key: None, what }
    }

    fn with_key(self, of: &[u8]) -> Stop {
        match self {
            Stop::Broken { left, what, .. } => Stop::Broken { left, key: Some(of.to_vec()), what },
            missing => missing,
        }
    }
}

/// Reads something. `what` names it in error messages.
#[inline]
fn need<'a, T>(
    from: &mut Reader<'a>,
    what: &str,
    read: impl FnOnce(&mut Reader<'a>) -> Option<T>,
) -> Result<T, Stop> {
    read(from).ok_or_else(|| Stop::of(from, what))
}

impl Parser {
    pub(super) fn new(limits: Limits) -> Parser {
        Parser {
            limits,
            version: 0,
            numbering: Numbering::Redis,
            has_told_blessing: false,
            current: None,
            templates: Templates::default(),
            skipped_modules: BTreeSet::new(),
            kept_modules: Vec::new(),
            returns_commands: false,
            empty_keys: 0,
            corrected: Vec::new(),
        }
    }

    pub(super) fn version(&self) -> Option<Version> {
        Some(self.version).filter(|version| *version > 0)
    }

    pub(super) fn forget_nodes(&mut self) {
        self.current.iter_mut().for_each(|it| it.building.forget_nodes(&self.limits));
    }

    pub(super) fn follow_block_rules(&mut self, rules: &BlockRules) -> usize {
        self.current.as_mut().map_or(0, |it| it.building.follow_block_rules(rules))
    }

    /// Reads the next part. If bytes are missing, the reader stays where the next call must continue.
    pub(super) fn read<'a>(&mut self, from: &mut Reader<'a>) -> Result<Got<'a>, Stop> {
        loop {
            if self.version == 0 {
                (self.version, self.numbering) = header(from)?;
            }
            if let Some(part) = self.go_on(from)? {
                return Ok(Got::Part(part));
            }
            let mut ahead = *from;
            let got = self.part(&mut ahead);
            if got.is_ok() || self.current.is_some() {
                *from = ahead;
            }
            if let Some(got) = got? {
                return Ok(got);
            }
        }
    }

    /// Reads a part. Returns `None` for one that is skipped.
    fn part<'a>(&mut self, from: &mut Reader<'a>) -> Result<Option<Got<'a>>, Stop> {
        let start = *from;
        let code = need(from, "an opcode", Reader::byte)?;
        self.check_version(code, from)?;
        let part = match code {
            code::AUX => {
                let name = need(from, "the name of an AUX field", Reader::text)?;
                Part::Aux { name, value: need(from, "the value of an AUX field", Reader::text)? }
            }
            code::DATABASE => Part::Database(need(from, "the number of a database", Reader::length)?),
            code::SIZES => {
                let mut number = || need(from, "a number of keys", Reader::length);
                Part::Sizes { keys: number()?, volatile: number()? }
            }
            code::LIBRARY => Part::Library(need(from, "a function library", Reader::text)?),
            code::END => return self.end(from).map(Some),
            code::SLOT_INFO => {
                for _ in 0..3 {
                    need(from, "the size of a hash slot", Reader::length)?;
                }
                return Ok(None);
            }
            code::KEY_METADATA if self.numbering.has_valkey() => {
                need(from, "an import of hash slots", slot_import)?
            }
            code::HASH_TEMPLATE if self.numbering.has_valkey() => self.command(from)?,
            code::HASH_TEMPLATE if self.version >= VERSION_8_10 => {
                return need(from, "a hash template", |from| self.templates.define(from)).map(|()| None);
            }
            code::MODULE => return Ok(self.module_aux(from)?.map(Got::Part)),
            code::LIBRARY_OLD => {
                let what = "a function library in the format of a Redis 7.0 release candidate";
                return Err(Stop::at(from, format!("{what}, {UNSUPPORTED}")));
            }
            _ => return Ok(self.entry(code, start, from)?.map(Got::Part)),
        };
        Ok(Some(Got::Part(part)))
    }

    fn command<'a>(&self, from: &mut Reader<'a>) -> Result<Part<'a>, Stop> {
        if !self.returns_commands {
            return Err(Stop::at(from, COMMAND_REFUSED.into()));
        }
        let text = need(from, "a command between the keys", |from| command::read(from, |_| ()))?;
        Ok(Part::Aux { name: Cow::Borrowed(COMMAND), value: Cow::Borrowed(text) })
    }

    /// Reads or skips data of a module that belongs to no key. Modules write it even if they were never used.
    fn module_aux<'a>(&mut self, from: &mut Reader<'a>) -> Result<Option<Part<'a>>, Stop> {
        let start = from.rest();
        let name = ModuleId(need(from, "the name of a module", Reader::length)?).name();
        need(from, "auxiliary data of a module", metadata::skip)?;
        if !self.kept_modules.contains(&name.as_str()) {
            self.skipped_modules.insert(name);
            return Ok(None);
        }
        let value = Cow::Borrowed(&start[..start.len() - from.rest().len()]);
        Ok(Some(Part::Aux { name: Cow::Borrowed(ModuleAux::NAME), value }))
    }

    /// Checks that a file of this version can contain such a part. It also detects some damage in files
    /// without a checksum.
    fn check_version(&self, code: u8, from: &Reader<'_>) -> Result<(), Stop> {
        let since = match code {
            code::AUX | code::SIZES => 7,
            code::IDLE | code::FREQUENCY | code::MODULE => 9,
            code::LIBRARY => 10,
            code::SLOT_INFO => 11,
            code::KEY_METADATA => 12,
            _ => 1,
        };
        if self.version < since {
            let what = format!("opcode {code} is not valid in RDB version {}", self.version);
            return Err(Stop::at(from, what));
        }
        Ok(())
    }

    fn end<'a>(&self, from: &mut Reader<'a>) -> Result<Got<'a>, Stop> {
        if self.version < CHECKSUM_SINCE {
            return Ok(Got::End(None));
        }
        let checksum = need(from, "the checksum", Reader::array)?;
        Ok(Got::End(Some(u64::from_le_bytes(checksum))))
    }

    /// Reads a key with its value, and what precedes them from `start` on. Returns `None` if the value has no elements.
    fn entry<'a>(
        &mut self,
        code: u8,
        start: Reader<'a>,
        from: &mut Reader<'a>,
    ) -> Result<Option<Part<'a>>, Stop> {
        let (about, code) = about(code, self.numbering, from)?;
        let format = self.format(code, from)?;
        let key = need(from, "a key", Reader::text)?;
        if let Some(class) = about.metadata {
            let class = String::from_utf8_lossy(&class);
            let what = format!("metadata of the module class {class}, {UNSUPPORTED}");
            return Err(Stop::at(from, what).with_key(&key));
        }
        if about.is_blessed && !self.has_told_blessing {
            (self.has_told_blessing, *from) = (true, start);
            return Ok(Some(Part::Aux { name: Cow::Borrowed(BLESSED), value: key }));
        }
        let read = self.value(format, (key, about), from);
        // Without its beginning, the value is read again from the start of its entry.
        self.has_told_blessing &= read.is_err() && self.current.is_none();
        read
    }

    #[inline]
    fn value<'a>(
        &mut self,
        format: Format,
        (key, about): (Cow<'a, [u8]>, About),
        from: &mut Reader<'a>,
    ) -> Result<Option<Part<'a>>, Stop> {
        let begun = self.begin(format, from);
        self.note_corrected(&key, from);
        match begun {
            Some(Begun::Whole(value)) => Ok(Some(about.entry(key, value))),
            Some(Begun::Partly(mut building)) => match self.build(&key, &mut building, from) {
                Some(object) => Ok(Some(about.entry(key, Loaded::Object(object)))),
                None => {
                    if let Fault::Missing(_) = from.fault() {
                        self.current = Some(Current { key: key.to_vec(), format, building, about });
                    }
                    self.failed(format, &key, from)
                }
            },
            None => self.failed(format, &key, from),
        }
    }

    #[inline]
    fn begin<'a>(&self, format: Format, from: &mut Reader<'a>) -> Option<Begun<'a>> {
        match format {
            Format::Form(form) if form.has_template() => {
                let hash = self.templates.hash(form, from, &self.limits)?;
                Some(Begun::Whole(Loaded::Object(Object::Hash(hash))))
            }
            _ => dump::begin_as(format, from, &self.limits),
        }
    }

    /// Reads more elements of the incomplete value.
    fn go_on<'a>(&mut self, from: &mut Reader<'a>) -> Result<Option<Part<'a>>, Stop> {
        let Some(mut current) = self.current.take() else { return Ok(None) };
        if let Some(object) = self.build(&current.key, &mut current.building, from) {
            return Ok(Some(current.about.entry(Cow::Owned(current.key), Loaded::Object(object))));
        }
        let failed = self.failed(current.format, &current.key, from);
        if let Err(Stop::Missing(_)) = failed {
            self.current = Some(current);
        }
        failed
    }

    #[inline]
    fn build(&mut self, key: &[u8], building: &mut Building, from: &mut Reader<'_>) -> Option<Object> {
        let object = building.go_on(from, &self.limits);
        self.note_corrected(key, from);
        object
    }

    #[inline]
    fn note_corrected(&mut self, key: &[u8], from: &mut Reader<'_>) {
        if let Some(what) = from.take_corrected() {
            self.corrected.push((key.to_vec(), what));
        }
    }

    #[cold]
    fn failed<'a>(
        &mut self,
        format: Format,
        key: &[u8],
        from: &mut Reader<'a>,
    ) -> Result<Option<Part<'a>>, Stop> {
        if from.fault() == Fault::Empty {
            self.empty_keys += 1;
            from.forget_fault();
            return Ok(None);
        }
        let name = if let Format::Form(form) = format { format!("{form:?}") } else { format!("{format:?}") };
        Err(Stop::of(from, &format!("a value ({name}, type {})", format.code())).with_key(key))
    }

    /// The format that a number means in this file.
    #[inline]
    fn format(&self, code: u8, from: &mut Reader<'_>) -> Result<Format, Stop> {
        match Format::of_code(code, self.numbering) {
            Some(format @ Format::Form(Form::Module)) => self.check_module(*from).map(|()| format),
            Some(format) if format.needs_loader() && self.limits.types.of_form(code).is_none() => {
                let name = match format {
                    Format::Bitmap => "bitmap",
                    Format::PathHash => "path hash",
                    _ => "array",
                };
                Err(refused_value(from, format!("a value of the type {name}, {UNSUPPORTED}")))
            }
            Some(format) => Ok(format),
            None => Err(self.unknown(code, from)),
        }
    }

    #[cold]
    fn unknown(&self, code: u8, from: &Reader<'_>) -> Stop {
        let what = match code {
            FORM_MODULE_OLD => {
                format!("a module value in the format of a Redis 4.0 release candidate, {UNSUPPORTED}")
            }
            _ if FORM_HASH_OLD.contains(&code) => {
                format!("a hash in the format of a Redis 7.4 release candidate, {UNSUPPORTED}")
            }
            _ => format!("{UNKNOWN_TYPE} {code} in RDB version {}", self.version),
        };
        if code <= FORM_MAX { refused_value(from, what) } else { Stop::at(from, what) }
    }

    /// Looks ahead at the type and the version of a module's value.
    fn check_module(&self, mut from: Reader<'_>) -> Result<(), Stop> {
        let key = need(&mut from, "a key", Reader::text)?;
        let id = ModuleId(need(&mut from, "the name of a module", Reader::length)?);
        let which = match self.limits.types.of_id(id) {
            Some(loader) if (loader.begin)(id.version()).is_some() => return Ok(()),
            Some(_) => {
                format!("{} in version {} of its encoding, {UNSUPPORTED}", id.name(), id.version())
            }
            None => format!("{}, {UNSUPPORTED} without a loadmodule line for it", id.name()),
        };
        Err(Stop::at(&from, format!("a value of the module type {which}")).with_key(&key))
    }
}

impl About {
    fn entry<'a>(self, key: Cow<'a, [u8]>, value: Loaded<'a>) -> Part<'a> {
        Part::Entry { key, value, expiry_ms: self.expiry_ms, used: self.used }
    }
}

/// Reads what precedes the key of an entry, given its first opcode. Also returns the number of the value's
/// encoding.
fn about(mut code: u8, numbering: Numbering, from: &mut Reader<'_>) -> Result<(About, u8), Stop> {
    let mut about = About { expiry_ms: None, used: Used::Unknown, is_blessed: false, metadata: None };
    loop {
        match code {
            code::EXPIRY_MS => about.expiry_ms = Some(need(from, "an expiry", Reader::millis)?),
            code::EXPIRY_SECONDS => {
                let seconds = i32::from_le_bytes(need(from, "an expiry", Reader::array)?);
                about.expiry_ms = Some(i64::from(seconds) * 1000);
            }
            code::IDLE => about.used = Used::IdleSeconds(need(from, "an idle time", Reader::length)?),
            code::FREQUENCY => about.used = Used::Frequency(need(from, "a frequency", Reader::byte)?),
            code::NO_EVICT if numbering.has_redis() => about.is_blessed = true,
            code::KEY_METADATA => {
                about.metadata = need(from, "metadata of a module", |from| metadata::read(from, LETTERS))?;
            }
            _ => break,
        }
        code = need(from, "an entry", Reader::byte)?;
    }
    // Like Redis, we treat -1 as no expiry.
    about.expiry_ms = about.expiry_ms.filter(|at_ms| *at_ms != -1);
    Ok((about, code))
}

/// Reads Valkey's record of hash slots that a node is importing: the name of the job, and ranges of slots. It
/// becomes the AUX field `slot-import` with a value such as `name:0-5 9-9`.
fn slot_import<'a>(from: &mut Reader<'_>) -> Option<Part<'a>> {
    const SLOTS: u64 = 16384;
    let name = from.text()?;
    let count = from.length().filter(|count| *count <= SLOTS)?;
    let range = |_| {
        let (first, last) = (from.length()?, from.length()?);
        (first <= last && last < SLOTS).then(|| format!("{first}-{last}"))
    };
    let ranges: Vec<String> = (0..count).map(range).collect::<Option<_>>()?;
    let value = [&name[..], b":", ranges.join(" ").as_bytes()].concat();
    Some(Part::Aux { name: Cow::Borrowed(b"slot-import"), value: Cow::Owned(value) })
}

/// Reads the magic and the version. A version that is newer than all known ones is accepted.
fn header(from: &mut Reader<'_>) -> Result<(Version, Numbering), Stop> {
    let start = *from;
    let header: [u8; HEADER_BYTES] = need(from, "the header", Reader::array)?;
    let (digits, is_valkey) = match &header {
        [b'R', b'E', b'D', b'I', b'S', digits @ ..] => (&digits[..], false),
        [b'V', b'A', b'L', b'K', b'E', b'Y', digits @ ..] => (&digits[..], true),
        [0x1f, 0x8b, ..] | [0xfd, b'7', b'z', ..] | [b'B', b'Z', b'h', ..] | [2, 0x21, 0x4c, 0x18, ..] => {
            let what = "this is not an RDB file, but one of gzip, xz, bzip2 or lz4 -l: decompress it first";
            return Err(Stop::at(&start, what.into()));
        }
        _ => {
            let what = "this is not an RDB file: it starts with neither REDIS nor VALKEY";
            return Err(Stop::at(&start, what.into()));
        }
    };
    let digit = |version: Version, digit: &u8| {
        digit.is_ascii_digit().then(|| version * 10 + Version::from(digit - b'0'))
    };
    match digits.iter().try_fold(0, digit) {
        Some(version @ VERSION_VALKEY_9..) if is_valkey => Ok((version, Numbering::of_version(version))),
        Some(version @ 1..) if !is_valkey => Ok((version, Numbering::Redis)),
        _ => {
            let version = String::from_utf8_lossy(digits);
            Err(Stop::at(&start, format!("can't handle RDB format version {}", version.escape_default())))
        }
    }
}

/// The error for a value of a type that Seawall lacks. It names the key, which follows the type, if there is
/// one: the type may also be a damaged byte.
fn refused_value(from: &Reader<'_>, what: String) -> Stop {
    let mut ahead = *from;
    match (ahead.text(), ahead.fault()) {
        (Some(key), _) => Stop::at(from, what).with_key(&key),
        (None, Fault::Missing(bytes)) => Stop::Missing(bytes),
        (None, _) => Stop::at(from, what),
    }
}
