//! Chooses the commands that are tested, and counts what was made of them.

use seawall_differential::grammar::{Argument, Form, Grammar};
use seawall_differential::random::Random;
use seawall_differential::request::{self, Context, Vocabulary, Words};

use crate::values;

/// Groups of commands that are tested.
pub const GROUPS: &[&str] = &[
    "string",
    "list",
    "set",
    "hash",
    "sorted-set",
    "stream",
    "bitmap",
    "hyperloglog",
    "geo",
    "generic",
    "transactions",
    "scripting",
];

/// Commands that are not tested, with the reason.
const LEFT_OUT: &[(&str, &str)] = &[
    ("multi", "made with the transactions"),
    ("exec", "the same"),
    ("discard", "the same"),
    ("watch", "the same"),
    ("eval", "made with the scripts"),
    ("eval_ro", "the same"),
    ("evalsha", "the same"),
    ("evalsha_ro", "the same"),
    ("fcall", "made with the functions"),
    ("fcall_ro", "the same"),
    ("script", "concerns the server"),
    ("function", "concerns the server"),
    ("scan", "its order is the server's own"),
    ("randomkey", "chance"),
    ("wait", "needs replicas"),
    ("waitaof", "needs an AOF"),
    ("migrate", "needs a third server"),
    ("dump", "the format is a later concern"),
    ("restore", "the same"),
    ("restore-asking", "the same"),
    ("pfdebug", "shows the inside"),
    ("pfselftest", "takes long"),
    ("object|idletime", "time"),
    ("object|freq", "needs another policy"),
    ("sort_ro", "tried as sort"),
];

/// Whether a command of the grammar is tested.
pub fn is_tried(form: &Form) -> bool {
    let (first, whole) = (form.name[0].as_str(), form.name.join("|"));
    let out = |name: &str| LEFT_OUT.iter().any(|(left_out, _)| *left_out == name);
    GROUPS.contains(&form.group.as_str()) && !out(first) && !out(&whole) && !whole.ends_with("|help")
}

/// Makes random requests, and counts what it has made.
pub struct Generator {
    /// The commands to choose from.
    pub forms: Vec<Form>,
    /// How often each argument of the grammar was used.
    pub given: Vec<u64>,
    /// How often each command was made.
    pub made: Vec<u64>,
}

impl Generator {
    /// A generator that has made nothing yet.
    pub fn new(grammar: &Grammar, forms: Vec<Form>) -> Generator {
        Generator { made: vec![0; forms.len()], given: vec![0; grammar.paths.len()], forms }
    }

    /// Makes a request.
    pub fn request(&mut self, random: &mut Random) -> Words {
        let index = random.below(self.forms.len());
        self.made[index] += 1;
        request::make(&self.forms[index], &mut Provoking { given: &mut self.given }, random)
    }
}

/// The vocabulary whose requests are often wrong, so that the errors of both servers are compared too.
struct Provoking<'a> {
    given: &'a mut [u64],
}

impl Vocabulary for Provoking<'_> {
    fn word(&mut self, argument: &Argument, context: &Context<'_>, random: &mut Random) -> Vec<u8> {
        values::word(argument, context, random)
    }

    fn repetitions(&mut self, _: &Argument, random: &mut Random) -> usize {
        1 + random.below(4)
    }

    fn note(&mut self, argument: &Argument) {
        self.given[argument.id] += 1;
    }
}
