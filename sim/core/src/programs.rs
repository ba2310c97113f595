//! Programs that nodes can run. The scenario decides what each does.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::Ended;

/// What a program does when it is called with these words, its path first. Returns how long it runs by the
/// node's clock, and how it ends.
pub type Behaviour = Rc<dyn Fn(&[String]) -> (Duration, Ended)>;

/// The programs that all machines have.
#[derive(Default)]
pub struct Programs {
    by_path: RefCell<BTreeMap<String, Behaviour>>,
    last_process: RefCell<u32>,
}

impl Programs {
    /// Puts a program at this path.
    pub fn add(&self, path: &str, behaviour: Behaviour) {
        self.by_path.borrow_mut().insert(path.to_owned(), behaviour);
    }

    /// Calls a program. Returns the ID of its process, how long it runs, and how it ends. `None` if there is
    /// none at that path.
    pub fn call(&self, words: &[String]) -> Option<(u32, Duration, Ended)> {
        let behaviour = self.by_path.borrow().get(words.first()?).cloned()?;
        let (lasts, ended) = behaviour(words);
        let mut process = self.last_process.borrow_mut();
        *process += 1;
        Some((*process, lasts, ended))
    }

    /// Removes all programs.
    pub fn clear(&self) {
        self.by_path.take();
    }
}
