/* A module for the tests of parameters, filters and logins. It needs no header.
 * porter.limit is a number up to 100, and 13 cannot be applied. porter.pin is a secret number.
 * Its filter replaces the key "alias" by "real", which PORTER.REPLACED counts, and GET "list" by MODULE LIST.
 * It blocks every login. The password "open" gives its user "guest", "shut" is refused, and others are left to the server.
 * PORTER.CALL command argument...; PORTER.DISMISS frees the user. */

#include <stddef.h>
#include <string.h>

typedef void *P;
typedef long long Number;

#define FUNCTIONS(F)                                                                       \
    F(void, SetModuleAttribs, P, char *, int, int)                                         \
    F(int, CreateCommand, P, char *, P, char *, int, int, int)                             \
    F(void, AutoMemory, P)                                                                 \
    F(P, CreateString, P, char *, size_t)                                                  \
    F(char *, StringPtrLen, P, size_t *)                                                   \
    F(P, Call, P, char *, char *, ...)                                                     \
    F(int, ReplyWithLongLong, P, Number)                                                   \
    F(int, ReplyWithCallReply, P, P)                                                       \
    F(int, RegisterNumericConfig, P, char *, Number, unsigned, Number, Number, P, P, P, P) \
    F(int, LoadConfigs, P)                                                                 \
    F(P, RegisterCommandFilter, P, P, int)                                                 \
    F(P, CommandFilterArgGet, P, int)                                                      \
    F(int, CommandFilterArgReplace, P, int, P)                                             \
    F(P, CreateModuleUser, char *)                                                         \
    F(int, FreeModuleUser, P)                                                              \
    F(int, SetModuleUserACLString, P, P, char *, P)                                        \
    F(int, AuthenticateClientWithUser, P, P, P, P, P)                                      \
    F(void, RegisterAuthCallback, P, P)                                                    \
    F(P, BlockClientOnAuth, P, P, P)                                                       \
    F(int, UnblockClient, P, P)

#define DECLARE(result, name, ...) static result (*name)(__VA_ARGS__);
FUNCTIONS(DECLARE)

enum { HANDLED = 0, NOT_HANDLED = 1, SENSITIVE = 2 };

static Number limit, pin, replaced;
static P guest;

static int is(P word, char *text) { return word && !strcmp(StringPtrLen(word, NULL), text); }
static P string(char *text) { return CreateString(NULL, text, strlen(text)); }

static Number get(char *name, Number *place) { return *place; }
static int set(char *name, Number value, Number *place, P *error) { return *place = value, 0; }
static int apply(P context, Number *place, P *error) { return *place == 13; }

static void filter(P request) {
    if (is(CommandFilterArgGet(request, 1), "alias")) {
        CommandFilterArgReplace(request, 1, string("real"));
        replaced++;
    } else if (is(CommandFilterArgGet(request, 1), "list")) {
        CommandFilterArgReplace(request, 0, string("MODULE"));
    }
}

static int decide(P context, P user, P password, P *error) {
    if (is(password, "open")) AuthenticateClientWithUser(context, guest, NULL, NULL, NULL);
    else if (is(password, "shut")) *error = string("not today");
    else return NOT_HANDLED;
    return HANDLED;
}

static int check(P context, P user, P password, P *error) {
    UnblockClient(BlockClientOnAuth(context, decide, NULL), NULL);
    return HANDLED;
}

static int call(P context, P *words, int count) {
    AutoMemory(context);
    return ReplyWithCallReply(context, Call(context, StringPtrLen(words[1], NULL), "Ev", words + 2, (size_t)count - 2));
}

static int count_replaced(P context, P *words, int count) { return ReplyWithLongLong(context, replaced); }
static int dismiss(P context, P *words, int count) { return ReplyWithLongLong(context, FreeModuleUser(guest)); }

int RedisModule_OnLoad(P context, P *words, int count) {
    int (*find)(char *, P) = *(P *)context;
#define FIND(result, name, ...) if (find("RedisModule_" #name, &name)) return 1;
    FUNCTIONS(FIND)
    SetModuleAttribs(context, "porter", 1, 1);
    RegisterCommandFilter(context, filter, 0);
    RegisterAuthCallback(context, check);
    guest = CreateModuleUser("guest");
    return SetModuleUserACLString(context, guest, "on +get ~alias ~free", NULL) ||
           RegisterNumericConfig(context, "limit", 1, 0, 0, 100, get, set, apply, &limit) ||
           RegisterNumericConfig(context, "pin", 0, SENSITIVE, 0, 1LL << 60, get, set, NULL, &pin) || LoadConfigs(context) ||
           CreateCommand(context, "porter.call", call, "write", 0, 0, 0) ||
           CreateCommand(context, "porter.replaced", count_replaced, "", 0, 0, 0) ||
           CreateCommand(context, "porter.dismiss", dismiss, "", 0, 0, 0);
}
