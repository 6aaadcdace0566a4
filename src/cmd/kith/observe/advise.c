/* `kith advise`: what services should ask for, and when disks are full, by what was used. */
#include "cmd/kith/ask.h"
#include "cmd/kith/object.h"
#include "metrics/forecast/capacity.h"
#include "metrics/store/packed_value.h"
#include "spec/service_write.h"
#include "view/chart.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DAY_MS     (24 * INT64_C(3600000))
#define WEEK_MS    (7 * DAY_MS)
#define MILLIS     100u /* thousandths of a percent in a thousandth of a processor */
#define MIB        (UINT64_C(1) << 20)
#define HOSTS      64u
#define MATTERS    10u /* percent: less is no advice */
#define COURSE_NEW "new"

struct advice {
    const struct service_info *service; /* with its specification */
    uint64_t cpu_millis, memory_bytes;  /* METRIC_NONE: too little is known */
    struct bytes course;
};

struct advise {
    struct kith *k;
    const struct member_info *hosts[HOSTS];
    uint32_t hosts_n;
    int64_t cpu_millis, memory_mib; /* that are given, and not needed */
    uint32_t changes;               /* that were asked for */
};

/* ---- what was used ---- */

static const struct history_values *read_host(const struct advise *a,
                                              const struct member_info *host, const char *series,
                                              int64_t since_ms, int64_t step_ms)
{
    struct bytes one = bytes_str(series);
    struct get_history question = {
        .series = &one,
        .series_n = 1,
        .node = bytes_str(arena_printf(&a->k->mem, "%s", ulid_text(&host->id).s)),
        .from_ms = ask_wall_ms() - since_ms,
        .step_ms = (uint32_t)step_ms};
    struct ask got =
        ask_once(a->k, WIRE_GET_HISTORY, &question, ask_timeout_ms(a->k, ASK_TIMEOUT_MS));

    return got.result == KITH_CLIENT_OK && got.kind == WIRE_HISTORY_VALUES ? got.answer : NULL;
}

/* As the history has them: without the one more that a message's have. */
static uint64_t *values_of(const struct advise *a, const struct history_values_series *s)
{
    uint64_t *ret = arena_array(&a->k->mem, s->values_n + 1, sizeof(*ret));

    for (uint32_t i = 0; i < s->values_n; i++)
        ret[i] = s->values[i] ? s->values[i] - 1 : METRIC_NONE;
    return ret;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    if (a == METRIC_NONE || b == METRIC_NONE)
        return a == METRIC_NONE ? b : a;
    return a > b ? a : b;
}

/* As the hosts say that keep the history of its instances: the most that any of these needs. */
static void look_at(const struct advise *a, const struct member_info *host, struct advice *ret)
{
    struct bytes series[2];
    static const char *const figures[] = {"cpu", "memory"};
    struct get_history question = {
        .series = series,
        .series_n = 2,
        .node = bytes_str(arena_printf(&a->k->mem, "%s", ulid_text(&host->id).s)),
        .needs = true};

    for (unsigned i = 0; i < 2; i++)
        series[i] = bytes_str(arena_printf(&a->k->mem, "instance/" BYTES_FMT "/*/%s",
                                           BYTES_ARG(ret->service->name), figures[i]));
    struct ask got =
        ask_once(a->k, WIRE_GET_HISTORY, &question, ask_timeout_ms(a->k, ASK_TIMEOUT_MS));
    const struct history_values *all = got.answer;

    if (got.result != KITH_CLIENT_OK || got.kind != WIRE_HISTORY_VALUES)
        return;
    for (uint32_t i = 0; i < all->series_n; i++) {
        const struct history_values_series *one = &all->series[i];
        bool cpu = one->unit == FIGURE_UNIT_PERCENT;
        uint64_t needs = one->needs ? one->needs - 1 : METRIC_NONE;

        if (cpu && !bytes_equal_str(one->course, COURSE_NEW))
            ret->course = one->course;
        if (cpu)
            ret->cpu_millis =
                larger(ret->cpu_millis, needs == METRIC_NONE ? needs : needs / MILLIS);
        else
            ret->memory_bytes = larger(ret->memory_bytes, needs);
    }
}

/* ---- advice ---- */

/* False: what it asks for will do. */
static bool is_off(uint64_t is, uint64_t should)
{
    uint64_t apart = is > should ? is - should : should - is;

    return should != METRIC_NONE && (!is || apart * 100 > is * MATTERS);
}

static uint64_t rounded_up(uint64_t value, uint64_t to)
{
    return value == METRIC_NONE ? value : value ? (value + to - 1) / to * to : to;
}

static struct advice advise(const struct advise *a, const struct service_info *s)
{
    struct advice ret = {.service = s,
                         .cpu_millis = METRIC_NONE,
                         .memory_bytes = METRIC_NONE,
                         .course = bytes_str(COURSE_NEW)};

    for (uint32_t i = 0; i < a->hosts_n; i++)
        look_at(a, a->hosts[i], &ret);
    ret.cpu_millis = rounded_up(ret.cpu_millis, 10);
    ret.memory_bytes = rounded_up(ret.memory_bytes, MIB);
    return ret;
}

static bool should_change(const struct advice *a)
{
    const struct resources *is = &a->service->spec->resources;

    return is_off(is->cpu_millis, a->cpu_millis) || is_off(is->memory_bytes, a->memory_bytes);
}

static void put_cpu(struct buf *out, uint64_t millis)
{
    if (!millis || millis == METRIC_NONE)
        buf_str(out, millis ? "not known" : "none");
    else
        buf_printf(out, "%llu.%02llu", (unsigned long long)(millis / 1000),
                   (unsigned long long)(millis % 1000 / 10));
}

static void put_memory(struct buf *out, uint64_t bytes)
{
    if (!bytes || bytes == METRIC_NONE)
        buf_str(out, bytes ? "not known" : "none");
    else
        chart_metric(out, FIGURE_UNIT_BYTES, bytes);
}

static void put_line(struct buf *out, const struct advice *a)
{
    const struct resources *is = &a->service->spec->resources;
    struct buf cells[4] = {{0}};

    put_cpu(&cells[0], is->cpu_millis);
    put_cpu(&cells[1], a->cpu_millis);
    put_memory(&cells[2], is->memory_bytes);
    put_memory(&cells[3], a->memory_bytes);
    buf_printf(out, "%-24.*s  %-9.*s", (int)a->service->name.len,
               (const char *)a->service->name.data, (int)a->course.len,
               (const char *)a->course.data);
    for (unsigned i = 0; i < 4; i++) {
        buf_printf(out, "  %10s", buf_cstr(&cells[i]));
        buf_deinit(&cells[i]);
    }
    buf_str(out, should_change(a) ? "  change it\n" : "  fits\n");
}

static json_t *number(uint64_t value)
{
    return value == METRIC_NONE ? json_null() : json_integer((json_int_t)value);
}

static json_t *object_of(const struct advice *a)
{
    const struct resources *is = &a->service->spec->resources;

    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "service", object_text(a->service->name),
                     "course", object_text(a->course), "cpu_millis", number(is->cpu_millis),
                     "cpu_millis_advised", number(a->cpu_millis), "memory_bytes",
                     number(is->memory_bytes), "memory_bytes_advised", number(a->memory_bytes));
}

/* As its file would have it. */
static void put_file(struct buf *out, const struct advice *a)
{
    struct service_spec spec = *a->service->spec;

    if (!should_change(a))
        return;
    spec.resources.cpu_millis =
        a->cpu_millis == METRIC_NONE ? spec.resources.cpu_millis : a->cpu_millis;
    spec.resources.memory_bytes =
        a->memory_bytes == METRIC_NONE ? spec.resources.memory_bytes : a->memory_bytes;
    buf_str(out, out->len ? "---\n" : "");
    service_write(out, &spec);
}

/* What is given to instances that do not need it, or the other way round: for all of them together. */
static void add_up(struct advise *a, const struct advice *one)
{
    const struct resources *is = &one->service->spec->resources;
    int64_t count = one->service->count;

    if (is_off(is->cpu_millis, one->cpu_millis))
        a->cpu_millis += count * ((int64_t)is->cpu_millis - (int64_t)one->cpu_millis);
    if (is_off(is->memory_bytes, one->memory_bytes))
        a->memory_mib +=
            count * ((int64_t)is->memory_bytes - (int64_t)one->memory_bytes) / (int64_t)MIB;
}

static void put_saving(struct buf *out, const struct advise *a)
{
    if (a->cpu_millis)
        buf_printf(out, "%s %.2f CPUs", a->cpu_millis > 0 ? "frees" : "takes",
                   fabs((double)a->cpu_millis / 1000));
    if (a->memory_mib)
        buf_printf(out, "%s%s %lld MiB", a->cpu_millis ? ", " : "",
                   a->memory_mib > 0 ? "frees" : "takes", llabs((long long)a->memory_mib));
    if (a->cpu_millis || a->memory_mib)
        buf_str(out,
                " of schedulable capacity: `kith advise --apply` applies this without a restart\n");
}

static int put_into_effect(struct advise *a, const struct advice *one)
{
    struct change request = {.id = ask_fresh_id(),
                             .kind = COMMAND_KIND_RESIZE,
                             .service = one->service->name,
                             .cpu_millis = one->cpu_millis == METRIC_NONE ? 0 : one->cpu_millis,
                             .memory_bytes =
                                 one->memory_bytes == METRIC_NONE ? 0 : one->memory_bytes,
                             .why = bytes_str("recommended from measured usage")};

    if (!should_change(one))
        return KITH_DONE;
    a->changes++;
    return ask_and_show(a->k, WIRE_CHANGE, &request, WIRE_CHANGED, VIEW_ONE);
}

/* ---- disks ---- */

static bool look_at_disk(const struct advise *a, const struct member_info *host,
                         struct capacity_full *ret)
{
    const struct history_values *got = read_host(a, host, "host/disk_free", 28 * DAY_MS, DAY_MS);

    return got && got->series_n &&
           capacity_full_in(values_of(a, &got->series[0]), got->series[0].values_n, ret);
}

static void put_disk(struct buf *out, const struct member_info *host,
                     const struct capacity_full *full)
{
    if (full->soonest >= CAPACITY_DAYS_MOST)
        return;
    buf_printf(out, "the disk of " BYTES_FMT " will be full in ", BYTES_ARG(host->name));
    if (full->likely < CAPACITY_DAYS_MOST)
        buf_printf(out, "%u days, ", full->likely);
    if (full->latest < CAPACITY_DAYS_MOST)
        buf_printf(out, "80 %% likely between %u and %u\n", full->soonest, full->latest);
    else
        buf_printf(out, "at the earliest in %u days\n", full->soonest);
}

/* ---- the verb ---- */

static const struct service_info *with_spec(struct kith *k, struct bytes name)
{
    struct get_services request = {.service = name};
    struct ask got = ask_once(k, WIRE_GET_SERVICES, &request, ask_timeout_ms(k, ASK_TIMEOUT_MS));
    const struct services *all = got.answer;

    return got.result == KITH_CLIENT_OK && got.kind == WIRE_SERVICES && all->services_n &&
                   all->services[0].spec
               ? &all->services[0]
               : NULL;
}

static int find_hosts(struct advise *a)
{
    int status = KITH_DONE;
    const struct member_list *all =
        ask(a->k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    for (uint32_t i = 0; all && i < all->members_n && a->hosts_n < HOSTS; i++) {
        if (all->members[i].state == MEMBER_STATE_ALIVE)
            a->hosts[a->hosts_n++] = &all->members[i];
    }
    return status;
}

/* Or puts it into effect. */
static int show_service(struct advise *a, const struct service_info *s, json_t *list)
{
    struct advice one = advise(a, s);

    if (args_has(&a->k->args, FLAG_APPLY))
        return put_into_effect(a, &one);
    add_up(a, &one);
    if (args_has(&a->k->args, FLAG_FILE))
        put_file(&a->k->out, &one);
    else if (object_wanted(a->k))
        json_array_append_new(list, object_of(&one));
    else
        put_line(&a->k->out, &one);
    return KITH_DONE;
}

static void show_disks(const struct advise *a, json_t *list)
{
    struct capacity_full full;

    for (uint32_t i = 0; i < a->hosts_n; i++) {
        if (!look_at_disk(a, a->hosts[i], &full))
            continue;
        if (object_wanted(a->k))
            json_array_append_new(list, json_pack("{s:o, s:i, s:i, s:i}", "host",
                                                  object_text(a->hosts[i]->name), "disk_full_days",
                                                  full.likely, "soonest_days", full.soonest,
                                                  "latest_days", full.latest));
        else
            put_disk(&a->k->out, a->hosts[i], &full);
    }
}

int kith_advise(struct kith *k)
{
    const char *word = kith_word(k, 0);
    struct advise a = {.k = k};
    bool apply = args_has(&k->args, FLAG_APPLY), file = args_has(&k->args, FLAG_FILE) || apply;
    int status = find_hosts(&a);
    struct get_services request = {.service = word ? bytes_str(word) : (struct bytes){0}};
    const struct services *all =
        status ? NULL : ask(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    if (!all)
        return status;
    json_t *list = json_array();

    if (!file && !object_wanted(k))
        buf_printf(&k->out, "%-24s  %-9s  %10s  %10s  %10s  %10s\n", "SERVICE", "COURSE", "CPU",
                   "ADVISED", "MEMORY", "ADVISED");
    for (uint32_t i = 0; i < all->services_n; i++) {
        const struct service_info *s = with_spec(k, all->services[i].name);

        if (s && s->spec->job.kind == JOB_KIND_NONE)
            status = show_service(&a, s, list) ? KITH_FAILED : status;
    }
    if (apply ? !a.changes && !status : file && !k->out.len)
        fputs("kith: nothing to change: the resource requests fit, or there is less than a day "
              "of history\n",
              stderr);
    if (!file && !object_wanted(k))
        put_saving(&k->out, &a);
    if (!word && !file)
        show_disks(&a, list);
    if (object_wanted(k) && !file)
        object_show(k, list);
    else
        json_decref(list);
    return apply ? status : kith_print(k);
}
