/* Blocked clients: those that wait in a queue for an item, for a thread, or for keys. */
#include "trace.h"

#include <pthread.h>
#include <semaphore.h>

/* Its memory is never given back, so a callback that comes too late shows in the trace. */
typedef struct Waiter {
    long long number;
    RedisModuleBlockedClient *handle;
    /* The command's own array, which the module has neither copied nor retained. */
    RedisModuleString **argv;
    int argc;
    /* A waiter that lingers stays in the queue after a timeout or a disconnect, until it is handed an item. */
    bool lingers, waits_for_keys, is_unblocked, is_freed;
    /* The callbacks that have ended its wait, and those of them that were timeouts after UnblockClient. */
    int endings, late_timeouts;
    struct Waiter *next;
} Waiter;

int waits_begun;
static Waiter *waiters;
static sem_t released;

static Waiter *waiter_of(RedisModuleBlockedClient *handle) {
    Waiter *waiter = waiters;
    while (waiter && (waiter->handle != handle || waiter->is_freed)) waiter = waiter->next;
    return waiter;
}

/* A wait for keys is over with its callback, while any other needs UnblockClient. */
static Waiter *oldest_in_queue(void) {
    Waiter *oldest = NULL;
    for (Waiter *waiter = waiters; waiter; waiter = waiter->next)
        if (!waiter->is_unblocked && !(waiter->waits_for_keys && waiter->endings)) oldest = waiter;
    return oldest;
}

static void unblock(Waiter *waiter) {
    waiter->is_unblocked = true;
    pending_callbacks++;
    RedisModule_UnblockClient(waiter->handle, waiter);
}

static void end_early(Waiter *waiter) {
    waiter->endings++;
    if (!waiter->is_unblocked && !waiter->lingers && !waiter->waits_for_keys) unblock(waiter);
}

/* Returns the waiter, or NULL if the context has the handle of none. */
static Waiter *note_callback(const char *kind, RedisModuleCtx *ctx, RedisModuleString **argv, int argc) {
    Waiter *waiter = waiter_of(RedisModule_GetBlockedClientHandle(ctx));
    Text ready = text_of(RedisModule_GetBlockedClientReadyKey(ctx));
    note(ctx, "%s %s waiter=%lld same_argv=%d has_data=%d is_reply=%d is_timeout=%d ready=%s client=%d", kind, words_of(argv, argc).text,
         waiter ? waiter->number : -1, waiter && waiter->argv == argv, waiter && RedisModule_GetBlockedClientPrivateData(ctx) == waiter,
         RedisModule_IsBlockedReplyRequest(ctx), RedisModule_IsBlockedTimeoutRequest(ctx), ready.text, client_number(RedisModule_GetClientId(ctx)));
    return waiter;
}

COMMAND(on_reply) {
    Waiter *waiter = note_callback("wait_reply", ctx, argv, argc);
    if (waiter) waiter->endings++;
    return RedisModule_ReplyWithSimpleString(ctx, "served");
}

COMMAND(on_timeout) {
    Waiter *waiter = note_callback("wait_timeout", ctx, argv, argc);
    if (waiter) {
        waiter->late_timeouts += waiter->is_unblocked && !waiter->waits_for_keys;
        end_early(waiter);
    }
    return RedisModule_ReplyWithSimpleString(ctx, "timeout");
}

static void on_disconnect(RedisModuleCtx *ctx, RedisModuleBlockedClient *handle) {
    Waiter *waiter = waiter_of(handle);
    note(ctx, "wait_disconnect waiter=%lld client=%d", waiter ? waiter->number : -1, client_number(RedisModule_GetClientId(ctx)));
    if (waiter) end_early(waiter);
}

/* In Redis this context has no database if the client has gone. */
static void on_free(RedisModuleCtx *ctx, void *data) {
    Waiter *waiter = data;
    note(NULL, "wait_free waiter=%lld disconnected=%d again=%d", waiter->number, RedisModule_BlockedClientDisconnected(ctx), waiter->is_freed);
    note(NULL, "wait_summary waiter=%lld endings=%d late_timeouts=%d", waiter->number, waiter->endings, waiter->late_timeouts);
    pending_callbacks -= waiter->is_unblocked && !waiter->is_freed;
    waiter->is_freed = true;
}

static Waiter *new_waiter(RedisModuleString **argv, int argc) {
    Waiter *waiter = malloc(sizeof(Waiter));
    *waiter = (Waiter){.number = number_of(argv[1]), .argv = argv, .argc = argc, .next = waiters};
    waits_begun++;
    return waiters = waiter;
}

static bool refuses_to_block(RedisModuleCtx *ctx) {
    bool may_not = RedisModule_GetContextFlags(ctx) & REDISMODULE_CTX_FLAGS_DENY_BLOCKING;
    if (may_not) RedisModule_ReplyWithSimpleString(ctx, "may not block");
    return may_not;
}

/* TRACE.WAIT number timeout_ms leaves|lingers */
COMMAND(wait_in_queue) {
    enter_command(ctx, argv, argc);
    if (refuses_to_block(ctx)) return leave();
    Waiter *waiter = new_waiter(argv, argc);
    waiter->lingers = is_word(argv[3], "lingers");
    waiter->handle = RedisModule_BlockClient(ctx, on_reply, on_timeout, on_free, number_of(argv[2]));
    RedisModule_SetDisconnectCallback(waiter->handle, on_disconnect);
    return leave();
}

/* TRACE.HAND: unblocks the oldest waiter, and replies with its number. */
COMMAND(hand) {
    enter_command(ctx, argv, argc);
    Waiter *waiter = oldest_in_queue();
    if (waiter) unblock(waiter);
    RedisModule_ReplyWithLongLong(ctx, waiter ? waiter->number : -1);
    return leave();
}

/* It writes its lines under the lock, which orders them with those of the main thread. */
static void *work(void *data) {
    Waiter *waiter = data;
    while (sem_wait(&released)) continue;
    Text words = words_of(waiter->argv, waiter->argc);
    RedisModuleCtx *ctx = RedisModule_GetThreadSafeContext(waiter->handle);
    RedisModule_ThreadSafeContextLock(ctx);
    note(ctx, "thread %s", words.text);
    enter();
    write_through_call(ctx, text_of(waiter->argv[2]).text);
    leave();
    RedisModule_ThreadSafeContextUnlock(ctx);
    RedisModule_FreeThreadSafeContext(ctx);
    RedisModule_UnblockClient(waiter->handle, waiter);
    return NULL;
}

/* TRACE.THREAD number key: after TRACE.RELEASE, a thread reads the arguments and writes the key. */
COMMAND(wait_for_thread) {
    enter_command(ctx, argv, argc);
    Waiter *waiter = new_waiter(argv, argc);
    waiter->is_unblocked = true;
    waiter->handle = RedisModule_BlockClient(ctx, on_reply, on_timeout, on_free, 0);
    pthread_t thread;
    if (pthread_create(&thread, NULL, work, waiter) || pthread_detach(thread)) abort();
    return leave();
}

/* TRACE.RELEASE */
COMMAND(release) {
    enter_command(ctx, argv, argc);
    pending_callbacks++;
    sem_post(&released);
    RedisModule_ReplyWithSimpleString(ctx, "OK");
    return leave();
}

/* Takes the key if it holds a list or a value with an even number. */
static bool take(RedisModuleCtx *ctx, RedisModuleString *name) {
    Text holds = describe_key(ctx, name);
    const char *number = strchr(holds.text, ':');
    if (number ? atoll(number + 1) % 2 : atoi(holds.text) != REDISMODULE_KEYTYPE_LIST) return false;
    RedisModuleKey *key = RedisModule_OpenKey(ctx, name, REDISMODULE_WRITE);
    RedisModule_DeleteKey(key);
    RedisModule_CloseKey(key);
    RedisModule_Replicate(ctx, "DEL", "s", name);
    note(NULL, "taken key=%s", text_of(name).text);
    return true;
}

COMMAND(on_ready) {
    Waiter *waiter = note_callback("wait_ready", ctx, argv, argc);
    enter();
    bool is_taken = take(ctx, RedisModule_GetBlockedClientReadyKey(ctx));
    leave();
    if (!is_taken) return REDISMODULE_ERR;
    if (waiter) waiter->endings++;
    return RedisModule_ReplyWithSimpleString(ctx, "taken");
}

/* TRACE.TAKE number timeout_ms flags key... */
COMMAND(wait_for_keys) {
    enter_command(ctx, argv, argc);
    for (int at = 4; at < argc; at++) {
        if (!take(ctx, argv[at])) continue;
        waits_begun++;
        RedisModule_ReplyWithSimpleString(ctx, "taken");
        return leave();
    }
    Waiter *waiter = new_waiter(argv, argc);
    waiter->waits_for_keys = true;
    waiter->handle = RedisModule_BlockClientOnKeysWithFlags(ctx, on_ready, on_timeout, on_free, number_of(argv[2]), argv + 4, argc - 4, waiter, number_of(argv[3]));
    RedisModule_SetDisconnectCallback(waiter->handle, on_disconnect);
    return leave();
}

void register_waits(RedisModuleCtx *ctx) {
    sem_init(&released, 0, 0);
    add_command(ctx, "trace.wait", wait_in_queue, "", 0);
    add_command(ctx, "trace.hand", hand, "", 0);
    add_command(ctx, "trace.thread", wait_for_thread, "write", 2);
    add_command(ctx, "trace.release", release, "", 0);
    if (RedisModule_CreateCommand(ctx, "trace.take", wait_for_keys, "write", 4, -1, 1) != REDISMODULE_OK) abort();
}
