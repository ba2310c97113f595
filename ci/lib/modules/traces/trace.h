/* A module that writes a line for each callback that it gets into the file `trace` of the server's directory.
 *
 * A line has the number of callbacks that enclose it, the thread, the kind of callback, and fields. The thread is `main`,
 * or an address that tells it from others. No field has an address, time or ID, so the same requests give the same fields. */
#pragma once

#include "redismodule.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COMMAND(name) static int name(RedisModuleCtx *ctx, RedisModuleString **argv, int argc)
#define LENGTH(array) (sizeof(array) / sizeof(*(array)))

/* Returned by value, so that threads share no buffer. */
typedef struct {
    char text[400];
} Text;

/* Writes a line. With a context, it ends with the context's database and flags. */
void note(RedisModuleCtx *ctx, const char *format, ...) __attribute__((format(printf, 2, 3)));
void append(Text *to, const char *format, ...) __attribute__((format(printf, 2, 3)));
Text text_of(const RedisModuleString *string);
Text words_of(RedisModuleString **argv, int argc);
Text flags_of(RedisModuleCtx *ctx);
long long number_of(const RedisModuleString *string);
bool is_word(const RedisModuleString *string, const char *word);

/* The lines that this thread writes between these two are one level deeper. */
void enter(void);
int leave(void);
/* Writes the line of a command, and enters it. */
void enter_command(RedisModuleCtx *ctx, RedisModuleString **argv, int argc);
void add_command(RedisModuleCtx *ctx, const char *name, RedisModuleCmdFunc function, const char *flags, int key_at);

/* Clients are numbered as they connect, from 1. Any other client, such as that of a script, is 0. */
int client_number(unsigned long long id);
/* It is 0 within a Call, for which Redis reuses clients with the IDs of others. */
int caller_number(unsigned long long id);
void add_client(unsigned long long id);

/* The callbacks that must still come without a further request. */
extern _Atomic int pending_callbacks;
/* It also counts a request that was served at once. */
extern int waits_begun;

/* The type of a key, and the number of a module's value. It causes no event and no expiry. */
Text describe_key(RedisModuleCtx *ctx, RedisModuleString *name);
/* Sets a string through Call, and replicates that. */
void write_through_call(RedisModuleCtx *ctx, const char *key);

void register_types(RedisModuleCtx *ctx);
void register_events(RedisModuleCtx *ctx);
void register_waits(RedisModuleCtx *ctx);
void register_timers(RedisModuleCtx *ctx);
