//! Has another thread train the dictionaries for compressed values.

use std::rc::Rc;

use seawall_runtime::Runtime;

use crate::shared::Shared;

/// Begins a training if the engine has collected samples. One that fails gives no dictionary.
pub(super) fn begin_if_due<R: Runtime>(shared: &Rc<Shared<R>>) {
    let Some(samples) = shared.engine.borrow_mut().background.compression.take_samples() else { return };
    // Zstandard takes several times the samples from the C library, for a moment.
    R::return_large_buffers();
    let shared = shared.clone();
    R::spawn(async move {
        let trained = R::blocking(|| samples.train()).await.unwrap_or_default();
        shared.engine.borrow_mut().background.compression.on_trained(trained);
    });
}
