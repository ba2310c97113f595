//! Files that a rewrite has replaced, and that `aof-history-seconds` keeps for restoring an earlier time.
//!
//! The manifest lists them as history with further words, so they change together with the files in use.
//! Other servers ignore these words, and remove the files.
//!
//! ```text
//! file appendonly.aof.1.base.rdb seq 1 type h was b by 2 at 1790000000 continued yes
//! file appendonly.aof.1.incr.aof seq 1 type h was i by 2 at 1790000000 continued yes
//! ```

use seawall_base::text::number::parse_i64;

/// How some files were replaced. Together they were the whole AOF up to the next base.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Replacement {
    /// The sequence number of the base that replaced them.
    pub by: i64,
    /// When that base came into force, in Unix seconds.
    pub at: i64,
    /// Whether they have every write up to that base. They have not if the AOF was off in between, or if the
    /// data were replaced.
    pub is_continued: bool,
}

/// Why and since when a file is kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Kept {
    /// Whether it was the base. Otherwise it was an increment.
    pub is_base: bool,
    /// Equal for all files that were replaced together.
    pub replacement: Replacement,
}

impl Kept {
    /// The words that follow the type in its line.
    pub(super) fn words(&self) -> String {
        let Replacement { by, at, is_continued } = self.replacement;
        let (was, continued) =
            (if self.is_base { 'b' } else { 'i' }, if is_continued { "yes" } else { "no" });
        format!(" was {was} by {by} at {at} continued {continued}")
    }

    /// Finds these words among all words of a line.
    pub(super) fn parse(words: &[Vec<u8>]) -> Option<Kept> {
        let value =
            |key: &[u8]| words.as_chunks::<2>().0.iter().find(|pair| pair[0] == key).map(|pair| &pair[1][..]);
        let (by, at) = (parse_i64(value(b"by")?)?, parse_i64(value(b"at")?)?);
        let replacement = Replacement { by, at, is_continued: value(b"continued")? == b"yes" };
        Some(Kept { is_base: value(b"was")? == b"b", replacement })
    }
}

#[cfg(test)]
mod tests {
    use super::super::{BaseForm, Manifest, Names, Step};

    fn keeping(manifest: Manifest, at: i64) -> Manifest {
        Manifest { keeps_at: Some(at), ..manifest }
    }

    /// After a rewrite at the time 100, and a fresh one at 200.
    fn manifest() -> Manifest {
        let first = Manifest::first(Names { file: "a".into() }, BaseForm::Dump, &[]).after;
        let second = keeping(first.begin_rewrite().after, 100).end_rewrite(BaseForm::Dump).after;
        keeping(second, 200).end_fresh(BaseForm::Dump).after
    }

    #[test]
    fn replaced_files_are_listed_with_their_replacement() {
        let expected = "\
            file a.3.base.rdb seq 3 type b\n\
            file a.1.base.rdb seq 1 type h was b by 2 at 100 continued yes\n\
            file a.1.incr.aof seq 1 type h was i by 2 at 100 continued yes\n\
            file a.2.base.rdb seq 2 type h was b by 3 at 200 continued no\n\
            file a.2.incr.aof seq 2 type h was i by 3 at 200 continued no\n\
            file a.3.incr.aof seq 3 type i\n";
        let manifest = manifest();
        assert_eq!(String::from_utf8_lossy(&manifest.text()), expected);
        assert_eq!(Manifest::parse(manifest.names.clone(), expected.as_bytes()), Ok(manifest));
    }

    #[test]
    fn they_are_removed_only_when_they_are_old_enough() {
        assert_eq!(manifest().keeping_after(99).collect(false), None);
        let change = manifest().keeping_after(100).collect(false).expect("files to remove");
        let removed: Vec<_> = change.steps.iter().filter(|step| matches!(step, Step::Remove(_))).collect();
        assert_eq!(removed, [&Step::Remove("a.1.base.rdb".into()), &Step::Remove("a.1.incr.aof".into())]);
        assert_eq!(change.after.kept.len(), 2);
    }
}
