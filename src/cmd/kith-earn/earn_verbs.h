#ifndef KITH_CMD_EARN_VERBS_H
#define KITH_CMD_EARN_VERBS_H
/* The commands of `kith earn`. Functions return the exit status, and have reported any error. */
#include "addons/earn/daemon/earn_serve.h"
#include "cmd/kith/kith.h"

/* Finds the URL of the daemon's HTTP API, and a token for it. */
int api_find(struct api_config *ret, struct kith *k);

int earn_show(struct kith *k, struct api *a);
int earn_show_plan(struct kith *k, struct api *a);
int earn_show_alerts(struct kith *k, struct api *a);
int earn_report(struct kith *k, struct api *a);
int earn_export(struct kith *k, struct api *a);
int earn_show_rows(struct kith *k, json_t *rows, const char *const *columns); /* releases `rows` */

#endif
