/* Keyspace events and their jobs, events of the server, and a command filter. */
#include "trace.h"

/* An event for the first key leaves a job that writes. The callback for the second key writes by itself. */
#define KEY_WITH_JOB "job"
#define KEY_WITH_WRITE "echo"
/* The load asks on its first connection whether a step has ended. */
#define POLLING_CLIENT 1

/* Modules keep the address of an event's name, and compare later names with it. */
static struct {
    const char *address;
    char *copy;
} names[128];
static size_t name_count;
/* They also keep the key of `rename_from` or `move_from` for the next event, without retaining it. */
static RedisModuleString *source_key;

/* Whether each address that was kept still has its name. */
static bool names_are_intact(void) {
    for (size_t at = 0; at < name_count; at++)
        if (strcmp(names[at].address, names[at].copy)) return false;
    return true;
}

/* Whether the name has the address that it had at its first event. */
static bool keeps_address(const char *name) {
    for (size_t at = 0; at < name_count; at++)
        if (!strcmp(names[at].copy, name)) return names[at].address == name;
    if (name_count == LENGTH(names)) abort();
    names[name_count].address = name;
    names[name_count++].copy = strdup(name);
    return true;
}

static Text source_for(const char *name, RedisModuleString *key) {
    Text text = {""};
    if (!strcmp(name, "rename_from") || !strcmp(name, "move_from")) source_key = key;
    if (!strcmp(name, "rename_to") || !strcmp(name, "move_to")) append(&text, " source=%s", text_of(source_key).text);
    return text;
}

static void on_job(RedisModuleCtx *ctx, void *cause) {
    note(ctx, "job cause=%s", (char *)cause);
    enter();
    write_through_call(ctx, "by-job");
    leave();
}

static void on_job_free(void *cause) {
    note(NULL, "job_free cause=%s", (char *)cause);
    free(cause);
}

static void add_job(RedisModuleCtx *ctx, const char *name) {
    char *cause = strdup(name);
    int status = RedisModule_AddPostNotificationJob(ctx, on_job, cause, on_job_free);
    note(NULL, "job_added ok=%d", status == REDISMODULE_OK);
    if (status != REDISMODULE_OK) free(cause);
}

static bool is_primary(RedisModuleCtx *ctx) { return RedisModule_GetContextFlags(ctx) & REDISMODULE_CTX_FLAGS_MASTER; }

static int on_key_event(RedisModuleCtx *ctx, int class, const char *name, RedisModuleString *key) {
    bool is_intact = names_are_intact(), is_same = keeps_address(name);
    /* At `new`, the value of a key of Redis may be half made. */
    Text holds = class == REDISMODULE_NOTIFY_NEW ? (Text){"?"} : describe_key(ctx, key);
    note(ctx, "event %s key=%s%s class=%#x holds=%s same_address=%d names_intact=%d", name, text_of(key).text,
         source_for(name, key).text, class, holds.text, is_same, is_intact);
    enter();
    if (is_word(key, KEY_WITH_JOB) && strcmp(name, "keymiss") && strcmp(name, "type_changed")) add_job(ctx, name);
    if (is_word(key, KEY_WITH_WRITE) && !strcmp(name, "set") && is_primary(ctx)) write_through_call(ctx, "by-event");
    return leave();
}

static void on_role(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    RedisModuleReplicationInfo *info = data;
    const char *role = subevent == REDISMODULE_EVENT_REPLROLECHANGED_NOW_MASTER ? "primary" : "replica";
    note(ctx, "role %s is_primary=%d host=%s", role, info->master, info->masterhost);
}

static void on_link(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    note(ctx, "link %s", subevent == REDISMODULE_SUBEVENT_MASTER_LINK_UP ? "up" : "down");
}

static void on_replica(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    note(ctx, "replica %s", subevent == REDISMODULE_SUBEVENT_REPLICA_CHANGE_ONLINE ? "online" : "offline");
}

/* Modules read the keys at the start of a flush, to take them out of their indexes. */
static void on_flush(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    RedisModuleFlushInfo *info = data;
    const char *stage = subevent == REDISMODULE_SUBEVENT_FLUSHDB_START ? "start" : "end";
    note(ctx, "flush %s of=%d sync=%d keys=%llu", stage, info->dbnum, info->sync, RedisModule_DbSize(ctx));
}

static void on_swap(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    RedisModuleSwapDbInfo *info = data;
    note(ctx, "swapdb %d %d keys=%llu", info->dbnum_first, info->dbnum_second, RedisModule_DbSize(ctx));
}

static void on_loading(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    static const char *const STAGES[] = {"rdb", "aof", "from-primary", "ended", "failed"};
    note(ctx, "loading %s keys=%llu", STAGES[subevent], RedisModule_DbSize(ctx));
}

static void on_client(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    RedisModuleClientInfo *info = data;
    bool is_new = subevent == REDISMODULE_SUBEVENT_CLIENT_CHANGE_CONNECTED;
    if (is_new) add_client(info->id);
    /* It connects as soon as the port is open, which may be during the load of a file. */
    if (client_number(info->id) == POLLING_CLIENT) return;
    note(ctx, "client %s client=%d selected=%d state=%#x", is_new ? "connected" : "disconnected", client_number(info->id), info->db, (int)info->flags);
}

static void on_config(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) {
    RedisModuleConfigChange *change = data;
    Text changed = {""};
    for (uint32_t at = 0; at < change->num_changes; at++) append(&changed, " %s", change->config_names[at]);
    note(ctx, "config%s", changed.text);
}

static void on_shutdown(RedisModuleCtx *ctx, RedisModuleEvent event, uint64_t subevent, void *data) { note(ctx, "shutdown"); }

/* The link between a primary and its replica has these at times that no step decides. */
static bool comes_at_any_time(RedisModuleString *command) {
    static const char *const COMMANDS[] = {"ping", "replconf", "psync", "trace.mark"};
    for (size_t at = 0; at < LENGTH(COMMANDS); at++)
        if (is_word(command, COMMANDS[at])) return true;
    return false;
}

/* It also replaces the argument `alias`, so that the other callbacks show whether they get the changed request. */
static void on_request(RedisModuleCommandFilterCtx *filter) {
    RedisModuleString *command = RedisModule_CommandFilterArgGet(filter, 0);
    int count = RedisModule_CommandFilterArgsCount(filter), client = caller_number(RedisModule_CommandFilterGetClientId(filter));
    if (client == POLLING_CLIENT || comes_at_any_time(command)) return;
    note(NULL, "filter %s arguments=%d client=%d", text_of(command).text, count, client);
    for (int at = 1; at < count; at++)
        if (is_word(RedisModule_CommandFilterArgGet(filter, at), "alias"))
            RedisModule_CommandFilterArgReplace(filter, at, RedisModule_CreateString(NULL, "a", 1));
}

void register_events(RedisModuleCtx *ctx) {
    RedisModule_SubscribeToKeyspaceEvents(ctx, RedisModule_GetKeyspaceNotificationFlagsAll(), on_key_event);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_ReplicationRoleChanged, on_role);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_MasterLinkChange, on_link);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_ReplicaChange, on_replica);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_FlushDB, on_flush);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_SwapDB, on_swap);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_Loading, on_loading);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_ClientChange, on_client);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_Config, on_config);
    RedisModule_SubscribeToServerEvent(ctx, RedisModuleEvent_Shutdown, on_shutdown);
    RedisModule_RegisterCommandFilter(ctx, on_request, 0);
}
