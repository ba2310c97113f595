//! Any ACL file is refused without a change, or gives users that ACL SAVE keeps.
#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use seawall::commands;
use seawall::config::Config;
use seawall::engine::table::CommandTable;

static TABLE: LazyLock<CommandTable> = LazyLock::new(commands::table);
static START: LazyLock<Config> = LazyLock::new(Config::default);

fuzz_target!(|text: &[u8]| {
    let (mut config, known) = (START.clone(), |rule: &[u8]| TABLE.check_rule(rule));
    if config.load_users(text, &known).is_err() {
        return assert_eq!(config, *START);
    }
    let lines = config.user_lines();
    config.load_users(&lines.join(&b'\n'), &known).expect("its own file");
    assert_eq!(config.user_lines(), lines);
});
