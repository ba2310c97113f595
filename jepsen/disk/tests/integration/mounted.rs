//! Tests the disk through the kernel, as programs use it. Needs root and /dev/fuse:
//! `cargo test -p seawall-disk --test integration -- --ignored mounted::`.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "these tests are about files, and about what is slow"
)]

use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::fcntl::OFlag;
use seawall_disk::{Disk, PowerLoss, Settings};

/// Power loss that drops everything that it may drop.
const ALL: PowerLoss = PowerLoss { sector_kept: 0.0, tails_in_order: false, names_in_order: true };
/// EIO's number on Linux.
const EIO: i32 = 5;

/// A disk over a temporary directory, which is removed with it.
struct Mounted {
    disk: Option<Disk>,
    home: PathBuf,
}

impl Mounted {
    fn new(name: &str, settings: Settings) -> Mounted {
        let home = std::env::temp_dir().join(format!("seawall-disk-{name}-{}", std::process::id()));
        fs::create_dir_all(&home).expect("a directory to mount over");
        let disk = Disk::mount(&home, settings).expect("root and /dev/fuse");
        Mounted { disk: Some(disk), home }
    }

    fn disk(&self) -> &Disk {
        self.disk.as_ref().expect("it is there until the end")
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.join(name)
    }

    /// Appends to a file and makes its name durable. With `is_synced` its content is synced too.
    fn append(&self, name: &str, bytes: &[u8], is_synced: bool) {
        let mut file = OpenOptions::new().create(true).append(true).open(self.path(name)).expect("a file");
        file.write_all(bytes).expect("there is room");
        sync(&self.home);
        if is_synced {
            file.sync_data().expect("the disk is sound");
        }
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        drop(self.disk.take());
        fs::remove_dir(&self.home).expect("nothing is mounted there, and nothing was written below it");
    }
}

fn sync(path: &Path) {
    File::open(path).expect("it is there").sync_all().expect("the disk is sound");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn programs_find_an_ordinary_file_system() {
    let mounted = Mounted::new("ordinary", Settings::default());
    let (below, log) = (mounted.path("a/b"), mounted.path("a/b/log"));
    fs::create_dir_all(&below).expect("directories");
    let mut file =
        OpenOptions::new().create_new(true).append(true).read(true).open(&log).expect("a new file");
    for part in [&[1; 3][..], &[2; 200_000], &[3; 5]] {
        file.write_all(part).expect("there is room");
    }
    file.seek(SeekFrom::Start(200_000)).expect("a file can be read anywhere");
    let mut end = Vec::new();
    file.read_to_end(&mut end).expect("it can be read");
    assert_eq!(end, [2, 2, 2, 3, 3, 3, 3, 3]);
    file.set_len(4).expect("it can be cut off");
    file.write_all(&[4]).expect("appending goes on at the new end");
    assert_eq!(fs::read(&log).expect("it can be read"), [1, 1, 1, 2, 4]);

    fs::write(mounted.path("a/new"), "new").expect("a file");
    fs::rename(mounted.path("a/new"), &log).expect("it takes the other's place");
    assert_eq!(fs::read_to_string(&log).expect("it can be read"), "new");
    assert_eq!(file.metadata().expect("it is open").len(), 5, "who had the old one open keeps it");
    assert_eq!(fs::remove_dir(&below).map_err(|e| e.kind()), Err(ErrorKind::DirectoryNotEmpty));
    let names: Vec<_> = fs::read_dir(mounted.path("a")).expect("a directory").flatten().collect();
    assert_eq!(names.iter().map(|entry| entry.file_name()).collect::<Vec<_>>(), ["b"]);
    drop(file);
    fs::remove_dir_all(mounted.path("a")).expect("all can be removed");
    assert_eq!(File::open(&log).map_err(|e| e.kind()).err(), Some(ErrorKind::NotFound));
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn power_loss_leaves_what_was_synced_and_ends_open_files() {
    let mounted = Mounted::new("power", Settings { journal: false, power_loss: ALL, ..Settings::default() });
    mounted.append("log", &[1; 1000], true);
    mounted.append("log", &[2; 1000], false);
    let mut open = File::open(mounted.path("log")).expect("it is there");
    fs::write(mounted.path("nameless"), "lost").expect("there is room");
    sync(&mounted.path("nameless"));
    let remains = mounted.disk().lose_power(1);
    assert!(remains.sectors_lost > 0 && remains.names_kept + remains.names_lost == 1, "{remains:?}");
    assert_eq!(open.read(&mut [0; 10]).map_err(|e| e.raw_os_error()), Err(Some(EIO)));
    let left = fs::read(mounted.path("log")).expect("its name was synced");
    assert_eq!(left[..1000], [1; 1000]);
    assert!(left[1000..].iter().all(|byte| *byte == 0), "nothing of the second part was kept");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn what_a_failed_sync_gave_up_is_lost_although_the_next_one_succeeds() {
    let mounted = Mounted::new("failing", Settings { power_loss: ALL, ..Settings::default() });
    mounted.append("log", &[1; 512], true);
    let mut file = OpenOptions::new().append(true).open(mounted.path("log")).expect("it is there");
    file.write_all(&[2; 512]).expect("there is room");
    mounted.disk().change(|settings| settings.failing_syncs = 1);
    assert_eq!(file.sync_data().map_err(|e| e.raw_os_error()), Err(Some(EIO)));
    file.write_all(&[3; 512]).expect("there is room");
    file.sync_data().expect("only one fails");
    assert_eq!(fs::read(mounted.path("log")).expect("it is there")[512..1024], [2; 512]);
    mounted.disk().lose_power(1);
    let left = fs::read(mounted.path("log")).expect("its name was synced");
    assert_eq!(
        (&left[..512], &left[512..1024], &left[1024..]),
        (&[1; 512][..], &[0; 512][..], &[3; 512][..])
    );
    assert_eq!(mounted.disk().counts().failed_syncs, 1);
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn what_was_written_with_o_dsync_is_there() {
    let mounted = Mounted::new("dsync", Settings { power_loss: ALL, ..Settings::default() });
    let mut options = OpenOptions::new();
    options.create(true).append(true).custom_flags(OFlag::O_DSYNC.bits());
    let mut file = options.open(mounted.path("log")).expect("a file");
    file.write_all(&[1; 700]).expect("there is room");
    mounted.disk().lose_power(1);
    assert_eq!(fs::read(mounted.path("log")).expect("its name went through the journal"), [1; 700]);
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_full_disk_takes_what_fits() {
    let mounted = Mounted::new("full", Settings::default());
    let mut file = File::create(mounted.path("log")).expect("a file");
    mounted.disk().leave_room(Some(100));
    assert_eq!(file.write(&[1; 300]).ok(), Some(100));
    assert_eq!(file.write(&[1; 300]).map_err(|e| e.kind()), Err(ErrorKind::StorageFull));
    mounted.disk().leave_room(None);
    assert_eq!(file.write(&[1; 300]).ok(), Some(300));
    assert_eq!(mounted.disk().counts().full, 2);
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_sync_that_power_loss_interrupts_fails_and_did_nothing() {
    let mounted = Mounted::new("slow", Settings { power_loss: ALL, ..Settings::default() });
    mounted.append("log", &[1; 512], true);
    let hour = Duration::from_secs(3600);
    mounted.disk().change(|settings| settings.sync_latency = hour..hour);
    let mut file = OpenOptions::new().append(true).open(mounted.path("log")).expect("it is there");
    file.write_all(&[2; 512]).expect("there is room");
    let syncing = std::thread::spawn(move || file.sync_data().map_err(|e| e.raw_os_error()));
    while mounted.disk().counts().syncs_begun < 3 {
        std::thread::yield_now();
    }
    mounted.disk().lose_power(1);
    assert_eq!(syncing.join().expect("it returns its errors"), Err(Some(EIO)));
    assert_eq!(fs::read(mounted.path("log")).expect("it is there")[..512], [1; 512]);
    assert!(fs::read(mounted.path("log")).expect("it is there")[512..].iter().all(|byte| *byte == 0));
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn rot_is_seen_at_once() {
    let mounted = Mounted::new("rot", Settings::default());
    mounted.append("log", &[0; 5000], true);
    let mut file = File::open(mounted.path("log")).expect("it is there");
    file.read_exact(&mut [0; 5000]).expect("all of it");
    let position = mounted.disk().rot(Path::new("log"), 7).expect("it is there").expect("it is not empty");
    let bytes = fs::read(mounted.path("log")).expect("it is there");
    let wrong: Vec<usize> = (0..5000).filter(|at| bytes[*at] != 0).collect();
    assert_eq!(wrong, [position as usize]);
}
