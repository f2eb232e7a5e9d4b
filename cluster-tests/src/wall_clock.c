/* A wall clock that can be set. A process loads this library before the C library. A variable names a file with two
   numbers of 8 bytes: the seconds by which the wall clock is ahead, and those that it has skipped together with the
   monotonic clock. wall_clock.rs builds and uses this library. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile struct {
    int64_t ahead, skipped;
} *offsets;

__attribute__((constructor)) static void map_file(void)
{
    const char *path = getenv("CLOCK_AHEAD_BY");
    int file = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    void *mapped = mmap(NULL, sizeof *offsets, PROT_READ, MAP_SHARED, file, 0);

    if (mapped == MAP_FAILED)
        abort();
    offsets = mapped;
    close(file);
}

/* Rust's threads wait until an absolute time, which the kernel compares with its own clock. */
long syscall(long number, ...)
{
    static long (*real)(long, ...);
    struct timespec end;
    long with[6];
    va_list arguments;

    va_start(arguments, number);
    for (int i = 0; i < 6; i++)
        with[i] = va_arg(arguments, long);
    va_end(arguments);
    if (real == NULL)
        real = dlsym(RTLD_NEXT, "syscall");
    if (number == SYS_futex && ((int)with[1] & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && with[3] != 0 && offsets != NULL) {
        int64_t skipped = offsets->skipped;

        end = *(struct timespec *)with[3];
        end.tv_sec = end.tv_sec > skipped ? end.tv_sec - skipped : 0;
        with[3] = (long)&end;
    }
    return real(number, with[0], with[1], with[2], with[3], with[4], with[5]);
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int result = (int)syscall(SYS_clock_gettime, clock, time);

    if (result != 0 || offsets == NULL)
        return result;
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
        time->tv_sec += offsets->ahead + offsets->skipped;
    if (clock == CLOCK_MONOTONIC)
        time->tv_sec += offsets->skipped;
    return result;
}
