// A server on loopback that stores nothing: `floor PORT`. Its CPU time is what the kernel needs for requests that come one at a time.
// A GET costs one recv, one send and its share of one epoll_wait. Any other request closes the connection.

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { EVENTS_MAX = 1024, REQUEST_BYTES_MAX = 1024 };

static const char GET[] = "*2\r\n$3\r\nGET\r\n";
static const char VALUE[] = "$32\r\nxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx\r\n";

static int checked(int result, const char *call) {
    if (result < 0) err(1, "%s", call);
    return result;
}

// Accepted sockets inherit TCP_NODELAY.
static int listen_on(int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listener = checked(socket(AF_INET, SOCK_STREAM, 0), "socket"), yes = 1;
    checked(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), "SO_REUSEADDR");
    checked(setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes), "TCP_NODELAY");
    checked(bind(listener, (struct sockaddr *)&address, sizeof address), "bind");
    checked(listen(listener, SOMAXCONN), "listen");
    return listener;
}

static void watch(int epoll, int socket, uint32_t events) {
    checked(epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &(struct epoll_event){.events = events, .data.fd = socket}), "epoll_ctl");
}

static void answer(int client) {
    char request[REQUEST_BYTES_MAX];
    ssize_t bytes = recv(client, request, sizeof request, MSG_DONTWAIT);
    if (bytes > (ssize_t)strlen(GET) && !memcmp(request, GET, strlen(GET))) send(client, VALUE, strlen(VALUE), MSG_NOSIGNAL);
    else if (bytes >= 0 || errno != EAGAIN) close(client);
}

int main(int argc, char **argv) {
    if (argc != 2) errx(2, "takes a port");
    int listener = listen_on(atoi(argv[1])), epoll = checked(epoll_create1(0), "epoll_create1");
    watch(epoll, listener, EPOLLIN);
    for (;;) {
        struct epoll_event ready[EVENTS_MAX];
        int count = epoll_wait(epoll, ready, EVENTS_MAX, -1);
        for (int at = 0; at < count; at++) {
            if (ready[at].data.fd != listener) answer(ready[at].data.fd);
            else watch(epoll, checked(accept(listener, NULL, NULL), "accept"), EPOLLIN | EPOLLET);
        }
    }
}
