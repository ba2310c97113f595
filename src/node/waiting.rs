//! Lets a task wait until its activity may run. [`seawall_engine::activity`] says when that is.

use std::time::Duration;

use seawall_engine::activity::Activity;
use seawall_runtime::Runtime;

use super::shared::Shared;

impl<R: Runtime> Shared<R> {
    /// Whether an activity has no blocker now.
    pub fn may_run(&self, activity: Activity) -> bool {
        self.engine.borrow().may_run(activity, R::now())
    }

    /// Waits until an activity has no blocker. That holds until the caller's next await.
    pub async fn wait_for(&self, activity: Activity) {
        while !self.may_run(activity) {
            let _waiter = Waiter::new(self, activity);
            let pause = self.engine.borrow().pause.active(R::now());
            match pause {
                Some((_, end)) => _ = R::timeout(end - R::now(), self.unblocked.notified()).await,
                None => self.unblocked.notified().await,
            }
        }
    }

    /// [`Shared::wait_for`] for a task that has something else to do after this time. False if it has passed.
    pub async fn wait_at_most(&self, longest: Duration, activity: Activity) -> bool {
        self.may_run(activity) || R::timeout(longest, self.wait_for(activity)).await.is_ok()
    }
}

/// An entry among the engine's waiters. It also ends if its task is dropped.
struct Waiter<'a, R: Runtime> {
    shared: &'a Shared<R>,
    activity: Activity,
}

impl<'a, R: Runtime> Waiter<'a, R> {
    fn new(shared: &'a Shared<R>, activity: Activity) -> Self {
        shared.engine.borrow_mut().waiters.add(activity);
        Waiter { shared, activity }
    }
}

impl<R: Runtime> Drop for Waiter<'_, R> {
    fn drop(&mut self) {
        self.shared.engine.borrow_mut().waiters.remove(self.activity);
    }
}
