#include "addons/earn/daemon/earn_settings.h"

#include "addons/earn/raw_json.h"
#include "formats/spec/units.h"
#include "lib/base/nearest.h"
#include "lib/base/time.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define SAY(...)     (text_keep_printf(why, REMARK_SIZE, __VA_ARGS__), false)
#define SETTINGS_MAX 16
#define YEAR_S       (366 * DAY_S)
#define LOWER        "abcdefghijklmnopqrstuvwxyz0123456789"
#define UPPER        "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum setting_kind {
    AS_NUMBER,
    AS_TIME,
    AS_SHARE,
    AS_WORTH,
    AS_PROCESSORS,
    AS_SWITCH,
    AS_NAME,
    AS_HOST,
    AS_CODE,
    AS_URL,
    AS_SOURCE,
    AS_CONTRACT,
    /* not parsed through the table */
    AS_OWN,
};

struct setting { /* an entry without a name terminates a table */
    const char *name;
    enum setting_kind kind;
    size_t at;
    const char *usual; /* "": no default, or one that depends on the protocol */
    int64_t least, most;
    const char *wants, *meaning;
};

#define OF_ALL(field)     offsetof(struct terms, field)
#define OF_POOL(field)    offsetof(struct pool_terms, field)
#define OF_ACCOUNT(field) offsetof(struct account, field)
#define WANTS_URL         "an address such as http://HOST:PORT, without a user, a password or a query"

static const struct setting of_all[] = {
    {"currency", AS_CODE, OF_ALL(currency), "USD", 0, 0, "a code in capitals, such as EUR",
     "currency of all totals"},
    {"rates", AS_SOURCE, OF_ALL(rates), "", 0, 0, "an absolute file path, or " WANTS_URL,
     "file or URL with the exchange rates"},
    {"capacity", AS_NUMBER, OF_ALL(capacity), "", 1, POINTS_MOST, "a number from 1 to 10000",
     "points for all pools (default: what they have now)"},
    {"threshold", AS_WORTH, OF_ALL(threshold), "0.25", 0, WORTH_MOST, "an amount such as 0.25",
     "minimum gain per hour for a move"},
    {"gain", AS_SHARE, OF_ALL(gain_ppm), "5%", 0, MILLION, "a percentage such as 5%",
     "minimum gain for a move, as a percentage of earnings"},
    {"confidence", AS_SHARE, OF_ALL(confidence_ppm), "80%", 1, MILLION,
     "a percentage above 0%, such as 80%", "minimum confidence for an automatic move"},
    {"auto", AS_SWITCH, OF_ALL(automatic), "on", 0, 0, "on or off",
     "whether moves are made automatically"},
    {"hold", AS_TIME, OF_ALL(hold_s), "1h", HOUR_S, YEAR_S, "a duration from 1h to 366d",
     "cooldown of a pool after a change"},
    {"measure", AS_TIME, OF_ALL(measure_s), "1h", 60, 7 * DAY_S, "a duration from 1m to 7d",
     "length of one measurement of a pool"},
    {"horizon", AS_TIME, OF_ALL(horizon_s), "90d", HOUR_S, YEAR_S, "a duration from 1h to 366d",
     "period over which the cost of a move is spread"},
    {"patience", AS_TIME, OF_ALL(patience_s), "1m", 1, HOUR_S, "a duration from 1s to 1h",
     "timeout for the instances of a step to become healthy"},
    {"protocols", .kind = AS_OWN},
    {"accounts", .kind = AS_OWN},
    {0},
};

static const struct setting of_pool[] = {
    {"service", AS_NAME, OF_POOL(service), "", 0, 0, "the name of a service",
     "service that runs the pool's nodes"},
    {"step", AS_PROCESSORS, OF_POOL(step_millis), "", 10, 64000, "from 0.01 to 64 CPUs",
     "CPU limit per unit (default: a unit is an instance)"},
    {"min", AS_NUMBER, OF_POOL(least), "1", 0, UNITS_MOST, "a number from 0 to 1000",
     "minimum number of units"},
    {"max", AS_NUMBER, OF_POOL(most), "1000", 0, UNITS_MOST, "a number from 0 to 1000",
     "maximum number of units"},
    {"size", AS_NUMBER, OF_POOL(size), "1", 1, 1000, "a number from 1 to 1000", "points per unit"},
    {"vetting", AS_TIME, OF_POOL(vetting_s), "", 0, YEAR_S, "a duration of at most 366d",
     "period in which a new node earns nothing"},
    {"restart", AS_TIME, OF_POOL(restart_s), "5m", 0, DAY_S, "a duration of at most 1d",
     "period in which a restarted node earns nothing"},
    {"low", AS_WORTH, OF_POOL(low), "0", 0, WORTH_MOST, "an amount such as 0.05",
     "alert when hourly earnings are below this"},
    {0},
};

static const struct setting of_account[] = {
    {"url", AS_URL, OF_ACCOUNT(url), "", .wants = WANTS_URL},
    {"rpc", AS_URL, OF_ACCOUNT(rpc), "", .wants = WANTS_URL},
    {"contract", AS_CONTRACT, OF_ACCOUNT(contract), "", .wants = "0x and 40 hexadecimal digits"},
    {"host", AS_HOST, OF_ACCOUNT(host), "", .wants = "the name of a host, or any"},
    {"slot", AS_NUMBER, OF_ACCOUNT(slot), "", 0, UNITS_MOST - 1, .wants = "a number from 0 to 999"},
    {"every", AS_TIME, OF_ACCOUNT(every_s), "", 60, DAY_S, .wants = "a duration from 1m to 1d"},
    {"deadline", AS_TIME, OF_ACCOUNT(deadline_s), "10s", 1, 50,
     .wants = "a duration from 1s to 50s"},
    {"added", AS_NUMBER, OF_ACCOUNT(id), "", 1, MOMENT_MOST * 1000,
     .wants = "milliseconds since 1970"},
    {"protocol", .kind = AS_OWN},
    {"undocumented", .kind = AS_OWN},
    {0},
};

int protocol_named(const char *name)
{
    for (int i = 0; name && i < PROTOCOLS; i++) {
        if (strcmp(adapters[i]->name, name) == 0)
            return i;
    }
    return -1;
}

/* ---- values ---- */

static bool is_made_of(const char *text, const char *letters, size_t most)
{
    return *text && strlen(text) <= most && !text[strspn(text, letters)];
}

static bool is_url(const char *text)
{
    size_t scheme = strncmp(text, "http://", 7) == 0    ? 7
                    : strncmp(text, "https://", 8) == 0 ? 8
                                                        : 0;

    return scheme && text[scheme] && text[scheme] != '/' &&
           is_made_of(text, LOWER UPPER "-._~:/[]%+=,", URL_SIZE - 1);
}

static bool is_text_of(enum setting_kind kind, const char *text)
{
    switch (kind) {
    case AS_NAME:
        return is_made_of(text, LOWER "-", NAME_SIZE - 2);
    case AS_HOST:
        return is_made_of(text, LOWER UPPER "-._", NAME_SIZE - 1);
    case AS_CODE:
        return is_made_of(text, UPPER, 8);
    case AS_CONTRACT:
        return strlen(text) == 42 && strncmp(text, "0x", 2) == 0 &&
               is_made_of(text + 2, "0123456789abcdefABCDEF", 40);
    default:
        return is_url(text) || (kind == AS_SOURCE && *text == '/' && strlen(text) < URL_SIZE);
    }
}

/* Returns a negative value if the text is invalid. */
static int64_t number_of(enum setting_kind kind, struct bytes text)
{
    uint64_t n;
    uint32_t ppm;
    int64_t us;
    money m;

    switch (kind) {
    case AS_TIME:
        return units_duration_us(text, &us) ? -1 : us / KITH_SEC;
    case AS_SHARE:
        return units_share_ppm(text, &ppm) ? -1 : (int64_t)ppm;
    case AS_WORTH:
        return money_read(&m, text, WORTH_SCALE) && m >= 0 && m <= WORTH_MOST ? (int64_t)m : -1;
    default:
        return (kind == AS_PROCESSORS ? units_millis : units_whole)(text, &n) || n > INT64_MAX
                   ? -1
                   : (int64_t)n;
    }
}

static bool take(void *into, const struct setting *s, const char *text)
{
    void *at = (char *)into + s->at;

    if (s->kind == AS_SWITCH) {
        *(bool *)at = strcmp(text, "on") == 0;
        return *(bool *)at || strcmp(text, "off") == 0;
    }
    if (s->kind >= AS_NAME) {
        size_t len = strlen(text);

        if (!is_text_of(s->kind, text))
            return false;
        memcpy(at, text, len + 1);
        return true;
    }
    *(int64_t *)at = number_of(s->kind, bytes_str(text));
    return *(int64_t *)at >= s->least && *(int64_t *)at <= s->most;
}

static bool unknown(const struct setting *table, const char *name, char *why)
{
    const char *names[SETTINGS_MAX];
    struct buf all = {0};
    size_t n = 0;

    for (; table[n].name && table[n].kind != AS_OWN && strcmp(table[n].name, "added") != 0; n++) {
        names[n] = table[n].name;
        buf_printf(&all, "%s%s", n ? ", " : "", names[n]);
    }
    const char *near = nearest(bytes_str(name), names, n);

    if (near)
        text_keep_printf(why, REMARK_SIZE, "there is no setting '%s'; did you mean '%s'?", name,
                         near);
    else
        text_keep_printf(why, REMARK_SIZE, "there is no setting '%s' here, only %s", name,
                         buf_cstr(&all));
    buf_deinit(&all);
    return false;
}

static bool take_all(void *into, const struct setting *table, const json_t *object, char *why)
{
    const char *name;
    json_t *value;

    for (const struct setting *s = table; s->name; s++) {
        if (s->usual && *s->usual)
            take(into, s, s->usual);
    }
    if (object && !json_is_object(object))
        return SAY("the settings are not a JSON object of strings");
    json_object_foreach((json_t *)object, name, value)
    {
        const struct setting *s = table;
        const char *text = json_string_value(value);

        while (s->name && strcmp(s->name, name) != 0)
            s++;
        if (!s->name)
            return unknown(table, name, why);
        if (s->kind != AS_OWN && !(text && take(into, s, text)))
            return SAY("%s must be %s", name, text ? s->wants : "a string");
    }
    return true;
}

/* ---- pools ---- */

static bool take_pools(struct terms *t, const json_t *all, char *why)
{
    const char *name;
    json_t *value;
    int64_t least = 0;

    json_object_foreach((json_t *)all, name, value)
    {
        if (protocol_named(name) < 0)
            return SAY("there is no protocol '%s': use " PROTOCOL_NAMES, name);
    }
    for (size_t i = 0; i < PROTOCOLS; i++) {
        struct pool_terms *p = &t->pools[i];

        p->vetting_s = adapters[i]->vetting_s;
        if (!take_all(p, of_pool, json_object_get(all, adapters[i]->name), why))
            return false;
        if (p->least > p->most)
            return SAY("the min of %s is above its max", adapters[i]->name);
        if (strcmp(p->service, "kith-earn") == 0)
            return SAY("service must name the service that runs the nodes of %s",
                       adapters[i]->name);
        for (size_t k = 0; k < i && p->service[0]; k++) {
            if (strcmp(t->pools[k].service, p->service) == 0)
                return SAY("%s and %s cannot share a service", adapters[k]->name,
                           adapters[i]->name);
        }
        least += p->service[0] ? p->least * p->size : 0;
    }
    if (t->capacity && least > t->capacity)
        return SAY("with their min the pools would have %" PRId64
                   " points, and the capacity is %" PRId64,
                   least, t->capacity);
    return true;
}

/* ---- accounts ---- */

static bool is_complete(const struct account *a, const json_t *object, char *why)
{
    const struct adapter *adapter = adapters[a->protocol];
    const char *accepted = json_string_value(json_object_get(object, "undocumented"));
    bool streamr = a->protocol == PROTOCOL_STREAMR;

    if (!a->url[0])
        return SAY("%s needs url=, the address at which its node answers", a->name);
    if (!a->id)
        return SAY("%s needs added=, which `kith earn add` fills in", a->name);
    if (streamr && (!a->rpc[0] || !a->contract[0]))
        return SAY("Streamr's earnings are on the chain: %s needs rpc=, the address of a JSON-RPC "
                   "server, and contract=, that of its operator",
                   a->name);
    if (!streamr && (a->rpc[0] || a->contract[0]))
        return SAY("rpc and contract are for streamr only");
    if (a->every_s < adapter->every_s)
        return SAY("%s can be polled at most every %" PRId64 "m", adapter->name,
                   adapter->every_s / 60);
    if (a->protocol == PROTOCOL_GRASS && (!accepted || strcmp(accepted, "accept") != 0))
        return SAY("Grass has no documented API: this may break any day, and its terms of service "
                   "may forbid it. Check them, then add undocumented=accept");
    return true;
}

/* Two accounts for one node would count its earnings twice. Grass accounts differ only in their secrets, so they
 * cannot be compared here. */
static bool is_same_node(const struct account *a, const struct account *b)
{
    if (a->protocol != b->protocol || a->protocol == PROTOCOL_GRASS)
        return false;
    if (a->protocol == PROTOCOL_STREAMR)
        return strcasecmp(a->contract, b->contract) == 0;
    return strcmp(a->url, b->url) == 0 && strcmp(a->host, b->host) == 0;
}

static bool take_account(struct account *a, const char *name, const json_t *object, char *why)
{
    const char *said = json_string_value(json_object_get(object, "protocol"));
    int protocol = protocol_named(said);

    if (!is_text_of(AS_NAME, name))
        return SAY("an account's name has up to 63 lower-case letters, digits and dashes");
    if (protocol < 0)
        return SAY("there is no protocol '%s': use " PROTOCOL_NAMES, said ? said : "");
    *a = (struct account){
        .protocol = (enum protocol)protocol, .slot = -1, .every_s = adapters[protocol]->every_s};
    text_keep(a->name, sizeof(a->name), bytes_str(name));
    if (!take_all(a, of_account, object, why))
        return false;
    for (size_t len = strlen(a->url); len && a->url[len - 1] == '/'; len--)
        a->url[len - 1] = 0;
    if (strcmp(a->host, "any") == 0)
        a->host[0] = 0;
    return is_complete(a, object, why);
}

static bool take_accounts(struct terms *t, const json_t *all, char *why)
{
    const char *name;
    json_t *value;

    if (json_object_size(all) > ACCOUNTS_MAX)
        return SAY("there can be %d accounts at most", ACCOUNTS_MAX);
    json_object_foreach((json_t *)all, name, value)
    {
        struct account a;
        size_t at = t->accounts_n;

        if (!take_account(&a, name, value, why))
            return false;
        for (size_t i = 0; i < t->accounts_n; i++) {
            if (is_same_node(&t->accounts[i], &a))
                return SAY("%s and %s would count the same earnings", t->accounts[i].name, a.name);
        }
        for (; at && strcmp(t->accounts[at - 1].name, name) > 0; at--)
            t->accounts[at] = t->accounts[at - 1];
        t->accounts[at] = a;
        t->accounts_n++;
    }
    return true;
}

bool settings_read(struct terms *ret, const json_t *settings, char why[REMARK_SIZE])
{
    memset(ret, 0, sizeof(*ret));
    return take_all(ret, of_all, settings, why) &&
           take_pools(ret, json_object_get(settings, "protocols"), why) &&
           take_accounts(ret, json_object_get(settings, "accounts"), why);
}

void settings_list(json_t *rows, const json_t *settings, int protocol)
{
    if (protocol >= 0)
        settings =
            json_object_get(json_object_get(settings, "protocols"), adapters[protocol]->name);
    for (const struct setting *s = protocol < 0 ? of_all : of_pool; s->meaning; s++) {
        const char *said = json_string_value(json_object_get(settings, s->name));
        char days[32];

        if (!said && protocol >= 0 && strcmp(s->name, "vetting") == 0) {
            snprintf(days, sizeof(days), "%" PRId64 "d", adapters[protocol]->vetting_s / DAY_S);
            said = days;
        }
        json_array_append_new(rows, json_pack("{s:s,s:s,s:s}", "setting", s->name, "value",
                                              said ? said : s->usual, "meaning", s->meaning));
    }
}
