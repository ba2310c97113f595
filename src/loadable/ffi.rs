//! The plain types of the C API. Only a module can make the wrappers of pointers, so they are valid as far as it is right.

use std::ffi::{CStr, CString, c_char, c_int, c_longlong, c_void};
use std::marker::PhantomData;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

pub use nix::errno::Errno;

/// What most functions return.
#[repr(transparent)]
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Status(pub c_int);

pub const OK: Status = Status(0);
pub const ERR: Status = Status(1);

impl From<bool> for Status {
    fn from(is_ok: bool) -> Status {
        if is_ok { OK } else { ERR }
    }
}

impl From<Option<()>> for Status {
    fn from(result: Option<()>) -> Status {
        result.is_some().into()
    }
}

impl From<Result<(), Errno>> for Status {
    fn from(result: Result<(), Errno>) -> Status {
        result.map_err(Errno::set).is_ok().into()
    }
}

/// A pointer that only its module understands.
#[repr(transparent)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Data(pub *mut c_void);

// SAFETY: it is never read here, only given back to its module.
unsafe impl Send for Data {}
// SAFETY: as for `Send`.
unsafe impl Sync for Data {}

impl Data {
    pub fn present(self) -> Option<Data> {
        (!self.0.is_null()).then_some(self)
    }
}

/// A text that ends with a zero, or null.
#[repr(transparent)]
#[derive(Clone, Copy, Default)]
pub struct CText<'a>(*const c_char, PhantomData<&'a CStr>);

impl<'a> CText<'a> {
    pub fn get(self) -> Option<&'a [u8]> {
        // SAFETY: the API asks for a final zero.
        (!self.0.is_null()).then(|| unsafe { CStr::from_ptr(self.0) }.to_bytes())
    }

    /// Empty for null.
    pub fn bytes(self) -> &'a [u8] {
        self.get().unwrap_or_default()
    }

    pub fn string(self) -> String {
        String::from_utf8_lossy(self.bytes()).into_owned()
    }
}

impl<'a> From<&'a CStr> for CText<'a> {
    fn from(text: &'a CStr) -> Self {
        CText(text.as_ptr(), PhantomData)
    }
}

/// The text up to its first zero.
pub fn c_string(text: impl AsRef<[u8]>) -> CString {
    CString::new(text.as_ref().split(|byte| *byte == 0).next().unwrap_or_default()).unwrap_or_default()
}

/// The start of an array whose length is another argument.
#[repr(transparent)]
#[derive(Clone, Copy)]
pub struct Array<'a, T>(*const T, PhantomData<&'a T>);

impl<'a, T> Array<'a, T> {
    /// `length` must be the argument that has come with it. A negative one counts as 0.
    pub fn slice(self, length: impl TryInto<usize>) -> &'a [T] {
        if self.0.is_null() {
            &[]
        } else {
            // SAFETY: the API asks for so many elements.
            unsafe { std::slice::from_raw_parts(self.0, length.try_into().unwrap_or(0)) }
        }
    }
}

impl<'a, T> From<&'a [T]> for Array<'a, T> {
    fn from(elements: &'a [T]) -> Self {
        Array(elements.as_ptr(), PhantomData)
    }
}

/// An array that ends with an empty record, or null. The records are of plain C types, and grow with the API.
#[repr(transparent)]
#[derive(Default)]
pub struct Records<T>(*const T);

impl<T> Clone for Records<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Records<T> {}

impl<T: Default> Records<T> {
    pub fn is_null(self) -> bool {
        self.0.is_null()
    }

    /// `size` must be that which the module has named. The fields that its header lacks get their defaults.
    pub fn read(self, size: usize, is_end: impl Fn(&T) -> bool) -> Vec<T> {
        let record = |index: usize| {
            let mut record = T::default();
            // SAFETY: the array has not ended, and no more is copied than both records have.
            unsafe {
                self.0
                    .cast::<u8>()
                    .add(index * size)
                    .copy_to((&raw mut record).cast(), size.min(size_of::<T>()))
            };
            record
        };
        (0..).take_while(|_| !self.is_null()).map(record).take_while(|record| !is_end(record)).collect()
    }
}

/// Where a module wants a result, or null. It may be uninitialized.
#[repr(transparent)]
pub struct Out<T>(*mut T);

impl<T> Out<T> {
    pub const UNWANTED: Out<T> = Out(std::ptr::null_mut());

    pub fn is_wanted(&self) -> bool {
        !self.0.is_null()
    }

    pub fn set(&self, value: T) {
        if self.is_wanted() {
            // SAFETY: the API asks for room for a `T`.
            unsafe { self.0.write(value) };
        }
    }

    /// Only for an argument that the API also reads.
    pub fn given(&self) -> Option<T>
    where
        T: Copy,
    {
        Array(self.0, PhantomData).slice(1).first().copied()
    }

    /// Only for a structure that begins with the version which the module expects.
    pub fn version(&self) -> Option<u64> {
        Out(self.0.cast()).given()
    }

    /// Sets the result if there is one.
    pub fn set_some(&self, value: Option<T>) -> Status {
        value.map(|value| self.set(value)).into()
    }
}

/// The variadic arguments of a call, from `variadic.c`. They must be taken with the types that the API gives them.
#[repr(transparent)]
#[derive(Clone, Copy)]
pub struct Variadic(*mut c_void);

unsafe extern "C" {
    safe fn seawall_next_pointer(list: Variadic) -> *mut c_void;
    safe fn seawall_next_integer(list: Variadic) -> c_longlong;
    safe fn seawall_next_size(list: Variadic) -> usize;
    fn seawall_format(list: Variadic, room: *mut u8, bytes: usize, format: CText<'_>) -> c_int;
}

impl Variadic {
    pub fn integer(self) -> i64 {
        seawall_next_integer(self)
    }

    pub fn text<'a>(self) -> CText<'a> {
        CText(seawall_next_pointer(self).cast(), PhantomData)
    }

    /// A pointer, and then a length.
    pub fn slice<'a, T>(self) -> &'a [T] {
        Array(seawall_next_pointer(self).cast(), PhantomData).slice(seawall_next_size(self))
    }

    /// `None` for null, and for the address 1, with which HashSet deletes a field.
    pub fn reference<'a, T>(self) -> Option<&'a T> {
        let pointer = Some(seawall_next_pointer(self)).filter(|pointer| pointer.addr() > 1)?;
        Array(pointer.cast(), PhantomData).slice(1).first()
    }

    pub fn out<T>(self) -> Out<T> {
        Out(seawall_next_pointer(self).cast())
    }

    /// What `printf` makes of them.
    pub fn format(self, format: CText<'_>) -> Vec<u8> {
        let write = |room: &mut [u8]| {
            // SAFETY: it writes at most the length of the room.
            unsafe { seawall_format(self, room.as_mut_ptr(), room.len(), format) }.max(0) as usize
        };
        let mut text = vec![0; write(&mut []) + 1];
        write(&mut text);
        text.pop();
        text
    }
}

/// A function of the API, by its name without `RedisModule_` or `ValkeyModule_`.
pub struct Function(pub &'static str, pub Data);

/// A title in the reference, with the functions of its files.
pub type Family = (&'static str, &'static [&'static [Function]]);

/// Declares the `FUNCTIONS` of a file. Those behind `in C` are defined in `variadic.c`.
macro_rules! functions {
    ($($name:ident => $function:expr,)* $(; in C $($c_name:ident => $symbol:ident,)*)?) => {
        unsafe extern "C" { $($(fn $symbol();)*)? }

        pub const FUNCTIONS: &[$crate::ffi::Function] = &[
            $($crate::ffi::Function(stringify!($name), $crate::ffi::Data($function as *mut _)),)*
            $($($crate::ffi::Function(stringify!($c_name), $crate::ffi::Data($symbol as *mut _)),)*)?
        ];
    };
}
pub(crate) use functions;

type Finder = fn(&[u8]) -> Option<Data>;

/// Finds a function by its short name, or by its whole name if Redis and Valkey differ in it. It is set before a module is loaded.
pub static FINDER: OnceLock<Finder> = OnceLock::new();

/// Leaves `function` as it is if there is none, which is how modules test for one.
pub extern "C" fn get_api(name: CText<'_>, function: Out<Data>) -> Status {
    let short =
        [&b"RedisModule_"[..], b"ValkeyModule_"].iter().find_map(|prefix| name.bytes().strip_prefix(*prefix));
    function.set_some(
        FINDER.get().zip(short).and_then(|(find, short)| find(short).or_else(|| find(name.bytes()))),
    )
}

/// No guard may live while code of a module runs, which could ask for the same.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
