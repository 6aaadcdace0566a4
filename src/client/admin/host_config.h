#ifndef KITH_ADMIN_HOST_CONFIG_H
#define KITH_ADMIN_HOST_CONFIG_H
/* The text of kithd.yaml, as `kith setup` creates and changes it. Settings must have passed host_settings_check(). */
#include "client/remote/host_settings.h"
#include "formats/spec/config.h"

#define HOST_CONFIG_FILE  "/etc/kith/kithd.yaml"
#define HOST_CONFIG_TOKEN "/etc/kith/token"

/* Appends the file of a new host. `name` and `user` may be NULL. */
void host_config_print(struct buf *out, const struct host_settings *s, const char *name,
                       const char *user);

/* Replaces the keys whose values differ, and keeps all other lines. HTTP and DNS follow the bind address, but never
 * to a public one. Returns false if the text is not a valid configuration before or afterwards. */
bool host_config_update(struct buf *text, const struct host_settings *s);

/* Reads this host's file. The result is zeroed if that is missing or invalid. */
struct config host_config_load(struct arena *mem);

/* Returns `bind` and `advertise`. Both are NULL unless each is a single plain address. */
struct host_settings host_config_get_address(const struct config *config, struct arena *mem);

#endif
