//! Functions of Redis 7.2 that Seawall does not support. Modules call them without a test, so they exist, and fail.
//! Newer ones that it does not support stay null, which modules test for.

use std::collections::BTreeSet;
use std::sync::Mutex;

use crate::context::Context;
use crate::ffi::{Data, ERR, Errno, Status, functions, locked};
use crate::module::Module;
use crate::scope::Scope;

/// Each line has the type of the first argument, and the result. Further arguments are ignored.
macro_rules! refused {
    ($($name:ident($first:ty) -> $result:ty = $failure:expr,)*) => {
        functions! {$(
            $name => {
                extern "C" fn fail(first: $first) -> $result {
                    refuse(stringify!($name), first.module());
                    $failure
                }
                fail
            },
        )*}
    };
}

refused! {
    SendClusterMessage(Option<&Context>) -> Status = ERR,
    RegisterClusterMessageReceiver(Option<&Context>) -> () = (),
    SetClusterFlags(Option<&Context>) -> () = (),
    RdbStreamCreateFromFile(Data) -> Data = Data::default(),
    RdbStreamFree(Data) -> () = (),
    RdbLoad(Option<&Context>) -> Status = ERR,
    RdbSave(Option<&Context>) -> Status = ERR,
    ResetDataset(i32) -> () = (),
    EventLoopAdd(i32) -> Status = ERR,
    EventLoopDel(i32) -> Status = ERR,
    CallReplyPromiseSetUnblockHandler(Data) -> () = (),
    CallReplyPromiseAbort(Data) -> Status = ERR,
}

trait FirstArgument {
    fn module(&self) -> Option<&'static Module> {
        None
    }
}

impl FirstArgument for i32 {}
impl FirstArgument for Data {}

impl FirstArgument for Option<&Context<'_>> {
    fn module(&self) -> Option<&'static Module> {
        self.and_then(|context| context.module)
    }
}

fn refuse(function: &'static str, module: Option<&'static Module>) {
    static LOGGED: Mutex<BTreeSet<(Option<&str>, &str)>> = Mutex::new(BTreeSet::new());
    let name = module.or_else(|| Scope::current()?.module).map(Module::name);
    let subject = name.map_or("A module".into(), |name| format!("The module {name}"));
    let text = format!("{subject} has called {function}, which Seawall does not support");
    if locked(&LOGGED).insert((name, function)) {
        tracing::warn!("{text}.");
    }
    if Scope::current().and_then(|scope| scope.module).is_some_and(Module::is_loading) {
        super::commands::mistake::<()>(text);
    }
    Errno::ENOTSUP.set();
}
