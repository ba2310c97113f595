/* The functions of the module API with variadic arguments or a long double. Each only converts these, and calls Rust. */

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void *seawall_next_pointer(va_list *list) { return va_arg(*list, void *); }
long long seawall_next_integer(va_list *list) { return va_arg(*list, long long); }
size_t seawall_next_size(va_list *list) { return va_arg(*list, size_t); }

/* Leaves the list as it is, so that the caller can try again with more room. */
int seawall_format(va_list *list, char *room, size_t bytes, const char *format) {
    va_list copy;
    va_copy(copy, *list);
    int length = vsnprintf(room, bytes, format, copy);
    va_end(copy);
    return length;
}

#define SPREAD(...) __VA_ARGS__
#define VARIADIC(type, name, parameters, arguments)          \
    type seawall_##name(SPREAD parameters, va_list *);       \
    type seawall_c_##name(SPREAD parameters, ...) {          \
        va_list list;                                        \
        va_start(list, last);                                \
        type result = seawall_##name(SPREAD arguments, &list); \
        va_end(list);                                        \
        return result;                                       \
    }

VARIADIC(void *, call, (void *context, char *name, char *last), (context, name, last))
VARIADIC(int, replicate, (void *context, char *name, char *last), (context, name, last))
VARIADIC(int, log, (void *context, char *level, char *last), (context, level, last))
VARIADIC(int, log_io_error, (void *io, char *level, char *last), (io, level, last))
VARIADIC(void *, string_printf, (void *context, char *last), (context, last))
VARIADIC(int, hash_set, (void *key, int last), (key, last))
VARIADIC(int, hash_get, (void *key, int last), (key, last))
VARIADIC(int, reply_error, (void *context, char *last), (context, last))
VARIADIC(int, reply_custom_error, (void *context, int counts, char *last), (context, counts, last))

void *seawall_create_string(void *context, const char *bytes, size_t length);
const char *seawall_string_bytes(void *string, size_t *length);
void seawall_free_string(void *context, void *string);
int seawall_reply_decimal(void *context, const char *text);
void seawall_save_bytes(void *io, const char *bytes, size_t length);
void *seawall_load_string(void *io);

/* The largest long double has 4,933 digits before the point. */
typedef char Digits[5120];

/* Writes up to 17 decimal places, and no exponent. */
static char *decimal(Digits text, long double number) {
    char *end = text + snprintf(text, sizeof(Digits), "%.17Lf", number);
    while (isfinite(number) && end[-1] == '0') end--;
    end[end[-1] == '.' ? -1 : 0] = 0;
    return text + (strcmp(text, "-0") == 0 || strcmp(text, "-nan") == 0);
}

void *seawall_c_string_of_long_double(void *context, long double number, int is_for_people) {
    Digits room;
    char *text = decimal(room, number);
    if (!is_for_people && isfinite(number)) snprintf(text = room, sizeof room, "%.17Lg", number);
    return seawall_create_string(context, text, strlen(text));
}

int seawall_c_reply_long_double(void *context, long double number) {
    Digits room;
    return seawall_reply_decimal(context, decimal(room, number));
}

int seawall_c_string_to_long_double(void *string, long double *out) {
    size_t length;
    char *end;
    const char *text = seawall_string_bytes(string, &length);
    errno = 0;
    long double number = strtold(text, &end);
    int is_beyond = errno == ERANGE && (isinf(number) || number == 0);
    if (length == 0 || isspace((unsigned char)*text) || end != text + length || is_beyond || isnan(number)) return 1;
    *out = number;
    return 0;
}

/* Files have it as a hexadecimal text with its final zero, which is the same on all processors. */
void seawall_c_save_long_double(void *io, long double number) {
    Digits text;
    seawall_save_bytes(io, text, snprintf(text, sizeof text, "%La", number));
}

long double seawall_c_load_long_double(void *io) {
    void *string = seawall_load_string(io);
    long double number = string ? strtold(seawall_string_bytes(string, NULL), NULL) : 0;
    seawall_free_string(NULL, string);
    return number;
}
