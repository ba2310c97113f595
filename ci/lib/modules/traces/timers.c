/* Timers that write keys, and timers that are stopped. */
#include "trace.h"

static void on_timer(RedisModuleCtx *ctx, void *key) {
    note(ctx, "timer key=%s", (char *)key);
    enter();
    write_through_call(ctx, key);
    leave();
    free(key);
    pending_callbacks--;
}

static void stop(RedisModuleCtx *ctx, RedisModuleTimerID id, char *key) {
    void *data = NULL;
    int status = RedisModule_StopTimer(ctx, id, &data);
    note(NULL, "timer_stopped ok=%d same_data=%d", status == REDISMODULE_OK, data == key);
}

/* TRACE.TIMERS key...: the timers are due in the order of their keys. One more is stopped before it is due. */
COMMAND(start_timers) {
    enter_command(ctx, argv, argc);
    static char stopped[] = "stopped";
    RedisModuleTimerID id = RedisModule_CreateTimer(ctx, 0, on_timer, stopped);
    for (int at = 1; at < argc; at++) {
        pending_callbacks++;
        RedisModule_CreateTimer(ctx, at - 1, on_timer, strdup(text_of(argv[at]).text));
    }
    stop(ctx, id, stopped);
    RedisModule_ReplyWithSimpleString(ctx, "OK");
    return leave();
}

void register_timers(RedisModuleCtx *ctx) { add_command(ctx, "trace.timers", start_timers, "write", 0); }
