/* A module for the tests that keeps pointers for as long as Redis lets them live. It needs no header.
 * POINTERS.FIRST: the name of the first event, through its pointer of then. POINTERS.RENAMED: the key of the last
 * `rename_from`, as it read at `rename_to`. POINTERS.ECHO text fifo: a thread waits for a byte there, and then reads `argv`. */

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef void *P;
typedef int Command(P context, P *words, int count);

#define FUNCTIONS(F)                                                   \
    F(void, SetModuleAttribs, P, char *, int, int)                     \
    F(int, CreateCommand, P, char *, Command *, char *, int, int, int) \
    F(int, SubscribeToKeyspaceEvents, P, int, P)                       \
    F(char *, StringPtrLen, P, size_t *)                               \
    F(int, ReplyWithCString, P, const char *)                          \
    F(P, BlockClient, P, P, P, P, long long)                           \
    F(int, UnblockClient, P, P)                                        \
    F(P, GetThreadSafeContext, P)                                      \
    F(void, FreeThreadSafeContext, P)

#define DECLARE(result, name, ...) static result (*name)(__VA_ARGS__);
FUNCTIONS(DECLARE)

enum { GENERIC = 1 << 2, HASH = 1 << 6 };
static const char *first_event;
static P old_key;
static char renamed[64];

static int on_event(P context, int class, const char *event, P key) {
    if (!first_event) first_event = event;
    if (!strcmp(event, "rename_from")) old_key = key;
    if (!strcmp(event, "rename_to")) snprintf(renamed, sizeof renamed, "%s", StringPtrLen(old_key, NULL));
    return 0;
}

static int first(P context, P *words, int count) { return ReplyWithCString(context, first_event); }
static int last_renamed(P context, P *words, int count) { return ReplyWithCString(context, renamed); }

typedef struct {
    P blocked, *words;
    int fifo;
} Task;

static P work(P given) {
    Task *task = given;
    char byte;
    if (read(task->fifo, &byte, 1) != 1 || close(task->fifo) != 0) abort();
    P context = GetThreadSafeContext(task->blocked);
    ReplyWithCString(context, StringPtrLen(task->words[1], NULL));
    FreeThreadSafeContext(context);
    UnblockClient(task->blocked, NULL);
    free(task);
    return NULL;
}

static int echo(P context, P *words, int count) {
    pthread_t thread;
    Task *task = malloc(sizeof *task);
    *task = (Task){BlockClient(context, NULL, NULL, NULL, 0), words, open(StringPtrLen(words[2], NULL), O_RDWR)};
    return pthread_create(&thread, NULL, work, task) || pthread_detach(thread);
}

int RedisModule_OnLoad(P context, P *words, int count) {
    int (*find)(char *, P) = *(P *)context;
#define FIND(result, name, ...) if (find("RedisModule_" #name, &name)) return 1;
    FUNCTIONS(FIND)
    SetModuleAttribs(context, "pointers", 1, 1);
    return SubscribeToKeyspaceEvents(context, GENERIC | HASH, on_event) ||
           CreateCommand(context, "pointers.first", first, "", 0, 0, 0) ||
           CreateCommand(context, "pointers.renamed", last_renamed, "", 0, 0, 0) ||
           CreateCommand(context, "pointers.echo", echo, "", 0, 0, 0);
}
