#ifndef KITH_CONTROL_ASKING_H
#define KITH_CONTROL_ASKING_H
/*
 * The origin of a request that only the other side of a bridge can answer (remote_kv.h, probing.h). It is a client of
 * this host, or of a host that forwarded the request, since only a member that is connected to the other side can send
 * it there.
 */
#include "core/control/federation/bridge_links.h"
#include "core/state/turn.h"

struct bridges;
struct context;
struct key_store;

struct asker {
    uint64_t route, correlation;
    bool forwarded; /* by another peer */
};

struct asker asker_of(const struct incoming *in, bool forwarded);
void asker_tell(struct turn *t, const struct asker *who, enum wire_kind kind,
                const struct buf *says);
void asker_refuse(struct turn *t, const struct asker *who, enum fail_code code, const char *text);

/* This peer's connection with the other side; NULL: it has none. */
const struct bridge_link *asking_link(const struct bridges *b, struct bytes bridge);
/* Finds the bridge that the question `in` names, in mem. False: it was refused, or goes to a member that is connected
 * with the other side, as this one is not. */
bool asking_finds(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, const struct asker *who, struct bytes name,
                  struct bridge *ret, struct arena *mem);

#endif
