/* Two data types, and operations on keys. The type `old` has the first version of each callback, and `new` the second. */
#include "trace.h"

/* Its memory is never given back, so a callback for a freed value shows in the trace, and no address is used twice. */
typedef struct {
    long long number;
    _Atomic bool is_freed;
} Value;

/* The load numbers its values below this, and each copy gets a number above. */
#define FIRST_COPY 100000

static RedisModuleType *old_type, *new_type;

static Value *new_value(long long number) {
    Value *value = calloc(1, sizeof(Value));
    value->number = number;
    return value;
}

static Text name_of(const Value *value) {
    Text name = {""};
    append(&name, "%lld%s", value->number, value->is_freed ? "(freed)" : "");
    return name;
}

static Text place(int db, const RedisModuleString *key) {
    Text text = {""};
    append(&text, "%d/%s", db, text_of(key).text);
    return text;
}

static Text place_in_file(RedisModuleIO *io) { return place(RedisModule_GetDbIdFromIO(io), RedisModule_GetKeyNameFromIO(io)); }

static Text source_of(RedisModuleKeyOptCtx *ctx) { return place(RedisModule_GetDbIdFromOptCtx(ctx), RedisModule_GetKeyNameFromOptCtx(ctx)); }

static void *on_load(RedisModuleIO *io, int version) {
    Value *value = new_value(RedisModule_LoadSigned(io));
    note(NULL, "rdb_load key=%s value=%s version=%d flags=%s", place_in_file(io).text, name_of(value).text, version, flags_of(NULL).text);
    return value;
}

static void on_save(RedisModuleIO *io, void *value) {
    note(NULL, "rdb_save key=%s value=%s", place_in_file(io).text, name_of(value).text);
    RedisModule_SaveSigned(io, ((Value *)value)->number);
}

static int on_aux_load(RedisModuleIO *io, int version, int when) {
    note(NULL, "aux_load when=%d saved=%lld flags=%s", when, (long long)RedisModule_LoadSigned(io), flags_of(NULL).text);
    return REDISMODULE_OK;
}

static void on_aux_save(RedisModuleIO *io, int when) {
    note(NULL, "aux_save when=%d", when);
    RedisModule_SaveSigned(io, when);
}

static void on_free(void *value) {
    note(NULL, "free value=%s", name_of(value).text);
    ((Value *)value)->is_freed = true;
}

static void on_digest(RedisModuleDigest *digest, void *value) {
    Text key = place(RedisModule_GetDbIdFromDigest(digest), RedisModule_GetKeyNameFromDigest(digest));
    note(NULL, "digest key=%s value=%s", key.text, name_of(value).text);
    RedisModule_DigestAddLongLong(digest, ((Value *)value)->number);
    RedisModule_DigestEndSequence(digest);
}

static void on_unlink(RedisModuleString *key, const void *value) { note(NULL, "unlink key=%s value=%s", text_of(key).text, name_of(value).text); }

static void on_unlink2(RedisModuleKeyOptCtx *ctx, const void *value) { note(NULL, "unlink key=%s value=%s", source_of(ctx).text, name_of(value).text); }

static Value *copy_of(const Value *value, Text from, Text to) {
    static long long copies;
    note(NULL, "copy key=%s to=%s value=%s", from.text, to.text, name_of(value).text);
    return new_value(FIRST_COPY + copies++);
}

static void *on_copy(RedisModuleString *from, RedisModuleString *to, const void *value) { return copy_of(value, text_of(from), text_of(to)); }

static void *on_copy2(RedisModuleKeyOptCtx *ctx, const void *value) {
    return copy_of(value, source_of(ctx), place(RedisModule_GetToDbIdFromOptCtx(ctx), RedisModule_GetToKeyNameFromOptCtx(ctx)));
}

static size_t on_mem_usage(const void *value) {
    note(NULL, "mem_usage value=%s", name_of(value).text);
    return sizeof(Value);
}

static size_t on_mem_usage2(RedisModuleKeyOptCtx *ctx, const void *value, size_t samples) {
    note(NULL, "mem_usage key=%s value=%s samples=%zu", source_of(ctx).text, name_of(value).text, samples);
    return sizeof(Value);
}

/* With an effort of 0, Redis frees an unlinked value in the background. */
static size_t on_free_effort2(RedisModuleKeyOptCtx *ctx, const void *value) { return ((const Value *)value)->number % 2; }

static Text describe(RedisModuleKey *key) {
    Text text = {""};
    append(&text, "%d", RedisModule_KeyType(key));
    if (RedisModule_KeyType(key) == REDISMODULE_KEYTYPE_MODULE) append(&text, ":%s", name_of(RedisModule_ModuleTypeGetValue(key)).text);
    return text;
}

/* Redis cannot open a key by the very string that comes with `loaded`. */
Text describe_key(RedisModuleCtx *ctx, RedisModuleString *name) {
    RedisModuleString *copy = RedisModule_CreateStringFromString(ctx, name);
    RedisModuleKey *key = RedisModule_OpenKey(ctx, copy, REDISMODULE_READ | REDISMODULE_OPEN_KEY_NOEFFECTS);
    Text text = describe(key);
    RedisModule_CloseKey(key);
    RedisModule_FreeString(ctx, copy);
    return text;
}

static int operate(RedisModuleKey *key, RedisModuleString *operation, RedisModuleString *argument) {
    long long number = number_of(argument);
    if (is_word(operation, "old")) return RedisModule_ModuleTypeSetValue(key, old_type, new_value(number));
    if (is_word(operation, "new")) return RedisModule_ModuleTypeSetValue(key, new_type, new_value(number));
    if (is_word(operation, "replace")) return RedisModule_ModuleTypeReplaceValue(key, new_type, new_value(number), NULL);
    if (is_word(operation, "string")) return RedisModule_StringSet(key, argument);
    if (is_word(operation, "push")) return RedisModule_ListPush(key, REDISMODULE_LIST_TAIL, argument);
    if (is_word(operation, "pop")) return RedisModule_ListDelete(key, 0);
    if (is_word(operation, "field")) return !RedisModule_HashSet(key, REDISMODULE_HASH_CFIELDS, "f", argument, NULL);
    if (is_word(operation, "score")) return RedisModule_ZsetAdd(key, 1, argument, NULL);
    if (is_word(operation, "expire")) return RedisModule_SetExpire(key, 1000000);
    if (is_word(operation, "delete")) return RedisModule_DeleteKey(key);
    if (is_word(operation, "unlink")) return RedisModule_UnlinkKey(key);
    abort();
}

/* TRACE.WRITE key operation number: also sends an event, and signals the key to waiting clients. */
COMMAND(write_key) {
    enter_command(ctx, argv, argc);
    RedisModuleKey *key = RedisModule_OpenKey(ctx, argv[1], REDISMODULE_READ | REDISMODULE_WRITE);
    int status = operate(key, argv[2], argv[3]);
    RedisModule_CloseKey(key);
    if (status == REDISMODULE_OK) {
        RedisModule_NotifyKeyspaceEvent(ctx, REDISMODULE_NOTIFY_MODULE, "trace.write", argv[1]);
        RedisModule_SignalKeyAsReady(ctx, argv[1]);
    }
    RedisModule_ReplicateVerbatim(ctx);
    RedisModule_ReplyWithLongLong(ctx, status);
    return leave();
}

/* TRACE.READ key */
COMMAND(read_key) {
    enter_command(ctx, argv, argc);
    RedisModuleKey *key = RedisModule_OpenKey(ctx, argv[1], REDISMODULE_READ);
    RedisModule_ReplyWithSimpleString(ctx, describe(key).text);
    RedisModule_CloseKey(key);
    return leave();
}

void register_types(RedisModuleCtx *ctx) {
    RedisModuleTypeMethods common = {
        .version = REDISMODULE_TYPE_METHOD_VERSION, .rdb_load = on_load, .rdb_save = on_save, .free = on_free, .digest = on_digest};
    RedisModuleTypeMethods old = common, new = common;
    old.unlink = on_unlink;
    old.copy = on_copy;
    old.mem_usage = on_mem_usage;
    new.unlink2 = on_unlink2;
    new.copy2 = on_copy2;
    new.mem_usage2 = on_mem_usage2;
    new.free_effort2 = on_free_effort2;
    new.aux_load = on_aux_load;
    new.aux_save = on_aux_save;
    new.aux_save_triggers = REDISMODULE_AUX_BEFORE_RDB | REDISMODULE_AUX_AFTER_RDB;
    old_type = RedisModule_CreateDataType(ctx, "trace-old", 1, &old);
    new_type = RedisModule_CreateDataType(ctx, "trace-new", 2, &new);
    add_command(ctx, "trace.write", write_key, "write", 1);
    add_command(ctx, "trace.read", read_key, "readonly", 1);
}
