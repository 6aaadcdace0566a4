#include "client/admin/takeover.h"

#include "core/wire/fault_text.h"
#include "core/wire/gen/bridge.h"
#include "lib/os/clock.h"

#include <string.h>
#include <unistd.h>

#define TIMEOUT_MS (5 * 60 * 1000)
#define POLL_US    200000

/* Returns what the takeover waits for, or NULL if it is complete. */
static const char *describe_wait(const struct realm_info *r, bool drill, struct arena *mem)
{
    if (r->phase == REALM_PHASE_TAKEOVER_REQUESTED)
        return arena_printf(mem, BYTES_FMT " to stop and to send its last writes",
                            BYTES_ARG(r->cluster));
    if (r->phase == REALM_PHASE_NO_QUORUM)
        return "the vote of another cluster";
    if (r->phase != REALM_PHASE_ACTIVE && !drill)
        return "the hosts with the copies, and a majority of the voters";
    if (r->starting_n)
        return arena_printf(mem, BYTES_FMT " to become healthy", BYTES_ARG(r->starting[0]));
    return drill && bytes_equal_str(r->test_result, FAULT_TEXT_DRILL_PENDING)
               ? "the result of the drill"
               : NULL;
}

static int check_progress(const struct realm_info *r, bool drill)
{
    if (!drill && r->phase == REALM_PHASE_STANDBY)
        return kith_failed(BYTES_FMT " is still the active cluster%s" BYTES_FMT,
                           BYTES_ARG(r->cluster), r->why.len ? ": " : "", BYTES_ARG(r->why));
    if (drill && bytes_equal_str(r->test_result, FAULT_TEXT_DRILL_FAILED))
        return kith_failed("the drill has ended before all its services were healthy");
    return KITH_DONE;
}

int takeover_await(struct connection *conn, struct bytes realm, bool drill)
{
    kith_time until_us = clock_now_us() + connection_timeout_ms(conn, TIMEOUT_MS) * KITH_MS;
    struct buf reported = {0};
    int status = KITH_DONE;

    for (; status == KITH_DONE; arena_reset(conn->mem), usleep(POLL_US)) {
        const struct realm_list *list = connection_request(
            conn, WIRE_GET_REALMS, &(struct get_realms){.name = realm}, WIRE_REALM_LIST, &status);

        if (!list || !list->realms_n || (status = check_progress(list->realms, drill)) != KITH_DONE)
            break;
        const char *awaited = describe_wait(list->realms, drill, conn->mem);

        if (!awaited)
            break;
        if (clock_now_us() >= until_us)
            status = kith_failed_with("wait_timeout",
                                      "still waiting for %s: see `kith realm ls` and `kith status`",
                                      awaited);
        else if (strcmp(awaited, buf_cstr(&reported)) != 0)
            kith_progress("waiting for %s", awaited);
        buf_reset(&reported);
        buf_str(&reported, awaited);
    }
    buf_deinit(&reported);
    return status;
}
