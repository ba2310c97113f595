// Sends GETs of random keys to a server on loopback: `lockstep PORT CLIENTS KEYS ROUNDS SEED`.
// In a round each client sends one request, and then all read their replies. The keys are those of redis-benchmark.

#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CLIENTS_MAX = 1000, MESSAGE_BYTES_MAX = 128, VALUE_REPLY_BYTES = 39 };

static int connect_to(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int client = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    if (setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) || connect(client, (struct sockaddr *)&address, sizeof address)) err(1, "connect");
    return client;
}

static void ask(int client, long key) {
    char request[MESSAGE_BYTES_MAX];
    int bytes = sprintf(request, "*2\r\n$3\r\nGET\r\n$16\r\nkey:%012ld\r\n", key);
    if (send(client, request, bytes, MSG_NOSIGNAL) != bytes) err(1, "send");
}

static void read_reply(int client) {
    char reply[MESSAGE_BYTES_MAX] = {0};
    ssize_t bytes = recv(client, reply, sizeof reply - 1, 0);
    if (!(bytes == VALUE_REPLY_BYTES && reply[0] == '$') && strcmp(reply, "$-1\r\n")) errx(1, "the reply is no value of 32 bytes: %s", reply);
}

int main(int argc, char **argv) {
    if (argc != 6 || atoi(argv[2]) > CLIENTS_MAX || atol(argv[3]) < 1) errx(2, "takes a port, the numbers of clients, keys and rounds, and a seed");
    srandom(atoi(argv[5]));
    int clients[CLIENTS_MAX], count = atoi(argv[2]);
    for (int at = 0; at < count; at++) clients[at] = connect_to(atoi(argv[1]));
    for (long keys = atol(argv[3]), left = atol(argv[4]); left > 0; left--) {
        for (int at = 0; at < count; at++) ask(clients[at], random() % keys);
        for (int at = 0; at < count; at++) read_reply(clients[at]);
    }
}
