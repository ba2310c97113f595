/* A module for the tests: a counter as a data type, which a thread can increment. It needs no header.
 * TALLY.ADD key; TALLY.LATER key fifo (the thread first waits for a byte there); TALLY.GET key; TALLY.ALIVE;
 * TALLY.CALL format command argument...; TALLY.CRASH. With one argument, its start fails. With two, it saves auxiliary data. */

#include <fcntl.h>
#include <math.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

typedef void *P;
typedef int Command(P context, P *words, int count);

#define FUNCTIONS(F)                                               \
    F(void, SetModuleAttribs, P, char *, int, int)                 \
    F(int, CreateCommand, P, char *, Command *, char *, int, int, int) \
    F(P, CreateDataType, P, char *, int, P)                        \
    F(P, Calloc, size_t, size_t)                                   \
    F(void, Free, P)                                               \
    F(void, AutoMemory, P)                                         \
    F(P, HoldString, P, P)                                         \
    F(void, FreeString, P, P)                                      \
    F(char *, StringPtrLen, P, size_t *)                           \
    F(P, OpenKey, P, P, int)                                       \
    F(void, CloseKey, P)                                           \
    F(P, ModuleTypeGetValue, P)                                    \
    F(int, ModuleTypeSetValue, P, P, P)                            \
    F(P, Call, P, char *, char *, ...)                             \
    F(int, Replicate, P, char *, char *, ...)                      \
    F(int, ReplyWithLongLong, P, long long)                        \
    F(int, ReplyWithCallReply, P, P)                               \
    F(void, SaveSigned, P, int64_t)                                \
    F(void, SaveLongDouble, P, long double)                        \
    F(long double, LoadLongDouble, P)                              \
    F(int64_t, LoadSigned, P)                                      \
    F(P, BlockClient, P, P, P, P, long long)                       \
    F(int, UnblockClient, P, P)                                    \
    F(P, GetThreadSafeContext, P)                                  \
    F(void, FreeThreadSafeContext, P)                              \
    F(void, ThreadSafeContextLock, P)                              \
    F(void, ThreadSafeContextUnlock, P)

#define DECLARE(result, name, ...) static result (*name)(__VA_ARGS__);
FUNCTIONS(DECLARE)

enum { READ = 1, WRITE = 2 };
static P type;
static long long alive;

static P create(int64_t number) {
    int64_t *value = Calloc(1, sizeof *value);
    *value = number;
    alive++;
    return value;
}

static P load(P io, int version) { return create(LoadSigned(io)); }
static void save(P io, int64_t *value) { SaveSigned(io, *value); }
static int load_aux(P io, int version, int place) { return LoadLongDouble(io) != INFINITY; }
static void save_aux(P io, int place) { SaveLongDouble(io, INFINITY); }

static void destroy(P value) {
    alive--;
    Free(value);
}

static int increment(P context, P name) {
    P key = OpenKey(context, name, WRITE);
    int64_t *value = ModuleTypeGetValue(key);
    if (!value) ModuleTypeSetValue(key, type, value = create(0));
    ReplyWithLongLong(context, ++*value);
    CloseKey(key);
    return Replicate(context, "TALLY.ADD", "s", name);
}

static int add(P context, P *words, int count) { return increment(context, words[1]); }
static int count_alive(P context, P *words, int count) { return ReplyWithLongLong(context, alive); }
static int crash(P context, P *words, int count) { return raise(SIGSEGV); }

static int get(P context, P *words, int count) {
    AutoMemory(context);
    int64_t *value = ModuleTypeGetValue(OpenKey(context, words[1], READ));
    return ReplyWithLongLong(context, value ? *value : 0);
}

static int call(P context, P *words, int count) {
    AutoMemory(context);
    P reply = Call(context, StringPtrLen(words[2], NULL), StringPtrLen(words[1], NULL), words + 3, (size_t)count - 3);
    return ReplyWithCallReply(context, reply);
}

typedef struct {
    P blocked, name;
    int fifo;
} Task;

static P work(P given) {
    Task *task = given;
    char byte;
    if (read(task->fifo, &byte, 1) != 1 || close(task->fifo) != 0) abort();
    P context = GetThreadSafeContext(task->blocked);
    ThreadSafeContextLock(context);
    increment(context, task->name);
    ThreadSafeContextUnlock(context);
    FreeThreadSafeContext(context);
    FreeString(NULL, task->name);
    UnblockClient(task->blocked, NULL);
    Free(task);
    return NULL;
}

static int later(P context, P *words, int count) {
    pthread_t thread;
    Task *task = Calloc(1, sizeof *task);
    *task = (Task){BlockClient(context, NULL, NULL, NULL, 0), HoldString(NULL, words[1]), open(StringPtrLen(words[2], NULL), O_RDWR)};
    return pthread_create(&thread, NULL, work, task) || pthread_detach(thread);
}

int RedisModule_OnLoad(P context, P *words, int count) {
    int (*find)(char *, P) = *(P *)context;
#define FIND(result, name, ...) if (find("RedisModule_" #name, &name)) return 1;
    FUNCTIONS(FIND)
    SetModuleAttribs(context, "tally", 1, 1);
    type = CreateDataType(context, "tallytype", 0, (P[]){(P)2, load, save, NULL, NULL, NULL, destroy, load_aux, save_aux, (P)(long)count});
    return count == 1 || CreateCommand(context, "tally.add", add, "write deny-oom", 1, 1, 1) ||
           CreateCommand(context, "tally.later", later, "write", 1, 1, 1) ||
           CreateCommand(context, "tally.get", get, "readonly", 1, 1, 1) ||
           CreateCommand(context, "tally.alive", count_alive, "", 0, 0, 0) ||
           CreateCommand(context, "tally.call", call, "write", 0, 0, 0) ||
           CreateCommand(context, "tally.crash", crash, "", 0, 0, 0);
}
