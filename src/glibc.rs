//! Lets a program that is built on Debian 12 start on RHEL 9. The server and the simulator each have this module.

/// The crate `geo` calls `hypot`, and the linker would bind that to a version which only glibc 2.35 has.
// SAFETY: it has the signature and the meaning of the C function whose name it takes.
#[allow(unsafe_code, reason = "it stands in for a symbol of glibc")]
#[unsafe(no_mangle)]
extern "C" fn hypot(x: f64, y: f64) -> f64 {
    libm::hypot(x, y)
}
