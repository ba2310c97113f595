//! Tells whether a compiled chunk assigns to global variables.
//!
//! Scripts see globals through an empty table that refuses writes, which makes each read slower. A chunk
//! without any instruction that assigns to a global cannot write them, so it gets the real table.
//!
//! The instructions are read from the output of `string.dump`. It comes from the bundled Lua, so its layout
//! is known (`lundump.c` of Lua 5.1). A chunk that cannot be parsed counts as assigning.

/// The opcode that assigns to a global.
const SET_GLOBAL: u32 = 7;
/// The lowest bits of an instruction are its opcode.
const OPCODE_BITS: u32 = 0x3f;
/// The header before the main function: signature, version, format, byte order, sizes of the basic types.
const HEADER: [u8; 12] = [0x1b, b'L', b'u', b'a', 0x51, 0, 1, 4, 8, 4, 8, 0];

/// Whether the chunk may assign to a global.
pub(super) fn assigns(dumped: &[u8]) -> bool {
    let Some(rest) = dumped.strip_prefix(&HEADER) else { return true };
    Reader { rest }.function().unwrap_or(true)
}

struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    fn bytes(&mut self, count: usize) -> Option<&'a [u8]> {
        let (bytes, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(bytes)
    }

    fn int(&mut self) -> Option<usize> {
        self.bytes(4)?.try_into().ok().map(|bytes| u32::from_le_bytes(bytes) as usize)
    }

    fn skip_string(&mut self) -> Option<()> {
        let length = u64::from_le_bytes(self.bytes(8)?.try_into().ok()?);
        self.bytes(usize::try_from(length).ok()?).map(drop)
    }

    /// Reads a function and the functions within it. Returns whether one of them assigns to a global.
    fn function(&mut self) -> Option<bool> {
        self.skip_string()?;
        // First and last line (4 bytes each), then 1 byte each: upvalues, parameters, variable arguments,
        // stack size.
        self.bytes(2 * 4 + 4)?;
        let count = self.int()?;
        let code = self.bytes(count.checked_mul(4)?)?;
        let opcodes = code.as_chunks().0.iter().map(|&bytes| u32::from_le_bytes(bytes) & OPCODE_BITS);
        let mut found = opcodes.into_iter().any(|opcode| opcode == SET_GLOBAL);
        for _ in 0..self.int()? {
            self.skip_constant()?;
        }
        for _ in 0..self.int()? {
            found |= self.function()?;
        }
        self.skip_names()?;
        Some(found)
    }

    fn skip_constant(&mut self) -> Option<()> {
        match self.bytes(1)?[0] {
            0 => Some(()),
            1 => self.bytes(1).map(drop),
            3 => self.bytes(8).map(drop),
            4 => self.skip_string(),
            _ => None,
        }
    }

    /// Skips line numbers and the names of local variables and upvalues.
    fn skip_names(&mut self) -> Option<()> {
        let lines = self.int()?;
        self.bytes(lines.checked_mul(4)?)?;
        for _ in 0..self.int()? {
            self.skip_string()?;
            self.bytes(2 * 4)?;
        }
        for _ in 0..self.int()? {
            self.skip_string()?;
        }
        Some(())
    }
}
