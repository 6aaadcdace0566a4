#ifndef KITH_SHELL_PROCS_INTERNAL_H
#define KITH_SHELL_PROCS_INTERNAL_H
/* Shared by the actor (procs.c) and the search for existing instances before it starts (procs_find.c). */
#include "base/tree.h"
#include "daemon/lineage.h"
#include "daemon/pollset.h"
#include "daemon/supervise/discards.h"
#include "daemon/supervise/execs.h"
#include "daemon/supervise/procs.h"
#include "daemon/supervise/sizes.h"
#include "os/procfs.h"
#include "runtime/rundir.h"

#define EXIT_UNKNOWN INT64_MIN

struct instance {
    struct ulid id;
    char *dir;
    int report_fd; /* -1 once it has told how it started */
    struct report *
        failed; /* why it did not start: told when its kith-run has cleaned up, and it can be tried again */
    struct lineage_found data;                 /* what it started with; zero: they do not count */
    struct process runner;                     /* its kith-run */
    kith_time kill_at_us;                      /* KITH_NEVER, or when kith-run itself is killed */
    struct pollset_item end_item, report_item; /* of the pidfd, if there is one, and of report_fd */
    TREE_ENTRY(instance) by_id;
};

static inline int compare_instance(const struct instance *a, const struct instance *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_HEAD(instance_tree, instance);
TREE_FUNCTIONS(instance_tree, instance, by_id, compare_instance)

struct procs {
    zsock_t *pipe;
    struct pollset set;
    struct pollset_item jobs;
    char *data, *run, *kith_run, *default_user;
    uint64_t open_files, image_bytes;
    struct instance_tree instances;
    struct execs *execs; /* NULL: nobody has wanted one */
    struct sizes *sizes; /* likewise */
    struct discards discards;
    kith_time sweep_us; /* when the retention of former instances is due */
};

struct instance *procs_instance(struct procs *p, const struct ulid *id); /* NULL: it does not run */

/* What an instance is to find in its files by now may be what it has. */
void procs_renew_files(struct procs *p, const struct effect_files *e);
/* Writes the file `source`, unless it is up to date. True: it has changed. */
bool procs_put_source(const char *dir, const struct run_source *source);
void procs_renew_source(struct procs *p, const struct effect_log_source *e);
/* What it has written: in its data folder, and of a container in its own files. The id may also be a volume's. */
void procs_measure(struct procs *p, const struct effect_size *e);

/* Waits for its end and its reports. report_fd: -1 when it has told how it started. */
void procs_watch(struct procs *p, const struct ulid *id, const char *dir,
                 const struct process *runner, int report_fd);

#endif
