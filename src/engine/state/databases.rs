//! The states of all modules in all databases as one.

use std::any::Any;

use seawall_base::protocol::request::Request;
use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::aof::BaseForm;

use super::contract::{Change, Figure, ModuleState, Record, Records, Status, Turn};
use super::data::Data;
use super::one_module::OneModule;
use super::serial::Serial;

/// The states that belong to one set of data. For names, auxiliary types, exports and gossip, ask each of
/// [`Databases::modules`].
#[derive(Default)]
pub struct Databases {
    modules: Vec<OneModule>,
    /// The module that takes the next step.
    turn: usize,
    pub(super) serial: Serial,
}

impl Databases {
    /// `states` has that of database 0 for each module.
    pub(crate) fn new(states: impl Iterator<Item = Box<dyn ModuleState>>) -> Databases {
        Databases { modules: states.map(OneModule::new).collect(), ..Databases::default() }
    }

    /// For each module, its states of all databases as one.
    pub fn modules(&self) -> impl Iterator<Item = &dyn ModuleState> {
        self.modules.iter().map(|module| module as _)
    }

    /// The states of one module, in the order of their databases.
    pub fn all<S: ModuleState>(&self) -> impl Iterator<Item = (usize, &S)> {
        let all = self.modules.iter().flat_map(OneModule::all);
        all.filter_map(|(db, state)| Some((db, (state as &dyn Any).downcast_ref()?)))
    }

    /// `None` if the module has no state in this database.
    pub fn get<S: ModuleState>(&self, db: usize) -> Option<&S> {
        self.of_database(db).find_map(|state| (state as &dyn Any).downcast_ref())
    }

    #[inline]
    pub(crate) fn of_database(&self, db: usize) -> impl Iterator<Item = &dyn ModuleState> {
        self.modules.iter().filter_map(move |module| module.get(db))
    }

    /// If the command table has not named the module's state, its first command makes it.
    pub(crate) fn get_or_add<S: ModuleState + Default>(&mut self, db: usize) -> &mut S {
        let place = self.modules.iter().position(OneModule::is::<S>).unwrap_or_else(|| {
            self.modules.push(OneModule::new(Box::new(S::default())));
            self.modules.len() - 1
        });
        let state: &mut dyn Any = self.modules[place].get_or_add(db);
        state.downcast_mut().expect("a sibling has the type of the first state")
    }

    /// Tells the states of a database of a change. False if none is concerned.
    #[inline]
    pub(crate) fn tell(&mut self, db: usize, change: Change<'_>) -> bool {
        let states = self.modules.iter_mut().filter_map(|module| module.get_mut(db));
        states.fold(false, |is_concerned, state| state.on_change(change) | is_concerned)
    }

    pub(crate) fn forget_empty(&mut self) {
        self.modules.iter_mut().for_each(OneModule::forget_empty);
    }
}

impl ModuleState for Databases {
    fn status(&self) -> Option<Status> {
        self.modules.iter().filter_map(OneModule::status).reduce(Status::and)
    }

    /// The change concerns the node, so the states of all databases hear of it.
    fn on_change(&mut self, change: Change<'_>) -> bool {
        self.modules.iter_mut().fold(false, |is_concerned, module| module.on_change(change) | is_concerned)
    }

    fn needs_value(&self, key: &[u8]) -> bool {
        self.modules.iter().any(|module| module.needs_value(key))
    }

    /// The modules take turns. One that has asked for cold values keeps its turn, since they are pinned only until then.
    fn step(&mut self, data: Data<'_>, turn: &mut Turn) -> bool {
        (0..self.modules.len()).any(|_| {
            let has_more = self.modules[self.turn].step(data, turn);
            self.turn = (self.turn + usize::from(!data.has_asked())) % self.modules.len();
            has_more
        })
    }

    fn dismantle(&mut self) -> bool {
        self.modules.iter_mut().all(OneModule::dismantle)
    }

    fn prepare_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        self.modules.iter_mut().all(|module| module.prepare_note(note, data))
    }

    fn apply_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        if let Some(serial) = Serial::of_note(note) {
            self.serial = serial;
            return true;
        }
        self.modules.iter_mut().any(|module| module.apply_note(note, data))
    }

    fn may_skip(&self, request: Request<'_>) -> bool {
        self.modules.iter().any(|module| module.may_skip(request))
    }

    fn load_aux(&mut self, aux: ModuleAux<'_>, data: Data<'_>) {
        if let Some(module) = self.modules.iter_mut().find(|it| it.aux_types().contains(&&*aux.type_name)) {
            module.load_aux(aux, data);
        }
    }

    fn save(&self) -> Option<Box<dyn Records>> {
        chained(self.modules.iter().map(OneModule::save).chain([self.serial.save()]))
    }

    fn fingerprint(&self) -> u64 {
        self.modules.iter().map(OneModule::fingerprint).fold(0, u64::wrapping_add)
    }

    fn figures(&self) -> Vec<Figure> {
        self.modules.iter().flat_map(OneModule::figures).collect()
    }
}

/// The records of all parts, one part after the other. `None` if no part has any.
pub(crate) fn chained(parts: impl IntoIterator<Item = Option<Box<dyn Records>>>) -> Option<Box<dyn Records>> {
    let parts = Vec::from_iter(parts.into_iter().flatten());
    (!parts.is_empty()).then(|| Box::new(Chained(parts.into_iter())) as _)
}

struct Chained(std::vec::IntoIter<Box<dyn Records>>);

impl Records for Chained {
    fn next_record(&mut self, form: BaseForm) -> Option<Record> {
        loop {
            match self.0.as_mut_slice().first_mut()?.next_record(form) {
                None => drop(self.0.next()),
                record => return record,
            }
        }
    }
}
