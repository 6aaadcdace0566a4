#include "addons/earn/daemon/earn_settings.h"

#include "addons/earn/raw_json.h"
#include "formats/spec/units.h"
#include "lib/base/nearest.h"
#include "lib/base/time.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define FAIL_WITH(...) (text_sanitize_printf(why, REMARK_SIZE, __VA_ARGS__), false)
#define SETTINGS_MAX   16
#define YEAR_S         (366 * DAY_S)
#define LOWER          "abcdefghijklmnopqrstuvwxyz0123456789"
#define UPPER          "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum setting_kind {
    AS_NUMBER,
    AS_TIME,
    AS_PERCENT,
    AS_AMOUNT,
    AS_CPUS,
    AS_SWITCH,
    AS_NAME,
    AS_HOST,
    AS_CURRENCY,
    AS_URL,
    AS_SOURCE,
    AS_CONTRACT,
    /* not parsed through the table */
    AS_CUSTOM,
};

struct setting { /* an entry without a name terminates a table */
    const char *name;
    enum setting_kind kind;
    size_t offset;
    const char *default_value; /* "": no default, or one that depends on the protocol */
    int64_t min, max;
    const char *expected, *meaning;
};

#define GLOBAL_FIELD(field)  offsetof(struct terms, field)
#define POOL_FIELD(field)    offsetof(struct pool_terms, field)
#define ACCOUNT_FIELD(field) offsetof(struct account, field)
#define EXPECTED_URL         "an address such as http://HOST:PORT, without a user, a password or a query"

static const struct setting global_table[] = {
    {"currency", AS_CURRENCY, GLOBAL_FIELD(currency), "USD", 0, 0,
     "a code in capitals, such as EUR", "currency of all totals"},
    {"rates", AS_SOURCE, GLOBAL_FIELD(rates), "", 0, 0, "an absolute file path, or " EXPECTED_URL,
     "file or URL with the exchange rates"},
    {"capacity", AS_NUMBER, GLOBAL_FIELD(capacity), "", 1, CAPACITY_POINTS_MAX,
     "a number from 1 to 10000", "points for all pools (default: what they have now)"},
    {"threshold", AS_AMOUNT, GLOBAL_FIELD(threshold), "0.25", 0, WORTH_MAX,
     "an amount such as 0.25", "minimum gain per hour for a move"},
    {"gain", AS_PERCENT, GLOBAL_FIELD(gain_ppm), "5%", 0, MILLION, "a percentage such as 5%",
     "minimum gain for a move, as a percentage of earnings"},
    {"confidence", AS_PERCENT, GLOBAL_FIELD(confidence_ppm), "80%", 1, MILLION,
     "a percentage above 0%, such as 80%", "minimum confidence for an automatic move"},
    {"auto", AS_SWITCH, GLOBAL_FIELD(automatic), "on", 0, 0, "on or off",
     "whether moves are made automatically"},
    {"hold", AS_TIME, GLOBAL_FIELD(hold_s), "1h", HOUR_S, YEAR_S, "a duration from 1h to 366d",
     "cooldown of a pool after a change"},
    {"measure", AS_TIME, GLOBAL_FIELD(measure_s), "1h", 60, 7 * DAY_S, "a duration from 1m to 7d",
     "length of one measurement of a pool"},
    {"horizon", AS_TIME, GLOBAL_FIELD(horizon_s), "90d", HOUR_S, YEAR_S,
     "a duration from 1h to 366d", "period over which the cost of a move is spread"},
    {"patience", AS_TIME, GLOBAL_FIELD(step_timeout_s), "1m", 1, HOUR_S, "a duration from 1s to 1h",
     "timeout for the instances of a step to become healthy"},
    {"protocols", .kind = AS_CUSTOM},
    {"accounts", .kind = AS_CUSTOM},
    {0},
};

static const struct setting pool_table[] = {
    {"service", AS_NAME, POOL_FIELD(service), "", 0, 0, "the name of a service",
     "service that runs the pool's nodes"},
    {"step", AS_CPUS, POOL_FIELD(step_millis), "", 10, 64000, "from 0.01 to 64 CPUs",
     "CPU limit per unit (default: a unit is an instance)"},
    {"min", AS_NUMBER, POOL_FIELD(least), "1", 0, UNITS_MAX, "a number from 0 to 1000",
     "minimum number of units"},
    {"max", AS_NUMBER, POOL_FIELD(most), "1000", 0, UNITS_MAX, "a number from 0 to 1000",
     "maximum number of units"},
    {"size", AS_NUMBER, POOL_FIELD(size), "1", 1, 1000, "a number from 1 to 1000",
     "points per unit"},
    {"vetting", AS_TIME, POOL_FIELD(vetting_s), "", 0, YEAR_S, "a duration of at most 366d",
     "period in which a new node earns nothing"},
    {"restart", AS_TIME, POOL_FIELD(restart_s), "5m", 0, DAY_S, "a duration of at most 1d",
     "period in which a restarted node earns nothing"},
    {"low", AS_AMOUNT, POOL_FIELD(low), "0", 0, WORTH_MAX, "an amount such as 0.05",
     "alert when hourly earnings are below this"},
    {0},
};

static const struct setting account_table[] = {
    {"url", AS_URL, ACCOUNT_FIELD(url), "", .expected = EXPECTED_URL},
    {"rpc", AS_URL, ACCOUNT_FIELD(rpc), "", .expected = EXPECTED_URL},
    {"contract", AS_CONTRACT, ACCOUNT_FIELD(contract), "",
     .expected = "0x and 40 hexadecimal digits"},
    {"host", AS_HOST, ACCOUNT_FIELD(host), "", .expected = "the name of a host, or any"},
    {"slot", AS_NUMBER, ACCOUNT_FIELD(slot), "", 0, UNITS_MAX - 1,
     .expected = "a number from 0 to 999"},
    {"every", AS_TIME, ACCOUNT_FIELD(every_s), "", 60, DAY_S,
     .expected = "a duration from 1m to 1d"},
    {"deadline", AS_TIME, ACCOUNT_FIELD(deadline_s), "10s", 1, 50,
     .expected = "a duration from 1s to 50s"},
    {"added", AS_NUMBER, ACCOUNT_FIELD(id), "", 1, TIMESTAMP_MAX_S * 1000,
     .expected = "milliseconds since 1970"},
    {"protocol", .kind = AS_CUSTOM},
    {"undocumented", .kind = AS_CUSTOM},
    {0},
};

int protocol_by_name(const char *name)
{
    for (int i = 0; name && i < PROTOCOLS; i++) {
        if (strcmp(adapters[i]->name, name) == 0)
            return i;
    }
    return -1;
}

/* ---- values ---- */

static bool is_made_of(const char *text, const char *letters, size_t max_len)
{
    return *text && strlen(text) <= max_len && !text[strspn(text, letters)];
}

static bool is_url(const char *text)
{
    size_t scheme = strncmp(text, "http://", 7) == 0    ? 7
                    : strncmp(text, "https://", 8) == 0 ? 8
                                                        : 0;

    return scheme && text[scheme] && text[scheme] != '/' &&
           is_made_of(text, LOWER UPPER "-._~:/[]%+=,", URL_SIZE - 1);
}

static bool is_valid_text(enum setting_kind kind, const char *text)
{
    switch (kind) {
    case AS_NAME:
        return is_made_of(text, LOWER "-", NAME_SIZE - 2);
    case AS_HOST:
        return is_made_of(text, LOWER UPPER "-._", NAME_SIZE - 1);
    case AS_CURRENCY:
        return is_made_of(text, UPPER, 8);
    case AS_CONTRACT:
        return strlen(text) == 42 && strncmp(text, "0x", 2) == 0 &&
               is_made_of(text + 2, "0123456789abcdefABCDEF", 40);
    default:
        return is_url(text) || (kind == AS_SOURCE && *text == '/' && strlen(text) < URL_SIZE);
    }
}

/* Returns a negative value if the text is invalid. */
static int64_t parse_number(enum setting_kind kind, struct bytes text)
{
    uint64_t n;
    uint32_t ppm;
    int64_t us;
    money m;

    switch (kind) {
    case AS_TIME:
        return units_parse_duration_us(text, &us) ? -1 : us / KITH_SEC;
    case AS_PERCENT:
        return units_parse_percent(text, &ppm) ? -1 : (int64_t)ppm;
    case AS_AMOUNT:
        return money_read(&m, text, WORTH_SCALE) && m >= 0 && m <= WORTH_MAX ? (int64_t)m : -1;
    default:
        return (kind == AS_CPUS ? units_parse_millis : units_parse_uint)(text, &n) || n > INT64_MAX
                   ? -1
                   : (int64_t)n;
    }
}

static bool parse_setting(void *into, const struct setting *s, const char *text)
{
    void *field = (char *)into + s->offset;

    if (s->kind == AS_SWITCH) {
        *(bool *)field = strcmp(text, "on") == 0;
        return *(bool *)field || strcmp(text, "off") == 0;
    }
    if (s->kind >= AS_NAME) {
        size_t len = strlen(text);

        if (!is_valid_text(s->kind, text))
            return false;
        memcpy(field, text, len + 1);
        return true;
    }
    *(int64_t *)field = parse_number(s->kind, bytes_str(text));
    return *(int64_t *)field >= s->min && *(int64_t *)field <= s->max;
}

static bool report_unknown(const struct setting *table, const char *name, char *why)
{
    const char *names[SETTINGS_MAX];
    struct buf all = {0};
    size_t n = 0;

    for (; table[n].name && table[n].kind != AS_CUSTOM && strcmp(table[n].name, "added") != 0;
         n++) {
        names[n] = table[n].name;
        buf_printf(&all, "%s%s", n ? ", " : "", names[n]);
    }
    const char *suggestion = nearest_word(bytes_str(name), names, n);

    if (suggestion)
        text_sanitize_printf(why, REMARK_SIZE, "there is no setting '%s'; did you mean '%s'?", name,
                             suggestion);
    else
        text_sanitize_printf(why, REMARK_SIZE, "there is no setting '%s' here, only %s", name,
                             buf_cstr(&all));
    buf_deinit(&all);
    return false;
}

static bool parse_settings(void *into, const struct setting *table, const json_t *object, char *why)
{
    const char *name;
    json_t *value;

    for (const struct setting *s = table; s->name; s++) {
        if (s->default_value && *s->default_value)
            parse_setting(into, s, s->default_value);
    }
    if (object && !json_is_object(object))
        return FAIL_WITH("the settings are not a JSON object of strings");
    json_object_foreach((json_t *)object, name, value)
    {
        const struct setting *s = table;
        const char *text = json_string_value(value);

        while (s->name && strcmp(s->name, name) != 0)
            s++;
        if (!s->name)
            return report_unknown(table, name, why);
        if (s->kind != AS_CUSTOM && !(text && parse_setting(into, s, text)))
            return FAIL_WITH("%s must be %s", name, text ? s->expected : "a string");
    }
    return true;
}

/* ---- pools ---- */

static bool parse_pools(struct terms *settings, const json_t *all, char *why)
{
    const char *name;
    json_t *value;
    int64_t min_points = 0;

    json_object_foreach((json_t *)all, name, value)
    {
        if (protocol_by_name(name) < 0)
            return FAIL_WITH("there is no protocol '%s': use " PROTOCOL_NAMES, name);
    }
    for (size_t i = 0; i < PROTOCOLS; i++) {
        struct pool_terms *p = &settings->pools[i];

        p->vetting_s = adapters[i]->vetting_s;
        if (!parse_settings(p, pool_table, json_object_get(all, adapters[i]->name), why))
            return false;
        if (p->least > p->most)
            return FAIL_WITH("the min of %s is above its max", adapters[i]->name);
        if (strcmp(p->service, "kith-earn") == 0)
            return FAIL_WITH("service must name the service that runs the nodes of %s",
                             adapters[i]->name);
        for (size_t k = 0; k < i && p->service[0]; k++) {
            if (strcmp(settings->pools[k].service, p->service) == 0)
                return FAIL_WITH("%s and %s cannot share a service", adapters[k]->name,
                                 adapters[i]->name);
        }
        min_points += p->service[0] ? p->least * p->size : 0;
    }
    if (settings->capacity && min_points > settings->capacity)
        return FAIL_WITH("with their min the pools would have %" PRId64
                         " points, and the capacity is %" PRId64,
                         min_points, settings->capacity);
    return true;
}

/* ---- accounts ---- */

static bool validate_account(const struct account *a, const json_t *object, char *why)
{
    const struct adapter *adapter = adapters[a->protocol];
    const char *accepted = json_string_value(json_object_get(object, "undocumented"));
    bool streamr = a->protocol == PROTOCOL_STREAMR;

    if (!a->url[0])
        return FAIL_WITH("%s needs url=, the address at which its node answers", a->name);
    if (!a->id)
        return FAIL_WITH("%s needs added=, which `kith earn add` fills in", a->name);
    if (streamr && (!a->rpc[0] || !a->contract[0]))
        return FAIL_WITH(
            "Streamr's earnings are on the chain: %s needs rpc=, the address of a JSON-RPC "
            "server, and contract=, that of its operator",
            a->name);
    if (!streamr && (a->rpc[0] || a->contract[0]))
        return FAIL_WITH("rpc and contract are for streamr only");
    if (a->every_s < adapter->every_s)
        return FAIL_WITH("%s can be polled at most every %" PRId64 "m", adapter->name,
                         adapter->every_s / 60);
    if (a->protocol == PROTOCOL_GRASS && (!accepted || strcmp(accepted, "accept") != 0))
        return FAIL_WITH(
            "Grass has no documented API: this may break any day, and its terms of service "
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

static bool parse_account(struct account *a, const char *name, const json_t *object, char *why)
{
    const char *given = json_string_value(json_object_get(object, "protocol"));
    int protocol = protocol_by_name(given);

    if (!is_valid_text(AS_NAME, name))
        return FAIL_WITH("an account's name has up to 63 lower-case letters, digits and dashes");
    if (protocol < 0)
        return FAIL_WITH("there is no protocol '%s': use " PROTOCOL_NAMES, given ? given : "");
    *a = (struct account){
        .protocol = (enum protocol)protocol, .slot = -1, .every_s = adapters[protocol]->every_s};
    text_sanitize(a->name, sizeof(a->name), bytes_str(name));
    if (!parse_settings(a, account_table, object, why))
        return false;
    for (size_t len = strlen(a->url); len && a->url[len - 1] == '/'; len--)
        a->url[len - 1] = 0;
    if (strcmp(a->host, "any") == 0)
        a->host[0] = 0;
    return validate_account(a, object, why);
}

static bool parse_accounts(struct terms *settings, const json_t *all, char *why)
{
    const char *name;
    json_t *value;

    if (json_object_size(all) > ACCOUNTS_MAX)
        return FAIL_WITH("there can be %d accounts at most", ACCOUNTS_MAX);
    json_object_foreach((json_t *)all, name, value)
    {
        struct account a;
        size_t at = settings->accounts_n;

        if (!parse_account(&a, name, value, why))
            return false;
        for (size_t i = 0; i < settings->accounts_n; i++) {
            if (is_same_node(&settings->accounts[i], &a))
                return FAIL_WITH("%s and %s would count the same earnings",
                                 settings->accounts[i].name, a.name);
        }
        for (; at && strcmp(settings->accounts[at - 1].name, name) > 0; at--)
            settings->accounts[at] = settings->accounts[at - 1];
        settings->accounts[at] = a;
        settings->accounts_n++;
    }
    return true;
}

bool settings_read(struct terms *ret, const json_t *settings, char why[REMARK_SIZE])
{
    memset(ret, 0, sizeof(*ret));
    return parse_settings(ret, global_table, settings, why) &&
           parse_pools(ret, json_object_get(settings, "protocols"), why) &&
           parse_accounts(ret, json_object_get(settings, "accounts"), why);
}

void settings_list(json_t *rows, const json_t *settings, int protocol)
{
    if (protocol >= 0)
        settings =
            json_object_get(json_object_get(settings, "protocols"), adapters[protocol]->name);
    for (const struct setting *s = protocol < 0 ? global_table : pool_table; s->meaning; s++) {
        const char *given = json_string_value(json_object_get(settings, s->name));
        char days[32];

        if (!given && protocol >= 0 && strcmp(s->name, "vetting") == 0) {
            snprintf(days, sizeof(days), "%" PRId64 "d", adapters[protocol]->vetting_s / DAY_S);
            given = days;
        }
        json_array_append_new(rows,
                              json_pack("{s:s,s:s,s:s}", "setting", s->name, "value",
                                        given ? given : s->default_value, "meaning", s->meaning));
    }
}
