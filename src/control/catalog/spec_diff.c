#include "control/catalog/spec_diff.h"

#include "control/catalog/versions.h"

static bool same_texts(const struct bytes *a, uint32_t a_n, const struct bytes *b, uint32_t b_n)
{
    bool same = a_n == b_n;

    for (uint32_t k = 0; same && k < a_n; k++)
        same = bytes_equal(a[k], b[k]);
    return same;
}

static bool same_pairs(const struct pair *a, uint32_t a_n, const struct pair *b, uint32_t b_n)
{
    bool same = a_n == b_n;

    for (uint32_t k = 0; same && k < a_n; k++)
        same = bytes_equal(a[k].key, b[k].key) && bytes_equal(a[k].value, b[k].value);
    return same;
}

static bool same_ports(const struct service_spec *a, const struct service_spec *b)
{
    bool same = a->ports_n == b->ports_n;

    for (uint32_t k = 0; same && k < a->ports_n; k++)
        same = a->ports[k].port == b->ports[k].port && a->ports[k].inside == b->ports[k].inside &&
               bytes_equal(a->ports[k].name, b->ports[k].name);
    return same;
}

static bool same_limits(const struct usage_limits *a, const struct usage_limits *b)
{
    return a->cpu_millis == b->cpu_millis && a->memory_bytes == b->memory_bytes &&
           a->processes == b->processes;
}

/* Its process was told which ones it has. */
static bool same_devices(const struct resources *a, const struct resources *b)
{
    return a->devices == b->devices && bytes_equal(a->device, b->device) &&
           same_texts(a->models, a->models_n, b->models, b->models_n);
}

static bool same_container(const struct container_spec *a, const struct container_spec *b)
{
    struct buf one = {0}, other = {0};

    container_spec_encode(&one, a);
    container_spec_encode(&other, b);
    bool same = bytes_equal(buf_bytes(&one), buf_bytes(&other));

    buf_deinit(&one);
    buf_deinit(&other);
    return same;
}

static bool same_files(const struct service_spec *a, const struct service_spec *b)
{
    struct buf one = {0}, other = {0};
    bool same = a->files_n == b->files_n;

    for (uint32_t k = 0; same && k < a->files_n; k++) {
        file_spec_encode(&one, &a->files[k]);
        file_spec_encode(&other, &b->files[k]);
    }
    same = same && bytes_equal(buf_bytes(&one), buf_bytes(&other));
    buf_deinit(&one);
    buf_deinit(&other);
    return same;
}

static bool same_secrets(const struct service_spec *a, const struct service_spec *b)
{
    bool same = a->secrets_n == b->secrets_n;

    for (uint32_t k = 0; same && k < a->secrets_n; k++)
        same = bytes_equal(a->secrets[k].variable, b->secrets[k].variable) &&
               bytes_equal(a->secrets[k].name, b->secrets[k].name) &&
               a->secrets[k].file == b->secrets[k].file;
    return same;
}

static bool same_check(const struct check_spec *a, const struct check_spec *b)
{
    if (!a || !b)
        return a == b;
    return a->kind == b->kind && bytes_equal(a->path, b->path) && bytes_equal(a->port, b->port) &&
           same_texts(a->argv, a->argv_n, b->argv, b->argv_n) && a->every_ms == b->every_ms &&
           a->timeout_ms == b->timeout_ms && a->fail == b->fail && a->pass == b->pass;
}

bool spec_same_process(const struct service_spec *a, const struct service_spec *b)
{
    return same_texts(a->argv, a->argv_n, b->argv, b->argv_n) &&
           same_pairs(a->env, a->env_n, b->env, b->env_n) && same_ports(a, b) &&
           (!a->bus.uses || bytes_equal(a->name, b->name)) && /* its key is made for the name */
           bytes_equal(a->user, b->user) && same_limits(&a->limits, &b->limits) &&
           same_devices(&a->resources, &b->resources) &&
           same_texts(a->before_stop.argv, a->before_stop.argv_n, b->before_stop.argv,
                      b->before_stop.argv_n) &&
           same_check(a->startup, b->startup) && /* only a start can try it */
           same_container(&a->container, &b->container) && same_files(a, b) && same_secrets(a, b) &&
           bytes_equal(a->artifact.sha256, b->artifact.sha256) &&
           (a->partition == PARTITION_QUORUM) == (b->partition == PARTITION_QUORUM);
}

bool spec_same_check(const struct service_spec *of, const struct service_spec *with)
{
    return same_check(&of->check, &with->check) && same_check(of->liveness, with->liveness);
}

static bool is_alike(const struct state *state, const struct ulid *service, const struct ulid *one,
                     const struct ulid *other, bool checks)
{
    struct arena mem = {0};
    const struct service_spec *a = version_spec(state, service, one, &mem);
    const struct service_spec *b = version_spec(state, service, other, &mem);
    bool is = a && b && spec_same_process(a, b) && (!checks || spec_same_check(a, b));

    arena_deinit(&mem);
    return is;
}

struct ulid version_first_alike(const struct state *state, const struct ulid *service,
                                const struct ulid *spec, bool checks)
{
    struct ulid first = *spec, before;

    while (version_before(state, service, &first, &before) &&
           is_alike(state, service, &before, spec, checks))
        first = before;
    return first;
}
