//! Lets the next primary know the scripts that clients of proxies have used.

use seawall_base::protocol::request::Request;
use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use seawall_ha::proxy::{Note, Table};

use super::upkeep::log;
use crate::{Call, Engine, Sha};

impl Call<'_> {
    /// Logs a cached script, if the client has come through a proxy. `is_loaded` stands for SCRIPT LOAD.
    #[doc(hidden)]
    #[inline]
    pub fn keep_script_for_proxy(&mut self, sha: Sha, is_loaded: bool) {
        if self.session().is_forwarded() && !injected!("script-not-logged") {
            keep(self.engine, sha, is_loaded, self.now.mono);
        }
    }
}

/// The gate delays a new script during a pause. One within a transaction that only reads is logged when it is next used.
fn keep(engine: &mut Engine, sha: Sha, is_loaded: bool, now: Monotonic) {
    if !is_kept(&engine.proxies.table, sha, is_loaded) && engine.pause.active(now).is_none() {
        let text = engine.scripts.text(sha).unwrap_or_default().to_vec();
        log(engine, Note::Script { sha: sha.to_hex().as_bytes(), is_loaded, text: &text });
    }
}

fn is_kept(table: &Table, sha: Sha, is_loaded: bool) -> bool {
    table.script(sha.to_hex().as_bytes()).is_some_and(|(_, was_loaded)| was_loaded || !is_loaded)
}

/// Whether a request has the text of a script that the log lacks.
pub(super) fn brings_script(table: &Table, command: &str, request: Request<'_>) -> bool {
    match command {
        "eval" | "eval_ro" => !is_kept(table, Sha::of(request.arg(1)), false),
        "script|load" => !is_kept(table, Sha::of(request.arg(2)), true),
        _ => false,
    }
}

/// Must be called when SCRIPT FLUSH has emptied the cache.
pub(crate) fn on_flush(engine: &mut Engine) {
    if engine.proxies.table.has_scripts() && engine.is_serving_group() {
        log(engine, Note::FlushScripts);
    }
}

/// Puts the logged scripts that a request names into the cache, before the gates look at their flags.
pub(super) fn recall(engine: &mut Engine, command: &str, request: Request<'_>) {
    let names = match command {
        "evalsha" | "evalsha_ro" => request.iter_from(1).take(1),
        "script|exists" | "script|show" => request.iter_from(2).take(usize::MAX),
        _ => return,
    };
    for sha in names.filter_map(Sha::parse) {
        let is_lacking = !engine.scripts.knows(sha) && !engine.is_script_suspended();
        if let Some((text, is_loaded)) =
            is_lacking.then(|| engine.proxies.table.script(sha.to_hex().as_bytes())).flatten()
        {
            sometimes!("proxy: script is taken from the log");
            // If it does not compile here, the request gets NOSCRIPT, and the client sends it again.
            let _ = engine.hold_script(&text, is_loaded);
        }
    }
}
