//! The activities for which tasks of the node wait.

use super::table::Activity;

/// One entry for each task that waits.
#[derive(Debug, Default)]
pub struct Waiters(Vec<Activity>);

impl Waiters {
    /// Notes that a task begins to wait.
    pub fn add(&mut self, activity: Activity) {
        self.0.push(activity);
    }

    /// Notes that a task has stopped waiting.
    pub fn remove(&mut self, activity: Activity) {
        if let Some(index) = self.0.iter().position(|it| *it == activity) {
            self.0.swap_remove(index);
        }
    }

    /// Whether no task waits.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Each activity for which a task waits, once.
    pub fn activities(&self) -> impl Iterator<Item = Activity> {
        Activity::ALL.iter().copied().filter(|activity| self.0.contains(activity))
    }
}
