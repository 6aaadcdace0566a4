#ifndef KITH_NATIVE_NATIVE_H
#define KITH_NATIVE_NATIVE_H
/*
 * The handlers of Kith's own API, /api/v1: everything that `kith` can do, in the format of `kith -o json`. proto/
 * declares the routes. Members and endpoints are read from the directory and support blocking queries: a response has
 * X-Kith-Index, and a request with that value as `index` returns on the next change, or after `wait` (5m). Everything
 * else goes to the peer (native_request.h). Lists support filtering and pagination (list_filter.h).
 */
#include "api/http/exchange.h"

void native_status(struct exchange *x);
/* With `full`, queries the peer instead of the directory, which adds load and distance. */
void native_members(struct exchange *x);
/* Lists a service's endpoints, including failing ones unless `passing` is set. Each `tag` must match. `near` sorts
 * by distance. Responds with 404 for an unknown service. */
void native_endpoints(struct exchange *x);
/* Serves Prometheus' http_sd_configs (source: its documentation, 2.42): one labelled target per endpoint, including
 * failing ones. `service` and `port` filter by name. */
void native_targets(struct exchange *x);

/* Streams the changes of each `service`, of `members`, or of everything. `after` is a position as in Last-Event-ID,
 * or "now" (http_stream.h). */
void native_changes(struct exchange *x);

/* Streams the pub/sub messages whose topic matches any `pattern`. */
void native_messages(struct exchange *x);

/* Requests to the peer. Backquotes mark query parameters and CLI commands. */
void native_member(struct exchange *x);   /* by id or name */
void native_metrics(struct exchange *x);  /* the counters of `kith host info` */
void native_services(struct exchange *x); /* includes externally registered services */
void native_service(struct exchange *x);
void native_service_file(struct exchange *x); /* as YAML that can be applied again */
void native_instance(struct exchange *x);
void native_logs(struct exchange *x); /* `offset`, `tail`, `raw` */
void native_stored_logs(struct exchange *x);
void native_log_lines(struct exchange *x);
void native_graph(struct exchange *x);   /* `dot` */
void native_what_if(struct exchange *x); /* `lose` */
void native_what_if_applied(struct exchange *x);
void native_commands(struct exchange *x);
void native_command(struct exchange *x); /* `wait` blocks until it has finished */
void native_events(struct exchange *x);
void native_history(struct exchange *x); /* `series`, `from`, `to`, `step` */
void native_ack_alert(struct exchange *x);
void native_silence(struct exchange *x);
void native_alert_file(struct exchange *x);      /* the stored rules, as YAML */
void native_put_alert_rules(struct exchange *x); /* body: a file as for `kith alerts rules` */
void native_check_alert_rules(struct exchange *x);
/* Access control: access.c. */
void native_can(struct exchange *x);
void native_roles(struct exchange *x);
void native_put_roles(struct exchange *x);
void native_tokens(struct exchange *x);
void native_create_token(struct exchange *x);
void native_revoke_token(struct exchange *x);
void native_issuers(struct exchange *x);
void native_drop_issuer(struct exchange *x);
/* Lists the issuers that users can log in with. */
void native_login_methods(struct exchange *x);
void native_login_endpoint(struct exchange *x);
void native_login(struct exchange *x);

/* Named volumes: volumes.c. */
void native_create_volume(struct exchange *x);
void native_move_volume(struct exchange *x);
void native_replace_volume(struct exchange *x);
void native_promote_volume(struct exchange *x);
void native_verify_volume(struct exchange *x);
void native_remove_volume(struct exchange *x);
void native_adopt_data(struct exchange *x);
void native_acknowledge_losses(struct exchange *x);
void native_thaw_volume(struct exchange *x);
void native_restore_retained(struct exchange *x);
void native_export_retained(struct exchange *x);
void native_export_volume(struct exchange *x);
void native_discard_retained(struct exchange *x);
void native_create_snapshot(struct exchange *x);
void native_restore_snapshot(struct exchange *x);
void native_remove_snapshot(struct exchange *x);

/* Operations. */
void native_show_operation(struct exchange *x);
void native_cancel_operation(struct exchange *x);

/* Batches, references and the registry. */
void native_batch(struct exchange *x); /* body: a file as for `kith change batch` */
void native_cancel_batch(struct exchange *x);
void native_undo_command(struct exchange *x);
void native_rename(struct exchange *x);
void native_blame(struct exchange *x);
void native_refs(struct exchange *x);
void native_registry(struct exchange *x);
void native_stale(struct exchange *x);
void native_collect(struct exchange *x);
void native_migrate(struct exchange *x);

struct service_file;
/* Returns an error message if a program's path is relative to the file, which HTTP cannot resolve. Otherwise returns
 * NULL. */
const char *native_check_paths(const struct service_file *file);

void native_heal_on(struct exchange *x);
void native_heal_off(struct exchange *x);
void native_put_heal_flows(struct exchange *x); /* body: a file as for `kith cluster heal flows` */
void native_check_heal_flows(struct exchange *x);
void native_deploy(struct exchange *x); /* the body has a Compose file: compose_request.h */
void native_redeploy(struct exchange *x);
void native_show_source(struct exchange *x);
void native_compose_config(struct exchange *x);

void native_audit(struct exchange *x);
void native_audit_heads(struct exchange *x);
void native_audit_on(struct exchange *x);
void native_audit_off(struct exchange *x);
void native_put_flags(struct exchange *x);   /* body: a file as for `kith flag apply`; `anew` */
void native_report_flag(struct exchange *x); /* one report, or a list */
void native_flag_value(struct exchange *x);  /* `user`, `service`; reads the lookup file */
void native_ofrep_flag(struct exchange *x);  /* the same for OpenFeature's clients */
void native_ofrep_flags(struct exchange *x);
void native_drop_data(struct exchange *x);
void native_move(struct exchange *x);
void native_drain(struct exchange *x);
void native_undrain(struct exchange *x);
void native_rebalance(struct exchange *x);

/* Changes. The fields of their messages (proto/client.toml) are JSON members or query parameters. A command accepts
 * `id`, a client-chosen ULID that makes retries idempotent. */
void native_validate(struct exchange *x);
void native_apply(struct exchange *x); /* the body is a service file, in YAML or JSON */
void native_submit(struct exchange *x);
void native_scale(struct exchange *x);
void native_stop(struct exchange *x);
void native_stop_all(struct exchange *x);
void native_start(struct exchange *x);
void native_restart(struct exchange *x);
void native_rollback(struct exchange *x);
void native_remove(struct exchange *x);
void native_undo(struct exchange *x);
/* Run health checks now, and respond with a list for a service or an object for an instance. The status is 200 even
 * if a check fails. */
void native_check_service(struct exchange *x);
void native_check_instance(struct exchange *x);
void native_exec(struct exchange *x);
void native_register(struct exchange *x);
void native_register_any(struct exchange *x); /* one registration, or a list applied atomically */
void native_end_session(struct exchange *x);
void native_publish(struct exchange *x); /* the body is the message */

#endif
