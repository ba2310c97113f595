/* A module that misbehaves on request, for the checks of refusals and failures.
 * Its argument `fail` makes its start fail, and `typed` gives it a data type. */
#include "redismodule.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define COMMAND(name) static int name(RedisModuleCtx *ctx, RedisModuleString **argv, int argc)

static RedisModuleType *type;

#ifdef CALL_UNDEFINED
void undefined_function(void);
void call_undefined(void) { undefined_function(); }
#endif

#ifdef MARK
/* Shows that the library was opened, even if no function of it is called. */
__attribute__((constructor)) static void leave_mark(void) { close(creat(MARK, 0600)); }
#endif

/* FIXTURE.STAMP key: stores the time and replicates the request, so a replica that repeats it stores another time. */
COMMAND(stamp) {
    if (argc != 2) return RedisModule_WrongArity(ctx);
    RedisModule_AutoMemory(ctx);
    RedisModuleString *now = RedisModule_CreateStringFromLongLong(ctx, RedisModule_MonotonicMicroseconds());
    RedisModuleKey *key = RedisModule_OpenKey(ctx, argv[1], REDISMODULE_WRITE);
    if (!key || RedisModule_StringSet(key, now) != REDISMODULE_OK) return RedisModule_ReplyWithError(ctx, "ERR not written");
    RedisModule_ReplicateVerbatim(ctx);
    return RedisModule_ReplyWithString(ctx, now);
}

/* FIXTURE.CALL command argument...: declares neither keys nor writes, and replicates nothing. */
COMMAND(call) {
    if (argc < 2) return RedisModule_WrongArity(ctx);
    RedisModule_AutoMemory(ctx);
    RedisModuleCallReply *reply = RedisModule_Call(ctx, RedisModule_StringPtrLen(argv[1], NULL), "v", argv + 2, (size_t)argc - 2);
    return reply ? RedisModule_ReplyWithCallReply(ctx, reply) : RedisModule_ReplyWithError(ctx, "ERR not called");
}

/* FIXTURE.REPEATED command argument...: FIXTURE.CALL, which replicas and the AOF repeat. */
COMMAND(repeated) {
    RedisModule_ReplicateVerbatim(ctx);
    return call(ctx, argv, argc);
}

static void *write_carelessly(void *blocked) {
    RedisModuleCtx *ctx = RedisModule_GetThreadSafeContext(blocked);
    RedisModule_ThreadSafeContextLock(ctx);
    RedisModuleString *name = RedisModule_CreateString(NULL, "a", 1);
    RedisModuleKey *key = RedisModule_OpenKey(ctx, name, REDISMODULE_WRITE);
    RedisModule_StringSet(key, name);
    RedisModule_CloseKey(key);
    RedisModule_FreeString(NULL, name);
    RedisModule_ThreadSafeContextUnlock(ctx);
    RedisModule_ReplyWithSimpleString(ctx, "OK");
    RedisModule_FreeThreadSafeContext(ctx);
    RedisModule_UnblockClient(blocked, NULL);
    return NULL;
}

/* FIXTURE.LATER: a thread sets the key `a`, and answers OK without a look at the result. */
COMMAND(later) {
    pthread_t thread;
    return pthread_create(&thread, NULL, write_carelessly, RedisModule_BlockClient(ctx, NULL, NULL, NULL, 0)) || pthread_detach(thread);
}

static void on_readable(int fd, void *data, int mask) {}

/* FIXTURE.UNSUPPORTED: whether a refused function of Redis 7.2 fails with ENOTSUP, and whether a newer one is absent. */
COMMAND(unsupported) {
    void *newer = NULL;
    int has_failed = RedisModule_EventLoopAdd(0, REDISMODULE_EVENTLOOP_READABLE, on_readable, NULL) != REDISMODULE_OK && errno == ENOTSUP;
    RedisModule_GetApi("RedisModule_CreateKeyMetaClass", &newer);
    RedisModule_ReplyWithArray(ctx, 2);
    RedisModule_ReplyWithLongLong(ctx, has_failed);
    return RedisModule_ReplyWithLongLong(ctx, newer == NULL);
}

COMMAND(crash) { return raise(SIGSEGV); }

/* FIXTURE.CREATE key: a value of the module's type. */
COMMAND(create) {
    if (argc != 2) return RedisModule_WrongArity(ctx);
    RedisModule_AutoMemory(ctx);
    RedisModule_ModuleTypeSetValue(RedisModule_OpenKey(ctx, argv[1], REDISMODULE_WRITE), type, RedisModule_Alloc(1));
    RedisModule_ReplicateVerbatim(ctx);
    return RedisModule_ReplyWithSimpleString(ctx, "OK");
}

#ifndef HOLD
#define HOLD ""
#endif

/* While the file HOLD exists, a save writes its process ID there and waits. */
static void save_value(RedisModuleIO *io, void *value) {
    int file = open(HOLD, O_WRONLY);
    if (file >= 0) {
        dprintf(file, "%d", getpid());
        close(file);
    }
    while (access(HOLD, F_OK) == 0) usleep(10000);
    RedisModule_SaveUnsigned(io, 1);
}

static void *load_value(RedisModuleIO *io, int version) {
    RedisModule_LoadUnsigned(io);
    return RedisModule_Alloc(1);
}

static int add_type(RedisModuleCtx *ctx) {
    RedisModuleTypeMethods methods = {.version = 1, .rdb_load = load_value, .rdb_save = save_value, .free = RedisModule_Free};
    type = RedisModule_CreateDataType(ctx, "fixture-1", 0, &methods);
    return !type || RedisModule_CreateCommand(ctx, "fixture.create", create, "write", 1, 1, 1);
}

int RedisModule_OnLoad(RedisModuleCtx *ctx, RedisModuleString **argv, int argc) {
    if (RedisModule_Init(ctx, "misbehaving", 1, REDISMODULE_APIVER_1) != REDISMODULE_OK) return REDISMODULE_ERR;
    const char *mode = argc ? RedisModule_StringPtrLen(argv[0], NULL) : "";
    return strcmp(mode, "fail") == 0
        || (strcmp(mode, "typed") == 0 && add_type(ctx))
#ifdef CLASH
        || RedisModule_CreateCommand(ctx, CLASH, call, "", 0, 0, 0)
#endif
        || RedisModule_CreateCommand(ctx, "fixture.stamp", stamp, "write", 1, 1, 1)
        || RedisModule_CreateCommand(ctx, "fixture.undeclared-stamp", stamp, "", 0, 0, 0)
        || RedisModule_CreateCommand(ctx, "fixture.call", call, "", 0, 0, 0)
        || RedisModule_CreateCommand(ctx, "fixture.repeated", repeated, "write", 0, 0, 0)
        || RedisModule_CreateCommand(ctx, "fixture.later", later, "write", 0, 0, 0)
        || RedisModule_CreateCommand(ctx, "fixture.unsupported", unsupported, "", 0, 0, 0)
        || RedisModule_CreateCommand(ctx, "fixture.crash", crash, "", 0, 0, 0);
}
