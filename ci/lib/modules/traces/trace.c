/* Writes the lines of the trace, and has the commands with which the load finds the end of a step. */
#include "trace.h"

#include <ctype.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <unistd.h>

#define FLAG(name) {REDISMODULE_CTX_FLAGS_##name, #name}

/* Sorted by name, which the comparison relies on when it adds one. */
static const struct {
    int bit;
    const char *name;
} FLAGS[] = {
    FLAG(ASYNC_LOADING), FLAG(DENY_BLOCKING), FLAG(LOADING), FLAG(LUA), FLAG(MASTER), FLAG(MULTI), FLAG(READONLY),
    FLAG(REPLICATED), FLAG(REPLICA_IS_CONNECTING), FLAG(REPLICA_IS_ONLINE), FLAG(REPLICA_IS_STALE),
    FLAG(REPLICA_IS_TRANSFERRING), FLAG(SERVER_STARTUP), FLAG(SLAVE),
};

_Atomic int pending_callbacks;
static int file;
static pid_t server_pid;
static pthread_t main_thread;
static _Thread_local int depth;
static unsigned long long client_ids[1024];
static int client_count;
static long long last_mark;

static void append_list(Text *to, const char *format, va_list arguments) {
    size_t used = strlen(to->text);
    vsnprintf(to->text + used, sizeof(to->text) - used, format, arguments);
}

void append(Text *to, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    append_list(to, format, arguments);
    va_end(arguments);
}

/* One write for each line keeps the lines of threads apart, and leaves all of them after a crash. */
void note(RedisModuleCtx *ctx, const char *format, ...) {
    if (getpid() != server_pid) return;
    Text line = {""};
    if (pthread_equal(pthread_self(), main_thread)) append(&line, "%d main ", depth);
    else append(&line, "%d %p ", depth, (void *)&depth);
    va_list arguments;
    va_start(arguments, format);
    append_list(&line, format, arguments);
    va_end(arguments);
    if (ctx) append(&line, " db=%d flags=%s", RedisModule_GetSelectedDb(ctx), flags_of(ctx).text);
    size_t length = strlen(line.text);
    line.text[length++] = '\n';
    if (write(file, line.text, length) != (ssize_t)length) abort();
}

/* The payloads of RESTORE differ between servers. */
Text text_of(const RedisModuleString *string) {
    if (!string) return (Text){"(null)"};
    size_t length;
    const char *bytes = RedisModule_StringPtrLen(string, &length);
    for (size_t at = 0; at < length; at++)
        if (!isprint((unsigned char)bytes[at])) return (Text){"(binary)"};
    Text text = {""};
    append(&text, "%.*s", length < 40 ? (int)length : 40, bytes);
    return text;
}

Text words_of(RedisModuleString **argv, int argc) {
    Text words = {""};
    for (int at = 0; at < argc; at++) append(&words, at ? " %s" : "%s", text_of(argv[at]).text);
    return words;
}

Text flags_of(RedisModuleCtx *ctx) {
    int flags = RedisModule_GetContextFlags(ctx);
    Text names = {""};
    for (size_t at = 0; at < LENGTH(FLAGS); at++)
        if (flags & FLAGS[at].bit) append(&names, *names.text ? ",%s" : "%s", FLAGS[at].name);
    return names;
}

long long number_of(const RedisModuleString *string) { return atoll(text_of(string).text); }

bool is_word(const RedisModuleString *string, const char *word) { return !strcasecmp(text_of(string).text, word); }

void enter(void) { depth++; }

int leave(void) {
    depth--;
    return REDISMODULE_OK;
}

void enter_command(RedisModuleCtx *ctx, RedisModuleString **argv, int argc) {
    note(ctx, "command %s client=%d", words_of(argv, argc).text, caller_number(RedisModule_GetClientId(ctx)));
    enter();
}

void add_command(RedisModuleCtx *ctx, const char *name, RedisModuleCmdFunc function, const char *flags, int key_at) {
    if (RedisModule_CreateCommand(ctx, name, function, flags, key_at, key_at, key_at > 0) != REDISMODULE_OK) abort();
}

int client_number(unsigned long long id) {
    for (int at = 0; at < client_count; at++)
        if (client_ids[at] == id) return at + 1;
    return 0;
}

int caller_number(unsigned long long id) { return depth ? 0 : client_number(id); }

void add_client(unsigned long long id) {
    if (client_count == LENGTH(client_ids)) abort();
    client_ids[client_count++] = id;
}

void write_through_call(RedisModuleCtx *ctx, const char *key) {
    RedisModuleCallReply *reply = RedisModule_Call(ctx, "SET", "!cc", key, "1");
    note(NULL, "called ok=%d", reply && RedisModule_CallReplyType(reply) != REDISMODULE_REPLY_ERROR);
    if (reply) RedisModule_FreeCallReply(reply);
}

/* TRACE.STATUS: the pending callbacks, the waits that have begun, and the last mark. It leaves no line. */
COMMAND(status) {
    RedisModule_ReplyWithArray(ctx, 3);
    RedisModule_ReplyWithLongLong(ctx, pending_callbacks);
    RedisModule_ReplyWithLongLong(ctx, waits_begun);
    return RedisModule_ReplyWithLongLong(ctx, last_mark);
}

/* TRACE.MARK number: a replica that has the mark has applied all earlier writes. It leaves no line. */
COMMAND(mark) {
    last_mark = number_of(argv[1]);
    RedisModule_ReplicateVerbatim(ctx);
    return RedisModule_ReplyWithSimpleString(ctx, "OK");
}

/* TRACE.SLEEP milliseconds: a slow command. */
COMMAND(slow) {
    enter_command(ctx, argv, argc);
    usleep(number_of(argv[1]) * 1000);
    RedisModule_ReplyWithSimpleString(ctx, "OK");
    return leave();
}

/* TRACE.CALL command argument...: calls the command and replicates it. */
COMMAND(call) {
    enter_command(ctx, argv, argc);
    RedisModuleCallReply *reply = RedisModule_Call(ctx, text_of(argv[1]).text, "!Ev", argv + 2, (size_t)argc - 2);
    note(NULL, "called");
    RedisModule_ReplyWithCallReply(ctx, reply);
    RedisModule_FreeCallReply(reply);
    return leave();
}

int RedisModule_OnLoad(RedisModuleCtx *ctx, RedisModuleString **argv, int argc) {
    if (RedisModule_Init(ctx, "trace", 1, REDISMODULE_APIVER_1) != REDISMODULE_OK) return REDISMODULE_ERR;
    file = open("trace", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    server_pid = getpid();
    main_thread = pthread_self();
    note(ctx, "load");
    add_command(ctx, "trace.status", status, "allow-loading allow-stale", 0);
    add_command(ctx, "trace.mark", mark, "write", 0);
    add_command(ctx, "trace.sleep", slow, "", 0);
    add_command(ctx, "trace.call", call, "write", 0);
    register_types(ctx);
    register_events(ctx);
    register_waits(ctx);
    register_timers(ctx);
    return REDISMODULE_OK;
}
