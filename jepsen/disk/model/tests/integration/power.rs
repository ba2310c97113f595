//! What power loss may drop and what it must keep, after any sequence of operations.

use std::collections::BTreeMap;
use std::path::Path;

use proptest::prelude::*;
use seawall_disk_model::{Inode, PowerLoss, ROOT, Store};
use seawall_random::Seeds;

#[derive(Clone, Debug)]
enum Step {
    Write { name: u8, offset: u16, bytes: Vec<u8> },
    SetLength { name: u8, length: u16 },
    Sync { name: u8 },
    SyncDirectory,
    Rename { from: u8, to: u8 },
    Remove { name: u8 },
}

fn step() -> impl Strategy<Value = Step> {
    let name = || 0..4_u8;
    let bytes = prop::collection::vec(1..=u8::MAX, 1..1500);
    prop_oneof![
        4 => (name(), 0..2000_u16, bytes).prop_map(|(name, offset, bytes)| Step::Write { name, offset, bytes }),
        1 => (name(), 0..3000_u16).prop_map(|(name, length)| Step::SetLength { name, length }),
        3 => name().prop_map(|name| Step::Sync { name }),
        2 => Just(Step::SyncDirectory),
        1 => (name(), name()).prop_map(|(from, to)| Step::Rename { from, to }),
        1 => name().prop_map(|name| Step::Remove { name }),
    ]
}

fn how() -> impl Strategy<Value = PowerLoss> {
    (0.0..1.0_f64, any::<bool>(), any::<bool>()).prop_map(|(sector_kept, tails_in_order, names_in_order)| {
        PowerLoss { sector_kept, tails_in_order, names_in_order }
    })
}

/// A store, the state that an ordinary disk would show, and what must be present after power loss.
#[derive(Default)]
struct Pair {
    store: Store,
    shown: BTreeMap<u8, Inode>,
    bytes: BTreeMap<Inode, Vec<u8>>,
    /// Files that have not changed since they were synced, with their content.
    clean: BTreeMap<Inode, Vec<u8>>,
    /// The names at the last sync of the directory. A name that was changed since is removed.
    certain: BTreeMap<u8, Option<Inode>>,
}

impl Pair {
    fn place(name: u8) -> (Inode, String) {
        (ROOT, name.to_string())
    }

    fn file(&mut self, name: u8) -> Inode {
        if let Some(inode) = self.shown.get(&name) {
            return *inode;
        }
        let inode = self.store.tree.create_file(Pair::place(name)).expect("the name is free");
        self.store.content_or_new(inode);
        self.shown.insert(name, inode);
        self.bytes.insert(inode, Vec::new());
        self.certain.remove(&name);
        inode
    }

    fn take(&mut self, step: Step) {
        match step {
            Step::Write { name, offset, bytes } => {
                let inode = self.file(name);
                let (offset, end) = (usize::from(offset), usize::from(offset) + bytes.len());
                let mirror = self.bytes.get_mut(&inode).expect("each file has one");
                mirror.resize(mirror.len().max(end), 0);
                mirror[offset..end].copy_from_slice(&bytes);
                self.store.content_or_new(inode).write_at(&bytes, offset as u64);
                self.clean.remove(&inode);
            }
            Step::SetLength { name, length } => {
                let inode = self.file(name);
                self.bytes.get_mut(&inode).expect("each file has one").resize(length.into(), 0);
                self.store.content_or_new(inode).set_length(length.into());
                self.clean.remove(&inode);
            }
            Step::Sync { name } => {
                let inode = self.file(name);
                let content = self.store.content_or_new(inode);
                let ticket = content.begin_sync();
                content.finish_sync(ticket);
                self.clean.insert(inode, self.bytes[&inode].clone());
            }
            Step::SyncDirectory => {
                self.store.tree.sync_directory(ROOT);
                self.certain = (0..4).map(|name| (name, self.shown.get(&name).copied())).collect();
            }
            Step::Rename { from, to } => {
                if self.store.tree.rename(Pair::place(from), Pair::place(to)).is_ok() && from != to {
                    let inode = self.shown.remove(&from).expect("it could be renamed");
                    self.shown.insert(to, inode);
                    self.certain.retain(|name, _| *name != from && *name != to);
                }
            }
            Step::Remove { name } => {
                if self.store.tree.remove_file(Pair::place(name)).is_ok() {
                    self.shown.remove(&name);
                    self.certain.remove(&name);
                }
            }
        }
        self.store.forget_unreachable();
    }

    fn names(&self) -> BTreeMap<u8, Inode> {
        self.store.tree.list(ROOT).map(|(name, inode)| (name.parse().expect("a number"), inode)).collect()
    }

    fn read(&mut self, inode: Inode) -> Vec<u8> {
        let content = self.store.content(inode).expect("what has a name is there");
        let mut bytes = vec![0; content.length() as usize];
        content.read_at(&mut bytes, 0);
        bytes
    }
}

proptest! {
    #[test]
    fn all_is_ordinary_until_power_is_lost_and_what_was_synced_is_there_after_it(
        steps in prop::collection::vec(step(), 0..40), how in how(), seed in any::<u64>(),
    ) {
        let mut pair = Pair::default();
        for step in steps {
            pair.take(step);
            prop_assert_eq!(pair.names(), pair.shown.clone());
            for inode in pair.shown.clone().into_values() {
                prop_assert_eq!(pair.read(inode), pair.bytes[&inode].clone());
            }
        }
        pair.store.lose_power(&mut Seeds(seed).stream("disk", 0), &how);
        let left = pair.names();
        for (name, inode) in &pair.certain {
            prop_assert_eq!(left.get(name), inode.as_ref(), "name {}", name);
        }
        for inode in left.into_values() {
            let bytes = pair.read(inode);
            if let Some(clean) = pair.clean.get(&inode) {
                prop_assert_eq!(&bytes, clean);
            }
        }
    }
}

/// Some unsynced data must be lost and some kept. Otherwise the property above could hold because power loss
/// never drops anything.
#[test]
fn what_was_not_synced_is_a_matter_of_chance() {
    let how = PowerLoss { sector_kept: 0.5, tails_in_order: false, names_in_order: true };
    let mut lengths = BTreeMap::new();
    for seed in 0..100 {
        let mut store = Store::default();
        let inode = store.tree.create_file((ROOT, "log".into())).expect("the name is free");
        store.content_or_new(inode).write_at(&[1; 5000], 0);
        store.lose_power(&mut Seeds(seed).stream("disk", 0), &how);
        let length =
            store.tree.find_file(Path::new("log")).ok().map(|_| store.content_or_new(inode).length());
        *lengths.entry(length).or_insert(0) += 1;
    }
    assert!(lengths[&None] > 20 && lengths[&Some(0)] > 5 && lengths[&Some(5000)] > 5, "{lengths:?}");
    assert!(lengths.len() > 10, "torn tails: {lengths:?}");
}
