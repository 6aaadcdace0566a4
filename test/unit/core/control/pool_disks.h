#ifndef KITH_TEST_CONTROL_POOL_DISKS_H
#define KITH_TEST_CONTROL_POOL_DISKS_H
/*
 * A model of the hosts' volumes and btrfs pools, for tests of standby copies. It replaces volume_disks.h in a world
 * that has one. It does the tasks of proto/copy.toml in virtual time, and they end when their daemon does.
 *
 * A process appends numbered commits to its volumes for as long as it runs. The log gets a line "WRONG ..." when
 *   - two hosts write to one volume at the same time,
 *   - a process starts on missing or outdated data, and no failover accounts for that,
 *   - a plain pool takes a snapshot while a writer is not paused,
 *   - a move loses a commit, or a failover loses more than `max_loss_us`,
 *   - the last directory with some commit is overwritten or deleted.
 */
#include "world.h"

#define POOL_TASK_BIT(task) (1u << (task))

enum disk_fault { DISK_WORKS, DISK_FAILS, DISK_HANGS, DISK_LACKS_POOL };

struct pool_settings { /* a test may change these at any time */
    /* Each a set of POOL_TASK_BIT(), by host. */
    unsigned failing[WORLD_NODES_MAX];  /* they change nothing */
    unsigned killed[WORLD_NODES_MAX];   /* they do their work, and are killed before they answer */
    unsigned late[WORLD_NODES_MAX];     /* their answer is withheld */
    unsigned damaged[WORLD_NODES_MAX];  /* its copy is damaged until so many full transfers */
    uint32_t pause_ms[WORLD_NODES_MAX]; /* not 0: its pool is plain, and a pause takes so long */
    /* They affect only tasks. A writer goes on, which is the worst case. */
    enum disk_fault faults[WORLD_NODES_MAX];
    bool is_full[WORLD_NODES_MAX]; /* only its probe fails */
    const struct ulid *stray_set;  /* every pool reports that it has this set */
    unsigned slowdown;             /* tasks take so many times longer */
    kith_time max_loss_us;         /* 0: a failover may lose any amount */
    bool allows_two_writers;       /* an operator promotes a copy without a lease */
    bool allows_deletion;          /* an operator removes volumes */
    unsigned stalled_steps;        /* a bit for each `sync_step` that does not finish */
    bool idle;                     /* running processes write nothing */
};

struct pool_counts {
    uint32_t tasks;  /* that were started, without probes */
    uint32_t pauses; /* likewise */
    uint32_t probes;
    uint32_t failovers; /* of a volume, that lost commits */
    kith_time lost_us;  /* by the last of those */
};

struct pool_usage { /* of one host */
    uint32_t directories, generations, snapshots;
};

struct pool_disks *pool_disks_new(struct world *w);
void pool_disks_free(struct pool_disks *d);
struct pool_settings *pool_disks_settings(struct world *w);
struct pool_counts pool_disks_counts(const struct world *w);
struct pool_usage pool_disks_usage(const struct world *w, unsigned node);
/* A set of POOL_TASK_BIT(): what runs on that host now. */
unsigned pool_disks_running(const struct world *w, unsigned node);
/* A snapshot of the host's virtual disk, and the return to it while the host is off. That destroys the commits which
 * no other host has. */
void pool_disks_save(struct world *w, unsigned node);
void pool_disks_revert(struct world *w, unsigned node);
/* Says "WRONG" unless every commit is still on some disk. */
void pool_disks_check(struct world *w);

/* ---- for the shell ---- */

/* The lineage of the data directory that it starts with. The model has room for one service with such data. */
struct ulid pool_disks_directory(struct node *n, const struct effect_start *e);
void pool_disks_start(struct node *n, const struct effect_start *e);
/* Before a process of this host ends. */
void pool_disks_commit(struct node *n);
/* After a process of this host was thawed. */
void pool_disks_thaw(struct node *n);
/* Before the host loses its processes and mounts. */
void pool_disks_power_off(struct node *n);
/* As volume_disks_pass(). */
bool pool_disks_pass(struct node *n, struct node *from, const struct effect_move_data *e);
void pool_disks_task(struct node *n, const struct effect_data_backup *e);

/* ---- for sync_model.h ---- */

struct sync_model **pool_disks_sync_model(struct world *w);
/* Whether a volume with these contents has the commit. */
bool pool_disks_includes(const struct world *w, uint32_t contents, uint32_t commit);
/* The volume that a process of this host writes to through `contents`. */
struct ulid pool_disks_volume_at(struct node *n, const uint32_t *contents);

/* ---- for backup_model.h ---- */

struct backup_model **pool_disks_backup_model(struct world *w);
bool pool_disks_has_volume(struct node *n, const struct ulid *id);
/* Whether a process other than these instances writes to the volume. */
bool pool_disks_is_written(struct node *n, const struct ulid *id, const struct ulid *paused,
                           uint32_t paused_n);
/* Begins a new history of the volume, and retains its previous contents. */
void pool_disks_replace(struct node *n, const struct ulid *id, bool is_directory);

#endif
