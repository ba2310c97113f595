//! The temporary file in which a merge keeps its input. It has no name, so it ends with its merge or its process.

use std::cell::Cell;
use std::io;

use seawall_base::sometimes;
use seawall_config::Config;
use seawall_engine::regions::MergeFile;
use seawall_runtime::{File, Runtime};
use tracing::{error, warn};

struct Unnamed<R: Runtime> {
    file: R::File,
    has_warned: Cell<bool>,
}

pub(crate) fn open<R: Runtime>(config: &Config) -> io::Result<Box<dyn MergeFile>> {
    let path = config.in_directory(&format!("temp-merge-{:016x}.region", R::random()));
    let file = R::open_with_mode(&path, Some(0o600))?;
    R::remove(&path)?;
    Ok(Box::new(Unnamed::<R> { file, has_warned: Cell::new(false) }))
}

impl<R: Runtime> Unnamed<R> {
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut done = 0;
        while done < bytes.len() {
            match self.file.write_at(&bytes[done..], offset + done as u64)? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                written => done += written,
            }
        }
        Ok(())
    }
}

impl<R: Runtime> MergeFile for Unnamed<R> {
    fn write_at(&self, bytes: &[u8], offset: u64) -> bool {
        let Err(error) = self.write_all_at(bytes, offset) else { return true };
        // The disk may be full, and the AOF needs the room more than a part that stays in memory anyway.
        _ = self.file.set_length(offset);
        if !self.has_warned.replace(true) {
            warn!("Can't write the temporary file of a merge: {error}. The merge keeps its input in memory.");
        }
        false
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), String> {
        let mut done = 0;
        while done < buffer.len() {
            match self.file.read_at(&mut buffer[done..], offset + done as u64) {
                Ok(0) => return Err("it is too short".into()),
                Ok(read) => done += read,
                Err(error) => return Err(error.to_string()),
            }
        }
        Ok(())
    }

    fn on_loss(&self, why: &str) {
        sometimes!("region: lost file of a merge ends the process");
        error!(
            "Can't read the temporary file of a merge: {why}. Exiting without a save. The next start gets the writes from its files and its peers."
        );
        R::exit(1);
    }
}
