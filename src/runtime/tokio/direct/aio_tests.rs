//! Asynchronous reads of a real file.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::ops::Range;
use std::task::Poll;

use seawall_base::disk::Operation;

use super::super::file::{AlignedRead, Uncached};
use super::{Aio, READS_MAX};

const FILE_BYTES: u64 = 256 << 10;

/// The bytes of the file in this range.
fn content(range: Range<u64>) -> Vec<u8> {
    range.map(|at| (at % 251) as u8).collect()
}

fn filled_file(name: &str) -> Uncached {
    let path = std::env::temp_dir().join(format!("seawall-{}-aio-{name}", std::process::id()));
    let file = Uncached::open(&path).unwrap();
    std::fs::remove_file(path).unwrap();
    file.run(Operation::Write { offset: 0, bytes: content(0..FILE_BYTES).into() }).unwrap();
    file
}

/// Reads of these ranges. Their IDs are their positions.
fn reads_of(file: &Uncached, ranges: &[Range<u64>]) -> Vec<(u64, AlignedRead)> {
    (0..).zip(ranges.iter().map(|it| file.prepare_read(it.start, (it.end - it.start) as usize))).collect()
}

/// As many ranges as can be read at once. Most begin and end within a sector.
fn most_ranges() -> Vec<Range<u64>> {
    (0..READS_MAX as u64).map(|number| number * 997..number * 1010 + 1).collect()
}

/// Waits for all reads. One that is not whole has no bytes.
async fn ended(aio: &mut Aio) -> BTreeMap<u64, Option<Vec<u8>>> {
    let mut ended = BTreeMap::new();
    poll_fn(|cx| {
        aio.take_ended(cx, |id, read, is_whole| _ = ended.insert(id, is_whole.then(|| read.into_bytes())));
        if aio.running.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    ended
}

async fn reads_whole(file: &Uncached, aio: &mut Aio) -> bool {
    aio.submit(&mut reads_of(file, &[0..1, 1..2]));
    ended(aio).await.into_values().flatten().count() == 2
}

/// Runs a test if the temporary directory allows asynchronous reads. Under the sanitizer it must allow them.
fn with_aio(name: &str, test: impl AsyncFnOnce(&Uncached, Aio)) {
    let (file, runtime) =
        (filled_file(name), tokio::runtime::Builder::new_current_thread().enable_io().build());
    runtime.unwrap().block_on(async {
        if let Some(mut aio) = file.direct_descriptor().and_then(Aio::new)
            && reads_whole(&file, &mut aio).await
        {
            test(&file, aio).await;
        } else if cfg!(sanitized) {
            panic!("{} allows no asynchronous direct reads", std::env::temp_dir().display());
        }
    });
}

#[test]
fn each_read_ends_with_its_own_bytes() {
    with_aio("bytes", async |file, mut aio| {
        let (ranges, mut reads) = (most_ranges(), reads_of(file, &most_ranges()));
        aio.submit(&mut reads);
        assert_eq!(aio.room(), reads.len());
        let ended = ended(&mut aio).await;
        assert_eq!((ended.len() + reads.len(), aio.room()), (READS_MAX, READS_MAX));
        // A busy disk may refuse some reads, since they must not wait.
        let whole = Vec::from_iter(ended.into_iter().filter_map(|(id, bytes)| Some((id, bytes?))));
        assert!(!whole.is_empty());
        whole.into_iter().for_each(|(id, bytes)| assert!(bytes == content(ranges[id as usize].clone())));
    });
}

#[test]
fn a_read_beyond_the_end_is_not_whole() {
    with_aio("end", async |file, mut aio| {
        aio.submit(&mut reads_of(file, &[FILE_BYTES - 1..FILE_BYTES + 1, FILE_BYTES..FILE_BYTES + 1]));
        assert_eq!(ended(&mut aio).await, BTreeMap::from([(0, None), (1, None)]));
    });
}

#[test]
fn refused_reads_stay_in_the_list_and_no_more_are_taken() {
    with_aio("refused", async |file, _| {
        let (mut aio, mut reads) = (Aio::new(-1).unwrap(), reads_of(file, &most_ranges()));
        aio.submit(&mut reads);
        assert_eq!((reads.len(), aio.room()), (READS_MAX, 0));
    });
}

/// The sanitizer does not see the kernel's writes. So this test looks for them in memory that is allocated again.
#[test]
fn no_read_goes_on_after_the_drop() {
    with_aio("drop", async |file, mut aio| {
        aio.submit(&mut reads_of(file, &most_ranges()));
        drop(aio);
        let mut unused = reads_of(file, &most_ranges());
        assert!(file.read(0, FILE_BYTES as usize).unwrap() == content(0..FILE_BYTES));
        assert!(unused.iter_mut().all(|(_, read)| read.target().1.iter().all(|byte| *byte == 0)));
    });
}
