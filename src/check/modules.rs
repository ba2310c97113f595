//! Names the types and commands in a file that only a loadable module can read. The check loads no module.

use std::collections::BTreeSet;

use seawall::dump::{Loaded, Opaque};
use seawall::keyspace::Object;
use seawall::persistence::aof::{Next, Reader};
use seawall::persistence::rdb::Part;
use seawall::runtime::File;
use seawall::runtime::tokio::DiskFile;
use seawall::types::module::ModuleValue;

/// A damaged file can have any number of names, of any length.
const NAMES_MAX: usize = 32;
const NAME_BYTES_MAX: usize = 64;

/// What a server without modules would refuse.
#[derive(Default)]
pub struct Needs(BTreeSet<String>);

impl Needs {
    pub fn note_part(&mut self, part: &Part<'_>) {
        if let Part::Entry { value: Loaded::Object(Object::Module(value)), .. } = part
            && let Some(opaque) = value.get::<Opaque>()
        {
            self.add("type", opaque.value_type().name.as_bytes());
        }
    }

    /// Reads the commands between two positions, which were found to be well-formed.
    pub fn note_commands(
        &mut self,
        file: &DiskFile,
        from: u64,
        to: u64,
        chunk: &mut [u8],
    ) -> std::io::Result<()> {
        let (table, mut reader) = (seawall::commands::table(), Reader::new(from, file.length()?));
        while reader.position() < to {
            match reader.next() {
                Ok(Next::Batch(batch)) => {
                    let unknown = batch.commands().filter(|it| table.find_original(it.name()).is_none());
                    unknown.for_each(|it| self.add("command", it.name()));
                }
                Ok(Next::More) => match file.read_at(chunk, reader.fed())? {
                    0 => reader.end(),
                    read => reader.feed(&chunk[..read]),
                },
                _ => break,
            }
        }
        Ok(())
    }

    fn add(&mut self, kind: &str, name: &[u8]) {
        if self.0.len() < NAMES_MAX {
            self.0.insert(format!("{kind} {}", name[..name.len().min(NAME_BYTES_MAX)].escape_ascii()));
        }
    }

    /// A line for each.
    pub fn text(&self) -> String {
        self.0
            .iter()
            .map(|it| format!("The {it} is not built in: only a server with its module can load this file\n"))
            .collect()
    }
}
