#ifndef KITH_DAEMON_INGRESS_CERTS_H
#define KITH_DAEMON_INGRESS_CERTS_H
/*
 * Checks whether the ingress certificates (--ingress-cert) are usable. HAProxy refuses its whole configuration if one
 * is not. So the HTTPS entries are then omitted, and the rest of the mesh keeps working.
 */
#include "core/mesh/haproxy_ingress.h"

struct entry_certs {
    const char *path; /* NULL: nobody comes in by https */
    int (*check)(const char *path, struct buf *why);
    bool looked;
    bool refused;     /* HAProxy did, whatever check() says */
    uint64_t changed; /* proxy_files_changed() when they were looked at */
    struct buf wrong; /* what is; empty: nothing */
};

/* Borrows the entry's texts. check(): 0, or 1 with the reason. */
void entry_certs_init(struct entry_certs *p, const struct haproxy_entry *entry,
                      int (*check)(const char *path, struct buf *why));
void entry_certs_deinit(struct entry_certs *p);

/* Whether they are others than at the last look, or are good now, or no more. */
bool entry_certs_look(struct entry_certs *p);
bool entry_certs_good(const struct entry_certs *p);

/* HAProxy says so of its file. Whether it is for these: then they are not good until they change. */
bool entry_certs_blame(struct entry_certs *p, const char *problem);

#endif
