#include "client/deploy/deploy_wait.h"

#include "client/deploy/deploy_progress.h"

#include <unistd.h>

#define TIMEOUT_MS 600000 /* first pulls of large images take minutes */
#define REQUEST_MS 2000
#define POLL_US    100000
/* Leaves time for a dependency to come up, and for an update to be rolled back first (ROLLBACK_CRASH_EXITS). */
#define CRASH_LOOP_EXITS 9
/* Long enough for another host to be tried, and for a stopping instance to free its resources. */
#define BLOCKED_US (10 * KITH_SEC)

struct service_progress {
    struct ulid instance; /* `initial_exits` is its exit count when first seen */
    uint32_t initial_exits;
    uint32_t ready;
    kith_time polled_us;
    kith_time blocked_us; /* the total time without a host since `ready` last rose */
};

struct wait_state {
    const struct deploy_watch *watch;
    struct service_progress *watched; /* one for each service */
    struct deploy_progress *progress;
    const struct stack_info *settled;
};

static bool is_crash_looping(struct service_progress *w, const struct stack_service *s)
{
    if (!ulid_equal(&w->instance, &s->instance)) {
        w->instance = s->instance;
        w->initial_exits = s->exits;
    }
    return s->exits >= w->initial_exits + CRASH_LOOP_EXITS;
}

/* Accumulates the blocked time, because a refused slot is placed again every few seconds. `removing` resets it,
 * since capacity may be about to be freed. */
static bool is_blocked_too_long(struct service_progress *w, const struct stack_service *s,
                                bool removing)
{
    kith_time now_us = clock_now_us();

    if (s->ready > w->ready || removing)
        w->blocked_us = 0;
    else if (s->blocked.len && w->polled_us)
        w->blocked_us += kith_time_min(now_us - w->polled_us, KITH_SEC);
    w->ready = s->ready > w->ready ? s->ready : w->ready;
    w->polled_us = now_us;
    return s->blocked.len && w->blocked_us >= BLOCKED_US;
}

static bool is_removing(const struct stack_info *stack)
{
    for (uint32_t i = 0; i < stack->services_n; i++) {
        if (bytes_equal_str(stack->services[i].state, "removing"))
            return true;
    }
    return false;
}

static int fail_with_output(const struct wait_state *w, const char *code,
                            const struct stack_service *s, const char *what, struct bytes why)
{
    if (!ulid_is_zero(&s->instance)) {
        w->watch->show_output(w->watch->user, &s->instance, s->name);
        kith_progress("more output: kith logs %s", ulid_text(&s->instance).s);
    }
    return kith_failed_with(code, BYTES_FMT " %s" BYTES_FMT "; see `kith why " BYTES_FMT "`",
                            BYTES_ARG(s->name), what, BYTES_ARG(why), BYTES_ARG(s->service));
}

static const struct stack_service *find_service(const struct stack_info *stack, struct bytes name)
{
    for (uint32_t i = 0; i < stack->services_n; i++) {
        if (bytes_equal(stack->services[i].service, name))
            return &stack->services[i];
    }
    return NULL;
}

/* Sets *ret_pending to a service that has not settled, or NULL. */
static int check_services(const struct wait_state *w, const struct stack_info *stack,
                          const struct stack_service **ret_pending)
{
    bool removing = is_removing(stack);

    *ret_pending = NULL;
    for (uint32_t i = 0; i < w->watch->count; i++) {
        const struct stack_service *s = find_service(stack, w->watch->specs[i].name);

        if (!s)
            return kith_failed(BYTES_FMT " was removed during the deploy",
                               BYTES_ARG(w->watch->specs[i].name));
        if (s->failure.len)
            return fail_with_output(w, "service_failed", s, "", s->failure);
        if (is_crash_looping(&w->watched[i], s))
            return fail_with_output(w, "service_failed", s, "keeps exiting: ", s->waiting_for);
        if (is_blocked_too_long(&w->watched[i], s, removing))
            return kith_failed_with(
                "service_failed",
                BYTES_FMT " cannot start: " BYTES_FMT "; see `kith why " BYTES_FMT "`",
                BYTES_ARG(s->name), BYTES_ARG(s->blocked), BYTES_ARG(s->service));
        deploy_progress_update(w->progress, i, s, clock_now_us());
        /* Prefer a service without dependencies, which is more likely the cause. */
        if (!s->settled && (!*ret_pending || !w->watch->specs[i].depends_on_n))
            *ret_pending = s;
    }
    deploy_progress_draw(w->progress);
    return KITH_DONE;
}

static int poll_until_settled(struct connection *conn, struct wait_state *w)
{
    kith_time deadline_us = clock_now_us() + connection_timeout_ms(conn, TIMEOUT_MS) * KITH_MS;

    for (;; usleep(POLL_US)) {
        arena_reset(conn->mem);
        struct conn_result res = connection_try(conn, WIRE_GET_STACKS,
                                                &(struct get_stacks){w->watch->stack}, REQUEST_MS);
        const struct stack_list *all = res.response;
        const struct stack_service *pending;

        if (res.result == KITH_CLIENT_UNREACHABLE)
            connection_close(conn);
        if (res.result != KITH_CLIENT_OK || res.kind != WIRE_STACK_LIST) {
            if (clock_now_us() >= deadline_us)
                return kith_failed_with(
                    "wait_timeout",
                    "the host does not respond; the deploy continues: see `kith ps`");
            continue;
        }
        if (!all->stacks_n)
            return kith_failed("the stack was removed during the deploy, or you may not see it");
        if (check_services(w, all->stacks, &pending))
            return KITH_FAILED;
        if (pending && clock_now_us() >= deadline_us)
            return fail_with_output(w, "wait_timeout", pending,
                                    "is not ready within the timeout: ", pending->waiting_for);
        if (!pending) {
            w->settled = all->stacks;
            return KITH_DONE;
        }
    }
}

const struct stack_info *deploy_wait(struct connection *conn, const struct deploy_watch *watch)
{
    struct arena mem = {0};
    struct wait_state w = {watch, .watched = arena_array(&mem, watch->count, sizeof(*w.watched))};

    w.progress = deploy_progress_new(watch->count);
    (void)poll_until_settled(conn, &w);
    deploy_progress_free(w.progress);
    arena_deinit(&mem);
    return w.settled;
}
