#include "core/control/federation/standby/realm_data.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/federation/standby/realm_objects.h"
#include "core/control/federation/standby/takeover_check.h"

/* ---- manifests and reports ---- */

static struct replica_report make_report(const struct context *c, const struct turn *t,
                                         const struct realm *realm, struct arena *mem)
{
    struct replica_manifest manifest = replicas_read_data(t->state, realm->name, mem).manifest;
    struct takeover_obstacles obstacles = takeover_check(c, t, realm, mem);
    struct replica_progress *sets = arena_array(mem, manifest.sources_n, sizeof(*sets));
    struct replica_report report = {.epoch = realm->row.epoch,
                                    .sets = sets,
                                    .missing = obstacles.items,
                                    .missing_n = obstacles.count};
    struct replica_copy copy;

    for (uint32_t k = 0; k < manifest.sources_n; k++) {
        if (!replicas_find_newest(&c->catalog, &manifest.sources[k].set, /* live_only= */ false,
                                  &copy, mem))
            continue;
        struct replica_progress *progress = &sets[report.sets_n++];

        *progress = (struct replica_progress){.set = copy.set,
                                              .fetching = copy.row.fetching,
                                              .down = !node_is_alive(&c->catalog, &copy.node)};
        if (members_feature_level(c->catalog.members) >= FEATURE_RESILIENCE) {
            struct copy_check *check = arena_alloc(mem, sizeof(*check));

            *check = copy.row.check;
            progress->check = check;
        }
        if (replicas_is_current(&realm->row, copy.row.replica->epoch)) {
            progress->snapshot = copy.row.snapshot.id;
            progress->generation = copy.row.snapshot.generation;
            progress->time_ms = copy.row.snapshot.time_ms;
            progress->accepts_unchanged =
                members_feature_level(c->catalog.members) >= FEATURE_RESILIENCE &&
                !copy_needs_pass(&copy.row);
        }
    }
    return report;
}

/* The standby deletes what a manifest omits, so only a host that knows the volumes may send one. */
static bool knows_volumes(const struct context *c, const struct realm_row *r)
{
    return !r->awaits_volumes && !r->catching_up &&
           c->catalog.volumes.sequence >= r->volumes_sequence &&
           (c->caught_up || members_alive_count(c->catalog.members) == 1);
}

void realm_data_attach(struct bridge_realm *msg, const struct context *c, const struct turn *t,
                       const struct realm *realm, const struct bridge *to, struct arena *mem)
{
    if (!realm->row.epoch || realm->row.remote_outdated)
        return;
    if (!realm->row.active) {
        struct replica_report *report = arena_alloc(mem, sizeof(*report));

        *report = make_report(c, t, realm, mem);
        msg->report = report;
    } else if (realm->row.interval_ms && knows_volumes(c, &realm->row)) {
        struct replica_manifest *manifest = arena_alloc(mem, sizeof(*manifest));

        *manifest = realm_objects_list_data(c, t, realm, to, mem);
        msg->manifest = manifest;
    }
}

/* The names become paths. */
static bool has_valid_names(const struct replica_manifest *manifest)
{
    for (uint32_t k = 0; k < manifest->sources_n; k++) {
        const struct replica_source *source = &manifest->sources[k];

        for (uint32_t j = 0; j < source->volumes_n && !ulid_is_zero(&source->set); j++) {
            if (!volume_ref_is_valid(source->volumes[j].name))
                return false;
        }
    }
    return true;
}

void realm_data_receive(struct context *c, struct turn *t, const struct realm *realm,
                        const struct bridge_realm *msg, struct arena *mem)
{
    struct realm_data_row data = replicas_read_data(t->state, realm->name, mem);
    struct buf value = {0};

    if (msg->epoch != realm->row.epoch ||
        members_feature_level(c->catalog.members) < FEATURE_REPLICAS)
        return;
    if (realm->row.active && msg->report)
        data.report = *msg->report;
    else if (!realm->row.active && msg->manifest && has_valid_names(msg->manifest))
        data.manifest = *msg->manifest;
    else
        return;
    realm_data_row_encode(&value, &data);
    (void)context_put(c, t, TABLE_ID_BACKUP, replicas_data_key(realm->name, mem), buf_bytes(&value),
                      /* major= */ 0);
    buf_deinit(&value);
}

/* ---- takeovers ---- */

static struct replica_manifest list_own_data(const struct context *c, const struct turn *t,
                                             const struct realm *realm, struct arena *mem)
{
    struct bridge to;

    if (!realm->row.interval_ms || !bridge_rows_find(t, realm->row.bridge, &to, mem))
        return (struct replica_manifest){0};
    return realm_objects_list_data(c, t, realm, &to, mem);
}

/* Such a set gets no further snapshot, so its replica may be all that is left of it. */
static bool has_lost_home(const struct catalog *c, const struct ulid *set)
{
    const struct volume *first = copy_set_first(&c->volumes, set);

    return first && copy_status_has_home_failed(c, first);
}

static bool has_set_arrived(const struct realm_row *r, const struct replica_source *source,
                            const struct replica_report *report, bool final)
{
    struct ulid received = replicas_find_progress(report, &source->set).snapshot;

    if (ulid_is_zero(&source->set))
        return r->forced;
    if (!final)
        return ulid_compare(&received, &r->handover) > 0;
    return ulid_equal(&source->snapshot.handover, &r->handover) &&
           ulid_equal(&received, &source->snapshot.id);
}

bool realm_data_has_arrived(const struct context *c, const struct turn *t,
                            const struct realm *realm, bool final)
{
    struct arena mem = {0};

    if (!realm->row.interval_ms || realm->row.remote_outdated)
        return true;
    struct replica_manifest manifest = list_own_data(c, t, realm, &mem);
    struct replica_report report = replicas_read_data(t->state, realm->name, &mem).report;
    bool arrived = knows_volumes(c, &realm->row) &&
                   replicas_is_current(&realm->row, report.epoch) &&
                   (!report.missing_n || realm->row.forced);

    for (uint32_t k = 0; arrived && k < manifest.sources_n; k++)
        arrived = has_set_arrived(&realm->row, &manifest.sources[k], &report, final) ||
                  replicas_is_retired(&c->catalog, &manifest.sources[k], &mem) ||
                  (realm->row.forced && has_lost_home(&c->catalog, &manifest.sources[k].set));
    arena_deinit(&mem);
    return arrived;
}

int64_t realm_data_verified_ms(const struct context *c, const struct realm *realm)
{
    struct ulid takeover = replicas_takeover_id(&realm->row);
    int64_t last_ms = realm->row.requested_ms;
    struct arena mem = {0};
    struct replica_copy copy;

    if (ulid_is_zero(&takeover) || !realm->row.interval_ms ||
        members_feature_level(c->catalog.members) < FEATURE_RESILIENCE)
        return last_ms;
    struct replica_manifest manifest =
        replicas_read_data(c->catalog.state, realm->name, &mem).manifest;

    for (uint32_t k = 0; last_ms && k < manifest.sources_n; k++) {
        if (replicas_is_retired(&c->catalog, &manifest.sources[k], &mem) ||
            !replicas_find_newest(&c->catalog, &manifest.sources[k].set, /* live_only= */ false,
                                  &copy, &mem))
            continue;
        if (!ulid_equal(&copy.row.check.move, &takeover) || copy.row.check.error.len)
            last_ms = 0;
        else if (copy.row.check.time_ms > last_ms)
            last_ms = copy.row.check.time_ms;
    }
    arena_deinit(&mem);
    return last_ms;
}

static bool has_superseded_volume(const struct catalog *c, const struct realm *realm)
{
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        const struct volume *v = &c->volumes.items[k];

        if (volume_is_pooled(v) && bytes_equal(v->pool.realm, realm->name) &&
            v->pool.realm_epoch < realm->row.role_epoch)
            return true;
    }
    return false;
}

static bool is_newest(const struct catalog *c, const struct replica_copy *copy, struct arena *mem)
{
    struct replica_copy newest;

    return replicas_find_newest(c, &copy->set, /* live_only= */ false, &newest, mem) &&
           ulid_equal(&newest.node, &copy->node);
}

/* Every replica that a live host will promote is awaited, and without --force also every set that is not retired. */
static bool awaits_promotion(const struct catalog *c, const struct realm *realm, struct arena *mem)
{
    struct replica_manifest manifest = replicas_read_data(c->state, realm->name, mem).manifest;
    struct replica_copy copy;

    for (uint32_t k = 0; k < manifest.sources_n && !realm->row.forced; k++) {
        const struct ulid *set = &manifest.sources[k].set;

        if (!ulid_is_zero(set) && !copy_set_first(&c->volumes, set) &&
            !replicas_is_retired(c, &manifest.sources[k], mem))
            return true;
    }
    for (struct row row = {0}; replicas_next(c->state, &row, &copy, mem);) {
        if (bytes_equal(copy.row.replica->realm, realm->name) && node_is_alive(c, &copy.node) &&
            (realm->row.forced || is_newest(c, &copy, mem)) &&
            replicas_may_promote(c, &copy, &manifest))
            return true;
    }
    return false;
}

void realm_data_finish_takeover(const struct context *c, struct realm *realm)
{
    struct arena mem = {0};

    if (!has_superseded_volume(&c->catalog, realm) && !awaits_promotion(&c->catalog, realm, &mem)) {
        realm->row.awaits_volumes = realm->row.forced = false;
        realm->row.volumes_sequence = c->catalog.volumes.sequence;
    }
    arena_deinit(&mem);
}

/* ---- status ---- */

static void describe_volumes(struct realm_info *info, const struct catalog *c,
                             const struct realm_data_row *data, int64_t now_ms, struct arena *mem)
{
    struct bytes *names = arena_array(mem, REALM_INFO_VOLUMES_MAX_ITEMS, sizeof(*names));

    info->volumes = names;
    for (uint32_t k = 0; k < data->manifest.sources_n; k++) {
        const struct replica_source *source = &data->manifest.sources[k];
        int64_t time_ms = replicas_find_progress(&data->report, &source->set).time_ms;
        uint64_t age_ms = now_ms > time_ms ? (uint64_t)(now_ms - time_ms) : 1;

        if (!time_ms)
            continue;
        if (age_ms > info->data_age_ms && !replicas_is_retired(c, source, mem))
            info->data_age_ms = age_ms;
        for (uint32_t j = 0;
             j < source->volumes_n && info->volumes_n < REALM_INFO_VOLUMES_MAX_ITEMS; j++)
            names[info->volumes_n++] = source->volumes[j].name;
    }
}

static struct replica_report report_one(const char *missing, struct arena *mem)
{
    struct bytes *text = arena_alloc(mem, sizeof(*text));

    *text = bytes_str(missing);
    return (struct replica_report){.missing = text, .missing_n = 1};
}

void realm_data_describe(struct realm_info *info, const struct context *c, const struct turn *t,
                         const struct realm *realm, struct arena *mem)
{
    const struct realm_row *r = &realm->row;
    struct realm_data_row data = replicas_read_data(t->state, realm->name, mem);

    info->interval_ms = r->interval_ms;
    if (!r->epoch || (r->active && r->remote_outdated))
        return;
    if (r->active)
        data.manifest = list_own_data(c, t, realm, mem);
    if (!r->active)
        data.report = make_report(c, t, realm, mem);
    else if (r->awaits_volumes)
        data.report = report_one(
            "the takeover waits for the hosts of the copies, and for a majority of the voters",
            mem);
    else if (!replicas_is_current(r, data.report.epoch))
        data.report = r->interval_ms
                          ? report_one("the standby cluster has not reported its copies yet", mem)
                          : (struct replica_report){0};
    info->missing = data.report.missing;
    info->missing_n = data.report.missing_n;
    if (r->interval_ms)
        describe_volumes(info, &c->catalog, &data, t->wall_us / KITH_MS, mem);
}
