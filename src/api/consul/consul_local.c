#include "api/consul/consul_local.h"
#include "api/consul/consul_params.h"

#include "api/consul/consul.h"
#include "lib/base/json_writer.h"

#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <time.h>

/* ---- the members as a service ---- */

const struct dir_service *consul_members_service(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    struct dir_service *s = arena_alloc(&x->mem, sizeof(*s));
    const char *colon = strrchr(x->hub->address, ':');
    struct lookup_endpoint *list;
    uint32_t n = 0;
    uint64_t port = 0;

    (void)read_number(bytes_str(colon ? colon + 1 : ""), &port);
    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m))
        n++;
    list = arena_array(&x->mem, n, sizeof(*list));
    *s = (struct dir_service){
        .name = bytes_str(CONSUL_SERVICE_NAME), .index = d->nodes.index, .directory = d};
    for (const struct dir_member *m = directory_first_member(d); m; m = directory_next_member(m)) {
        if (m->info.state == MEMBER_STATE_LEFT)
            continue;
        list[s->info.endpoints_n++] = (struct lookup_endpoint){
            .instance = m->info.id,
            .node = m->info.id,
            .node_name = m->info.name,
            .addr = m->info.host,
            .port = (uint16_t)port,
            .weight = 1,
            .own_tags = true,
            .registration = bytes_str(CONSUL_SERVICE_NAME),
            .health = m->info.state == MEMBER_STATE_DEAD ? ENDPOINT_HEALTH_CRITICAL
                                                         : ENDPOINT_HEALTH_PASSING};
    }
    s->info.endpoints = list;
    return s;
}

/* ---- health of local services ---- */

struct health_summary { /* over the requested instances */
    uint32_t n;
    enum endpoint_health worst;
};

static void write_instance_health(struct exchange *x, const struct consul_instance *inst)
{
    struct buf *out = &x->response.body;
    const struct endpoint_check *checks;
    uint32_t n = consul_get_checks(inst, &checks, &x->mem);

    json_open(out, '{');
    json_put_string(out, "AggregatedStatus", endpoint_health_name(inst->endpoints->health));
    json_name(out, "Service");
    consul_write_service(out, x->hub, inst);
    json_name(out, "Checks");
    json_open(out, '[');
    for (uint32_t i = 0; i < n; i++)
        consul_write_service_check(out, inst, &checks[i], &x->mem);
    json_close(out, ']');
    json_close(out, '}');
}

/* Writes the local instances with the requested name or ID. */
static struct health_summary write_matching_instances(struct exchange *x, bool by_id)
{
    struct directory *d = &x->hub->directory;
    struct health_summary summary = {.worst = ENDPOINT_HEALTH_PASSING};

    for (const struct dir_service *s = directory_first_on(d, &x->hub->self); s;
         s = directory_next_on(s, &x->hub->self)) {
        struct consul_instance inst;
        struct ulid_text text;
        uint32_t at = 0;

        if (!by_id && !bytes_equal(s->name, x->match.args[0]))
            continue;
        while (consul_next_instance(s, &at, &inst)) {
            if (!ulid_equal(&inst.endpoints->node, &x->hub->self) || consul_is_external(&inst) ||
                (by_id && !bytes_equal(consul_instance_id(&inst, &text), x->match.args[0])))
                continue;
            write_instance_health(x, &inst);
            summary.n++;
            summary.worst =
                inst.endpoints->health > summary.worst ? inst.endpoints->health : summary.worst;
        }
    }
    return summary;
}

static void show_health(struct exchange *x, bool by_id)
{
    static const unsigned statuses[] = {[ENDPOINT_HEALTH_PASSING] = 200,
                                        [ENDPOINT_HEALTH_WARNING] = 429,
                                        [ENDPOINT_HEALTH_CRITICAL] = 503};

    if (consul_validate_scope(x))
        return;
    struct buf *out = response_json(x);

    if (!by_id)
        json_open(out, '[');
    struct health_summary summary = write_matching_instances(x, by_id);

    if (!by_id)
        json_close(out, ']');
    if (!summary.n)
        response_error(x, 404, "not_found", "%s " BYTES_FMT " is not on this host",
                       by_id ? "ServiceId" : "ServiceName", BYTES_ARG(x->match.args[0]));
    else if (bytes_equal_str(target_get(&x->target, "format"), "text"))
        response_text(x, "text/plain; charset=utf-8", endpoint_health_name(summary.worst));
    if (summary.n)
        x->response.status = statuses[summary.worst];
}

void consul_health_by_name(struct exchange *x)
{
    show_health(x, /* by_id= */ false);
}

void consul_health_by_id(struct exchange *x)
{
    show_health(x, /* by_id= */ true);
}

/* ---- the host ---- */

static void write_memory(struct buf *out, const struct sysinfo *s)
{
    uint64_t unit = s->mem_unit, total = s->totalram * unit, left = s->freeram * unit;

    json_name(out, "Memory");
    json_open(out, '{');
    json_put_unsigned(out, "total", total);
    json_put_unsigned(out, "available", left + s->bufferram * unit);
    json_put_unsigned(out, "used", total - left);
    json_put_unsigned(out, "usedPercent", total ? (total - left) * 100 / total : 0);
    json_put_unsigned(out, "free", left);
    json_close(out, '}');
}

static void write_disk(struct buf *out)
{
    struct statvfs v;

    json_name(out, "Disk");
    if (statvfs("/", &v) != 0) {
        buf_str(out, "null");
        return;
    }
    uint64_t total = (uint64_t)v.f_blocks * v.f_frsize, left = (uint64_t)v.f_bavail * v.f_frsize;

    json_open(out, '{');
    json_put_string(out, "path", "/");
    json_put_unsigned(out, "total", total);
    json_put_unsigned(out, "free", left);
    json_put_unsigned(out, "used", total - left);
    json_put_unsigned(out, "usedPercent", total ? (total - left) * 100 / total : 0);
    json_close(out, '}');
}

void consul_agent_host(struct exchange *x)
{
    struct sysinfo s = {0};
    struct utsname u = {0};
    time_t now = time(NULL);

    (void)sysinfo(&s);
    (void)uname(&u);
    struct buf *out = response_json(x);

    json_open(out, '{');
    write_memory(out, &s);
    json_name(out, "CPU");
    buf_str(out, "[]");
    json_name(out, "Host");
    json_open(out, '{');
    json_put_string(out, "hostname", u.nodename);
    json_put_unsigned(out, "uptime", (uint64_t)s.uptime);
    json_put_unsigned(out, "bootTime", (uint64_t)(now - s.uptime));
    json_put_unsigned(out, "procs", s.procs);
    json_put_string(out, "os", "linux");
    json_put_string(out, "kernelVersion", u.release);
    json_put_string(out, "kernelArch", u.machine);
    json_close(out, '}');
    write_disk(out);
    json_name(out, "CollectionTime");
    json_number(out, (int64_t)now * 1000000000);
    json_name(out, "Errors");
    buf_str(out, "null");
    json_close(out, '}');
}
