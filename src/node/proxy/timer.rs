//! A timer for code that polls. It takes no memory until it is used, which most clients never do.

use std::pin::Pin;
use std::task::{Context, Poll};

use seawall_runtime::{Monotonic, Runtime};

type Sleep = Pin<Box<dyn Future<Output = ()>>>;

#[derive(Default)]
pub(super) struct Timer(Option<(Monotonic, Sleep)>);

impl Timer {
    pub fn is_set_to(&self, at: Monotonic) -> bool {
        self.0.as_ref().is_some_and(|(known, _)| *known == at)
    }

    /// Ready if this time has come. Otherwise the task is woken then.
    pub fn poll<R: Runtime>(&mut self, at: Monotonic, cx: &mut Context<'_>) -> Poll<()> {
        if !self.is_set_to(at) {
            self.0 = Some((at, Box::pin(R::sleep_until(at))));
        }
        let ended = self.0.take_if(|(_, sleep)| sleep.as_mut().poll(cx).is_ready());
        if ended.is_some() { Poll::Ready(()) } else { Poll::Pending }
    }
}
