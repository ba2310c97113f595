//! Makes a random request of a command. The grammar gives its structure, and a [`Vocabulary`] its values.

use crate::grammar::{Argument, Form};
use crate::random::Random;

/// The words of a request.
pub type Words = Vec<Vec<u8>>;

/// The request for which an argument is made.
pub struct Context<'a> {
    /// The command's group.
    pub group: &'a str,
    /// The command's name. That of a subcommand is `parent|sub`.
    pub command: &'a str,
    /// The words before the argument.
    pub before: &'a [Vec<u8>],
}

/// The values of which requests are made.
pub trait Vocabulary {
    /// A value for an argument that is neither a choice, a block nor a fixed word.
    fn word(&mut self, argument: &Argument, context: &Context<'_>, random: &mut Random) -> Vec<u8>;

    /// How often an argument that can be repeated is given. At least 1.
    fn repetitions(&mut self, argument: &Argument, random: &mut Random) -> usize;

    /// Called for each argument that a request gets.
    fn note(&mut self, _argument: &Argument) {}
}

/// Makes a request. A few in a hundred are cut short, or have a wrong number in an argument such as `numkeys`.
pub fn make(form: &Form, vocabulary: &mut impl Vocabulary, random: &mut Random) -> Words {
    let words = form.name.iter().map(|word| word.clone().into_bytes()).collect();
    let mut draft = Draft { group: &form.group, command: &form.name.join("|"), words, vocabulary, random };
    draft.add_all(&form.arguments);
    let mut words = draft.words;
    if random.percent(1) {
        words.truncate(1 + random.below(words.len()));
    }
    words
}

/// A request that is being made.
struct Draft<'a, V> {
    group: &'a str,
    command: &'a str,
    words: Words,
    vocabulary: &'a mut V,
    random: &'a mut Random,
}

impl<V: Vocabulary> Draft<'_, V> {
    /// An argument such as `numkeys` is filled in once the arguments after it are known.
    fn add_all(&mut self, arguments: &[Argument]) {
        let mut number_at = None;
        for argument in arguments {
            if argument.kind == "integer" && argument.name.starts_with("num") && !argument.optional {
                number_at = Some(self.add_number(argument));
            } else if !(argument.optional && self.random.percent(60)) {
                let count = self.add(argument);
                if let Some(at) = number_at.take_if(|_| argument.multiple)
                    && !self.random.percent(3)
                {
                    self.words[at] = count.to_string().into_bytes();
                }
            }
        }
    }

    /// Returns where the number stands.
    fn add_number(&mut self, argument: &Argument) -> usize {
        self.vocabulary.note(argument);
        self.words.extend(argument.token.clone().map(String::into_bytes));
        self.words.push(b"1".to_vec());
        self.words.len() - 1
    }

    /// Returns how often the argument was added.
    fn add(&mut self, argument: &Argument) -> usize {
        self.vocabulary.note(argument);
        let count = if argument.multiple { self.vocabulary.repetitions(argument, self.random) } else { 1 };
        for repetition in 0..count {
            let token = argument.token.as_ref().filter(|_| repetition == 0 || argument.multiple_token);
            self.words.extend(token.map(|token| token.clone().into_bytes()));
            self.add_value(argument);
        }
        count
    }

    fn add_value(&mut self, argument: &Argument) {
        match argument.kind.as_str() {
            "pure-token" => {}
            "oneof" => {
                let part = self.random.pick(&argument.parts);
                self.add(part);
            }
            "block" if argument.name == "streams" => self.add_streams(argument),
            "block" => self.add_all(&argument.parts),
            _ => self.add_word(argument),
        }
    }

    /// Adds the keys and IDs of XREAD or XREADGROUP, which must be equal in number.
    fn add_streams(&mut self, argument: &Argument) {
        let count = 1 + self.random.below(2);
        for part in &argument.parts {
            self.vocabulary.note(part);
            (0..count).for_each(|_| self.add_word(part));
        }
    }

    fn add_word(&mut self, argument: &Argument) {
        let context = Context { group: self.group, command: self.command, before: &self.words };
        let word = self.vocabulary.word(argument, &context, self.random);
        self.words.push(word);
    }
}
