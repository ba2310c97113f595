//! A digest as it was at one moment, whose points are merged in slices. The key's digest gets the result too.

use seawall_base::work::Work;

use super::digest::TDigest;
use super::estimates::{Centroids, Estimates};
use super::points::{Joiner, Point};
use super::sorting::{POINT_UNITS, Sorting};

#[derive(Debug)]
pub struct Reading {
    digest: TDigest,
    merging: Option<Box<Merging>>,
}

#[derive(Debug)]
struct Merging {
    sorting: Sorting,
    joiner: Joiner,
    centroids: Centroids,
    /// The centroid that may take more points.
    last: Option<Point>,
}

impl Merging {
    fn new(digest: &TDigest) -> Box<Merging> {
        let (joiner, centroids) = (Joiner::new(digest.weight, digest.compression), Centroids::default());
        Box::new(Merging { sorting: Sorting::default(), joiner, centroids, last: None })
    }

    fn go_on(&mut self, points: &[Point], work: &mut Work) -> Option<Centroids> {
        self.sorting.prepare(points, work)?;
        while let Some(next) = work.begin_step(POINT_UNITS).map(|()| self.sorting.next())? {
            if !self.last.as_mut().is_some_and(|last| self.joiner.join(last, next)) {
                self.centroids.extend(self.last.replace(next));
            }
        }
        self.centroids.extend(self.last);
        Some(std::mem::take(&mut self.centroids).fitted())
    }
}

impl Reading {
    pub fn of(digest: &TDigest) -> Reading {
        Reading { digest: digest.sharing_centroids(), merging: None }
    }

    /// [`TDigest::estimates`], unless the work is spent before the points are merged.
    pub fn estimates(&mut self, work: &mut Work) -> Option<Option<Estimates<'_>>> {
        let digest = &self.digest;
        if !work.covers(digest.centroids_units()) {
            let centroids =
                self.merging.get_or_insert_with(|| Merging::new(digest)).go_on(&digest.points, work)?;
            digest.shared_centroids().get_or_init(|| centroids);
        }
        self.merging = None;
        Some(digest.estimates())
    }

    /// The sorted copy of the points, and the centroids.
    pub fn held_bytes(&self) -> usize {
        self.merging
            .as_ref()
            .map_or(0, |it| size_of_val(&self.digest.points[..]) + size_of_val(it.centroids.all()))
    }
}
