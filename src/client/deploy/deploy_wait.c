#include "client/deploy/deploy_wait.h"

#include "client/deploy/deploy_progress.h"
#include "core/wire/gen/release.h"

#include <unistd.h>

#define TIMEOUT_MS 600000 /* by default; it does not run while the cluster works on the release */
#define REQUEST_MS 2000
#define CHECK_US   (10 * KITH_SEC)
#define POLL_US    100000
/* How long the command waits for a blocked service that no release waits for. */
#define BLOCKED_US (10 * KITH_SEC)
/* How long a host may be silent before the command says so, and tries another one. */
#define SILENCE_US (4 * KITH_SEC)
/* Longer than a reload of HAProxy may take (PROXY_LOAD_TIMEOUT). */
#define ROUTES_US (30 * KITH_SEC)

struct service_progress {
    uint32_t ready;
    kith_time polled_us;
    kith_time blocked_us; /* the total since `ready` last rose */
    bool is_given_up;
};

struct wait_state {
    const struct deploy_watch *watch;
    struct connection *conn;
    struct service_progress *watched; /* one for each service */
    struct deploy_progress *progress;
    const struct release_info *release; /* of the last poll; NULL if the deploy has none */
    struct ulid successor; /* the later release that has taken over; zero if there is none */
    bool has_reported_failing;
    const struct stack_info *settled;
    kith_time routes_deadline_us; /* 0 until the services have settled */
    kith_time responded_us;
    uint32_t accepting_host; /* its index in the context */
    bool has_no_release;     /* according to the accepting host */
    bool has_reported_silence;
};

/* Gives the phase of the deployed version, also from a host of release 0.4.0 or older, which reports none. */
static struct stack_service complete_report(struct stack_service s, struct arena *mem)
{
    if (s.blocker == BLOCKER_ROLLED_BACK) /* the phase is that of the previous version */
        s.phase = PROGRESS_PHASE_FAILED;
    if (s.phase != PROGRESS_PHASE_UNKNOWN)
        return s;
    s.phase = s.failure.len   ? PROGRESS_PHASE_FAILED
              : s.blocked.len ? PROGRESS_PHASE_BLOCKED
              : s.settled     ? PROGRESS_PHASE_COMPLETE
                              : PROGRESS_PHASE_PROGRESSING;
    s.problem = s.phase == PROGRESS_PHASE_BLOCKED
                    ? bytes_str(arena_printf(mem, "cannot start: " BYTES_FMT, BYTES_ARG(s.blocked)))
                    : s.failure;
    return s;
}

/* Accumulates the blocked time, because a refused slot is placed again every few seconds. */
static bool is_blocked_too_long(struct service_progress *w, const struct stack_service *s)
{
    bool is_blocked = s->phase == PROGRESS_PHASE_BLOCKED || s->phase == PROGRESS_PHASE_FAILED;
    kith_time now_us = clock_now_us();

    if (s->ready > w->ready)
        w->blocked_us = 0;
    else if (is_blocked && w->polled_us)
        w->blocked_us += kith_time_min(now_us - w->polled_us, KITH_SEC);
    w->ready = s->ready > w->ready ? s->ready : w->ready;
    w->polled_us = now_us;
    return is_blocked && w->blocked_us >= BLOCKED_US;
}

/* A failing release is reverted once no migration runs. Until then, a later one can take over its updates. */
static bool is_open(const struct release_info *r)
{
    return r && (r->stage == RELEASE_STAGE_ROLLING ||
                 (r->stage == RELEASE_STAGE_FAILING && r->fallback));
}

/* Whether the release replaces something that has run before. */
static bool is_update(const struct release_info *r)
{
    for (uint32_t i = 0; r && r->fallback && i < r->services_n; i++) {
        if (r->services[i].changed || r->services[i].role == RELEASE_ROLE_REMOVED)
            return true;
    }
    return false;
}

static void print_release_state(const struct release_info *r)
{
    if (r->stage == RELEASE_STAGE_ROLLING)
        kith_progress("release " BYTES_FMT " is still in progress: `kith release cancel` ends it",
                      BYTES_ARG(r->name));
    else if (r->stage == RELEASE_STAGE_LIVE)
        kith_progress("release " BYTES_FMT " is live and stays, but a service does not work",
                      BYTES_ARG(r->name));
    else if (r->fallback)
        kith_progress("release " BYTES_FMT " failed: the stack returns to release %u%s",
                      BYTES_ARG(r->name), r->fallback,
                      r->stage == RELEASE_STAGE_FAILING ? " once no migration runs" : "");
    else
        kith_progress(
            "release " BYTES_FMT
            " failed, and nothing is reverted: its services are not stopped, and may still come up",
            BYTES_ARG(r->name));
    for (uint32_t i = 0; i < r->kept_n; i++)
        kith_progress("note: " BYTES_FMT " stays on its new version", BYTES_ARG(r->kept[i]));
}

static bool is_migration(const struct release_info *r, struct bytes service)
{
    for (uint32_t i = 0; i < r->services_n; i++) {
        if (bytes_equal(r->services[i].service, service))
            return r->services[i].role == RELEASE_ROLE_MIGRATION;
    }
    return false;
}

/* Returns 0 if the start of the instance's last run is unknown. */
static int64_t query_started_ms(struct connection *conn, const struct stack_service *s)
{
    struct get_instances request = {.service = s->service, .all = true};
    const struct instances *all =
        connection_query(conn, WIRE_GET_INSTANCES, &request, WIRE_INSTANCES, REQUEST_MS);

    for (uint32_t i = 0; all && i < all->instances_n; i++) {
        if (ulid_equal(&all->instances[i].id, &s->instance))
            return all->instances[i].started_ms;
    }
    return 0;
}

/* A migration's instance also has the output of earlier releases. The start of the failed run is the better limit: it
 * is on the clock of the output, and an earlier run may have outlasted the creation of this release. */
static int64_t find_output_start_ms(const struct wait_state *w, const struct stack_service *s)
{
    const struct release_info *r = w->release;

    if (!r || !is_migration(r, s->service))
        return 0;
    int64_t started_ms =
        ulid_equal(&r->failed_instance, &s->instance) ? query_started_ms(w->conn, s) : 0;

    return started_ms ? started_ms : r->created_ms;
}

static int fail_with_output(const struct wait_state *w, const char *code,
                            const struct stack_service *s, const char *what, struct bytes why)
{
    if (!ulid_is_zero(&s->instance)) {
        w->watch->show_output(w->watch->user, &s->instance, s->name, find_output_start_ms(w, s));
        kith_progress("more output: kith logs %s", ulid_text(&s->instance).s);
    }
    if (w->release)
        print_release_state(w->release);
    return kith_failed_with(code, BYTES_FMT " %s" BYTES_FMT "; see `kith why " BYTES_FMT "`",
                            BYTES_ARG(s->name), what, BYTES_ARG(why), BYTES_ARG(s->service));
}

static int check_release(struct wait_state *w)
{
    const struct release_info *r = w->release;

    if (r->stage == RELEASE_STAGE_ROLLING && r->superseded_by.len)
        return kith_failed("release " BYTES_FMT " was superseded by release " BYTES_FMT
                           ", which takes over no update of this deploy: see `kith releases`",
                           BYTES_ARG(r->name), BYTES_ARG(r->superseded_by));
    if (r->stage < RELEASE_STAGE_FAILING)
        return KITH_DONE;
    if (is_open(r) && !r->superseded_by.len) {
        if (!w->has_reported_failing)
            print_release_state(r);
        w->has_reported_failing = true;
        return KITH_DONE;
    }
    for (uint32_t i = 0; i < r->services_n; i++) {
        struct stack_service s = {.service = r->services[i].service,
                                  .name = r->services[i].name,
                                  .instance = r->failed_instance};

        if (bytes_equal(s.service, r->failed_service))
            return fail_with_output(w, "service_failed", &s, "", r->failure);
    }
    print_release_state(r);
    return kith_failed("the deploy was " BYTES_FMT, BYTES_ARG(r->failure));
}

static const struct stack_service *find_service(const struct stack_info *stack, struct bytes name)
{
    for (uint32_t i = 0; i < stack->services_n; i++) {
        if (bytes_equal(stack->services[i].service, name))
            return &stack->services[i];
    }
    return NULL;
}

/* For a service that no open release covers. An update that is live must not be reported as a failure. */
static int check_uncovered_service(const struct wait_state *w, struct service_progress *watched,
                                   const struct stack_service *s)
{
    bool is_stuck = is_blocked_too_long(watched, s);

    if (is_update(w->release))
        watched->is_given_up = is_stuck;
    else if (is_stuck || s->phase == PROGRESS_PHASE_FAILED)
        return fail_with_output(w, "service_failed", s, "", s->problem);
    return KITH_DONE;
}

static void warn_of_stuck_services(const struct wait_state *w, const struct stack_info *stack)
{
    for (uint32_t i = 0; i < w->watch->count; i++) {
        const struct stack_service *s = find_service(stack, w->watch->services[i].name);

        if (!s || !w->watched[i].is_given_up)
            continue;
        struct bytes problem = complete_report(*s, w->conn->mem).problem;

        kith_progress("warning: " BYTES_FMT " " BYTES_FMT "; see `kith why " BYTES_FMT "`",
                      BYTES_ARG(s->name), BYTES_ARG(problem), BYTES_ARG(s->service));
    }
}

/* Sets *ret_pending to a service that is still awaited, or NULL. */
static int check_services(struct wait_state *w, const struct stack_info *stack,
                          const struct stack_service **ret_pending)
{
    *ret_pending = NULL;
    for (uint32_t i = 0; i < w->watch->count; i++) {
        const struct awaited_service *awaited = &w->watch->services[i];
        const struct stack_service *s = find_service(stack, awaited->name);

        if (!s && !is_open(w->release) && !is_update(w->release) && ulid_is_zero(&w->successor))
            return kith_failed(BYTES_FMT " was removed during the deploy",
                               BYTES_ARG(awaited->name));
        struct stack_service report =
            complete_report(s ? *s
                              : (struct stack_service){.name = awaited->name,
                                                       .state = bytes_str("removed"),
                                                       .settled = true},
                            w->conn->mem);

        if (!is_open(w->release) && check_uncovered_service(w, &w->watched[i], &report))
            return KITH_FAILED;
        deploy_progress_update(w->progress, i, &report, clock_now_us());
        /* Prefer a service without dependencies, which is more likely the cause. */
        if (report.phase != PROGRESS_PHASE_COMPLETE && !w->watched[i].is_given_up &&
            (!*ret_pending || !awaited->has_dependencies))
            *ret_pending = s;
    }
    deploy_progress_draw(w->progress);
    return KITH_DONE;
}

static const struct release_info *get_release(struct conn_result res)
{
    const struct release_list *found =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_RELEASE_LIST ? res.response : NULL;

    return found && found->releases_n ? found->releases : NULL;
}

/* The list of changes also has the services that only get another count, or are started. */
static bool is_changed_by(const struct release_info *r, const struct release_service_info *e)
{
    for (uint32_t i = 0; i < r->changes_n; i++) {
        if (bytes_equal(r->changes[i].service, e->name))
            return true;
    }
    return e->changed || e->role == RELEASE_ROLE_REMOVED;
}

static bool has_update(const struct release_info *r, const struct release_service_info *update)
{
    for (const struct release_service_info *e = r->services; e < r->services + r->services_n; e++) {
        if (bytes_equal(e->service, update->service))
            return ulid_equal(&e->version, &update->version) && e->role == update->role &&
                   (update->changed || e->count == update->count);
    }
    return false;
}

static bool has_any_update(const struct release_info *later, const struct release_info *own)
{
    for (uint32_t i = 0; i < own->services_n; i++) {
        if (is_changed_by(own, &own->services[i]) && has_update(later, &own->services[i]))
            return true;
    }
    return false;
}

static void print_takeover(const struct release_info *later, const struct release_info *own)
{
    kith_progress("release " BYTES_FMT " has taken over from release " BYTES_FMT
                  ", and decides the outcome",
                  BYTES_ARG(later->name), BYTES_ARG(own->name));
    for (uint32_t i = 0; i < own->services_n; i++) {
        if (is_changed_by(own, &own->services[i]) && !has_update(later, &own->services[i]))
            kith_progress("warning: release " BYTES_FMT " has replaced the update of " BYTES_FMT,
                          BYTES_ARG(later->name), BYTES_ARG(own->services[i].name));
    }
}

/* A later release makes the updates that it takes over live or reverts them, so its verdict counts. */
static struct conn_result query_release(struct wait_state *w)
{
    struct ulid_text id = ulid_text(&w->watch->command);
    struct get_releases request = {w->watch->stack, bytes_str(id.s)};
    struct conn_result res = connection_try(w->conn, WIRE_GET_RELEASES, &request, REQUEST_MS);
    const struct release_info *own = get_release(res), *r = own;

    while (is_open(r) && r->superseded_by.len) {
        struct conn_result later =
            connection_try(w->conn, WIRE_GET_RELEASES,
                           &(struct get_releases){w->watch->stack, r->superseded_by}, REQUEST_MS);

        r = get_release(later);
        if (later.result == KITH_CLIENT_OK && !(r && has_any_update(r, own)))
            return res;
        res = later;
    }
    if (r && r != own && !ulid_equal(&r->id, &w->successor)) {
        w->successor = r->id;
        print_takeover(r, own);
    }
    return res;
}

/* Another host may not have the deploy yet, and would show the previous release as settled. */
static bool is_host_behind(struct wait_state *w)
{
    if (w->release)
        return false;
    if (w->conn->context->first == w->accepting_host) {
        w->has_no_release = true;
        return false;
    }
    struct conn_result res =
        connection_try(w->conn, WIRE_GET_COMMANDS,
                       &(struct get_commands){.id = w->watch->command, .limit = 1}, REQUEST_MS);
    const struct failed *refusal = res.response;

    if (res.result != KITH_CLIENT_OK)
        return true;
    return res.kind == WIRE_FAILED &&
           !(refusal->code == FAIL_CODE_NOT_ALLOWED && w->has_no_release);
}

static void handle_silence(struct wait_state *w, enum kith_client_result result)
{
    if (result == KITH_CLIENT_UNREACHABLE)
        connection_close(w->conn);
    if (clock_now_us() - w->responded_us < SILENCE_US)
        return;
    if (!w->has_reported_silence)
        kith_progress("waiting: no host reports the progress of the deploy");
    w->has_reported_silence = true;
    if (result == KITH_CLIENT_TIMEOUT)
        connection_switch_host(w->conn);
}

/* Returns NULL if the host does not respond, or does not know the deploy yet. The release is read last, so it explains
 * what the services show. */
static const struct stack_list *poll_host(struct connection *conn, struct wait_state *w)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_STACKS, &(struct get_stacks){w->watch->stack}, REQUEST_MS);
    const struct stack_list *all =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_STACK_LIST ? res.response : NULL;

    if (all && all->stacks_n && all->stacks->release)
        res = query_release(w);
    w->release = get_release(res);
    if (res.result != KITH_CLIENT_OK) {
        handle_silence(w, res.result);
        return NULL;
    }
    if (all && is_host_behind(w)) {
        handle_silence(w, KITH_CLIENT_OK);
        return NULL;
    }
    w->responded_us = clock_now_us();
    w->has_reported_silence = false;
    return all;
}

/* After an undo the stack settles too, but not on what was deployed. A token may lack the permission to see that. */
static int fail_if_reverted(struct connection *conn, const struct ulid *id)
{
    struct conn_result res = connection_try(
        conn, WIRE_GET_COMMANDS, &(struct get_commands){.id = *id, .limit = 1}, CONN_TIMEOUT_MS);
    const struct commands *all = res.response;

    if (res.result != KITH_CLIENT_OK || res.kind != WIRE_COMMANDS || !all->commands_n ||
        all->commands->state <= COMMAND_STATE_DONE)
        return KITH_DONE;
    return kith_failed("the deploy was reverted before it took effect: see `kith change show %s`",
                       ulid_text(id).s);
}

static int fail_at_timeout(const struct wait_state *w, const struct stack_service *pending)
{
    if (pending)
        return fail_with_output(w, "wait_timeout", pending,
                                "is not ready within the timeout: ", pending->waiting_for);
    return kith_failed_with(
        "wait_timeout",
        "these services are ready, but the release still waits for a migration, a standby copy or an earlier update: see `kith ps`");
}

/* A timeout is no failure of this deploy, because the routes that the host cannot load may be another stack's. */
static bool should_await_routes(struct wait_state *w, const struct stack_info *stack,
                                kith_time deadline_us)
{
    if (!stack->stale_ingress.len)
        return false;
    if (!w->routes_deadline_us)
        w->routes_deadline_us = kith_time_min(clock_now_us() + ROUTES_US, deadline_us);
    if (clock_now_us() < w->routes_deadline_us)
        return true;
    kith_progress("warning: the host " BYTES_FMT
                  " may still serve earlier routes and passwords: run `kith doctor` there",
                  BYTES_ARG(stack->stale_ingress));
    return false;
}

static int poll_until_settled(struct connection *conn, struct wait_state *w)
{
    kith_time deadline_us = clock_now_us() + connection_timeout_ms(conn, TIMEOUT_MS) * KITH_MS;
    kith_time check_us = clock_now_us() + CHECK_US;

    for (;; usleep(POLL_US)) {
        if (w->watch->check && clock_now_us() >= check_us) {
            if (w->watch->check(w->watch->check_arg))
                return KITH_FAILED;
            check_us = clock_now_us() + CHECK_US;
        }
        arena_reset(conn->mem);
        const struct stack_list *all = poll_host(conn, w);
        const struct stack_service *pending;

        if (!all) {
            if (clock_now_us() >= deadline_us)
                return kith_failed_with(
                    "wait_timeout",
                    "no host reports the progress, but the deploy may continue: see `kith ps`");
            continue;
        }
        if (!all->stacks_n)
            return kith_failed("the stack was removed during the deploy, or you may not see it");
        if (is_open(w->release) && !conn->options.has_timeout)
            deadline_us = clock_now_us() + TIMEOUT_MS * KITH_MS;
        if ((w->release && check_release(w)) || check_services(w, all->stacks, &pending))
            return KITH_FAILED;
        if (!pending && (!w->release || w->release->stage == RELEASE_STAGE_LIVE)) {
            if (should_await_routes(w, all->stacks, deadline_us))
                continue;
            if (all->stacks->unreachable_ingress.len)
                kith_progress(
                    "note: the host " BYTES_FMT
                    " is unreachable, and keeps its earlier routes and passwords until it reconnects",
                    BYTES_ARG(all->stacks->unreachable_ingress));
            warn_of_stuck_services(w, all->stacks);
            w->settled = all->stacks;
            return fail_if_reverted(conn, &w->watch->command);
        }
        if (clock_now_us() >= deadline_us)
            return fail_at_timeout(w, pending);
    }
}

const struct stack_info *deploy_wait(struct connection *conn, const struct deploy_watch *watch)
{
    struct arena mem = {0};
    struct wait_state w = {watch, conn,
                           .watched = arena_array(&mem, watch->count, sizeof(*w.watched)),
                           .responded_us = clock_now_us(), .accepting_host = conn->context->first};

    w.progress = deploy_progress_new(watch->count);
    int status = poll_until_settled(conn, &w);

    deploy_progress_free(w.progress);
    arena_deinit(&mem);
    return status == KITH_DONE ? w.settled : NULL;
}
