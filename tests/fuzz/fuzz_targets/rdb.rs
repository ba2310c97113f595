//! Reads arbitrary bytes as an RDB file, in two pieces. They must be refused or read to the end, with the
//! same result as in one piece. The reader must never keep more than a plain file has, whatever lengths say. The
//! checksum is not checked, so that changes reach more code.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall::config::Config;
use seawall::dump::{Limits, Loaded};
use seawall::persistence::rdb::{Broken, Check, Loader, Part};
use seawall::types::HashKey;
use seawall_data::compression::is_compressed;

fn limits() -> Limits {
    let mut config = Config::default();
    (config.hash_max_listpack_entries, config.zset_max_listpack_entries) = (4, 4);
    (config.set_max_listpack_entries, config.set_max_intset_entries) = (4, 4);
    Limits::of(&config, HashKey::new(1, 2)).with_types(seawall::commands::table().loaders())
}

/// Reads all parts and frees the values in steps. Returns the number of parts.
fn read(loader: &mut Loader) -> Result<usize, Broken> {
    let mut parts = 0;
    while let Some(part) = loader.next()? {
        parts += 1;
        if let Part::Entry { value: Loaded::Object(mut object), .. } = part {
            use seawall::types::Payload;
            while !object.dismantle(2) {}
        }
    }
    Ok(parts)
}

/// The number of parts and the final position, or the error.
fn fed(pieces: [&[u8]; 2]) -> Result<(usize, u64), Broken> {
    let bytes = (pieces[0].len() + pieces[1].len()) as u64;
    let (mut loader, mut parts) = (Loader::new(limits(), bytes, false).with_commands(), 0);
    for piece in pieces {
        loader.feed(piece);
        parts += read(&mut loader)?;
        assert!(loader.rest().len() as u64 <= bytes || is_compressed(&pieces.concat()));
    }
    loader.finish();
    Ok((parts + read(&mut loader)?, loader.position()))
}

fuzz_target!(|data: &[u8]| {
    let Some((cut, file)) = data.split_first() else { return };
    let cut = usize::from(*cut).min(file.len());
    let whole = fed([file, &[]]);
    if is_compressed(file) {
        // The place of an error depends on the pieces. The target `compressed` compares the output.
        return drop(fed([&file[..cut], &file[cut..]]));
    }
    assert_eq!(fed([&file[..cut], &file[cut..]]), whole);
    let mut check = Check::new(limits(), file.len() as u64, 0);
    check.feed(file);
    assert!(check.finish().is_sound() <= whole.is_ok(), "a check looks at the checksum as well");
});
