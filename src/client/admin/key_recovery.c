#include "client/admin/key_recovery.h"

#include "client/admin/key_rotation.h"

#include <unistd.h>

struct key_recovery {
    struct connection *conn;
    const char *addresses[CONTEXTS_HOSTS_MAX]; /* NULL for a host that has failed */
    uint32_t addresses_n;
    const struct recovery_info *info; /* of the host with the most rotations */
    struct cluster_keys keys;
    struct host_approval approvals[CONTEXTS_HOSTS_MAX];
    uint32_t approvals_n;
    const char *approver; /* the address of the first approval */
};

static void switch_host(struct connection *conn, const char *address)
{
    connection_close(conn);
    conn->options.address = address;
}

/* Returns NULL for a host that fails, and reports that once. */
static const struct recovery_info *request_approval(struct key_recovery *r, uint32_t i,
                                                    struct bytes rotation)
{
    int status;

    if (!r->addresses[i])
        return NULL;
    switch_host(r->conn, r->addresses[i]);
    const struct recovery_info *info =
        connection_request(r->conn, WIRE_APPROVE_RECOVERY, &(struct approve_recovery){rotation},
                           WIRE_RECOVERY_INFO, &status);

    if (!info)
        r->addresses[i] = NULL;
    return info;
}

static int create_keys(struct key_recovery *r)
{
    for (uint32_t i = 0; i < r->addresses_n; i++) {
        const struct recovery_info *info = request_approval(r, i, (struct bytes){0});

        if (info && r->info && !ulid_equal(&info->cluster, &r->info->cluster))
            return kith_failed("%s belongs to another cluster: correct the context",
                               r->addresses[i]);
        if (info && (!r->info || info->rotations_n > r->info->rotations_n))
            r->info = info;
    }
    if (!r->info)
        return kith_failed(
            "no host approves: use a context that lists the hosts as ssh://root@HOST");
    if (r->info->rotations_n == ROTATION_NOTICE_ROTATIONS_MAX_ITEMS)
        return kith_failed("the cluster's keys have been rotated 120 times, which is the limit");
    r->keys = (struct cluster_keys){.cluster = r->info->cluster,
                                    .ring_secret = r->info->addon_secret,
                                    .created_ms = clock_wall_us() / KITH_MS,
                                    .rotations = r->info->rotations,
                                    .rotations_n = r->info->rotations_n};
    key_rotation_append(&r->keys, &r->info->addon_secret, /* is_recovery= */ true, r->conn->mem);
    return KITH_DONE;
}

/* A context may have several addresses of one host. */
static bool has_approved(const struct key_recovery *r, const struct key32 *host)
{
    for (uint32_t i = 0; i < r->approvals_n; i++) {
        if (keys_equal(&r->approvals[i].host, host))
            return true;
    }
    return false;
}

static int collect_approvals(struct key_recovery *r)
{
    for (uint32_t i = 0; i < r->addresses_n; i++) {
        const struct recovery_info *info =
            request_approval(r, i, r->keys.rotations[r->keys.rotations_n - 1].body);

        if (!info || !info->approval || has_approved(r, &info->approval->host))
            continue;
        r->approvals[r->approvals_n++] = *info->approval;
        if (!r->approver)
            r->approver = r->addresses[i];
    }
    if (r->approvals_n > r->info->hosts_n / 2)
        return KITH_DONE;
    return kith_failed(
        "only %u of %u hosts approved, and a recovery needs a majority: add the others to the context as ssh://root@HOST",
        (unsigned)r->approvals_n, (unsigned)r->info->hosts_n);
}

/* Existing keys may belong to another cluster, or open older backups, so a copy of them is kept. */
static int keep_previous_file(struct connection *conn, const char *file, bool replace)
{
    struct buf path = {0}, text = {0};
    struct ulid id = connection_new_id();
    int status = KITH_DONE;

    if (!operator_dir_path(conn, &path, file)) {
        status = kith_failed("there is no directory for the keys: set $HOME, or give --dir");
    } else if (access(buf_cstr(&path), F_OK) == 0) {
        status =
            replace
                ? credentials_read_file(&text, buf_cstr(&path), KEYFILE_MAX_BYTES)
                : kith_failed("%s already exists: use a new context, or replace it with --force",
                              buf_cstr(&path));
        buf_printf(&path, ".old-%s", ulid_text(&id).s);
        if (status == KITH_DONE)
            status =
                operator_dir_write(conn, buf_cstr(&path), buf_bytes(&text), /* replace= */ false);
    }
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    buf_deinit(&path);
    return status;
}

/* The keys are stored before any host receives them. */
static int install_keys(struct key_recovery *r, struct key_options options)
{
    struct key32 to;

    if (keys_curve_public(&to, &r->approvals[0].host) != 0)
        return kith_failed("the host has no key to encrypt the new keys to");
    if (keep_previous_file(r->conn, OPERATOR_DIR_CLUSTER_FILE, options.replace) ||
        keep_previous_file(r->conn, OPERATOR_DIR_OPERATOR_FILE, options.replace) ||
        credentials_create_own_key(r->conn, &r->keys, options) ||
        key_rotation_store(r->conn, &r->keys, r->conn->mem))
        return KITH_FAILED;
    switch_host(r->conn, r->approver);
    /* The approvals have shown the majority. */
    if (key_rotation_send(r->conn, &r->keys, (struct approvals){r->approvals, r->approvals_n}, &to,
                          /* force= */ true))
        return kith_failed("the recovery is unfinished: run `kith cluster recover --force`");
    r->keys.unconfirmed = false;
    return key_rotation_store(r->conn, &r->keys, r->conn->mem);
}

int key_recovery_run(struct connection *conn, struct key_options options)
{
    struct key_recovery r = {.conn = conn};
    const char *address = conn->options.address;
    int status = credentials_check_name(options);

    r.addresses_n = connection_addresses(conn, r.addresses);
    if (status == KITH_DONE)
        status = create_keys(&r);
    if (status == KITH_DONE && r.info)
        status = collect_approvals(&r);
    if (status == KITH_DONE)
        status = install_keys(&r, options);
    switch_host(conn, address);
    keys_wipe(&r.keys, sizeof(r.keys));
    return status;
}
