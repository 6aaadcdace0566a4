#ifndef KITH_CMD_KITH_H
#define KITH_CMD_KITH_H
/*
 * Shared declarations of the program `kith`. kith.c finds the command and runs it, and cmd/kith/verbs.c lists the
 * commands.
 *
 * A command's function returns the exit status: KITH_DONE, KITH_FAILED or KITH_USAGE. It prints any error itself, with
 * a remedy. Requested output goes to stdout, and everything else to stderr.
 */
#include "client/connection/connection.h"
#include "client/deploy/upload.h"
#include "cmd/kith/args.h"
#include "lib/base/arena.h"

struct identity_response;

struct kith;

/* The handlers of the add-ons that are linked in. For a NULL handler, the process executes kith-bus or kith-earn
 * with the same arguments. */
struct add_ons {
    int (*bus)(struct kith *k);
    int (*earn)(struct kith *k);
    /* With `bus`: stack_queues_take_down() */
    int (*take_down_queues)(struct connection *conn, struct bytes stack, bool deletes,
                            bool *ret_found);
};

struct kith {
    struct add_ons add_ons;
    const struct verb *verb;
    const char *typed_name; /* the one of its names that the user wrote */
    struct args args;
    char **argv; /* as passed to main() */
    struct connection conn;
    struct kith_context context; /* its name is NULL if there is none */
    struct upload_set uploads;
    struct buf out;   /* pending output for kith_print() */
    struct arena mem; /* owns responses; polling loops reset it between requests */
};

/* One command of the command line. */
struct verb {
    const char *name;  /* as released, in one word or two; see aliases.h */
    const char *words; /* argument synopsis for help: "NAME N" */
    int words_min, words_max;
    flag_set flags;      /* accepted FLAG_BIT()s, in addition to FLAGS_GLOBAL */
    const char *summary; /* one line that starts with an imperative */
    const char *help;    /* more lines, or NULL */
    const char *example; /* a whole command line; NULL only for internal commands */
    int (*run)(struct kith *k);
};

#define RECEIVER_TEST_TIMEOUT_MS 45000 /* longer than a daemon waits for an alert receiver */
#define CHANGE_NAMES_MAX         64    /* services that one command can change */

/* Runs the command line. Returns the exit status. */
int kith_main(int argc, char **argv, struct add_ons add_ons);

size_t kith_verb_count(void);
const struct verb *kith_verb_at(size_t i);
/* Returns NULL for an unknown name. */
const struct verb *kith_verb_named(const char *name);

/* Returns the output style: the format of -o, with colours if the terminal supports them. */
struct view_style kith_style(const struct kith *k, enum view_shape shape);

/* Writes k->out to stdout and clears it. Returns KITH_DONE, KITH_BROKEN_PIPE if the reader has exited, or
 * KITH_FAILED after another write error. */
int kith_print(struct kith *k);

/* Reports a usage error of the command: see kith_usage_error(). */
#define kith_usage(k, ...) ((void)(k), kith_usage_error(__VA_ARGS__))

/* Returns positional argument i, or NULL if it is absent. */
const char *kith_word(const struct kith *k, int i);
/* Returns $SUDO_USER or $USER as valid text, or nothing. root is skipped, because it identifies no person. */
struct bytes kith_login_name(struct arena *mem, size_t max_bytes);

/* The command handlers for the tables of cmd/kith/verbs.h. */
int kith_status(struct kith *k);
int kith_doctor(struct kith *k);
int kith_members(struct kith *k);
int kith_rtt(struct kith *k);
int kith_probe(struct kith *k);
int kith_info(struct kith *k);
int kith_top(struct kith *k);
int kith_plot(struct kith *k);
int kith_forecast(struct kith *k);
int kith_advise(struct kith *k);
int kith_services(struct kith *k);
int kith_service(struct kith *k);
int kith_instances(struct kith *k);
int kith_endpoints(struct kith *k);
int kith_show_lookup(struct kith *k);
int kith_watch_service(struct kith *k);
int kith_graph(struct kith *k);
int kith_graph_versions(struct kith *k);
int kith_graph_diff(struct kith *k);
int kith_impact(struct kith *k);
int kith_health(struct kith *k);
int kith_commands(struct kith *k);
int kith_batch(struct kith *k);
int kith_batch_cancel(struct kith *k);
int kith_blame(struct kith *k);
int kith_refs(struct kith *k);
int kith_registry(struct kith *k);
int kith_registry_stale(struct kith *k);
int kith_why(struct kith *k);
int kith_heal(struct kith *k);
int kith_eviction(struct kith *k);
int kith_eviction_on(struct kith *k);
int kith_eviction_off(struct kith *k);
int kith_heal_on(struct kith *k);
int kith_heal_off(struct kith *k);
int kith_heal_flows(struct kith *k);
int kith_heal_validate(struct kith *k);
int kith_alerts(struct kith *k);
int kith_alerts_ack(struct kith *k);
int kith_alerts_silence(struct kith *k);
int kith_alerts_silences(struct kith *k);
int kith_alerts_unsilence(struct kith *k);
int kith_alerts_rules(struct kith *k);
int kith_alerts_validate(struct kith *k);
int kith_alerts_add(struct kith *k);
int kith_alerts_rm(struct kith *k);
int kith_alerts_test(struct kith *k);
int kith_flag_show(struct kith *k);
int kith_flag_get(struct kith *k);
int kith_flag_set(struct kith *k);
int kith_flag_reset(struct kith *k);
int kith_flag_rollout(struct kith *k);
int kith_flag_experiment(struct kith *k);
int kith_flag_report(struct kith *k);
int kith_flag_apply(struct kith *k);
int kith_flag_rm(struct kith *k);
int kith_why_not(struct kith *k);
int kith_what_if(struct kith *k);
int kith_exposure(struct kith *k);
int kith_report(struct kith *k);
int kith_events(struct kith *k);
int kith_logs(struct kith *k);
int kith_exec(struct kith *k);
int kith_cp(struct kith *k);
int kith_profile(struct kith *k);
int kith_import_compose(struct kith *k);
int kith_validate(struct kith *k);
int kith_apply(struct kith *k);
int kith_diff(struct kith *k);
int kith_ports(struct kith *k);
int kith_forward(struct kith *k);
int kith_jobs(struct kith *k);
int kith_run(struct kith *k);
int kith_scale(struct kith *k);
int kith_backtest(struct kith *k);
int kith_stop(struct kith *k);
int kith_start(struct kith *k);
int kith_restart(struct kith *k);
int kith_rollout(struct kith *k);
int kith_rollback(struct kith *k);
int kith_rm(struct kith *k);
int kith_secret_set(struct kith *k);
int kith_secret_list(struct kith *k);
int kith_secret_rm(struct kith *k);
int kith_data(struct kith *k);
int kith_move(struct kith *k);
int kith_drain(struct kith *k);
int kith_undrain(struct kith *k);
int kith_rebalance(struct kith *k);
int kith_check(struct kith *k);
int kith_register(struct kith *k);
int kith_deregister(struct kith *k);
int kith_sessions(struct kith *k);
int kith_end_session(struct kith *k);
int kith_backup(struct kith *k);
int kith_publish(struct kith *k);
int kith_subscribe(struct kith *k);
int kith_join(struct kith *k);
int kith_leave(struct kith *k);
int kith_forget(struct kith *k);
int kith_voters_reset(struct kith *k);
int kith_conflicts(struct kith *k);
int kith_undo(struct kith *k);
int kith_rename(struct kith *k);
int kith_registry_collect(struct kith *k);
int kith_registry_migrate(struct kith *k);
int kith_bridges(struct kith *k);
int kith_bridge_new(struct kith *k);
int kith_bridge_join(struct kith *k);
int kith_bridge_export(struct kith *k);
int kith_bridge_export_here(struct kith *k); /* does not check the names on the message bus */
int kith_bridge_rm(struct kith *k);
int kith_bridge_probe(struct kith *k); /* probe @NAME */
int kith_standby(struct kith *k);
int kith_standby_new(struct kith *k);
int kith_standby_accept(struct kith *k);
int kith_standby_rm(struct kith *k);
int kith_takeover(struct kith *k);
int kith_verify(struct kith *k);
int kith_residency(struct kith *k);
int kith_cluster_place(struct kith *k);
int kith_messages(struct kith *k);
int kith_bus(struct kith *k); /* streams, queues and their messages */
int kith_earn(struct kith *k);
int kith_cluster_init(struct kith *k);
int kith_token_new(struct kith *k);
int kith_token_create(struct kith *k);
int kith_token_list(struct kith *k);
int kith_token_revoke(struct kith *k);
int kith_issuer_apply(struct kith *k);
int kith_issuer_list(struct kith *k);
int kith_issuer_rm(struct kith *k);
int kith_role_apply(struct kith *k);
int kith_role_list(struct kith *k);
int kith_role_show(struct kith *k);
int kith_role_rm(struct kith *k);
int kith_login(struct kith *k);
int kith_dashboard(struct kith *k);
int kith_logout(struct kith *k);
int kith_whoami(struct kith *k);
/* Prints like `kith auth whoami`. */
int kith_show_identity(struct kith *k, const struct identity_response *who);
int kith_can(struct kith *k);
int kith_key_new(struct kith *k);
int kith_key_renew(struct kith *k);
int kith_key_list(struct kith *k);
int kith_key_revoke(struct kith *k);
int kith_cluster_recover(struct kith *k);
int kith_cluster_rotate(struct kith *k);
int kith_cluster_keys(struct kith *k);

#endif
