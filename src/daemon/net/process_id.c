#include "daemon/net/process_id.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

static _Atomic pid_t cached; /* 0: none */

static void forget_process_id(void)
{
    cached = 0;
}

void process_id_cache(void)
{
    if (pthread_atfork(/* prepare= */ NULL, /* parent= */ NULL, forget_process_id) == 0)
        cached = (pid_t)syscall(SYS_getpid);
}

pid_t getpid(void)
{
    pid_t pid = atomic_load_explicit(&cached, memory_order_relaxed);

    return pid != 0 ? pid : (pid_t)syscall(SYS_getpid);
}
