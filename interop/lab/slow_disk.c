/* Loaded into a node: its syncs take a second longer as long as the file named by SLOW_DISK exists. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void wait_if_slow(void) {
    const char *sign = getenv("SLOW_DISK");
    if (sign && access(sign, F_OK) == 0)
        sleep(1);
}

int fdatasync(int file) {
    wait_if_slow();
    return syscall(SYS_fdatasync, file);
}

int fsync(int file) {
    wait_if_slow();
    return syscall(SYS_fsync, file);
}
