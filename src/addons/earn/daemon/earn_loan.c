/* Lends capacity to ordinary services, by temporarily scaling down the pools (services that run earning nodes). See
 * earn_serve.h. */
#include "addons/earn/daemon/earn_serve.h"

#include "addons/earn/raw_json.h"
#include "lib/os/clock.h"

#include <string.h>
#include <unistd.h>

/* prefix of the `problem` of a service that fits on no host */
#define NO_CAPACITY       "no host has room"
#define FIELDS            "name,count,running,spec_id,problem"
#define CHECK_INTERVAL_US 20000
/* Time for the service's coordinator to learn of freed capacity. */
#define PLACEMENT_DELAY_US (150 * KITH_MS)
#define STOP_TIMEOUT_US    (2 * KITH_MIN) /* time for a pool's instances to stop */
/* Time for the service to start after that. Retries on a host that was full back off. */
#define START_TIMEOUT_US (20 * KITH_SEC)

static bool can_lend(const struct pool_service *s)
{
    return s->exists && s->requests_resources && s->count > 0 && !s->every_host;
}

static bool is_pool(const struct terms *settings, const char *service)
{
    for (size_t i = 0; i < PROTOCOLS; i++) {
        if (strcmp(settings->pools[i].service, service) == 0)
            return true;
    }
    return false;
}

static bool lacks_capacity(const json_t *service)
{
    return strncmp(api_json_text(service, "problem"), NO_CAPACITY, strlen(NO_CAPACITY)) == 0;
}

/* Identifies a service's resource demand. With another version or count, the service may fit. */
static json_t *demand_of(const json_t *service)
{
    return json_pack("[s,I]", api_json_text(service, "spec_id"),
                     (json_int_t)api_json_number(service, "count"));
}

bool loan_is_needed(struct capacity_watch *w, struct api *a, const struct terms *settings,
                    const struct pool_service pools[PROTOCOLS])
{
    bool lendable = false;
    json_t *service;
    size_t i;

    for (i = 0; i < PROTOCOLS; i++)
        lendable = lendable || can_lend(&pools[i]);
    if (!lendable)
        return false;
    json_t *all = api_parse_if_ok(
        a, api_request(a, "GET", (struct bytes){0}, "/api/v1/services?fields=" FIELDS));

    w->borrower[0] = 0;
    json_array_foreach(all, i, service)
    {
        const char *name = api_json_text(service, "name");
        json_t *demand =
            lacks_capacity(service) && !is_pool(settings, name) ? demand_of(service) : NULL;

        if (demand && !json_equal(demand, json_object_get(w->unsatisfiable, name)))
            text_sanitize(w->borrower, sizeof(w->borrower), bytes_str(name));
        else if (api_json_number(service, "running") >= api_json_number(service, "count"))
            json_object_del(w->unsatisfiable, name);
        json_decref(demand);
    }
    json_decref(all);
    return w->borrower[0];
}

void loan_begin(struct reallocation *ret, const struct capacity_watch *w,
                const struct terms *settings, const struct pool_service pools[PROTOCOLS],
                int64_t now_s)
{
    char cause[REMARK_SIZE];

    *ret = (struct reallocation){0};
    for (int64_t i = 0; i < PROTOCOLS; i++) {
        struct pool_step step = {.protocol = i, .from = pools[i].count};

        text_sanitize(step.service, sizeof(step.service), bytes_str(settings->pools[i].service));
        if (can_lend(&pools[i]))
            reallocation_add(ret, &step);
    }
    text_sanitize_printf(cause, sizeof(cause), "to make room for %s", w->borrower);
    reallocation_begin(ret, cause, now_s);
    ret->begun = (int64_t)ret->steps_n;
}

static bool is_stopping(struct api *a, const char *pool)
{
    json_t *all = api_parse_if_ok(
        a, api_request(a, "GET", (struct bytes){0},
                       "/api/v1/instances?service=%s&state=stopping&fields=id", pool));
    bool stopping = json_array_size(all) > 0;

    json_decref(all);
    return stopping;
}

/* Returns the service's JSON if it still lacks capacity, otherwise NULL. Waits until the service runs, up to a
 * timeout, because a pool that is scaled up earlier might take the capacity back. */
static json_t *wait_for_capacity(const struct capacity_watch *w, struct api *a, const char *pool)
{
    kith_time began_us = clock_now_us(), freed_us = began_us;

    for (;; usleep(CHECK_INTERVAL_US)) {
        json_t *s = api_parse_if_ok(
            a, api_request(a, "GET", (struct bytes){0}, "/api/v1/services/%s", w->borrower));

        if (lacks_capacity(s) && clock_now_us() - began_us > PLACEMENT_DELAY_US)
            return s;
        bool runs = api_json_number(s, "running") >= api_json_number(s, "count");

        json_decref(s);
        if (clock_now_us() - began_us < STOP_TIMEOUT_US && is_stopping(a, pool))
            freed_us = clock_now_us();
        if (runs || clock_now_us() - freed_us > START_TIMEOUT_US || earn_is_stopping())
            return NULL;
    }
}

/* The API does not show which instances block the service. So the pools are scaled down one after another, and the
 * number of lent instances doubles each round. */
void loan_free_capacity(struct capacity_watch *w, struct api *a, const struct reallocation *loan)
{
    json_t *waiting = NULL;
    bool more = true;

    for (int64_t lent = 1; more && !earn_is_stopping(); lent *= 2) {
        more = false;
        for (const struct pool_step *s = loan->steps; s < loan->steps + loan->steps_n; s++) {
            if (lent / 2 >= s->from)
                continue;
            more = true;
            json_decref(waiting);
            pool_scale(a, s->service, lent < s->from ? s->from - lent : 0, loan->cause);
            waiting = wait_for_capacity(w, a, s->service);
            if (!waiting)
                return;
        }
    }
    w->unsatisfiable = w->unsatisfiable ? w->unsatisfiable : json_object();
    json_object_set_new(w->unsatisfiable, w->borrower, demand_of(waiting));
    json_decref(waiting);
}
