/* STOCK.TAKE key count: subtracts from a counter unless that would take it below zero.
 * docs/modules/README.md says how to build and load it. */

#include "redismodule.h"

/* Returns an error for the client, or NULL. A missing key counts as 0. */
static const char *read_stock(RedisModuleCtx *ctx, RedisModuleString *name, long long *stock) {
    RedisModuleKey *key = RedisModule_OpenKey(ctx, name, REDISMODULE_READ);
    *stock = 0;
    if (key == NULL) return NULL;
    if (RedisModule_KeyType(key) != REDISMODULE_KEYTYPE_STRING) return REDISMODULE_ERRORMSG_WRONGTYPE;
    size_t length;
    const char *digits = RedisModule_StringDMA(key, &length, REDISMODULE_READ);
    RedisModuleString *value = RedisModule_CreateString(ctx, digits, length);
    RedisModule_CloseKey(key);
    return RedisModule_StringToLongLong(value, stock) == REDISMODULE_OK ? NULL : "ERR the stock is not an integer";
}

static int take(RedisModuleCtx *ctx, RedisModuleString **argv, int argc) {
    /* The server frees the keys, strings and replies that are left when the command returns. */
    RedisModule_AutoMemory(ctx);
    if (argc != 3) return RedisModule_WrongArity(ctx);
    long long count, stock;
    if (RedisModule_StringToLongLong(argv[2], &count) != REDISMODULE_OK || count < 1)
        return RedisModule_ReplyWithError(ctx, "ERR the count is not a positive integer");
    const char *error = read_stock(ctx, argv[1], &stock);
    if (error) return RedisModule_ReplyWithError(ctx, error);
    if (stock < count) return RedisModule_ReplyWithNull(ctx);
    /* "!" sends DECRBY to the replicas and the AOF. With "E" a refusal is an error reply, not NULL. */
    return RedisModule_ReplyWithCallReply(ctx, RedisModule_Call(ctx, "DECRBY", "!Esl", argv[1], count));
}

int RedisModule_OnLoad(RedisModuleCtx *ctx, RedisModuleString **argv, int argc) {
    REDISMODULE_NOT_USED(argv);
    REDISMODULE_NOT_USED(argc);
    if (RedisModule_Init(ctx, "stock", 1, REDISMODULE_APIVER_1) != REDISMODULE_OK) return REDISMODULE_ERR;
    /* The numbers are the position of the first key, that of the last, and the step between keys. */
    return RedisModule_CreateCommand(ctx, "stock.take", take, "write fast", 1, 1, 1);
}
