/* `kith scale backtest`: replays the load history of a service against its autoscaling settings. */
#include "metrics/analysis/backtest.h"
#include "client/admin/history_query.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/object.h"
#include "formats/spec/units.h"

#include <string.h>

#define DAY_MS           (24 * INT64_C(3600000))
#define DEFAULT_SINCE_MS (2 * DAY_MS) /* retention of per-minute history */
#define SINCE_MAX_MS     (60 * DAY_MS)

static int query_hosts(struct kith *k, struct backtest *b, int64_t from_ms)
{
    int status;
    const struct member_list *all =
        cli_request(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    for (uint32_t i = 0; all && i < all->members_n; i++) {
        if (all->members[i].state != MEMBER_STATE_ALIVE)
            continue;
        const struct history_values *response =
            history_query_host(&k->conn, backtest_query(b, from_ms, &k->mem), &all->members[i].id,
                               cli_timeout_ms(k, CONN_TIMEOUT_MS));

        if (response)
            backtest_add_host(b, response, &k->mem);
    }
    return status;
}

static int show_result(struct kith *k, const struct backtest *b)
{
    struct backtest_result result;

    if (!backtest_run(&result, b))
        return kith_failed(
            "there is no load history of " BYTES_FMT
            " by %s in that period: see docs/guides/deploy/autoscaling.md for the metrics used",
            BYTES_ARG(b->spec->name), scale_by_name(b->scale.metric));
    if (object_is_requested(k))
        object_show(k, backtest_json(b, &result));
    else
        backtest_print(&k->out, b, &result);
    return kith_print(k);
}

/* Uses the specification of the running service, or that of a file which is not applied yet. */
static int find_spec(struct kith *k, struct backtest *b, struct arena *mem)
{
    const char *word = kith_word(k, 0);
    struct get_services request = {.service = bytes_str(word)};
    struct service_file file = {0};
    int status = KITH_DONE;

    if (strpbrk(word, "./")) {
        status = files_read(k, &file, mem, "");
        if (status == KITH_DONE && file.count != 1)
            return kith_failed("%s has %u services: give a file with exactly one", word,
                               (unsigned)file.count);
        if (status != KITH_DONE)
            return status;
        request.service = file.specs[0].name;
    }
    const struct services *all =
        cli_request(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    if (!all || !all->services_n || !all->services[0].spec)
        return all || status == KITH_DONE ? kith_failed("there is no service %s", word) : status;
    if (file.count && file.specs[0].scale.metric == SCALE_BY_QUEUE &&
        all->services[0].spec->scale.metric != SCALE_BY_QUEUE)
        return kith_failed("the load of a queue is recorded only while its service scales by it: "
                           "deploy `by: queue` first, with `min` and `max` at the present count");
    backtest_init(b, file.count ? &file.specs[0] : all->services[0].spec, all->services[0].count);
    return KITH_DONE;
}

/* `kith scale backtest 3` scales a service named "backtest". Rewrites the arguments and returns true in that case. */
static bool rewrite_as_scale(struct kith *k)
{
    uint64_t count;

    if (units_parse_uint(bytes_str(kith_word(k, 0)), &count))
        return false;
    k->args.words[1] = k->args.words[0];
    k->args.words[0] = "backtest";
    k->args.words_n = 2;
    return true;
}

int kith_backtest(struct kith *k)
{
    int64_t since_ms =
        args_has(&k->args, FLAG_SINCE) ? (int64_t)k->args.number[FLAG_SINCE] : DEFAULT_SINCE_MS;
    struct backtest b = {0};
    struct arena mem = {0};
    int status;

    if (rewrite_as_scale(k))
        return kith_scale(k);
    if (since_ms > SINCE_MAX_MS)
        return kith_usage(k, "--since: the history covers at most 60d");
    status = find_spec(k, &b, &mem);
    if (b.spec)
        status = query_hosts(k, &b, clock_wall_us() / KITH_MS - since_ms);
    if (b.spec && status == KITH_DONE)
        status = show_result(k, &b);
    arena_deinit(&mem);
    return status;
}
