/* A disk that can hang, be full or be slow. A process loads this library before the C library. Each variable names a
   file, and holds while that file exists. faulty_disk.rs builds and uses this library.

   DISK_HANGS_WHILE    every sync of a file waits before it begins, and written data stays in memory
   DISK_FULL_WHILE     every sync fails because the disk is full
   DISK_SLOW_WHILE     every sync takes as many milliseconds longer as the file has bytes
   DISK_NO_ROOM_WHILE  every write fails because the disk is full, unless it replaces the begin of a file
   DISK_COPIES_WHILE   that exception does not hold
   DISK_SHARED_WHILE   the sync of a directory is not supported */
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int exists(const char *name)
{
    const char *path = getenv(name);

    return path != NULL && access(path, F_OK) == 0;
}

/* The file that the variable names may have a word. Then only files with this word in their paths are affected. */
static int holds_for(const char *name, int file)
{
    char word[64] = "", link[64], path[4096] = "";
    FILE *mark = exists(name) ? fopen(getenv(name), "re") : NULL;

    if (mark == NULL)
        return 0;
    if (fgets(word, sizeof word, mark) == NULL)
        word[0] = 0;
    fclose(mark);
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, word) != NULL;
}

static int sync_by(long call, int file)
{
    struct stat slow, synced;

    if (exists("DISK_SHARED_WHILE") && fstat(file, &synced) == 0 && S_ISDIR(synced.st_mode)) {
        errno = EINVAL;
        return -1;
    }
    while (holds_for("DISK_HANGS_WHILE", file))
        usleep(5000);
    if (holds_for("DISK_FULL_WHILE", file)) {
        errno = ENOSPC;
        return -1;
    }
    if (exists("DISK_SLOW_WHILE") && stat(getenv("DISK_SLOW_WHILE"), &slow) == 0)
        usleep((useconds_t)slow.st_size * 1000);
    return (int)syscall(call, file);
}

static int lacks_room(int file)
{
    int lacks = holds_for("DISK_NO_ROOM_WHILE", file);

    if (lacks)
        errno = ENOSPC;
    return lacks;
}

ssize_t write(int file, const void *bytes, size_t size)
{
    return lacks_room(file) ? -1 : syscall(SYS_write, file, bytes, size);
}

/* The first block of a file is there already, unless the file system copies on write. */
ssize_t pwrite64(int file, const void *bytes, size_t size, off64_t offset)
{
    char first;
    int is_in_place = offset == 0 && size <= 4096 && pread(file, &first, 1, 0) == 1 && !exists("DISK_COPIES_WHILE");

    return !is_in_place && lacks_room(file) ? -1 : syscall(SYS_pwrite64, file, bytes, size, offset);
}

int fsync(int file)
{
    return sync_by(SYS_fsync, file);
}

int fdatasync(int file)
{
    return sync_by(SYS_fdatasync, file);
}
