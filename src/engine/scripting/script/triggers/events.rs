//! The names of the keyspace events that fire triggers. A simulation asserts that no other event does.

/// Events that a loadable module reports itself fire no trigger.
const FIRING: &str = "append ardel ardelrange arinsert armset arring arseek arset bless copy_to del expire expired \
    georadiusstore geosearchstore hdel hexpire hexpired hincrby hincrbyfloat hpersist hset incrby incrbyfloat \
    json.arrappend json.arrinsert json.arrpop json.arrtrim json.clear json.del json.merge json.mset json.numincrby \
    json.nummultby json.numpowby json.set json.strappend json.toggle linsert lpop lpush lrem lset ltrim move_from move_to \
    persist pfadd phdel phmset phpathdel phset rename_from rename_to restore rpop rpush sadd sdiffstore set setbit \
    setrange sexpire sexpired sinterstore sortstore spersist spop srem sunionstore ts.add ts.add:dest ts.alter ts.create \
    ts.createrule:dest ts.createrule:src ts.decrby ts.del ts.deleterule:dest ts.deleterule:src ts.incrby unbless xadd xdel \
    xgroup-create xgroup-createconsumer xgroup-delconsumer xgroup-destroy xgroup-setid xsetid xtrim zadd zdiffstore zincr \
    zinterstore zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore";

pub(super) fn all() -> impl Iterator<Item = &'static str> {
    FIRING.split(' ')
}
