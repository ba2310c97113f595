//! A library that gives any program another wall clock. Loaded with LD_PRELOAD, it adds an offset from a file
//! to the time of day.
//!
//! `SEAWALL_CLOCK` names the file. Its first eight bytes are the nanoseconds to add, in the machine's byte
//! order. They may be changed at any time. Monotonic clocks are not changed.
//!
//! libfaketime can do much more, but does not work with Redis: it allocates memory before jemalloc is ready,
//! and jemalloc reads the time while it starts. This library allocates nothing and asks the kernel directly.
#![allow(unsafe_code, reason = "functions of the C library, with its signatures")]

use std::ptr;
use std::sync::atomic::{AtomicI64, AtomicPtr, Ordering};

use libc::{c_int, c_void, clockid_t, time_t, timespec, timeval};

const NANOS: i64 = 1_000_000_000;

/// The offset while there is no file.
static NOTHING: AtomicI64 = AtomicI64::new(0);
/// The mapped file; null until the first call has looked for it.
static SHIFT: AtomicPtr<AtomicI64> = AtomicPtr::new(ptr::null_mut());

/// Nanoseconds to add.
fn shift() -> i64 {
    let mut shift = SHIFT.load(Ordering::Acquire);
    if shift.is_null() {
        // Two threads may both do this at the first call. The file is then mapped twice, which does no harm.
        shift = open().unwrap_or(ptr::from_ref(&NOTHING).cast_mut());
        SHIFT.store(shift, Ordering::Release);
    }
    // SAFETY: this points to the static above, or to a mapping of a whole page that is never removed. Both
    // are aligned.
    unsafe { (*shift).load(Ordering::Relaxed) }
}

fn open() -> Option<*mut AtomicI64> {
    // SAFETY: the names end with a zero. The file has at least eight bytes, because the program that sets
    // `SEAWALL_CLOCK` writes them first.
    unsafe {
        let path = libc::getenv(c"SEAWALL_CLOCK".as_ptr());
        if path.is_null() {
            return None;
        }
        let file = libc::open(path, libc::O_RDONLY | libc::O_CLOEXEC);
        if file < 0 {
            return None;
        }
        let page = libc::mmap(ptr::null_mut(), 8, libc::PROT_READ, libc::MAP_SHARED, file, 0);
        libc::close(file);
        (page != libc::MAP_FAILED).then_some(page.cast())
    }
}

/// The time of day, in nanoseconds since 1970.
fn now() -> i64 {
    let mut time = timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is a local variable that the kernel may fill in.
    unsafe { libc::syscall(libc::SYS_clock_gettime, libc::CLOCK_REALTIME, &raw mut time) };
    time.tv_sec * NANOS + time.tv_nsec + shift()
}

/// `clock_gettime` of POSIX, with the offset added to the wall clock.
///
/// # Safety
/// `time` is null or may be written to.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    if !matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE) || time.is_null() {
        // SAFETY: the arguments are passed on unchanged. The kernel checks them, and `syscall` sets errno.
        return unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) as c_int };
    }
    let now = now();
    // SAFETY: the caller promises that `time` may be written to; it is not null here.
    unsafe { *time = timespec { tv_sec: now.div_euclid(NANOS), tv_nsec: now.rem_euclid(NANOS) } };
    0
}

/// `gettimeofday` of POSIX, with the offset added. The time zone is ignored, as Linux programs expect.
///
/// # Safety
/// `time` is null or may be written to.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gettimeofday(time: *mut timeval, _zone: *mut c_void) -> c_int {
    if !time.is_null() {
        let now = now();
        let (tv_sec, tv_usec) = (now.div_euclid(NANOS), now.rem_euclid(NANOS) / 1000);
        // SAFETY: the caller promises that `time` may be written to; it is not null here.
        unsafe { *time = timeval { tv_sec, tv_usec } };
    }
    0
}

/// `time` of the C library, with the offset added.
///
/// # Safety
/// `time` is null or may be written to.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn time(time: *mut time_t) -> time_t {
    let seconds = now().div_euclid(NANOS);
    if !time.is_null() {
        // SAFETY: the caller promises that `time` may be written to; it is not null here.
        unsafe { *time = seconds };
    }
    seconds
}

/// `ci/sanitize --units` runs this test. A plain `cargo test` leaves the package out.
#[cfg(test)]
#[allow(clippy::disallowed_methods, reason = "the offset comes from a real file")]
mod tests {
    use super::*;

    const DAY_SECONDS: i64 = 86_400;

    /// The seconds of `clock_gettime`, `gettimeofday` and `time`.
    fn seconds() -> [i64; 3] {
        let (mut exact, mut micros, mut whole) =
            (timespec { tv_sec: 0, tv_nsec: 0 }, timeval { tv_sec: 0, tv_usec: 0 }, 0);
        // SAFETY: all three may be written to.
        unsafe {
            assert_eq!(clock_gettime(libc::CLOCK_REALTIME, &raw mut exact), 0);
            assert_eq!(gettimeofday(&raw mut micros, ptr::null_mut()), 0);
            time(&raw mut whole);
        }
        [exact.tv_sec, micros.tv_sec, whole]
    }

    #[test]
    fn all_wall_clocks_follow_the_file() {
        let path = std::env::temp_dir().join(format!("seawall-{}-clock", std::process::id()));
        std::fs::write(&path, (DAY_SECONDS * NANOS).to_ne_bytes()).unwrap();
        let before = seconds()[0];
        // SAFETY: this is the only test, so no other thread reads the environment.
        unsafe { std::env::set_var("SEAWALL_CLOCK", &path) };
        SHIFT.store(ptr::null_mut(), Ordering::Release);
        let days = seconds().map(|after| (after - before) / DAY_SECONDS);
        std::fs::remove_file(path).unwrap();
        assert_eq!(days, [1; 3]);
    }
}
