//! Scripts and functions: the cache of scripts, the libraries, and running them.
//!
//! Scripts are found by the SHA-1 of their text. Those from EVAL are evicted when there are too many, those
//! from SCRIPT LOAD stay. Functions are found by name and belong to libraries. The Lua machine in
//! [`script`](super::lua) runs both, and calls the engine for each command.
//!
//! A script that takes long is suspended ([`Flow::Script`](crate::Flow::Script)). Until it has ended, its
//! atomic batch stays open, no other request touches the data, and nothing expires or is evicted.

mod cache;
mod flags;
pub(crate) mod gates;
mod library;
mod run;
pub(crate) mod running;
#[doc(hidden)]
pub mod triggers;

pub use flags::{FLAG_NAMES, Shebang};
pub use library::{Existing, Libraries, Library};
pub use running::{Kind, LongRun, Runnable};

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;

use super::lua::{CodeId, Limits, Machine};
use crate::Failure;
use crate::clients::pending::Left;
use running::Suspended;

/// The number of scripts from EVAL that are kept. Beyond it, the least recently used one is evicted.
const EVALUATED_MAX: usize = 500;
/// Up to about this size, Lua's garbage is left to Lua's own collector.
const GARBAGE_BYTES_MAX: usize = 8 << 20;
/// The memory that Lua needs for the globals of one library, roughly.
const LIBRARY_GLOBALS_BYTES: usize = 5 << 10;

/// The SHA-1 of a script's text.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Sha([u8; 20]);

impl Sha {
    /// The SHA-1 of a text.
    pub fn of(text: &[u8]) -> Sha {
        Sha(sha1_smol::Sha1::from(text).digest().bytes())
    }

    /// Parses 40 hexadecimal digits in upper or lower case.
    pub fn parse(text: &[u8]) -> Option<Sha> {
        let (words, mut bytes) = (<&[u8; 40]>::try_from(text).ok()?.as_chunks().0, [0; 20]);
        for (four, word) in bytes.as_chunks_mut().0.iter_mut().zip(words) {
            *four = of_hex_digits(u64::from_be_bytes(*word))?.to_be_bytes();
        }
        Some(Sha(bytes))
    }

    /// The SHA-1 as 40 digits in lower case.
    pub fn to_hex(self) -> String {
        self.0.iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

/// The value of eight hexadecimal digits, one in each byte. All are converted at once.
#[inline(always)]
fn of_hex_digits(digits: u64) -> Option<u32> {
    const ONES: u64 = 0x0101_0101_0101_0101;
    // Sets the high bit of each ASCII byte from `first` to `last`.
    let within = |bytes: u64, first: u64, last: u64| {
        bytes.wrapping_add((0x80 - first) * ONES) & !bytes.wrapping_add((0x7f - last) * ONES)
    };
    let are_valid = (within(digits, 0x30, 0x39) | within(digits | (0x20 * ONES), 0x61, 0x66)) & !digits;
    let values = (digits & (15 * ONES)) + 9 * ((digits >> 6) & ONES);
    let pairs = (values | values >> 4) & 0x00ff_00ff_00ff_00ff;
    let halves = (pairs | pairs >> 8) & 0x0000_ffff_0000_ffff;
    (are_valid & (0x80 * ONES) == 0x80 * ONES).then_some((halves | halves >> 16) as u32)
}

/// A cached script.
#[derive(Debug)]
struct Script {
    text: Box<[u8]>,
    code: CodeId,
    shebang: Option<Shebang>,
    /// The script came with SCRIPT LOAD and stays until SCRIPT FLUSH.
    loaded: bool,
    /// The value of `Scripts::runs` when it was last used.
    used: u64,
}

/// The cached scripts, the libraries and the Lua machine.
#[derive(Debug, Default)]
pub struct Scripts {
    /// `None` before the first script, and while a script runs.
    machine: Option<Machine>,
    cache: BTreeMap<Sha, Script>,
    evaluated: usize,
    /// The number of cached scripts that have a shebang.
    with_shebang: usize,
    runs: u64,
    libraries: Libraries,
    suspended: Option<Box<Suspended>>,
    /// The script or transaction under way has written. From then on its writes are not refused because of
    /// the node's state.
    pub(crate) batch_has_written: bool,
    /// The command that runs was called by a script.
    pub(crate) is_calling: bool,
    /// The time of the commands that the running script has called since it was last suspended.
    pub(crate) called_nanos: u64,
    /// The number of scripts that were evicted.
    pub evicted: u64,
    text_bytes: usize,
    library_bytes: usize,
    /// The machine's memory in bytes when it last stopped.
    machine_bytes: usize,
    /// The machine's memory in bytes after the last collection that [`Scripts::note_ended`] caused.
    collected_bytes: usize,
    /// Set in simulations, see `Faults::simulated_scripts`.
    pub is_simulated: bool,
}

/// The figures about scripts in INFO and MEMORY STATS.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ScriptFigures {
    /// The number of cached scripts.
    pub scripts: usize,
    /// The number of scripts that were evicted.
    pub evicted: u64,
    /// The memory of the Lua machine in bytes.
    pub machine_bytes: usize,
    /// The memory of the cached scripts in bytes.
    pub cache_bytes: usize,
    /// The number of libraries.
    pub libraries: usize,
    /// The number of functions.
    pub functions: usize,
    /// The memory of the libraries in bytes.
    pub library_bytes: usize,
}

impl Scripts {
    /// The figures that INFO and MEMORY STATS show.
    pub fn figures(&self) -> ScriptFigures {
        ScriptFigures {
            scripts: self.cache.len(),
            evicted: self.evicted,
            machine_bytes: self.shown_machine_bytes(),
            cache_bytes: self.cache_bytes(),
            libraries: self.libraries.len(),
            functions: self.libraries.function_count(),
            library_bytes: self.library_bytes,
        }
    }

    /// Keeps the transaction that contains the suspended script.
    pub(crate) fn leave_transaction(&mut self, left: Left) {
        if let Some(suspended) = &mut self.suspended {
            suspended.keep_transaction(left);
        }
    }

    fn cache_bytes(&self) -> usize {
        self.text_bytes + self.cache.len() * size_of::<(Sha, Script)>()
    }

    /// The memory of scripts, libraries and the Lua machine in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.shown_machine_bytes() + self.cache_bytes() + self.library_bytes
    }

    /// The memory of the Lua machine in bytes. It depends on addresses, which must not reach a simulated run.
    fn shown_machine_bytes(&self) -> usize {
        if self.is_simulated { 0 } else { self.machine_bytes }
    }

    /// Updates the figure of the machine's memory, without much garbage.
    fn measure(&mut self) {
        if let Some(mut machine) = self.machine.take() {
            self.note_ended(&mut machine);
            self.machine = Some(machine);
        }
    }

    /// Frees all of Lua's garbage.
    fn collect(&mut self) {
        if let Some(machine) = &mut self.machine {
            machine.collect();
            (self.collected_bytes, self.machine_bytes) = (machine.memory_bytes(), machine.memory_bytes());
        }
    }

    /// The globals of a deleted library are garbage, which brings the next collection nearer.
    fn note_deleted_library(&mut self) {
        self.collected_bytes = self.collected_bytes.saturating_sub(LIBRARY_GLOBALS_BYTES);
    }

    /// Called when a script has ended on this machine. Much garbage is collected at once. It counts as used
    /// memory, so keys would be evicted for it. Collecting takes less time than the script took to produce
    /// it.
    fn note_ended(&mut self, machine: &mut Machine) {
        if machine.memory_bytes() > GARBAGE_BYTES_MAX + 2 * self.collected_bytes {
            machine.collect();
            self.collected_bytes = machine.memory_bytes();
        }
        self.machine_bytes = machine.memory_bytes();
    }

    /// Whether this script is cached.
    pub fn knows(&self, sha: Sha) -> bool {
        self.cache.contains_key(&sha)
    }

    /// The text of a cached script.
    pub fn text(&self, sha: Sha) -> Option<&[u8]> {
        self.cache.get(&sha).map(|script| &*script.text)
    }

    /// The function libraries.
    pub fn libraries(&self) -> &Libraries {
        &self.libraries
    }

    /// The flags that a script or function declares in its shebang, if it has one. `command` is the name of
    /// the command that is about to run it, `what` that command's first argument.
    pub(crate) fn shebang(&self, command: &str, what: &[u8]) -> Option<Shebang> {
        match command {
            // A script with a malformed shebang is refused when it runs.
            "eval" | "eval_ro" => Shebang::of_script(what).ok()?,
            "evalsha" | "evalsha_ro" if self.with_shebang == 0 => None,
            "evalsha" | "evalsha_ro" => self.cache.get(&Sha::parse(what)?)?.shebang,
            _ => self.libraries.shebang(what),
        }
    }

    /// The machine, ready to compile or load within a budget.
    fn machine(
        &mut self,
        budget_bytes: usize,
        stopwatch: fn() -> Monotonic,
    ) -> Result<&mut Machine, Failure> {
        let none = Failure::fixed("ERR Lua engine is not available");
        if self.machine.is_none() {
            let limits = if self.is_simulated { Limits::simulated() } else { Limits::default() };
            self.machine = Some(Machine::new(limits).map_err(|_| none.clone())?);
        }
        let machine = self.machine.as_mut().ok_or(none)?;
        machine.set_budget(budget_bytes);
        machine.set_stopwatch(stopwatch);
        Ok(machine)
    }

    fn forget(&mut self, sha: Sha) {
        let Some(script) = self.cache.remove(&sha) else { return };
        self.text_bytes -= script.text.len();
        self.evaluated -= usize::from(!script.loaded);
        self.with_shebang -= usize::from(script.shebang.is_some());
        if let Some(machine) = &mut self.machine {
            machine.forget(script.code);
        }
    }

    /// Evicts a script if another one from EVAL would be too many.
    fn evict(&mut self) {
        if self.evaluated < EVALUATED_MAX {
            return;
        }
        let evaluated = self.cache.iter().filter(|(_, script)| !script.loaded);
        let oldest = evaluated.min_by_key(|(_, script)| script.used).map(|(sha, _)| *sha);
        if let Some(sha) = oldest {
            self.forget(sha);
            self.evicted += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_sha_has_only_hexadecimal_digits() {
        for (at, byte) in (0..40).flat_map(|at| (0..=u8::MAX).map(move |byte| (at, byte))) {
            let mut text = *b"0123456789abcdefABCDEF9f0a1234567890fFaA";
            text[at] = byte;
            let expected = byte.is_ascii_hexdigit().then(|| String::from_utf8_lossy(&text).to_lowercase());
            assert_eq!(super::Sha::parse(&text).map(super::Sha::to_hex), expected);
        }
    }
}
