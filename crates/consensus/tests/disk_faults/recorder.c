/* Stands between a process and its disk. Notes every change of a file below DISK_DIR in the file DISK_JOURNAL, in the order
   in which the kernel does them. With DISK_FAULTS, some writes are cut short or fail, and some syncs fail, once the process
   has acknowledged something. recording.rs builds this library and reads the journal. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

struct head {
    uint32_t kind;
    uint32_t path_length;
    uint64_t offset;
    uint64_t length;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int journal = -1;
static int has_acknowledged;

/* The part of a path below DISK_DIR, or NULL. */
static const char *below(const char *path)
{
    const char *dir = getenv("DISK_DIR");
    size_t length = dir ? strlen(dir) : 0;

    return length && strncmp(path, dir, length) == 0 && path[length] == '/' ? path + length + 1 : NULL;
}

static const char *path_of(int file, char *path)
{
    char link[64];
    ssize_t length;

    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    length = readlink(link, path, PATH_MAX - 1);
    if (length < 0)
        return NULL;
    path[length] = '\0';
    return below(path);
}

static void put(const void *bytes, size_t length)
{
    while (length > 0) {
        long written = syscall(SYS_write, journal, bytes, length);

        if (written <= 0)
            abort();
        bytes = (const char *)bytes + written;
        length -= (size_t)written;
    }
}

static void note(char kind, const char *path, uint64_t offset, const void *bytes, size_t length)
{
    struct head head = { (uint32_t)kind, (uint32_t)strlen(path), offset, length };

    if (journal < 0)
        journal = open(getenv("DISK_JOURNAL"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    put(&head, sizeof head);
    put(path, head.path_length);
    put(bytes, length);
}

/* True once in `every` calls on average. At a fixed distance, a repeated task could fail at the same step for ever. */
static int is_due(int every)
{
    static unsigned seed = 1;

    return has_acknowledged && getenv("DISK_FAULTS") && rand_r(&seed) % every == 0;
}

static ssize_t write_by(long call, int file, const void *bytes, size_t length, off64_t offset)
{
    char buffer[PATH_MAX];
    const char *path = path_of(file, buffer);
    ssize_t written;

    if (path == NULL)
        return syscall(call, file, bytes, length, offset);
    pthread_mutex_lock(&lock);
    if (strcmp(path, "acknowledged") == 0) {
        has_acknowledged = 1;
    } else if (is_due(61)) {
        pthread_mutex_unlock(&lock);
        errno = EIO;
        return -1;
    } else if (is_due(7) && length > 1) {
        length /= 2;
    }
    if (call == SYS_write)
        offset = lseek64(file, 0, SEEK_CUR);
    written = syscall(call, file, bytes, length, offset);
    if (written > 0)
        note('w', path, (uint64_t)offset, bytes, (size_t)written);
    pthread_mutex_unlock(&lock);
    return written;
}

ssize_t write(int file, const void *bytes, size_t length)
{
    return write_by(SYS_write, file, bytes, length, 0);
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t offset)
{
    return write_by(SYS_pwrite64, file, bytes, length, offset);
}

static int sync_by(long call, int file)
{
    char buffer[PATH_MAX];
    const char *path = path_of(file, buffer);
    int result;

    if (path == NULL)
        return (int)syscall(call, file);
    pthread_mutex_lock(&lock);
    /* The real disk need not have the data. The journal says what a disk would have. */
    result = is_due(13) ? -1 : 0;
    note(result == 0 ? 's' : 'f', path, 0, "", 0);
    pthread_mutex_unlock(&lock);
    if (result != 0)
        errno = EIO;
    return result;
}

int fsync(int file)
{
    return sync_by(SYS_fsync, file);
}

int fdatasync(int file)
{
    return sync_by(SYS_fdatasync, file);
}

int ftruncate64(int file, off64_t length)
{
    char buffer[PATH_MAX];
    const char *path = path_of(file, buffer);
    int result;

    pthread_mutex_lock(&lock);
    result = (int)syscall(SYS_ftruncate, file, length);
    if (result == 0 && path != NULL)
        note('t', path, (uint64_t)length, "", 0);
    pthread_mutex_unlock(&lock);
    return result;
}

int rename(const char *from, const char *to)
{
    int result;

    pthread_mutex_lock(&lock);
    result = (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
    if (result == 0 && below(from) && below(to))
        note('r', below(from), 0, below(to), strlen(below(to)));
    pthread_mutex_unlock(&lock);
    return result;
}

int unlink(const char *path)
{
    int result;

    pthread_mutex_lock(&lock);
    result = (int)syscall(SYS_unlinkat, AT_FDCWD, path, 0);
    if (result == 0 && below(path))
        note('u', below(path), 0, "", 0);
    pthread_mutex_unlock(&lock);
    return result;
}
