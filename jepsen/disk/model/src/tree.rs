//! Directories and names. Changes of names are pending, in order, until their directory is synced. A rename
//! is one change of two names, so power loss leaves it done or not done.
//!
//! Methods that change something take a [`Place`], which [`Tree::place`] finds for a path. Relative paths
//! start at the root.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Component, Path, PathBuf};

use seawall_random::Random;

/// Identifies a file or directory, whatever its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Inode(pub u64);

/// The root directory.
pub const ROOT: Inode = Inode(0);

/// A directory, and a name in it.
pub type Place = (Inode, String);
type Names = BTreeMap<Place, Inode>;

#[derive(Clone, Debug)]
struct Change(Vec<(Place, Option<Inode>)>);

impl Change {
    fn apply(&self, names: &mut Names) {
        for (place, inode) in &self.0 {
            match inode {
                Some(inode) => names.insert(place.clone(), *inode),
                None => names.remove(place),
            };
        }
    }

    fn touches(&self, places: &BTreeSet<Place>, directory: Inode) -> bool {
        self.0.iter().any(|(place, _)| place.0 == directory || places.contains(place))
    }

    fn builds_on(&self, places: &BTreeSet<Place>) -> bool {
        self.0.iter().any(|(place, _)| places.contains(place))
    }
}

/// The live and the durable names.
#[derive(Debug, Default)]
pub struct Tree {
    live: Names,
    durable: Names,
    /// Changes that lead from `durable` to `live`.
    pending: Vec<Change>,
    directories: BTreeSet<Inode>,
    last: u64,
}

impl Tree {
    /// Finds the file with this path.
    pub fn find_file(&self, path: &Path) -> io::Result<Inode> {
        let inode = self.walk(&components(path)?)?;
        if self.is_directory(inode) { Err(io::ErrorKind::IsADirectory.into()) } else { Ok(inode) }
    }

    /// Finds the directory with this path.
    pub fn find_directory(&self, path: &Path) -> io::Result<Inode> {
        self.directory(self.walk(&components(path)?)?)
    }

    /// The place that a path leads to. Nothing need exist there. The root has no place.
    pub fn place(&self, path: &Path) -> io::Result<Place> {
        let mut names = components(path)?;
        let name = names.pop().ok_or(io::ErrorKind::InvalidInput)?;
        Ok((self.directory(self.walk(&names)?)?, name))
    }

    /// The file or directory at a place.
    pub fn at(&self, place: &Place) -> io::Result<Inode> {
        self.live.get(place).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Whether this is a directory. True also after the directory was removed.
    pub fn is_directory(&self, inode: Inode) -> bool {
        inode == ROOT || self.directories.contains(&inode)
    }

    /// Creates a file at this place.
    pub fn create_file(&mut self, place: Place) -> io::Result<Inode> {
        if self.live.contains_key(&place) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.last += 1;
        let inode = Inode(self.last);
        self.change(vec![(place, Some(inode))]);
        Ok(inode)
    }

    /// Creates a directory at this place.
    pub fn create_directory(&mut self, place: Place) -> io::Result<Inode> {
        let inode = self.create_file(place)?;
        self.directories.insert(inode);
        Ok(inode)
    }

    /// Creates a directory and all missing ones above it.
    pub fn create_directories(&mut self, path: &Path) -> io::Result<()> {
        let mut directory = ROOT;
        for name in components(path)? {
            let place = (directory, name);
            directory = match self.at(&place) {
                Ok(inode) => self.directory(inode)?,
                Err(_) => self.create_directory(place)?,
            };
        }
        Ok(())
    }

    /// Renames a file or directory. A file at the new place is replaced.
    pub fn rename(&mut self, from: Place, to: Place) -> io::Result<()> {
        let inode = self.at(&from)?;
        match self.live.get(&to) {
            Some(&target) if target == inode => return Ok(()),
            Some(&target) if self.is_directory(target) => return Err(io::ErrorKind::IsADirectory.into()),
            Some(_) if self.is_directory(inode) => return Err(io::ErrorKind::NotADirectory.into()),
            _ => {}
        }
        self.change(vec![(from, None), (to, Some(inode))]);
        Ok(())
    }

    /// Removes a file's name.
    pub fn remove_file(&mut self, place: Place) -> io::Result<()> {
        if self.is_directory(self.at(&place)?) {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        self.change(vec![(place, None)]);
        Ok(())
    }

    /// Removes an empty directory.
    pub fn remove_directory(&mut self, place: Place) -> io::Result<()> {
        let directory = self.directory(self.at(&place)?)?;
        if self.list(directory).next().is_some() {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        self.change(vec![(place, None)]);
        Ok(())
    }

    /// The names in a directory, in sorted order.
    pub fn list(&self, directory: Inode) -> impl Iterator<Item = (&str, Inode)> {
        let inside = self.live.range((directory, String::new())..(Inode(directory.0 + 1), String::new()));
        inside.map(|((_, name), inode)| (name.as_str(), *inode))
    }

    /// Makes all pending changes in this directory durable, with the earlier changes that they depend on.
    pub fn sync_directory(&mut self, directory: Inode) {
        let mut places = BTreeSet::new();
        let mut synced = vec![false; self.pending.len()];
        for (change, synced) in self.pending.iter().zip(&mut synced).rev() {
            *synced = change.touches(&places, directory);
            if *synced {
                places.extend(change.0.iter().map(|(place, _)| place.clone()));
            }
        }
        let mut synced = synced.into_iter();
        for change in std::mem::take(&mut self.pending) {
            if synced.next() == Some(true) {
                change.apply(&mut self.durable);
            } else {
                self.pending.push(change);
            }
        }
    }

    /// Makes all names durable.
    pub fn sync_all(&mut self) {
        if !self.pending.is_empty() {
            self.pending.clear();
            self.durable.clone_from(&self.live);
        }
    }

    /// Loses power. With `in_order` a first part of the pending changes is kept. Otherwise some of them are
    /// kept, each only if everything that it depends on is. Returns the numbers of kept and lost changes.
    pub fn lose_power(&mut self, random: &mut Random, in_order: bool) -> (usize, usize) {
        let pending = std::mem::take(&mut self.pending);
        let first = random.below(pending.len() as u64 + 1) as usize;
        let (mut lost, mut kept) = (BTreeSet::new(), 0);
        for (position, change) in pending.iter().enumerate() {
            let is_kept =
                if in_order { position < first } else { !change.builds_on(&lost) && random.chance(0.5) };
            if is_kept {
                kept += 1;
                change.apply(&mut self.durable);
            } else {
                lost.extend(change.0.iter().map(|(place, _)| place.clone()));
            }
        }
        self.live.clone_from(&self.durable);
        (kept, pending.len() - kept)
    }

    /// The files with their paths, if power loss keeps all pending changes of names, or none.
    pub fn files_left(&self, keeps_pending: bool) -> Vec<(PathBuf, Inode)> {
        let names = if keeps_pending { &self.live } else { &self.durable };
        let (mut files, mut directories) = (Vec::new(), vec![(PathBuf::from("/"), ROOT)]);
        while let Some((path, directory)) = directories.pop() {
            for ((_, name), inode) in names.iter().filter(|((parent, _), _)| *parent == directory) {
                let found = if self.is_directory(*inode) { &mut directories } else { &mut files };
                found.push((path.join(name), *inode));
            }
        }
        files
    }

    /// The file with this path, if power loss keeps no pending change of names.
    pub fn find_durable(&self, path: &Path) -> Option<Inode> {
        let step = |directory, name| self.durable.get(&(directory, name)).copied();
        components(path).ok()?.into_iter().try_fold(ROOT, step)
    }

    /// The number of changes of names that are not durable yet.
    pub fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// All files that have a name, or would have one after power loss.
    pub fn named_files(&self) -> BTreeSet<Inode> {
        let pending = self.pending.iter().flat_map(|change| change.0.iter().filter_map(|(_, inode)| *inode));
        self.live.values().chain(self.durable.values()).copied().chain(pending).collect()
    }

    fn change(&mut self, entries: Vec<(Place, Option<Inode>)>) {
        let change = Change(entries);
        change.apply(&mut self.live);
        self.pending.push(change);
    }

    fn directory(&self, inode: Inode) -> io::Result<Inode> {
        if self.is_directory(inode) { Ok(inode) } else { Err(io::ErrorKind::NotADirectory.into()) }
    }

    fn walk(&self, names: &[String]) -> io::Result<Inode> {
        names.iter().try_fold(ROOT, |directory, name| self.at(&(directory, name.clone())))
    }
}

/// The names in a path.
fn components(path: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => {
                names.push(name.to_str().ok_or(io::ErrorKind::InvalidFilename)?.to_string());
            }
            Component::ParentDir => drop(names.pop()),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
    Ok(names)
}
