//! Caching scripts, and finding them again.

use super::running::{Kind, Runnable};
use super::{Script, Sha, Shebang};
use crate::scripting::lua::Outcome;
use crate::{Engine, Failure};

impl Engine {
    /// Compiles and caches a script. With `loaded` (SCRIPT LOAD) it stays until SCRIPT FLUSH.
    pub fn hold_script(&mut self, text: &[u8], loaded: bool) -> Result<Sha, Failure> {
        let sha = Sha::of(text);
        let scripts = &mut self.scripts;
        if let Some(script) = scripts.cache.get_mut(&sha) {
            scripts.evaluated -= usize::from(loaded && !script.loaded);
            script.loaded |= loaded;
            return Ok(sha);
        }
        let shebang = Shebang::of_script(text)?;
        let budget_bytes = self.script_budget_bytes();
        let scripts = &mut self.scripts;
        let outcome = scripts.machine(budget_bytes, self.stopwatch)?.compile(text);
        scripts.measure();
        let code = match outcome {
            Outcome::Compiled(code) => code,
            Outcome::NotCompiled(why) => {
                let why = String::from_utf8_lossy(&why).into_owned();
                return Err(Failure::new(format!("ERR Error compiling script (new function): {why}")));
            }
            Outcome::Thrown(thrown) => return Err(Failure::new(thrown.text)),
            _ => return Err(Failure::fixed("ERR Error compiling script")),
        };
        if !loaded {
            scripts.evict();
            scripts.evaluated += 1;
        }
        scripts.text_bytes += text.len();
        scripts.with_shebang += usize::from(shebang.is_some());
        let used = scripts.runs;
        scripts.cache.insert(sha, Script { text: text.into(), code, shebang, loaded, used });
        Ok(sha)
    }

    /// Returns a cached script to be run, and notes its use.
    pub fn script_to_run(&mut self, sha: Sha) -> Option<Runnable> {
        let scripts = &mut self.scripts;
        let script = scripts.cache.get_mut(&sha)?;
        scripts.runs += 1;
        script.used = scripts.runs;
        Some(Runnable { code: script.code, kind: Kind::Script(sha), shebang: script.shebang })
    }

    /// Removes all scripts and frees what Lua holds for them.
    pub fn flush_scripts(&mut self) {
        let all: Vec<Sha> = self.scripts.cache.keys().copied().collect();
        all.into_iter().for_each(|sha| self.scripts.forget(sha));
        self.scripts.collect();
        crate::roles::proxy::on_flush(self);
    }
}
