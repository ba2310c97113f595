//! Random writes, merge steps and snapshots, against the model.

use std::rc::Rc;

use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::schema::Definition;
use seawall_search_query::work::Work;

use super::generate::{Random, TAG, definition, tune};
use super::model::{Entry, Model};
use super::sliced::{finish, merge_all, search};
use crate::{Collect, Options, Order, Scorer, Snapshot, Statistics, Store, Terms};

const SLICES: [usize; 5] = [0, 7, 60, 900, 25_000];

struct History {
    random: Random,
    store: Store,
    model: Model,
    key_count: usize,
}

impl History {
    fn new(seed: u64, key_count: usize, field_count: usize) -> History {
        let (mut random, mut definition) = (Random(seed), definition());
        let options = &mut definition.options;
        [options.no_offsets, options.no_fields, options.no_frequencies] = [(); 3].map(|()| random.one_in(9));
        definition.fields.truncate(field_count);
        let mut model = Model::default();
        model.definition = Rc::new(definition);
        History { random, store: Store::new(Rc::clone(&model.definition)), model, key_count }
    }

    fn add_fields(&mut self) {
        self.model.definition =
            Rc::new(Definition { fields: definition().fields, ..(*self.model.definition).clone() });
        self.store.redefine(Rc::clone(&self.model.definition));
    }

    fn change(&mut self, removals_in_ten: usize) {
        let key = self.random.key(self.key_count);
        if self.random.below(10) < removals_in_ten {
            assert_eq!(self.store.remove(&key), self.model.remove(&key));
        } else {
            let document = self.random.document(&self.model.definition);
            let doc = self.store.put(&key, &document, self.random.0.into(), &mut Work::slice());
            let old = self.model.insert(&key, Entry::new(doc, &self.model.definition, document));
            assert_eq!((self.store.find(&key), old.unwrap_or(doc)), (Some(doc), doc));
        }
        while self.random.one_in(2) || self.store.is_behind() {
            self.store.step(&mut Work::of_units(self.random.pick(&SLICES[..4])));
        }
        assert_eq!(self.store.memory_bytes(), self.store.recount_bytes());
    }

    fn run(&mut self, rounds: usize, changes: usize, queries: usize) {
        for round in 0..rounds {
            let held = self.random.one_in(2).then(|| (self.store.snapshot(), self.model.clone()));
            let removals_in_ten = self.random.pick(&[0, 0, 2, 2, 10]).min(2 * round);
            (0..changes).for_each(|_| self.change(removals_in_ten));
            let (snapshot, model) = held.unwrap_or_else(|| (self.store.snapshot(), self.model.clone()));
            check_contents(&mut self.random, &snapshot, &model);
            (0..queries).for_each(|_| check_query(&mut self.random, &snapshot, &model));
        }
    }
}

fn check_contents(random: &mut Random, snapshot: &Snapshot, model: &Model) {
    assert_eq!(snapshot.len(), model.entries.len());
    for (key, entry) in &model.entries {
        let field = random.below(model.definition.fields.len());
        assert_eq!(
            (snapshot.key(entry.doc), snapshot.column(entry.doc, field)),
            (&key[..], entry.column(field))
        );
    }
    let (field, pattern) = (random.pick(&[None, Some(TAG)]), random.pattern());
    let mut terms = Terms::new(snapshot.clone(), field, pattern.clone());
    assert_eq!(finish(random.pick(&SLICES), |work| terms.step(work)), model.terms(field, &pattern));
}

fn random_options(random: &mut Random, len: usize) -> Options {
    let docs = |random: &mut Random| random.several(&[1, 5, len], |it| it.below(len + 9) as DocId);
    let mut range = DocSet::default();
    docs(random).into_iter().for_each(|doc| range.insert(doc));
    let within = random.one_in(6).then(|| docs(random));
    Options {
        scorer: random.scorer(),
        collect: random.collect(),
        within,
        ranges: vec![range],
        statistics: None,
    }
}

fn check_query(random: &mut Random, snapshot: &Snapshot, model: &Model) {
    let (root, options) = (random.node(3), random_options(random, snapshot.len()));
    let mut found = search(snapshot, &root, &options, random.pick(&SLICES));
    let (order, most) =
        if let Collect::Best(order, most) = options.collect { (order, most) } else { (Order::Key, 0) };
    let all = model.search(&root, &options, order);
    if order == Order::Any {
        found.hits.sort_by_key(|hit| hit.doc);
    }
    assert_eq!(
        (found.total, &found.hits[..]),
        (all.len(), &all[..most.min(all.len())]),
        "{root:?} {options:?}"
    );
    if options.collect == Collect::Set {
        assert!(
            found.set.len() == all.len() && all.iter().all(|hit| found.set.contains(hit.doc)),
            "{root:?}"
        );
    }
}

#[test]
fn tiny_segments_and_slices_give_the_answers_of_the_model() {
    for seed in 0..24 {
        println!("seed {seed}");
        tune(seed);
        let mut history = History::new(seed, [5, 40, 200][seed as usize % 3], 5);
        history.run(4, 15, 6);
        history.add_fields();
        history.run(16, 15, 6);
        finish(7, |work| history.store.free_step(work).then_some(()));
        assert_eq!(history.store.figures().segments, 0);
    }
}

#[test]
fn segments_of_the_usual_size_give_the_answers_of_the_model() {
    History::new(1, 5000, usize::MAX).run(4, 1500, 12);
}

#[test]
fn removing_all_documents_frees_all_memory() {
    for seed in 0..8 {
        tune(seed);
        let mut history = History::new(seed, 100, usize::MAX);
        let empty_bytes = history.store.memory_bytes();
        (0..200).for_each(|_| history.change(1));
        history.model.entries.keys().for_each(|key| assert!(history.store.remove(key).is_some()));
        merge_all(&mut history.store);
        assert_eq!(history.store.memory_bytes(), empty_bytes);
    }
}

#[test]
fn compaction_leaves_no_surplus_and_changes_no_answer() {
    for seed in 0..8 {
        tune(seed);
        let mut history = History::new(seed, 100, usize::MAX);
        (0..200).for_each(|_| history.change(1));
        assert!(history.store.surplus_bytes() > 0);
        history.store.compact();
        merge_all(&mut history.store);
        assert_eq!(history.store.surplus_bytes(), 0);
        history.run(1, 5, 10);
    }
}

#[test]
fn shards_with_summed_statistics_score_as_one_index() {
    let mut whole = History::new(2, 60, usize::MAX);
    (0..100).for_each(|_| whole.change(1));
    let mut shards = [(); 2].map(|()| Store::new(Rc::clone(&whole.model.definition)));
    for (key, entry) in &whole.model.entries {
        shards[whole.random.below(2)].put(key, &entry.document, 0, &mut Work::slice());
    }
    for scorer in [Scorer::Bm25Std, Scorer::TfIdf].repeat(30) {
        let root = whole.random.node(2);
        let mut options =
            Options { scorer: Some(scorer), collect: Collect::Statistics, ..Options::default() };
        let sum = sum(shards.iter().map(|shard| search(&shard.snapshot(), &root, &options, 7).statistics));
        options.collect = Collect::Best(Order::Key, usize::MAX);
        let expected = search(&whole.store.snapshot(), &root, &options, 7).hits;
        options.statistics = Some(Rc::new(sum));
        for shard in &shards {
            let own =
                expected.iter().filter_map(|hit| Some((shard.find(whole.store.key(hit.doc))?, hit.score)));
            assert!(
                own.eq(search(&shard.snapshot(), &root, &options, 7)
                    .hits
                    .iter()
                    .map(|it| (it.doc, it.score)))
            );
        }
    }
}

fn sum(all: impl Iterator<Item = Statistics>) -> Statistics {
    all.fold(Statistics::default(), |mut sum, it| {
        it.terms.into_iter().for_each(|(term, count)| *sum.terms.entry(term).or_default() += count);
        Statistics { documents: sum.documents + it.documents, length: sum.length + it.length, ..sum }
    })
}
