// Hides /proc from the programs that like-macos.sh runs, by wrapping the calls with which Rust reads files.
//
// Unmounting it would take away too much. On Linux, it is the only source of the list of processes, and of their executables,
// arguments, variables and working directories. macOS has other calls for these, so they stay visible.
#undef _FORTIFY_SOURCE
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REAL(name) ((typeof(name) *)dlsym(RTLD_NEXT, #name))

// Sets errno if the path is hidden.
static bool is_hidden(const char *path) {
    static const char *const visible[] = {"/proc/*/exe", "/proc/*/cmdline", "/proc/*/environ", "/proc/*/cwd", nullptr};
    if (path == nullptr || strncmp(path, "/proc/", strlen("/proc/")) != 0) return false;
    for (const char *const *pattern = visible; *pattern != nullptr; pattern++) {
        if (fnmatch(*pattern, path, FNM_PATHNAME | FNM_LEADING_DIR) == 0) return false;
    }
    errno = ENOENT;
    return true;
}

int open64(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    return is_hidden(path) ? -1 : REAL(open64)(path, flags, mode);
}

int open(const char *path, int flags, ...) __attribute__((alias("open64")));

DIR *opendir(const char *path) {
    return is_hidden(path) ? nullptr : REAL(opendir)(path);
}

ssize_t readlink(const char *path, char *target, size_t size) {
    return is_hidden(path) ? -1 : REAL(readlink)(path, target, size);
}

int statx(int directory, const char *path, int flags, unsigned mask, struct statx *found) {
    return is_hidden(path) ? -1 : REAL(statx)(directory, path, flags, mask, found);
}
