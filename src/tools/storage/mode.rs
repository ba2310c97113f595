//! Who may read the files that the tools write. They hold all data, and may hold the hashes of passwords.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::str::FromStr;

use super::terminal::note;

const FOR_OWNER: u32 = 0o600;

/// `--file-mode`. The umask does not narrow it.
#[derive(Clone, Copy, Debug)]
pub struct FileMode(u32);

impl Default for FileMode {
    fn default() -> FileMode {
        FileMode(FOR_OWNER)
    }
}

impl FromStr for FileMode {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<FileMode, &'static str> {
        let bits = u32::from_str_radix(text, 8).ok().filter(|it| (0o400..=0o777).contains(it));
        bits.map(FileMode).ok_or("give an octal mode by which the owner can read, as in 0640")
    }
}

impl FileMode {
    pub fn bits(self) -> u32 {
        self.0
    }

    /// The file is private from its first moment, since a program that has opened it could go on reading.
    pub fn create_file(self, path: &Path) -> io::Result<File> {
        let file = File::options().read(true).write(true).create_new(true).mode(FOR_OWNER).open(path)?;
        self.apply(&file);
        Ok(file)
    }

    /// A file system without modes must not prevent a backup.
    pub fn apply(self, file: &File) {
        if let Err(e) = file.set_permissions(Permissions::from_mode(self.0)) {
            note(&format!("A file cannot get the mode {:04o}: {e}.", self.0));
        }
    }

    /// Creates a directory that those users can enter and list who may read the files.
    pub fn create_directory(self, path: &Path) -> io::Result<()> {
        let readers = self.0 & 0o044;
        let bits = 0o700 | readers | readers >> 2;
        // With `recursive` it is no error if another run has just created a common parent.
        DirBuilder::new().recursive(true).mode(bits).create(path)?;
        // Bits are only added, so an inherited setgid bit stays. A file system without modes is noted for the files.
        let inherited = path.metadata()?.permissions().mode();
        if inherited & bits != bits {
            let _ = fs::set_permissions(path, Permissions::from_mode(inherited | bits));
        }
        Ok(())
    }
}
