//! The manifest of a sealed backup: that of an AOF with one base and one increment, after a comment.
//!
//! ```text
//! # backup started 1790000000 sealed 1790000060 base-bytes 5120 increment-bytes 640
//! ```
//!
//! Other servers skip the comment. With the sizes, a copy that ends between two commands is not taken for
//! complete.

use super::manifest::{BaseForm, Entry, Manifest, Names};

/// What the manifest of a sealed backup says beyond the names of its files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SealedBackup {
    /// When the backup was started, in Unix seconds.
    pub started: i64,
    /// When it was sealed, in Unix seconds.
    pub sealed: i64,
    /// The size of the base.
    pub base_bytes: u64,
    /// The size of the increment.
    pub increment_bytes: u64,
}

impl SealedBackup {
    /// The names of a backup's base, increment and manifest.
    pub fn files(names: &Names) -> [String; 3] {
        [names.base(1, BaseForm::Dump), names.increment(1), names.manifest()]
    }

    /// The text of the manifest.
    pub fn manifest(&self, names: &Names) -> Vec<u8> {
        let SealedBackup { started, sealed, base_bytes, increment_bytes } = self;
        let comment = format!(
            "# backup started {started} sealed {sealed} base-bytes {base_bytes} increment-bytes {increment_bytes}\n"
        );
        let [base, increment, _] = Self::files(names).map(|name| Entry { name, sequence: 1 });
        let files =
            Manifest { base: Some(base), increments: vec![increment], ..Manifest::empty(names.clone()) };
        [comment.into_bytes(), files.text()].concat()
    }

    /// Reads the comment. `None` for the manifest of an ordinary AOF.
    pub fn parse(manifest: &[u8]) -> Option<SealedBackup> {
        let line = str::from_utf8(manifest.split(|byte| *byte == b'\n').next()?).ok()?;
        let words: Vec<&str> = line.strip_prefix("# backup ")?.split_whitespace().collect();
        let value =
            |name: &str| words.as_chunks::<2>().0.iter().find(|pair| pair[0] == name).map(|pair| pair[1]);
        Some(SealedBackup {
            started: value("started")?.parse().ok()?,
            sealed: value("sealed")?.parse().ok()?,
            base_bytes: value("base-bytes")?.parse().ok()?,
            increment_bytes: value("increment-bytes")?.parse().ok()?,
        })
    }

    /// Whether files of these sizes are the backup as it was sealed. They are not if a server has used them as
    /// its AOF, and has appended to the increment. Any other difference is an error.
    pub fn is_unchanged(&self, sizes: &[u64]) -> Result<bool, String> {
        let SealedBackup { base_bytes, increment_bytes, .. } = *self;
        match *sizes {
            [base, increment] if base == base_bytes && increment >= increment_bytes => {
                Ok(increment == increment_bytes)
            }
            _ => Err(format!(
                "the backup is incomplete, or has files of another backup: it was sealed with files of \
                 {base_bytes} and {increment_bytes} bytes, and has {sizes:?}"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKUP: SealedBackup = SealedBackup { started: 5, sealed: 7, base_bytes: 90, increment_bytes: 40 };

    #[test]
    fn the_manifest_is_that_of_an_aof() {
        let names = Names { file: "a b.aof".into() };
        let text = BACKUP.manifest(&names);
        let manifest = Manifest::parse(names.clone(), &text).expect("a manifest");
        assert!(manifest.live().map(|entry| &entry.name).eq(&SealedBackup::files(&names)[..2]));
        assert_eq!((SealedBackup::parse(&text), SealedBackup::parse(&manifest.text())), (Some(BACKUP), None));
    }

    #[test]
    fn only_the_increment_may_have_grown() {
        assert_eq!((BACKUP.is_unchanged(&[90, 40]), BACKUP.is_unchanged(&[90, 41])), (Ok(true), Ok(false)));
        for sizes in [&[90, 39][..], &[91, 40], &[90], &[]] {
            assert!(BACKUP.is_unchanged(sizes).is_err(), "{sizes:?}");
        }
    }
}
