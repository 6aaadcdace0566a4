#include "core/control/https/order_policy.h"

#include "core/state/hash.h"
#include "lib/calendar/civil.h"

#define RECENT_ORDERS_MAX CERTIFICATE_ROW_ORDERED_MS_MAX_ITEMS
#define CLUSTER_WINDOW_MS (3 * ORDER_HOUR_MS)

static int64_t smaller_ms(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t larger_ms(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* 0 without a failure. */
static int64_t backoff_ms(int64_t first_ms, uint64_t failures, int64_t max_ms)
{
    return failures ? smaller_ms(first_ms << (failures < 16 ? failures - 1 : 15), max_ms) : 0;
}

/* ---- scheduling ---- */

/* Renewal is due after two thirds of the lifetime. The jitter spreads names that were issued together. */
static int64_t renewal_due_ms(const struct site_certificate *cert)
{
    const struct certificate_row *row = &cert->row;
    int64_t life_ms = larger_ms(row->not_after_ms - row->not_before_ms, 0);

    if (ulid_is_zero(&row->secret_id) || row->imported || row->issued_by != row->directory)
        return 0;
    return row->not_before_ms + life_ms * 2 / 3 +
           (int64_t)(hash64(ulid_bytes(&row->secret_id)) % (uint64_t)(life_ms / 64 + 1));
}

int64_t order_policy_due_ms(const struct site_certificate *cert, const struct https_settings *s)
{
    const struct certificate_row *row = &cert->row;

    switch (cert->source) {
    case CERTIFICATE_ACCOUNT:
        return row->account == s->account ? ORDER_NEVER : row->next_ms;
    case CERTIFICATE_SECRET:
        return row->source == cert->version && !row->retry ? ORDER_NEVER : 0;
    case CERTIFICATE_HTTP:
    case CERTIFICATE_DNS:
        return row->retry ? row->next_ms : larger_ms(renewal_due_ms(cert), row->next_ms);
    default:
        return ORDER_NEVER;
    }
}

/* The host that had the lease may have the certificate on its disk. A renewal can wait for it to come back. */
int64_t order_policy_takeover_ms(const struct site_certificate *cert, uint64_t unfinished,
                                 int64_t now_ms)
{
    if (cert->row.retry && unfinished == 1)
        return 0;
    if (unfinished > 1)
        return backoff_ms(ORDER_BACKOFF_MS, unfinished - 1, ORDER_DAY_MS);
    return certificate_is_served(cert, now_ms)
               ? smaller_ms(larger_ms(cert->row.not_after_ms - now_ms, 0) / 10, ORDER_HOUR_MS)
               : 0;
}

/* ---- before an order ---- */

bool order_policy_on_check(struct certificate_row *row, const struct acme_result *result,
                           int64_t now_ms)
{
    row->problem = result->error;
    if (result->outcome == ACME_OUTCOME_DONE) {
        row->unreachable_ms = row->skip_check_from_ms = 0;
        return true;
    }
    if (!row->unreachable_ms) {
        row->unreachable_ms = now_ms;
        row->skip_check_from_ms = now_ms + ORDER_HOUR_MS;
    }
    /* Order anyway from skip_check_from_ms on, since some hosts cannot reach their own public address. */
    if (result->outcome == ACME_OUTCOME_UNREACHABLE && now_ms >= row->skip_check_from_ms)
        return true;
    /* The CA may well pick another address. */
    if (result->outcome == ACME_OUTCOME_DEAD_HOST &&
        (row->outcome != ACME_OUTCOME_FAILED || row->retry || now_ms >= row->skip_check_from_ms))
        return true;
    int64_t since_ms = now_ms - row->unreachable_ms;

    row->retry = CERTIFICATE_RETRY_NONE;
    row->next_ms = now_ms + (since_ms > ORDER_HOUR_MS
                                 ? 5 * ORDER_MINUTE_MS
                                 : smaller_ms(larger_ms(since_ms / 4, 1000), ORDER_MINUTE_MS));
    return false;
}

struct budget {
    uint32_t used;
    int64_t free_ms; /* when the oldest use ends */
};

static void count_use(struct budget *b, int64_t until_ms, int64_t now_ms)
{
    if (until_ms > now_ms)
        b->free_ms = b->used++ ? smaller_ms(b->free_ms, until_ms) : until_ms;
}

struct budgets {
    struct budget cluster, team, non_admin;
};

/* Rows outlive their names by a week, so removing a name frees nothing. */
static struct budgets count_budgets(const struct site_certificate *cert, const struct state *state,
                                    int64_t now_ms)
{
    struct certificate_row other;
    struct budgets b = {0};
    struct arena mem = {0};
    struct wire_error err;

    for (struct row row = {0}; state_walk(state, TABLE_ID_CERTIFICATE, &row); arena_reset(&mem)) {
        if (certificate_row_decode(&other, row.value, &mem, &err))
            continue;
        for (uint32_t i = 0; i < other.ordered_ms_n; i++)
            count_use(&b.cluster, smaller_ms(other.ordered_ms[i], now_ms) + CLUSTER_WINDOW_MS,
                      now_ms);
        if (!other.author.len || bytes_equal(other.name, cert->name))
            continue;
        count_use(&b.non_admin, other.initial_order_ms + ORDER_WEEK_MS, now_ms);
        if (bytes_equal(other.author, cert->author))
            count_use(&b.team, other.initial_order_ms + ORDER_WEEK_MS, now_ms);
    }
    arena_deinit(&mem);
    return b;
}

static bool check_budget(struct certificate_row *row, struct budget b, uint32_t max,
                         const char *what, const char *remedy, struct arena *mem)
{
    if (b.used < max)
        return true;
    row->next_ms = b.free_ms;
    row->problem = bytes_str(
        arena_printf(mem, "the limit of %u %s is reached: %s", (unsigned)max, what, remedy));
    return false;
}

/* A manual retry overrides the team budgets. The cluster budget reflects a limit of the CA, so it always applies. */
static bool fits_budgets(struct site_certificate *cert, const struct state *state, int64_t now_ms,
                         struct arena *mem)
{
    static const char advice[] = "wait, or have an administrator run `kith certs retry`";
    struct budgets b = count_budgets(cert, state, now_ms);
    struct certificate_row *row = &cert->row;

    if (cert->author.len && !row->issued_by && !row->retry &&
        (!check_budget(row, b.team, ORDER_TEAM_MAX, "new names in a week for one team", advice,
                       mem) ||
         !check_budget(row, b.non_admin, ORDER_NON_ADMIN_MAX, "new names in a week for all teams",
                       advice, mem)))
        return false;
    return check_budget(row, b.cluster, ORDER_CLUSTER_MAX, "orders in 3 hours",
                        "Kith waits until the next attempt", mem);
}

bool order_policy_begin(struct site_certificate *cert, const struct state *state, int64_t now_ms,
                        struct arena *mem)
{
    struct certificate_row *row = &cert->row;

    if (!fits_budgets(cert, state, now_ms, mem))
        return false;
    int64_t *times = arena_array(mem, RECENT_ORDERS_MAX, sizeof(*times));
    uint32_t n = 0;

    /* If the list is full, drop its oldest entry. */
    for (uint32_t i = row->ordered_ms_n == RECENT_ORDERS_MAX; i < row->ordered_ms_n; i++)
        times[n++] = row->ordered_ms[i];
    times[n++] = now_ms;
    row->ordered_ms = times;
    row->ordered_ms_n = n;
    if (!row->issued_by) {
        row->initial_order_ms = now_ms;
        row->author = cert->author;
    }
    return true;
}

/* ---- after an order ---- */

/* The wait after the CA has issued a certificate, usable or not: at most 4 a week for a name. 0 if it issued none. */
static int64_t issued_wait_ms(const struct acme_result *result)
{
    return smaller_ms(larger_ms(result->not_after_ms - result->not_before_ms, 0) / 4,
                      2 * ORDER_DAY_MS);
}

static int64_t failure_wait_ms(const struct certificate_row *row, const struct acme_result *result,
                               int64_t now_ms)
{
    int64_t wait_ms = backoff_ms(ORDER_BACKOFF_MS, row->failures, ORDER_DAY_MS);

    switch (result->outcome) {
    case ACME_OUTCOME_CA_BUSY:
        return backoff_ms(ORDER_MINUTE_MS, row->failures, ORDER_BACKOFF_MS);
    case ACME_OUTCOME_NO_LEGO:
    case ACME_OUTCOME_UNSUPPORTED:
    case ACME_OUTCOME_NOT_STARTED:
        return backoff_ms(ORDER_MINUTE_MS, row->failures, ORDER_HOUR_MS);
    case ACME_OUTCOME_INTERRUPTED:
        return backoff_ms(ORDER_BACKOFF_MS, row->failures - 1, ORDER_DAY_MS);
    case ACME_OUTCOME_RATE_LIMITED:
        if (result->retry_ms <= now_ms)
            return ORDER_DAY_MS;
        return larger_ms(smaller_ms(result->retry_ms - now_ms, ORDER_WEEK_MS) + ORDER_MINUTE_MS,
                         wait_ms);
    default:
        return larger_ms(issued_wait_ms(result), wait_ms);
    }
}

static void record_failure(struct certificate_row *row, const struct acme_result *result,
                           int64_t now_ms)
{
    row->failures++;
    int64_t wait_ms = failure_wait_ms(row, result, now_ms);

    row->next_ms = now_ms + wait_ms;
    if ((result->outcome == ACME_OUTCOME_NOT_STARTED ||
         result->outcome == ACME_OUTCOME_UNSUPPORTED) &&
        row->ordered_ms_n)
        row->ordered_ms_n--;
    if (!row->unreachable_ms)
        return;
    /* The reachability check continues, so that a corrected DNS record takes effect soon. */
    row->skip_check_from_ms = now_ms + larger_ms(wait_ms, ORDER_HOUR_MS);
    if (result->outcome != ACME_OUTCOME_RATE_LIMITED && !issued_wait_ms(result))
        row->next_ms = now_ms + smaller_ms(wait_ms, ORDER_BACKOFF_MS);
}

void order_policy_on_result(struct certificate_row *row, const struct acme_result *result,
                            const struct https_settings *s, int64_t now_ms)
{
    row->retry = CERTIFICATE_RETRY_NONE;
    row->outcome = result->outcome;
    row->error = result->error;
    if (result->outcome != ACME_OUTCOME_DONE) {
        record_failure(row, result, now_ms);
        return;
    }
    row->failures = 0;
    row->problem = (struct bytes){0};
    row->unreachable_ms = row->skip_check_from_ms = 0;
    row->issued_by = row->directory;
    row->account = s->account;
    /* Bounds the orders of a name whose service switches between its own certificate and none. */
    row->next_ms = now_ms + issued_wait_ms(result);
}

/* ---- kith certs retry ---- */

static const char *append_timestamp(const char *text, int64_t at_ms, struct arena *mem)
{
    struct buf time = {0};

    civil_print(&time, at_ms);
    const char *ret = arena_printf(mem, "%s %s", text, buf_cstr(&time));

    buf_deinit(&time);
    return ret;
}

static const char *check_retry_allowed(const struct site_certificate *cert, bool force,
                                       int64_t now_ms, struct arena *mem)
{
    const struct certificate_row *row = &cert->row;

    if (row->ordered_ms_n == RECENT_ORDERS_MAX && row->ordered_ms[0] > now_ms - ORDER_HOUR_MS)
        return append_timestamp(
            "it was ordered 4 times within an hour, close to the CA's limit: try again after",
            smaller_ms(row->ordered_ms[0], now_ms) + ORDER_HOUR_MS, mem);
    if (force)
        return NULL;
    if (now_ms < renewal_due_ms(cert))
        return "its certificate is not due for renewal: add --force to replace it";
    if (row->outcome == ACME_OUTCOME_RATE_LIMITED && row->next_ms > now_ms)
        return append_timestamp("the CA has limited the rate: add --force, or wait until",
                                row->next_ms, mem);
    return NULL;
}

const char *order_policy_retry(struct site_certificate *cert, bool force, int64_t now_ms,
                               struct arena *mem)
{
    const char *why = certificate_uses_acme(cert) ? check_retry_allowed(cert, force, now_ms, mem)
                                                  : cert->why_none;

    if (why)
        return why;
    cert->row.retry = force ? CERTIFICATE_RETRY_FORCE : CERTIFICATE_RETRY_NOW;
    if (certificate_uses_acme(cert))
        cert->row.next_ms = 0;
    return NULL;
}
