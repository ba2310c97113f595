//! The users that modules make or look up. Without the lock, their rules can be neither read nor changed.

use std::mem::take;
use std::sync::{Mutex, OnceLock};

use seawall_base::protocol::request::OwnedRequest;
use seawall_base::text::quote::split_args;
use seawall_engine::access::for_modules as accounts;
use seawall_engine::session::User;
use seawall_engine::{Engine, host};

use crate::context::{Context, Owner};
use crate::ffi::{CText, OK, Out, Status, functions, locked};
use crate::scope::{Scope, with_engine};
use crate::text::{Held, Text};
use crate::wake::wake;

functions! {
    CreateModuleUser => create,
    GetModuleUserFromUserName => find,
    FreeModuleUser => free,
    SetModuleUserACL => add_rule,
    SetModuleUserACLString => add_rules,
    GetModuleUserACLString => rules,
    SetContextUser => set_for_calls,
}

/// The users that threads have freed without the lock.
static FREED: Mutex<Vec<User>> = Mutex::new(Vec::new());

pub struct ModuleUser {
    pub name: Vec<u8>,
    /// The account of a user that the module has made, from its first use. Any other is looked up each time, since it
    /// may be deleted.
    own: Option<OnceLock<User>>,
}

impl ModuleUser {
    fn new(name: &[u8], is_own: bool) -> Box<ModuleUser> {
        Box::new(ModuleUser { name: name.to_vec(), own: is_own.then(OnceLock::new) })
    }

    pub fn account(&self, engine: &mut Engine) -> User {
        match &self.own {
            Some(own) => *own.get_or_init(|| accounts::create(engine, &self.name)),
            None => engine.accounts.find(&self.name).unwrap_or(User::Removed),
        }
    }

    fn own_account(&self) -> Option<User> {
        self.own.as_ref()?.get().copied()
    }

    fn change(&self, words: &[&[u8]]) -> Result<(), String> {
        let change = if self.own.is_some() { Self::change_own } else { Self::change_listed };
        with_engine(|engine, scope| change(self, engine, scope, words))
            .ok_or("A module can't change a user here")?
    }

    fn change_own(&self, engine: &mut Engine, scope: Scope, words: &[&[u8]]) -> Result<(), String> {
        let user = self.account(engine);
        // The table gets the commands of a module only when that has been loaded.
        let is_early = scope.module.is_some_and(|it| it.is_loading());
        let known = |rule: &[u8]| if is_early { Ok(()) } else { engine.table().check_rule(rule) };
        let rules = (*engine.accounts[user].rules).clone().with(words, engine.config.grammar(&known));
        accounts::set_rules(engine, user, rules.map_err(|e| e.reply())?, scope.client);
        Ok(())
    }

    /// A shared user is part of the data, and this change would reach no other node.
    fn change_listed(&self, engine: &mut Engine, scope: Scope, words: &[&[u8]]) -> Result<(), String> {
        engine.config.user(&self.name).ok_or("The user has been deleted, or is shared")?;
        let request = OwnedRequest::from_iter([&b"acl"[..], b"setuser", &self.name].iter().chain(words));
        let reply =
            host::call(engine, scope.caller(None, 0), request.request(), Default::default(), scope.now);
        let error = reply
            .map_or_else(|it| Some(it.failure().text().to_vec()), |it| it.strip_prefix(b"-").map(Vec::from));
        error.map_or(Ok(()), |text| Err(String::from_utf8_lossy(text.trim_ascii()).into()))
    }
}

extern "C" fn create(name: CText) -> Box<ModuleUser> {
    ModuleUser::new(name.bytes(), true)
}

extern "C" fn find(name: &Text) -> Option<Box<ModuleUser>> {
    with_engine(|engine, _| engine.accounts.find(name.bytes()))?.map(|_| ModuleUser::new(name.bytes(), false))
}

extern "C" fn free(user: Option<Box<ModuleUser>>) -> Status {
    if let Some(user) = user.and_then(|it| it.own_account())
        && with_engine(|engine, scope| accounts::remove(engine, user, scope.client)).is_none()
    {
        locked(&FREED).push(user);
        wake();
    }
    OK
}

pub fn remove_freed(engine: &mut Engine) {
    take(&mut *locked(&FREED)).into_iter().for_each(|user| accounts::remove(engine, user, None));
}

extern "C" fn add_rule(user: &ModuleUser, rule: CText) -> Status {
    user.change(&[rule.bytes()]).is_ok().into()
}

extern "C" fn add_rules(
    context: Option<&Context>,
    user: &ModuleUser,
    rules: CText,
    error: Out<Held>,
) -> Status {
    let words = split_args(rules.bytes()).map_err(|_| "Unbalanced quotes".to_owned());
    let reason = words.and_then(|words| user.change(&Vec::from_iter(words.iter().map(Vec::as_slice)))).err();
    let wanted = reason.as_ref().filter(|_| error.is_wanted());
    error.set_some(wanted.map(|it| Owner::of(context).string(it.trim_start_matches("ERR "))));
    reason.is_none().into()
}

extern "C" fn rules(user: &ModuleUser) -> Held {
    let words = with_engine(|engine, _| {
        let account = user.account(engine);
        engine.accounts[account].rules.line(b"").split_off(2)
    });
    Held::new(words.unwrap_or_default().join(&b' '))
}

/// A user that cannot be looked up has no rights.
extern "C" fn set_for_calls(context: &Context, user: Option<&ModuleUser>) {
    let account = |it: &ModuleUser| it.own_account().or_else(|| with_engine(|engine, _| it.account(engine)));
    context.user.set(user.map(|it| account(it).unwrap_or(User::Removed)));
}
