//! Which replicas of its former primary a promoted replica offers a partial resync.

use seawall::config::Config;

use crate::test_engine::TestEngine;

/// Whether a replica that has followed two primaries in turn keeps the earlier replication ID when it is promoted.
fn keeps_earlier_id(is_torn: bool) -> bool {
    let mut test = TestEngine::new(Config::default());
    test.engine.follow("127.0.0.1", 1, test.now);
    if is_torn {
        test.engine.lose_place();
    }
    test.engine.follow("127.0.0.1", 2, test.now);
    test.engine.promote(test.now);
    !test.ask("INFO replication").contains(&format!("master_replid2:{}", "0".repeat(40)))
}

#[test]
fn torn_data_match_no_offset_even_after_a_change_of_the_primary() {
    assert_eq!([false, true].map(keeps_earlier_id), [true, false]);
}
