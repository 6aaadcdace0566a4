#include "addons/earn/daemon/earn_serve.h"

#include "addons/earn/daemon/earn_settings.h"
#include "addons/earn/raw_json.h"
#include "formats/view/diagnostics.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

static atomic_bool stopping;

bool earn_is_stopping(void)
{
    return stopping;
}

bool earn_load_settings(struct api *a, struct terms *ret, json_t **ret_json, uint64_t *ret_index)
{
    struct buf text = {0};
    char why[REMARK_SIZE] = "it is not valid JSON";
    int r = key_get(a, "settings", &text, ret_index);
    json_t *settings = r == KEY_ABSENT ? json_object()
                       : r             ? NULL
                                       : json_loads(buf_cstr(&text), 0, NULL);
    bool read = settings && settings_read(ret, settings, why);

    if (!read && r != KEY_FAILED)
        text_sanitize_printf(a->why, REMARK_SIZE, "the key kith/earn/settings is wrong: %s", why);
    if (ret_json)
        *ret_json = settings;
    else
        json_decref(settings);
    buf_deinit(&text);
    return read;
}

static void on_signal(int number)
{
    (void)number;
    stopping = true;
}

static void *poll_accounts(void *config)
{
    poller_run(config);
    return NULL;
}

int earn_serve(const struct api_config *config)
{
    pthread_t poller;

    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    if (pthread_create(&poller, NULL, poll_accounts, (void *)config) != 0)
        return kith_failed("cannot start a thread");
    decider_run(config);
    pthread_join(poller, NULL);
    return KITH_DONE;
}
