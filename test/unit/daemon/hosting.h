#ifndef KITH_TEST_SHELL_HOSTING_H
#define KITH_TEST_SHELL_HOSTING_H
/* A fixture for tests with real processes. It runs the actor of daemon/supervise/procs.h, sends it requests and
 * receives its reports. */
#include "core/wire/event.h"
#include "daemon/actor_message.h"
#include "daemon/supervise/procs.h"

struct host {
    char *data;
    struct procs_config config; /* may be filled in before host_open() */
    struct stop_policy stop;    /* of what is started */
    struct hook_spec before_start, before_stop;
    const struct file_spec *files;
    uint32_t files_n;
    zactor_t *procs;
    struct arena mem;
    struct procs_found found; /* by the last host_open() */
};

void host_init(struct host *h); /* creates a temporary directory and opens the host */
void host_open(struct host *h);
void host_close(struct host *h); /* kithd ends; what it started runs on */
void host_deinit(struct host *h);

void host_ask(struct host *h, const struct effect *e);
/* The next report, which must be of this kind; the caller frees it. */
struct report *host_await(struct host *h, enum event_kind kind);

/* Instances are numbered by the test. */
struct ulid hosted_id(unsigned n);
void start_argv(struct host *h, unsigned n, const char *const *argv, uint32_t argv_n);
pid_t start_script(struct host *h, unsigned n, const char *script); /* for sh; its pid */
void send_signal(struct host *h, unsigned n, int signal);
int64_t await_exit(struct host *h, unsigned n);
pid_t runner_of(struct host *h, unsigned n); /* its kith-run */

struct report *read_output(struct host *h, unsigned n); /* the caller frees it */
bool has_output(struct host *h, unsigned n, const char *text);
void await_output(struct host *h, unsigned n, const char *text);
pid_t number_in_output(struct host *h, unsigned n,
                       const char *name); /* that stands behind `name` */

void await_gone(pid_t pid);

#endif
