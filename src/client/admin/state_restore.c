#include "client/admin/state_restore.h"

#include "client/admin/restore_homes.h"
#include "client/connection/connection.h"
#include "core/control/catalog/volumes.h"
#include "core/control/secrets/keyring.h"
#include "core/state/restore.h"
#include "core/state/table_schema.h"
#include "core/wire/gen/batch.h"
#include "core/wire/skim.h"
#include "daemon/store/identity.h"
#include "daemon/store/store.h"
#include "daemon/store/store_backup.h"
#include "lib/base/hlc.h"
#include "lib/base/volume_names.h"
#include "lib/os/file.h"

#include <string.h>
#include <unistd.h>

#define SEALING_KEYS_MAX 8 /* there is more than one only just after a partition or a rotation */
#define STAMP_MAX_BYTES  4096

/* The records follow, and then BUNDLE_END, which reveals a broken connection. Surveys come after that. */
struct bundle_header {
    struct ulid cluster;
    struct key32 sealing_keys[SEALING_KEYS_MAX]; /* private; the unused ones are zero */
};

#define BUNDLE_END "\xc0" /* nil in MessagePack */

static struct state *new_state(const struct ulid *cluster, struct ulid self)
{
    struct state *s =
        state_new(&(struct state_config){.cluster = *cluster, .self = self, .incarnation = 1});

    state_begin_step(s, clock_wall_us(), clock_now_us());
    return s;
}

/* ---- the operator's side ---- */

/* Records do not name their cluster, but certificates do. */
static bool is_of_cluster(const struct state *backup, const struct ulid *cluster, struct arena *mem)
{
    struct admission_row admission;
    struct certificate certificate;
    struct certificate_body body;
    struct wire_error err;

    for (struct row row = {0}; state_walk(backup, TABLE_ID_ADMISSION, &row);) {
        if (admission_row_decode(&admission, row.value, mem, &err) == 0 &&
            certificate_decode(&certificate, admission.certificate, mem, &err) == 0 &&
            certificate_body_decode(&body, certificate.subject.body, mem, &err) == 0 &&
            ulid_equal(&body.cluster, cluster))
            return true;
    }
    return false;
}

static void open_sealing_keys(struct bundle_header *header, const struct state *backup,
                              const struct cluster_keys *keys)
{
    struct sign_pair issuer;
    struct curve_pair pair;
    struct keyring_box b;
    size_t n = 0;

    for (struct row row = {0}; n < SEALING_KEYS_MAX && keyring_walk_issuers(backup, &row, &b);) {
        keys_make_sign_pair(&issuer,
                            b.key.generation ? &keys->latest_issuer_seed : &keys->issuer_seed);
        keys_make_curve_pair(&pair, &issuer);
        n += sealed_key_open(&header->sealing_keys[n], b.box, &pair);
    }
    keys_wipe(&issuer, sizeof(issuer));
    keys_wipe(&pair, sizeof(pair));
    if (!n && state_first(backup, TABLE_ID_SECRET, (struct bytes){0}))
        kith_progress("warning: these cluster keys do not open the backup's secrets: it is from "
                      "Kith 0.3.0, or from another rotation of the keys. Unless a host still has "
                      "its identity file, set the secrets again, and deploy each stack");
}

int state_restore_read(struct buf *ret, const char *path, const struct cluster_keys *keys)
{
    struct bundle_header header = {.cluster = keys->cluster};
    struct state *backup = new_state(&keys->cluster, connection_new_id());
    const struct bytes *records = NULL;
    size_t records_n = 0;
    struct arena mem = {0};
    struct buf why = {0};
    int status = backup_read(path, &mem, &records, &records_n, &why)
                     ? kith_failed("cannot restore %s", buf_cstr(&why))
                     : KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < records_n; i++)
        (void)state_load(backup, records[i]); /* state_restore_install() reports invalid ones */
    if (status == KITH_DONE && !is_of_cluster(backup, &keys->cluster, &mem))
        status = kith_failed("%s is not a backup of cluster %s: use the keys of its own cluster",
                             path, ulid_text(&keys->cluster).s);
    if (status == KITH_DONE) {
        if (!key32_is_zero(&keys->issuer_seed))
            open_sealing_keys(&header, backup, keys);
        buf_append(ret, &header, sizeof(header));
        for (size_t i = 0; i < records_n; i++)
            buf_append(ret, records[i].data, records[i].len);
        buf_str(ret, BUNDLE_END);
    }
    keys_wipe(&header, sizeof(header));
    state_free(backup);
    buf_deinit(&why);
    arena_deinit(&mem);
    return status;
}

/* ---- the host's identity ---- */

struct installation {
    const char *dir;
    const char *aside; /* the directory for replaced files; NULL until there is one */
    struct bundle_header header;
    struct state *backup;
    struct restore_homes homes;
    struct buf surveys;
    struct identity identity;
    struct buf why;
    struct arena mem;
};

static int load_bundle(struct installation *in, struct bytes bundle)
{
    size_t at = sizeof(in->header), len;
    struct wire_error err;
    const char *why;

    if (bundle.len < at)
        return kith_failed("the backup has not arrived");
    memcpy(&in->header, bundle.data, at);
    in->backup = new_state(&in->header.cluster, connection_new_id());
    for (; !bytes_starts(bytes_of(bundle.data + at, bundle.len - at), bytes_str(BUNDLE_END));
         at += len) {
        if (skim(bytes_of(bundle.data + at, bundle.len - at), &len, &why) != 0)
            return kith_failed("the backup is damaged or incomplete");
        if (state_load(in->backup, bytes_of(bundle.data + at, len)) != 0)
            kith_progress("warning: a row of the backup is unreadable, and was skipped");
    }
    at += strlen(BUNDLE_END);
    buf_append(&in->surveys, bundle.data + at, bundle.len - at);
    const struct row *row = state_get(in->backup, TABLE_ID_DECISION, bytes_str(VOLUMES_KEY));

    in->homes =
        (struct restore_homes){.dir = in->dir,
                               .table_ms = row ? hlc_wall_us(row->version.minor) / KITH_MS : 0,
                               .mem = &in->mem};
    if (row && decision_row_decode(&in->homes.table, row->value, &in->mem, &err) != 0)
        return kith_failed("the backup's volumes are unreadable: %s: %s", err.field, err.why);
    return KITH_DONE;
}

static bool admits_host(struct installation *in, const struct row *row, struct admission_row *ret)
{
    struct wire_error err;

    return row->table == TABLE_ID_ADMISSION &&
           admission_row_decode(ret, row->value, &in->mem, &err) == 0 &&
           ret->kind == PRINCIPAL_KIND_NODE && !ret->revoked;
}

/* Whether the stamp of a directory (workload/runtime/lineage.h) names this lineage. */
static bool has_stamp(struct installation *in, struct bytes service, struct bytes slot,
                      const struct ulid *lineage)
{
    const char *path = arena_printf(&in->mem, "%s/data/" BYTES_FMT "/." BYTES_FMT ".lineage",
                                    in->dir, BYTES_ARG(service), BYTES_ARG(slot));
    struct buf text = {0};
    bool matches = file_read(&text, path, STAMP_MAX_BYTES) == 0 &&
                   bytes_starts(buf_bytes(&text), bytes_str(ulid_text(lineage).s));

    buf_deinit(&text);
    return matches;
}

static bool has_volume(struct installation *in, const struct volume *v)
{
    struct ulid generation;

    /* A previous home may still link to an earlier generation. */
    if (restore_homes_read_link(&in->homes, v, &generation))
        return ulid_equal(&generation, &v->pool.generation);
    if (volume_is_directory(v->name))
        return has_stamp(in, volume_directory_service(v->name), volume_directory_slot(v->name),
                         &v->id);
    return has_stamp(in, bytes_str(VOLUMES_SERVICE), bytes_str(ulid_text(&v->id).s), &v->id);
}

/* The names of that host's data on this disk, each after a space. */
static const char *list_data_of(struct installation *in, const struct ulid *node)
{
    struct buf names = {0};
    struct data_row data;
    struct wire_error err;
    struct ulid lineage;

    for (uint32_t k = 0; k < in->homes.table.volumes_n; k++) {
        const struct volume *v = &in->homes.table.volumes[k];

        if (ulid_equal(&v->home, node) && has_volume(in, v))
            buf_printf(&names, " " BYTES_FMT, BYTES_ARG(v->name));
    }
    for (const struct row *row = state_first(in->backup, TABLE_ID_DATA, ulid_bytes(node)); row;
         row = state_next(in->backup, row, ulid_bytes(node))) {
        memcpy(lineage.b, row->key.data + sizeof(node->b), sizeof(lineage.b));
        if (data_row_decode(&data, row->value, &in->mem, &err) == 0 && !data.retained &&
            !data.incoming && has_stamp(in, data.service, data.slot, &lineage))
            buf_printf(&names, " " BYTES_FMT "/" BYTES_FMT, BYTES_ARG(data.service),
                       BYTES_ARG(data.slot));
    }
    const char *ret = arena_printf(&in->mem, "%s", buf_cstr(&names));

    buf_deinit(&names);
    return ret;
}

/* A failover leaves no trace on the disk of the dead host, so only the operator knows whether a disk is missing. */
static void warn_of_outdated_data(struct installation *in, const struct ulid *node)
{
    const char *names = list_data_of(in, node);
    struct ulid generation;

    if (*names)
        kith_progress(
            "warning: if any of these has continued on a disk that this command has not seen, "
            "as after a failover, its services start on outdated data:%s",
            names);
    for (uint32_t k = 0; k < in->homes.table.volumes_n; k++) {
        const struct volume *v = &in->homes.table.volumes[k];

        if (!ulid_equal(&v->home, node) && restore_homes_read_link(&in->homes, v, &generation) &&
            ulid_compare(&generation, &v->pool.generation) > 0)
            kith_progress("warning: this disk has data of " BYTES_FMT
                          " that may be newer than those that its services will use, "
                          "because it came here after the backup: "
                          "stop them, and see `kith volume retained`",
                          BYTES_ARG(v->name));
    }
}

static void follow_volumes(struct installation *in, const struct ulid *node)
{
    const struct volume *before = in->homes.table.volumes;

    restore_homes_apply(&in->homes, buf_bytes(&in->surveys));
    for (uint32_t k = 0; k < in->homes.table.volumes_n; k++) {
        const struct volume *v = &in->homes.table.volumes[k];

        if (ulid_equal(&v->home, node) &&
            !ulid_equal(&v->pool.generation, &before[k].pool.generation))
            kith_progress(BYTES_FMT " came to this disk after the backup, and continues here",
                          BYTES_ARG(v->name));
    }
}

/* The identity file decides, or else the data. *ret is zero for a new host. */
static int find_former_host(struct installation *in, struct admission_row *ret)
{
    struct admission_row host, other = {0};

    *ret = other;
    for (struct row row = {0}; state_walk(in->backup, TABLE_ID_ADMISSION, &row);) {
        if (!admits_host(in, &row, &host))
            continue;
        if (ulid_equal(&host.id, &in->identity.id)) {
            *ret = host;
            return KITH_DONE;
        }
        if (*list_data_of(in, &host.id)) {
            other = *ret;
            *ret = host;
        }
    }
    if (ulid_is_zero(&other.id))
        return KITH_DONE;
    return kith_failed("%s/data has data that the backup locates on two hosts, " BYTES_FMT
                       " and " BYTES_FMT ": use a newer backup, or move that directory away and "
                       "use `kith volume import` afterwards",
                       in->dir, BYTES_ARG(ret->name), BYTES_ARG(other.name));
}

static const char *path_of(struct installation *in, const char *name)
{
    return arena_printf(&in->mem, "%s/%s", in->dir, name);
}

static int set_aside(struct installation *in, const char *name)
{
    const char *path = path_of(in, name);

    if (access(path, F_OK) != 0)
        return KITH_DONE;
    if (!in->aside) {
        struct ulid id = connection_new_id();

        in->aside = arena_printf(&in->mem, "%s/before-restore-%s", in->dir, ulid_text(&id).s);
        kith_progress("the previous state of this host is kept in %s", in->aside);
    }
    int r = file_make_directory(in->aside, 0700);

    if (r == 0)
        r = file_replace(path, arena_printf(&in->mem, "%s/%s", in->aside, name));
    if (r == 0)
        r = file_sync_directory_of(path);
    return r ? kith_failed("cannot move %s: %s", path, strerror(-r)) : KITH_DONE;
}

static int set_store_aside(struct installation *in)
{
    static const char *const names[] = {"registry.redo-0", "registry.redo-1", "registry.mdb"};
    struct store *store = NULL;
    int status = KITH_DONE;

    if (access(path_of(in, "registry.pid"), F_OK) == 0 &&
        store_open(&store, in->dir, &in->why) == STORE_LOCKED)
        return kith_failed("%s", buf_cstr(&in->why));
    if (store)
        store_close(store);
    buf_reset(&in->why);
    for (size_t i = 0; status == KITH_DONE && i < sizeof(names) / sizeof(*names); i++)
        status = set_aside(in, names[i]);
    return status;
}

/* Changes nothing. ret->id is zero for a host without data, and ret->name is empty for one that the backup does not
 * identify. */
static int examine_disk(struct installation *in, struct admission_row *ret, struct buf *survey)
{
    if (access(path_of(in, IDENTITY_FILE), F_OK) == 0 &&
        identity_open(&in->identity, in->dir, clock_wall_us() / KITH_MS, &in->why) != 0)
        return kith_failed("%s", buf_cstr(&in->why));
    if (find_former_host(in, ret))
        return KITH_FAILED;
    restore_homes_survey(survey, &in->homes, &ret->id);
    return KITH_DONE;
}

static int choose_identity(struct installation *in, bool founder)
{
    int64_t now_ms = clock_wall_us() / KITH_MS;
    struct admission_row former = {0};
    struct buf unused = {0};
    /* Only the founder writes the state, so another host's survey counts only if it is in the bundle. */
    int status = examine_disk(in, &former, founder ? &in->surveys : &unused);

    buf_deinit(&unused);
    if (status != KITH_DONE || set_store_aside(in))
        return KITH_FAILED;
    bool is_new = ulid_is_zero(&former.id);
    struct ulid id = is_new ? connection_new_id() : former.id;

    if (is_new)
        kith_progress("%s has no data of a former host", in->dir);
    else if (former.name.len)
        kith_progress("this host takes over the data of " BYTES_FMT, BYTES_ARG(former.name));
    follow_volumes(in, &id);
    warn_of_outdated_data(in, &id);
    if (ulid_equal(&id, &in->identity.id))
        return KITH_DONE;
    if (set_aside(in, IDENTITY_FILE))
        return KITH_FAILED;
    return identity_create(&in->identity, in->dir, id, now_ms, &in->why)
               ? kith_failed("%s", buf_cstr(&in->why))
               : KITH_DONE;
}

/* ---- the founder's state; these functions return an enum state_result ---- */

static int put_row(struct state *s, enum table_id table, struct bytes key,
                   const struct wire_struct *type, const void *value)
{
    struct buf encoded = {0};

    wire_encode(&encoded, type, value);
    int r = state_put(s, table, key, buf_bytes(&encoded), state_major(s, table, key),
                      /* expires_ms= */ 0);

    buf_deinit(&encoded);
    return r;
}

/* A verdict on a former host would apply to its successor. */
static int copy_rows(struct installation *in, struct state *s)
{
    const struct bytes all = {0};
    struct admission_row admission;

    for (unsigned number = 1; !table_is_invalid((enum table_id)number); number++) {
        enum table_id table = (enum table_id)number;

        if (table_schema(table)->lifetime != LIFETIME_DURABLE || table == TABLE_ID_VERDICT)
            continue;
        for (const struct row *row = state_first_any(in->backup, table, all); row;
             row = state_next_any(in->backup, row, all)) {
            if (!admits_host(in, row, &admission) && state_merge(s, row->record) == STATE_AHEAD)
                return STATE_AHEAD;
        }
    }
    return 0;
}

/* A slot's first placement accepts any directory, even an empty one. Only its instance's row, which is not restored,
 * names the data. */
static int pin_lineages(struct installation *in, struct state *s)
{
    struct placement_row p;
    struct instance_row instance;
    struct wire_error err;
    int r = 0;

    for (struct row row = {0}; r == 0 && state_walk(in->backup, TABLE_ID_PLACEMENT, &row);) {
        if (placement_row_decode(&p, row.value, &in->mem, &err) != 0)
            continue;
        const struct ulid key[] = {p.node, p.instance};
        const struct row *reported =
            state_get(in->backup, TABLE_ID_INSTANCE, bytes_of(key, sizeof(key)));

        if (!reported || instance_row_decode(&instance, reported->value, &in->mem, &err) != 0 ||
            ulid_is_zero(&instance.lineage))
            continue;
        p.lineage = instance.lineage;
        p.data_node = p.node;
        p.move_to = p.previous_node = (struct ulid){0};
        r = put_row(s, TABLE_ID_PLACEMENT, row.key, &placement_row_struct, &p);
    }
    return r;
}

/* The disks are newer than the backup. What a move would overwrite or delete may be the only copy by now. */
static int end_volume_moves(struct installation *in, struct state *s)
{
    struct decision_row table = in->homes.table;

    if (!table.volumes_n)
        return 0;
    struct volume *all = arena_array(&in->mem, table.volumes_n, sizeof(*all));

    for (uint32_t k = 0; k < table.volumes_n; k++) {
        struct volume *v = &all[k];

        *v = table.volumes[k];
        v->incoming = (struct bytes){0};
        if (v->state != VOLUME_STATE_REMOVING)
            v->leftovers_n = 0;
        if (volume_is_moving(v)) {
            v->state = VOLUME_STATE_READY;
            v->target = v->previous = (struct ulid){0};
            v->healthy_before_n = 0;
        }
    }
    table.volumes = all;
    return put_row(s, TABLE_ID_DECISION, bytes_str(VOLUMES_KEY), &decision_row_struct, &table);
}

/* Makes the founder a holder of a sealing key. It then passes the key on, as after any join. */
static int seal_to_founder(const struct installation *in, struct state *s,
                           const struct key32 *secret)
{
    uint8_t box[SEALED_KEY_BYTES];
    struct sealing_key_row value = {.sealed_key = bytes_of(box, sizeof(box))};
    struct curve_pair key, own;
    struct sign_pair identity;
    struct keyring_box b;
    int r = 0;

    keys_curve_pair_from_secret(&key, secret);
    keys_make_sign_pair(&identity, &in->identity.seed);
    keys_make_curve_pair(&own, &identity);
    struct keyring_box_id id = {KEYRING_HOST, key.public_key, own.public_key};

    for (struct row row = {0}; keyring_walk(in->backup, &row, &b);) {
        if (keys_equal(&b.id.key, &key.public_key))
            value.generation = b.key.generation;
    }
    if (value.generation && sealed_key_make(box, secret, &own.public_key, &own.secret))
        r = put_row(s, TABLE_ID_SEALING_KEY, keyring_row_key(&id), &sealing_key_row_struct, &value);
    keys_wipe(&key, sizeof(key));
    keys_wipe(&own, sizeof(own));
    keys_wipe(&identity, sizeof(identity));
    return r;
}

static int build_state(struct installation *in, struct state *s)
{
    const struct key32 *keys = in->header.sealing_keys;
    struct ulid unique = connection_new_id();
    int r = copy_rows(in, s);

    if (r == 0)
        r = pin_lineages(in, s);
    if (r == 0)
        r = end_volume_moves(in, s);
    for (size_t i = 0; r == 0 && i < SEALING_KEYS_MAX && !key32_is_zero(&keys[i]); i++)
        r = seal_to_founder(in, s, &keys[i]);
    return r ? r : restore_put_owner(s, &unique);
}

/* ---- the founder's store ---- */

static int write_store(struct installation *in, struct state *s)
{
    struct effects out = {0};
    struct store *store;

    if (store_open(&store, in->dir, &in->why) != 0)
        return kith_failed("%s", buf_cstr(&in->why));
    (void)state_take_batch(s, &out);
    const struct effect_store *batch = &out.items[0].store;
    int status =
        store_write(store, &batch, 1) ? kith_failed("%s", store_last_error(store)) : KITH_DONE;

    store_close(store);
    effects_deinit(&out);
    return status;
}

static int install_state(struct installation *in)
{
    struct state *s = new_state(&in->header.cluster, in->identity.id);
    int status = build_state(in, s)
                     ? kith_failed("cannot apply the backup's rows: is this host's clock right?")
                     : write_store(in, s);

    state_free(s);
    if (status != KITH_DONE)
        return status;
    int r = file_write(path_of(in, "restored"),
                       bytes_str("`kith cluster restore` has restored the cluster here.\n"), 0600);

    return r ? kith_failed("cannot write into %s: %s", in->dir, strerror(-r)) : KITH_DONE;
}

static void installation_deinit(struct installation *in)
{
    if (in->backup)
        state_free(in->backup);
    buf_deinit(&in->surveys);
    buf_deinit(&in->why);
    arena_deinit(&in->mem);
    keys_wipe(in, sizeof(*in));
}

int state_restore_survey(struct buf *out, const char *dir, struct bytes bundle)
{
    struct installation in = {.dir = dir};
    struct admission_row former;
    int status = load_bundle(&in, bundle);

    if (status == KITH_DONE)
        status = examine_disk(&in, &former, out);
    installation_deinit(&in);
    return status;
}

int state_restore_install(const char *dir, struct bytes bundle, bool founder)
{
    struct installation in = {.dir = dir};
    int status = load_bundle(&in, bundle);

    if (status == KITH_DONE)
        status = choose_identity(&in, founder);
    if (status == KITH_DONE && founder)
        status = install_state(&in);
    installation_deinit(&in);
    return status;
}
