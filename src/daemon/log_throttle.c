#include "daemon/log_throttle.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include <stdio.h>
#include <string.h>

struct entry {
    char address[LOG_THROTTLE_NAME_BYTES];
    char reason[LOG_THROTTLE_NAME_BYTES];
    kith_time logged_us;
    uint64_t suppressed;
    TREE_ENTRY(entry) by_name;
};

static int compare_entry(const struct entry *a, const struct entry *b)
{
    int order = strcmp(a->address, b->address);
    return order != 0 ? order : strcmp(a->reason, b->reason);
}

TREE_DEFINE(entry_tree, entry, by_name, compare_entry)

struct log_throttle {
    struct entry_tree entries;
    size_t count;
};

struct log_throttle *log_throttle_new(void)
{
    return mem_alloc(sizeof(struct log_throttle));
}

static void remove_entry(struct log_throttle *t, struct entry *e)
{
    TREE_REMOVE(entry_tree, &t->entries, e);
    mem_free(e);
    t->count--;
}

void log_throttle_free(struct log_throttle *t)
{
    if (t == NULL)
        return;
    struct entry *e, *next;
    TREE_FOREACH_SAFE(e, entry_tree, &t->entries, next)
    remove_entry(t, e);
    mem_free(t);
}

/* An unreported count is kept for only one more period, because its address may never return. */
static void remove_expired(struct log_throttle *t, kith_time now_us)
{
    struct entry *e, *next;
    TREE_FOREACH_SAFE(e, entry_tree, &t->entries, next)
    if (now_us - e->logged_us >= (e->suppressed ? 2 : 1) * LOG_THROTTLE_PERIOD_US)
        remove_entry(t, e);
}

static struct entry *add_entry(struct log_throttle *t, const struct entry *key, kith_time now_us)
{
    struct entry *e = mem_copy(key, sizeof *key);
    e->logged_us = now_us - LOG_THROTTLE_PERIOD_US;
    TREE_INSERT(entry_tree, &t->entries, e);
    t->count++;
    return e;
}

static struct entry *find_or_add(struct log_throttle *t, const char *address, const char *reason,
                                 kith_time now_us)
{
    struct entry key = {0};
    snprintf(key.address, sizeof key.address, "%s", address);
    snprintf(key.reason, sizeof key.reason, "%s", reason);
    struct entry *e = TREE_FIND(entry_tree, &t->entries, &key);
    if (e != NULL)
        return e;
    if (t->count >= LOG_THROTTLE_MAX)
        remove_expired(t, now_us);
    if (t->count < LOG_THROTTLE_MAX)
        return add_entry(t, &key, now_us);
    struct entry others = {.address = "other addresses", .reason = "various"};
    e = TREE_FIND(entry_tree, &t->entries, &others);
    return e != NULL ? e : add_entry(t, &others, now_us);
}

bool log_throttle_allow(struct log_throttle *t, const char *address, const char *reason,
                        kith_time now_us, uint64_t *ret_suppressed)
{
    struct entry *e = find_or_add(t, address, reason, now_us);
    if (now_us - e->logged_us < LOG_THROTTLE_PERIOD_US) {
        e->suppressed++;
        return false;
    }
    *ret_suppressed = e->suppressed;
    e->suppressed = 0;
    e->logged_us = now_us;
    return true;
}
