//! Who may read the files that the tools write.
//!
//! Without `--file-mode` that is left to the umask, unless a file gets the password hashes of shared users.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;
use std::str::FromStr;

use super::terminal::note;

const FOR_OWNER: u32 = 0o600;
/// What the umask narrows for a new file.
const FOR_ALL: u32 = 0o666;

/// `--file-mode`, or by default none. The umask does not narrow it.
#[derive(Clone, Copy, Debug, Default)]
pub struct FileMode(Option<u32>);

impl FromStr for FileMode {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<FileMode, &'static str> {
        let bits = u32::from_str_radix(text, 8).ok().filter(|it| (0o400..=0o777).contains(it));
        bits.map(|it| FileMode(Some(it))).ok_or("give an octal mode by which the owner can read, as in 0640")
    }
}

impl FileMode {
    /// The mode, if one was given.
    pub fn bits(self) -> Option<u32> {
        self.0
    }

    /// With a mode, the file is private until that is [applied](FileMode::apply).
    pub fn create_file(self, path: &Path) -> io::Result<File> {
        let bits = if self.0.is_some() { FOR_OWNER } else { FOR_ALL };
        File::options().read(true).write(true).create_new(true).mode(bits).open(path)
    }

    /// For a complete file. A file system without modes must not prevent a backup.
    pub fn apply(self, file: &File) {
        if let Some(bits) = self.0
            && let Err(e) = file.set_permissions(Permissions::from_mode(bits))
        {
            note(&format!("A file cannot get the mode {bits:04o}: {e}."));
        }
    }

    /// Creates a directory that those users can enter and list who may read the files.
    pub fn create_directory(self, path: &Path) -> io::Result<()> {
        let Some(readers) = self.0.map(|bits| bits & 0o044) else { return fs::create_dir_all(path) };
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

/// For a file that gets hashes of passwords.
pub fn make_private(file: &File) {
    FileMode(Some(FOR_OWNER)).apply(file);
}
