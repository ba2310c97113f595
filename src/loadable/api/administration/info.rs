//! A module adds sections to INFO.

use std::collections::BTreeSet;
use std::ffi::c_int;
use std::fmt::Display;
use std::mem::take;
use std::sync::Mutex;

use seawall_base::text::long_double::LongDouble;
use seawall_engine::Engine;

use crate::context::Context;
use crate::ffi::{CText, ERR, OK, Status, functions, locked};
use crate::module::Module;
use crate::scope::Scope;
use crate::text::Text;

functions! {
    RegisterInfoFunc => register,
    InfoAddSection => begin_section,
    InfoBeginDictField => begin_group,
    InfoEndDictField => end_group,
    InfoAddFieldString => add_string,
    InfoAddFieldCString => add_text,
    InfoAddFieldDouble => add_double,
    InfoAddFieldLongLong => add::<i64>,
    InfoAddFieldULongLong => add::<u64>,
}

type Writer = extern "C" fn(&mut Page, c_int);

static WRITERS: Mutex<Vec<(&Module, Writer)>> = Mutex::new(Vec::new());

struct Page<'a> {
    module: &'a str,
    /// The arguments of INFO, in lower case.
    words: &'a BTreeSet<Vec<u8>>,
    text: &'a mut String,
    is_in_section: bool,
    /// While fields share a line: those so far.
    group: Option<Vec<String>>,
}

extern "C" fn register(context: &Context, writer: Option<Writer>) -> Status {
    let mut writers = locked(&WRITERS);
    writers.retain(|(module, _)| Some(*module) != context.module);
    writers.extend(context.module.zip(writer));
    OK
}

/// The callbacks are taken away while they run, since they may read INFO themselves.
pub fn write(engine: &mut Engine, words: &BTreeSet<Vec<u8>>, text: &mut String) {
    let writers = take(&mut *locked(&WRITERS));
    for (module, writer) in writers.iter().filter(|(module, _)| module.has_started.get() == Some(&true)) {
        let mut page = Page { module: module.name(), words, text, is_in_section: false, group: None };
        if page.wants(page.module)
            || words.iter().any(|it| it.starts_with(page.module.to_ascii_lowercase().as_bytes()))
        {
            Scope::of(Some(module), false).enter(engine, || writer(&mut page, 0));
            end_group(&mut page);
        }
    }
    locked(&WRITERS).splice(..0, writers);
}

impl Page<'_> {
    fn wants(&self, section: &str) -> bool {
        ["everything", "modules", self.module, section]
            .iter()
            .any(|it| self.words.contains(it.to_ascii_lowercase().as_bytes()))
    }

    /// A line break within a value would let it pose as a field of the server.
    fn end_line(&mut self, rest: &str) {
        self.text.extend([&rest.replace(['\r', '\n'], " "), "\r\n"]);
    }
}

extern "C" fn begin_section(page: &mut Page, name: CText) -> Status {
    end_group(page);
    let name = if name.bytes().is_empty() {
        page.module.into()
    } else {
        format!("{}_{}", page.module, name.string())
    };
    page.is_in_section = page.wants(&name);
    if page.is_in_section {
        page.text.push_str(if page.text.is_empty() { "# " } else { "\r\n# " });
        page.end_line(&name);
    }
    page.is_in_section.into()
}

extern "C" fn begin_group(page: &mut Page, name: CText) -> Status {
    if page.is_in_section {
        end_group(page);
        page.text.extend([
            &format!("{}_{}", page.module, name.string()).replace(['#', ':', '\r', '\n'], "_"),
            ":",
        ]);
        page.group = Some(Vec::new());
    }
    page.is_in_section.into()
}

extern "C" fn end_group(page: &mut Page) -> Status {
    page.group.take().map(|fields| page.end_line(&fields.join(","))).into()
}

extern "C" fn add<T: Display>(page: &mut Page, name: CText, value: T) -> Status {
    match &mut page.group {
        _ if !page.is_in_section => return ERR,
        Some(fields) => fields.push(format!("{}={value}", name.string())),
        None => page.end_line(&format!("{}_{}:{value}", page.module, name.string())),
    }
    OK
}

extern "C" fn add_string(page: &mut Page, name: CText, value: &Text) -> Status {
    add(page, name, String::from_utf8_lossy(value.bytes()))
}

extern "C" fn add_text(page: &mut Page, name: CText, value: CText) -> Status {
    add(page, name, value.string())
}

extern "C" fn add_double(page: &mut Page, name: CText, value: f64) -> Status {
    if !value.is_finite() {
        return add(page, name, value.to_string().to_lowercase());
    }
    let mut text = Vec::new();
    LongDouble::of_double(value).write_significant(&mut text);
    add(page, name, text.escape_ascii())
}
