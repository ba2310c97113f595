// A library for LD_PRELOAD: each read of values.flex takes 10 ms longer.

#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int holds_cold_values(int file) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/values.flex");
}

ssize_t pread64(int file, void *buffer, size_t bytes, off64_t offset) {
    if (holds_cold_values(file)) usleep(10000);
    return syscall(SYS_pread64, file, buffer, bytes, offset);
}
