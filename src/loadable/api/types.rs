//! The data types of modules, and their data that belong to no key.

use std::ffi::c_int;
use std::mem::offset_of;
use std::sync::Mutex;

use seawall_data::dump::module::{ModuleAux, encode_fields};
use seawall_data::dump::{FieldList, Reader};
use seawall_data::types::module::{Fields, ValueType};
use seawall_engine::Engine;

use super::commands::mistake;
use super::digests::Digest;
use super::io::{About, Io};
use crate::context::{Context, Owner};
use crate::ffi::{CText, Data, OK, Status, functions, locked};
use crate::module::Module;
use crate::scope::{Scope, with_engine};
use crate::text::{Held, Text};

functions! {
    CreateDataType => create,
    GetTypeMethodVersion => methods_version,
    SaveDataTypeToString => to_string,
    LoadDataTypeFromString => from_string,
    LoadDataTypeFromStringEncver => from_string_in_version,
    GetKeyNameFromOptCtx => key::<0>,
    GetToKeyNameFromOptCtx => key::<1>,
    GetDbIdFromOptCtx => db::<0>,
    GetToDbIdFromOptCtx => db::<1>,
}

/// The key of a value, and that of its copy.
pub type Keys<'a> = [About<'a>; 2];

/// The callbacks of a type. Those that are [`Data`] are never called.
#[repr(C)]
#[derive(Default)]
pub struct Methods {
    version: u64,
    load: Option<extern "C" fn(&Io, c_int) -> Data>,
    save: Option<extern "C" fn(&Io, Data)>,
    rewrite: Data,
    pub size: Option<extern "C" fn(Data) -> usize>,
    pub digest: Option<extern "C" fn(&mut Digest, Data)>,
    pub free: Option<extern "C" fn(Data)>,
    load_aux: Option<extern "C" fn(&Io, c_int, c_int) -> Status>,
    save_aux: Option<extern "C" fn(&Io, c_int)>,
    aux_places: c_int,
    effort: Data,
    pub unlink: Option<extern "C" fn(&Text, Data)>,
    pub copy: Option<extern "C" fn(&Text, &Text, Data) -> Data>,
    defrag: Data,
    pub size_with_keys: Option<extern "C" fn(&Keys, Data, usize) -> usize>,
    effort_with_keys: Data,
    pub unlink_with_keys: Option<extern "C" fn(&Keys, Data)>,
    pub copy_with_keys: Option<extern "C" fn(&Keys, Data) -> Data>,
    /// If it writes nothing, the file has nothing of it.
    save_optional_aux: Option<extern "C" fn(&Io, c_int)>,
}

/// For each version from 1 on, the size of its methods.
const METHODS_BYTES: [usize; 5] = [
    offset_of!(Methods, load_aux),
    offset_of!(Methods, effort),
    offset_of!(Methods, size_with_keys),
    offset_of!(Methods, save_optional_aux),
    size_of::<Methods>(),
];

pub struct Type {
    pub module: &'static Module,
    pub value_type: ValueType,
    pub version: u16,
    pub methods: Methods,
}

static TYPES: Mutex<Vec<&Type>> = Mutex::new(Vec::new());

pub fn all() -> impl Iterator<Item = &'static Type> {
    (0..).map_while(|at| locked(&TYPES).get(at).copied()).filter(|it| !it.module.has_failed())
}

pub fn of(module: &'static Module) -> impl Iterator<Item = &'static Type> {
    all().filter(move |it| it.module == module)
}

pub fn named(name: &str) -> Option<&'static Type> {
    all().find(|it| it.value_type.name == name)
}

impl Type {
    pub fn can_save(&self) -> bool {
        self.methods.save.is_some() && self.methods.load.is_some()
    }

    pub fn save(&self, about: About<'_>, value: Data, out: &mut Fields<'_>) {
        if let Some(save) = self.methods.save {
            Io::save(self.module, about, out, |io| save(io, value));
        }
        // A file that cannot be loaded must not replace the last one.
        if !self.can_save() && crate::wake::is_child() {
            tracing::warn!(
                "The module type {} has no way to save and load its values.",
                self.value_type.name
            );
            crate::process::exit(1);
        }
    }

    pub fn load(&self, about: About<'_>, fields: &FieldList, version: c_int) -> Option<Data> {
        let load = self.methods.load?;
        let (value, is_exact) = Io::load(self.module, about, fields, |io| load(io, version).present());
        if let Some((free, value)) = self.methods.free.zip(value).filter(|_| !is_exact) {
            free(value);
        }
        value.filter(|_| is_exact)
    }

    pub fn save_aux(&self, engine: &mut Engine, is_before_keys: bool) -> Option<Vec<u8>> {
        let Methods { save_aux, save_optional_aux, aux_places, .. } = self.methods;
        let (place, mut is_wanted) = (aux_place(is_before_keys), save_optional_aux.is_none());
        let save = save_optional_aux.or(save_aux).filter(|_| aux_places & place != 0)?;
        let write = |out: &mut Fields<'_>| {
            is_wanted |= Io::save(self.module, About::default(), out, |io| save(io, place))
        };
        let bytes = self
            .scope()
            .enter(engine, || ModuleAux::encode(self.value_type.name, self.version, is_before_keys, write));
        is_wanted.then_some(bytes)
    }

    pub fn load_aux(&self, engine: &mut Engine, aux: ModuleAux<'_>) -> Option<()> {
        let (load, fields) = (self.methods.load_aux?, fields_in(aux.fields)?);
        let read = || {
            Io::load(self.module, About::default(), &fields, |io| {
                load(io, aux.version.into(), aux_place(aux.is_before_keys))
            })
        };
        (self.scope().enter(engine, read) == (OK, true)).then_some(())
    }

    pub fn scope(&self) -> Scope {
        Scope::of(Some(self.module), true)
    }
}

fn aux_place(is_before_keys: bool) -> c_int {
    if is_before_keys { 1 } else { 2 }
}

fn fields_in(mut from: Reader<'_>) -> Option<FieldList> {
    let mut fields = FieldList::default();
    fields.read(&mut from).map(|()| fields)
}

extern "C" fn create(
    context: &Context,
    name: CText,
    version: c_int,
    given: *const u64,
) -> Option<&'static Type> {
    let (module, name, mut methods) =
        (context.loading_module()?, check_name(name.string())?, Methods::default());
    // SAFETY: the methods begin with their version, and have at least the fields of that.
    unsafe {
        let bytes = METHODS_BYTES[(*given.as_ref()? as usize).min(METHODS_BYTES.len()).checked_sub(1)?];
        (&raw mut methods).cast::<u8>().copy_from(given.cast(), bytes);
    }
    let version = u16::try_from(version).ok().filter(|version| *version < 1024)?;
    let created =
        Box::leak(Box::new(Type { module, value_type: ValueType::of_module(name.leak()), version, methods }));
    locked(&TYPES).push(created);
    Some(created)
}

fn check_name(name: String) -> Option<String> {
    if name.len() != 9 || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
        mistake(format!("The name of the type {name} does not have nine letters, digits, '-' or '_'"))
    } else if named(&name).is_some()
        || with_engine(|engine, _| engine.table().loaders().types().any(|it| it.name == name))?
    {
        mistake(format!("The type {name} exists already"))
    } else {
        Some(name)
    }
}

extern "C" fn methods_version() -> c_int {
    METHODS_BYTES.len() as c_int
}

/// The string lacks the tag for the end.
extern "C" fn to_string(context: Option<&Context>, value: Data, of: &Type) -> Held {
    let bytes = encode_fields(|out| of.save(About::default(), value, out));
    Owner::of(context).string(&bytes[..bytes.len() - 1])
}

extern "C" fn from_string(text: &Text, of: &Type) -> Data {
    from_string_in_version(text, of, 0)
}

extern "C" fn from_string_in_version(text: &Text, of: &Type, version: c_int) -> Data {
    let fields = fields_in(Reader::new(&[text.bytes(), &[0]].concat()));
    fields.and_then(|fields| of.load(About::default(), &fields, version)).unwrap_or_default()
}

extern "C" fn key<'a, const AT: usize>(keys: &Keys<'a>) -> Option<&'a Text> {
    keys[AT].key
}

extern "C" fn db<const AT: usize>(keys: &Keys) -> c_int {
    keys[AT].db_number()
}
