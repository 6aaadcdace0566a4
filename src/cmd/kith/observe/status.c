/* `kith status`, which checks the cluster, and `kith doctor`, which checks the host that it runs on. */
#include "client/deploy/selftest_stack.h"
#include "client/diagnose/cluster_checks.h"
#include "client/diagnose/host_checks.h"
#include "client/diagnose/host_programs.h"
#include "client/docker/docker_doctor.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/object.h"

#include <stdlib.h>
#include <unistd.h>

#define CONFIG_FILE       "/etc/kith/kithd.yaml"
#define DOCTOR_TIMEOUT_MS 2000

/* Also frees the findings. */
static int print_findings(struct kith *k, struct findings *f)
{
    if (object_is_requested(k))
        object_show(k, findings_to_json(f));
    else
        findings_print(&k->out, f);
    int status = kith_print(k);

    status = status == KITH_DONE && f->failures ? KITH_FAILED : status;
    findings_deinit(f);
    return status;
}

/* ---- status ---- */

static void run_check(struct kith *k, struct findings *f, const struct cluster_check *check)
{
    struct conn_result reply = cli_request_once(k, check->request_kind, check->request,
                                                cli_timeout_ms(k, CONN_TIMEOUT_MS));

    if (!reply.result && reply.kind == check->response_kind)
        check->evaluate(f, reply.response, clock_wall_us() / KITH_MS);
    else
        cluster_check_add_failure(
            f, check, !reply.result && reply.kind == WIRE_FAILED ? reply.response : NULL);
}

/* The host's information tells which checks it supports, but needs a permission that a team's role may lack. */
int kith_status(struct kith *k)
{
    struct findings f = {0};
    struct conn_result reply = cli_request_once(k, WIRE_GET_INFO, &(struct get_info){0},
                                                cli_timeout_ms(k, CONN_TIMEOUT_MS));
    const struct failed *refusal = reply.kind == WIRE_FAILED ? reply.response : NULL;
    const struct info *info = reply.kind == WIRE_INFO ? reply.response : NULL;
    int status = KITH_DONE;

    if (reply.result)
        return connection_report_failure(&k->conn, &reply);
    if (refusal && refusal->code == FAIL_CODE_NOT_ALLOWED) /* fails too if the token is invalid */
        cli_request(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);
    else if (!info)
        info = cli_request(k, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, &status);
    if (status != KITH_DONE)
        return status;
    for (const struct cluster_check *c = cluster_checks; c < cluster_checks + cluster_checks_n;
         c++) {
        if (!info && c->required_counter)
            cluster_check_add_failure(&f, c, refusal);
        else if (!info || cluster_check_is_supported(c, info))
            run_check(k, &f, c);
    }
    return print_findings(k, &f);
}

/* ---- doctor ---- */

static int read_config(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return config_read(ret, text, mem, errors);
}

/* Returns the socket path in --addr or KITH_ADDR, or NULL. A network address is ignored, because it may name another
 * host. */
static const char *explicit_socket_path(const struct kith *k)
{
    const char *address = k->args.text[FLAG_ADDR] ? k->args.text[FLAG_ADDR] : getenv("KITH_ADDR");

    return address && address[0] == '/' ? address : NULL;
}

static void check_host(struct kith *k, struct findings *f, const struct config *config)
{
    const char *data = host_checks_data_directory(config, &k->mem);
    const char *socket =
        explicit_socket_path(k) ? explicit_socket_path(k) : host_checks_socket(data, &k->mem);
    const struct info *daemon = NULL;

    k->conn.options.address = socket;
    if (access(socket, F_OK) == 0)
        daemon = connection_query(&k->conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO,
                                  DOCTOR_TIMEOUT_MS);
    host_check_daemon(f, daemon, socket);
    if (daemon)
        host_check_peers(f,
                         connection_query(&k->conn, WIRE_GET_MEMBERS, &(struct get_members){0},
                                          WIRE_MEMBER_LIST, DOCTOR_TIMEOUT_MS),
                         &daemon->id);
    else
        host_check_ports(f, config);
    host_check_firewall(f, config);
    host_check_ingress(f, config, daemon,
                       daemon
                           ? connection_query(&k->conn, WIRE_GET_INGRESS, &(struct get_ingress){0},
                                              WIRE_INGRESS_INFO, DOCTOR_TIMEOUT_MS)
                           : NULL);
    host_check_clock(f, daemon);
    host_check_disk(f, data);
    host_check_kernel(f);
    host_programs_check(f);
    if (daemon)
        docker_doctor_check(f, &k->conn);
}

static int test_cluster(struct kith *k)
{
    const char *flags[FLAG_GLOBAL_COUNT] = {0}, **next = flags;
    struct findings f = {0};

    if (kith_word(k, 0))
        return kith_usage(k, "--deep tests a running cluster, and takes no CONFIG");
    for (int id = 0; id < FLAG_GLOBAL_COUNT; id++) {
        if (args_selects_cluster((enum flag_id)id))
            next = args_format_flag(next, &k->args, (enum flag_id)id, &f.mem);
    }
    if (selftest_stack_run(&k->conn, flags, &f) == KITH_DONE)
        return print_findings(k, &f);
    findings_deinit(&f);
    return KITH_FAILED;
}

int kith_doctor(struct kith *k)
{
    struct findings f = {0};
    struct config config = {0};
    const char *path = kith_word(k, 0) ? kith_word(k, 0) : CONFIG_FILE;

    if (args_has(&k->args, FLAG_DEEP))
        return test_cluster(k);
    if ((args_has(&k->args, FLAG_ADDR) && !explicit_socket_path(k)) ||
        args_has(&k->args, FLAG_CONTEXT))
        return kith_usage(
            k, "it checks the host that it runs on: run it there, or use `kith host probe`");
    if ((kith_word(k, 0) || access(path, F_OK) == 0) &&
        files_read_other(path, read_config, &config, &k->mem, "kithd cannot start with it"))
        return KITH_FAILED;
    check_host(k, &f, &config);
    return print_findings(k, &f);
}
