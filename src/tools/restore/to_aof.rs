//! `--to` for a state that only a module can compute: writes the AOF up to that state, for a server to replay.
//!
//! The new AOF has none of the old one's annotations. They name replication offsets, from which a replica would continue
//! with its own data, which may be later.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use seawall_base::protocol::client::encode;
use seawall_data::persistence::aof::{AtomicBatch, BaseForm, Entry, Manifest, Names};
use seawall_engine::stored::Kind;

use super::data::Data;
use super::input::{ENOUGH, Input, MORE};
use crate::storage::directory::NewDirectory;
use crate::storage::mode::{FileMode, make_private};
use crate::storage::terminal::{Progress, note};
use crate::users::files::user_note_in;

/// The defaults of `appenddirname` and `appendfilename`.
const DIRECTORY: &str = "appendonlydir";
const NAME: &str = "appendonly.aof";

/// The part of a source's files that leads to the chosen state. All of it has been read once.
pub struct CutAof {
    data: Data,
    /// The length of the RDB data at the beginning of each file. Only the first has any.
    rdb_bytes: Vec<u64>,
    has_users: bool,
    pub commands: u64,
}

impl CutAof {
    pub fn check(data: Data) -> Result<CutAof, String> {
        let progress = Progress::new(&format!("Checking {}", data.name), None);
        let (mut rdb_bytes, mut has_users, mut commands) = (Vec::new(), false, 0);
        for input in &data.inputs {
            if input.has_rdb() && !rdb_bytes.is_empty() {
                return Err(input.damaged("it is an increment, but begins with a snapshot"));
            }
            rdb_bytes.push(input.read_rdb(&progress, |part| {
                has_users |= Kind::of_part(&part) == Some(Kind::SharedUsers);
                MORE
            })?);
        }
        let aof = CutAof { data, rdb_bytes, has_users, commands };
        aof.each_batch(&progress, |batch, _| {
            commands += batch.commands().count() as u64;
            has_users |= batch.commands().any(|it| user_note_in(it).is_some());
            Ok(())
        })?;
        Ok(CutAof { has_users, commands, ..aof })
    }

    /// Gives `each` the batches before the cut, and whether each is the first of its file.
    fn each_batch(
        &self,
        progress: &Progress,
        mut each: impl FnMut(AtomicBatch<'_>, bool) -> Result<(), String>,
    ) -> Result<(), String> {
        for ((input, end), from) in self.data.inputs_until_cut().zip(&self.rdb_bytes) {
            if !input.has_commands() {
                continue;
            }
            let mut is_first = true;
            let torn = input.read_commands(*from, progress, |batch| match batch.start < end {
                true => each(batch, std::mem::take(&mut is_first)).and(MORE),
                false => ENOUGH,
            })?;
            if let Some(torn) = torn.filter(|_| input.is_snapshot) {
                return Err(input.damaged(format!("it {torn}")));
            }
        }
        Ok(())
    }

    /// The manifest gets its name last, so a server never finds a part of the files.
    pub fn write(&self, path: &Path, mode: FileMode) -> Result<(), String> {
        NewDirectory::check(path)?;
        let directory = NewDirectory::create(&path.join(DIRECTORY), mode)?;
        let (progress, names) = (Progress::new("Writing the AOF", None), Names { file: NAME.into() });
        let mut manifest = Manifest::empty(names.clone());
        if let Some(input) = self.data.inputs.first().filter(|it| it.has_rdb()) {
            let name = &manifest.base.insert(Entry { name: names.base(1, BaseForm::Dump), sequence: 1 }).name;
            self.write_base(input, &directory, name, &progress)?;
        }
        manifest.increments.push(Entry { name: names.increment(1), sequence: 1 });
        self.write_commands(&directory, &names.increment(1), &progress)?;
        directory.file(&names.manifest())?.write_all(&manifest.text()).map_err(|e| directory.failure(e))?;
        if self.has_users {
            note("The AOF keeps the shared users, with the passwords and rights that they had then.");
        }
        directory.publish()
    }

    fn new_file(&self, directory: &NewDirectory, name: &str) -> Result<File, String> {
        let file = directory.file(name)?;
        if self.has_users {
            make_private(&file);
        }
        Ok(file)
    }

    fn write_base(
        &self,
        input: &Input,
        directory: &NewDirectory,
        name: &str,
        progress: &Progress,
    ) -> Result<(), String> {
        let mut file = self.new_file(directory, name)?;
        input.read_head(self.rdb_bytes[0], progress, |bytes| {
            file.write_all(bytes).map_err(|e| directory.failure(e))
        })
    }

    fn write_commands(
        &self,
        directory: &NewDirectory,
        name: &str,
        progress: &Progress,
    ) -> Result<(), String> {
        let mut file = BufWriter::new(self.new_file(directory, name)?);
        self.each_batch(progress, |batch, is_first| {
            write_batch(&mut file, &batch, is_first).map_err(|e| directory.failure(e))
        })?;
        file.flush().map_err(|e| directory.failure(e))
    }
}

/// Each file of an AOF starts in database 0, and here they become one file.
fn write_batch(file: &mut impl Write, batch: &AtomicBatch<'_>, is_first_of_file: bool) -> io::Result<()> {
    let mut bytes = Vec::new();
    if is_first_of_file {
        encode(&mut bytes, &["SELECT", "0"]);
    }
    if batch.is_transaction {
        encode(&mut bytes, &["MULTI"]);
    }
    batch.commands().for_each(|command| encode(&mut bytes, &Vec::from_iter(command.iter_from(0))));
    if batch.is_transaction {
        encode(&mut bytes, &["EXEC"]);
    }
    file.write_all(&bytes)
}
