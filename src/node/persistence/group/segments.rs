//! Which offsets of the log are where in which file.

use std::collections::VecDeque;
use std::path::PathBuf;

use seawall_base::tuned;
use seawall_ha::group::Header;

/// The distance between two points. Reading from an offset begins at the point before it.
const POINT_BYTES: u64 = 64 << 10;

/// A place in a file at which a checksum begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Point {
    /// The offset in the log.
    pub offset: u64,
    /// The position in the file.
    pub position: u64,
}

/// An increment that has a header.
#[derive(Debug)]
pub(crate) struct Segment {
    pub path: PathBuf,
    pub header: Header,
    /// By rising offset. None is within the header.
    pub points: Vec<Point>,
    /// The length of the file, with what waits to be written.
    pub bytes: u64,
}

impl Segment {
    pub fn new(path: PathBuf, header: Header) -> Segment {
        Segment { path, header, points: Vec::new(), bytes: 0 }
    }

    pub fn start(&self) -> u64 {
        self.header.base.position.offset
    }

    pub fn note_point(&mut self, point: Point) {
        if self
            .points
            .last()
            .is_none_or(|last| point.position >= last.position + tuned!(POINT_BYTES, 1..=2048))
        {
            self.points.push(point);
        }
    }

    /// The last point that is not after an offset.
    pub fn point_before(&self, offset: u64) -> Option<Point> {
        self.points[..self.points.partition_point(|point| point.offset <= offset)].last().copied()
    }
}

/// The files of a member's log.
#[derive(Debug)]
pub(crate) struct LogFiles {
    /// The base, whose position is that of the first segment.
    pub base: PathBuf,
    /// Each begins where the one before ends. The last one is written to.
    pub segments: Vec<Segment>,
    /// The offset at which the last one ends.
    pub end: u64,
    /// For each write that may not be on disk: where it ends among the positions of the AOF's policy, and in the log.
    pub unsynced: VecDeque<(u64, u64)>,
}

impl LogFiles {
    /// The index of the segment that has the entry at an offset.
    pub fn find(&self, offset: u64) -> Option<usize> {
        self.segments.iter().rposition(|segment| segment.start() <= offset)
    }
}
