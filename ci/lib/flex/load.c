// The load of ci/flex, for a server on loopback. load.py describes the arguments.
// A value follows from its key and version, so each reply is known beforehand and is compared byte for byte.
// Prints the seconds of the run, and the 99th percentile of its round trips. Exits with 1 at the first wrong reply.

#include <arpa/inet.h>
#include <ctype.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { VALUE_BYTES = 1024, DEPTH_MAX = 64, BATCH_BYTES = DEPTH_MAX * (VALUE_BYTES + 128), PATIENCE_S = 120 };

// In a pattern, @ is the key and # is the value.
static const char *request_pattern, *reply_pattern, *order;
static uint64_t keys, position, end, version, depth, pause_us;

struct client {
    int socket;
    double sent_at;
    size_t reply_bytes, expected_bytes, received_bytes;
    uint64_t keys[DEPTH_MAX];
    char expected[BATCH_BYTES];
};

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

// SplitMix64.
static uint64_t mix(uint64_t x) {
    x = (x + 1) * 0x9e3779b97f4a7c15;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
    x = (x ^ x >> 27) * 0x94d049bb133111eb;
    return x ^ x >> 31;
}

// A permutation of the keys: a Feistel network, repeated until its result is in range.
static uint64_t shuffled(uint64_t x) {
    int half = (65 - __builtin_clzll(keys)) / 2;
    uint64_t mask = (1ULL << half) - 1;
    do {
        for (int round = 0; round < 4; round++)
            x = (x & mask) << half | ((x >> half ^ mix((x & mask) * 4 + round)) & mask);
    } while (x >= keys);
    return x;
}

static uint64_t key_at(uint64_t at) {
    if (!strcmp(order, "random")) return mix(at) % keys;
    return strcmp(order, "shuffled") ? at % keys : shuffled(at % keys);
}

static char *put_key(char *to, uint64_t key) {
    memcpy(to, "key:", 4);
    for (int at = 15; at >= 4; at--, key /= 10) to[at] = '0' + key % 10;
    return to + 16;
}

static char *put_value(char *to, uint64_t key) {
    for (int at = 0; at < VALUE_BYTES; at += 8) {
        uint64_t word = mix((version << 48) + key * VALUE_BYTES + at);
        memcpy(to + at, &word, 8);
    }
    return to + VALUE_BYTES;
}

static char *expand(char *to, const char *pattern, uint64_t key) {
    for (; *pattern; pattern++) {
        if (*pattern == '@') to = put_key(to, key);
        else if (*pattern == '#') to = put_value(to, key);
        else *to++ = *pattern;
    }
    return to;
}

static void send_batch(struct client *client) {
    static char requests[BATCH_BYTES];
    char *request = requests, *reply = client->expected;
    size_t count = 0;
    for (; count < depth && position < end; count++) {
        uint64_t key = client->keys[count] = key_at(position++);
        request = expand(request, request_pattern, key);
        reply = expand(reply, reply_pattern, key);
    }
    if (!count) return;
    client->expected_bytes = reply - client->expected;
    client->reply_bytes = client->expected_bytes / count;
    client->received_bytes = 0;
    if (pause_us) usleep(pause_us);
    client->sent_at = now();
    if (send(client->socket, requests, request - requests, MSG_NOSIGNAL) != request - requests) err(1, "cannot send");
}

static void report_difference(const struct client *client, const char *got, size_t bytes) {
    size_t at = 0, shown = 0;
    while (got[at] == client->expected[client->received_bytes + at]) at++;
    while (at + shown < bytes && isprint((unsigned char)got[at + shown])) shown++;
    size_t offset = client->received_bytes + at;
    unsigned long long key = client->keys[offset / client->reply_bytes];
    errx(1, "the reply for key:%012llu differs at byte %zu: %.*s", key, offset % client->reply_bytes, (int)shown, got + at);
}

// Returns whether the batch is complete.
static int receive(struct client *client) {
    static char got[BATCH_BYTES];
    ssize_t bytes = read(client->socket, got, sizeof got), missing = client->expected_bytes - client->received_bytes;
    if (bytes <= 0) errx(1, "the server has closed the connection");
    if (memcmp(got, client->expected + client->received_bytes, bytes < missing ? bytes : missing))
        report_difference(client, got, bytes);
    if (bytes > missing) errx(1, "more replies than requests");
    client->received_bytes += bytes;
    return bytes == missing;
}

static void open_client(struct client *client, int port, int poller) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    client->socket = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(client->socket, (struct sockaddr *)&address, sizeof address)) err(1, "cannot connect");
    setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(client->socket, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){.tv_sec = PATIENCE_S}, sizeof(struct timeval));
    epoll_ctl(poller, EPOLL_CTL_ADD, client->socket, &(struct epoll_event){EPOLLIN, {.ptr = client}});
}

static void complete_batches(int poller, double *round_trips, size_t batches) {
    for (size_t done = 0; done < batches;) {
        struct epoll_event events[64];
        int ready = epoll_wait(poller, events, 64, PATIENCE_S * 1000);
        if (!ready) errx(1, "no reply for %d s", PATIENCE_S);
        for (int at = 0; at < ready; at++) {
            struct client *client = events[at].data.ptr;
            if (!receive(client)) continue;
            round_trips[done++] = now() - client->sent_at;
            send_batch(client);
        }
    }
}

static int ascending(const void *left, const void *right) {
    double difference = *(const double *)left - *(const double *)right;
    return (difference > 0) - (difference < 0);
}

int main(int count, char **words) {
    if (count != 12) errx(2, "usage: PORT REQUEST REPLY ORDER KEYS START END VERSION CLIENTS DEPTH PAUSE_US");
    request_pattern = words[2], reply_pattern = words[3], order = words[4];
    keys = atoll(words[5]), position = atoll(words[6]), end = atoll(words[7]), version = atoll(words[8]);
    depth = atoll(words[10]), pause_us = atoll(words[11]);
    if (!keys || position >= end || !depth || depth > DEPTH_MAX) errx(2, "no keys, no requests, or a wrong depth");

    size_t client_count = atoll(words[9]), batches = (end - position + depth - 1) / depth;
    struct client *clients = calloc(client_count, sizeof *clients);
    double *round_trips = calloc(batches, sizeof *round_trips);
    int poller = epoll_create1(0);
    if (!clients || !round_trips || poller < 0) err(2, "cannot start");
    for (size_t at = 0; at < client_count; at++) open_client(&clients[at], atoi(words[1]), poller);

    double start = now();
    for (size_t at = 0; at < client_count; at++) send_batch(&clients[at]);
    complete_batches(poller, round_trips, batches);
    double seconds = now() - start;
    qsort(round_trips, batches, sizeof *round_trips, ascending);
    printf("%.9f %.9f\n", seconds, round_trips[batches * 99 / 100]);
}
